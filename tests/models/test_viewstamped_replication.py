"""Forgetting the view does harm only after two crashes, and a view on disk stands them."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.replication.viewstamped_replication import ViewstampedReplication, WritesNothing


@pytest.mark.slow
def test_two_replicas_crash_one_after_the_other() -> None:
    assert explore(ViewstampedReplication(crashes=2)).verdict is Verdict.HOLDS
    assert explore(WritesNothing(crashes=2)).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_one_crash_is_not_enough() -> None:
    assert explore(WritesNothing(crashes=1)).verdict is Verdict.HOLDS
