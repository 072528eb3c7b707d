"""List-append histories: verdicts match the oracle, and the reported edges exist."""

from __future__ import annotations

from itertools import islice
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import LEVELS, canonicalize
from dscheck.consistency.isolation.check import check
from dscheck.consistency.levels import list_implied
from dscheck.histories.history import History
from history_checker.brute.isolation import find_satisfied_levels
from history_checker.isolation.lists import all_list_histories, generate_list_history, is_valid_edge
from history_checker.isolation.textbook import overlapping
from support.sampling import scale_count, subsample


def assert_matches_oracle(history: History) -> None:
    """Assert that all verdicts match the oracle, all edges are valid, and all cycles are closed."""
    expected = {canonicalize(name) for name in find_satisfied_levels(history)}
    results = check(history)
    by_name = {result.level: result for result in results}
    context = [history.operation(row) for row in range(len(history))]
    satisfied = {name for name, result in by_name.items() if result.verdict is Verdict.HOLDS}
    violated = {name for name, result in by_name.items() if result.verdict is Verdict.VIOLATED}
    assert satisfied <= expected, (sorted(satisfied - expected), context)
    assert not violated & expected, (sorted(violated & expected), context)
    assert satisfied | violated == set(LEVELS), (sorted(set(LEVELS) - satisfied - violated), context)
    for name in satisfied:
        assert not violated.intersection(list_implied(name)), (name, context)
    for result in results:
        assert bool(result.anomalies) == (result.verdict is Verdict.VIOLATED)
        for anomaly in result.anomalies:
            edges = anomaly.witness.edges
            if result.algorithm.startswith("dependency graph"):
                assert all(is_valid_edge(history, edge) for edge in edges), (anomaly, context)
            assert all(a.target == b.source for a, b in zip(edges, edges[1:] + edges[:1], strict=True))


@pytest.mark.sampled(3, ci=2)
@pytest.mark.parametrize(("transactions", "operations", "step"), [(2, 1, 1), (3, 1, 1), (2, 2, 2)])
def test_all_small_histories_match_the_oracle(transactions: int, operations: int, step: int) -> None:
    """At the largest size, only every second history is checked, to save time."""
    for history in subsample(islice(all_list_histories(transactions, operations), 0, None, step)):
        assert_matches_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(300), deadline=None)
@given(st.randoms(use_true_random=False))
def test_random_histories_match_the_oracle(rng: Random) -> None:
    assert_matches_oracle(generate_list_history(rng))


def test_reading_an_old_version_again_breaks_a_monotonic_view() -> None:
    """The same version is read twice, with a read from a later writer in between."""
    history = overlapping(["x+1 y+1"], ["y=[] x=[1] y=[]"])
    assert_matches_oracle(history)
    (result,) = check(history, ["monotonic-atomic-view"])
    assert result.verdict is Verdict.VIOLATED
