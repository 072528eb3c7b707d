"""Interpret the results of a key-value store's `delete`, which may say whether the key existed.

`interpret_deletes` translates them into the results that `KeyValue.step` checks:

    recorded                             meaning
    true, 1, "deleted"                   EXISTED
    false, 0, "not found"                ABSENT
    mostly values that were written      (REMOVED, value)
    "OK", or numbers such as 0, 1, 57    none: the result is not checked

That is a guess, since some stores return `true` for every delete. So after a violation, the history is
checked again with `drop_uncertain_deletes`. If it then passes, the verdict is undecided.
"""

from collections.abc import Container
from dataclasses import replace
from typing import Any, Final

import numpy as np

from dscheck.common.account import Account, Guess, Omission
from dscheck.consistency.groups import Rows
from dscheck.histories.accesses import list_comparisons
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.key_value import ABSENT, EXISTED, REMOVED, describes_key

_GUESS: Final = Guess("results of delete", "whether the key existed")
"""Reported unless the results are Booleans: 0 may also be an exit status, and a value a revision."""


def interpret_deletes(history: History) -> tuple[History, Codes]:
    """Translate the results that say whether the key existed. Return the history, and their rows."""
    rows = np.flatnonzero(history.calls("delete") & (history.outcome == OK) & (history.result != NIL))
    if not len(rows):
        return history, rows
    codes, inverse = np.unique(history.result[rows], return_inverse=True)
    values = [history.values.value(code) for code in codes.tolist()]
    if all(map(describes_key, values)):  # they are EXISTED, ABSENT or (REMOVED, value) already
        return history, rows
    swapped = [new for row, (_, new) in list_comparisons(history).items() if history.outcome[row] != FAIL]
    is_written = np.isin(codes, history.argument[history.outcome != FAIL]) | np.isin(codes, swapped)
    meanings: list[Any] = [_interpret(value) for value in values]
    are_mostly_written = 2 * is_written[inverse].sum() > len(rows)
    # If every result says EXISTED or ABSENT, that stands. Otherwise, take the results 1 and 57. If most are
    # values that were written, a delete returns the value that it removed, and so 1 is such a value too.
    if None in meanings and are_mostly_written:
        meanings = [_interpret(value) if isinstance(value, bool) else (REMOVED, value) for value in values]
    elif None in meanings and not any(isinstance(value, bool | str) for value in values):
        return history, rows[:0]  # among other numbers, 0 and 1 are not counts of deleted keys
    new_codes = np.array([history.values.code(meaning) for meaning in meanings], np.int64)[inverse]
    # A result without a meaning, such as "OK" beside "not found", stays as it is.
    rows, result = rows[new_codes != NIL], history.result.copy()
    result[rows] = new_codes[new_codes != NIL]
    is_guess = any(
        meaning and not isinstance(value, bool) for value, meaning in zip(values, meanings, strict=True)
    )
    account = history.account + Account(guesses=(_GUESS,) if is_guess else ())
    return replace(history, result=result, account=account), rows


def _interpret(value: Any) -> str | None:
    """Return EXISTED or ABSENT; None if the result says neither."""
    if isinstance(value, int) and value in (0, 1):
        return EXISTED if value else ABSENT
    word = value.lower() if isinstance(value, str) and not value.isdigit() else ""
    if word in ("deleted", "removed"):
        return EXISTED
    return ABSENT if word and is_not_found_error(word) else None


def mark_empty_handed(recorded: History, interpreted: History) -> Rows:
    """Mark the deletes that returned nil, if others returned the value that they removed."""
    is_delete = interpreted.calls("delete") & (interpreted.outcome == OK)
    is_nil: Rows = is_delete & (recorded.result == NIL)
    if _GUESS not in interpreted.account.guesses or not is_nil.any():
        return np.zeros_like(is_nil)
    results = map(interpreted.values.value, np.unique(interpreted.result[is_delete]).tolist())
    return is_nil & any(isinstance(result, tuple) and describes_key(result) for result in results)


def drop_uncertain_deletes(history: History, elsewhere: Container[Any]) -> History | None:
    """Drop the results of deletes; return None if nothing is uncertain.

    Their meaning is certain if they were recorded as Booleans, and some delete returned false. That shows
    that true is more than an acknowledgement. It is also certain if the reader has marked them as REMOVED.

    Args:
        elsewhere: if a large history is checked in parts, examples of the results of deletes in the others.
    """
    rows = history.calls("delete") & (history.outcome == OK) & (history.result != NIL)
    has_absent = ABSENT in elsewhere or (history.result[rows] == history.values.code(ABSENT)).any()
    results = map(history.values.value, np.unique(history.result[rows]).tolist())
    has_values = any(isinstance(result, tuple) and describes_key(result) for result in results)
    if not rows.any() or ((has_absent or has_values) and _GUESS not in history.account.guesses):
        return None
    doubt = Omission(
        "results of delete",
        int(rows.sum()),
        "they are a violation if they say whether the key existed",
        "record true and false for that, or null if they only acknowledge the call",
        may_hide_violation=True,
        name="unchecked-results:delete",
    )
    account = history.account + Account(left_out=(doubt,))
    return replace(history, result=np.where(rows, NIL, history.result), account=account)


def report_unused_results(history: History) -> Account:
    """Return an account that lists the results of deletes as left out, for the session checkers."""
    count = int((history.calls("delete") & (history.outcome == OK) & (history.result != NIL)).sum())
    omission = Omission(
        "results of delete",
        count,
        "session and causal levels count a delete only as a write",
        name="unchecked-results:delete",
    )
    return Account(left_out=(omission,) if count else ())
