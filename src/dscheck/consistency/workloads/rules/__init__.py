"""The rules of Jepsen's checkers that no other level expresses. Each takes near-linear time.

    tally           collects the anomalies and counts of a rule
    sets            no element is lost, duplicated or invented
    counters        each read is within the bounds of the adds
    queues          each element comes out
    long_forks      reads agree on the order of independent writes
    monotonic       rising values and real time give no cycle
    monotonic_rows  values rise with the database's timestamps
    sequential      a client's writes become visible in its order
    causal          a chain of calls on a register takes effect in its order
    inserts         only one of the conditional inserts of a key succeeds

A rule may rely on the forms that its workload declares, but not on its sign.
"""
