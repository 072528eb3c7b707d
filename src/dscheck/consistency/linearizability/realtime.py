"""Check linearizability (Herlihy and Wing, TOPLAS 1990), key by key.

A history is linearizable if each operation can take effect at one point between its invocation and its
completion. This one is, since the write can take effect at time 4, between the reads. With the two results
swapped, it would not be:

    time  process  operation
    1-7   ann      write(1)
    2-3   bob      read() -> nil
    5-6   bob      read() -> 1

The data type's near-linear algorithm runs first, if it has one. The general search takes the keys that this
leaves undecided. Both compare event positions, not timestamps. Where equal timestamps allow several orders of
the events, one linearizable order is enough.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck._engine import LinearizationReport
from dscheck.common.formatting import plural, with_article
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import STOP_REASONS, Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.locks import suggest_reentrant_lock
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    Anomaly,
    LevelResult,
    Unexplained,
    Witness,
    format_extent,
    with_coverage,
    with_note,
    with_remark,
)
from dscheck.consistency.linearizability import explanations, positions, recording_mistakes, witness
from dscheck.consistency.linearizability.near_linear import dispatch
from dscheck.consistency.linearizability.near_linear import witness as near_linear_witness
from dscheck.consistency.linearizability.search import HistorySearch
from dscheck.consistency.linearizability.transition_table import OutOfTimeError, TransitionTable
from dscheck.consistency.operation_formatting import cite, format_value
from dscheck.consistency.reasons import Reason, Remedy, reword
from dscheck.consistency.type_interface.algorithm import KeyResult
from dscheck.consistency.type_interface.registry import get_exact_type
from dscheck.consistency.work_limit import limit_witness
from dscheck.histories.history import FAIL, OK, History

if TYPE_CHECKING:
    from dscheck.consistency.linearizability.refutation import prover
    from dscheck.consistency.linearizability.refutation import witness as window_witness
    from dscheck.consistency.linearizability.refutation.prover import Proof, Prover
else:
    prover = LazyModule("dscheck.consistency.linearizability.refutation.prover")
    window_witness = LazyModule("dscheck.consistency.linearizability.refutation.witness")

_MAX_WITNESSES: Final = 3
_MAX_NEIGHBOURS: Final = 12
_LONG_SEARCH_STEPS: Final = 300_000
"""After a search with more steps, a witness is first sought in a window, with `_SHORT_PROOF_WORK`."""
_SHORT_PROOF_WORK: Final = 1 << 26
_WITNESS_SECONDS: Final = 2.0
"""The time for minimising the witness of one key that the general search has refuted."""
_STOP_REASONS: Final = {
    "time": STOP_REASONS["time"],
    "work": STOP_REASONS["work"],
    "memory": STOP_REASONS["memory"],
    "interrupted": Reason("interrupted", Remedy.LET_FINISH),
    "known": "further search would not change the verdict",
    "width": Reason(
        "one object has more concurrent operations than the search's limit of 16,384", Remedy.SMALLER_RUN
    ),
}
TIME_LIMIT_BEFORE_SEARCH: Final = Reason(
    "the time limit was reached before the search began", Remedy.MORE_TIME
)
SEARCH_ALGORITHM: Final = "search over configurations (Wing and Gong 1993, Lowe 2017), key by key"
REFUTED_IN_WINDOWS: Final = "keys refuted in a window"
"""A measure. The search is slow on these keys, so it should not be run on them again."""
_TIES: Final = "several processes invoked an operation at the instant their previous one completed"


class _Violation(NamedTuple):
    key: int
    """The code of the key."""
    cause: KeyResult | int
    """The near-linear algorithm's result, or the row of the operation that the search could not linearize."""
    proof: Proof | None = None
    """Set if a window has proved the violation. The search may then only have stalled at that row."""


class _Progress(NamedTuple):
    """How far the search got with a key that it did not decide."""

    key_number: int
    events_done: int
    event_count: int
    next_row: int | None
    """The first operation to complete for which no order was found."""


