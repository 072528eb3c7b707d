"""Tests that span the areas: the command line, the manual, the benchmarks and the installation."""
