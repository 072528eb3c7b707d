"""Check linearizability of a history that does not fit in memory, a few keys at a time.

A history is linearizable if that of each key is (Herlihy and Wing, TOPLAS 1990). No other level is checked.
`histories.partitioning` splits the file on disk, and then:

    verify   has each partition checked, and merges the results; the entry point
    plan     decides once how to interpret all partitions
    worker   checks one partition

Terms:

- A *partition* has the operations of a few keys, or a stretch of those of one large key.
- Such a key is *cut* before a write that overlaps no other call and replaces the whole value, so that earlier
  operations cannot matter afterwards. The partition before the cut `is_continued`, and the one after it
  `continues`.
- The *sample* has each function with each of its outcomes, and stays in memory.
- A *back-to-back call* begins at the instant at which the previous call of its process ends.
"""
