"""Searches of a model's states (explicit, symbolic, random walks), with their results.

In the order of a call of `explore`:

    explore.py            the entry point
    request.py            the options, and their validation
    keep_going.py         searches again after each violation, on request
    long_calls.py         notices a method that does not return
    interrupts.py         raises Ctrl-C again, on request
    race.py               with engine="auto", runs both engines at once
    checkpoint.py         saves a search, and resumes it
    worker_pool.py        the workers of a cluster
    attempts.py           repeats a search where that is needed
    ordered_search.py     the repetition that decides whether the order of keys matters
    exploration.py        runs one search with one engine
    native_switch.py      decides when it starts again with machine code
    native.py             that search
    symbolic/             the search on decision diagrams
    walks.py              takes a range of random walks instead
    walk_parts.py         divides the walks into such ranges
    walk_processes.py     takes them in forked processes
    walk_totals.py        adds their results
    auto_walks.py         gives walks a share of an exhaustive search
    forecast.py           estimates the work of that search
    paused_walks.py       takes those walks
    walk_guard.py         stops them if their steps do not end
    reduction/            merges states, by symmetry or by a @view
    temporal/             checks liveness once all states are known
    auditing.py           tests whether the model depends on more than its state
    view_audit.py         looks for states that a @view merges, although they behave differently
    result_building.py    builds the result, and decides the verdict
    counterexample.py     chooses a readable counterexample
    invocation.py         the command that finds it again
    lint/                 finds probable mistakes in the model, and stuck processes
    diagnostics/          coverage and costs
    accounting.py         what the verdict leaves out and assumes
    outcome.py            what results and proofs have in common
    search_outcome.py     the fields of a search's result
    property_verdicts.py  the verdict on each property, with `keep_going`
    result.py             `Result`, with its report and JSON
    reports/              puts it into words
    junit.py, sarif.py    export it for continuous integration
    graph.py, pictures/   export and draw its state graph

Terms, besides those of traces/:

    report     in the code of a search: the engine's raw outcome, a `Report` or a `SymbolicReport`
    stop       why a search ended; search_outcome.py lists the values
    level      the states at one depth of a breadth-first search. States are numbered level by level.
    pruned     of a state: not expanded, because a @bound is false in it
    merged     of a state: not expanded, because an earlier state has the same @view
"""
