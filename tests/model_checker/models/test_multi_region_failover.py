"""Multi-region failover loses data if the failed region never restarts."""

from __future__ import annotations

import pytest

from dscheck import explore
from dscheck.models.replication.multi_region_failover import MultiRegionFailover

pytestmark = pytest.mark.slow


def test_unreplicated_write_is_lost_if_the_region_never_restarts() -> None:
    result = explore(MultiRegionFailover(restarts=0))
    assert result.finding is not None
    assert result.finding.name == "nothing_is_lost"
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == ["write(east1)", "crash(east1)"]
