"""A queue whose consumers ack may redeliver, so it is checked for its deliveries."""

from __future__ import annotations

import json
import re
from itertools import accumulate, product
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.consistency.deliveries.settlements import _locate_tags
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED
CALL = re.compile(r"(?:(\w+)/)?(\w+):(\w*)(?:@(\w+))?([?!.]?)")


def build(text: str, *, ordered_in_time: bool = True, **hints: Any) -> History:
    """Build sequential calls from `enqueue:1 bob/dequeue:1@key bob/ack:1? dequeue:.`.

    A call that ends with `?` times out, with `!` it fails, and with `.` it is final.
    """
    builder = Builder(hints=hints, ordered_in_time=ordered_in_time)
    for call in text.split():
        process, function, word, key, mark = CALL.fullmatch(call).groups()
        value: Any = int(word) if word.isdigit() else word or None
        argument, result = (None, value) if function in ("dequeue", "deq", "get") else (value, None)
        handle = builder.invoke(process or "ann", function, argument, key=key, final=mark == ".")
        builder.respond(handle, result, outcome={"?": INFO, "!": FAIL}.get(mark, OK))
    return builder.build()


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("calls", "verdict"),
    [
        ("enqueue:1 dequeue:1 ack:1", HOLDS),
        ("enqueue:1 dequeue:1 ack:", HOLDS),
        ("enq:1 deq:1 basic_ack:1 ping:", HOLDS),
        ("enqueue:1 dequeue:1 nack:1 dequeue:1 ack:1", HOLDS),
        ("enqueue:1 enqueue:2 dequeue:1 dequeue:2 ack:2 dequeue:", UNDECIDED),
        ("enqueue:1 enqueue:1 dequeue:1 dequeue:1 ack:1", UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:2 ack:2 dequeue:", VIOLATED),
        ("enqueue:1 dequeue:1 dequeue:1 ack:1 dequeue:5 ack:5", VIOLATED),
        ("enqueue:1 dequeue:1 ack:1 dequeue:1 dequeue:", HOLDS),  # durable-acks needs a request
        # Nacks
        ("enqueue:1 dequeue:1 nack:1 dequeue:", VIOLATED),
        ("enqueue:1 dequeue:1 nack:1", UNDECIDED),
        ("enqueue:1 dequeue:1 nack:1? dequeue:", UNDECIDED),
        ("enqueue:1 dequeue:1 nack:1! dequeue:", UNDECIDED),
        ("enqueue:1 dequeue:1 bob/dequeue: nack:1", UNDECIDED),
        ("enqueue:1 ack:1 dequeue:1 nack:1 dequeue:", VIOLATED),
        ("enqueue:a dequeue:a bob/dequeue:a bob/nack:a bob/dequeue:", VIOLATED),
        ("enqueue:a dequeue:a bob/dequeue:a nack:a dequeue:", UNDECIDED),
        ("enqueue:a? enqueue:b dequeue:b ack:b dequeue:a nack:a dequeue:", VIOLATED),
        # Timeouts and failures
        ("enqueue:a dequeue:a ack:a? dequeue:", HOLDS),
        ("enqueue:a dequeue:a ack:a! dequeue:", UNDECIDED),
        ("enqueue:a dequeue:a ack:! ack: dequeue:", HOLDS),
        ("enqueue:a enqueue:b dequeue:a ack:a dequeue:? dequeue:.", UNDECIDED),
        ("enqueue:a enqueue:b enqueue:c dequeue:a ack:a dequeue:? dequeue:.", VIOLATED),
        ("enqueue:a? bob/dequeue:a bob/ack:a enqueue:a dequeue:", HOLDS),  # the broker recognised the retry
        # Tags and bare acks
        ("enqueue:1 dequeue:1 ack:77", HOLDS),
        ("enqueue:5 enqueue:1 dequeue:5 ack:1 dequeue:1 ack:2", HOLDS),
        ("enqueue:1 enqueue:2 dequeue:1 dequeue:2 ack:77", UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:1 dequeue:2 ack:77 ack:78", HOLDS),
        ("enqueue:a enqueue:b dequeue:a dequeue:b ack:jobs ack:jobs", HOLDS),
        ("enqueue:a enqueue:b enqueue:c dequeue:a ack:1 dequeue:b dequeue:c ack:2? ack:2", UNDECIDED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b ack:1? ack:1", UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:1 ack:71 dequeue:1 ack:72 dequeue:2 nack:73", UNDECIDED),
        ("enqueue:1 enqueue:2 dequeue:1 ack: dequeue:1 ack: dequeue:2 nack: dequeue:", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b nack: ack: dequeue:b ack: dequeue:", HOLDS),
        ("enqueue:a enqueue:b dequeue:a dequeue:b nack: ack: dequeue:", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b ack:a nack: dequeue:a ack:a dequeue:", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a bob/dequeue:b bob/ack: bob/dequeue:b bob/ack: dequeue:", UNDECIDED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b acker/ack: acker/ack:", HOLDS),
        ("enqueue:a enqueue:b dequeue:a dequeue:b nack: dequeue:a ack: dequeue:", UNDECIDED),
        ("enqueue:a enqueue:b dequeue:a crash: dequeue:b nack: dequeue:a ack: dequeue:", VIOLATED),
        # Repeated values, and several queues
        ("enqueue:a dequeue:a ack:a dequeue:a ack:a enqueue:a dequeue:", VIOLATED),
        ("enqueue:a! dequeue:a ack:a enqueue:a dequeue:", VIOLATED),
        ("enqueue:a@x enqueue:a@y dequeue:a@x dequeue:a@y ack:a ack:a", HOLDS),
        ("enqueue:a@x enqueue:a@y dequeue:a@x dequeue:a@y ack:@x nack:@y dequeue:@x", UNDECIDED),
        ("enqueue:a@x enqueue:a@y dequeue:a@x dequeue:a@y ack:@x nack:@y dequeue:@y", VIOLATED),
    ],
)
def test_the_default_level_is_at_least_once(calls: str, verdict: Verdict) -> None:
    result = verify(build(calls))
    assert (result.verdict, result.requested_levels[0]) == (verdict, "at-least-once")


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("calls", "verdict"),
    [
        ("enqueue:a dequeue:a ack:a dequeue:", HOLDS),
        ("enqueue:a dequeue:a ack:a", UNDECIDED),
        ("enqueue:a dequeue:a dequeue:", UNDECIDED),
        ("enqueue:a dequeue:a ack:a bob/dequeue:a", VIOLATED),
        ("enqueue:a dequeue:a ack:7 bob/dequeue:a", VIOLATED),
        ("enqueue:a dequeue:a ack:a? dequeue:a ack:a! dequeue:a nack:a dequeue:a ack:a dequeue:", HOLDS),
        ("enqueue:a dequeue:a bob/dequeue:a ack:a bob/ack:a dequeue:", HOLDS),
        ("enqueue:a enqueue:a dequeue:a ack:a dequeue:a", HOLDS),
        ("enqueue:a dequeue:a ack:a dequeue:a enqueue:a", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b ack: nack: dequeue:a", HOLDS),
        ("enqueue:a enqueue:b dequeue:a dequeue:b ack: nack: dequeue:a dequeue:b", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b ack:a nack: dequeue:a", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b ack:b? ack: dequeue:a", HOLDS),
        ("enqueue:8 enqueue:9 dequeue:8 dequeue:9 ack:8 dequeue:8", VIOLATED),
        ("enqueue:2 enqueue:1 dequeue:2 dequeue:1 ack:1 dequeue:1", UNDECIDED),  # 1 may be the tag of 2
    ],
)
def test_durable_acks_forbids_a_delivery_after_a_confirmed_ack(calls: str, verdict: Verdict) -> None:
    assert verify(build(calls), consistency=["durable-acks"]).verdict is verdict


@pytest.mark.parametrize(
    ("calls", "verdict"),
    [
        ("enqueue:a enqueue:b dequeue:a ack:a bob/dequeue:? dequeue:.", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a ack:a bob/dequeue:b dequeue:.", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a ack:a bob/dequeue:b. dequeue:.", UNDECIDED),
    ],
)
def test_whole_final_reads_have_waited_for_open_deliveries(calls: str, verdict: Verdict) -> None:
    assert verify(build(calls, whole_final_reads=True)).verdict is verdict


@pytest.mark.parametrize(
    ("calls", "level", "verdict"),
    [
        ("bob/dequeue:a. bob/ack: bob/dequeue:. enqueue:a", "at-least-once", HOLDS),
        ("enqueue:a bob/dequeue:a bob/nack: cat/dequeue:.", "at-least-once", VIOLATED),
        ("enqueue:a bob/dequeue:a bob/nack: cat/dequeue:", "at-least-once", UNDECIDED),
        ("enqueue:a dequeue:a ack:a dequeue:a", "durable-acks", VIOLATED),
        ("enqueue:a dequeue:a ack:a bob/dequeue:a", "durable-acks", UNDECIDED),
    ],
)
def test_without_real_time_only_processes_and_marks_order_calls(
    calls: str, level: str, verdict: Verdict
) -> None:
    assert verify(build(calls, ordered_in_time=False), consistency=[level]).verdict is verdict


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("reply", "verdict"), [(False, UNDECIDED), (0, UNDECIDED), (1, VIOLATED)])
def test_an_ack_that_returns_false_is_not_confirmed(reply: object, verdict: Verdict) -> None:
    builder = Builder()
    for function, argument, result in [("enqueue", "a", None), ("dequeue", None, "a"), ("ack", "a", reply)]:
        builder.respond(builder.invoke(0, function, argument), result)
    builder.respond(builder.invoke(0, "dequeue"), "a")
    assert verify(builder.build(), consistency=["durable-acks"]).verdict is verdict


def test_a_pass_that_spare_acks_may_explain_is_undecided() -> None:
    sent = "enqueue:a enqueue:b dequeue:a dequeue:b"
    result = verify(build(f"{sent} nack: ack:? dequeue:a ack: dequeue:a ack: dequeue:"))
    assert result.verdict is Verdict.UNDECIDED
    assert "the loss of up to 1 message would not show" in result.sentence()
    assert verify(result.history, accept="spare-acks")
    assert verify(build(f"{sent} nack: ack: dequeue:a ack: dequeue:"), strict=True)


@pytest.mark.slow
@pytest.mark.parametrize("level", ["at-most-once", "exactly-once"])
def test_a_redelivery_is_a_duplicate(level: str) -> None:
    result = verify(build("enqueue:1 dequeue:1 dequeue:1 ack:1"), consistency=[level])
    assert result.verdict is Verdict.VIOLATED
    assert "promises only at-least-once" in str(result)
    assert verify(build("enqueue:1 dequeue:1 ack:1"), consistency=[level])


def test_a_check_on_disk_is_refused_with_its_reason(tmp_path: Path) -> None:
    calls = [{"f": "enqueue", "argument": 1}, {"f": "dequeue", "result": 1}, {"f": "ack", "argument": 1}]
    lines = [
        call | {"process": 0, "call": 2 * time, "return": 2 * time + 1} for time, call in enumerate(calls)
    ]
    (path := tmp_path / "acks.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    with pytest.raises(DscheckError, match="a queue with acks is checked for delivery guarantees; leave out"):
        verify(path, disk=tmp_path / "disk")


def test_linearizability_does_not_apply() -> None:
    with pytest.raises(DscheckError, match=r"a queue with acks.*request at-least-once"):
        verify(build("enqueue:1 dequeue:1 ack:1"), consistency=["linearizable"])


@pytest.mark.parametrize("calls", ["enqueue:1 dequeue:1 ack:1 purge:", "put:1 get:1 ack:1", "ack:1"])
def test_an_ack_does_not_make_other_functions_a_queue(calls: str) -> None:
    with pytest.raises(DscheckError, match="no data type is recognised"):
        verify(build(calls))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("calls", "verdict"),
    [
        ("enqueue:a enqueue:b dequeue:b ack:b dequeue:? ack:a bob/dequeue:.", HOLDS),
        ("enqueue:a enqueue:b dequeue:b ack:b dequeue:? bob/dequeue:.", VIOLATED),
        ("enqueue:a enqueue:b dequeue:b ack:b dequeue:a crash: dequeue:.", VIOLATED),
        ("enqueue:a enqueue:b dequeue:a dequeue:b nack:1 ack:2 dequeue:a ack:3 bob/dequeue:.", HOLDS),
        ("enqueue:a enqueue:b dequeue:a dequeue:b nack:1 ack:2 dequeue:b ack:3 bob/dequeue:.", UNDECIDED),
    ],
)
def test_a_drain_that_waited(calls, verdict):
    assert verify(build(calls, whole_final_reads=True), consistency="at-least-once").verdict is verdict


@pytest.mark.sampled(4)
@pytest.mark.parametrize("argument", [["a", "b"], [1, 2], {"tag": 2, "multiple": True}])
@pytest.mark.parametrize(
    ("sent", "later", "level", "verdict"),
    [
        ("ab", None, "at-least-once", UNDECIDED),
        ("abc", None, "at-least-once", VIOLATED),
        ("ab", "a", "durable-acks", UNDECIDED),
    ],
)
def test_a_batch_of_acks_decides_nothing(argument, sent, later, level, verdict):
    builder = Builder(hints={"whole_final_reads": True})
    calls = [*(("enqueue", one, None) for one in sent), ("dequeue", None, "a"), ("dequeue", None, "b")]
    for function, value, result in [*calls, ("ack", argument, None)]:
        builder.respond(builder.invoke("ann", function, value), result)
    builder.respond(builder.invoke("bob", "dequeue", None, final=True), later)
    assert verify(builder.build(), consistency=level).verdict is verdict


@pytest.mark.parametrize(("again", "verdict"), [("a", HOLDS), ("b", UNDECIDED)])
def test_tags_count_the_deliveries_of_initial_elements(again, verdict):
    history = build(
        f"dequeue:a dequeue:b nack:1 ack:2 dequeue:{again} ack:3 bob/dequeue:.", whole_final_reads=True
    )
    assert verify(history, consistency="at-least-once", initial=["a", "b"]).verdict is verdict


@pytest.mark.parametrize(
    ("first", "last", "verdict"),
    [
        ("2", "ack:1", UNDECIDED),
        ("3", "ack:2", UNDECIDED),
        ("3", "", UNDECIDED),
        ("1", "ack:2", HOLDS),
        ("2", "ack:3", HOLDS),
        ("2", "", HOLDS),
    ],
)
def test_tags_count_deliveries_after_a_timeout(first: str, last: str, verdict: Verdict) -> None:
    calls = f"enqueue:a enqueue:b dequeue:? dequeue:a dequeue:b ack:{first} bob/dequeue:b bob/ack:1 {last}"
    assert verify(build(calls), consistency="durable-acks").verdict is verdict


def test_a_tag_is_located_exactly_if_all_choices_of_timeouts_agree() -> None:
    random = Random(0)
    for _ in range(300):
        timeouts = [random.choice((0, 0, 1, 2)) for _ in range(5)]  # before each delivery
        choices = [
            list(accumulate(gaps, initial=0)) for gaps in product(*(range(1, n + 2) for n in timeouts))
        ]
        actual = random.choice(choices)
        latest = {0: 0} | {actual[n]: random.randint(n, 5) for n in random.sample(range(1, 6), 3)}
        possible = [tags for tags in choices if all(tag in tags[: n + 1] for tag, n in latest.items())]
        certain = [tag for tag in latest if len({tags.index(tag) for tags in possible}) == 1]
        assert _locate_tags(choices[-1], latest) == {tag: actual.index(tag) for tag in certain}
