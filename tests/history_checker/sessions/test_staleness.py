"""Bounded staleness and consistent prefix against their definitions, on small histories."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.history import History
from history_checker.brute.sessions import holds, is_delta_atomic, is_k_atomic
from history_checker.sessions.generators import sessions, transactions
from support.sampling import scale_count

VERDICTS = {True: Verdict.HOLDS, False: Verdict.VIOLATED}
TIMES = (0, 1, 3, 8)


def list_operations(history: History) -> list[Any]:
    return [history.operation(row) for row in range(len(history))]


def assert_bounds_match_oracle(history: History, *, allow_undecided: bool = False) -> None:
    bounds = {f"bounded-staleness:k={k}": is_k_atomic(history, k) for k in (1, 2, 3)}
    if history.invoke_time is not None:
        bounds |= {f"bounded-staleness:t={t}ns": is_delta_atomic(history, t) for t in TIMES}
    for result in check(history, tuple(bounds)):
        if result.verdict is Verdict.UNDECIDED and allow_undecided:
            continue
        assert result.verdict is VERDICTS[bounds[result.level]], (result, list_operations(history))
        for anomaly in result.anomalies:
            assert anomaly.witness.operations
            assert anomaly.witness.sentence


@settings(max_examples=scale_count(120))
@given(sessions(max_operations=6, keys="x"))
def test_sequential_operations_match_the_oracle(history: History) -> None:
    assert_bounds_match_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(150))
@given(sessions(max_operations=6, keys="x", timed=True))
def test_overlapping_operations_match_the_oracle(history: History) -> None:
    assert_bounds_match_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(200))
@given(sessions(max_operations=6, keys="x", touching=True))
def test_back_to_back_operations_match_the_oracle(history: History) -> None:
    assert_bounds_match_oracle(history)


@settings(max_examples=scale_count(100))
@given(sessions(max_operations=5, keys="x", timed=True, infos=True, cas=True))
def test_indeterminate_writes_and_cas_match_the_oracle(history: History) -> None:
    assert_bounds_match_oracle(history, allow_undecided=True)


@settings(max_examples=scale_count(100))
@given(sessions(max_operations=5, keys="x", timed=True, infos=True, duplicates=True))
def test_repeated_values_never_get_a_wrong_verdict(history: History) -> None:
    assert_bounds_match_oracle(history, allow_undecided=True)


def assert_prefix_matches_oracle(history: History, *, allow_undecided: bool) -> None:
    result = check(history, ["consistent-prefix"])[0]
    if not (allow_undecided and result.verdict is Verdict.UNDECIDED):
        assert result.verdict is VERDICTS[holds(history, "consistent-prefix")], (
            result,
            list_operations(history),
        )


@settings(max_examples=scale_count(100))
@given(sessions(max_operations=6, infos=True, cas=True))
def test_prefix_of_single_operations_matches_the_oracle(history: History) -> None:
    assert_prefix_matches_oracle(history, allow_undecided=True)


@settings(max_examples=scale_count(250))
@given(transactions())
def test_prefix_of_transactions_matches_the_oracle(history: History) -> None:
    assert_prefix_matches_oracle(history, allow_undecided=True)


@pytest.mark.slow
@settings(max_examples=scale_count(100))
@given(
    st.one_of(
        sessions(max_operations=25, processes=4, timed=True),
        sessions(max_operations=15, timed=True, infos=True, cas=True),
    )
)
def test_wider_bound_holds_if_a_narrower_one_does(history: History) -> None:
    names = [f"bounded-staleness:{bound}" for bound in ("k=1", "k=2", "k=5", "t=0ns", "t=3ns", "t=9ns")]
    verdicts = [result.verdict for result in check(history, names)]
    for narrow, wide in ((0, 1), (1, 2), (3, 4), (4, 5), (0, 3)):
        assert not (verdicts[narrow] is Verdict.HOLDS and verdicts[wide] is Verdict.VIOLATED)
