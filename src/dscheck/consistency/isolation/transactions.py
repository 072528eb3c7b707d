"""Inspect the transactions of a history, and copy them into the engine."""

from collections.abc import Sequence
from typing import Final

import numpy as np

from dscheck import _engine
from dscheck.common.errors import DscheckError
from dscheck.histories.history import APPEND, OK, READ, WRITE, History, MicroOperations
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL

LIST_KINDS: Final = frozenset({READ, APPEND})
REGISTER_KINDS: Final = frozenset({READ, WRITE})


def infer_from_appends(
    history: History, *, seconds: float | None = None, memory: int | None = None
) -> _engine.Dependencies:
    micro = require_micro_operations(history)
    return _engine.infer_from_appends(
        (history.process, history.outcome, history.invoked, history.returned),
        (micro.offsets, micro.kind, micro.key, micro.value),
        (_to_buffer(history.values.offsets), _to_buffer(history.values.items)),
        timed=history.ordered_in_time,
        seconds=seconds,
        memory=memory,
    )


def _to_buffer(column: Sequence[int]) -> memoryview:
    """Return an int64 buffer that the engine can read even if it is empty."""
    return np.asarray(column, np.int64).data if len(column) else np.zeros(0, np.int64).data


def require_micro_operations(history: History) -> MicroOperations:
    if history.micro is None:
        raise DscheckError(f"{history.name} has no transactions, so isolation levels do not apply to it")
    return history.micro


def get_micro_kinds(history: History) -> frozenset[int]:
    return require_micro_operations(history).kinds


def count_reads(history: History) -> int:
    micro = require_micro_operations(history)
    return int(((micro.kind == READ) & np.repeat(history.outcome == OK, np.diff(micro.offsets))).sum())


def validate_list_reads(history: History) -> None:
    micro = require_micro_operations(history)
    is_committed = np.repeat(history.outcome == OK, np.diff(micro.offsets))
    values = micro.value[(micro.kind == READ) & is_committed]
    is_list = np.asarray(history.values.kinds, np.uint8) == LIST
    is_compound = (values >= COMPOUND) & (values < ATOM)
    is_valid = values == NIL
    is_valid[is_compound] = is_list[values[is_compound] - COMPOUND]
    if is_valid.all():
        return
    index = int(np.flatnonzero((micro.kind == READ) & is_committed)[np.argmin(is_valid)])
    row = int(np.searchsorted(micro.offsets, index, "right")) - 1
    key, value = (history.values.value(int(column[index])) for column in (micro.key, micro.value))
    raise history.error_at(
        row, f"a read of key {key} returned {value!r}, but transactions append to that key. Record a list."
    )


def has_read_of_kind(history: History, compound: int) -> bool:
    """Whether some read returned a `compound` (LIST or SET).

    If a history has no writes, only this shows whether its keys hold lists, sets or plain values.
    """
    micro = require_micro_operations(history)
    values = micro.value[micro.kind == READ]
    compound_indices = values[(values >= COMPOUND) & (values < ATOM)] - COMPOUND
    return bool((np.asarray(history.values.kinds, np.uint8)[compound_indices] == compound).any())
