"""Check a history under its alternative readings, so that no guess decides a verdict.

There are two kinds of readings:

* A lenient one may explain a violation. `set(k, 1, ttl=5)` followed by `get(k) -> nil` looks like a lost
  write, but the key may have expired. So the history is checked again without that read. If the violation is
  then gone, the verdict is undecided, and names the question.
* A strict one may reveal a violation. A conditional write with an unknown error is taken for a timeout, but
  the store may have refused it wrongly. That is a doubt, which is cleared if the history also passes with the
  write as a refusal.
"""

from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain, combinations
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Doubt, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.level_result import LevelResult, undecided_if_violated, with_detail
from dscheck.histories.history import MISSING_PARTS, History
from dscheck.histories.values import NIL

Check = Callable[[Interpretation], Iterable[LevelResult]]
"""Checks another interpretation of the history. It gives no results once the time limit is used up."""

_MAX_FOR_ALL_COMBINATIONS: Final = 4
"""More readings than this are checked one by one, and all together."""


@dataclass(frozen=True, slots=True)
class AlternativeReading:
    """An alternative to a guess: a strict one if it has `doubts`, and otherwise a lenient one."""

    cause: str
    """What is ambiguous. It completes "the apparent violation may be due to ..."."""
    remedy: str
    """How the user can settle the question, such as with an option."""
    interpret: Callable[[Interpretation], Sequence[Interpretation]]
    """Turns an interpretation into the variants to check for this reading. Operations keep their rows.

    Usually there is one variant. A violation stands if any variant has it. So a lenient reading that
    returns no variant explains every violation, and a strict one keeps its doubts. The function raises
    DscheckError if the reading does not fit the input.
    """
    doubts: tuple[Omission, ...] = ()
    """What the guess may hide. These doubts are cleared if the history passes under this reading."""
    name: str = field(default="", kw_only=True)
    """For a lenient one: what `--accept` takes to rule it out, so that a violation stands."""


def check_readings(
    interpretation: Interpretation,
    results: list[LevelResult],
    readings: Sequence[AlternativeReading],
    check: Check,
) -> tuple[Interpretation, list[LevelResult]]:
    """Keep the verdicts on which the readings agree. Return the interpretation with its remaining doubts."""
    lenient = [reading for reading in readings if not reading.doubts]
    strict = [reading for reading in readings if reading.doubts]
    results = _confirm_violations(interpretation, results, lenient, check)
    return _confirm_passes(interpretation, results, strict, check)


def _iter_groups(readings: Sequence[AlternativeReading]) -> Iterator[Sequence[AlternativeReading]]:
    """Yield combinations of the readings, smallest first, since two guesses may matter only together."""
    count = len(readings)
    sizes = range(1, count + 1) if count <= _MAX_FOR_ALL_COMBINATIONS else (1, count)
    for size in sizes:
        yield from combinations(readings, size)


def _check_group(
    interpretation: Interpretation,
    group: Sequence[AlternativeReading],
    check: Check,
    violated: Sequence[LevelResult] = (),
) -> list[tuple[Interpretation, LevelResult]] | None:
    """Check the history under all of these readings at once; return None if they do not fit the input.

    Each reading is applied to every variant of the one before it. The list has each resulting variant with
    each of its results.

    Args:
        violated: the results to confirm, if any. The checks end once all of them have been found again.
    """
    variants: Sequence[Interpretation] = [interpretation]
    checked: list[tuple[Interpretation, LevelResult]] = []
    unconfirmed = {result.level for result in violated}
    try:
        for reading in group:
            variants = [other for variant in variants for other in reading.interpret(variant)]
        for variant in variants:
            is_unchanged = variant is interpretation  # then its violations are known
            results = list(violated if violated and is_unchanged else check(variant))
            checked += [(variant, result) for result in results]
            unconfirmed -= {result.level for result in results if result.verdict is Verdict.VIOLATED}
            if violated and not unconfirmed:
                break
    except DscheckError:
        return None
    return checked


def _confirm_violations(
    interpretation: Interpretation,
    results: list[LevelResult],
    readings: Sequence[AlternativeReading],
    check: Check,
) -> list[LevelResult]:
    """Make each violation undecided that some combination of these lenient readings explains.

    A violation that remains may still need other witnesses. Suppose that the first check reports a lost write
    of k, which an expiry would explain, and that the second check finds a stale read of j. The level is
    violated under both readings, but only the stale read is certain, so the report must show that.
    """
    confirmed = {result.level: result for result in results}
    standing = [result for result in results if result.verdict is Verdict.VIOLATED]
    account = interpretation.recorded.account
    # The readings that the user has ruled out come last, since they only add a remark to the violation.
    still_open = [reading for reading in readings if not account.accepts(reading.name)]
    ruled_out = (group for group in _iter_groups(readings) if any(account.accepts(one.name) for one in group))
    for group in chain(_iter_groups(still_open), ruled_out):
        if not standing:
            break
        if (checked := _check_group(interpretation, group, check, standing)) is None:
            continue
        remaining: dict[str, tuple[Interpretation, LevelResult]] = {}  # by level, its first violation
        for variant, repeated in checked:
            if repeated.verdict is Verdict.VIOLATED:
                remaining.setdefault(repeated.level, (variant, repeated))
        for result in standing:
            if result.level not in remaining:
                confirmed[result.level] = _question_violation(confirmed[result.level], group, account)
                continue
            # The level is violated in any case, but the reading may explain the witnesses found at first.
            variant, repeated = remaining[result.level]
            changed, original = variant.recorded, interpretation.recorded
            if _leaves_out_operations(changed, original) or _replaces_witness(changed, original, result):
                confirmed[result.level] = _choose_witnesses(
                    result, repeated, (changed.result == NIL) & (original.result != NIL)
                )
        standing = [result for result in standing if result.level in remaining]
    return [confirmed[result.level] for result in results]


