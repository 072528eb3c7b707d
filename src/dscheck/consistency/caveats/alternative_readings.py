"""Resolution of ambiguous input: a doubt is cleared if every alternative reading gives the same verdict."""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import replace

from dscheck.common.account import Account, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.caveats.excuses import Check
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.level_result import LevelResult


def clear_doubts(
    account: Account, state: Interpretation, results: list[LevelResult], check: Check
) -> tuple[Account, list[LevelResult]]:
    """Clear the doubts about ambiguous input, if each level that holds does so under every other reading."""
    readings, hints = state.recorded.other_readings, state.recorded.hints
    holding = {result.level for result in results if result.verdict is Verdict.HOLDS}
    if readings is None or not holding:
        return account, results
    try:
        others = (state.decisions.apply_to(replace(other, hints=hints)) for other in readings.histories)
        if not all(holding <= _select_holding_levels(check(other)) for other in others):
            return account, results
    except DscheckError:  # that reading does not fit the data type
        return account, results
    cleared = [
        replace(result, account=mark_harmless(result.account, readings.omissions)) for result in results
    ]
    return mark_harmless(account, readings.omissions), cleared


def mark_harmless(account: Account, omissions: Container[Omission]) -> Account:
    """Return the account in which these omissions hide no violation."""
    left_out = (
        replace(omission, may_hide_violation=False) if omission in omissions else omission
        for omission in account.left_out
    )
    return replace(account, left_out=tuple(left_out))


def _select_holding_levels(results: Iterable[LevelResult]) -> set[str]:
    return {
        result.level for result in results if result.verdict is Verdict.HOLDS and not result.account.doubts
    }
