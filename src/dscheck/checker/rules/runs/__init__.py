"""Tracked runs: executions of a model's methods that record what they read and write."""
