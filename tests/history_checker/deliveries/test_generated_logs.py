"""Runs of a simulated broker with planted faults. `python -m benchmarks.verify.log_verdicts` tries more."""

from __future__ import annotations

import pytest

from history_checker.deliveries.log_comparison import LEVELS, compare
from support.sampling import scale_count

pytestmark = pytest.mark.slow


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("level", LEVELS)
def test_small_runs_get_the_verdict_of_the_brute_force_check(level: str) -> None:
    results = [compare(seed, level, is_small=True) for seed in range(scale_count(1000))]
    assert [result for result in results if result.is_wrong] == []
    verdicts = [result.verdict for result in results if result.is_decidable]
    assert {"holds", "violated"} <= set(verdicts)
    assert verdicts.count("undecided") + verdicts.count("untested") <= 2 + 0.05 * len(
        verdicts
    )  # a small sample


@pytest.mark.parametrize("level", LEVELS)
def test_large_runs_violate_only_what_their_fault_can(level: str) -> None:
    results = [compare(seed, level, is_small=False) for seed in range(scale_count(200))]
    assert [result for result in results if result.is_wrong] == []
