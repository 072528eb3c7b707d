"""Compiles a model, on demand, into decision trees that the engine evaluates without Python.

    def timeout(self, s):        s1.term?
        require(s.term < 2)      ├─ 0: write s1.term := 1
        s.term += 1              ├─ 1: write s1.term := 2
                                 └─ 2: disabled

Each run of a method leaves a *footprint*: what it read and chose, and what it wrote. The footprint becomes
one path of the method's tree, and applies to every state that gives the same reads. When the engine finds no
path for a state, it sends a *query*, and Python runs the method there. Terms of this package:

    place         a variable, table entry, set member or message: one part of the state
    slot          the position of a place in the engine's state vector, which holds the number of its value
    instance      a step or predicate with concrete arguments; `tree` is the number of its decision tree
    observation   a read that a tree can branch on, such as a slot's value or a set's size
    leaf          the number that ends a path: a step's effects, a predicate's result, disabled, or an error
    picks         for each `choose` call of a run, the index of the option that it returned
    blind update  a change such as `count += 1`, which the engine applies without observing the old value

The modules, from the entry point down:

    system.py           answers the queries, and adds direct/, reduction/ and audits/ to the compiled model
    compiled_model.py   runs one of the instances.py in a run of runs/, and stores the footprint
    divergence.py       reports a method whose runs differ although their reads were the same
    encoding.py         maps the state to slots (slot.py, slot_table.py), with networks.py and monitors/
    faults.py           defines the built-in steps for crashes and partitions
    filters/            keeps the elements that a loop ignores out of the footprint
    profiler.py         measures the cost of each method
"""
