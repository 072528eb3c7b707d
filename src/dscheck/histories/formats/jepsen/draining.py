"""Expand Jepsen's `drain` operations, which empty a queue, into individual dequeues.

    drain() -> [3, 5]      becomes      dequeue() -> 3
                                        dequeue() -> 5
                                        dequeue() -> nil

The last one states that the queue was empty. The order of the dequeues is unknown, so each spans the whole
drain, and has a process of its own.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

import numpy as np

from dscheck.histories.history import NEVER, OK, History, list_columns, select_rows
from dscheck.histories.not_found import mark_not_found, move_not_found
from dscheck.histories.values import ATOM, NIL

DRAIN: Final = "drain"
_DEQUEUE: Final = "dequeue"
_EXHAUSTED: Final = "exhausted"
"""The result of a drain whose dequeues are recorded separately. It becomes just `dequeue() -> nil`."""


def expand_drains(history: History) -> History:
    """Replace each successful drain with its dequeues.

    Other drains are left unchanged, because the number of elements that they removed is unknown.
    """
    if DRAIN not in history.functions or history.micro is not None:
        return history
    is_drain = (history.function == history.functions.index(DRAIN)) & (history.outcome == OK)
    values = history.values
    results = {int(code): values.value(int(code)) for code in np.unique(history.result[is_drain])}
    expandable = {
        code for code, drained in results.items() if isinstance(drained, tuple) or drained == _EXHAUSTED
    }
    is_drain &= np.isin(history.result, np.array(sorted(expandable), np.int64))
    # Strings have the codes from ATOM on, so this test separates the lists from "exhausted".
    elements = {code: list(values.item_codes(code)) if code < ATOM else [] for code in expandable}
    drained = [[*elements[int(code)], NIL] for code in history.result[is_drain]]
    # repeat the row of each drain once for each of its dequeues
    counts = np.ones(len(history), np.int64)
    counts[is_drain] = [len(items) for items in drained]
    rows = np.repeat(np.arange(len(history)), counts)
    expanded = list_columns(select_rows(history, rows))
    del expanded["invoked"], expanded["returned"]
    names = dict.fromkeys([*history.functions, _DEQUEUE])
    dequeue_rows = np.flatnonzero(is_drain[rows])
    expanded["result"][dequeue_rows] = [item for items in drained for item in items]
    expanded["function"][dequeue_rows] = list(names).index(_DEQUEUE)
    for row in dequeue_rows:
        process = values.value(int(expanded["process"][row]))
        expanded["process"][row] = values.code(f"{process} drains {row}")
    drained_history = _renumber_positions(history, rows, expanded, tuple(names))
    # The alternative reading for "not found" refers to rows, so it must be given their new numbers.
    return move_not_found([history], drained_history, mark_not_found(history)[rows])


def _renumber_positions(
    history: History, rows: np.ndarray, columns: dict[str, Any], names: tuple[str, ...]
) -> History:
    """Build the expanded history, whose row i is a copy of the old row `rows[i]`.

    The copies of a drain share its positions in the order of events, so all events are numbered again.
    """
    invoked, returned = history.invoked[rows], history.returned[rows]
    completed = np.flatnonzero(returned != NEVER)
    positions = np.concatenate([invoked, returned[completed]])
    order = np.argsort(positions, kind="stable")
    rank = np.empty(len(positions), np.int64)
    rank[order] = np.arange(len(positions))
    ends = np.full(len(rows), NEVER, np.int64)
    ends[completed] = rank[len(rows) :]
    sorted_positions = np.sort(positions)

    def renumber(position: int) -> int:
        return NEVER if position == NEVER else int(np.searchsorted(sorted_positions, position))

    events = tuple(
        replace(event, begin=renumber(event.begin), end=renumber(event.end)) for event in history.events
    )
    return replace(
        history, **columns, invoked=rank[: len(rows)], returned=ends, functions=names, events=events
    )
