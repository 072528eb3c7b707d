"""Expand Jepsen's `drain` operations, which empty a queue, into individual dequeues.

    drain() -> [3, 5]      becomes      dequeue() -> 3
                                        dequeue() -> 5
                                        dequeue() -> nil

The last one states that the queue was empty. The order of the dequeues is unknown, so each spans the whole
drain, and has a process of its own.
"""

from collections import Counter
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.alternatives import Mask, with_alternatives
from dscheck.histories.building import positions
from dscheck.histories.history import INFO, OK, Alternative, History, renumber_positions, select_rows
from dscheck.histories.not_found import mark_not_found, move_not_found
from dscheck.histories.values import ATOM, NIL

DRAIN: Final = "drain"
_DEQUEUE: Final = "dequeue"
_DRAINS: Final = " drains "
"""A part of the name of each such process. Converted files store it, so do not change it."""
_EXHAUSTED: Final = "exhausted"
"""The result of a drain whose dequeues are recorded separately. It becomes just `dequeue() -> nil`."""


def expand_drains(history: History) -> History:
    """Replace each successful drain with its dequeues, and each other with a dequeue of its outcome."""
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
    is_unsuccessful = expanded.calls(DRAIN) & (expanded.outcome != OK)
    expanded.function[is_drain[rows] | is_unsuccessful] = list(names).index(_DEQUEUE)
    for row in dequeue_rows:
        process = values.value(int(expanded.process[row]))
        expanded.process[row] = values.code(f"{process}{_DRAINS}{row}")
    # The copies of a drain still share its positions.
    invoked, returned = positions(expanded.invoked, expanded.returned)
    drained_history = replace(expanded, invoked=invoked, returned=returned, functions=tuple(names))
    # The alternative reading for "not found" refers to rows, so it must be given their new numbers.
    drained_history = move_not_found([history], drained_history, mark_not_found(history)[rows])
    return _doubt_timeouts(drained_history, is_unsuccessful & (expanded.outcome == INFO))


def mark_drains(history: History) -> Mask:
    """Return the last dequeue of each expanded drain, which has found its queue empty."""
    is_end: Mask = history.calls(_DEQUEUE) & (history.outcome == OK) & (history.result == NIL)
    is_end[is_end] = [_DRAINS in str(history.values.value(code)) for code in history.process[is_end].tolist()]
    return is_end


def _doubt_timeouts(history: History, timeouts: Mask) -> History:
    """A drain that timed out may have removed any elements, so a queue that lacks some is undecided."""
    is_affected = np.isin(history.key, history.key[timeouts]) & (history.outcome == OK)
    puts, takes = is_affected & ~history.calls(_DEQUEUE), is_affected & history.calls(_DEQUEUE)
    missing = Counter(zip(history.key[puts].tolist(), history.argument[puts].tolist(), strict=True))
    missing -= Counter(zip(history.key[takes].tolist(), history.result[takes].tolist(), strict=True))
    if not missing:
        return history
    cause = "a drain that timed out, and may have removed any elements"
    remedy = "record each dequeue of a drain as a call of its own"
    doubt = count_omission(
        int(timeouts.sum()), "drain", "timed out", remedy=remedy, may_hide=True, name="timed-out-drain"
    )
    history = with_account(history, left_out=[doubt])
    return with_alternatives(
        history, Alternative(cause, remedy, frozenset(key for key, _ in missing), name="timed-out-drain")
    )
