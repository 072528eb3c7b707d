"""Logs in which a value is sent more than once, so that a polled record may come from several sends."""

from __future__ import annotations

import json
from dataclasses import replace
from random import Random
from typing import Any

import numpy as np
import pytest

from dscheck import Verdict, verify
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History
from history_checker.brute.deliveries import can_order_sends
from support.sampling import scale_count

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


def build(script: str, *, is_one_producer: bool = False) -> History:
    """Build a sequential history in which each word is a call, by default of a new process.

    `a` is a send that succeeds, `a3` one that returns the offset 3, `a?` one that times out, and `a!` one
    that fails. `ab` is a transaction of two sends. `[a_b]` is a poll that returns a from the offset 0 and b
    from the offset 2, and `(ab)` one that returns no offsets.
    """
    builder = Builder()
    for number, word in enumerate(script.split()):
        if word[0] in "[(":
            records = [(at if word[0] == "[" else None, x) for at, x in enumerate(word[1:-1]) if x != "_"]
            builder.respond(builder.invoke(number, "poll", None), records)
            continue
        values = word.rstrip("?!-0123456789")
        process, ending = "producer" if is_one_producer else number, word[len(values) :]
        outcome = {"?": INFO, "!": FAIL}.get(ending, OK)
        if len(values) > 1:
            steps = tuple(("send", None, value) for value in values)
            builder.respond(builder.invoke(process, "txn", steps), outcome=outcome)
        else:
            offset = int(ending) if ending and outcome == OK else None
            builder.respond(builder.invoke(process, "send", values), offset, outcome=outcome)
    return builder.build()


@pytest.mark.sampled(15)
@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("b a? a [ab]", VIOLATED),
        ("b1 a? a2 [aba]", VIOLATED),
        ("b1 a2 [aba]", VIOLATED),
        ("a a b [ba]", VIOLATED),
        ("a b a [aab]", VIOLATED),
        ("a b a [baa]", VIOLATED),
        ("a b a [aba]", HOLDS),
        ("a b a [_ba]", HOLDS),
        ("a b a [aaba]", HOLDS),  # the first send is duplicated
        ("a? a b [aba]", HOLDS),  # the first send is stored last
        ("a? b a c [abc]", HOLDS),  # the broker recognises the retry
        ("a? b1 a0 [ab]", HOLDS),  # and returns the offset of the first attempt
        ("a? b1 a0 [aba]", VIOLATED),  # the attempt is needed for the other copy
        ("a? b2 a0 a1 [aab]", VIOLATED),  # one attempt explains only one offset
        ("a? b2 a0 a? [aab]", UNDECIDED),  # the first attempt cannot have both copies
        ("a? b1 a0 a? [aba]", HOLDS),
        ("b1 a? a0 [ab]", VIOLATED),
        ("a-1 b-1 [ab]", HOLDS),  # Kafka's reply if it does not know the offset
        ("a! b a [aba]", HOLDS),  # the failed send is stored
        ("a b a? [ba]", UNDECIDED),  # the first send is lost or late
    ],
)
def test_the_order_of_sends(script: str, verdict: Verdict) -> None:
    assert verify(build(script), consistency=["in-order"]).verdict is verdict
    history = replace(build(script, is_one_producer=True), ordered_in_time=False)
    for level in ("in-order", "session-ordered"):
        assert verify(history, consistency=[level]).verdict is verdict


def test_sends_whose_offsets_kafka_does_not_know_are_linearizable() -> None:
    assert verify(build("a-1 b-1 [ab]"), consistency=["linearizable"]).verdict is HOLDS


def test_the_first_copy_of_a_duplicate_counts_beside_repeated_values() -> None:
    """Bob's b must be the first, to precede his a. Then ann's b follows her c."""
    builder = Builder()
    for process, value in [("ann", "b"), ("bob", "b"), ("ann", "c"), ("bob", "a")]:
        builder.respond(builder.invoke(process, "send", value))
    builder.respond(builder.invoke("cat", "poll", None), list(enumerate("bacba")))
    assert verify(builder.build(), consistency=["session-ordered"]).verdict is not HOLDS


def test_a_copy_cannot_come_from_a_send_that_began_after_its_poll() -> None:
    assert verify(build("a [_a] a? [aa]"), consistency=["in-order"]).verdict is UNDECIDED


@pytest.mark.parametrize(("offsets", "verdict"), [((0, 1), VIOLATED), ((None, None), UNDECIDED)])
def test_a_transaction_must_not_poll_its_own_equal_values(offsets: tuple[Any, Any], verdict: Verdict) -> None:
    builder = Builder()
    row = builder.invoke(0, "txn", (("send", "k", "a"), ("send", "k", "a"), ("poll",)))
    sends = (("send", "k", (offset, "a")) for offset in offsets)
    builder.respond(row, (*sends, ("poll", {"k": ((0, "a"), (1, "a"))})))
    assert verify(builder.build(), consistency=["at-most-once"]).verdict is verdict


