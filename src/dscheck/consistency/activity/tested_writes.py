"""Measure whether the reads of a built-in data type could have contradicted its writes.

In `write(x, 1), read(y) -> nil, read(x) failed`, they could not: no successful read follows a write of its
key.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.verdict import Verdict
from dscheck.consistency.activity.rules import Activity
from dscheck.consistency.groups import Rows, number_groups, reduce_groups
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.histories.history import FAIL, INFERRED_INITIAL, INFO, NEVER, OK, READ, SCAN, History
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.functions import Effect, Function, ResultKind
from dscheck.specifications.meanings import declared_functions
from dscheck.specifications.specification import Specification

Check = Callable[[Rows], Iterable[LevelResult]]
"""Checks the history as if these operations had failed."""
_SAMPLE_RADIUS: Final = 500
"""The number of operations on each side of a history's midpoint that are examined first."""


class _Accesses(NamedTuple):
    """Operations, or the micro-operations of transactions, as columns."""

    row: npt.NDArray[np.int64]
    """The operation or transaction that the access belongs to."""
    key: Codes
    """NIL for a scan, which reads all keys."""
    reads: Rows
    """Whether its result can be wrong."""
    writes: Rows
    """Whether it adds data; a compare-and-set does both."""


def measure_accesses(history: History, datatype: str, check: Check, left_out: Rows | None) -> Activity:
    middle = len(history) // 2
    sample = _list_accesses(
        history, datatype, slice(max(middle - _SAMPLE_RADIUS, 0), middle + _SAMPLE_RADIUS), left_out
    )
    if _reads_after_definite_write(history, sample):
        return Activity(is_tested=True)  # the usual case, at a cost that does not grow with the history
    accesses = _list_accesses(history, datatype, slice(0, len(history)), left_out)
    if _reads_after_definite_write(history, accesses):
        return Activity(is_tested=True)
    outcome = history.outcome[accesses.row]
    ok, writes = outcome == OK, accesses.writes
    later = _mark_after_write(history, accesses, writes & (outcome != FAIL)) & accesses.reads
    activity = Activity(
        has_successful_read=bool((accesses.reads & ok).any()),
        has_write=bool(writes.any()),
        has_successful_write=bool((writes & ok).any()),
        has_read_after_write=bool(later.any()),
        has_successful_read_after_write=bool((later & ok).any()),
    )
    # No successful read follows a write with a known outcome. In the two cases below, `Activity` would report
    # that no write was confirmed. But a write that timed out is confirmed too if a read observed it.
    if activity.has_successful_read_after_write or (
        activity.has_successful_read and not activity.has_successful_write
    ):
        rows = np.isin(np.arange(len(history)), accesses.row[writes])
        return replace(activity, is_tested=were_observed(history, rows, check))
    return activity


def explain_unread_writes(history: History, datatype: str) -> str:
    """Return a reason if a system that loses every write would give these normalised results too."""
    declared = declared_functions(datatype).values()
    writers = [function.name for function in declared if function.effect is Effect.WRITE]
    # Reads can also contradict an initial value, and if that is unknown or a bank's, each other.
    has_initial = history.metadata.initial is not None or history.hints.get(INFERRED_INITIAL)
    if has_initial or get_data_type(datatype).is_transactional:
        return ""
    if not len(history) or (history.micro is None and not writers):
        return ""
    if (
        history.micro is None
        and (history.calls(*writers, "delete", "remove") & (history.result != NIL)).any()
    ):
        return ""  # the result of an update observes the earlier ones
    is_silent = mark_calls(history, datatype, lambda function: function.result is ResultKind.NUMBER)
    observes = (history.outcome == OK) & ~(is_silent & (history.result == NIL))
    for part in (slice(0, 2 * _SAMPLE_RADIUS), slice(0, len(history))):
        accesses = _list_accesses(history, datatype, part, None)
        is_read = accesses.reads & observes[accesses.row]
        if (is_read & _mark_after_write(history, accesses, accesses.writes)).any():
            return ""
    return "no read followed a write of its key"


def list_unread_keys(history: History, datatype: str) -> Codes:
    """Return the keys with an acknowledged write that no successful read follows."""
    accesses = _list_accesses(history, datatype, slice(0, len(history)), None)
    is_ok = history.outcome[accesses.row] == OK
    read = accesses.key[accesses.reads & is_ok & _mark_after_write(history, accesses, accesses.writes)]
    return np.setdiff1d(accesses.key[accesses.writes & is_ok], read)


def _reads_after_definite_write(history: History, accesses: _Accesses) -> bool:
    """Whether a successful read follows a write of its key that succeeded or failed, and did not time out.

    A failed write counts, because a read that returned its value would be a violation.
    """
    outcome = history.outcome[accesses.row]
    follows = _mark_after_write(history, accesses, accesses.writes & (outcome != INFO))
    return bool((follows & accesses.reads & (outcome == OK)).any())


