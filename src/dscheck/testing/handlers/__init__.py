"""Finds the races of handlers."""
