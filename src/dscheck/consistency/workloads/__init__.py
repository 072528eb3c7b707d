"""The standard workloads of Jepsen and Maelstrom: which one a history is, and what its own checker would say.

In reading order:

    workload            what a declaration consists of
    catalogue           the declarations of Jepsen's workloads, which use:
      forms             the forms of arguments and results
      signs             conditions on a whole history
      translations      turn a workload's calls into those of a data type
      versioned_register  the data type of etcd's register test
      rules/            the rules that no other level expresses
      counts            the counts of the workloads whose rules are ordinary levels
    maelstrom           the declarations of Maelstrom's workloads
    recognition         chooses the workload of a history
    independent         finds the keys of `jepsen.independent`, and merges their results
    result              the part of a `Verification` that is about the workload

Terms:

- A workload's *rule* is what its own checker requires. It consists of one or more levels.
- Its *stronger level* is the default level of its data type, if that requires more than the rule.
- A *rival* is another workload that a history fits.
"""
