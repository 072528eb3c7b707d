"""Kafka replication: the scenarios that each fix prevents, and those that it leaves."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.messaging.kafka_replication import (
    ChecksOnlyLatestEpoch,
    EarlyIsrExpansion,
    TruncatesToTheHighWatermark,
)

pytestmark = pytest.mark.slow


def test_restarted_follower_loses_data_when_elected_before_fetching() -> None:
    """The first scenario of KIP-101."""
    result = explore(TruncatesToTheHighWatermark(brokers=2))
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == [
        "produce(b1)",
        "fetch(b2, b1)",
        "commit(b1)",
        "restart(b2)",
        "truncate(b2, b1)",
        "elect(b1, b2)",
    ]


def test_single_epoch_query_survives_only_one_election() -> None:
    """KIP-279 concerns a second election before the logs agree."""
    assert explore(TruncatesToTheHighWatermark(brokers=2, epochs=2)).verdict is Verdict.VIOLATED
    assert explore(ChecksOnlyLatestEpoch(epochs=2)).verdict is Verdict.HOLDS
    assert explore(ChecksOnlyLatestEpoch(brokers=2, epochs=3)).verdict is Verdict.VIOLATED


def test_early_rejoin_is_harmless_with_two_brokers() -> None:
    assert explore(EarlyIsrExpansion(brokers=2)).verdict is Verdict.HOLDS
