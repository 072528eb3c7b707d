"""Liveness properties and temporal formulas, checked on the graph of all reachable states."""
