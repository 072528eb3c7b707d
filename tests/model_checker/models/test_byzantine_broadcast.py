"""The resilience bound of Byzantine broadcast."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.consensus.byzantine_broadcast import ByzantineBroadcast

pytestmark = pytest.mark.slow


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("traitors", [1, 2])
def test_needs_more_than_three_times_as_many_processes_as_traitors(traitors: int) -> None:
    for processes in range(3 * traitors, 3 * traitors + 2):
        verdict = explore(ByzantineBroadcast(processes=processes, traitors=traitors)).verdict
        assert verdict is (Verdict.HOLDS if processes > 3 * traitors else Verdict.VIOLATED), processes
