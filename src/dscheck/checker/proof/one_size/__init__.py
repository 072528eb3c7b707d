"""Proves the user's lemmas at one size of the model.

The base case searches the first states. The inductive step shows that every step from any state that
satisfies the invariants, reachable or not, preserves them. A @bound restricts both. Python source is not
translated: Z3 gets only footprints, as a search does, so both have the same semantics.

    bounded_search.py     the base case
    domains.py            the values that the inductive step considers
    induction.py          the inductive step
    known_footprints.py   learns what the model's methods read and write
    symbols.py            states and observations as Boolean formulas
    unrolling.py          the preceding steps, for k > 1
    trace.py              decodes a counterexample to induction (CTI)

Terms:

    domain    here, the value codes that the inductive step considers for a state slot
    cube      a conjunction of observations with their results (`answer`)
    formula   a Z3 expression, or Python's True or False if its value is already known
"""
