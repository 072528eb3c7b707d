"""Batch retries without ids are safe only if batches are atomic and no response is lost."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.transactions.batch_transactions import NoIdempotencyKey, ResendsWholeBatch

pytestmark = pytest.mark.slow

NO_TIMEOUT = "never-enabled:time_out"


def test_retry_without_ids_is_safe_only_for_atomic_batches() -> None:
    assert explore(ResendsWholeBatch(whole=True, timeouts=0), accept=NO_TIMEOUT).verdict is Verdict.HOLDS
    assert explore(ResendsWholeBatch(whole=False, timeouts=0)).verdict is Verdict.VIOLATED


def test_retry_without_ids_is_unsafe_after_a_timeout() -> None:
    assert explore(NoIdempotencyKey(timeouts=0), accept=NO_TIMEOUT).verdict is Verdict.HOLDS
    assert explore(NoIdempotencyKey(timeouts=1, whole=True)).verdict is Verdict.VIOLATED
