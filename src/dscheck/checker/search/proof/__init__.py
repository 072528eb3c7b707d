"""Proofs of invariants by induction, with Z3.

parameterized/ infers lemmas, and covers all sizes. The files here prove the user's lemmas at one size.

The base case searches the first states. The inductive step shows that every step from any state that
satisfies the invariants, reachable or not, preserves them. A @bound restricts both. Python source is not
translated: Z3 gets only footprints, as a search does, so both have the same semantics.

    prove.py              the entry point, which runs the phases
    bounded_search.py     the base case
    automatic.py          the phases that need no lemma of the user's
    further_searches.py   the searches at the given size, and at others
    domains.py            the values that the inductive step considers
    induction.py          the inductive step
    known_footprints.py   learns what the model's methods read and write
    symbols.py            states and observations as Boolean formulas
    unrolling.py          the preceding steps, for k > 1
    solving.py            the calls of Z3
    trace.py              decodes a counterexample to induction (CTI)
    proof.py              `Proof`, and its report
    inference_report.py   the parts of that about parameterized/

Terms:

    domain    here, the value codes that the inductive step considers for a state slot
    cube      a conjunction of observations with their results (`answer`)
    formula   a Z3 expression, or Python's True or False if its value is already known
"""
