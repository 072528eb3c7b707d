"""Check sequential consistency (Lamport, IEEE TC 1979) and coherence, by depth-first search.

Both levels need an order of the operations that respects each process's own order, but not real time.
Coherence allows a separate order for each key, and sequential consistency needs one for all keys:

    ann: write(x, 1); read(y) -> nil
    bob: write(y, 1); read(x) -> nil

This is coherent: on each key, the read can come first. It is not sequentially consistent, since whichever
write comes first, the other process must read it.

`check` tries the cheap steps first: linearizability, which proves both levels; then each key alone, which can
refute both; and only then all keys together.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

import numpy as np

from dscheck._engine import SequentialReport
from dscheck.common.formatting import plural
from dscheck.common.limits import STOP_REASONS, Budget, Limits
from dscheck.common.minimization import minimize
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import ABORT_EXCEPTIONS, Anomaly, LevelResult, Witness, with_remark
from dscheck.consistency.linearizability import realtime
from dscheck.consistency.linearizability.near_linear.witness import add_writers
from dscheck.consistency.linearizability.realtime import TIME_LIMIT_BEFORE_SEARCH
from dscheck.consistency.linearizability.search import OPTIONAL, REQUIRED, HistorySearch
from dscheck.consistency.linearizability.transition_table import OutOfTimeError, TransitionTable
from dscheck.consistency.operation_formatting import abridge, cite
from dscheck.consistency.reasons import reword
from dscheck.consistency.work_limit import WorkLimit, limit_witness
from dscheck.histories.history import FAIL, OK, History

_WITNESS_SECONDS: Final = 2.0
_LINEARIZABILITY_SECONDS: Final = 5.0
_MAX_WITNESSES: Final = 3
_MAX_LISTED_STATES: Final = 8
_MAX_CITED: Final = 3
_SEARCH: Final = "depth-first search over the progress of each process"


def check(history: History, table: TransitionTable, level: str, limits: Limits) -> LevelResult:
    budget = Budget(limits)
    stop = "done"
    if history.ordered_in_time:
        seconds = None if limits.seconds is None else limits.seconds / 3
        with WorkLimit(_LINEARIZABILITY_SECONDS):
            holds, stop = realtime.is_linearizable(history, table, budget.remaining(seconds))
        if holds:
            stronger = "linearizable"
            return _build_result(level, Verdict.HOLDS, history, budget, stronger, implied_by=stronger)
    try:
        search = HistorySearch.prepare(history, table, budget.remaining())
    except OutOfTimeError:
        return _build_result(level, Verdict.UNDECIDED, history, budget, _SEARCH, TIME_LIMIT_BEFORE_SEARCH)
    objects = list(range(len(search.operations.keys)))
    undecided: list[int] = []
    violations: list[tuple[int, SequentialReport]] = []
    # `stop` is that of the latest search, and `stop_reason` that of the latest one that did not finish.
    stop_reason = stop
    for number in objects:
        if stop == "interrupted":
            undecided.append(number)
            continue
        report = search.find_sequential_order(budget.remaining(), objects=[number])
        stop = report.stop
        if report.stop != "done":
            undecided.append(number)
            stop_reason = stop
        elif not report.possible:
            violations.append((number, report))
    algorithm = f"{_SEARCH}, key by key"
    if violations:
        with limit_witness(budget) as share:
            anomalies = tuple(
                _build_anomaly(search, level, [number], report, share)
                for number, report in violations[:_MAX_WITNESSES]
            )
        return _build_result(level, Verdict.VIOLATED, history, budget, algorithm, anomalies=anomalies)
    # No key has a violation. That settles coherence, and with a single key also sequential consistency, if
    # all searches finished. After an interrupt, no further search may start.
    if level == "coherent" or len(objects) == 1 or stop == "interrupted":
        if undecided:
            progress = f"{len(undecided)} of {plural(len(objects), 'key')} undecided"
            return _build_stopped(level, history, budget, algorithm, stop_reason, progress)
        return _build_result(level, Verdict.HOLDS, history, budget, algorithm)
    report = search.find_sequential_order(budget.remaining())
    if report.stop != "done":
        progress = f"the longest order found has {plural(len(report.order), 'operation')}"
        return _build_stopped(level, history, budget, _SEARCH, report.stop, progress)
    if report.possible:
        return _build_result(level, Verdict.HOLDS, history, budget, _SEARCH)
    with limit_witness(budget) as share:
        anomaly = _build_anomaly(search, level, objects, report, share)
    return _build_result(level, Verdict.VIOLATED, history, budget, _SEARCH, anomalies=(anomaly,))


def _build_stopped(
    level: str, history: History, budget: Budget, algorithm: str, stop: str, progress: str
) -> LevelResult:
    cause = STOP_REASONS.get(stop, stop)
    reason = reword(f"{cause}: {progress}", cause)
    result = _build_result(level, Verdict.UNDECIDED, history, budget, algorithm, reason)
    return replace(result, interrupted=stop == "interrupted")


def _build_result(
    level: str,
    verdict: Verdict,
    history: History,
    budget: Budget,
    algorithm: str,
    reason: str = "",
    *,
    anomalies: tuple[Anomaly, ...] = (),
    implied_by: str | None = None,
) -> LevelResult:
    count = plural(int((history.outcome != FAIL).sum()), "operation")
    result = LevelResult(
        level=level,
        verdict=verdict,
        covered=count,
        algorithm=algorithm,
        anomalies=anomalies,
        implied_by=implied_by,
        seconds=budget.elapsed(),
    )
    return with_remark(result, reason)


def _build_anomaly(
    search: HistorySearch, level: str, objects: Sequence[int], report: SequentialReport, budget: Budget
) -> Anomaly:
    """Explain why the operations on these objects have no order, by a subset that has none. It is minimal
    unless time runs out."""
    history = search.history
    seconds = budget.remaining(_WITNESS_SECONDS).seconds or 0.0
    started = budget.elapsed()

    def is_violation(rows: Sequence[int]) -> bool | None:
        """Whether these rows have no order, whichever of the others happened; None if time ran out."""
        seconds_left = started + seconds - budget.elapsed()
        if seconds_left <= 0:
            return None
        # The other rows are made optional and not removed: removing a write would make its reads look like a
        # violation.
        weak = np.full(len(history), OPTIONAL, np.uint8)
        weak[list(rows)] = REQUIRED
        result = search.find_sequential_order(
            budget.remaining(seconds_left / 4), objects=list(objects), weak=weak.tobytes()
        )
        return None if result.stop != "done" else not result.possible

    try:
        rows, is_minimal = minimize(is_violation, _list_candidates(search, objects, report))
    except ABORT_EXCEPTIONS:  # the violation is already established
        rows, is_minimal = list(report.stuck), False
    rows.sort(key=lambda row: int(history.invoked[row]))
    states = tuple(
        _format_state(search, number, state) for number, state in report.states[:_MAX_LISTED_STATES]
    )
    stuck = ", ".join(cite(history, row) for row in report.stuck[:_MAX_CITED])
    key: Any = history.values.value(search.operations.keys[objects[0]]) if len(objects) == 1 else None
    witness = Witness(
        operations=tuple(rows),
        sentence="no order of these operations respects program order: the longest valid order "
        f"cannot be extended by {stuck}",
        minimal=is_minimal,
        order=tuple(report.order),
        states=states,
        stuck=tuple(report.stuck),
    )
    # For the reader of the report, add the writes of the values that the witness observes.
    same_keys = np.flatnonzero(np.isin(history.key, history.key[rows]) & (history.outcome != FAIL))
    witness = add_writers(history, search.table.specification.name, same_keys, witness)
    return Anomaly(name=f"not {level}", everyday="no sequential order exists", witness=witness, key=key)


def _format_state(search: HistorySearch, number: int, state: int) -> str:
    text = abridge(search.table.describe(state), 100)
    if len(search.operations.keys) == 1:
        return text
    return f"{search.history.values.value(search.operations.keys[number])!r}: {text}"


def _list_candidates(search: HistorySearch, objects: Sequence[int], report: SequentialReport) -> list[int]:
    history = search.history
    mask = history.outcome == OK
    if search.table.specification.keyed:
        mask &= np.isin(history.key, [search.operations.keys[number] for number in objects])
    rows = np.flatnonzero(mask)
    rows = rows[np.argsort(-history.invoked[rows], kind="stable")]
    stuck = set(report.stuck)
    return [*report.stuck, *(int(row) for row in rows if int(row) not in stuck)]
