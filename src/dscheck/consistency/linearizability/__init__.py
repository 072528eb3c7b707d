"""Linearizability and sequential consistency, for any data type with a sequential specification.

    check                the entry point, for all three levels
    transactions         turns each transaction into one operation
    initial_candidates   finds the possible initial values, for each data type
    positions            orders the events with equal timestamps
    realtime             checks linearizability
    sequential           checks the two levels that ignore real time
    near_linear/         decides the keys that suit a fast algorithm of their data type
    search               runs the engine's general search, on all other keys
    transition_table     runs the specification for that search, and caches its transitions
    predictions          finds the results that a specification expects, to guide that search
    whole_store          prepares a versioned store for that search
    refutation/          proves a violation from a few calls, where that search has stalled
    witness              finds a few operations that prove a violation
    possible_states      finds the states during the operation that is stuck
    support              adds the updates that explain their results
    explanations         puts the violation into words
    recording_mistakes   suggests a cause
    replay               checks an order before it is shown
    falsifiability       decides whether a pass tested anything

Terms:

- The *general search* tries the orders of the operations. It works for any data type, but can take time
  exponential in the number of concurrent operations.
- An *object* is a part of the history that is checked separately: one key, or everything if the specification
  has no keys. The general search numbers its objects from 0.
- The *stuck* operation is the first that the search cannot linearize.
- An *optional* operation either happened as recorded, or not at all. Witnesses are minimised by making
  operations optional.
- A *prelude* is a set of operations that is put before the history to set the initial values.
- A *back-to-back pair* is a completion, and the next invocation of its process at the same instant.
"""
