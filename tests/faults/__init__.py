"""Tests of `record` and `simulate`."""
