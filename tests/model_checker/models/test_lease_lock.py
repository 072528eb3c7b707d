"""Lease locks: fencing tokens prevent lost updates if the storage checks them on every access."""

from __future__ import annotations

import pytest

from dscheck import Model, Verdict, explore, require
from dscheck.models.services.lease_lock import (
    ClaimsMutualExclusion,
    Client,
    FencesWritesOnly,
    IgnoresTokens,
    LeaseLock,
    ReusesTokens,
    Value,
)


def test_state_count_with_one_lease_matches_the_formula() -> None:
    """Count the phases of the lease, and whether the client has requested another (never granted)."""
    before = 2
    on_its_way, written, done = 2, 2, 2
    reads = answered = 3  # a client that gave up has requested another lease
    held_or_expired = 2
    states = before + held_or_expired * (on_its_way + reads + answered + written + done)
    assert explore(LeaseLock(clients=1, leases=1, crashes=0)).states == states == 26


@pytest.mark.slow
def test_two_lease_holders_overwrite_the_same_value_without_tokens() -> None:
    result = explore(IgnoresTokens(crashes=0))
    assert result.trace is not None
    labels = [step.label for step in result.trace.steps]
    assert "expire(lock1)" in labels
    written = [label.rpartition(" ")[0] for label in labels if label.startswith("on_write")]
    assert written == [f"on_write(storage1) Write(token={token}, value=1)" for token in (1, 2)]


class ChecksLeaseBeforeWriting(IgnoresTokens):
    """A client checks that its lease is still valid, and then writes."""

    def on_value(self, c: Client, m: Value) -> None:
        require(self.lock.holder is c)
        super().on_value(c, m)


@pytest.mark.slow
@pytest.mark.parametrize("model", [ChecksLeaseBeforeWriting, FencesWritesOnly])
def test_checking_the_lease_or_fencing_only_writes_still_loses_updates(model: type[Model]) -> None:
    result = explore(model(crashes=0))
    assert (result.verdict, result.finding and result.finding.name) == (Verdict.VIOLATED, "no_lost_update")


@pytest.mark.slow
def test_fencing_tokens_prevent_lost_updates() -> None:
    assert explore(LeaseLock(clients=3, leases=3, crashes=0)).verdict is Verdict.HOLDS
    assert explore(LeaseLock(crashes=2)).verdict is Verdict.HOLDS
    assert explore(ClaimsMutualExclusion(), properties=["no_lost_update"]).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_token_reuse_needs_a_crash() -> None:
    assert explore(ReusesTokens(crashes=0)).verdict is Verdict.HOLDS
