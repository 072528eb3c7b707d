"""Run the algorithm of one level on the certain world, and on the likely one if needed.

    ann: write(1); write(2); write(1); read() -> 1

This satisfies read-your-writes only if the read saw the last write. The certain world omits that read, so it
can only refute a level. The proof comes from the likely world.

An upper bound on staleness comes with the proof that the level holds, so it is cleared whenever that proof is
in doubt.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from dscheck import _engine
from dscheck.common.formatting import plural
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.level_result import (
    Anomaly,
    Finding,
    LevelResult,
    mark_untested,
    with_left_out,
    with_remark,
)
from dscheck.consistency.linearizability.recording_mistakes import suggest_cause
from dscheck.consistency.operation_formatting import format_never_written
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.explanations import AccessExplainer
from dscheck.consistency.sessions.registers import (
    bounded_staleness,
    contradictions,
)
from dscheck.consistency.sessions.registers.uncertain_reads import PossibleWorlds


@dataclass(frozen=True, slots=True)
class Checker:
    algorithm: str
    run: Callable[[_engine.Accesses, AccessExplainer, BoundedLevel, Limits], Finding]
    forbids_thin_air: bool = True
    """Whether the level requires every value read to have been written."""


class _Conclusion(NamedTuple):
    verdict: Verdict
    reason: str
    anomalies: tuple[Anomaly, ...]


def check_in_worlds(
    worlds: PossibleWorlds, level: BoundedLevel, checker: Checker, limits: Limits
) -> LevelResult:
    start = time.perf_counter()
    explainer = AccessExplainer(worlds.accesses, worlds.seen_by)
    of_worlds, measures = _run_in_worlds(worlds, explainer, level, checker, limits)
    verdict, reason, anomalies = _apply_impossible_reads(worlds, explainer, level, checker, of_worlds)
    if verdict is not of_worlds.verdict:
        measures = bounded_staleness.clear_upper_bounds(measures)
    untested_reason = "" if verdict is Verdict.VIOLATED else worlds.explain_untested(level)
    counts = worlds.counts
    covered = f"{plural(counts['reads'], 'read')} and {plural(counts['writes'], 'write')}"
    scope = f"of {plural(counts['keys'], 'key')} in {plural(counts['sessions'], 'session')}"
    result = LevelResult(
        level=str(level),
        verdict=verdict,
        covered=f"{covered} {scope}",
        algorithm=checker.algorithm,
        anomalies=anomalies,
        measures=measures,
        seconds=time.perf_counter() - start,
    )
    result = with_left_out(with_remark(result, reason), worlds.iter_omissions())
    return mark_untested(result, untested_reason)


def _run_in_worlds(
    worlds: PossibleWorlds, explainer: AccessExplainer, level: BoundedLevel, checker: Checker, limits: Limits
) -> tuple[_Conclusion, dict[str, Any]]:
    certain = checker.run(worlds.certain, explainer, level, limits)
    verdict, reason, anomalies = certain.verdict, certain.reason, certain.anomalies
    measures = dict(certain.measures)
    # Only for this level, a violation in the certain world may not be real.
    if verdict is Verdict.VIOLATED and level.name == "eventual" and worlds.may_miss_pending_write:
        verdict, anomalies = Verdict.UNDECIDED, ()
        reason = Reason(
            "an indeterminate write of a repeated value may have been the last write", Remedy.UNIQUE_VALUES
        )
    if worlds.has_ambiguous_reads:
        measures = bounded_staleness.clear_upper_bounds(measures)
    if worlds.has_ambiguous_reads and verdict is Verdict.HOLDS:
        likely = checker.run(worlds.likely, explainer, level, limits)
        measures.update((name, value) for name, value in likely.measures.items() if name.startswith("enough"))
        if likely.verdict is not Verdict.HOLDS:
            verdict = Verdict.UNDECIDED
            reason = likely.reason or Reason(
                "the verdict depends on which writes the ambiguous reads saw", Remedy.UNIQUE_VALUES
            )
    return _Conclusion(verdict, reason, anomalies), measures


def _apply_impossible_reads(
    worlds: PossibleWorlds,
    explainer: AccessExplainer,
    level: BoundedLevel,
    checker: Checker,
    conclusion: _Conclusion,
) -> _Conclusion:
    """Rule out "holds" if no execution explains some read. The algorithms ignore such reads."""
    verdict, reason, anomalies = conclusion
    if verdict is Verdict.HOLDS and level.name in ("bounded-staleness", "consistent-prefix"):
        reason = contradictions.find_internal_inconsistency(worlds.likely, explainer) or ""
        verdict = Verdict.UNDECIDED if reason else verdict
    if verdict is Verdict.HOLDS:
        # a list such as [1, 1] after one append, or a guess that needs an impossible compare-and-set
        reason = worlds.impossible_list or worlds.likely_world_doubt or ""
        verdict = Verdict.UNDECIDED if reason else verdict
    if verdict is not Verdict.VIOLATED and len(worlds.thin_air):
        return _apply_thin_air_reads(worlds, explainer, checker, reason)
    return _Conclusion(verdict, reason, anomalies)


def _apply_thin_air_reads(
    worlds: PossibleWorlds, explainer: AccessExplainer, checker: Checker, reason: str
) -> _Conclusion:
    """Return the conclusion, given that some read returned a value that only failed writes wrote, or none.

    That violates a level that forbids such thin-air reads, and leaves any other undecided. A partial history
    lacks some writers, so there it leaves every level undecided.
    """
    is_partial = worlds.accesses.history.metadata.is_partial
    if is_partial or not checker.forbids_thin_air:
        return _Conclusion(
            Verdict.UNDECIDED,
            reason
            or Reason("some reads returned values that were never written", Remedy.FIND_IMPOSSIBLE_READ),
            (),
        )
    read = int(worlds.thin_air[0])
    is_aborted = worlds.is_aborted_read(read)
    unwritten = f"but that value was {format_never_written(worlds.accesses.history)}"
    explanation = "but every write of that value failed" if is_aborted else unwritten
    witness = explainer.build_witness([read], f"{explainer.describe(read)}, {explanation}", minimal=True)
    hints = suggest_cause(worlds.accesses.history, "", witness.operations)
    anomaly = Anomaly(
        name="ThinAirRead",
        everyday="aborted read" if is_aborted else "a value out of thin air",
        witness=replace(witness, details=(*witness.details, *hints)),
        key=explainer.get_key(read),
        count=len(worlds.thin_air),
    )
    return _Conclusion(Verdict.VIOLATED, reason, (anomaly,))
