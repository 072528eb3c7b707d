"""The transactional outbox neither loses nor invents events, whereas its mutants fail after a crash."""

from __future__ import annotations

import pytest

from dscheck import Model, Verdict, explore
from dscheck.models.services.transactional_outbox import (
    MarksThenPublishes,
    NoDeduplication,
    PublishesThenWrites,
    TransactionalOutbox,
    WritesThenPublishes,
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("orders", "consumers", "states"), [(1, 1, 16), (2, 1, 136), (3, 1, 1_216), (2, 2, 676), (2, 3, 4_420)]
)
def test_state_count_without_duplication_matches_the_formula(
    orders: int, consumers: int, states: int
) -> None:
    """Orders are independent, apart from the single crash that affects them all.

    An order is unplaced, placed, published or marked, and each consumer has or has not read its message.
    After the crash the relay may publish again, so a consumer that has read the message may have another
    waiting.
    """
    before = 2 + 2 * 2**consumers
    after = 2 + 2**consumers + 2 * 3**consumers
    assert states == before**orders + after**orders
    result = explore(TransactionalOutbox(orders=orders, consumers=consumers, repeats=0))
    assert (result.verdict, result.states) == (Verdict.HOLDS, states)


def list_trace_labels(model: Model) -> list[str]:
    result = explore(model)
    assert result.trace is not None
    return [step.label for step in result.trace.steps]


@pytest.mark.slow
def test_a_crash_between_two_writes_loses_an_event() -> None:
    assert list_trace_labels(WritesThenPublishes(orders=1)) == ["place(service1, 1)", "crash(service1)"]
    assert list_trace_labels(MarksThenPublishes(orders=1)) == [
        "place(service1, 1)",
        "publish(service1, 1)",
        "crash(service1)",
    ]


@pytest.mark.slow
def test_a_crash_between_publishing_and_marking_repeats_an_event() -> None:
    delivery = "on_placed(c1) Placed(order=1) service1->c1"
    assert list_trace_labels(NoDeduplication(repeats=0)) == [
        "place(service1, 1)",
        "publish(service1, 1)",
        "crash(service1)",
        delivery,
        "publish(service1, 1)",
        delivery,
    ]


@pytest.mark.sampled(3)
@pytest.mark.parametrize("model", [WritesThenPublishes, MarksThenPublishes, NoDeduplication])
def test_mutants_hold_without_faults(model: type[Model]) -> None:
    assert explore(model(crashes=0, repeats=0)).verdict is Verdict.HOLDS


def test_publishing_before_writing_fails_without_a_crash() -> None:
    assert explore(PublishesThenWrites(crashes=0)).verdict is Verdict.VIOLATED
