"""Decide what the results of a counter's updates are: its value, a row count, or a revision of the store.

Three clients that each call `add(5)` one after another, on a counter that starts at 0, may record:

    5, 10, 15         the new value, which is checked
    0, 5, 10          the previous value: see `treat_as_previous_values`
    1, 1, 1           the number of changed rows, which only acknowledges the call
    901, 907, 912     revisions of the store, which are not checked

The results count as values if each lies within the range that the updates begun so far can reach. `rows` are
always those of updates that have a result.
"""

from dataclasses import replace
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Guess, Omission
from dscheck.histories.accounting import with_account
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.counter import CHANGES
from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import Specification

AS_NEW_VALUE: Final = (
    "the results of updates are read as the counter's new value: if they mean something else, record null"
)
IF_NEW_VALUE: Final = "if they are the new value, call the function add_and_get"

_CONVINCING_ECHOES: Final = 5
"""So many later updates that all return their amount show a convention, if the reads show their sums."""
_MAX_FLOAT: Final = 10**290
"""Amounts are clamped to this, so that the sum of any history is a finite float."""

_Amounts = npt.NDArray[np.float64]


def are_from_method(history: History, updates: npt.NDArray[np.bool_]) -> bool:
    """Whether the results are numbers from an object in memory, which has no row counts or revisions."""
    return history.is_from_lincheck and all(map(is_number, _decode(history, history.result[updates])))


def report_echoes(history: History, specification: Specification) -> History:
    """Add a guess if all results of updates repeat their amounts, unless that is Jepsen's convention."""
    if specification.name != "counter" or is_own(specification) or history.is_from_jepsen:
        return history
    updates = mark_updates_with_results(history)
    has_cleared = history.echoed is not None and (history.echoed & history.calls(*CHANGES)).any()
    if not (updates.any() or has_cleared) or (history.result != history.argument)[updates].any():
        return history
    return with_account(history, guesses=[Guess("results of changes", "their amounts")])


def mark_doubtful_echoes(history: History, recorded: Codes) -> npt.NDArray[np.bool_]:
    """Return the updates whose `recorded` results equal their amounts and were dropped, but may be values.

    Two calls `add(1) -> 1` may repeat their argument, or show that an update was lost.
    """
    is_update = history.calls(*CHANGES) & (history.outcome == OK)
    dropped = is_update & (history.result == NIL) & (recorded != NIL)
    amounts = np.where(history.argument == NIL, history.values.code(1), history.argument)
    if not dropped.any() or (recorded != amounts)[dropped].any():
        return np.zeros_like(dropped)
    if not mark_updates_with_results(history).any() and _shows_sums(history, dropped):
        return np.zeros_like(dropped)
    return dropped


def _shows_sums(history: History, updates: npt.NDArray[np.bool_]) -> bool:
    """Whether the counter has added up these updates, so often that it would have returned a sum."""
    if updates.sum() - len(np.unique(history.key[updates])) < _CONVINCING_ECHOES:
        return False
    reads = np.unique(
        history.result[history.calls("read") & (history.outcome == OK) & (history.result != NIL)]
    )
    changes = _to_floats(_decode(history, reads)) - _to_floats([history.metadata.initial])
    amounts = [
        1 if amount is None else amount for amount in _decode(history, np.unique(history.argument[updates]))
    ]
    return bool((np.abs(changes) > np.abs(_to_floats(amounts)).max()).any())


def are_counter_values(history: History, rows: Codes) -> bool:
    possible = _mark_reachable(history, rows)
    return possible is not None and bool(possible.all())


def may_be_wrong_values(history: History, rows: Codes) -> bool:
    """Whether results that fail `are_counter_values` may come from a buggy counter rather than be revisions.

    They may if some of them fit the counter. They also may if one key returned the same number twice, since
    each update would get a new revision.
    """
    possible = _mark_reachable(history, rows)
    if possible is None:
        return False
    distinct = np.unique(np.stack([history.key[rows], history.result[rows]], 1), axis=0)
    return bool(possible.any()) or len(distinct) < len(rows)


def _mark_reachable(history: History, rows: Codes) -> npt.NDArray[np.bool_] | None:
    """Return which results the counter can have reached; None if they are no values of a counter at all."""
    values = _decode(history, history.result[rows])
    if not all(map(is_number, values)) or set(values) <= {0, 1}:  # words, or row counts
        return None
    results, amounts = _to_floats(values), _compute_amounts(history)
    if (results == np.abs(amounts[rows])).all():  # they only repeat the amounts
        return None
    below, above = _compute_bounds(history, amounts, rows)
    start = _to_floats([history.metadata.initial])[0]
    possible: npt.NDArray[np.bool_] = (start + below <= results) & (results <= start + above)
    return possible


