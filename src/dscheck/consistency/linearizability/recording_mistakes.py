"""Suggest a mistake in the recording that may cause a violation. Nothing here affects a verdict.

In `write(1) failed, read() -> 1`, the write may have timed out, and so should not be recorded as failed.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.consistency.level_result import Anomaly, LevelResult
from dscheck.consistency.linearizability.explanations import (
    MAX_STATE_CHARS,
    find_writers,
    get_observed_value,
    is_initial,
    select_cas_writers,
)
from dscheck.consistency.operation_formatting import (
    cite,
    explain_look_alike,
    format_initial_option,
    format_value,
)
from dscheck.histories.history import FAIL, INFERRED_INITIAL, OK, History, Operation
from dscheck.histories.values import ATOM, COMPOUND
from dscheck.specifications.equality import typed_key
from dscheck.specifications.key_value import describes_key

_TYPES_WITH_INITIAL_VALUE: Final = ("register", "cas-register", "multi-register", "kv")
_MAX_ROWS: Final = 50
"""Only the last rows of a larger witness get advice, since each costs a pass over the history."""


def suggest_cause(history: History, datatype: str, rows: Sequence[int]) -> tuple[str, ...]:
    """Return advice if a row observed a value with no possible writer.

    The likely causes are a write recorded as failed, a value of another type, and an undeclared initial
    value.
    """
    if datatype == "versioned-kv":  # its arguments and results are not plain values
        return ()
    if (failed := find_failed_writer(history, rows)) is not None:
        return (
            f"{cite(history, failed)} failed, so it is assumed to have had no effect. If its outcome is "
            "unknown, as after a timeout, record it with the type info",
            *suggest_initial_value(
                history, datatype, [row for row in rows[-_MAX_ROWS:] if not _follows_write(history, row)]
            ),
        )
    for row in rows[-_MAX_ROWS:]:
        for _, value in _list_observations(history.operation(row)):
            written = history.values.code(value) in history.argument
            if not written and (advice := explain_look_alike(history, value)):
                return (advice,)
    return suggest_initial_value(history, datatype, rows)


def _follows_write(history: History, row: int) -> bool:
    """Whether a write to the row's key had completed before it, so that the initial value was gone."""
    writes = history.calls("write", "put") & (history.outcome == OK) & (history.key == history.key[row])
    return history.ordered_in_time and bool((history.returned[writes] < history.invoked[row]).any())


def suggest_initial_value(history: History, datatype: str, rows: Sequence[int]) -> tuple[str, ...]:
    """Suggest an initial value if one of these rows read it before any write could have produced it."""
    if datatype not in _TYPES_WITH_INITIAL_VALUE or INFERRED_INITIAL in history.hints:
        return ()
    for row in rows[-_MAX_ROWS:]:
        for key, value in _list_observations(history.operation(row)):
            is_explained = value is None or is_initial(history, value)
            if not is_explained and not _could_be_written(history, row, key, value):
                text = format_value(value)
                option = format_initial_option(datatype, value)
                advice = f"if {text} is the initial value, declare it: {option}"
                return (advice,) if len(text) <= MAX_STATE_CHARS else ()
    return ()


def add_initial_value_advice(history: History, datatype: str, result: LevelResult) -> LevelResult:
    def add_advice(anomaly: Anomaly) -> Anomaly:
        details = (
            *anomaly.witness.details,
            *suggest_initial_value(history, datatype, anomaly.witness.operations),
        )
        return replace(anomaly, witness=replace(anomaly.witness, details=details))

    return replace(result, anomalies=tuple(map(add_advice, result.anomalies)))


def find_failed_writer(history: History, rows: Sequence[int]) -> int | None:
    """Return a failed operation that wrote a value that one of `rows` observed, if no other one wrote it."""
    failed = history.outcome == FAIL
    failed_values = set(history.argument[failed].tolist())
    if not failed_values:
        return None
    for row in rows[-_MAX_ROWS:]:
        operation = history.operation(row)
        # `_list_observations` leaves out the read of a set, but a failed call may have added an element.
        set_reads = [(operation.key, operation.result)] if isinstance(operation.result, frozenset) else []
        for key, value in [*_list_observations(operation), *set_reads]:
            code = history.values.code(value)
            items = history.values.item_codes(code) if COMPOUND <= code < ATOM else ()
            # The failed write may be that of the whole value, or of one element of a list or set.
            for candidate in (code, *failed_values.intersection(items)):
                writers = _find_write_attempts(history, row, key, candidate)
                if len(writers) and failed[writers].all():
                    return int(writers[0])
    return None


def _find_write_attempts(history: History, row: int, key: Any, code: int) -> npt.NDArray[np.int64]:
    """Return the rows that tried to write a value where `row` observed it, whatever their outcome."""
    if "txn" in history.functions:
        write = ("w", key, history.values.value(code))
        matching = [
            argument
            for argument in np.unique(history.argument).tolist()
            if write in (history.values.value(argument) or ())
        ]
        return np.flatnonzero(np.isin(history.argument, matching))
    earlier = np.flatnonzero((history.key == history.key[row]) & (history.invoked < history.returned[row]))
    attempts: npt.NDArray[np.int64] = earlier[history.argument[earlier] == code]
    if "cas" in history.functions:
        attempts = np.union1d(attempts, np.array(select_cas_writers(history, earlier, code), np.int64))
    return attempts


def _list_observations(operation: Operation) -> list[tuple[Any, Any]]:
    """Return the (key, value) pairs that an operation read, except for reads of its own writes."""
    if operation.outcome != "ok":
        return []
    if operation.function == "txn" and isinstance(operation.result, tuple):
        written: set[Any] = set()
        seen = []
        results = iter(operation.result)
        for kind, key, _ in operation.argument:
            if kind not in ("r", "scan"):
                written.add(typed_key(key))
            else:
                value = next(results)
                if typed_key(key) not in written:
                    seen.append((key, value))
        return seen
    if operation.function == "delete" and describes_key(operation.result):
        has_value = isinstance(operation.result, tuple)  # it is (REMOVED, value)
        return [(operation.key, operation.result[1])] if has_value else []
    return [(operation.key, value) for value in get_observed_value(operation)]


def _could_be_written(history: History, row: int, key: Any, value: Any) -> bool:
    earlier = (history.outcome != FAIL) & (history.invoked < history.returned[row])
    if "txn" not in history.functions:
        # An append produces a value that need not be the argument of any write.
        appends = earlier & history.calls("append") & (history.key == history.key[row])
        return bool(appends.any()) or any(earlier[writer] for writer in find_writers(history, row, value))
    arguments = map(history.values.value, np.unique(history.argument[earlier]))
    return any(("w", key, value) in argument for argument in arguments)
