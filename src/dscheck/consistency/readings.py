"""Check a history under its alternative readings, so that no guess decides a verdict.

`set(k, 1, ttl=5)` followed by `get(k) -> nil` looks like a lost write, but the key may have expired. So the
history is checked again without that read. If the violation is then gone, the verdict is undecided, and names
the question. Likewise, "holds" stands only if the stricter readings pass too.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Final

import numpy as np

from dscheck.common.account import Account, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.level_result import LevelResult, undecided_if_violated
from dscheck.histories.history import History
from dscheck.histories.values import NIL

Check = Callable[[Interpretation], Iterable[LevelResult]]
"""Checks another interpretation within the same budget. It gives no results once that is used up."""

_MAX_FOR_ALL_COMBINATIONS: Final = 4
"""More readings than this are checked one by one, and all together."""


@dataclass(frozen=True, slots=True)
class Reading:
    """An alternative to a guess. One without `doubts` may explain a violation."""

    cause: str
    remedy: str
    interpret: Callable[[Interpretation], Sequence[Interpretation]]
    """Returns what to check for this reading, with the same rows. A violation in any of it stands.

    It raises DscheckError if the reading does not fit the input.
    """
    doubts: tuple[Omission, ...] = ()
    """If there are any, the reading may show a violation instead. They remain unless it passes."""


def check_readings(
    state: Interpretation, results: list[LevelResult], readings: Sequence[Reading], check: Check
) -> tuple[Interpretation, list[LevelResult]]:
    """Keep the verdicts on which the readings agree. Return the interpretation with its remaining doubts."""
    results = _confirm_violations(state, results, [one for one in readings if not one.doubts], check)
    return _confirm_passes(state, results, [one for one in readings if one.doubts], check)


def _iter_groups(readings: Sequence[Reading]) -> Iterator[Sequence[Reading]]:
    """Yield combinations of the readings, smallest first, since two guesses may matter only together."""
    count = len(readings)
    sizes = range(1, count + 1) if count <= _MAX_FOR_ALL_COMBINATIONS else (1, count)
    for size in sizes:
        yield from combinations(readings, size)


def _check_group(
    state: Interpretation, group: Sequence[Reading], check: Check, violated: Sequence[LevelResult] = ()
) -> list[tuple[Interpretation, LevelResult]] | None:
    """Return the results under all of these readings; None if they do not fit the input.

    Args:
        violated: the results to confirm, if any. The checks end once all of them have been found again.
    """
    variants: Sequence[Interpretation] = [state]
    checked: list[tuple[Interpretation, LevelResult]] = []
    unconfirmed = {result.level for result in violated}
    try:
        for reading in group:
            variants = [other for variant in variants for other in reading.interpret(variant)]
        for variant in variants:
            results = list(violated if violated and variant is state else check(variant))
            checked += [(variant, result) for result in results]
            unconfirmed -= {result.level for result in results if result.verdict is Verdict.VIOLATED}
            if violated and not unconfirmed:
                break
    except DscheckError:
        return None
    return checked


def _confirm_violations(
    state: Interpretation, results: list[LevelResult], readings: Sequence[Reading], check: Check
) -> list[LevelResult]:
    confirmed = {result.level: result for result in results}
    standing = [result for result in results if result.verdict is Verdict.VIOLATED]
    for group in _iter_groups(readings):
        if not standing:
            break
        if (checked := _check_group(state, group, check, standing)) is None:
            continue
        remaining = {
            one.level: (other, one) for other, one in reversed(checked) if one.verdict is Verdict.VIOLATED
        }
        for result in standing:
            if result.level not in remaining:
                confirmed[result.level] = _doubt_violation(result, group, state.recorded.account)
                continue
            other, repeated = remaining[result.level]
            # a reading that leaves operations out may explain the first witnesses
            if _leaves_out_operations(other.recorded, state.recorded) or _replaces_witness(
                other.recorded, state.recorded, result
            ):
                confirmed[result.level] = _choose_witnesses(result, repeated)
        standing = [result for result in standing if result.level in remaining]
    return [confirmed[result.level] for result in results]


def _leaves_out_operations(other: History, history: History) -> bool:
    """Return whether the other history has the same keys, but fewer known outcomes, steps or orders."""
    if not np.array_equal(other.key, history.key):
        return False
    if (
        other.micro is not None
        and history.micro is not None
        and len(other.micro.key) < len(history.micro.key)
    ):
        return True
    return not (
        np.array_equal(other.outcome, history.outcome) and np.array_equal(other.process, history.process)
    )


def _replaces_witness(other: History, history: History, result: LevelResult) -> bool:
    """Return whether an anomaly consists only of results that are nil in the other history."""
    is_nil = (other.result == NIL) & (history.result != NIL)
    witnesses = (list(one.witness.operations) for one in result.anomalies)
    return bool(is_nil.any()) and any(rows and is_nil[rows].all() for rows in witnesses)


def _doubt_violation(result: LevelResult, group: Sequence[Reading], account: Account) -> LevelResult:
    """Make a violation undecided, or add a warning if the user accepts the guesses."""
    cause = " together with ".join(dict.fromkeys(one.cause for one in group))
    remedies = "".join(f"; {remedy}" for remedy in dict.fromkeys(one.remedy for one in group) if remedy)
    if account.allow_vacuous:
        return replace(result, warnings=(*result.warnings, f"the violation may be due to {cause}{remedies}"))
    question = f"the apparent violation may be due to {cause}"
    return replace(undecided_if_violated(result, question + remedies), question=question)


def _choose_witnesses(first: LevelResult, second: LevelResult) -> LevelResult:
    """Return the anomalies of the second check, each in the words of the first if that has found it too."""
    anomalies = []
    for anomaly in second.anomalies:
        rows = set(anomaly.witness.operations)
        anomalies.append(next((one for one in first.anomalies if rows <= {*one.witness.operations}), anomaly))
    return replace(first, anomalies=tuple(anomalies))


def _confirm_passes(
    state: Interpretation, results: list[LevelResult], readings: Sequence[Reading], check: Check
) -> tuple[Interpretation, list[LevelResult]]:
    passes = [result for result in results if result.verdict is Verdict.HOLDS]
    if not (passes and readings):
        return state, results
    failed: list[Reading] = []
    for group in _iter_groups(readings):
        if len(group) > 1 and failed:  # the verdict is undecided already
            break
        checked = _check_group(state, group, check)
        if not (checked and _are_passes(passes, [result for _, result in checked], state.recorded.account)):
            failed += group
    remaining = dict.fromkeys(doubt for one in failed for doubt in one.doubts)
    cleared = {doubt for one in readings for doubt in one.doubts} - remaining.keys()
    added = Account(left_out=tuple(one for one in remaining if one not in state.recorded.account.left_out))
    results = [replace(result, account=_clear(result.account, cleared) + added) for result in results]
    return state.change(lambda one: replace(one, account=_clear(one.account, cleared))), results


def _are_passes(passes: Sequence[LevelResult], others: Sequence[LevelResult], account: Account) -> bool:
    """Return whether the other results hold without new doubts, at the same levels if they have those."""
    known = {*account.doubts, *(doubt for result in passes for doubt in result.account.doubts)}
    levels = {result.level for result in passes}
    if levels <= {result.level for result in others}:
        others = [result for result in others if result.level in levels]
    return all(
        result.verdict is Verdict.HOLDS
        and (result.account.allow_vacuous or known.issuperset(result.account.doubts))
        for result in others
    )


def _clear(account: Account, doubts: Container[Omission]) -> Account:
    left_out = (replace(one, may_hide_violation=False) if one in doubts else one for one in account.left_out)
    return replace(account, left_out=tuple(left_out))