def check(history: History, table: TransitionTable, limits: Limits) -> LevelResult:
    positions.require_real_time(history)
    budget = Budget(limits)
    pairs = positions.find_back_to_back(history)
    if pairs is None or not len(pairs.first):
        return _check_by_positions(history, table, budget)
    return _check_tie_orders(history, pairs, table, budget)


def _check_tie_orders(
    history: History, pairs: positions.BackToBack, table: TransitionTable, budget: Budget
) -> LevelResult:
    """Check a history with back-to-back pairs, in each order of them.

    Suppose that at time 5, ann completes a1 and invokes a2, and bob completes b1 and invokes b2. If ann's
    pair came first, a1 precedes b2. If bob's came first, b1 precedes a2. The history holds if it does in some
    order, and is violated if it is in all.
    """
    orderings = pairs.enumerate_orderings()
    result = _check_by_positions(next(orderings), table, budget)
    if result.verdict is Verdict.HOLDS or pairs.has_one_order:
        return result
    # With the recorded positions, all operations that meet at an instant overlap, which constrains them
    # least. So a violation there is a violation in every ordering.
    relaxed = _check_by_positions(history, table, budget)
    if relaxed.verdict is Verdict.VIOLATED:
        return relaxed
    verdicts: set[Verdict] = {result.verdict}
    for ordering in orderings:
        if relaxed.verdict is Verdict.UNDECIDED:
            return relaxed
        result = _check_by_positions(ordering, table, budget)
        verdicts.add(result.verdict)
        if result.verdict is Verdict.HOLDS:
            return result
    if verdicts == {Verdict.VIOLATED} and pairs.is_enumerable:
        return with_note(result, f"{_TIES}: every order of them was tried")
    undecided = replace(result, verdict=Verdict.UNDECIDED, anomalies=(), out_of_memory=relaxed.out_of_memory)
    reason = Reason(f"{_TIES}, and their order is unknown", Remedy.FINER_TIMES)
    return with_remark(with_coverage(undecided, relaxed), reason)


def _check_by_positions(history: History, table: TransitionTable, budget: Budget) -> LevelResult:
    decided = _run_near_linear(history, table, budget.remaining())
    is_out_of_time = False
    try:
        search = _prepare_search(history, table, decided, budget.remaining())
    except OutOfTimeError:
        search, is_out_of_time = None, True
    report, proofs = (None, {}) if search is None else _search(search, budget)
    undecided = [] if report is None else report.undecided
    violations = [_Violation(key, result) for key, result in decided.items() if result.witness is not None]
    if search is not None and report is not None:
        keys = search.operations.keys
        proofs |= _find_short_proofs(search, report, proofs, budget)
        violations += [_Violation(keys[number], row, proofs.get(number)) for number, row in report.violated]
    key_count = len(decided) + (0 if search is None else len(search.operations.keys))
    verdict = Verdict.UNDECIDED if undecided or is_out_of_time else Verdict.HOLDS
    measures = {"keys": key_count, "broken keys": len(violations)}
    if report is not None:
        measures |= {"steps": report.step_count, "peak": report.peak}
    if proofs:
        measures[REFUTED_IN_WINDOWS] = len(proofs)
    size, reason = _describe_coverage(history, key_count, search, report, is_out_of_time)
    result = LevelResult(
        level="linearizable",
        verdict=Verdict.VIOLATED if violations else verdict,
        covered=size,
        algorithm=_describe_algorithm(table.specification.name, len(decided), key_count - len(decided)),
        anomalies=_build_anomalies(history, table, search, violations, budget),
        unexplained=None if violations else _find_unexplained(search, report),
        interrupted=report is not None and report.stop == "interrupted" and not violations,
        out_of_memory=report is not None and report.stop == "memory" and bool(undecided),
        measures=measures,
        seconds=budget.elapsed(),
    )
    return with_remark(result, reason)


