"""Tests of `dscheck.common`."""
