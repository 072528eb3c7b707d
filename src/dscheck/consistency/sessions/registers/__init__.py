"""Weak consistency levels of registers, based on the source of each read.

    check                the entry point, which selects the algorithms
    uncertain_reads      builds the two worlds
    world_checks         runs an algorithm on them
    tied_times           does so in each order that equal timestamps allow
    guarantees           the four session guarantees
    causal_consistency   PRAM, and three variants of causal consistency
    consistent_prefix    consistent prefix
    bounded_staleness    bounded staleness; `stale_reads` explains a violation
    convergence          eventual consistency
    presets              the levels of Cosmos DB, which combine these
    contradictions       finds histories that must not pass whatever the level
    staleness            computes statistics of stale reads

Each algorithm is a `check_level` that returns a `Finding`. It gets the accesses twice, with the same indices:
`engine_accesses` is the engine's copy, and `explainer` puts them into words. Terms:

- A read is *ambiguous* if it has several possible sources. A *world* is a version of the history without such
  reads: the *certain* world omits them, and the *likely* world guesses a source for each.
- A *recorded version order* is what the history shows of the order of a key's writes, by lists,
  compare-and-sets or commit timestamps. A key is *contradictory* if no order fits all that evidence.
"""
