"""Express the initial contents of a collection or a lock as calls before the history.

A queue that starts as [1, 2] is checked as an empty one on which `enqueue(1)` and then `enqueue(2)` completed
before anything else began. So the algorithms need no special case for initial values.
"""

from dataclasses import replace
from typing import Any

import numpy as np

from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL


def add_initial_puts(history: History, function: str) -> History:
    """Add calls of `function` that insert the initial elements, or acquire a lock that is initially held.

    Each key gets its own calls. They come first in time, but last in the table, so other rows keep their
    numbers.
    """
    initial = history.metadata.initial
    # A held lock has the initial value True, and needs one call without an argument.
    elements = [history.values.code(element) for element in ([None] if initial is True else initial)]
    keys = np.unique(history.key[history.outcome != FAIL])
    count = len(keys) * len(elements)
    names = tuple(dict.fromkeys([*history.functions, function]))
    # Each new call takes two positions in the order of events: its invocation and its completion.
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
    if history.index is not None:
        columns["index"] = np.zeros(count, np.int64)
    if history.final is not None:
        columns["final"] = np.zeros(count, np.bool_)
    extended: dict[str, Any] = {
        name: np.concatenate([getattr(history, name), column]) for name, column in columns.items()
    }
    return replace(history, **extended, functions=names, invoke_time=None, return_time=None)
