"""Compares the compiled runs of a model's methods with CPython.

generator.py writes a model for each seed. writer.py fills its methods from the templates of expressions.py
and statements.py, by the types of kinds.py. edges.py has a table of chosen cases, which edge_models.py turns
into models. Both kinds of model import library.py and unusual.py. comparison.py searches a model with and
without compiled runs, and lists the differences. In `tests/`:

    python -m model_checker.compiler 0 300            the differences and fallbacks for 300 seeds
    python -m model_checker.compiler 0 300 check      the same in one mode, which is faster
    python -m model_checker.compiler --show 17        the model of a seed
"""
