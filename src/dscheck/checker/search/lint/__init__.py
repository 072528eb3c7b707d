"""Probable mistakes in a model, which let its properties hold without saying what was meant. Each is a doubt.

    mistakes.py       runs all checks
    values.py         a variable or parameter had a value that its annotation excludes
    positions.py      at("critical", ...) for a position that no process reaches
    stuck.py          a process that waits forever, which is a violation
    idleness.py       decides whether it is only idle, from traces/process_graph.py
    budgets.py        a budget of faults that no step uses
    comparisons.py    role == "laeder"
    truth.py          require(self.is_ready), without the call
    unused.py         self.count + 1 as a statement; a method that lacks its @action, or overrides nothing
    service_uses.py   self.db.rows(...) in a process; a consumer that skips all records
    service_references.py   finds the services that an expression stands for
    sleeps.py         time.sleep(1) for a pause of a process
    cleanups.py       a generator whose `finally` a loop of a process skips
    unstarted.py      self.acquire(me), without `yield from` or `await`
    unawaited.py      collects the coroutines that a search drops
    methods.py        the source and the inferred types
    targets.py        the functions that an expression stands for
    finite_types.py   interprets annotations

In this package, a variable `node` is a syntax node. The model's nodes have the class `Node`.
"""
