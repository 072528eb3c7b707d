"""Trace validation: checks that the log of an implementation is a run of a model.

`follow` is the entry point. `inputs/` maps each record of a log to its readings, which are the steps that it
may stand for. `semantics/` applies one reading to one state, and `following/` searches for a run through all
records. A `story`, which is a list of steps written by hand, is searched with the engine instead.
"""
