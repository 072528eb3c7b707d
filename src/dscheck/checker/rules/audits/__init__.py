"""Checks that a model's methods depend only on the state.

Reusing a footprint is wrong for a method that also depends on something else, such as a global, a clock or a
random number. That is *hidden state*.

    reachable.py         before the search, finds the mutable objects and caches that the methods can reach
    snapshots.py         copies and restores such an object
    cached_results.py    finds those that a cache gets during the search
    surroundings.py      during the search, watches these, random numbers and clocks
    changed_objects.py   finds the lines that read a changed object
    allowance.py         limits the work of all the audits after a search
    hidden_state.py      afterwards, repeats a sample of the footprints
    sampled_runs.py      keeps runs of the search for the following audits
    repetition.py        their loop
    dict_order.py        decides in stages whether the order of a dict's keys matters
    key_uses/            decides from the source which methods may observe the order of a dict
    narrowed_orders.py   repeats an action with member choices, in all orders of the keys that it lists
    repeated_orders.py   repeats some runs with the keys of dicts in other orders
    shared_containers.py selects the containers that those runs also get as one object
    listings.py          finds the runs that iterate over a dict
    variations.py        compares the outcomes of one such run
    set_order.py         repeats some runs with sets in other orders
    setup_orders.py      does so for `setup`
    set_dependences.py   reports what these find
    chosen_orders.py     makes the order a choice in a step that depends on it
    set_uses.py          leaves out the methods that cannot depend on it
    operands.py          finds the loops that get no set, and the uses of `is` that get no record
    reductions.py        finds the loops whose order is discarded
    set_consumers.py     recognises the functions of Python that may iterate over a set
    set_iteration.py     selects the orders
    instrumenting.py     recompiles the model's functions, so that they iterate over any set through it
    stand_ins.py         repeats some runs with built-in containers instead of proxies
    identity.py          repeats some runs with equal values as one object, and as separate objects
    object_run.py        the method run for that
    identity_search.py   if that matters, compares the search with what Python's own objects give

A sample may look for something of which there is no sign. What it leaves out is then an `Omission`. Once the
source or a run shows a use that can matter, the audit must be complete, or else the verdict has a doubt.

An object of the surroundings is *owned* if attributes and items alone lead to it from the model, a node or
one of their classes. Otherwise it is *shared*, as a global is. A change to an owned object is usually an
error, whereas one to a shared object may be a harmless log or cache.

A state slot is *loose* for a method if a run with another order of keys depends on it, although the search's
own run does not. variations.py has an example.
"""
