"""Read repair: the quorum sizes under which the replicas behave like a single copy."""

from __future__ import annotations

from itertools import product

import pytest

from dscheck import Verdict, explore
from dscheck.models.replication.read_repair import ReadRepair

pytestmark = pytest.mark.slow


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("replicas", [3, 4])
def test_read_quorum_must_intersect_every_read_and_write_quorum(replicas: int) -> None:
    for writes, reads in product(range(1, replicas + 1), repeat=2):
        model = ReadRepair(replicas=replicas, write_quorum=writes, read_quorum=reads)
        overlap = writes + reads > replicas and reads + reads > replicas
        verdict = explore(model, properties=["linearizability"]).verdict
        assert verdict is (Verdict.HOLDS if overlap else Verdict.VIOLATED), (writes, reads)
