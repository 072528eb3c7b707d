"""Check bounded staleness of registers, in versions (k-atomicity) and in time (delta-atomicity).

    bounded-staleness:k=2      in some total order consistent with real time, each read returns one of the
                               2 latest versions (Aiyer, Alvisi, Bazzi, DISC 2005)
    bounded-staleness:t=100ms  each read returns a value that was current at some time between 100 ms before
                               its invocation and its completion (Golab, Li, Shah, PODC 2011)

k=1 and t=0 are linearizability of reads and writes. This history needs k=2, or t=3ms:

    time (ms)  process  operation
    1-2        ann      write(1)
    3-4        ann      write(2)
    7-8        bob      read() -> 1

The engine computes, for each key, a lower and an upper bound on the least k and t (in nanoseconds) that hold.
They are equal unless there are too many orders of overlapping writes to try. The level is violated if the
lower bound exceeds what it allows, holds if the upper bound does not, and is otherwise undecided. If the
level has both k and t, a single order must satisfy both.
"""

from collections.abc import Mapping
from typing import Any, Final

import numpy as np

from dscheck import _engine
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.bounds import BoundedLevel, format_span
from dscheck.consistency.level_result import Anomaly, Finding
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.accesses import CHAINED
from dscheck.consistency.sessions.explanations import AccessExplainer
from dscheck.consistency.sessions.registers import contradictions, staleness
from dscheck.consistency.sessions.registers.stale_reads import (
    INFINITE_STALENESS,
    KeyBounds,
    Version,
    build_anomaly,
    find_accesses_of_key,
)

ALGORITHM: Final = (
    "versions: known order, else bounds and a search over orders of overlapping writes (k-atomicity, Aiyer "
    "et al. 2005; Golab, Hurwitz, Li 2013); time: zones, O(n log n), exact (delta-atomicity, Golab, Li, "
    "Shah 2011)"
)


def check_level(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, level: BoundedLevel, limits: Limits
) -> Finding:
    """Check the level's bounds, and measure the minimal bounds that hold.

    A level that names neither k nor t is measured in versions, and also in time if there are timestamps.
    """
    history = explainer.accesses.history
    if not history.ordered_in_time:
        return Finding(inconclusive=Reason("the history has no real-time order", Remedy.RECORD_TIMES))
    has_clock = history.invoke_time is not None and history.return_time is not None
    findings = []
    if level.versions is not None or level.time is None:
        findings.append(_check_bound(engine_accesses, explainer, "versions", level.versions, limits))
    if level.time is not None and not has_clock:
        findings.append(Finding(inconclusive=Reason("the history has no timestamps", Remedy.RECORD_TIMES)))
    elif level.time is not None or (level.versions is None and has_clock):
        findings.append(_check_bound(engine_accesses, explainer, "time", level.time, limits))
    if len(findings) == 2 and all(finding.verdict is Verdict.HOLDS for finding in findings):
        findings.append(_check_both_bounds(engine_accesses, explainer, level, limits))
    if (cycle := contradictions.check_version_orders(engine_accesses, explainer)) is not None:
        findings.append(cycle)
    measures: dict[str, Any] = {"staleness": staleness.measure_staleness(engine_accesses, explainer.accesses)}
    for finding in findings:
        measures.update(finding.measures)
    # If the recorded version order is contradictory, no bound is known to be enough. If a cycle proves the
    # contradiction, no order of the writes explains the reads, so there is no least bound either.
    if cycle is not None:
        measures = clear_upper_bounds(measures)
    if cycle is not None and cycle.anomalies:
        measures.update({name: None for name in measures if name.startswith("least")})
    return Finding(
        tuple(anomaly for finding in findings for anomaly in finding.anomalies),
        next((finding.stop for finding in findings if finding.stop), None),
        next((finding.inconclusive for finding in findings if finding.inconclusive), None),
        measures,
    )


