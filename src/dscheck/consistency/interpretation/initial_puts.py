"""The initial contents of a collection or a lock, as calls before the history."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL


def add_initial_puts(history: History, function: str) -> History:
    """Add calls of `function` that insert the initial elements, or acquire a lock that is initially held.

    The new operations come last in row order and first in time.
    """
    initial = history.metadata.initial
    elements = [history.values.code(element) for element in ([None] if initial is True else initial)]
    keys = np.unique(history.key[history.outcome != FAIL])
    count = len(keys) * len(elements)
    names = tuple(dict.fromkeys([*history.functions, function]))
    invoked = int(history.invoked.min(initial=0)) - 2 * count + 2 * np.arange(count)
    columns: dict[str, Any] = {
        "process": np.full(count, NIL),
        "function": np.full(count, names.index(function), np.uint16),
        "outcome": np.full(count, OK, np.uint8),
        "key": np.repeat(keys, len(elements)),
        "argument": np.tile(np.array(elements, np.int64), len(keys)),
        "result": np.full(count, NIL),
        "invoked": invoked,
        "returned": invoked + 1,
        "line": np.zeros(count, np.int64),
    }
    if history.file is not None:
        columns["file"] = np.zeros(count, np.int32)
    if history.final is not None:
        columns["final"] = np.zeros(count, np.bool_)
    extended: dict[str, Any] = {
        name: np.concatenate([getattr(history, name), column]) for name, column in columns.items()
    }
    return replace(history, **extended, functions=names, invoke_time=None, return_time=None)
