"""Check the isolation of transactions on read-write registers, whose version order is unknown.

    sets_and_predicates   rewrites sets, scans and deletes as reads and writes of registers
    facts                 finds the writer of each value that was read
    unordered             has the engine search for a version order that satisfies a level
    explanations          describes the edges of the engine's proof that there is none
    cycles                turns that proof into an anomaly, for a strong level
    commit_cycles         does so for a weak level

The levels up to causal consistency are *weak*, and the others *strong*. A proof consists of *cases*. Each
assumes writers for the ambiguous reads, or orders of writes, and has the cycle that then follows.

The engine numbers the transactions from 1 in the order of their invocations, with 0 for the initial state,
and the keys from 0. `TransactionFacts` converts these numbers to history rows and value codes.
"""
