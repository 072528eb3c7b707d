"""Prove the weak levels that their own algorithms left undecided, by showing that a stronger level holds.

For example, if two processes both wrote 1, it is unknown which write a read of 1 saw, and the check of
`causal-consistency` may be undecided. The search for a linearization does not need to know. If it finds one,
every level that linearizability implies holds too.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.definitions.implications import Implications, implies, propagate_verdicts
from dscheck.consistency.interpretation.datatypes import build_specification
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability import realtime
from dscheck.consistency.linearizability.check import get_table
from dscheck.consistency.linearizability.positions import validate_positions
from dscheck.consistency.work_limit import WorkLimit
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History

_MAX_LINEARIZABILITY_SECONDS: Final = 5.0
_LINEARIZABLE: Final = "linearizable"


def decide_remaining(
    results: Mapping[BoundedLevel, LevelResult], history: History, implications: Implications, limits: Limits
) -> dict[BoundedLevel, LevelResult]:
    # `propagate_verdicts` sets `implied_by` where another level decides the verdict, but not the measures.
    decided = dict(zip(results, propagate_verdicts(results.values(), implications), strict=True))
    for level, result in decided.items():
        if result.verdict is Verdict.HOLDS and result.implied_by:
            decided[level] = _mark_implied(level, result, result.implied_by)
    undecided = [
        level
        for level, result in decided.items()
        if result.verdict is Verdict.UNDECIDED
        and not result.interrupted
        and implies(_LINEARIZABLE, str(level), implications)
    ]
    if undecided and _is_linearizable(history, limits):
        decided.update((level, _mark_implied(level, decided[level], _LINEARIZABLE)) for level in undecided)
    return decided


def _mark_implied(level: BoundedLevel, result: LevelResult, stronger: str) -> LevelResult:
    """Return the result as holding because a stronger level holds.

    A linearizable history passes with the least bounds on staleness, k = 1 and t = 0. If another level is the
    reason, then the history is known to pass with this level's own bounds.
    """
    measures = dict(result.measures)
    if level.name == "bounded-staleness":
        is_linearizable = stronger == _LINEARIZABLE
        for name, minimum, bound in (("k", 1, level.versions), ("t", 0, level.time)):
            if f"enough_{name}" in measures and (is_linearizable or bound is not None):
                measures[f"enough_{name}"] = minimum if is_linearizable else bound
    return replace(result, verdict=Verdict.HOLDS, implied_by=stronger, measures=measures, interrupted=False)


def _is_linearizable(history: History, limits: Limits) -> bool:
    if not history.ordered_in_time or history.micro is not None:
        return False
    try:
        validate_positions(history)
        table = get_table(build_specification(history))
        with WorkLimit(_MAX_LINEARIZABILITY_SECONDS):
            holds, _ = realtime.is_linearizable(history, table, limits)
    except DscheckError, HistoryError:
        return False
    return holds
