"""`isolation.check` on registers: verdicts match the oracle, with or without a version order."""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import canonicalize
from dscheck.consistency.isolation.check import check
from dscheck.histories.history import History
from history_checker.brute.isolation import find_satisfied_levels
from history_checker.isolation.generators import all_histories, generate_history
from support.sampling import scale_count, subsample


def assert_matches_oracle(history: History) -> None:
    expected = {canonicalize(name) for name in find_satisfied_levels(history)}
    results = check(history)
    context = [history.operation(row) for row in range(len(history))]
    satisfied = {result.level for result in results if result.verdict is Verdict.HOLDS}
    violated = {result.level for result in results if result.verdict is Verdict.VIOLATED}
    assert satisfied <= expected, (sorted(satisfied - expected), context)
    assert not violated & expected, (sorted(violated & expected), context)
    assert satisfied | violated == {result.level for result in results}, context
    for result in results:
        assert bool(result.anomalies) == (result.verdict is Verdict.VIOLATED)


@pytest.mark.sampled(3, ci=2)
@pytest.mark.parametrize(("transactions", "operations"), [(2, 1), (3, 1), (2, 2)])
def test_all_small_histories_match_the_oracle(transactions: int, operations: int) -> None:
    for history in subsample(all_histories(transactions, operations)):
        assert_matches_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(200), deadline=None)
@given(st.randoms(use_true_random=False))
def test_random_histories_match_the_oracle(rng: Random) -> None:
    assert_matches_oracle(generate_history(rng))
