"""The fault harness of `record` and `simulate`: it runs calls and faults, and then waits for recovery.

It checks no history. `docs/design/fault-testing.md#the-harness` has its rules and time limits.
In reading order:

    plan         the input: a list of timed calls and faults
    environment  the three parts that are either real or simulated: the clock, the nodes and the clients
    run          the entry point, which uses the next two
    nemesis      injects and heals the faults
    recovery     after the last fault, waits until calls succeed again, and takes the final reads
    partitions   which links each shape of partition cuts
    roles        names the nodes of an application, and the faults that aim at them
    account      counts the calls and faults, so that the result can say what was tested
    relocation   finds the files of a saved plan in another checkout

Times are in nanoseconds. Account and doubt are defined in `dscheck.common`, and final read in
`dscheck.histories`. Other terms:

  - A *test run* executes one `Plan`, whose entries are *plan steps*: calls and faults.
  - A fault has *struck* if it took effect, for example because it hit a message or a running server.
  - The *recovery phase* ends a test run. All faults are over, and the system must work again.
  - The nodes are *healthy* if all are up, and agree on a leader if the system has one.
  - A node has *failed* if it has exited by itself, or has not come back after a fault. That is a violation.
  - A *silent* node has not failed, but does not respond to a health check.
  - A *role* is one service of an application, such as its database. Its nodes are its *replicas*.
  - An *absent* node is stopped on purpose, or was never started. It need not recover, and is not read.
  - A node *owes an answer* from when a request to it times out until it answers another of that type.
"""
