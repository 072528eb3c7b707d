"""Checks that a model's methods depend only on the state.

The engine records what a run of a method read and wrote, its *footprint*, and reuses that in other states.
This is wrong for a method that also depends on something else, such as a global, a clock or a random number.

    reachable.py      before the search, finds the mutable objects and caches that the methods can reach,
                      by the names in their code (notation/code_names.py)
    surroundings.py   during the search, compares those objects with their snapshots.py, and watches for
                      randomness.py
    hidden_state.py   afterwards, repeats a sample of the footprints
    dict_order.py     repeats some runs with the keys of dicts in other orders, and with shared containers
                      (variations.py)
    identity.py       repeats some runs with equal values as one object, and as separate objects
                      (object_run.py); if that matters, identity_search.py compares the search with Python
"""
