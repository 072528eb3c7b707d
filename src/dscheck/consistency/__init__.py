"""The history checker: decides which consistency levels a history satisfies, and shows why others fail.

Each part imports only from those below it:

    verify                the entry point, with its chain of stages
    junit                 renders a result as JUnit XML
    out_of_core/          checks a log that is too large for memory, one partition of keys at a time
    assertions            decides on a recorded run that has assertions instead of a data type
    checked_results       finds out whether a user's specification expects the results of updates
    calling_conventions   finds out which arguments it expects
    open_orders           checks the history in each real-time order, if the input allows several
    workload_checks       checks a workload's own rule, and then the stronger level
    checks                chooses the levels
    family_checks         calls their checkers
    durability/           compares the final reads of a recorded run with its acknowledged writes
    verification          the result
    data_types/           what is special about checking each type
    doubts/               finds out whether a result means less than it says, as when nothing was tested
    findings              turns what was found during a recording into violated levels
    reports/              renders the result
    orders                finds an order that explains the results, on demand
    unknown_initial/      runs the checkers on a log that begins in mid-run
    replication/          checks the convergence and availability of sets and counters
    versioned_kv/         checks stores with versions, expiry and watches
    sessions/             checks session guarantees, causal consistency, consistent prefix and staleness
    isolation/            checks transactions
    readings              checks the history again under its alternative readings
    linearizability/      checks operations on objects: by one algorithm per data type, or the general search
    activity/             measures whether the calls could have shown a violation
    work_limit            limits a search by a count, where the user has set no limit
    interpret             decides what the operations mean: data type, keys, initial values and results
    request               the options
    workloads/            recognises the workloads of Jepsen and Maelstrom, and has their rules
    deliveries/           checks for lost, duplicated and reordered messages of queues and logs
    interpretation/       the passes of `interpret`
    levels                the names of the levels
    type_interface/       what a checker may ask of a data type
    log_records           extracts the sent and the polled records of a log
    subset_sums           which indeterminate updates can make up a final read's total
    order_graph           finds a cycle among constraints on the order of operations
    operation_formatting  puts operations and values into words
    groups                GROUP BY for numpy columns
    definitions/          the levels of each family, and what they imply
    missing_parts         withdraws the violations that the missing parts of a history could explain
    level_result          the result for one level
    reasons               why a level is undecided, with the remedy

The terms for histories are defined in `dscheck.histories`, and the account in `dscheck.common`. A row is
always a history row here, and a code is a value code. Other terms:

- A *level* is a consistency model, such as serializable. The *requested* levels, or else the default one,
  decide the verdict; others may be checked too.
- A level is *given up* if a limit has left it undecided, and the verdict does without it.
- `model` is the data type that the user named: a name, a `Specification`, or `file.py:Class`. A user's *own*
  specification (`is_own`) is one that is not built in.
- A history has *real time* if it is `ordered_in_time`. Otherwise only each process's own order is known.
- An *acknowledgement* is a result that only says that the call succeeded. An *echo* is one that repeats the
  argument, as in `write(3) -> 3`.
"""