def test_a_transaction_may_poll_the_record_of_an_earlier_attempt() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", (("send", "k", "a"),)), outcome=INFO)
    row = builder.invoke(1, "txn", (("send", "k", "a"), ("poll",)))
    builder.respond(row, (("send", "k", (None, "a")), ("poll", {"k": ((0, "a"),)})))
    builder.respond(builder.invoke(2, "txn", (("poll",),)), (("poll", {"k": ((0, "a"), (1, "a"))}),))
    results = verify(builder.build()).level_results
    assert {result.verdict for result in results} == {HOLDS}


@pytest.mark.parametrize(("offset", "verdict"), [(1, VIOLATED), (None, UNDECIDED)])
def test_transactions_must_not_poll_each_others_equal_values(offset: int | None, verdict: Verdict) -> None:
    builder = Builder()
    for key in "xy":
        builder.respond(builder.invoke(0, "txn", (("send", key, "a"),)))
    rows = [builder.invoke(key, "txn", (("send", key, "a"), ("poll",))) for key in "xy"]
    for row, own, other in zip(rows, "xy", "yx", strict=True):
        builder.respond(row, (("send", own, (offset, "a")), ("poll", {other: ((0, "a"), (1, "a"))})))
    assert verify(builder.build(), consistency=["at-most-once"]).verdict is verdict


def test_the_report_says_that_no_other_send_fits() -> None:
    [anomaly] = verify(build("b a? a [ab]")).level_result("in-order").anomalies
    assert anomaly.witness.sentence == (
        "process 0 (line 1) sent b to offset 1, but process 1 (line 2) later sent a to offset 0; "
        "no other send of a explains this, unless the log has duplicated a record"
    )


def test_an_undecided_order_names_the_sends_and_the_fix() -> None:
    sentence = verify(build("a b a? [ba]")).level_result("in-order").covered
    assert "perhaps process 0 (line 1) sent a to offset 1" in sentence
    assert "send unique values, or record the offset of each send" in sentence


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("script", "unread"),
    [
        ("a a [a]", 1),
        ("a0 a1 [a]", 1),
        ("a? a1 [a]", 1),
        ("a? a [a]", 0),
        ("a a [aa]", 0),
        ("a0 a0 [a]", 1),
        ("a0 a1 (a)", 1),
        ("a a (a) (a)", 1),
        ("a0 a1 (aa)", 0),
        ("ab? ab [aab]", 1),
        ("ab? ab? ab [aab]", 1),
        ("ab? ab [ab]", 0),
        ("ab? ac? [a]", 1),
        ("ab? ac? [ac]", 0),
        ("ab? a? [a]", 0),
    ],
)
def test_each_acknowledged_send_needs_a_record_of_its_own(script: str, unread: int) -> None:
    result = verify(build(script), consistency=["at-least-once"])
    assert result.verdict is (UNDECIDED if unread else HOLDS)
    assert (" record unread" in result.sentence()) is bool(unread)


@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("a0 a1 [a] []", VIOLATED),
        ("a b [a] []", VIOLATED),
        ("a a [a] []", VIOLATED),
        ("a a? [aa] [_a] []", UNDECIDED),  # the copy that vanished may be the acknowledged one
        ("a a? [aa] [aa] []", HOLDS),
    ],
)
def test_a_final_read_must_have_each_acknowledged_record(script: str, verdict: Verdict) -> None:
    """The last two polls are the final read."""
    history = build(script)
    is_final = np.arange(len(history)) >= len(history) - 2
    history = replace(
        history,
        process=np.where(is_final, history.process[-1], history.process),
        final=is_final,
        hints={"whole_final_polls": True},
    )
    assert verify(history).level_result("at-least-once").verdict is verdict


def test_a_copy_that_may_be_a_duplicate_proves_no_torn_transaction() -> None:
    history = build("a0 ac? [aa] d2 [aad]")
    assert verify(history, consistency=["at-least-once"]).verdict is UNDECIDED


def test_lossless_is_undecided_if_an_unread_record_has_no_offset() -> None:
    assert verify(build("a0 b c2 [a_c]"), consistency=["lossless"]).verdict is UNDECIDED
    assert verify(build("a0 b1 [a]"), consistency=["lossless"]).verdict is HOLDS


@pytest.mark.sampled(3)
@pytest.mark.parametrize("retry", ["a0", "a", "a?"])
def test_a_later_retry_does_not_explain_the_poll_of_a_failed_send(retry: str) -> None:
    [anomaly] = verify(build(f"a! [a] {retry}")).level_result("at-most-once").anomalies
    assert anomaly.name == "G1a"
    assert verify(build(f"a! {retry} [a]")).verdict is HOLDS


