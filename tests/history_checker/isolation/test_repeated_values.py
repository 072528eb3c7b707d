"""Values that several transactions wrote to one key: every verdict matches the oracle."""

from __future__ import annotations

from itertools import islice
from random import Random

import pytest

from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import canonicalize, find_violated_levels
from dscheck.consistency.isolation.check import check
from dscheck.consistency.isolation.registers import unordered
from dscheck.histories.history import History
from history_checker.brute.isolation import NAMES, find_satisfied_levels
from history_checker.isolation.generators import (
    all_two_value_histories,
    generate_history,
    generate_two_value_history,
)
from history_checker.isolation.textbook import one_by_one, overlapping
from support.sampling import scale_count, subsample


def assert_matches_oracle(history: History) -> None:
    """Assert that all verdicts match the oracle, and that no anomaly refutes a level that holds."""
    expected = {canonicalize(name) for name in find_satisfied_levels(history)}
    context = [history.hints, *(history.operation(row) for row in range(len(history)))]
    for result in check(history):
        expected_verdict = Verdict.HOLDS if result.level in expected else Verdict.VIOLATED
        assert result.verdict is expected_verdict, (result, context)
        for anomaly in result.anomalies:
            assert not find_violated_levels(anomaly.name, anomaly.everyday) & expected, (anomaly, context)


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    ("transactions", "operations", "keys", "step"),
    [(2, 1, "xy", 1), (3, 1, "xy", 1), (4, 1, "x", 1), (2, 2, "x", 1), (2, 2, "xy", 7)],
)
def test_all_small_two_value_histories_match_the_oracle(
    transactions: int, operations: int, keys: str, step: int
) -> None:
    for history in subsample(islice(all_two_value_histories(transactions, operations, keys), 0, None, step)):
        assert_matches_oracle(history)


@pytest.mark.exhaustive
def test_random_two_value_histories_match_the_oracle() -> None:
    for seed in range(scale_count(2000)):
        assert_matches_oracle(generate_two_value_history(Random(seed)))


@pytest.mark.exhaustive
def test_search_matches_the_oracle_without_the_serial_order_shortcut() -> None:
    for seed in range(scale_count(1000)):
        history = generate_two_value_history(Random(seed))
        expected = find_satisfied_levels(history)
        for result in unordered.check_levels(
            history, [name for name in NAMES if "read-uncommitted" not in name]
        ):
            expected_verdict = Verdict.HOLDS if result.level in expected else Verdict.VIOLATED
            assert result.verdict is expected_verdict, (seed, result)


@pytest.mark.slow
def test_random_histories_with_some_repeated_values_match_the_oracle() -> None:
    for seed in range(scale_count(700)):
        assert_matches_oracle(generate_history(Random(seed), duplicates=True))


def test_many_writers_and_readers_of_one_value_hold() -> None:
    history = one_by_one(*[(index, "x1") for index in range(9)], *[(index, "x=1") for index in range(9)])
    assert {result.verdict for result in check(history)} == {Verdict.HOLDS}


def test_lost_update_is_found_for_either_writer() -> None:
    verdicts = {result.level: result.verdict for result in check(overlapping(["x= x1"], ["x= x1"], ["x=1"]))}
    assert verdicts["snapshot-isolation"] is Verdict.VIOLATED
    assert verdicts["prefix"] is Verdict.HOLDS


@pytest.mark.parametrize("level", ["serializable", "causal"])
def test_aborted_search_reports_the_ambiguous_reads(level: str) -> None:
    history = overlapping(*[["x1"]] * 9, *[["x=1"]] * 9)
    [result] = unordered.check_levels(history, [level], Limits(memory=1))
    assert result.verdict is Verdict.UNDECIDED
    assert "9 reads of key x returned values that several transactions wrote" in result.covered


def test_non_repeatable_read_needs_no_case_for_each_writer() -> None:
    [result] = check(overlapping(*[["x1?"], ["x2?"]] * 3, ["x=1 y= x=2"]), ["snapshot-isolation"])
    assert [(one.name, one.witness.operations) for one in result.anomalies] == [("non-repeatable read", (6,))]
