"""Rewrites models in ways that keep their meaning, and compares the work of their searches.

A *pair* is a model with one rewrite, which is applied wherever it fits. A pair is a *cliff* if it costs over
1.5 times as much as the model as written, or if its result has a further assumption.

    editing.py    applies a rewrite to a file
    catalogue.py  the rewrites
    work.py       counts the work of a search
    matrix.py     the models, the comparison of a pair, and the known cliffs
    by_hand.py    another benchmark: times the models of `models/`, which were rewritten for speed
"""