def _mark_after_write(history: History, accesses: _Accesses, writes: Rows) -> Rows:
    """Return the accesses that completed after one of `writes` on their key was invoked.

    An access whose key is NIL, such as a scan, counts as one of every key.
    """
    invoked = history.invoked[accesses.row] if history.ordered_in_time else np.full(len(accesses.row), -1)
    keys, key_index = np.unique(accesses.key, return_inverse=True)
    first_write = np.full(len(keys), NEVER)
    np.minimum.at(first_write, key_index[writes], invoked[writes])
    first_write = np.where(
        keys == NIL,
        first_write.min(initial=NEVER),
        np.minimum(first_write, first_write[keys == NIL].min(initial=NEVER)),
    )
    follows: Rows = history.returned[accesses.row] > first_write[key_index]
    return follows


def were_observed(history: History, writes: Rows, check: Check) -> bool:
    """Whether some of these writes timed out, and the other operations cannot be explained without them.

    The history is checked as if all those that timed out had failed. A violation shows that one took effect.
    """
    unknown = writes & (history.outcome == INFO)
    if not unknown.any():
        return False
    return any(result.verdict is Verdict.VIOLATED for result in check(unknown))


def constrains_initial(history: History, datatype: str) -> bool:
    """Whether some result could be wrong for every initial value: a key is read twice, or after a write.

    A single `read() -> 7` is explained by the initial value 7. A second read must agree with the first, and a
    read that begins after `write(1)` has returned must agree with that write.

    For a type with relative updates, such as a counter, only a second read counts: an unknown value is still
    unknown after an increment. An increment that returns the new value counts as a read.
    """
    if not len(history):
        return False
    accesses = _list_accesses(history, datatype, slice(0, len(history)), None)
    ok, key = history.outcome[accesses.row] == OK, number_groups(accesses.key)
    if get_data_type(datatype).has_relative_updates:
        reads = ok & (accesses.reads | (history.result != NIL))
        return bool(np.bincount(key[reads]).max(initial=0) > 1)
    # An update that reports whether it changed something, as a set's `add` may, also reads.
    may_report = mark_calls(history, datatype, lambda function: function.result is ResultKind.CHANGED)
    shows_change = (may_report & (history.result != NIL))[accesses.row]
    reads, updates = ok & (accesses.reads | shows_change), ok & (accesses.writes | ~accesses.reads)
    # For each access, the position at which the first update of its key returned.
    first_end = reduce_groups(np.minimum, history.returned[accesses.row[updates]], key[updates], at=key)
    follows = first_end < (history.invoked[accesses.row] if history.ordered_in_time else NEVER)
    return bool(np.bincount(key[reads]).max(initial=0) > 1 or (reads & follows).any())


def _list_accesses(history: History, datatype: str, part: slice, left_out: Rows | None) -> _Accesses:
    rows = np.arange(*part.indices(len(history)))
    if (micro := history.micro) is not None:
        offsets = micro.offsets[rows[0] : rows[-1] + 2]
        kind, key = (column[offsets[0] : offsets[-1]] for column in (micro.kind, micro.key))
        reads = (kind == READ) | (kind == SCAN)
        return _Accesses(np.repeat(rows, np.diff(offsets)), np.where(kind == SCAN, NIL, key), reads, ~reads)
    rows = rows if left_out is None else rows[~left_out[part]]
    adding = [
        function.name for function in declared_functions(datatype).values() if function.effect is Effect.WRITE
    ]

    def mark_rows_calling(names: list[str]) -> Rows:
        return np.isin(history.functions, names)[history.function[rows]]

    reads = ~mark_rows_calling(_list_acknowledged_functions(history, datatype))
    writes = mark_rows_calling(adding)
    reads, writes = get_data_type(datatype).correct_accesses(history, rows, reads, writes)
    return _Accesses(rows, history.key[rows], reads, writes)


def _list_acknowledged_functions(history: History, datatype: str) -> list[str]:
    """Return the functions whose results are mere acknowledgements, and so observe nothing."""
    silent = (ResultKind.ACKNOWLEDGEMENT, ResultKind.CHANGED)
    declared = [
        function.name for function in declared_functions(datatype).values() if function.result in silent
    ]
    names = [name for name in history.functions if name in declared]
    # If the history has any other function, that one does the observing.
    if len(names) < len(history.functions):
        return names
    # There are only updates. Their results may still observe the state, as when `add` returns the new value.
    return [name for name in names if not has_results(history, name)]


def has_results(history: History, function: str) -> bool:
    """Whether the successful calls returned several values other than their arguments."""
    rows = history.calls(function) & (history.outcome == OK)
    results = history.result[rows & (history.result != history.argument)]
    return len(np.unique(results)) > 1


def mark_calls(history: History, model: str | Specification, condition: Callable[[Function], bool]) -> Rows:
    return history.calls(
        *(name for name, function in declared_functions(model).items() if condition(function))
    )
