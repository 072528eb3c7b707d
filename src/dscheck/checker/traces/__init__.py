"""Counterexample traces: construction, explanation, rendering, storage and replay.

    trace.py, finding.py   the plain data of a counterexample: its steps, and what they violate
    changes.py             prints only the changed part of a value
    hidden_changes.py      finds the changes that a `repr` omits
    from_engine.py         decodes a path into a `Trace`
    process_steps.py       adds what a step of a process did, which execution.py finds
    listings.py            adds the state of services, as their users know it
    slicing.py             marks the steps that do not matter
    ordering.py            groups the steps by node
    evidence.py            builds the `Finding`
    exception_origin.py    finds the line of an exception that a process has held over a pause
    explain.py             finds the expression that decides a property or a guard
    operands.py            selects the values to show with it
    scope.py, effects.py   evaluate those again, unless that has side effects
    stopped_steps.py       the guards that fail in a deadlock, and the values at an exception
    stuck.py               explains and replays a process that can never go on
    process_graph.py       the state graph that shows this
    refinement.py          the nodes and guards of the abstract model, for a step that it does not allow
    operations.py          explains a violation of @linearizable or @sequentially_consistent
    liveness.py            checks and explains a counterexample to liveness
    fairness.py            decides whether a cycle is fair
    formulas.py            evaluates a temporal formula on a path
    conditions.py          describes the lambdas in such a formula
    view_replay.py         repeats a cycle that only a @view closes
    terminal.py            prints a trace and a finding
    rounds.py              folds the repetitions of a long trace
    pictures/              draws it
    itf.py, itf_values.py  export it in the Informal Trace Format
    saved_results.py       reads it from a saved result
    replay.py              takes its steps again, on the current model
    reproduce.py           checks whether the violation recurs
    regression.py          writes a test that does so
    debugger.py            stops in pdb at one of its steps

Terms:

    path      a behaviour as the engine gives it: a list of (tree, picks, the state vector after the step).
              The first entry is (-1, [], the first state). A footprint's `path` is unrelated.
    loop      the number of steps before the cycle of a lasso; None for a finite path. An empty cycle stays
              in the last state. A cycle is passed as a path that ends in its first state.
    listing   a named part of a service's state, as lines of text, such as the rows of one table
    goal      the condition that a liveness or @sometimes property requires to become true
    trigger   the first condition of a @leads_to, after which its goal must follow
"""
