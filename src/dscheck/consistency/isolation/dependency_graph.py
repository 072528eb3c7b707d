"""Check isolation levels by searching for cycles in the graph of dependencies between transactions (Adya).

Here there is an rw edge in each direction:

    ann: r(x) = []; append(y, 1)
    bob: r(y) = []; append(x, 1)

This cycle has the shape G2-item (write skew), which serializability forbids and snapshot isolation allows.

The engine searches for each pattern that a level forbids. Levels share many patterns, so the results are
cached. A level that forbids a shape with real time also forbids it with session order, and without any order.
"""

import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from dscheck import _engine
from dscheck.common.account import Omission
from dscheck.common.formatting import plural
from dscheck.common.limits import STOP_REASONS, Budget
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import LEVELS, WEAKER_ORDERS, Order, Pattern
from dscheck.consistency.isolation import anomalies
from dscheck.consistency.isolation.explanations import EdgeExplainer, Step
from dscheck.consistency.isolation.transactions import count_reads
from dscheck.consistency.level_result import (
    INTERRUPT_REASON,
    Anomaly,
    LevelResult,
    choose_verdict,
    with_left_out,
    with_undecided_reasons,
)
from dscheck.consistency.reasons import Reason, Remedy, reword
from dscheck.histories.history import History

_ORDER_SENSITIVE_BASES: Final = ("parallel-snapshot", "prefix", "snapshot-isolation")
"""The bases whose verdict may depend on the order of writes that no read saw.

They allow some cycles with rw edges and forbid others. The ww edges between such writes are unknown, and may
complete a forbidden cycle.
"""
_FINDING_KINDS: Final = {"garbage read": "garbage", "lost update": "lost-update"}
"""For two names of anomalies, the key in `DependencyGraph.findings` under which `_find_all` expects them."""
REASON_BY_ERROR: Final = {TimeoutError: STOP_REASONS["time"], MemoryError: STOP_REASONS["memory"]}
_CERTAIN_WW: Final = 1
_ALGORITHM: Final = "dependency graph and classes of cycles (Adya 1999; Elle, VLDB 2020)"


class _Coverage(NamedTuple):
    reads_of_unknown_writers: int
    keys: int
    partially_ordered_keys: int
    ambiguous_values: int
    """The values that were written more than once."""


class _Outcome(NamedTuple):
    """The result of the search for one pattern. Both fields are empty if the pattern does not occur."""

    anomaly: Anomaly | None = None
    stop_reason: str = ""


