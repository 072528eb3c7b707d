"""Twins for `dscheck simulate`: node programs with one bug each, and the same without it."""
