"""Weak consistency levels: session guarantees, causality, consistent prefix, staleness and convergence."""
