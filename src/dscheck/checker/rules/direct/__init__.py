"""Direct execution: runs a method on one state without recording its reads.

A *tracked* run records a footprint, its reads and writes, which the engine reuses in other states. Recording
is slow, and saves time only if the footprint does apply to other states. If it rarely does, the method runs
*directly* in the states that its footprints do not cover: on built-in objects, and only once for all states
that agree in the whole variables that it reads, and in the results of its helpers.

    runner.py            the engine's callbacks, `plan` and `run`
    policy.py            decides which methods run directly
    executor.py          performs a batch of runs
    forks.py             lets other processes perform some batches
    cells.py             describes the variables to the engine, which thaws and freezes them
    direct_run.py        adds messages, counters and client operations
    helpers.py           selects the methods whose results are cached
    returned_guards.py   makes a failed guard cheaper, and shared_guards.py avoids repeating one
    hooks.py             lets `dscheck mutate` wrap the steps
"""
