"""Clear a reader's doubts about ambiguous operations, by checking the other readings of its input too."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from dscheck.checker.account import Account
from dscheck.checker.consistency.judgement import Judgement
from dscheck.checker.errors import DscheckError
from dscheck.checker.verdict import Verdict
from dscheck.histories.history import History


def without_cleared_doubts(
    account: Account,
    history: History,
    judgements: Iterable[Judgement],
    check: Callable[[History], Iterable[Judgement]],
) -> Account:
    """Return the account without those doubts, if each level that holds does so under every other reading.

    Args:
        check: checks another history at the same levels.
    """
    readings, holding = history.other_readings, _holding(judgements)
    if readings is None or not holding:
        return account
    try:
        others = (replace(other, hints=history.hints) for other in readings.histories)
        if not all(holding <= _holding(check(other)) for other in others):
            return account
    except DscheckError:  # that reading does not fit the data type
        return account
    left_out = (
        replace(one, may_hide_violation=False) if one in readings.omissions else one
        for one in account.left_out
    )
    return replace(account, left_out=tuple(left_out))


def _holding(judgements: Iterable[Judgement]) -> set[str]:
    return {one.level for one in judgements if one.verdict is Verdict.HOLDS}
