"""Checker of linearizability and its weaker relatives, for any data type with a sequential specification.

    linearizable             A total order that respects real time: an operation that completed before another
                             was invoked precedes it (Herlihy and Wing, TOPLAS 1990). Checked per key.
    sequentially-consistent  A total order of the operations on all keys that respects program order,
                             regardless of real time (Lamport, IEEE TC 1979).
    coherent                 The same for each key separately (Goodman 1989, as "cache consistency").

Each implies the next. This history is not linearizable, because the read began after the write had completed.
It is sequentially consistent, because that level may put bob's read first:

    time  process  operation
    1-2   ann      write(1)
    3-4   bob      read() -> nil

In all three levels, an indeterminate operation may take effect at any time after its invocation, or never,
even if its process went on to other operations.
"""

import threading
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck.common.errors import DscheckError
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.activity.tested_writes import explain_unread_writes
from dscheck.consistency.definitions.object_levels import LEVELS
from dscheck.consistency.interpret import Interpretation, interpret_as
from dscheck.consistency.interpretation.acknowledgements import treat_true_as_acknowledgement
from dscheck.consistency.interpretation.datatypes import build_specification
from dscheck.consistency.level_result import (
    MISSING_PARTS_REASON,
    LevelResult,
    Subject,
    mark_untested,
    undecided_if_violated,
)
from dscheck.consistency.linearizability import positions, realtime
from dscheck.consistency.linearizability.falsifiability import explain_unfalsifiable
from dscheck.consistency.linearizability.transactions import convert_to_operations
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.consistency.type_interface import prelude
from dscheck.consistency.type_interface.registry import get_exact_type
from dscheck.histories.history import History
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import Specification
from dscheck.specifications.versioned_kv import VersionedKeyValue

if TYPE_CHECKING:
    from dscheck.consistency.linearizability import sequential
else:
    sequential = LazyModule("dscheck.consistency.linearizability.sequential")


_MAX_CACHED_TABLES: Final = 16
_MAX_CACHED_TRANSITIONS: Final = 1_000_000
"""A cached table with more transitions is replaced by an empty one."""


class _TableCache(threading.local):
    """A per-thread LRU cache of transition tables, keyed by the `id` of the specification."""

    def __init__(self) -> None:
        self.tables: dict[int, TransitionTable] = {}


_cache = _TableCache()


def check(
    history: History,
    specification: Specification | None = None,
    *,
    level: str = "linearizable",
    limits: Limits | None = None,
) -> list[LevelResult]:
    """Check one level. The specification defaults to that of the detected data type.

    Raises DscheckError if no data type is detected, if the specification lacks a function or raises, or if
    the history does not record the order that the level needs.
    """
    interpretation = interpret_as(history, specification or build_specification(history))
    return check_interpreted(interpretation, level, limits or Limits())


def check_interpreted(interpretation: Interpretation, level: str, limits: Limits) -> list[LevelResult]:
    history = interpretation.history
    specification = interpretation.decisions.specification or build_specification(history)
    if limits.memory is not None and limits.memory < 0:
        raise DscheckError(f"the memory limit must not be negative, but is {limits.memory} bytes")
    if level not in LEVELS:
        raise DscheckError(f"{level!r} is not one of {', '.join(LEVELS)}")
    if level == "coherent" and isinstance(specification, VersionedKeyValue):
        raise DscheckError(
            "coherent applies to each key, but the keys of a versioned-kv are not independent: "
            "request sequentially-consistent"
        )
    if "txn" in specification.functions:
        history = convert_to_operations(history)
    positions.validate_positions(history)
    # A user's subclass of a built-in specification gets none of that type's special checks.
    budget, data_type = Budget(limits), get_exact_type(specification)
    is_initial_unknown = interpretation.decisions.is_initial_unknown

    def run(reading: History) -> LevelResult:
        own_result = data_type.check_order(
            reading, specification, level, budget, is_initial_unknown=is_initial_unknown
        )
        if own_result is not None:
            return replace(own_result, subject=Subject(reading, specification, "linearizable"))
        checked = search(reading)
        if checked.verdict is not Verdict.HOLDS:
            return checked
        reason = explain_unfalsifiable(reading, specification)
        if not (reason or is_initial_unknown or is_own(specification)):
            steps = reading if interpretation.history.micro is None else interpretation.history
            reason = explain_unread_writes(steps, specification.name)
        return mark_untested(checked, reason)

    def search(reading: History) -> LevelResult:
        if not is_initial_unknown:
            return _run_checker(reading, specification, level, budget.remaining())
        # For the other levels, the caller must search for the initial values itself.
        assert level == "linearizable", "other levels need a search for the initial values"
        return prelude.check(
            reading,
            specification,
            data_type.find_preludes,
            lambda with_prelude, extended: _run_checker(with_prelude, extended, level, budget.remaining()),
        )

    result = run(history)
    if result.verdict is Verdict.VIOLATED and not interpretation.has_exact_booleans:
        result = _recheck_other_readings(result, history, specification, run)
    # A partial history lacks some writers, whose operations might explain the violation.
    return [undecided_if_violated(result, MISSING_PARTS_REASON) if history.metadata.is_partial else result]


def _recheck_other_readings(
    result: LevelResult, history: History, specification: Specification, run: Callable[[History], LevelResult]
) -> LevelResult:
    """Check a violated history again, if its results may mean something else.

    For example, `add(1) -> true` may mean that the element was new, or only that the call succeeded.
    """
    if (lenient := treat_true_as_acknowledgement(history, specification)) is not None:
        return run(lenient)
    return get_exact_type(specification).recheck(result, history, run)


def _run_checker(history: History, specification: Specification, level: str, limits: Limits) -> LevelResult:
    table = get_table(specification)
    if level == "linearizable":
        result = realtime.check(history, table, limits)
    else:
        result = sequential.check(history, table, level, limits)
    is_too_hard = realtime.REFUTED_IN_WINDOWS in result.measures
    subject = None if is_too_hard else Subject(history, specification, result.implied_by or level)
    return replace(result, account=history.account, subject=subject)


def evict_table(specification: Specification) -> None:
    _cache.tables.pop(id(specification), None)


def get_table(specification: Specification) -> TransitionTable:
    tables = _cache.tables
    # The table references the specification, so no other object can reuse its id.
    table = tables.pop(id(specification), None)
    if table is None or len(table.steps) > _MAX_CACHED_TRANSITIONS:
        table = TransitionTable(specification)
    while len(tables) >= _MAX_CACHED_TABLES:
        del tables[next(iter(tables))]
    tables[id(specification)] = table
    return table