def test_two_sends_must_not_return_one_offset() -> None:
    anomaly = verify(build("a0 a0 [a]")).level_result("in-order").anomalies[0]
    assert anomaly.witness.sentence == "process 0 (line 1) and process 1 (line 2) both sent a to offset 0"


def test_lossless_requires_each_send_at_its_own_offset() -> None:
    assert verify(build("a0 a1 b2 [a] [__b]"), consistency=["lossless"]).verdict is VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("a [aa] a", VIOLATED),
        ("a0 [_a] a?", VIOLATED),
        ("a [_a] a1 [aa]", VIOLATED),
        ("a? [a] a0", HOLDS),
        ("a [a] a [aa]", HOLDS),
    ],
)
def test_a_later_send_does_not_explain_a_duplicate(script: str, verdict: Verdict) -> None:
    assert verify(build(script), consistency=["at-most-once"]).verdict is verdict


def simulate_producers(random: Random, sends: int, *, polls: bool = False) -> tuple[Builder, list[str]]:
    """Return concurrent sends of few values to a correct log, perhaps with polls, and the log's content."""
    builder, log, offset_rate = Builder(), [], random.choice([0, 0, 0.5])
    unstored: dict[int, str] = {}
    running: dict[int, int | None] = {}  # by row, the offset once it is stored
    processes: list[int] = []  # by row
    while sends or running:
        choice = random.randrange(3)
        if polls and log and random.random() < 0.1:
            offset = random.randrange(len(log))
            builder.respond(
                builder.invoke(f"consumer {len(processes)}", "poll", None), [(offset, log[offset])]
            )
            processes.append(-1)
        if choice == 0 and sends and len(running) < 3:
            sends -= 1
            process = min({0, 1, 2} - {processes[row] for row in running})
            row = builder.invoke(process, "send", value := random.choice("aabbc"))
            processes.append(process)
            unstored[row], running[row] = value, None
        elif choice == 1 and unstored:
            row = random.choice(list(unstored))
            if row in running:
                running[row] = len(log)
            log.append(unstored.pop(row))
        elif choice == 2 and running:
            row = random.choice(list(running))
            if random.random() < 0.1:
                del running[row]
                builder.respond(row, outcome=INFO)
            elif running[row] is not None:
                offset = running.pop(row)
                builder.respond(row, offset if random.random() < offset_rate else None)
    return builder, log


def poll_all(builder: Builder, log: list[str | None]) -> History:
    records = [(offset, value) for offset, value in enumerate(log) if value]
    builder.respond(builder.invoke("consumer", "poll", None), records)
    return builder.build()


@pytest.mark.slow
def test_a_correct_log_that_was_read_to_its_end_holds() -> None:
    random = Random(1)
    for _ in range(scale_count(2000)):
        history = poll_all(*simulate_producers(random, random.randint(2, 30), polls=True))
        results = verify(history, allow_vacuous=True).level_results
        assert {result.verdict for result in results} == {HOLDS}, history


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("level", ["in-order", "session-ordered"])
def test_the_order_of_a_damaged_log_agrees_with_brute_force(level: str) -> None:
    random, verdicts = Random(2), []
    for _ in range(scale_count(2000)):
        builder, log = simulate_producers(random, random.randint(3, 6))
        for _ in range(random.randint(1, 2) if log else 0):
            first, second = random.randrange(len(log)), random.randrange(len(log))
            log[first], log[second] = random.choice([log[second]] * 3 + [None]), log[first]
        log += random.sample(log, min(len(log), random.choice([0, 0, 0, 1])))
        history = poll_all(builder, log)
        result = verify(history, consistency=[level], allow_vacuous=True).level_result(level)
        if all(anomaly.name == "nonmonotonic-send" for anomaly in result.anomalies):
            is_in_order = can_order_sends(history, per_process=level == "session-ordered")
            assert result.verdict is not (VIOLATED if is_in_order else HOLDS), history
            verdicts.append(result.verdict)
    assert verdicts.count(UNDECIDED) < verdicts.count(VIOLATED) < verdicts.count(HOLDS)


@pytest.mark.parametrize(("copies", "verdict"), [(1, VIOLATED), (2, HOLDS)])
def test_final_polls_without_offsets_need_a_copy_for_each_send(copies, verdict, tmp_path) -> None:
    sends = [{"process": "p", "f": "send", "argument": "a"}] * 2
    polls = ({"process": "c", "f": "poll", "result": [[None, "a"]] * n, "final": True} for n in (copies, 0))
    calls = (one | {"call": 2 * row, "return": 2 * row + 1} for row, one in enumerate([*sends, *polls]))
    lines = ({"dscheck": 1, "hints": {"whole_final_polls": True}}, *calls)
    (path := tmp_path / "log.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    assert verify(path, consistency=["at-least-once"]).verdict is verdict
