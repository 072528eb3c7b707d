"""Algorithms that check the linearizability of particular data types in near-linear time.

They avoid a search because the results show much of the order. For example, if no value is written twice,
each read identifies its write. A key that does not meet such a condition is left to the general search.

    dispatch         runs the algorithm that a data type declares
    engine           calls the algorithms in Rust
    registers        configures them for registers; so do `collections` and `sets_and_locks` for their types
    logs             an algorithm in Python, as are `counters`, `payments` and `unique_ids`
    witness          reduces a violation to a few operations

The engine works on numbers. It gets the *function role* of each function: for a queue, `enqueue` PUTS,
`dequeue` TAKES and `peek` OBSERVES. It reports a violated `Rule`, and cites some history rows. An
`_explain_*` function makes a sentence of them. Unless its docstring lists the rows, they are in the order of
its variables.
"""
