"""Histories for the near-linear checks: small menus of operations, and histories of simulated objects."""

from __future__ import annotations

import random
from bisect import insort
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np

from dscheck.histories.history import INFO, NEVER, OK, History
from dscheck.histories.values import NIL
from history_checker.linearizability.small import Choice, build_history

MENUS: dict[str, list[tuple[str, Any, Any]]] = {
    "register": [
        ("write", 1, None),
        ("write", 2, None),
        ("read", None, 1),
        ("read", None, 2),
        ("read", None, None),
    ],
    "kv": [
        ("put", 1, None),
        ("put", 2, None),
        ("get", None, 1),
        ("get", None, ""),
        ("get", None, None),
    ],
    "cas-register": [
        ("write", 1, None),
        ("read", None, 1),
        ("read", None, 2),
        ("cas", (1, 2), None),
        ("cas", (2, 3), True),
        ("cas", (1, 2), False),
    ],
    "queue": [
        ("enqueue", 1, None),
        ("enqueue", 2, None),
        ("dequeue", None, 1),
        ("dequeue", None, 2),
        ("dequeue", None, None),
        ("peek", None, 1),
    ],
    "unordered-queue": [
        ("enqueue", 1, None),
        ("enqueue", 2, None),
        ("dequeue", None, 1),
        ("dequeue", None, 2),
        ("dequeue", None, None),
    ],
    "stack": [
        ("push", 1, None),
        ("push", 2, None),
        ("pop", None, 1),
        ("pop", None, 2),
        ("pop", None, None),
        ("peek", None, 1),
    ],
    "priority-queue": [
        ("insert", 1, None),
        ("insert", 2, None),
        ("poll", None, 1),
        ("poll", None, 2),
        ("poll", None, None),
        ("peek", None, 1),
    ],
    "set": [
        ("add", 1, True),
        ("add", 1, False),
        ("add", 1, None),
        ("remove", 1, True),
        ("remove", 1, False),
        ("contains", 1, True),
        ("contains", 1, False),
    ],
    "growing-set": [
        ("add", 1, None),
        ("add", 1, True),
        ("add", 2, None),
        ("read", None, None),
        ("read", None, frozenset({1})),
        ("read", None, (2,)),
        ("read", None, (2, 1)),
    ],
    "mutex": [
        ("acquire", None, None),
        ("acquire", None, False),
        ("release", None, True),
        ("release", None, False),
    ],
    "unique-ids": [("generate", None, 1), ("generate", None, 2), ("generate", None, True)],
    "sequence": [
        ("next", None, 1),
        ("next", None, 2),
        ("next", None, 3),
        ("read", None, 1),
        ("read", None, 2),
    ],
    "log": [
        ("send", 1, 0),
        ("send", 2, 1),
        ("poll", None, ((0, 1),)),
        ("poll", None, ((1, 2),)),
        ("poll", None, ((0, 1), (1, 2))),
        ("poll", None, None),
    ],
    "payments": [
        ("pay", ("a", 2), None),
        ("pay", ("a", 2), "first"),
        ("pay", ("a", 2), "second"),
        ("pay", ("a", 3), False),
        ("pay", ("a", 2), False),
        ("pay", ("b", 1), "third"),
        ("read", None, 2),
        ("read", None, 3),
        ("read", None, None),
    ],
}
"""By data type or variant of one: (function, argument, result)."""

Method = Callable[[list[Any], Any], Any]
"""Applies an argument to a state in place, and returns the result."""


def _first(state: list[Any], _: Any) -> Any:
    return state[0] if state else None


def _last(state: list[Any], _: Any) -> Any:
    return state[-1] if state else None


def _pop_first(state: list[Any], _: Any) -> Any:
    return state.pop(0) if state else None


def _pop_last(state: list[Any], _: Any) -> Any:
    return state.pop() if state else None


def _next(state: list[Any], _: Any) -> Any:
    state.append(len(state) + 1)
    return len(state)


def _send(state: list[Any], value: Any) -> int:
    state.append(value)
    return 2 * len(state)


def _poll(state: list[Any], _: Any) -> tuple[tuple[int, Any], ...]:
    """Return the last two records. Each process polls only once."""
    return tuple((2 * index + 2, value) for index, value in enumerate(state))[-2:]


def _pay(_: list[Any], request: Any) -> str:
    return f"receipt of {request[0]}"


def _write(state: list[Any], value: Any) -> None:
    state[:] = [value]