def _check_both_bounds(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, level: BoundedLevel, limits: Limits
) -> Finding:
    """Check that a single order per key satisfies both bounds, given that each holds separately."""
    if level.versions is None or level.time is None:
        return Finding()
    unproved_keys, stop = engine_accesses.check_both_bounds(
        level.versions, level.time, seconds=limits.seconds, memory=limits.memory
    )
    if stop:
        return Finding(stop=stop)
    # For these keys, no such order was found. `is_certain` means that none exists.
    violating_keys = [key for key, is_certain in unproved_keys if is_certain]
    if not violating_keys:
        inconclusive = Reason(
            "each bound holds separately, but there are too many orders to check both together",
            Remedy.SMALLER_RUN,
        )
        return Finding(inconclusive=inconclusive if unproved_keys else None)
    accesses = find_accesses_of_key(explainer, violating_keys[0])
    sentence = (
        f"the {len(accesses):,} operations have one order that satisfies k={level.versions} "
        f"and another that satisfies t={format_span(level.time)}, but none that satisfies both"
    )
    witness = explainer.build_witness(accesses, sentence)
    everyday, key = "a read was stale, by versions or by time", explainer.get_key(accesses[0])
    return Finding(
        (Anomaly(name="stale read", everyday=everyday, witness=witness, key=key, count=len(violating_keys)),)
    )


def clear_upper_bounds(measures: Mapping[str, Any]) -> dict[str, Any]:
    return {name: None if name.startswith("enough") else value for name, value in measures.items()}


def _check_bound(
    engine_accesses: _engine.Accesses,
    explainer: AccessExplainer,
    measure: str,
    bound: int | None,
    limits: Limits,
) -> Finding:
    """Check one bound, on the `measure` "versions" or "time". With no bound, any finite staleness holds."""
    by_key, stop = engine_accesses.staleness(measure, seconds=limits.seconds, memory=limits.memory)
    if stop:
        return Finding(stop=stop)
    minimum = 1 if measure == "versions" else 0
    lower = max([minimum, *(low for _key, low, _high, _proof, _versions in by_key)])
    upper = max([minimum, *(high for _key, _low, high, _proof, _versions in by_key)])
    name = "k" if measure == "versions" else "t"
    # k=1 or t=0 would mean linearizability. But a compare-and-set is checked here as a separate read and
    # write, which does not show that it is atomic. With such calls, only the next larger bound is claimed.
    sufficient = upper + 1 if upper == minimum and _has_cas_writes(explainer) else upper
    measures = {
        f"least_{name}": None if lower == INFINITE_STALENESS else lower,
        f"enough_{name}": None if upper == INFINITE_STALENESS else sufficient,
    }
    allowed = INFINITE_STALENESS - 1 if bound is None else bound
    violating = [
        KeyBounds(key_number, low, high, proof, [Version(*version) for version in versions])
        for key_number, low, high, proof, versions in by_key
        if low > allowed
    ]
    if violating:
        worst = max(violating, key=lambda bounds: bounds.lower)
        assert bound is not None or worst.lower == INFINITE_STALENESS
        anomaly = build_anomaly(explainer, measure, worst, allowed, len(violating))
        return Finding((anomaly,), measures=measures)
    return Finding(
        inconclusive=_explain_undecided(explainer, measure, lower, upper, allowed), measures=measures
    )


def _explain_undecided(
    explainer: AccessExplainer, measure: str, lower: int, upper: int, allowed: int
) -> str | None:
    if upper > allowed:
        format_bound = format_span if measure == "time" else str
        upper_text = "infinity" if upper == INFINITE_STALENESS else format_bound(upper)
        name = "t" if measure == "time" else "k"
        interval = f"between {format_bound(lower)} and {upper_text}"
        return Reason(
            f"the minimal {name} is {interval}: there are too many write orders to narrow it down",
            Remedy.SMALLER_RUN,
        )
    is_strict = allowed == (0 if measure == "time" else 1)
    if is_strict and _has_cas_writes(explainer):
        return "compare-and-sets were checked as separate reads and writes; check linearizable instead"
    return None


def _has_cas_writes(explainer: AccessExplainer) -> bool:
    return bool((np.asarray(explainer.accesses.columns["flags"], np.int64) & CHAINED).any())
