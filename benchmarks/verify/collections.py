"""Generates histories of a queue, stack or priority queue with unique values."""

from __future__ import annotations

from collections import deque
from heapq import heappop, heappush
from typing import Final

import numpy as np

from dscheck.histories.building import positions
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL, Values

FUNCTIONS: Final = {
    "queue": ("peek", "enqueue", "dequeue"),
    "stack": ("peek", "push", "pop"),
    "priority-queue": ("peek", "insert", "poll"),
}
"""The names of the peek, insert and remove operations of each collection."""


def history(kind: str, operations: int, *, clients: int = 20, seed: int = 1) -> History:
    """Generate a linearizable history: a sequential execution, with a random interval around each call."""
    columns = _columns(kind, operations, seed)
    count = len(columns["function"])
    rng = np.random.default_rng(seed)
    moment = np.arange(count, dtype=np.float64)
    began = moment - rng.exponential(clients / 4, count)
    ended = moment + rng.exponential(clients / 4, count)
    order = np.argsort(began)
    moments = np.argsort(np.argsort(np.concatenate([began[order], ended[order]])))
    invoked, returned = positions(moments[:count].astype(np.int64), moments[count:].astype(np.int64))
    return History(
        process=order % clients,
        function=columns["function"][order].astype(np.uint16),
        outcome=np.full(count, OK, np.uint8),
        key=columns["key"][order],
        argument=columns["argument"][order],
        result=columns["result"][order],
        invoked=invoked,
        returned=returned,
        functions=FUNCTIONS[kind],
        values=Values(),
        line=np.arange(1, count + 1),
        hints={"datatype": kind},
    )


def _columns(kind: str, count: int, seed: int) -> dict[str, np.ndarray]:
    """Generate a sequential execution with equally likely inserts and removals. Some find it empty."""
    rng = np.random.default_rng(seed)
    function = 1 + (rng.random(count) < 0.5)
    value = rng.permutation(count)
    argument, result = np.full(count, NIL), np.full(count, NIL)
    items: deque[int] = deque()
    heap: list[int] = []
    for row in range(count):
        new = int(value[row])
        if function[row] == 1:
            argument[row] = new
            if kind == "priority-queue":
                heappush(heap, -new)
            else:
                items.append(new)
        elif heap:
            result[row] = -heappop(heap)
        elif items:
            result[row] = items.popleft() if kind == "queue" else items.pop()
    return {"function": function, "key": np.full(count, NIL), "argument": argument, "result": result}
