"""Derive the verdicts of undecided levels from those of the levels that were decided.

Serializability implies snapshot isolation. So if the first holds, the second holds, and if the second is
violated, the first is violated. An isolation level is also violated if it forbids an anomaly that was found
at another level.

>>> implications = {"serializable": ("snapshot-isolation",), "snapshot-isolation": ("read-committed",)}
>>> implies("serializable", "read-committed", implications)
True
>>> implies("bounded-staleness:k=2", "bounded-staleness:k=3", {})
True
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Final

from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions import bounds
from dscheck.consistency.definitions.isolation_levels import find_violated_levels
from dscheck.consistency.level_result import LevelResult, merge_accounts, with_coverage

Implications = Mapping[str, tuple[str, ...]]
"""The levels that each level directly implies."""
_BOUNDED: Final = "bounded-staleness"


def collect_implied(level: str, implications: Implications) -> set[str]:
    """Return the transitive closure of a level's implications. It includes the level only through a cycle."""
    reached: set[str] = set()
    todo = list(implications.get(level, ()))
    while todo:
        weaker = todo.pop()
        if weaker not in reached:
            reached.add(weaker)
            todo += implications.get(weaker, ())
    return reached


def implies(strong: str, weak: str, implications: Implications) -> bool:
    """Whether `weak` follows from `strong`, by name or by their staleness bounds.

    A smaller bound is stronger, so each bound of `weak` must be met by the smallest that `strong` guarantees.
    """
    reached = {strong, *collect_implied(strong, implications)}
    if weak in reached:
        return True
    guaranteed = [bounds.parse(name) for name in reached if name.startswith(_BOUNDED)]
    if not guaranteed or not weak.startswith(_BOUNDED):
        return False
    versions = min((bound.versions for bound in guaranteed if bound.versions is not None), default=inf)
    time = min((bound.time for bound in guaranteed if bound.time is not None), default=inf)
    required = bounds.parse(weak)
    meets_versions = required.versions is None or versions <= required.versions
    meets_time = required.time is None or time <= required.time
    return meets_versions and meets_time


def propagate_verdicts(level_results: Iterable[LevelResult], implications: Implications) -> list[LevelResult]:
    results = _propagate_anomalies(list(level_results))
    holding = [result for result in results if result.verdict is Verdict.HOLDS]
    violated = [result for result in results if result.verdict is Verdict.VIOLATED]
    return [
        _infer_verdict(result, holding, violated, implications)
        if result.verdict is Verdict.UNDECIDED
        else result
        for result in results
    ]


def _propagate_anomalies(results: Sequence[LevelResult]) -> list[LevelResult]:
    """Mark an undecided level as violated if it forbids an anomaly found at another level."""
    proofs: dict[str, LevelResult] = {}
    for result in results:
        for anomaly in result.anomalies:
            for level in find_violated_levels(anomaly.name, anomaly.everyday):
                proofs.setdefault(level, replace(result, anomalies=(anomaly,)))
    return [
        inherit_verdict(result, proofs[result.level])
        if result.verdict is Verdict.UNDECIDED and result.level in proofs
        else result
        for result in results
    ]


def _infer_verdict(
    result: LevelResult,
    holding: Sequence[LevelResult],
    violated: Sequence[LevelResult],
    implications: Implications,
) -> LevelResult:
    for other in holding:
        if implies(other.level, result.level, implications):
            return inherit_verdict(result, other)
    for other in violated:
        if implies(result.level, other.level, implications):
            return inherit_verdict(result, other)
    return result


def inherit_verdict(result: LevelResult, source: LevelResult) -> LevelResult:
    """Return `result` with the verdict and the evidence of `source`."""
    return replace(
        with_coverage(result, source),
        verdict=source.verdict,
        implied_by=source.level,
        anomalies=source.anomalies,
        account=merge_accounts(result.account, [source]),
        vacuous=source.vacuous,
        untested_reason="",
        interrupted=False,
        out_of_memory=False,
    )
