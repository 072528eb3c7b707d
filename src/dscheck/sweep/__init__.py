"""Sweeps: one search for each combination of parameter values, each in a process of its own."""
