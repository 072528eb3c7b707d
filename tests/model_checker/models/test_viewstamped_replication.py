"""Viewstamped Replication: forgetting the view is unsafe after two crashes, and a durable view is safe."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.replication.viewstamped_replication import ViewstampedReplication, VolatileViewNumber


@pytest.mark.exhaustive
def test_two_crashes_require_a_durable_view() -> None:
    assert explore(ViewstampedReplication(crashes=2)).verdict is Verdict.HOLDS
    assert explore(VolatileViewNumber(crashes=2)).verdict is Verdict.VIOLATED


@pytest.mark.exhaustive
def test_one_crash_is_safe_without_a_durable_view() -> None:
    assert explore(VolatileViewNumber(crashes=1)).verdict is Verdict.HOLDS
