"""Attach alternative readings to a history, so that no guess of a reader decides a verdict.

`get(k) -> error "no such key"` may be a failed read, or a read that found nothing. The reader builds the
history by the first reading, and attaches an `Alternative` with the second. The verdict is undecided if the
two disagree.

The functions that turn a history into another reading take the history last, so that
`partial(fail_operations, rows)` is a `Change`.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Omission
from dscheck.histories.accounting import with_account
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import FAIL, INFO, NEVER, Alternative, History, change_versioned
from dscheck.histories.values import NIL

Mask = npt.NDArray[np.bool_]
Change = Callable[[History], History]

_MERGED_COLUMNS: Final = ("process", "outcome", "key", "argument", "result", "returned", "return_time")


def with_alternatives(history: History, *alternatives: Alternative) -> History:
    return replace(history, alternatives=(*history.alternatives, *alternatives)) if alternatives else history


def with_alternative_on_keys(history: History, alternative: Alternative) -> History:
    """Add a reading of `alternative.keys`. Without a `change`, it explains any violation on them.

    In `history.versioned` the reading applies to all keys, because that history has other codes for them.
    """
    add = partial(with_alternative_on_keys, alternative=replace(alternative, keys=None))
    return with_alternatives(change_versioned(history, add), alternative)


def with_doubts(history: History, doubts: Sequence[Omission], *changes: Change) -> History:
    """Add doubts to the account, and a reading for each change. The doubts are cleared if all these pass."""
    alternatives = (Alternative(doubts[0].reason, change=change, doubts=tuple(doubts)) for change in changes)
    return with_alternatives(with_account(history, left_out=doubts), *alternatives)


def with_unknown_outcomes(history: History, rows: Mask, doubt: Omission) -> History:
    """Make these operations indeterminate, with the alternative that they ended as recorded."""
    return with_doubts(forget_outcomes(rows, history), [doubt], partial(_restore_outcomes, rows, history))


def _restore_outcomes(rows: Mask, recorded: History, history: History) -> History:
    rows = rows & (history.outcome == INFO)
    names = ("outcome", "returned", "result")
    columns: dict[str, Any] = {
        name: np.where(rows, getattr(recorded, name), getattr(history, name)) for name in names
    }
    return replace(history, **columns)


def fail_operations(rows: Mask, history: History) -> History:
    """The reading in which these operations failed, unless their outcome is unknown."""
    return replace(
        history, outcome=np.where(rows & (history.outcome != INFO), np.uint8(FAIL), history.outcome)
    )


def forget_outcomes(rows: Mask, history: History) -> History:
    """The reading in which the outcome of these operations is unknown, unless they failed."""
    rows = rows & (history.outcome != FAIL)
    return replace(
        history,
        outcome=np.where(rows, np.uint8(INFO), history.outcome),
        returned=np.where(rows, NEVER, history.returned),
        result=np.where(rows, NIL, history.result),
    )


def forget_calls(places: npt.NDArray[np.int64], history: History) -> History:
    """The reading in which the outcomes of the calls at these places of the file are unknown."""
    return forget_outcomes(np.isin(history.places, places), history)


def apply_differences(base: History, read_again: Callable[[], History], history: History) -> History:
    """The reading that results from reading the input again, with another guess.

    Args:
        base: the history as the reader first built it.
        read_again: builds it with the other guess.
        history: `base` after later stages have changed it, for example by renaming its functions.

    Only the cells in which the second history differs from `base` are copied to `history`, so the changes of
    those stages remain. For example:

                  base      read_again()   history    result
        key       "X"       "X"            "x"        "x"
        outcome   FAIL      OK             FAIL       OK
    """
    other = read_again()
    # Rows can be merged only if they correspond.
    if not np.array_equal(other.line, base.line):
        raise HistoryError("under another reading, the input has other operations")
    columns: dict[str, Any] = {
        name: np.where(
            getattr(other, name) != getattr(base, name), getattr(other, name), getattr(history, name)
        )
        for name in _MERGED_COLUMNS
        if getattr(history, name) is not None
    }
    # Positions from two numberings cannot be mixed, so both columns are then taken whole.
    if not np.array_equal(other.invoked, base.invoked):
        columns |= {"invoked": other.invoked, "returned": other.returned}
    # The micro-operations have rows of their own, so they are taken whole too.
    if other.micro is not base.micro:
        columns["micro"] = other.micro
    changed = replace(history, **columns, **_merge_functions(base, other, history))
    # A row may have its outcome from one history and its return from the other. If either says that the
    # operation is indeterminate, both must.
    return forget_outcomes((changed.outcome == INFO) | (changed.returned == NEVER), changed)


def _merge_functions(base: History, other: History, history: History) -> dict[str, Any]:
    """Return the fields `functions` and `function` with the calls that `other` renamed, if any.

    Each history numbers its functions differently, so rows are compared by name. The merged list begins with
    that of `history`, whose indices therefore stay valid.
    """
    names = tuple(dict.fromkeys((*history.functions, *other.functions)))
    differs = np.array(other.functions)[other.function] != np.array(base.functions)[base.function]
    if not differs.any():
        return {}
    numbers = np.array(list(map(names.index, other.functions)), np.uint16)[other.function]
    return {"functions": names, "function": np.where(differs, numbers, history.function)}
