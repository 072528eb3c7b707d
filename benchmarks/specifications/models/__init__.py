"""The models. Each has the states and the invariants of a TLA+ module.

Python checks no types, so a port spells out the module's type invariant, at least the ranges of its values.
"""
