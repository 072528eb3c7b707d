"""The history checker: decides which consistency levels a history satisfies, and shows why others fail.

`verify.py` reads the history, and then runs these stages:

    interpretation/   decides what the operations mean: their data type, keys, initial values and results
    checks.py         chooses the levels
    family_checks.py  selects the checkers, each of which returns one `LevelResult` per level
    readings.py       checks the history again wherever the input can be read in another way
    doubts/           finds out whether a result means less than it says, as when nothing was tested
    durability/       compares the final reads of a recorded run with its acknowledged writes
    reports/          renders the `Verification`, which is the result

The checkers:

    linearizability/  operations on objects: one algorithm per data type, or else a search
    isolation/        transactions
    sessions/         session guarantees, causal consistency, consistent prefix and staleness
    deliveries/       lost, duplicated and reordered messages of queues and logs
    replication/      convergence and availability of sets and counters
    versioned_kv/     stores with versions, expiry and watches

`levels.py` and definitions/ name the levels, and data_types/ says what is special about checking each type.
unknown_initial/ runs the checkers on a log that begins in mid-run, and out_of_core/ on one that is too large
for memory.

A `History` is a table with one *row* for each operation. Its keys, arguments and results are integer *codes*,
which `history.values` decodes. Its columns `invoked` and `returned` hold *positions* in the order of all
events. `history.micro` has the steps of transactions, and is None if there are no transactions.
"""