@dataclass(slots=True)
class DependencyGraph:
    history: History
    dependencies: _engine.Dependencies
    budget: Budget
    explainer: EdgeExplainer
    findings: dict[str, Anomaly]
    """By kind."""
    read_count: int
    gaps: tuple[str, ...] = ()
    _cache: dict[Pattern, _Outcome] = field(default_factory=dict)

    @classmethod
    def build(
        cls,
        history: History,
        dependencies: _engine.Dependencies,
        budget: Budget,
        explainer: EdgeExplainer,
        known_anomalies: Sequence[Anomaly] = (),
        gaps: Sequence[str] = (),
    ) -> DependencyGraph:
        findings = {_FINDING_KINDS.get(anomaly.name, anomaly.name): anomaly for anomaly in known_anomalies}
        direct = map(anomalies.DirectFinding._make, dependencies.findings)
        findings |= anomalies.build_direct_anomalies(history, explainer, direct)
        reads = count_reads(history)
        return cls(
            history,
            dependencies,
            budget,
            explainer,
            findings,
            reads,
            (*gaps, *_describe_gaps(dependencies, reads)),
        )

    def check_level(self, name: str) -> LevelResult:
        start = time.process_time()
        level = LEVELS[name]
        violations: list[Anomaly] = []
        aborted_searches: list[str] = []
        for pattern in level.forbids:
            shape, _ = pattern
            for outcome in self._find_all(pattern):
                if outcome.anomaly is not None:
                    violations.append(outcome.anomaly)
                elif outcome.stop_reason:
                    text = f"the search for {shape} stopped ({outcome.stop_reason})"
                    aborted_searches.append(reword(text, outcome.stop_reason))
        reasons = [*aborted_searches, *self.gaps]
        if level.order is Order.REAL_TIME and not self.history.ordered_in_time:
            reasons.append(Reason("the history has no real-time order between sessions", Remedy.RECORD_TIMES))
        if not violations and self.depends_on_order(name):
            reasons.append(
                Reason(
                    "the order of the last, unread writes is unknown for "
                    f"{plural(self.partially_ordered_keys, 'key')}",
                    Remedy.READ_WHEN_SETTLED,
                )
            )
        verdict = choose_verdict(violations, reasons)
        result = LevelResult(
            level=name,
            verdict=verdict,
            covered=self.covered,
            algorithm=_ALGORITHM,
            anomalies=tuple(_deduplicate(violations)),
            vacuous=verdict is Verdict.HOLDS and not self.read_count,
            interrupted=self.explainer.abort_reason == INTERRUPT_REASON,
            seconds=time.process_time() - start,
        )
        return with_undecided_reasons(with_left_out(result, self._iter_omissions()), reasons)

    def depends_on_order(self, name: str) -> bool:
        level = LEVELS[name]
        if level.base not in _ORDER_SENSITIVE_BASES or not self.partially_ordered_keys:
            return False
        if any(
            outcome.anomaly is not None for pattern in level.forbids for outcome in self._find_all(pattern)
        ):
            return False
        # No forbidden pattern occurs, so any cycle has an rw edge, of a key ("item") or a predicate ("G2").
        # If there is none, the graph has a topological order. Ordering the unread writes by that makes the
        # history serializable, so the level holds. A search that was stopped counts as a possible cycle.
        outcomes = (
            self._find((shape, included))
            for shape in ("item", "G2")
            for included in (*WEAKER_ORDERS[level.order], level.order)
        )
        return any(outcome.anomaly is not None or outcome.stop_reason for outcome in outcomes)

    def _find(self, pattern: Pattern) -> _Outcome:
        if pattern not in self._cache and self._abort_reason:
            return _Outcome(stop_reason=self._abort_reason)
        if pattern not in self._cache:
            try:
                self._cache[pattern] = _Outcome(self._search(pattern))
            except (TimeoutError, MemoryError) as error:
                self._cache[pattern] = _Outcome(stop_reason=REASON_BY_ERROR[type(error)])
        return self._cache[pattern]

    @property
    def _abort_reason(self) -> str:
        return self.explainer.abort_reason or (
            REASON_BY_ERROR[TimeoutError] if self.budget.seconds_left == 0.0 else ""
        )

    def _search(self, pattern: Pattern) -> Anomaly | None:
        """Search for a cycle of this pattern.

        The result is also None if the cycle would add nothing, because every level that forbids it is already
        violated by a simpler one. A G-single cycle without real-time edges, for example, is not reported
        again for the pattern that allows such edges.
        """
        shape, order = pattern
        if order is Order.REAL_TIME and not self.history.ordered_in_time:
            return None
        if self.dependencies.acyclic:
            return None
        if self._has_cycle(shape, WEAKER_ORDERS[order]):
            return None  # every level with this order also forbids the cycle already found
        included = (*WEAKER_ORDERS[order], order)
        if shape == "causal" and self._has_cycle("atomic", included):
            return None  # every level that forbids "causal" also forbids "atomic"
        limits = self.budget.remaining()
        raw_cycle = self.dependencies.cycle(shape, order, seconds=limits.seconds, memory=limits.memory)
        if raw_cycle is None:
            return None
        cycle = anomalies.Cycle(*raw_cycle)
        is_repeated = shape == "G-nonadjacent" and _repeats_transaction(cycle.steps)
        if is_repeated and self._has_cycle("G-single", included):
            return None  # the walk may only repeat a G-single cycle, which is reported already
        return anomalies.build_cycle_anomaly(self.explainer, shape, cycle)

    def _has_cycle(self, shape: str, orders: Sequence[Order]) -> bool:
        return any(self._find((shape, order)).anomaly is not None for order in orders)

    def _find_all(self, pattern: Pattern) -> list[_Outcome]:
        """Return the results of `_find` for a pattern, or the anomalies that stand for it without a cycle.

        The shape "garbage" is a read of a value that was never written. The shape "committed" is any invalid
        read, which all `findings` but a lost update are.
        """
        match pattern:
            case ("garbage", _):
                return [_Outcome(self.findings.get("garbage"))]
            case ("committed", _):
                return [_Outcome(anomaly) for kind, anomaly in self.findings.items() if kind != "lost-update"]
            case ("lost-update", _) if "lost-update" in self.findings:
                return [_Outcome(self.findings["lost-update"])]
        return [self._find(pattern)]

    @property
    def partially_ordered_keys(self) -> int:
        return _Coverage(*self.dependencies.coverage).partially_ordered_keys

    @property
    def shows_write_order(self) -> bool:
        """Whether there is a ww edge that read uncommitted counts, or no order of writes is unknown."""
        return bool(dict(self.dependencies.edges)[_CERTAIN_WW]) or not self.partially_ordered_keys

    @property
    def covered(self) -> str:
        keys = _Coverage(*self.dependencies.coverage).keys
        count = len(self.dependencies.facts.rows) - 1  # without the initial transaction
        return f"{plural(count, 'transaction')}, {plural(self.read_count, 'read')}, {plural(keys, 'key')}"

    def _iter_omissions(self) -> Iterator[Omission]:
        keys, partial = _Coverage(*self.dependencies.coverage).keys, self.partially_ordered_keys
        if not self.read_count:
            yield Omission("reads of single keys", 1, "there are none", ignored=True, name="no-reads")
        if partial:
            scope = f" on {partial:,} of {keys:,} keys" if keys > 1 else ""
            yield Omission(
                f"the order of some writes{scope}",
                partial,
                "no read shows it",
                ignored=True,
                name="unordered-writes",
            )


def _describe_gaps(dependencies: _engine.Dependencies, reads: int) -> list[str]:
    coverage = _Coverage(*dependencies.coverage)
    unknown, ambiguous = coverage.reads_of_unknown_writers, coverage.ambiguous_values
    gaps = []
    if ambiguous:
        gaps.append(f"the writer is ambiguous for {plural(ambiguous, 'value')} written more than once")
    if unknown:
        gaps.append(f"the writer is unknown for {unknown:,} of {plural(reads, 'read')}")
    return gaps


def _repeats_transaction(steps: Sequence[Step]) -> bool:
    return len({source for source, _, _, _ in steps}) < len(steps)


def _deduplicate(candidates: list[Anomaly]) -> list[Anomaly]:
    seen: dict[tuple[object, ...], Anomaly] = {}
    for anomaly in candidates:
        seen.setdefault((anomaly.witness.operations, anomaly.everyday), anomaly)
    return list(seen.values())