def is_linearizable(history: History, table: TransitionTable, limits: Limits) -> tuple[bool, str]:
    """Return whether the history is certainly linearizable, and why the search stopped ("done" if it ended).

    This is a quick proof of weaker levels, and computes no witness. Those levels respect the order of each
    process, which real time does not imply if a process overlaps its own operations. The result is then
    False.
    """
    pairs = positions.find_back_to_back(history)
    if pairs is not None:
        if pairs.overlapping:
            return False, "done"
        history = next(pairs.enumerate_orderings())
    budget = Budget(limits)
    decided = _run_near_linear(history, table, limits)
    if any(result.witness is not None for result in decided.values()):
        return False, "done"
    try:
        search = _prepare_search(history, table, decided, budget.remaining())
    except OutOfTimeError:
        return False, "time"
    if search is None:
        return True, "done"
    searched, _ = _search(search, budget)
    return not (searched.violated or searched.undecided), searched.stop


def _search(search: HistorySearch, budget: Budget) -> tuple[LinearizationReport, dict[int, Proof]]:
    """Return the report of the general search, and the proofs that windows have given, by object number."""
    provers: list[Prover] = []  # most searches never stall, and need not import it

    def refute(object_: int, stuck: int, work: int) -> bool:
        if not provers:
            provers.append(prover.Prover(search, budget))
        return provers[0].refute(object_, stuck, work)

    report = search.linearize(budget.remaining(), refute=refute)
    return report, provers[0].proofs if provers else {}


def _find_short_proofs(
    search: HistorySearch, report: LinearizationReport, known: Mapping[int, Proof], budget: Budget
) -> dict[int, Proof]:
    """Prove again in windows what a long search has proved, whose own witness would need many more."""
    if report.step_count < _LONG_SEARCH_STEPS or not report.violated:
        return {}
    own = prover.Prover(search, budget)
    with suppress(*ABORT_EXCEPTIONS), limit_witness(budget):  # the violations are already established
        for number, row in report.violated[:_MAX_WITNESSES]:
            if number not in known and explanations.find_stale_read(search.history, [row]) is None:
                own.refute(number, row, _SHORT_PROOF_WORK)
    return own.proofs


def _run_near_linear(history: History, table: TransitionTable, limits: Limits) -> dict[int, KeyResult]:
    specification = table.specification
    algorithm = get_exact_type(specification).near_linear
    if algorithm is None or not algorithm.applies_to(history, specification):
        return {}
    results = dispatch.check_keys(history, specification.name, seconds=limits.seconds)
    code = history.values.code
    return {code(result.key): result for result in results if result.verdict is not None}


def _prepare_search(
    history: History, table: TransitionTable, decided: Mapping[int, object], limits: Limits
) -> HistorySearch | None:
    if not decided:
        return HistorySearch.prepare(history, table, limits)
    remaining = ~np.isin(history.key, np.fromiter(decided, np.int64)) & (history.outcome != FAIL)
    return HistorySearch.prepare(_restrict_to(history, remaining), table, limits) if remaining.any() else None


def _restrict_to(history: History, rows: npt.NDArray[np.bool_]) -> History:
    """Mark all other rows as failed. The search ignores failed rows, and the rest keep their numbers."""
    return replace(history, outcome=np.where(rows, history.outcome, np.uint8(FAIL)).astype(np.uint8))


def _build_anomalies(
    history: History,
    table: TransitionTable,
    search: HistorySearch | None,
    violations: Sequence[_Violation],
    budget: Budget,
) -> tuple[Anomaly, ...]:
    """Return the anomalies of the first few violated keys. The last one also counts the remaining keys."""
    anomalies = []
    for index, violation in enumerate(violations[:_MAX_WITNESSES]):
        try:
            with limit_witness(budget) as share:
                evidence = _build_witness(history, table, search, violation, share)
        except (OutOfTimeError, *ABORT_EXCEPTIONS):  # the violation is already established
            evidence = _build_unminimised_witness(history, violation)
        anomaly = Anomaly(
            name="not linearizable",
            everyday="no linearization exists",
            witness=evidence,
            key=history.values.value(violation.key),
            count=len(violations) - index if index == _MAX_WITNESSES - 1 else 1,
        )
        anomalies.append(anomaly)
    return tuple(anomalies)


