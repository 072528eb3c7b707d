"""Direct execution: runs a method on one state without recording its reads.

Recording a footprint is slow, and saves time only if it applies to other states. If it rarely does, the
method runs directly in the states that its footprints do not cover, and only once for all states that agree
in the whole variables that it reads. Most such runs are compiled (../compiler/). This package makes the
others in CPython, on built-in objects.

    runner.py            the search's callbacks, `plan` and `run`
    policy.py            decides which methods run directly
    executor.py          performs a batch of runs with the engine's dispatcher
    calls.py             chooses the function that the dispatcher calls for an instance
    results.py           turns a finished run into its leaf or its effects
    cells.py             describes the variables to the engine, which thaws and freezes them
    direct_run.py        adds messages, counters and client operations
    hooks.py             lets `dscheck mutate` wrap the steps

A *round* is the set of runs that the engine needs at one time, in one or more batches. A *cell* is a whole
variable, or an entry of a table, as one built-in object. A direct run reports no errors: if the method raises
or breaks a rule of the notation, the run is *declined*, and a tracked run repeats the method and reports
that.
"""
