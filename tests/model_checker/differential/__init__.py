"""Differential tests of the engine against the oracle, on the catalogue and on generated models.

cells.py       the nodes and messages of generated models
terms.py       the syntax trees of their programs
language.py    the constructs of a small language, implemented in the notation
machine.py     a model that interprets a program
strategies.py  the Hypothesis strategies for programs
agreement.py   compares the engine's result with the oracle's
"""
