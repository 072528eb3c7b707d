"""The expected version 0, which many stores take to mean that the key is absent.

    put(k, {value: x, if_version: 0}) -> version 1     becomes     put(k, {value: x, if_absent: true})

In a store whose entries begin at the version 0, as ZooKeeper's do, it is a version like any other.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from dscheck.histories.history import OK, History


def read_zero_as_absent(history: History) -> History | None:
    """Replace each `if_version` of 0. Return None if there is none, or if 0 is a real version."""
    values = history.values
    rows = np.flatnonzero(values.select_field(history.argument, "if_version") == values.code(0))
    if not len(rows):
        return None
    results = np.unique(history.result[history.outcome == OK]).tolist()
    if any(_has_version_zero(values.value(result)) for result in results):
        return None
    argument = history.argument.copy()
    for row in rows.tolist():
        fields = {**values.value(int(argument[row])), "if_absent": True}
        del fields["if_version"]
        argument[row] = values.code(fields)
    return replace(history, argument=argument)


def _has_version_zero(result: Any) -> bool:
    if isinstance(result, Mapping):
        is_absent = result.get("value", True) is None or result.get("exists") is False
        return (result.get("version") == 0 and not is_absent) or _has_version_zero(tuple(result.values()))
    return isinstance(result, tuple) and any(map(_has_version_zero, result))
