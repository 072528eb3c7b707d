"""Expand Jepsen's `drain` operations, which empty a queue, into individual dequeues.

    drain() -> [3, 5]      becomes      dequeue() -> 3
                                        dequeue() -> 5
                                        dequeue() -> nil

The last one states that the queue was empty. The order of the dequeues is unknown, so each spans the whole
drain, and has a process of its own.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.histories.building import positions
from dscheck.histories.history import OK, History, renumber_positions, select_rows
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
    expanded = renumber_positions(select_rows(history, rows))
    names = dict.fromkeys([*history.functions, _DEQUEUE])
    dequeue_rows = np.flatnonzero(is_drain[rows])
    expanded.result[dequeue_rows] = [item for items in drained for item in items]
    expanded.function[dequeue_rows] = list(names).index(_DEQUEUE)
    for row in dequeue_rows:
        process = values.value(int(expanded.process[row]))
        expanded.process[row] = values.code(f"{process} drains {row}")
    # The copies of a drain still share its positions.
    invoked, returned = positions(expanded.invoked, expanded.returned)
    drained_history = replace(expanded, invoked=invoked, returned=returned, functions=tuple(names))
    # The alternative reading for "not found" refers to rows, so it must be given their new numbers.
    return move_not_found([history], drained_history, mark_not_found(history)[rows])
