"""Definitions that several checkers share: levels, their bounds and implications, and function names."""
