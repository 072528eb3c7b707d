"""Vanlightly's Raft: states, transitions and BFS levels match TLC's exactly."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Verdict, explore
from model_checker.models.vanlightly_raft import VanlightlyRaft

pytestmark = pytest.mark.slow


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("params", "distinct", "generated", "levels"),
    [
        ({"nodes": 2, "elections": 2}, 2_176, 3_237, 28),
        ({"nodes": 3, "elections": 1}, 37_345, 93_145, 35),
    ],
)
def test_counts_match_tlc(params: dict[str, Any], distinct: int, generated: int, levels: int) -> None:
    """TLC ran without symmetry, with one value and no restarts. It counts the initial state as generated."""
    result = explore(VanlightlyRaft(**params))
    assert (result.verdict, result.never_enabled) == (Verdict.HOLDS, ())
    assert (result.states, 1 + result.transitions, len(result.levels)) == (distinct, generated, levels)
