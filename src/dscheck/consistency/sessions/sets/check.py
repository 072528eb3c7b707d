"""Check the weak consistency levels of sets: session guarantees, causality, staleness and convergence.

A read of a set shows which additions had reached it. So each level says which additions a read must contain.
For example, this violates monotonic-writes, since bob saw ann's second addition without her first:

    ann: add(tea); add(milk)
    bob: read() -> {milk}

`algorithms` has the check of each level. This module runs them, and adds what applies to all: limits, reads
that match no state of the set, and proofs by a stronger level.
"""

import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions import bounds
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.definitions.implications import Implications
from dscheck.consistency.definitions.session_levels import GUARANTEES
from dscheck.consistency.interpretation.acknowledgements import treat_true_as_acknowledgement
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    TIME_LIMIT_REASON,
    Anomaly,
    LevelResult,
    Witness,
    describe_abort,
    mark_unchecked,
    mark_untested,
    merge_accounts,
    with_remark,
)
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions import by_linearizability
from dscheck.consistency.sessions.sets.algorithms import CHECKERS, SetHistory, TooLargeError
from dscheck.consistency.sessions.sets.visibility import GUARANTEES_BY_LEVEL
from dscheck.histories.history import History
from dscheck.specifications.sets import Set

LEVELS: Final = (*GUARANTEES_BY_LEVEL, "consistent-prefix", "bounded-staleness", "eventual")
"""The last two take a time bound. Only those of `GUARANTEES_BY_LEVEL` are checked for removals too."""
_FORBIDDING_THIN_AIR: Final = frozenset(LEVELS) - set(GUARANTEES)


def check(
    history: History, levels: Sequence[str], implications: Implications, limits: Limits
) -> list[LevelResult]:
    """Check the given levels of a history that has been normalised for the set data type.

    Levels that a limit or Ctrl-C leaves unchecked are undecided, with the reason.

    Raises:
        DscheckError: A level does not apply to sets, or the history is not of sets.
    """
    budget = Budget(limits)
    results = _check_levels(history, levels, implications, budget)
    # `add(1) -> true` was taken to mean that 1 was new. If it may only mean that the call succeeded, the
    # levels that did not hold are checked again with that meaning.
    unproved = [
        name for name, result in zip(levels, results, strict=True) if result.verdict is not Verdict.HOLDS
    ]
    if not unproved or (lenient := treat_true_as_acknowledgement(history, Set())) is None:
        return results
    retried = dict(zip(unproved, _check_levels(lenient, unproved, implications, budget), strict=True))
    return [retried.get(name, result) for name, result in zip(levels, results, strict=True)]


def _check_levels(
    history: History, levels: Sequence[str], implications: Implications, budget: Budget
) -> list[LevelResult]:
    """Check the levels with the results taken at face value."""
    requested = [_validate_level(bounds.parse(name)) for name in levels]
    results: dict[BoundedLevel, LevelResult] = {}
    abort_reason = size_error = ""
    try:
        sets = SetHistory.from_history(history)
        for level in requested:
            results[level] = _check_level(sets, level, budget)
    except TooLargeError as error:
        size_error = str(error)
    except TimeoutError:
        abort_reason = TIME_LIMIT_REASON
    except ABORT_EXCEPTIONS as error:
        abort_reason = describe_abort(error)
    for level in requested:
        results.setdefault(level, mark_unchecked(str(level), abort_reason or size_error))
    if not abort_reason:
        # This is also tried if the history was too large for the algorithms above, but not after a limit or
        # Ctrl-C.
        results = by_linearizability.decide_remaining(results, history, implications, budget.remaining())
    return [
        replace(results[level], account=merge_accounts(history.account, results.values()))
        for level in requested
    ]


def _validate_level(level: BoundedLevel) -> BoundedLevel:
    if level.name not in LEVELS:
        raise DscheckError(
            f"{level.name} applies to registers, not to sets. Supported levels: {', '.join(LEVELS)}"
        )
    if level.versions is not None:
        raise DscheckError(
            f"{level}: k counts the versions of a register. Bound the staleness of a set by time, as in "
            "bounded-staleness:t=100ms"
        )
    if level.time is not None and level.name in (*GUARANTEES_BY_LEVEL, "consistent-prefix"):
        raise DscheckError(f"{level.name} takes no bounds: {level}")
    return level


def _check_level(sets: SetHistory, level: BoundedLevel, budget: Budget) -> LevelResult:
    """A pass does not stand if some read matches no state of the set, or if the algorithm ignores removals
    and the history has some."""
    start = time.perf_counter()
    algorithm, find = CHECKERS[level.name]
    finding = find(sets, level, budget)
    verdict, reason, anomalies = finding.verdict, finding.reason, finding.anomalies
    if verdict is not Verdict.VIOLATED and sets.impossible_reads:
        verdict, reason, anomalies = _apply_impossible_reads(sets, level, reason)
    elif verdict is Verdict.HOLDS and sets.changes.removals and level.name not in GUARANTEES_BY_LEVEL:
        verdict = Verdict.UNDECIDED
        reason = "elements were removed, and this level is not checked for removals"
    read_count, change_count = len(sets.reads), len(sets.changes.rows)
    result = LevelResult(
        level=str(level),
        verdict=verdict,
        covered=f"{plural(read_count, 'read')} and {plural(change_count, 'change')} in "
        f"{plural(len(sets.changes.sessions), 'session')}",
        algorithm=algorithm,
        anomalies=anomalies,
        measures=finding.measures,
        seconds=time.perf_counter() - start,
    )
    return mark_untested(with_remark(result, reason), sets.pattern.explain_untested(level))


def _apply_impossible_reads(
    sets: SetHistory, level: BoundedLevel, reason: str
) -> tuple[Verdict, str, tuple[Anomaly, ...]]:
    """Return the verdict, reason and anomalies, given that some read matches no state of the set.

    Such a read has an element that was never added, for example. That violates the levels that forbid it, and
    leaves the others undecided.

    In a partial history, a missing writer may have added the element. Then all levels are undecided.
    """
    read = sets.impossible_reads[0]
    if sets.changes.history.metadata.is_partial or level.name not in _FORBIDDING_THIN_AIR:
        return (
            Verdict.UNDECIDED,
            reason or Reason("some reads match no possible state of the set", Remedy.FIND_IMPOSSIBLE_READ),
            (),
        )
    sentence = (
        f"{sets.formatter.format_process(read.row)} {sets.formatter.format_read(read)} "
        f"{read.observation.impossibility}"
    )
    witness = Witness(
        operations=(read.row,),
        sentence=f"{sentence} {sets.formatter.format_location(read.row)}",
        minimal=True,
    )
    name, everyday = "ThinAirRead", "a read matches no state of the set"
    return (
        Verdict.VIOLATED,
        reason,
        (Anomaly(name=name, everyday=everyday, witness=witness, count=len(sets.impossible_reads)),),
    )
