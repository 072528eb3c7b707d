"""Twins for `dscheck follow`: true logs of catalogue models, and the same with one event edited."""
