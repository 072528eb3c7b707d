"""Primary-backup replication: the copies that a write needs depend on which replica may be promoted."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.replication.primary_backup import PrimaryBackup, PromotesAnyReplica

pytestmark = pytest.mark.slow


def test_promoting_any_replica_needs_a_copy_on_every_replica() -> None:
    assert explore(PromotesAnyReplica(copies=1, writes=1)).verdict is Verdict.VIOLATED
    assert explore(PromotesAnyReplica(copies=2, writes=1)).verdict is Verdict.HOLDS


def test_promoting_the_latest_replica_needs_one_copy() -> None:
    assert explore(PrimaryBackup(copies=0, writes=1)).verdict is Verdict.VIOLATED
    assert explore(PrimaryBackup(copies=1, writes=1)).verdict is Verdict.HOLDS
