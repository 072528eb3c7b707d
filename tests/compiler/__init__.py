"""Compares the compiled runs of a model's methods with CPython.

generator.py writes a model for each seed. writer.py fills its methods from the templates of expressions.py
and statements.py, by the types of kinds.py. edges.py has a table of chosen cases, which edge_models.py turns
into models. Both kinds of model import library.py and unusual.py. comparison.py searches a model with and
without compiled runs, and lists the differences. In `tests/`:

    python -m compiler 0 300            the differences for 300 seeds, and why runs were left to CPython
    python -m compiler 0 300 check      the same in one mode, which is faster
    python -m compiler --show 17        the model of a seed
"""
