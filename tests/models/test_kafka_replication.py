"""What each repair of Kafka's replication has mended, and what it has left."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.messaging.kafka_replication import (
    AsksOnlyOnce,
    TakesBackTooSoon,
    TruncatesToTheHighWatermark,
)


def test_a_follower_restarts_and_leads_before_it_has_fetched_again() -> None:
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


@pytest.mark.slow
def test_to_ask_once_is_enough_for_one_election() -> None:
    """KIP-279 is about two of them, the second before the logs agree."""
    assert explore(TruncatesToTheHighWatermark(brokers=2, epochs=2)).verdict is Verdict.VIOLATED
    assert explore(AsksOnlyOnce(epochs=2)).verdict is Verdict.HOLDS
    assert explore(AsksOnlyOnce(brokers=2, epochs=3)).verdict is Verdict.VIOLATED


def test_only_a_third_broker_can_be_taken_back_too_soon() -> None:
    assert explore(TakesBackTooSoon(brokers=2)).verdict is Verdict.HOLDS
