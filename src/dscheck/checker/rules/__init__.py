"""Compiles a model, on demand, into decision trees that the engine evaluates without Python.

Each run of a model's method leaves a footprint: its observations and choices, and its effects. The footprint
becomes one path in the method's tree, and applies to every state in which the observations are the same.
Terms used throughout this package:

    place         a variable, table entry, set member or message: one part of the state
    slot          the position of a place in the engine's state vector, which holds the number of its value
    instance      a step or predicate with concrete arguments; `tree` is the number of its decision tree
    observation   a read that a tree can branch on, such as a slot's value or a set's size
    leaf          the number that ends a path: a step's effects, a predicate's result, disabled, or an error
    picks         for each `choose` call of a run, the index of the option that it returned
    blind update  a change such as `count += 1`, which the engine applies without observing the old value

Start at `system`, which runs the methods and passes their footprints to the engine.
"""
