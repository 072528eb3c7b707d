"""G0 on registers, where only a read before a write shows the order of two writes."""

from __future__ import annotations

import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation.check import check
from history_checker.isolation.textbook import overlapping


def test_transactions_that_overwrite_each_other_are_a_dirty_write() -> None:
    [result] = check(overlapping(["x1 y=20 y2"], ["y20 x=1 x10"]), ["read-uncommitted"])
    assert [anomaly.name for anomaly in result.anomalies] == ["G0"]


@pytest.mark.parametrize("third", ["x1!", "x1?", "x1 x3"])
def test_a_value_that_another_write_has_shows_no_order(third: str) -> None:
    [result] = check(overlapping(["x1 y=20 y2"], ["y20 x=1 x10"], [third]), ["read-uncommitted"])
    assert result.verdict is Verdict.HOLDS


@pytest.mark.parametrize(("second", "is_untested"), [("x2 y2", True), ("x=1 x2 y2", False), ("x2", False)])
def test_blind_writes_test_the_level_only_if_reads_are_atomic(second: str, is_untested: bool) -> None:
    [result] = check(overlapping(["x1 y1", "x=2 y=1"], [second]), ["read-uncommitted"])
    assert (result.verdict, result.vacuous) == (Verdict.HOLDS, is_untested)