def _build_witness(
    history: History,
    table: TransitionTable,
    search: HistorySearch | None,
    violation: _Violation,
    budget: Budget,
) -> Witness:
    key, cause, proof = violation
    if proof is not None:
        evidence = window_witness.build_witness(history, proof, budget)
    elif isinstance(cause, KeyResult):
        evidence = near_linear_witness.build_witness(history, table, key, cause, budget)
    else:
        assert search is not None
        seconds = budget.remaining(_WITNESS_SECONDS).seconds or 0.0
        evidence = witness.build_witness(search, search.operations.keys.index(key), cause, budget, seconds)
    name = table.specification.name
    advice = recording_mistakes.suggest_cause(history, name, evidence.operations) or suggest_reentrant_lock(
        history, name, evidence.operations
    )
    # If a write that was recorded as failed could explain the result, the witness shows that write too, and
    # so is not minimal.
    if advice and (failed := recording_mistakes.find_failed_writer(history, evidence.operations)) is not None:
        rows = sorted({*evidence.operations, failed}, key=lambda row: int(history.invoked[row]))
        evidence = replace(evidence, operations=tuple(rows), minimal=False)
    return replace(evidence, details=(*evidence.details, *advice))


def _build_unminimised_witness(history: History, violation: _Violation) -> Witness:
    cause, note = violation.cause, "there was no time to minimise the witness"
    if violation.proof is not None:
        row = violation.proof.last_row
        return Witness(
            operations=(row,), sentence=explanations.describe_prefix(history, row), details=(note,)
        )
    if isinstance(cause, KeyResult) and cause.witness is not None:
        return replace(cause.witness, details=(*cause.witness.details, note))
    assert isinstance(cause, int)
    return Witness(
        operations=(cause,),
        sentence=f"{cite(history, cause)} fits no order of the operations before it",
        details=(note,),
        stuck=(cause,),
    )


def _describe_coverage(
    history: History,
    key_count: int,
    search: HistorySearch | None,
    report: LinearizationReport | None,
    is_out_of_time: bool,
) -> tuple[str, str]:
    """Return how much was checked, and why that is not enough, if it is not."""
    count = int((history.outcome != FAIL).sum())
    total = format_extent(key_count, count)
    if is_out_of_time:
        return plural(count, "operation"), TIME_LIMIT_BEFORE_SEARCH
    if search is None or report is None or not report.undecided:
        return total, ""
    slowest = _find_slowest(report)
    reason = _STOP_REASONS.get(report.stop, report.stop)
    progress = f"{slowest.events_done:,} of {slowest.event_count:,} invocations and completions"
    if key_count > 1:
        name = format_value(history.values.value(search.operations.keys[slowest.key_number]))
        undecided = f"{plural(len(report.undecided), 'key')} undecided"
        progress = f"{undecided}, the least advanced is {name} at {progress}"
    if slowest.next_row is not None:
        progress += f", with no order yet for {cite(history, slowest.next_row)}"
    return total, reword(f"{reason}: {progress}", reason)


def _find_slowest(report: LinearizationReport) -> _Progress:
    return min(
        map(_Progress._make, report.undecided), key=lambda key: key.events_done / max(key.event_count, 1)
    )


def _find_unexplained(search: HistorySearch | None, report: LinearizationReport | None) -> Unexplained | None:
    if search is None or report is None or not report.undecided:
        return None
    slowest = _find_slowest(report)
    if slowest.next_row is None:
        return None
    history, row = search.history, slowest.next_row
    rows = witness.list_rows(search, slowest.key_number)
    rows = rows[
        (history.invoked[rows] < history.returned[row]) & (history.outcome[rows] == OK) & (rows != row)
    ]
    return Unexplained(row, tuple(rows[-_MAX_NEIGHBOURS:].tolist()))


def _describe_algorithm(name: str, near_linear_keys: int, searched_keys: int) -> str:
    fast = f"near-linear algorithm for {with_article(name)}"
    if not near_linear_keys:
        return SEARCH_ALGORITHM
    if not searched_keys:
        return fast
    return f"{fast} ({plural(near_linear_keys, 'key')}); {SEARCH_ALGORITHM} ({plural(searched_keys, 'key')})"
