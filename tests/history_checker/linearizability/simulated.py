"""Simulation of concurrent clients of a correct object, with optional injected errors."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from dscheck.histories.history import INFO, NEVER, OK, History
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification
from history_checker.linearizability.small import Choice, build_history

Client = Callable[[Any, int, Random], tuple[str, Any, Any]]
"""Chooses the next (function, argument, result), given the state and a unique number."""

CLIENTS: dict[str, Client] = {
    "register": lambda state, new, random: random.choice([("write", new, None), ("read", None, state)]),
    "queue": lambda state, new, random: random.choice(
        [("enqueue", new, None), ("dequeue", None, state[0] if state else None)]
    ),
    "unordered-queue": lambda state, new, random: random.choice(
        [("enqueue", new, None), ("dequeue", None, random.choice(state) if state else None)]
    ),
    "stack": lambda state, new, random: random.choice(
        [("push", new, None), ("pop", None, state[-1] if state else None)]
    ),
    "priority-queue": lambda state, new, random: random.choice(
        [("insert", new * 37 % 1009, None), ("poll", None, state[0] if state else None)]
    ),
    "set": lambda state, new, random: random.choice(
        [("add", new, True), ("remove", random.choice(state), True) if state else ("contains", new, False)]
    ),
    "mutex": lambda state, new, random: ("release", None, None) if state else ("acquire", None, None),
    "counter": lambda state, new, random: random.choice([("add", new, None), ("read", None, state)]),
    "append-list": lambda state, new, random: random.choice([("append", new, None), ("read", None, state)]),
}
"""By data type. Every value is written once."""


def run_sequentially(
    spec: Specification, client: Client, operations: int, random: Random
) -> list[tuple[str, Any, Any]]:
    state, calls = spec.initial(), []
    for number in range(operations):
        calls.append(client(state, number + 1, random))
        successor = spec.step(state, Call(*calls[-1]))
        assert successor is not REFUSED
        state = successor.states[0] if isinstance(successor, OneOf) else successor
    return calls


def record_concurrently(
    calls: Sequence[tuple[str, Any, Any]], clients: int, random: Random, *, info: float = 0.0
) -> History:
    """Return a history in which each call has a random interval around the moment at which it took effect."""
    free = [-random.random() for _ in range(clients)]
    rows: list[tuple[float, float, int, Choice]] = []
    for moment, step in enumerate(calls):
        client = min(range(clients), key=lambda candidate: free[candidate] + random.random())
        start = max(free[client], moment - clients * random.random())
        if start > moment:  # all clients are busy: add one
            client, start = len(free), moment - random.random() / 2
            free.append(0.0)
        end = moment + clients * random.random() / 2
        outcome = INFO if random.random() < info else OK
        rows.append((start, NEVER if outcome == INFO else end, client, (*step, outcome)))
        free[client] = end + 1e-6
    rows.sort(key=lambda row: row[0])
    moments = sorted(time for row in rows for time in row[:2] if time != NEVER)
    position = {time: index for index, time in enumerate(moments)}
    return build_history(
        [row[3] for row in rows],
        [position[row[0]] for row in rows],
        [position.get(row[1], NEVER) for row in rows],
        [row[2] for row in rows],
    )


def inject_error(calls: list[tuple[str, Any, Any]], random: Random) -> list[tuple[str, Any, Any]]:
    """Return the run with two results swapped, or with one operation moved earlier."""
    wrong = list(calls)
    first, second = sorted(random.sample(range(len(calls)), 2))
    if random.random() < 0.5:
        (f, a, r), (g, b, s) = wrong[first], wrong[second]
        if f == g:
            wrong[first], wrong[second] = (f, a, s), (g, b, r)
    else:
        wrong.insert(first, wrong.pop(second))
    return wrong
