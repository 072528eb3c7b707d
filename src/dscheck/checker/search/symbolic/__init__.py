"""Symbolic model checking with multi-valued decision diagrams (MDDs).

The engine's `Diagrams` stores the sets and applies the rules; this package has the algorithms. `explore`
learns most rules in a `warmup`, then computes the reachable states in BFS `layers` or by `saturation`.
"""
