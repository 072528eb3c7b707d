"""A violation is undecided if something that was left out could explain it.

An *excuse* is an option or a call that the data type lacks, such as an expiry time on a key. A *suspect* is a
part of the input that the reader did not use, such as a column. It names the keys that it may affect, or
offers another reading of the history. The history is checked again without those keys, and in those readings.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.level_result import LevelResult, undecided_if_violated
from dscheck.histories.capture.options import mark_excused
from dscheck.histories.history import SCAN, Suspect, select_rows
from dscheck.histories.values import NIL
from dscheck.specifications.versioned_kv import VersionedKeyValue

EXCUSED: Final = "the apparent violation may be due to"
Check = Callable[[Interpretation], Iterable[LevelResult]]
"""Checks a variant of the history at the same levels."""


def excuse_violations(state: Interpretation, results: list[LevelResult], check: Check) -> list[LevelResult]:
    """Keep the violations that remain without the excused keys, and under the reading of each suspect.

    The others are undecided, or get a warning if the user accepts what was left out.
    """
    is_accepted = state.recorded.account.allow_vacuous
    if is_accepted:
        state = replace(state, excuses={})
    suspects = state.recorded.suspects
    on_keys = [suspect for suspect in suspects if suspect.reading is None and suspect.keys != frozenset()]

    def recheck(variant: Interpretation) -> dict[str, LevelResult]:
        """Return the levels that are violated even without the excused keys."""
        rest = _without_excused(variant, on_keys)
        return {} if rest is None else select_violated(check(rest))

    violated = select_violated(results)
    causes: dict[str, str] = {}  # by level
    if violated and (state.excuses or on_keys):
        remaining = recheck(state)
        for level, result in violated.items():
            if level in remaining:
                violated[level] = replace(remaining[level], account=result.account)
            else:
                causes[level] = _name_cause(state, on_keys, result)
    for suspect in suspects:
        unexplained = violated.keys() - causes.keys()
        if suspect.reading is not None and unexplained:
            with suppress(DscheckError):  # that reading does not fit the data type
                other = state.decisions.apply_to(replace(suspect.reading(), hints=state.recorded.hints))
                causes |= dict.fromkeys(unexplained - recheck(other).keys(), _describe([suspect]))
    for level, cause in causes.items():
        violated[level] = excuse(violated[level], cause, is_accepted=is_accepted)
    return [violated.get(result.level, result) for result in results]


def excuse(result: LevelResult, cause: str, *, is_accepted: bool) -> LevelResult:
    """Make a violation undecided, or add a warning if the user accepts what was left out."""
    if is_accepted:
        return replace(result, warnings=(*result.warnings, f"the violation may be due to {cause}"))
    return undecided_if_violated(result, f"{EXCUSED} {cause}")


def find_excuse(results: Iterable[LevelResult]) -> str:
    """Return the first reason that `excuse` gave for these results, without the remedy; empty if none."""
    for result in results:
        if EXCUSED in result.covered:
            reason, _, _ = result.covered[result.covered.index(EXCUSED) :].partition("; ")
            return reason
    return ""


def select_violated(results: Iterable[LevelResult]) -> dict[str, LevelResult]:
    return {result.level: result for result in results if result.verdict is Verdict.VIOLATED}


def _without_excused(state: Interpretation, suspects: Sequence[Suspect]) -> Interpretation | None:
    """Return the history in which nothing happens on the excused keys; None if nothing else is left."""
    history = state.recorded
    if not (state.excuses or suspects):
        return state
    if any(suspect.keys is None for suspect in suspects):
        return None
    keys = [key for suspect in suspects for key in suspect.keys or ()]
    excused = mark_excused(history, state.excuses) | np.isin(history.key, keys)
    if history.micro is not None and not state.excuses:
        is_scan = history.micro.kind == SCAN  # it may return any key
        micro = history.micro.select(~(np.isin(history.micro.key, keys) | is_scan))
        excused = np.where(np.diff(history.micro.offsets) > 0, np.diff(micro.offsets) == 0, excused)
        state = state.change(lambda one: replace(one, micro=micro))
    elif not _has_independent_keys(state):
        return None
    return None if excused.all() else state.without(excused)


def _has_independent_keys(state: Interpretation) -> bool:
    """Return whether a correct history stays correct without the operations on some keys."""
    specification = state.decisions.specification
    if isinstance(specification, VersionedKeyValue):
        history = state.recorded
        is_on_one_key = history.calls("get", "put", "cas", "delete", "expire") & (history.key != NIL)
        return specification.versions != "consecutive" and bool(is_on_one_key.all())
    return state.decisions.is_keyed


def _name_cause(state: Interpretation, suspects: Sequence[Suspect], result: LevelResult) -> str:
    """Name what could explain a violation, preferring what touches the keys of its witnesses."""
    if not suspects:
        return next(iter(state.excuses.values())).cause
    rows = [row for anomaly in result.anomalies for row in anomaly.witness.operations]
    witnesses = select_rows(state.recorded, np.array(rows, np.int64))
    keys = set((witnesses.key if witnesses.micro is None else witnesses.micro.key).tolist())
    return _describe([one for one in suspects if one.keys is None or one.keys & keys] or suspects)


def _describe(suspects: Sequence[Suspect]) -> str:
    causes = " or ".join(dict.fromkeys(suspect.cause for suspect in suspects))
    return f"{causes}; {suspects[0].remedy}" if suspects[0].remedy else causes
