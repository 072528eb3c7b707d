"""Searches of a model's states (explicit, symbolic, random walks) and inductive proofs, with their results.

In the order of a call of `explore`:

    explore, request      take and validate the options
    race                  with engine="auto", runs both engines at once
    checkpoint            saves a search, and resumes it
    exploration           runs one search: the engine's breadth-first search, or that of symbolic/
    walks, walk_*         take random walks instead
    reduction/            merges states, by symmetry or by a @view
    temporal/             checks liveness once all states are known
    auditing              tests whether the model depends on more than its state
    result_building       builds the result and decides the verdict
    counterexample        chooses a readable counterexample
    lint/, diagnostics/   find probable mistakes, coverage, and the assumptions of the verdict
    result                `Result`, whose fields are in outcome and search_outcome
    reports/, pictures/   put it into words, and draw its state graph

proof/ has `prove`.
"""
