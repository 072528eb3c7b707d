"""Add alternative readings to a history, and the changes of which most of them consist.

`get(k) -> error "no such key"` may be a failed read, or a read that found nothing. The reader takes the first
meaning, and adds an `Alternative` with the second. `consistency/readings.py` checks both.
"""

from __future__ import annotations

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

_COLUMNS: Final = ("process", "outcome", "key", "argument", "result", "returned", "return_time")


def with_alternatives(history: History, *alternatives: Alternative) -> History:
    return replace(history, alternatives=(*history.alternatives, *alternatives)) if alternatives else history


def with_alternative_on_keys(history: History, alternative: Alternative) -> History:
    """Add an alternative without a change, also to the `versioned` history, whose keys have other codes."""
    add = partial(with_alternative_on_keys, alternative=replace(alternative, keys=None))
    return with_alternatives(change_versioned(history, add), alternative)


def with_doubts(history: History, doubts: Sequence[Omission], *changes: Change, warn: bool = True) -> History:
    """Add doubts to the account, and the readings that clear them if each passes too."""
    alternatives = (Alternative(doubts[0].reason, change=one, doubts=tuple(doubts)) for one in changes)
    return with_alternatives(with_account(history, left_out=doubts, warn=warn), *alternatives)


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


def apply_differences(base: History, read_again: Callable[[], History], history: History) -> History:
    """The reading that `read_again` builds from the input of `base`.

    Only its differences from `base` are applied, so that later changes to the history remain.
    """
    other = read_again()
    if not np.array_equal(other.line, base.line):
        raise HistoryError("under another reading, the input has other operations")
    columns: dict[str, Any] = {
        name: np.where(
            getattr(other, name) != getattr(base, name), getattr(other, name), getattr(history, name)
        )
        for name in _COLUMNS
        if getattr(history, name) is not None
    }
    if not np.array_equal(other.invoked, base.invoked):  # the positions were numbered again
        columns |= {"invoked": other.invoked, "returned": other.returned}
    if other.micro is not base.micro:
        columns["micro"] = other.micro
    changed = replace(history, **columns, **_merge_functions(base, other, history))
    return forget_outcomes((changed.outcome == INFO) | (changed.returned == NEVER), changed)


def _merge_functions(base: History, other: History, history: History) -> dict[str, Any]:
    """Return the functions of `history`, but those of `other` where it differs from `base`."""
    names = tuple(dict.fromkeys((*history.functions, *other.functions)))
    differs = np.array(other.functions)[other.function] != np.array(base.functions)[base.function]
    if not differs.any():
        return {}
    numbers = np.array(list(map(names.index, other.functions)), np.uint16)[other.function]
    return {"functions": names, "function": np.where(differs, numbers, history.function)}
