"""A queue whose consumers ack may redeliver, so it is checked for its deliveries."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.histories.building import Builder
from dscheck.histories.history import History


def build(text: str) -> History:
    """Build sequential calls from `enqueue:1 dequeue:1 ack:1 dequeue:`."""
    builder = Builder()
    for call in text.split():
        function, number = call.split(":")
        value: Any = int(number) if number else None
        is_take = function in ("dequeue", "deq", "get")
        builder.respond(builder.invoke(0, function, None if is_take else value), value if is_take else None)
    return builder.build()


@pytest.mark.parametrize(
    ("calls", "verdict"),
    [
        ("enqueue:1 dequeue:1 ack:1", Verdict.HOLDS),
        ("enqueue:1 dequeue:1 ack:", Verdict.HOLDS),
        ("enq:1 deq:1 basic_ack:1 ping:", Verdict.HOLDS),
        ("enqueue:1 dequeue:1 nack:1 dequeue:1 ack:1", Verdict.HOLDS),
        ("enqueue:1 dequeue:1 nack:1 dequeue:", Verdict.UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:1 dequeue:2 ack:2 dequeue:", Verdict.UNDECIDED),
        ("enqueue:1 enqueue:1 dequeue:1 dequeue:1 ack:1", Verdict.UNDECIDED),
        ("enqueue:1 dequeue:1 ack:77", Verdict.HOLDS),
        ("enqueue:5 enqueue:1 dequeue:5 ack:1 dequeue:1 ack:2", Verdict.HOLDS),
        ("enqueue:1 enqueue:2 dequeue:1 dequeue:2 ack:77", Verdict.UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:1 dequeue:2 ack:77 ack:78", Verdict.HOLDS),
        ("enqueue:1 enqueue:2 dequeue:1 ack:71 dequeue:1 ack:72 dequeue:2 nack:73", Verdict.UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:1 ack: dequeue:1 ack: dequeue:2 nack: dequeue:", Verdict.UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:1 dequeue:2 dequeue:1 ack: ack: nack: dequeue:", Verdict.UNDECIDED),
        ("enqueue:1 ack:1 dequeue:1 nack:1 dequeue:", Verdict.UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:2 ack:2 dequeue:", Verdict.VIOLATED),
        ("enqueue:1 dequeue:1 dequeue:1 ack:1 dequeue:5 ack:5", Verdict.VIOLATED),
    ],
)
def test_the_default_level_is_at_least_once(calls: str, verdict: Verdict) -> None:
    result = verify(build(calls))
    assert (result.verdict, result.requested_levels[0]) == (verdict, "at-least-once")


@pytest.mark.parametrize("level", ["at-most-once", "exactly-once"])
def test_a_redelivery_is_a_duplicate(level: str) -> None:
    result = verify(build("enqueue:1 dequeue:1 dequeue:1 ack:1"), consistency=[level])
    assert result.verdict is Verdict.VIOLATED
    assert "promises only at-least-once" in str(result)
    assert verify(build("enqueue:1 dequeue:1 ack:1"), consistency=[level])


def test_linearizability_does_not_apply() -> None:
    with pytest.raises(DscheckError, match=r"a queue with acks.*request at-least-once"):
        verify(build("enqueue:1 dequeue:1 ack:1"), consistency=["linearizable"])


@pytest.mark.parametrize("calls", ["enqueue:1 dequeue:1 ack:1 purge:", "put:1 get:1 ack:1", "ack:1"])
def test_an_ack_does_not_make_other_functions_a_queue(calls: str) -> None:
    with pytest.raises(DscheckError, match="no data type is recognised"):
        verify(build(calls))
