"""The fault harness of `record` and `simulate`: it runs calls and faults, and then waits for recovery.

Start at `run`, which uses the other modules in this order:

    plan         the input: a list of timed calls and faults
    environment  the three parts that are either real or simulated: the clock, the nodes and the clients
    nemesis      injects and heals the faults; `partitions` says which links a partition cuts
    recovery     after the last fault, waits until calls succeed again, and reads all data from every node
    account      counts the calls and faults, so that the result can say what was tested
    revisions    the rules by which a simulated plan of each release is executed
    relocation   finds the files of a saved plan in another checkout

The harness checks no history. `docs/design/harness.md` has its rules and time limits.
"""
