"""Concrete states of small instances, as the search computes them with CPython.

    instances.py     chooses the values of the free parameters
    states.py        converts states of the search, tables and symbolic values into one another
    sampling.py      collects reachable states, by a search and by random walks
    comparison.py    compares the steps of the translation with those of CPython

A *datum* is a concrete value, as the pair of its kind (`values.kind_of`) and its content. That is a number
for a term, a tuple of data for a record or a collection, and None for a constant.
"""
