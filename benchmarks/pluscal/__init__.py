"""Ports of published PlusCal algorithms: as processes, as actions, and the originals under TLC.

    models/       the ports
    suite.py      their sizes, and TLC's modules
    __main__.py   compares verdicts, numbers of states and times

A state of a process has only the live locals, whereas TLC keeps the last value of each. So TLC gets a VIEW
that hides the dead ones, and must then count the same states.
"""
