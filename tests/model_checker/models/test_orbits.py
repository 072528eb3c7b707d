"""Orbit counts match TLC's, where symmetry is declared in TLA+ and detected here."""

from __future__ import annotations

import pytest

from dscheck import Model, Verdict, explore
from model_checker.models.fast_paxos import FastPaxos
from model_checker.models.multi_paxos import MultiPaxos

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("model", "orbits", "states", "levels"),
    [(FastPaxos, 25_617, 3_043_684, 22), (MultiPaxos, 343_796, 2_062_561, 28)],
)
def test_orbit_counts_match_tlc(model: type[Model], orbits: int, states: int, levels: int) -> None:
    result = explore(model(), symmetry="on")
    assert (result.verdict, result.never_enabled) == (Verdict.HOLDS, ())
    assert result.symmetry is not None
    assert (result.symmetry.visited, result.states, len(result.levels)) == (orbits, states, levels)
