"""Sequential consistency (Lamport, IEEE TC 1979) and coherence, by depth-first search."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import numpy as np

from dscheck._engine import SequentialReport
from dscheck.common.formatting import plural
from dscheck.common.limits import Budget, Limits
from dscheck.common.minimization import minimize
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import ABORT_EXCEPTIONS, Anomaly, LevelResult, Witness
from dscheck.consistency.linearizability import realtime
from dscheck.consistency.linearizability.near_linear.witness import add_writers
from dscheck.consistency.linearizability.search import HistorySearch
from dscheck.consistency.linearizability.transition_table import OutOfTimeError, TransitionTable
from dscheck.consistency.operation_formatting import abridge, cite
from dscheck.histories.history import FAIL, OK, History

_WITNESS_SECONDS: Final = 2.0
_LINEARIZABILITY_SECONDS: Final = 5.0
"""The time spent on checking linearizability first, which implies both levels."""
_MAX_WITNESSES: Final = 3
_SEARCH: Final = "depth-first search over the progress of each process"


def check(history: History, table: TransitionTable, level: str, limits: Limits) -> LevelResult:
    """Search for an order that respects program order: over all keys, or per key if `level` is coherent."""
    budget = Budget(limits)
    stop = "done"
    if history.ordered_in_time:
        seconds = (
            _LINEARIZABILITY_SECONDS
            if limits.seconds is None
            else min(limits.seconds / 3, _LINEARIZABILITY_SECONDS)
        )
        holds, stop = realtime.is_linearizable(history, table, Limits(seconds=seconds, memory=limits.memory))
        if holds:
            stronger = "linearizable"
            return _build_result(level, Verdict.HOLDS, history, budget, stronger, implied_by=stronger)
    try:
        search = HistorySearch.prepare(history, table, budget.remaining())
    except OutOfTimeError:
        progress = "the time limit was reached before the search began"
        return _build_result(level, Verdict.UNDECIDED, history, budget, _SEARCH, progress)
    objects = list(range(len(search.operations.keys)))
    undecided: list[int] = []
    violations: list[tuple[int, SequentialReport]] = []
    stop_reason = stop
    for number in objects:
        if stop == "interrupted":
            undecided.append(number)
            continue
        searched = search.find_sequential_order(budget.remaining(), objects=[number])
        stop = searched.stop
        if searched.stop != "done":
            undecided.append(number)
            stop_reason = stop
        elif not searched.possible:
            violations.append((number, searched))
    algorithm = f"{_SEARCH}, key by key"
    if violations:
        anomalies = tuple(
            _build_anomaly(search, level, [number], searched, budget)
            for number, searched in violations[:_MAX_WITNESSES]
        )
        return _build_result(level, Verdict.VIOLATED, history, budget, algorithm, anomalies=anomalies)
    if level == "coherent" or len(objects) == 1 or stop == "interrupted":
        if undecided:
            progress = f"{stop_reason}: {len(undecided)} of {plural(len(objects), 'key')} undecided"
            return _build_result(level, Verdict.UNDECIDED, history, budget, algorithm, progress)
        return _build_result(level, Verdict.HOLDS, history, budget, algorithm)
    searched = search.find_sequential_order(budget.remaining())
    if searched.stop != "done":
        progress = f"the longest order found has {plural(len(searched.order), 'operation')} ({searched.stop})"
        return _build_result(level, Verdict.UNDECIDED, history, budget, _SEARCH, progress)
    if searched.possible:
        return _build_result(level, Verdict.HOLDS, history, budget, _SEARCH)
    anomaly = _build_anomaly(search, level, objects, searched, budget)
    return _build_result(level, Verdict.VIOLATED, history, budget, _SEARCH, anomalies=(anomaly,))


def _build_result(
    level: str,
    verdict: Verdict,
    history: History,
    budget: Budget,
    algorithm: str,
    progress: str = "",
    *,
    anomalies: tuple[Anomaly, ...] = (),
    implied_by: str | None = None,
) -> LevelResult:
    count = plural(int((history.outcome != FAIL).sum()), "operation")
    return LevelResult(
        level=level,
        verdict=verdict,
        covered=f"{count}; {progress}" if progress else count,
        algorithm=algorithm,
        anomalies=anomalies,
        implied_by=implied_by,
        interrupted="interrupted" in progress,
        seconds=budget.elapsed(),
    )


def _build_anomaly(
    search: HistorySearch, level: str, objects: Sequence[int], searched: SequentialReport, budget: Budget
) -> Anomaly:
    history = search.history
    seconds = budget.remaining(_WITNESS_SECONDS).seconds or 0.0
    started = budget.elapsed()

    def is_violation(rows: Sequence[int]) -> bool | None:
        seconds_left = started + seconds - budget.elapsed()
        if seconds_left <= 0:
            return None
        optional = np.ones(len(history), np.uint8)
        optional[list(rows)] = 0
        result = search.find_sequential_order(
            budget.remaining(seconds_left / 4), objects=list(objects), weak=optional.tobytes()
        )
        return None if result.stop != "done" else not result.possible

    try:
        rows, is_minimal = minimize(is_violation, _list_candidates(search, objects, searched))
    except ABORT_EXCEPTIONS:  # the violation is already established
        rows, is_minimal = list(searched.stuck), False
    rows.sort(key=lambda row: int(history.invoked[row]))
    states = tuple(_format_state(search, number, state) for number, state in searched.states[:8])
    stuck = ", ".join(cite(history, row) for row in searched.stuck[:3])
    key: Any = history.values.value(search.operations.keys[objects[0]]) if len(objects) == 1 else None
    witness = Witness(
        operations=tuple(rows),
        sentence="no order of these operations respects program order: the longest valid order "
        f"cannot be extended by {stuck}",
        minimal=is_minimal,
        order=tuple(searched.order),
        states=states,
        stuck=tuple(searched.stuck),
    )
    same_keys = np.flatnonzero(np.isin(history.key, history.key[rows]) & (history.outcome != FAIL))
    witness = add_writers(history, search.table.specification.name, same_keys, witness)
    return Anomaly(name=f"not {level}", everyday="no sequential order exists", witness=witness, key=key)


def _format_state(search: HistorySearch, number: int, state: int) -> str:
    text = abridge(search.table.describe(state), 100)
    if len(search.operations.keys) == 1:
        return text
    return f"{search.history.values.value(search.operations.keys[number])!r}: {text}"


def _list_candidates(search: HistorySearch, objects: Sequence[int], searched: SequentialReport) -> list[int]:
    """Return the successful operations: the stuck ones, then the others from latest to earliest."""
    history = search.history
    mask = history.outcome == OK
    if search.table.specification.keyed:
        mask &= np.isin(history.key, [search.operations.keys[number] for number in objects])
    rows = np.flatnonzero(mask)
    rows = rows[np.argsort(-history.invoked[rows], kind="stable")]
    stuck = set(searched.stuck)
    return [*searched.stuck, *(int(row) for row in rows if int(row) not in stuck)]
