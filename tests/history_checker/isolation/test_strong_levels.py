"""The levels that need a search over version orders, against the oracle."""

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

LEVELS = [name for name in NAMES if name.endswith(unordered.SEARCHED)]


def assert_matches_oracle(history: History) -> None:
    """Assert that all verdicts match the oracle, and that witnesses are minimal closed cycles."""
    expected = find_satisfied_levels(history)
    results = unordered.check_levels(history, LEVELS)
    actual = {result.level for result in results if result.verdict is Verdict.HOLDS}
    assert actual == expected & set(LEVELS), [history.operation(row) for row in range(len(history))]
    for result in results:
        assert bool(result.anomalies) == (result.verdict is Verdict.VIOLATED)
        for anomaly in result.anomalies:
            edges = anomaly.witness.edges
            assert anomaly.witness.minimal
            assert all(a.target == b.source for a, b in zip(edges, edges[1:] + edges[:1], strict=True))


@pytest.mark.sampled(2, ci=3)
@pytest.mark.parametrize(
    ("transactions", "operations"), [(2, 1), (3, 1), pytest.param(2, 2, marks=pytest.mark.slow)]
)
def test_all_small_histories_match_the_oracle(transactions: int, operations: int) -> None:
    for history in subsample(all_histories(transactions, operations)):
        assert_matches_oracle(history)


@pytest.mark.slow
@settings(max_examples=scale_count(300), deadline=None)
@given(st.randoms(use_true_random=False))
def test_random_histories_match_the_oracle(rng: Random) -> None:
    assert_matches_oracle(generate_history(rng, keys=3, operations=4))


@pytest.mark.parametrize(
    ("history", "level", "name"),
    [
        (overlapping(["x= x1"], ["x= x2"]), "snapshot-isolation", "lost update"),
        (overlapping(["x= y= x1"], ["x= y= y1"]), "serializable", "G2-item"),
        (overlapping(["x1"], ["y1"], ["x=1 y="], ["x= y=1"]), "snapshot-isolation", "G-nonadjacent"),
        (overlapping(["x1 y1"], ["x=1 y="]), "serializable", "G-single"),
    ],
)
def test_anomalies_have_the_names_of_the_literature(history: History, level: str, name: str) -> None:
    (result,) = unordered.check_levels(history, [level])
    assert [anomaly.name for anomaly in result.anomalies] == [name]


def test_exhausted_memory_leaves_the_level_undecided() -> None:
    history = generate_history(Random(1), transactions=5, outcomes=False)
    (result,) = unordered.check_levels(history, ["serializable"], Limits(memory=1))
    assert result.verdict is Verdict.UNDECIDED
