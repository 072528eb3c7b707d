"""Checker of linearizability and its weaker relatives, for any data type with a sequential specification.

    linearizable             A total order that respects real time: an operation that completed before another
                             was invoked precedes it (Herlihy and Wing, TOPLAS 1990). Checked per key.
    sequentially-consistent  A total order of the operations on all keys that respects program order,
                             regardless of real time (Lamport, IEEE TC 1979).
    coherent                 The same for each key separately (Goodman 1989, as "cache consistency").

Each implies the next. In all three, an indeterminate operation may take effect at any time after its
invocation, or never, even if its process went on to other operations.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.data_types.registry import get_exact_type
from dscheck.consistency.interpretation.acknowledgements import treat_true_as_acknowledgement
from dscheck.consistency.interpretation.datatypes import build_specification
from dscheck.consistency.interpretation.passes import Interpretation, interpret_as
from dscheck.consistency.level_result import MISSING_PARTS_REASON, LevelResult, undecided_if_violated
from dscheck.consistency.linearizability import positions, prelude, realtime, sequential
from dscheck.consistency.linearizability.transactions import convert_to_operations
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.histories.history import History
from dscheck.specifications.specification import Specification
from dscheck.specifications.versioned_kv import VersionedKeyValue

LEVELS: Final = ("linearizable", "sequentially-consistent", "coherent")
"""Strongest first."""

_MAX_CACHED_TRANSITIONS: Final = 1_000_000


class _TableCache(threading.local):
    """A per-thread LRU cache of transition tables, keyed by the `id` of the specification."""

    def __init__(self) -> None:
        self.tables: dict[int, TransitionTable] = {}


_cache = _TableCache()
_MAX_CACHED_TABLES: Final = 16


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
    state = interpret_as(history, specification or build_specification(history))
    return check_interpreted(state, level, limits or Limits())


def check_interpreted(state: Interpretation, level: str, limits: Limits) -> list[LevelResult]:
    """As `check`, for a history that is interpreted already."""
    history, warnings = state.history, state.warnings
    specification = state.decisions.specification or build_specification(history)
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
    budget, data_type = Budget(limits), get_exact_type(specification)

    def run(reading: History) -> LevelResult:
        is_initial_unknown = state.decisions.is_initial_unknown
        decided = data_type.check_order(
            reading, specification, level, budget, is_initial_unknown=is_initial_unknown
        )
        if decided is not None:
            return decided
        if not is_initial_unknown:
            return _run_checker(reading, specification, level, budget.remaining())
        assert level == "linearizable", "other levels need a search for the initial values"
        return prelude.check(
            reading,
            specification,
            data_type.find_preludes,
            lambda longer, its_type: _run_checker(longer, its_type, level, budget.remaining()),
        )

    result = run(history)
    if result.verdict is Verdict.VIOLATED:
        result, reading_warnings = _recheck_other_readings(result, history, specification, run)
        warnings += reading_warnings
    result = replace(result, warnings=(*warnings, *result.warnings))
    return [undecided_if_violated(result, MISSING_PARTS_REASON) if history.metadata.is_partial else result]


def _recheck_other_readings(
    result: LevelResult, history: History, specification: Specification, run: Callable[[History], LevelResult]
) -> tuple[LevelResult, tuple[str, ...]]:
    """Recheck a violation under other meanings of the results; return the final result and any warnings."""
    if (lenient := treat_true_as_acknowledgement(history, specification)) is not None:
        lenient_history, warnings = lenient
        return run(lenient_history), warnings
    return get_exact_type(specification).recheck(result, history, run)


def _run_checker(history: History, specification: Specification, level: str, limits: Limits) -> LevelResult:
    table = get_table(specification)
    if level == "linearizable":
        return replace(realtime.check(history, table, limits), account=history.account)
    return replace(sequential.check(history, table, level, limits), account=history.account)


def evict_table(specification: Specification) -> None:
    """Free the cached transition table of a specification."""
    _cache.tables.pop(id(specification), None)


def get_table(specification: Specification) -> TransitionTable:
    """Return the transition table of a specification, reusing this thread's as long as it is small."""
    tables = _cache.tables
    # The table references the specification, so no other object can reuse its id.
    table = tables.pop(id(specification), None)
    if table is None or len(table.steps) > _MAX_CACHED_TRANSITIONS:
        table = TransitionTable(specification)
    while len(tables) >= _MAX_CACHED_TABLES:
        del tables[next(iter(tables))]
    tables[id(specification)] = table
    return table
