"""Inductive invariant checking (k-induction and Houdini) with Z3.

`prove` checks the base case by a `bounded_search`, and the inductive step in `induction`. Z3 gets the steps,
faults and properties from the same footprints as a search does, so both have the same semantics.
"""
