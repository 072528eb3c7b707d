"""Tests of the benchmarks: they compare equal work, and their twins are what the labels say."""
