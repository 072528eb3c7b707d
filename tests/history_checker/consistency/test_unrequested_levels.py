"""Once a violation has settled the verdict, the levels that were not requested get little work."""

from __future__ import annotations

import pytest

from dscheck import Verdict, verify
from dscheck.consistency import checks
from dscheck.consistency.isolation import search_budget

STALE = [("a", "write", 1, None), ("b", "read", None, None), ("b", "read", None, 1)]
STALE_TRANSACTIONS = [
    {"process": process, "txn": [step], "call": 2 * row, "return": 2 * row + 1}
    for row, (process, step) in enumerate(
        [("a", ["w", "x", 1]), ("b", ["r", "x", None]), ("c", ["w", "x", 2]), ("d", ["w", "x", 3])]
    )
]


def test_session_levels_of_a_long_history_are_checked_only_on_request(monkeypatch):
    assert verify(STALE).level_result("monotonic-reads").verdict is Verdict.HOLDS
    monkeypatch.setattr(checks, "_MAX_UNREQUESTED_OPERATIONS", 2)
    result = verify(STALE)
    assert result.verdict is Verdict.VIOLATED
    assert "only if you request it" in result.level_result("monotonic-reads").covered
    assert verify(STALE, consistency=["monotonic-reads"])


@pytest.mark.parametrize("initial", [None, "unknown"])
def test_session_levels_that_run_out_of_work_leave_the_violation(monkeypatch, initial):
    monkeypatch.setattr(checks, "UNREQUESTED_SECONDS", 0)
    history = [("a", "write", 2, None), *STALE[:1], ("b", "read", None, 2), STALE[2]]
    result = verify(history, initial=initial)
    assert result.verdict is Verdict.VIOLATED
    assert result.level_result("causal-consistency").verdict is Verdict.UNDECIDED


def test_searches_that_run_out_of_work_leave_the_levels_that_need_none(monkeypatch):
    assert verify(STALE_TRANSACTIONS).level_result("serializable").verdict is Verdict.HOLDS
    monkeypatch.setattr(search_budget, "UNREQUESTED_SECONDS", 0)
    result = verify(STALE_TRANSACTIONS)
    assert "request it" in result.level_result("serializable").covered
    assert result.level_result("read-atomic").verdict is Verdict.HOLDS
    assert verify(STALE_TRANSACTIONS, consistency=["strict-serializable", "serializable"]).strongest_satisfied
