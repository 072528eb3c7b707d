"""Checks the results of a concurrent run against sequential runs, and reports a violation."""
