"""Tests that span the areas: the command line, the cluster, the benchmarks and the package."""
