"""Check isolation levels when the version order is unknown.

A level holds if some version order leaves no forbidden cycle of dependencies. Here cat needs ann's write of x
to be the later one, and bob's write of y. No order of the two transactions gives both:

    ann: w(x, 1); w(y, 1)
    bob: w(x, 2); w(y, 2)
    cat: r(x) = 1; r(y) = 2

The engine has two algorithms, both complete if they have enough time:

* Weak levels need only saturation: add every order that the reads force, and test for a cycle. That takes
  near-linear time (AWDIT: Møldrup and Pavlogiannis, PLDI 2025; the axioms are those of Biswas and Enea,
  OOPSLA 2019).
* Strong levels are NP-complete. The forced orders are derived first, and a conflict-driven search chooses the
  others (polygraphs: Papadimitriou 1979; Cobra, OSDI 2020; PolySI, VLDB 2023; Viper, EuroSys 2023).
"""

import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from dscheck import _engine
from dscheck.common.account import Omission
from dscheck.common.formatting import join_with_and, plural
from dscheck.common.limits import STOP_REASONS, Budget, LimitReached, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import (
    LEVELS,
    Level,
    Order,
    canonicalize,
    get_level_name,
)
from dscheck.consistency.isolation.registers.commit_cycles import (
    build_unexplained_anomaly,
    build_weak_level_anomaly,
    list_commit_cycles,
)
from dscheck.consistency.isolation.registers.cycles import build_anomaly_from_cases, list_cases
from dscheck.consistency.isolation.registers.explanations import UNEXPLAINED, LinkExplainer
from dscheck.consistency.isolation.registers.facts import (
    TransactionFacts,
    extract_facts,
    find_non_repeatable_reads,
)
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    Anomaly,
    LevelResult,
    choose_verdict,
    with_left_out,
    with_undecided_reasons,
)
from dscheck.consistency.operation_formatting import format_value
from dscheck.consistency.reasons import Reason, Remedy, reword
from dscheck.histories.history import History

NEAR_LINEAR: Final = ("causal", "read-atomic", "monotonic-atomic-view", "read-committed", "read-uncommitted")
"""Levels that need no search over version orders, strongest first."""
SEARCHED: Final = ("serializable", "repeatable-read", "snapshot-isolation", "prefix", "parallel-snapshot")
ENGINE_ORDERS: Final = {Order.NONE: "nothing", Order.SESSION: "sessions", Order.REAL_TIME: "time"}

_ALGORITHMS = {
    **dict.fromkeys(NEAR_LINEAR, "AWDIT (PLDI 2025)"),
    **dict.fromkeys(
        SEARCHED,
        "polygraph: pruning over session clocks, conflict-driven search (after Cobra, PolySI, VeriStrong)",
    ),
}
_G0_UNTESTED = "G0 needs transactions that read a unique value and overwrite it, or appends to lists"
_MAX_KEYS_LISTED = 3
_MINIMIZE_SECONDS = 5.0


class _SearchResult(NamedTuple):
    anomalies: tuple[Anomaly, ...] = ()
    abort_reason: str | None = None
    interrupted: bool = False


def check_levels(
    subject: History | TransactionFacts, levels: Sequence[str], limits: Limits | None = None
) -> list[LevelResult]:
    """Check the given levels, each with an optional prefix `strong-session-`, `strong-` or `strict-`.

    Raises:
        DscheckError: The history has no register transactions.
        ValueError: A level is unknown.
    """
    transactions = subject if isinstance(subject, TransactionFacts) else extract_facts(subject)
    budget = Budget(limits or Limits())
    return [_check_level(transactions, name, budget.remaining()) for name in levels]


def _check_level(transactions: TransactionFacts, name: str, limits: Limits) -> LevelResult:
    level = LEVELS.get(canonicalize(name))
    if level is None:
        raise ValueError(f"unknown isolation level: {name}")
    start = time.process_time()
    anomalies = _select_direct_anomalies(transactions, level.base)
    abort_reason, interrupted = None, False
    # Read uncommitted forbids only cycles of writes. The dependency graph finds those that reads show.
    if level.base != "read-uncommitted" and not anomalies:
        find = _saturate if level.base in NEAR_LINEAR else _search
        anomalies, abort_reason, interrupted = find(transactions, level, limits)
    gaps = list(transactions.gaps)
    if level.order is Order.REAL_TIME and not transactions.history.ordered_in_time:
        gaps.append(Reason("the history has no real-time order between sessions", Remedy.RECORD_TIMES))
    reasons = (
        gaps if abort_reason is None else [*gaps, reword(f"the search stopped: {abort_reason}", abort_reason)]
    )
    verdict = choose_verdict(anomalies, reasons)
    result = LevelResult(
        level=name,
        verdict=verdict,
        covered=transactions.covered,
        algorithm=_ALGORITHMS[level.base],
        anomalies=anomalies,
        vacuous=verdict is Verdict.HOLDS and not transactions.read_count,
        interrupted=interrupted,
        seconds=time.process_time() - start,
    )
    if level.base == "read-uncommitted" and verdict is Verdict.HOLDS:
        return _qualify_read_uncommitted(transactions, result, level.order, limits)
    return with_undecided_reasons(result, reasons)


