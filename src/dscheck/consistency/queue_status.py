"""The calls of a watched queue that neither add nor remove items, such as `qsize`."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import fields, replace
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Omission
from dscheck.common.formatting import plural
from dscheck.histories.history import FAIL, OK, History, renumber_positions
from dscheck.specifications.meanings import PUTS_AND_TAKES

_STATUS_METHODS: Final = {"qsize", "empty", "full", "task_done", "join"}
_OWN_QUEUE_METHODS: Final = {"put_nowait", "get_nowait"}
_REMEDY: Final = "record true or false if it only tests the queue; otherwise use a specification that has it"


def drop_status_calls(history: History, specified: Collection[str] = ()) -> History:
    """Leave these calls out of a queue's history, except those of the `specified` functions."""
    names = sorted(_STATUS_METHODS.intersection(history.functions).difference(specified))
    others = set(history.functions) - _STATUS_METHODS - _OWN_QUEUE_METHODS.intersection(specified)
    is_queue = others and any(others <= set(pair) for pair in PUTS_AND_TAKES.values())
    if not names or not is_queue or history.micro is not None:
        return history
    dropped = history.calls(*names)
    columns: dict[str, Any] = {
        field.name: column[~dropped]
        for field in fields(history)
        if isinstance(column := getattr(history, field.name), np.ndarray)
    }
    clears = int((dropped & _mark_clearing(history) & (history.outcome == OK)).sum())
    count = int(dropped.sum()) - clears
    omissions = (
        Omission(f"{plural(count, 'call')} of {', '.join(names)}", count, "not in the data type"),
        Omission(f"{plural(clears, 'call')} of empty", clears, "it may clear the queue", _REMEDY, True),
    )
    account = history.account + Account(left_out=tuple(one for one in omissions if one.count))
    return renumber_positions(replace(history, **columns, account=account))


def find_cleared_keys(history: History) -> list[int]:
    """Return the codes of the queues that a call of `empty` may have cleared."""
    keys: list[int] = np.unique(history.key[_mark_clearing(history)]).tolist()
    return keys


def _mark_clearing(history: History) -> npt.NDArray[np.bool_]:
    """Return the calls of `empty` that may be commands: a test returns a Boolean."""
    is_test = np.isin(history.result, [history.values.code(True), history.values.code(False)])
    rows: npt.NDArray[np.bool_] = history.calls("empty") & (history.outcome != FAIL) & ~is_test
    return rows