def _compute_bounds(history: History, amounts: _Amounts, rows: Codes) -> tuple[_Amounts, _Amounts]:
    """Return the lowest and highest offset from the initial value at the completion of each of `rows`.

    These are the sums of all decrements, and of all increments, that have begun on its key by then.
    For example, if add(5), add(-2) and add(1) have begun, the offset is between -2 and 6.

    To do this for all rows at once, the updates are sorted by key and then by invocation. Those that count
    for one row are then a contiguous range, whose sum is the difference of two prefix sums.
    """
    changes = np.flatnonzero(amounts)
    moments = np.concatenate([history.invoked[changes], history.returned[rows]])
    keys = np.concatenate([history.key[changes], history.key[rows]])
    _, moment_rank = np.unique(moments, return_inverse=True)
    _, key_rank = np.unique(keys, return_inverse=True)
    key_start = key_rank * (len(moments) + 1)
    # Each key has its own range of integers, so one number orders the events by key and then by time.
    sort_key = key_start + moment_rank
    invocations, completions = sort_key[: len(changes)], sort_key[len(changes) :]
    order = np.argsort(invocations)
    # For each row, the sorted updates `first:last` are on its key, and began before the row completed.
    first = np.searchsorted(invocations[order], key_start[len(changes) :])
    last = np.searchsorted(invocations[order], completions)
    sorted_amounts = amounts[changes[order]]
    decrements = np.append(0, np.cumsum(np.minimum(sorted_amounts, 0)))  # prefix sums
    increments = np.append(0, np.cumsum(np.maximum(sorted_amounts, 0)))
    return decrements[last] - decrements[first], increments[last] - increments[first]


def treat_as_previous_values(history: History) -> History:
    """Return the history with each update's result read as the counter's previous value (fetch-and-add)."""
    changes, names = mark_updates_with_results(history), (*history.functions, "get_and_add")
    function, argument = history.function.copy(), history.argument.copy()
    for row in np.flatnonzero(changes).tolist():
        operation = history.operation(row)
        amount = 1 if operation.argument is None else operation.argument
        argument[row] = history.values.code(-amount if operation.function == "dec" else amount)
    function[changes] = len(names) - 1
    account = history.account + Account(guesses=(Guess("results of changes", "the value before"),))
    return replace(history, functions=names, function=function, argument=argument, account=account)


def drop_update_results(history: History) -> History:
    changes = mark_updates_with_results(history)
    doubt = Omission(
        "results of changes",
        int(changes.sum()),
        "they are wrong as values of the counter, but may be revisions of the store",
        "record null if they are revisions; if they are the new value, call the function add_and_get",
        may_hide_violation=True,
        name="counter-revisions",
    )
    account = history.account + Account(left_out=(doubt,))
    return replace(history, result=np.where(changes, NIL, history.result), account=account)


def mark_updates_with_results(history: History) -> npt.NDArray[np.bool_]:
    is_change = np.isin(history.functions, CHANGES)[history.function]
    mask: npt.NDArray[np.bool_] = is_change & (history.outcome == OK) & (history.result != NIL)
    return mask


def _compute_amounts(history: History) -> _Amounts:
    """Return the amount by which each operation may have changed the counter; 1 if it has no argument."""
    deltas = np.zeros(len(history))
    for number, name in enumerate(history.functions):
        rows = np.flatnonzero((history.function == number) & (history.outcome != FAIL))
        if name != "read":
            amounts = [1 if value is None else value for value in _decode(history, history.argument[rows])]
            deltas[rows] = _to_floats(amounts)
            deltas[rows] *= -1 if name == "dec" else 1
    return deltas


def _to_floats(values: list[Any]) -> _Amounts:
    """Convert numbers to floats whose sums stay finite, and other values to 0."""
    clamped = [max(-_MAX_FLOAT, min(value, _MAX_FLOAT)) if is_number(value) else 0 for value in values]
    return np.array(clamped, np.float64)


def _decode(history: History, codes: Codes) -> list[Any]:
    distinct, inverse = np.unique(codes, return_inverse=True)
    values = [history.values.value(code) for code in distinct.tolist()]
    return [values[index] for index in inverse.tolist()]