def _qualify_read_uncommitted(
    transactions: TransactionFacts, result: LevelResult, order: Order, limits: Limits
) -> LevelResult:
    """Say how far G0 was tested. Read atomic excludes it, with an order of writes that suits all reads."""
    if not transactions.has_ambiguous_reads:
        atomic = _check_level(transactions, get_level_name("read-atomic", order), limits)
        if atomic.verdict is Verdict.HOLDS:
            return replace(result, implied_by=atomic.level)
    if transactions.shows_write_order:
        return with_left_out(
            result,
            [
                Omission(
                    "G0 for some writes",
                    1,
                    "no read shows their order",
                    ignored=True,
                    name="unordered-writes",
                )
            ],
        )
    return replace(result, vacuous=True, untested_reason=_G0_UNTESTED)


def _select_direct_anomalies(transactions: TransactionFacts, level: str) -> tuple[Anomaly, ...]:
    """Read uncommitted allows all findings except a read of a value that was never written."""
    if level == "read-uncommitted":
        return tuple(anomaly for anomaly in transactions.findings if anomaly.name == "garbage read")
    has_plain_reads = not (transactions.is_set or transactions.unmatched_reads)
    if transactions.has_ambiguous_reads and has_plain_reads and level in (*SEARCHED, "causal", "read-atomic"):
        # A search would have to refute each pair of possible writers of the two reads.
        return transactions.findings or find_non_repeatable_reads(transactions.history)
    return transactions.findings


def _saturate(transactions: TransactionFacts, level: Level, limits: Limits) -> _SearchResult:
    report = _engine.check_weak_level(
        transactions.facts,
        level.base,
        ENGINE_ORDERS[level.order],
        seconds=limits.seconds,
        memory=limits.memory,
        explain=_limit_minimize_seconds(limits),
    )
    if report.verdict == "holds":
        return _SearchResult()
    if report.verdict != "violated":
        return _build_stopped(report.verdict, _describe_ambiguous_reads(transactions))
    explainer, interrupted = LinkExplainer(transactions), report.interrupted
    # The verdict is certain from here on. If the engine had no time to explain an edge, or if Ctrl-C or a
    # limit interrupts the explanation (`ABORT_EXCEPTIONS`), the anomaly has only the first case's bare cycle.
    cycle = list_commit_cycles(report)[0] if report.cases else []
    if any(edge.link.kind == UNEXPLAINED for edge in cycle):
        return _SearchResult((build_unexplained_anomaly(explainer, cycle),), interrupted=interrupted)
    try:
        anomaly = build_weak_level_anomaly(explainer, level, report)
    except ABORT_EXCEPTIONS as error:
        anomaly, interrupted = build_unexplained_anomaly(explainer, cycle), _is_ctrl_c(error)
    return _SearchResult((anomaly,), interrupted=interrupted)


def _is_ctrl_c(error: KeyboardInterrupt | MemoryError) -> bool:
    """Whether the user interrupted the check. A time or memory limit raises a KeyboardInterrupt too."""
    return not isinstance(error, LimitReached | MemoryError)


def _limit_minimize_seconds(limits: Limits) -> float:
    return _MINIMIZE_SECONDS if limits.seconds is None else min(_MINIMIZE_SECONDS, limits.seconds)


def _search(transactions: TransactionFacts, level: Level, limits: Limits) -> _SearchResult:
    # Without predicates, repeatable read equals serializability.
    base = "serializable" if level.base == "repeatable-read" else level.base
    report = _engine.check_strong_level(
        transactions.facts,
        base,
        ENGINE_ORDERS[level.order],
        seconds=limits.seconds,
        memory=limits.memory,
        explain=_limit_minimize_seconds(limits),
    )
    if report.verdict == "holds":
        return _SearchResult()
    if report.verdict != "violated":
        remaining = f" with {plural(report.open, 'pair')} of writers still unordered" if report.open else ""
        progress = f"{remaining}, after {plural(report.conflicts, 'conflict')}"
        progress += _describe_ambiguous_reads(transactions)
        return _build_stopped(report.verdict, progress)
    explainer, interrupted = LinkExplainer(transactions), report.interrupted
    try:
        anomaly = build_anomaly_from_cases(explainer, report, list_cases(report))
    except ABORT_EXCEPTIONS as error:  # the violation stands, but only its transactions are listed
        anomaly, interrupted = build_anomaly_from_cases(explainer, report), _is_ctrl_c(error)
    return _SearchResult((anomaly,), interrupted=interrupted)


def _build_stopped(stop: str, progress: str) -> _SearchResult:
    cause = STOP_REASONS[stop]
    return _SearchResult(abort_reason=reword(cause + progress, cause), interrupted=stop == "interrupted")


def _describe_ambiguous_reads(transactions: TransactionFacts) -> str:
    reads = Counter(key for _, key, _ in transactions.facts.open).most_common()
    if not reads:
        return ""
    names = [
        format_value(transactions.history.values.value(transactions.keys[key]))
        for key, _ in reads[:_MAX_KEYS_LISTED]
    ]
    more = [f"{len(reads) - _MAX_KEYS_LISTED:,} more"] if len(reads) > _MAX_KEYS_LISTED else []
    keys = f"{'key' if len(reads) == 1 else 'keys'} {join_with_and([*names, *more])}"
    read_count = plural(sum(count for _, count in reads), "read")
    summary = f"; {read_count} of {keys} returned values that several transactions wrote"
    if transactions.history.ordered_in_time:
        return f"{summary}. Write unique values to speed up the check"
    return f"{summary}. Record invocation and completion times, which rule out most of these writers"
