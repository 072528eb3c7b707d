"""Tracked runs: executions of a model's methods that record what they read and write.

    footprint.py        the record of a finished run
    slot_run.py         turns the reads and writes of variables into those of state slots
    tracked_run.py      adds choices, messages and client operations: the run of a step
    read_only_runs.py   the runs of properties and refinement mappings
    step_run.py         the runs of step properties, which read two states

A run's *effects* are its writes and blind updates. A view or blind update has a *name*, under which the
engine shares one table of its results between runs, so equal names at one place must mean equal functions.
"""
