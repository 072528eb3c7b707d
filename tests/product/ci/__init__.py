"""Tests of the plugins in tests/support/, which choose the tests of a run."""
