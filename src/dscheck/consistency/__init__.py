"""The history checker: decides which consistency levels a history satisfies, and shows why others fail.

`verify.py` runs the stages:

    interpretation/   decides what the operations mean
    checks.py         selects the checkers, each of which returns one `LevelResult` per level
    caveats/          makes a result undecided if the history does not support it
    reports/          renders the `Verification`

The checkers:

    linearizability/  operations on objects: one algorithm per data type, or else a search
    isolation/        transactions
    sessions/         session guarantees, causal consistency, consistent prefix and staleness
    deliveries/       lost, duplicated and reordered messages of queues and logs
    replication/      convergence and availability of sets and counters

unknown_initial/ runs them on a log that begins in mid-run, and out_of_core/ on one that is too large for
memory.
"""
