"""Guess whether the results of a plain write are the values that it replaced, as those of Java's `Map.put`.

    put(a) -> nil, put(b) -> a, put(c) -> b      previous values
    put(2) -> 1, put(1) -> 1, put(3) -> 1        counts of rows
    put(2) -> 1, put(1) -> 2, put(7) -> 3        versions

They are, if most of them are earlier values of their key, and no status, count or version explains them. The
history is first checked without them. If it passes, it must also pass with such writes as swaps, or else the
verdict is undecided. So the guess never causes a violation.
"""

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Account, Guess
from dscheck.common.lexicon.outcomes import is_acknowledgement
from dscheck.consistency.definitions.register_functions import CAS
from dscheck.consistency.groups import Rows, number_groups
from dscheck.histories.absent_words import means_nothing
from dscheck.histories.accesses import list_comparisons, mark_calls
from dscheck.histories.history import FAIL, NEVER, OK, History
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes

_MEANING: Final = "the previous value"
_MAX_COUNT: Final = 2
"""MySQL counts an upsert that updates a row twice."""
_MAX_STATUSES: Final = 3
_MIN_USES_OF_STATUS: Final = 4


def accept_previous_values(history: History) -> tuple[History, Codes]:
    """Clear the results that seem to be previous values, and note the guess. Also return their rows."""
    is_write = mark_writes(history)
    if not _are_previous_values(history, is_write):
        return history, np.empty(0, np.int64)
    account = history.account + Account(guesses=(_build_guess(history),))
    result = np.where(is_write, NIL, history.result)
    return replace(history, result=result, account=account), np.flatnonzero(is_write)


def has_previous_values(interpreted: History) -> bool:
    return _build_guess(interpreted) in interpreted.account.guesses


def _build_guess(history: History) -> Guess:
    return Guess(f"results of {get_write_name(history)}", _MEANING)


def get_write_name(history: History) -> str:
    return "put" if "put" in history.functions else "write"


def mark_writes(history: History) -> Rows:
    is_write: Rows = history.calls(get_write_name(history)) & (history.outcome == OK)
    return is_write


def replace_absent_words(history: History, results: Codes) -> Codes:
    """Return the results with nil for words such as "(nil)", unless they were written."""
    unwritten = np.setdiff1d(results[results >= ATOM], _list_stored(history)).tolist()
    texts = ((code, history.values.value(code)) for code in unwritten)
    words = [code for code, text in texts if type(text) is str and means_nothing(text)]
    return np.where(np.isin(results, words), NIL, results)


def mark_acknowledgements(history: History, results: Codes) -> Rows:
    """Mark the results that are words such as "OK", unless they were written."""
    unwritten = np.setdiff1d(results[results >= ATOM], _list_stored(history)).tolist()
    return np.isin(results, [code for code in unwritten if is_acknowledgement(history.values.value(code))])


def _are_previous_values(history: History, is_write: Rows) -> bool:
    if not (is_write & (history.result != NIL) & (history.result != history.argument)).any():
        return False
    results = replace_absent_words(history, np.where(is_write, history.result, NIL))
    is_echo = is_write & (results == history.argument)
    if history.echoed is not None:
        is_echo |= is_write & history.echoed
    is_nil = is_write & ~is_echo & (results == NIL)
    rows = np.flatnonzero(is_write & ~is_echo & ~is_nil & ~mark_acknowledgements(history, results))
    if 4 * len(rows) <= is_echo.sum() or 2 * _mark_earlier_values(history, rows).sum() <= len(rows):
        return False
    # The first swap of a key returns nil or the initial value. A status, count or version is never nil.
    has_start = is_nil.any() or history.values.code(history.metadata.initial) in results[rows]
    if len(np.unique(results[rows])) <= _MAX_STATUSES and (not has_start or _are_statuses(history, rows)):
        return False
    are_integers = bool((results[rows] < COMPOUND).all())
    if is_nil.any() or not are_integers:
        return True
    # A count or a version may equal the argument by chance, so those results must fit the pattern too.
    with_echoes = replace(history, result=np.where(is_echo, history.argument, history.result))
    return not _may_be_counts_or_versions(with_echoes, np.union1d(rows, np.flatnonzero(is_echo)))


def _list_stored(history: History) -> Codes:
    """Return, by row, the value that the call may have stored; nil if there is none."""
    stores = mark_calls(history, lambda function: function.overwrites) & (history.outcome != FAIL)
    stored = np.where(stores, history.argument, NIL)
    if CAS in history.functions:
        for row, (_, new) in list_comparisons(history).items():
            stored[row] = new
    return stored


def _mark_earlier_values(history: History, rows: Codes) -> Rows:
    """Mark the rows whose result is the initial value, or was written to their key before they returned."""
    groups = number_groups(
        np.concatenate([history.key, history.key[rows]]),
        np.concatenate([_list_stored(history), history.result[rows]]),
    )
    written, returned = np.split(groups, [len(history)])
    first_write = np.full(groups.max() + 1, NEVER)
    np.minimum.at(first_write, written, history.invoked)
    is_earlier: Rows = first_write[returned] < (history.returned[rows] if history.ordered_in_time else NEVER)
    is_initial: Rows = history.result[rows] == history.values.code(history.metadata.initial)
    return is_earlier | is_initial


def _are_statuses(history: History, rows: Codes) -> bool:
    """Whether the results recur often, while a quarter of the writes store values that no write returns."""
    distinct = np.unique(history.result[rows])
    if len(rows) < _MIN_USES_OF_STATUS * len(distinct):
        return False
    arguments = history.argument[mark_writes(history)]
    return bool(4 * (~np.isin(arguments, distinct)).sum() >= len(arguments))


def _may_be_counts_or_versions(history: History, rows: Codes) -> bool:
    """Versions rise within each key, but may start again after a delete."""
    results = history.result[rows]
    if ((results >= 0) & (results <= _MAX_COUNT)).all() or "delete" in history.functions:
        return True
    by_version = rows[np.lexsort((results, history.key[rows]))]
    lower, higher = by_version[:-1], by_version[1:]
    is_wrong = history.result[lower] == history.result[higher]
    if history.ordered_in_time:
        is_wrong |= history.returned[higher] < history.invoked[lower]
    return not (is_wrong & (history.key[lower] == history.key[higher])).any()
