"""Warnings about probable mistakes in a model, which let its properties hold without saying what was meant.

mistakes.py      runs all checks
finite_types.py  whether a value fits the finite parts of an annotation
values.py        reachable values that do not
methods.py       the syntax trees of the model's methods, and the types of their expressions
comparisons.py   comparisons with a value that cannot occur
truth.py         conditions that are always true
unused.py        statements without an effect, and methods that are never used
stored_copies.py  refuses reads through a stored copy of a node
"""
