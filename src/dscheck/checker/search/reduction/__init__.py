"""Searches that merge equivalent states: by symmetry, by a @view, or across local steps.

    merging.py            decides whether local steps are merged
    symmetry.py           guesses which nodes are interchangeable, and corrects the guess during the search
    symmetry_classes.py   finds those that the initial states allow
    sampled_states.py     refutes wrong guesses early
    view.py               checks that a liveness counterexample of merged states is real

A symmetry *class* is a set of interchangeable atoms: nodes of one type, or strings of one declared domain.
"""
