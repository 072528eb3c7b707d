"""The search over many runs: their verdict, and the shrinking and storing of a failure.

In reading order:

    simulate           the entry point
    request            its options; `maelstrom_options` has advice on those that it lacks
    trial              executes and checks one plan
    starting           reports a program that cannot start, and quotes logs
    failure_doubts     recognises a failure that the simulation itself may have caused
    series             what each seed runs: a new plan, or a variation of a run with rare `features`
    seeds              runs them in parallel, here (each on one core, by `affinity`) or on a `cluster`
    checkpoint         keeps their results for a later search; `continuation` reports what is left
    differences        compares two runs of one plan
    tally              adds up the runs and their `statistics`, up to the first failure
    shrinking          reduces the plan of that failure, by `blocks` of steps far from its `witness`
    result             reports the outcome, and `failed_run` explains a failure in it
    folder             saves a run
    host_files         compares the programs and libraries that a run and its replay have read

A step here is a plan step. The *parent* of a variation is the run that it repeats.
"""