def _cas(state: list[Any], pair: Any) -> bool:
    if _last(state, None) != pair[0]:
        return False
    state[:] = [pair[1]]
    return True


def _make_membership_update(is_present: bool) -> Method:
    def run(state: list[Any], value: Any) -> bool:
        changes = (value in state) is not is_present
        if changes:
            (state.append if is_present else state.remove)(value)
        return changes

    return run


def _all(state: list[Any], _: Any) -> tuple[Any, ...]:
    return tuple(sorted(state))


def _contains(state: list[Any], value: Any) -> bool:
    return value in state


OBJECTS: dict[str, dict[str, Method]] = {
    "register": {"read": _last, "write": _write},
    "kv": {"get": _last, "put": _write},
    "cas-register": {"read": _last, "write": _write, "cas": _cas},
    "queue": {"enqueue": list.append, "dequeue": _pop_first, "peek": _first},
    "unordered-queue": {"enqueue": list.append, "dequeue": _pop_last},
    "stack": {"push": list.append, "pop": _pop_last, "peek": _last},
    "priority-queue": {"insert": insort, "poll": _pop_last, "peek": _last},
    "set": {
        "add": _make_membership_update(True),
        "remove": _make_membership_update(False),
        "contains": _contains,
    },
    "growing-set": {"read": _all, "add": _make_membership_update(True)},
    "mutex": {"acquire": _make_membership_update(True), "release": _make_membership_update(False)},
    "unique-ids": {"generate": _next},
    "sequence": {"read": _last, "next": _next},
    "log": {"poll": _poll, "send": _send},
    "payments": {"pay": _pay},
}
"""By data type: each function, implemented on a list."""
_PUTS = ("write", "put", "enqueue", "push", "insert", "send")


def simulate(datatype: str, count: int, seed: int, *, clients: int = 4, pending: float = 0.0) -> History:
    """Generate a linearizable history: each operation has an interval around the moment when it takes effect.

    The share `pending` of the operations is indeterminate, and half of those have no effect.
    """
    rng = random.Random(seed)
    state: list[Any] = []
    fresh = rng.sample(range(count), count)
    names = list(OBJECTS[datatype])
    choices: list[Choice] = []
    times: list[tuple[float, float]] = []
    for index in range(count):
        function = names[:2][-1] if rng.random() < 0.4 else rng.choice(names)
        argument = _choose_argument(datatype, function, state, fresh[index], rng)
        outcome = INFO if rng.random() < pending else OK
        lost = outcome == INFO and rng.random() < 0.5
        result = None if lost else OBJECTS[datatype][function](state, argument)
        argument = None if datatype == "mutex" else argument
        choices.append((function, argument, None if outcome == INFO else result, outcome))
        times.append((index - rng.expovariate(2 / clients), index + rng.expovariate(2 / clients)))
    order = sorted(range(count), key=lambda index: times[index][0])
    moments = sorted(time for pair in times for time in pair)
    rank = {time: position for position, time in enumerate(moments)}
    returned = [rank[times[index][1]] if choices[index][3] == OK else NEVER for index in order]
    return build_history(
        [choices[index] for index in order], [rank[times[index][0]] for index in order], returned, order
    )


def _choose_argument(datatype: str, function: str, state: list[Any], fresh: int, rng: random.Random) -> Any:
    if datatype == "mutex":
        return "it"
    if function == "read":
        return None
    if function == "pay":
        return (fresh // 2, 10)
    if datatype == "set":
        return fresh % 5
    if function == "cas":
        return (_last(state, None) if rng.random() < 0.8 else -1, fresh)
    return fresh if function in _PUTS or datatype == "growing-set" else None


def mutate(history: History, seed: int) -> History:
    """Return the history with one result replaced by another operation's, or by nil."""
    rng = random.Random(seed)
    result = history.result.copy()
    with_result = np.flatnonzero((history.outcome == OK) & (result != NIL))
    if len(with_result) == 0:
        return history
    row = rng.choice(with_result)
    other = rng.choice(with_result[history.function[with_result] == history.function[row]])
    if rng.random() < 0.8:
        result[row] = result[other]
    else:
        result[row] = NIL
    return replace(history, result=result)


def select_rows(history: History, rows: list[int]) -> History:
    columns = ("process", "function", "outcome", "key", "argument", "result", "invoked", "returned", "line")
    return replace(history, **{name: getattr(history, name)[rows] for name in columns})
