"""Histories with edge cases, of every data type: verdicts match the oracle, and anomalies fit the levels."""

from __future__ import annotations

from random import Random

import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import (
    Order,
    canonicalize,
    find_violated_levels,
    get_level_name,
)
from dscheck.consistency.isolation.check import check
from dscheck.consistency.levels import list_implied
from history_checker.brute.isolation import find_satisfied_levels
from history_checker.isolation.edge_cases import KINDS, generate_edge_case_history
from support.sampling import scale_count

PARTLY_FORBIDDEN = {
    "read-uncommitted": {"no commit order"},
    "monotonic-atomic-view": {"G-single", "non-repeatable read"},
    "causal": {"G-single-predicate"},
    "prefix": {"G-nonadjacent", "G-nonadjacent-predicate"},
}
"""These levels and all stronger ones forbid only some forms of these anomalies, and report only those."""


def split_order_suffix(name: str) -> tuple[str, Order]:
    """Return an anomaly's name without its order suffix, and the order."""
    for suffix, order in (("-session", Order.SESSION), ("-realtime", Order.REAL_TIME)):
        if name.endswith(suffix):
            return name.removesuffix(suffix), order
    return name, Order.NONE


@pytest.mark.sampled(4)
@pytest.mark.parametrize("kind", KINDS)
def test_verdicts_match_the_oracle_and_anomalies_fit_the_levels(kind: str) -> None:
    decided = checked = 0
    for seed in range(scale_count(150)):
        history = generate_edge_case_history(Random(seed), kind)
        context = (seed, history.hints, [history.operation(row) for row in range(len(history))])
        expected = {canonicalize(name) for name in find_satisfied_levels(history)}
        results = check(history)
        satisfied = {result.level for result in results if result.verdict is Verdict.HOLDS}
        violated = {result.level for result in results if result.verdict is Verdict.VIOLATED}
        assert satisfied <= expected, (sorted(satisfied - expected), context)
        assert not violated & expected, (sorted(violated & expected), context)
        decided, checked = decided + len(satisfied | violated), checked + len(results)
        for result in results:
            implied = {result.level, *list_implied(result.level)}
            for anomaly in result.anomalies:
                name, order = split_order_suffix(anomaly.name)
                forbidding = find_violated_levels(anomaly.name, anomaly.everyday)
                assert not forbidding & expected, (anomaly.name, sorted(forbidding & expected), context)
                partly_forbidding = {
                    get_level_name(base, order) for base, names in PARTLY_FORBIDDEN.items() if name in names
                }
                assert (forbidding | partly_forbidding) & implied, (result.level, anomaly, context)
    assert decided > 0.8 * checked
