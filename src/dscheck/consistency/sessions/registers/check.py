"""Check the weak consistency levels of registers: session guarantees, causality, staleness and convergence.

    check(history, ["monotonic-reads", "bounded-staleness:k=2", "cosmos-session"])

The cheapest algorithms run first, and all share one `PossibleWorlds`.
"""

from collections.abc import Sequence
from typing import Final

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions import bounds
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.definitions.session_levels import (
    CAUSAL_LEVELS,
    COSMOS,
    DEFAULT_LEVELS,
    GUARANTEES,
    LEVELS,
    STALENESS_LEVELS,
)
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    TIME_LIMIT_REASON,
    LevelResult,
    describe_abort,
    mark_unchecked,
    merge_accounts,
)
from dscheck.consistency.levels import IMPLICATIONS
from dscheck.consistency.sessions import by_linearizability
from dscheck.consistency.sessions.registers import (
    bounded_staleness,
    causal_consistency,
    consistent_prefix,
    convergence,
    guarantees,
    presets,
)
from dscheck.consistency.sessions.registers.presets import expand_preset
from dscheck.consistency.sessions.registers.tied_times import check_with_tied_times
from dscheck.consistency.sessions.registers.uncertain_reads import PossibleWorlds
from dscheck.consistency.sessions.registers.world_checks import Checker, check_in_worlds
from dscheck.histories.history import History

_CHEAP_FIRST: Final = (
    *GUARANTEES,
    *STALENESS_LEVELS,
    *reversed(CAUSAL_LEVELS),
    *COSMOS,
)


def check(
    history: History, levels: Sequence[str] | None = None, limits: Limits | None = None
) -> list[LevelResult]:
    """Check the given levels, or else DEFAULT_LEVELS, and return their results in the same order.

    Levels that a limit or Ctrl-C leaves unchecked are undecided, with the reason.

    Raises:
        DscheckError: A level is unknown, or the history is not of registers.
    """
    budget = Budget(limits or Limits())
    names = DEFAULT_LEVELS if levels is None else levels
    requested = [bounds.parse(name) for name in names]
    needed = dict.fromkeys(part for level in requested for part in _list_required_checks(level))
    checkers = {level: _select_checker(level) for level in needed}
    worlds: PossibleWorlds | None = None
    abort_reason = ""
    results: dict[BoundedLevel, LevelResult] = {}
    for level in sorted(needed, key=lambda level: _CHEAP_FIRST.index(level.name)):
        remaining = budget.remaining()
        if remaining.seconds == 0.0:
            abort_reason = abort_reason or TIME_LIMIT_REASON
        if not abort_reason:
            try:
                worlds = worlds or PossibleWorlds.from_history(history)
                check_level = check_with_tied_times if "bounded-staleness" in level.name else check_in_worlds
                results[level] = check_level(worlds, level, checkers[level], remaining)
                continue
            except ABORT_EXCEPTIONS as error:
                abort_reason = describe_abort(error)
        results[level] = mark_unchecked(str(level), abort_reason, algorithm=checkers[level].algorithm)
    if not abort_reason:
        results = by_linearizability.decide_remaining(results, history, IMPLICATIONS, budget.remaining())
    return [
        _combine_preset_results(level, [results[part] for part in expand_preset(level)], results.get(level))
        if level.name in COSMOS
        else results[level]
        for level in requested
    ]


def _list_required_checks(level: BoundedLevel) -> tuple[BoundedLevel, ...]:
    """Return the checks that a level needs. A preset's levels are checked alone, and then together."""
    if level.name not in COSMOS:
        return (level,)
    components = expand_preset(level)
    return components if len(components) == 1 else (*components, level)


def _select_checker(level: BoundedLevel) -> Checker:
    name = level.name
    takes_bounds = name in ("bounded-staleness", "cosmos-bounded-staleness", "eventual")
    if name not in LEVELS:
        raise DscheckError(f"unknown consistency level: {name}. Supported levels: {', '.join(LEVELS)}")
    if (level.versions is not None or level.time is not None) and not takes_bounds:
        raise DscheckError(f"{name} takes no bounds: {level}")
    if name in GUARANTEES:
        return Checker(guarantees.ALGORITHM, guarantees.check_level, forbids_thin_air=False)
    if name in CAUSAL_LEVELS:
        return Checker(causal_consistency.ALGORITHMS[name], causal_consistency.check_level)
    if name == "bounded-staleness":
        return Checker(bounded_staleness.ALGORITHM, bounded_staleness.check_level)
    if name == "consistent-prefix":
        return Checker(consistent_prefix.ALGORITHM, consistent_prefix.check_level)
    if name in COSMOS:
        return Checker(presets.ALGORITHM, presets.check_level)
    return Checker(convergence.ALGORITHM, convergence.check_level)


def _combine_preset_results(
    preset: BoundedLevel, part_results: list[LevelResult], joint: LevelResult | None
) -> LevelResult:
    """Combine results: a preset holds if its parts hold, both separately and in one execution (`joint`)."""
    results = part_results if joint is None else [*part_results, joint]
    verdicts = {result.verdict for result in results}
    if Verdict.VIOLATED in verdicts:
        verdict = Verdict.VIOLATED
    else:
        verdict = Verdict.UNDECIDED if Verdict.UNDECIDED in verdicts else Verdict.HOLDS
    summaries = [f"{result.level}: {result.verdict}" for result in part_results]
    if joint:
        summaries.append(f"together: {joint.verdict}")
    representative = next(
        (result for result in results if result.verdict is Verdict.UNDECIDED), part_results[0]
    )
    anomalies = tuple(anomaly for result in part_results for anomaly in result.anomalies)
    is_vacuous = all(result.vacuous for result in part_results)
    return LevelResult(
        level=str(preset),
        verdict=verdict,
        covered="; ".join([*summaries, representative.covered]),
        size="; ".join([*summaries, representative.size]),
        remarks=representative.remarks,
        algorithm="; ".join(dict.fromkeys(result.algorithm for result in results)),
        anomalies=anomalies or (joint.anomalies if joint else ()),
        account=Account() if verdict is Verdict.VIOLATED else merge_accounts(Account(), results),
        vacuous=is_vacuous,
        untested_reason=part_results[0].untested_reason if is_vacuous else "",
        interrupted=any(result.interrupted for result in results),
        measures={name: value for result in part_results for name, value in result.measures.items()},
        seconds=sum(result.seconds for result in results),
    )
