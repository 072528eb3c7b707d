"""The levels up to causal consistency, against the oracle."""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation.registers import unordered
from dscheck.histories.history import History
from history_checker.brute.isolation import NAMES, find_satisfied_levels
from history_checker.isolation.generators import all_histories, generate_history
from history_checker.isolation.textbook import overlapping
from support.sampling import scale_count, subsample

LEVELS = [name for name in NAMES if name.endswith(unordered.NEAR_LINEAR) and "uncommitted" not in name]
"""G0 is found in the dependency graph, which these tests leave out."""


def assert_matches_oracle(history: History) -> None:
    """Assert that all verdicts match the oracle, and that witnesses are closed cycles."""
    expected = find_satisfied_levels(history)
    results = unordered.check_levels(history, LEVELS)
    actual = {result.level for result in results if result.verdict is Verdict.HOLDS}
    assert actual == expected & set(LEVELS), [history.operation(row) for row in range(len(history))]
    for result in results:
        assert bool(result.anomalies) == (result.verdict is Verdict.VIOLATED)
        for anomaly in result.anomalies:
            edges = anomaly.witness.edges
            assert all(a.target == b.source for a, b in zip(edges, edges[1:] + edges[:1], strict=True))


@pytest.mark.sampled(3, ci=4)
@pytest.mark.parametrize(("transactions", "operations"), [(2, 1), (3, 1), (2, 2)])
def test_all_small_histories_match_the_oracle(transactions: int, operations: int) -> None:
    for history in subsample(all_histories(transactions, operations)):
        assert_matches_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(300), deadline=None)
@given(st.randoms(use_true_random=False))
def test_random_histories_match_the_oracle(rng: Random) -> None:
    assert_matches_oracle(generate_history(rng))


def test_violation_is_reported_wherever_the_limit_strikes() -> None:
    """The limit is polled only periodically, so a larger history hits it earlier in the check."""
    witnesses = []
    for others in range(0, 100, 10):
        history = overlapping(["x1 y1"], ["x=1 y="], *[["z="]] * others)
        [result] = unordered.check_levels(history, ["read-atomic"], Limits(memory=1))
        witnesses += [anomaly.witness for anomaly in result.anomalies]
    assert witnesses[0].edges
    assert (
        witnesses[-1].sentence == "process 0 (line 1) and the initial state form a cycle in the commit order."
    )
    assert witnesses[-1].details == ("The check stopped before it could explain the cycle.",)