def _leaves_out_operations(other: History, history: History) -> bool:
    """Return whether a reading, which gave `other`, has weakened operations that a witness may rely on."""
    if not np.array_equal(other.key, history.key):
        return False
    if any(other.hints.get(hint) != history.hints.get(hint) for hint in MISSING_PARTS):
        return True
    if other.micro and history.micro and not np.array_equal(other.micro.value, history.micro.value):
        return True
    has_same_outcomes = np.array_equal(other.outcome, history.outcome)
    return not (has_same_outcomes and np.array_equal(other.process, history.process))


def _replaces_witness(other: History, history: History, result: LevelResult) -> bool:
    """Return whether a reading, which gave `other`, has replaced every result of some witness by nil."""
    is_nil = (other.result == NIL) & (history.result != NIL)
    witnesses = (list(anomaly.witness.operations) for anomaly in result.anomalies)
    return bool(is_nil.any()) and any(rows and is_nil[rows].all() for rows in witnesses)


def _question_violation(
    result: LevelResult, group: Sequence[AlternativeReading], account: Account
) -> LevelResult:
    cause = " together with ".join(dict.fromkeys(reading.cause for reading in group))
    remedies = list(dict.fromkeys(reading.remedy for reading in group if reading.remedy))
    if accepted := [reading.name for reading in group if account.accepts(reading.name)]:
        doubt = Doubt(f"the violation may be due to {cause}", "; ".join(remedies), name=accepted[0])
        return replace(result, account=result.account + Account(untested=(doubt,)))
    # Only the whole group explains the violation, so it is enough to rule out one of its readings.
    remedies.append(f"to accept the violation anyway, use {format_option('accept', group[0].name)}")
    question, remedy = f"the apparent violation may be due to {cause}", "; ".join(remedies)
    return replace(
        undecided_if_violated(result, f"{question}; {remedy}"), question=question, question_remedy=remedy
    )


def _choose_witnesses(
    first: LevelResult, second: LevelResult, is_replaced: npt.NDArray[np.bool_]
) -> LevelResult:
    """Return the anomalies of the second check, each in the words of the first if that has found it too."""
    anomalies = []
    for anomaly in second.anomalies:
        rows = set(anomaly.witness.operations)
        similar = (earlier for earlier in first.anomalies if earlier.name == anomaly.name)
        containing = (earlier for earlier in similar if rows <= set(earlier.witness.operations))
        note = "a result that may mean no value is taken for nil here; the level is violated either way"
        anomalies.append(
            next(containing, with_detail(anomaly, note) if is_replaced[list(rows)].any() else anomaly)
        )
    return replace(first, anomalies=tuple(anomalies))


def _confirm_passes(
    interpretation: Interpretation,
    results: list[LevelResult],
    readings: Sequence[AlternativeReading],
    check: Check,
) -> tuple[Interpretation, list[LevelResult]]:
    """Clear the doubts of the strict readings under which the levels still hold, and keep the others."""
    passes = [result for result in results if result.verdict is Verdict.HOLDS]
    if not (passes and readings):
        return interpretation, results
    account = interpretation.recorded.account
    failed: list[AlternativeReading] = []
    for group in _iter_groups(readings):
        if len(group) > 1 and failed:  # the verdict is undecided already
            break
        checked = _check_group(interpretation, group, check)
        # A reading that does not fit, or that there was no time to check, keeps its doubts too.
        if not (checked and _are_passes(passes, [result for _, result in checked], account)):
            failed += group
    remaining = dict.fromkeys(doubt for reading in failed for doubt in reading.doubts)
    cleared = {doubt for reading in readings for doubt in reading.doubts} - remaining.keys()
    # A doubt that arose while the file was read is in the history's account already. One that arose later,
    # in the checker, is so far only in its reading, and must be added to the results.
    added = Account(left_out=tuple(doubt for doubt in remaining if doubt not in account.left_out))
    results = [replace(result, account=_clear(result.account, cleared) + added) for result in results]

    def clear_doubts(history: History) -> History:
        return replace(history, account=_clear(history.account, cleared))

    return interpretation.change(clear_doubts), results


def _are_passes(passes: Sequence[LevelResult], others: Sequence[LevelResult], account: Account) -> bool:
    """Return whether the results `others` all hold, and have no doubts beyond the known ones.

    `passes` are the results of the first check that hold, and `others` those under a strict reading. A level
    that did not hold in the first check has no pass to confirm, so it is ignored in `others`. But if `others`
    lacks a level of `passes`, the two cannot be matched by level, and all of `others` must hold.
    """
    known = {*account.doubts, *(doubt for result in passes for doubt in result.account.doubts)}
    levels = {result.level for result in passes}
    if levels <= {result.level for result in others}:
        others = [result for result in others if result.level in levels]
    return all(
        result.verdict is Verdict.HOLDS and known.issuperset(result.account.open_doubts) for result in others
    )


def _clear(account: Account, doubts: Container[Omission]) -> Account:
    """Keep these omissions in the account, but not as ones that may hide a violation."""
    left_out = (
        replace(omission, may_hide_violation=False) if omission in doubts else omission
        for omission in account.left_out
    )
    return replace(account, left_out=tuple(left_out))
