"""Weak consistency levels: session guarantees, causality, consistent prefix, staleness and convergence.

    registers/           checks them for registers and lists; its entry point is `check`
    sets/                checks them for sets; likewise
    accesses             splits a history of registers or lists into accesses
    session_order        divides those into sessions
    explanations         puts them into words
    intervals            computes the times by which staleness is measured
    eventual             says when the last reads can decide convergence
    untested             finds the levels that no client could have violated
    by_linearizability   is the last attempt to prove a level that is still undecided

A session is the sequence of one process's operations. A level comes with its bounds on staleness, as a
`BoundedLevel`. Other terms:

- An *access* is one read or write of one key. It is given by its index in the columns of `SessionAccesses`.
- The *source* of a read is the access that wrote its value.
- A result for bounded staleness has *measures*: `least_k` and `least_t` are lower bounds on the staleness in
  versions and in time, and `enough_k` and `enough_t` are bounds under which the history is known to pass.
"""
