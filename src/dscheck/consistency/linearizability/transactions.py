"""Turn each transaction into one operation on an object that holds all keys (a multi-register).

A history of transactions is strictly serializable if and only if these operations are linearizable. The
transaction `r(x) = 1; w(y, 2)` becomes a call of `txn`:

    argument  (("r", "x", None), ("w", "y", 2))
    result    (1,)
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.histories.history import (
    ADD,
    ALL,
    APPEND,
    DELETE,
    INCREMENT,
    MICRO_KINDS,
    OK,
    READ,
    SCAN,
    WRITE,
    History,
    MicroOperations,
)
from dscheck.specifications.equality import sort_canonically
from dscheck.specifications.register import empty_value

_Step = tuple[str, Any, Any]
"""A micro-operation: kind, key and value."""


def convert_to_operations(history: History) -> History:
    micro = history.micro
    if micro is None:
        return history
    if problem := find_obstacle(history):
        raise DscheckError(f"{history.name}: {problem}")
    values, normaliser = history.values, _StepNormaliser(history, micro)
    argument = np.empty(len(history), np.int64)
    result = np.empty(len(history), np.int64)
    for row in range(len(history)):
        steps = list(normaliser.decode_steps(row))
        request = tuple((kind, key, None if kind in ("r", "scan") else value) for kind, key, value in steps)
        read_values = tuple(value for kind, _, value in steps if kind in ("r", "scan"))
        argument[row] = values.code(request)
        result[row] = values.code(read_values) if history.outcome[row] == OK else values.code(None)
    function = np.zeros(len(history), np.uint16)
    return replace(
        history, function=function, functions=("txn",), argument=argument, result=result, micro=None
    )


def find_obstacle(history: History) -> str:
    """Return why the transactions cannot be replayed serially; empty if they can."""
    micro, initial = history.micro, history.metadata.initial
    if micro is None:
        return "it has no transactions"
    scanned = (history.values.value(int(code)) for code in np.unique(micro.key[micro.kind == SCAN]))
    if predicates := [predicate for predicate in scanned if predicate != ALL]:
        return f"the keys that match {predicates.pop()!r} are unknown: only scans of {ALL!r} can be replayed"
    if initial and not np.isin(micro.kind, (READ, WRITE, DELETE)).all():
        return "with an initial value, only reads and writes can be replayed"
    return ""


class _StepNormaliser:
    """Decodes micro-operations, so that equal states of an object are equal values.

    For example, an empty list may be recorded as nil or as `[]`, and a set in any order.
    """

    def __init__(self, history: History, micro: MicroOperations) -> None:
        self._micro = micro
        self._value = history.values.value
        self._empty = empty_value(history.metadata.initial)
        """What an empty list, set or counter becomes: the initial value if that is empty or 0, or else None.
        """
        self._sets = set(micro.key[micro.kind == ADD].tolist())
        is_accumulating = np.isin(micro.kind, (APPEND, ADD, INCREMENT))
        self._accumulating_keys = set(micro.key[is_accumulating].tolist())
        """The codes of the keys that hold lists, sets or counters."""
        # In a history with such keys, a key that is only read may be a list too, and read as nil or `[]`.
        # So every key without a plain write is included.
        if self._accumulating_keys:
            self._accumulating_keys.update(
                set(micro.key.tolist()) - set(micro.key[micro.kind == WRITE].tolist())
            )
        self._code = history.values.code

    def decode_steps(self, row: int) -> Iterator[_Step]:
        """Yield a transaction's micro-operations. A delete becomes a write, and a scan loses its empty
        entries.

        An absent key and a key with an empty value are thus the same state.
        """
        micro = self._micro
        span = slice(micro.offsets[row], micro.offsets[row + 1])
        columns = (micro.kind[span].tolist(), micro.key[span].tolist(), micro.value[span].tolist())
        for kind, key, code in zip(*columns, strict=True):
            name, value = self._value(key), self._value(code)
            if kind == SCAN:
                contents = {
                    scanned: self._normalise_value(self._code(scanned), held)
                    for scanned, held in (value or {}).items()
                }
                yield (
                    "scan",
                    name,
                    {scanned: held for scanned, held in contents.items() if held not in (None, ())},
                )
            elif kind in (READ, WRITE):
                yield MICRO_KINDS[kind], name, self._normalise_value(key, value)
            elif kind == DELETE:
                yield "w", name, self._empty if key in self._accumulating_keys else None
            else:
                yield MICRO_KINDS[kind], name, value

    def _normalise_value(self, key: int, value: Any) -> Any:
        if key not in self._accumulating_keys:
            return value
        if key in self._sets and isinstance(value, tuple | frozenset):
            value = sort_canonically(value)
        return value or self._empty
