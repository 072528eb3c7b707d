"""Lost, duplicated and reordered records in logs."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.reading import read
from dscheck.specifications.catalogue import by_name
from history_checker.brute.orders import is_linearizable
from history_checker.linearizability.small import generate_history, with_info
from history_checker.rows import join_rows
from support.sampling import scale_count

MENU: list[tuple[str, Any, Any]] = [
    *(("send", value, offset) for offset, value in enumerate("abc")),
    ("send", "b", None),
    *(("poll", None, ((offset, value),)) for offset, value in enumerate("ab")),
    ("poll", None, ((0, "a"), (1, "b"))),
    ("poll", None, ((0, "a"), (2, "c"))),
    ("assign", None, None),
]
LEVELS = ("exactly-once", "at-least-once", "at-most-once", "in-order")


def build_sequential(*operations: tuple[int, str, Any, Any]) -> History:
    """Build a history of (process, function, argument, result) operations; "failed" marks a failure."""
    builder = Builder()
    for process, function, argument, result in operations:
        row, is_ok = builder.invoke(process, function, argument), result != "failed"
        builder.respond(row, result if is_ok else None, outcome=OK if is_ok else FAIL)
    return builder.build()


SENT = ((0, "send", "a", 0), (0, "send", "b", 1), (0, "send", "c", 2))


@pytest.mark.slow
def test_every_reported_anomaly_is_not_linearizable() -> None:
    random, counts = Random(1), {True: 0, False: 0}
    for _ in range(scale_count(1500)):
        history = generate_history(with_info(MENU), random.randint(2, 6), random)
        holds = verify(history, allow_vacuous=True).verdict is Verdict.HOLDS
        assert holds or not is_linearizable(history, by_name("log")), history
        counts[holds] += 1
    assert min(counts.values()) > scale_count(200)


def make_poll(process: int, *records: tuple[int, str]) -> tuple[int, str, None, Any]:
    return process, "poll", None, records


A, B, C = (0, "a"), (1, "b"), (2, "c")
EXAMPLES = {
    "lost-write": ([*SENT, make_poll(1, A, C)], "at-least-once", "c from offset 2, but no poll returned b"),
    "unexpected": (
        [*SENT, make_poll(1, A, (1, "x"))],
        "at-most-once",
        "x from offset 1, which was never sent",
    ),
    "duplicate": (
        [*SENT, make_poll(1, C, (3, "c"))],
        "at-most-once",
        "c was sent once, but is at offset 2 according to process 0 (line 3) and offset 3 according to",
    ),
    "G1a": (
        [(0, "send", "a", "failed"), make_poll(1, A)],
        "at-most-once",
        "process 0 (line 1) failed to send",
    ),
    "nonmonotonic-send": ([(0, "send", "a", 1), (1, "send", "b", 0)], "in-order", "later sent b to offset 0"),
    "inconsistent-offsets": (
        [(0, "send", "a", 1), (1, "send", "b", 1)],
        "in-order",
        "offset 1 holds a according to",
    ),
    "nonmonotonic-poll": (
        [*SENT, make_poll(1, B), make_poll(1, A)],
        "in-order",
        "polled offset 0 after offset 1",
    ),
    "poll-skip": (
        [*SENT, make_poll(1, A, B), make_poll(2, A), make_poll(2, C)],
        "in-order",
        "offset 2 after offset 0, but",
    ),
}
"""By anomaly: a history, the level that it violates, and a part of its explanation."""


@pytest.mark.parametrize("name", EXAMPLES)
def test_finds_and_explains_each_anomaly(name: str) -> None:
    operations, level, sentence = EXAMPLES[name]
    result = verify(build_sequential(*operations))
    assert result.datatype == "log"
    assert result.level_result(level).verdict is Verdict.VIOLATED
    [anomaly] = [anomaly for anomaly in result.level_result(level).anomalies if anomaly.name == name]
    assert sentence in anomaly.witness.sentence


@pytest.mark.sampled(3)
@pytest.mark.parametrize("results", [("OK", "OK"), (None, None), (1, None), (None, 0)])
def test_polls_show_the_order_of_sends_that_returned_no_offset(results: tuple[Any, Any]) -> None:
    sends = [(0, "send", value, result) for value, result in zip("ba", results, strict=True)]
    [anomaly] = verify(build_sequential(*sends, make_poll(1, A, B))).level_result("in-order").anomalies
    assert anomaly.name == "nonmonotonic-send"
    assert "sent b to offset 1, but process 0 (line 2) later sent a to offset 0" in anomaly.witness.sentence
    assert anomaly.witness.operations == (0, 1, 2)


@pytest.mark.parametrize(
    ("sent", "polls"),
    [
        ("ab", [make_poll(1, A, B)]),
        ("aba", [make_poll(1, A, B)]),  # the first send of a explains its record
        ("ab", [make_poll(1, (2, "a")), make_poll(2, A, B)]),  # a is duplicated, and its first copy in order
    ],
)
def test_sends_without_offsets_are_in_order_if_a_record_fits_each(sent: str, polls: list[Any]) -> None:
    history = build_sequential(*((0, "send", value, "OK") for value in sent), *polls)
    assert verify(history, consistency=["in-order"]).verdict is Verdict.HOLDS


@pytest.mark.parametrize(("unknown", "verdict"), [("a", Verdict.VIOLATED), ("b", Verdict.HOLDS)])
def test_a_send_with_an_unknown_outcome_may_be_stored_late_but_not_early(
    unknown: str, verdict: Verdict
) -> None:
    builder = Builder()
    for process, (value, offset) in enumerate([("b", 1), ("a", 0)]):
        row = builder.invoke(process, "send", value)
        if value != unknown:
            builder.respond(row, offset)
    builder.respond(builder.invoke(2, "poll", None), [A, B])
    assert verify(builder.build(), consistency=["in-order"]).verdict is verdict


def test_the_first_copy_of_a_duplicated_send_must_be_in_order() -> None:
    sends = ((0, "send", "b", "OK"), (0, "send", "a", "OK"))
    history = build_sequential(*sends, make_poll(1, A, B, (2, "a")))
    assert verify(history, consistency=["in-order"]).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("second_sender", "verdict"), [(0, Verdict.VIOLATED), (1, Verdict.HOLDS)])
def test_without_real_time_the_sends_of_one_process_must_be_in_order(
    second_sender: int, verdict: Verdict
) -> None:
    history = build_sequential((0, "send", "b", 1), (second_sender, "send", "a", 0), make_poll(2, A, B))
    assert verify(replace(history, ordered_in_time=False)).verdict is verdict


def test_the_sends_of_a_transaction_that_timed_out_must_be_in_order() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", (("send", "k", "b"), ("send", "k", "a"))), outcome=INFO)
    builder.respond(builder.invoke(1, "txn", (("poll",),)), (("poll", {"k": (A, B)}),))
    assert verify(builder.build()).level_result("in-order").verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("values", "at_most_once"), [("ab", Verdict.HOLDS), ("aab", Verdict.UNDECIDED)])
def test_records_that_were_polled_without_offsets_prove_no_order(values: str, at_most_once: Verdict) -> None:
    result = verify(build_sequential(*SENT[:2], make_poll(1, *((None, value) for value in values))))
    assert "polled a from an unknown offset: record the offsets" in result.level_result("in-order").covered
    verdicts = [result.level_result(level).verdict for level in LEVELS[1:]]
    assert verdicts == [Verdict.HOLDS, at_most_once, Verdict.UNDECIDED]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("operations", "is_vacuous"),
    [
        ([(0, "send", "a", None), (0, "send", "b", None)], True),
        ([(0, "send", "a", 1), (1, "send", "b", 0)], True),
        (SENT, False),
        ([SENT[0], make_poll(1, A)], False),
    ],
)
def test_session_ordered_says_if_it_compared_nothing(operations: Any, is_vacuous: bool) -> None:
    result = verify(build_sequential(*operations), consistency=["session-ordered"])
    assert result.level_result("session-ordered").vacuous is is_vacuous
    assert ("nothing was tested" in str(result)) is is_vacuous


@pytest.mark.slow
def test_assign_and_subscribe_reset_the_position() -> None:
    again = [make_poll(1, A, B), make_poll(1, A)]
    assert not verify(build_sequential(*SENT, *again))
    assert verify(build_sequential(*SENT[:2], again[0], (1, "assign", None, None), again[1]))
    assert verify(build_sequential((1, "subscribe", None, None), *SENT[:2], *again))


@pytest.mark.slow
def test_a_record_that_no_consumer_passed_is_not_lost() -> None:
    result = verify(build_sequential(*SENT, make_poll(1, A), make_poll(2, C)))
    assert result.sentence().startswith(
        "history is undecided: polling ended with 1 acknowledged record unread"
    )
    assert verify(result.history, allow_vacuous=True)
    assert verify(result.history, consistency=["at-most-once", "in-order"])
    assert verify(build_sequential(*SENT)).verdict is Verdict.UNDECIDED
    assert verify(build_sequential(*SENT), consistency=["in-order"])
    assert "sent b to offset 1" in join_rows(verify(result.history, consistency=["at-most-once"]))
    assert "no message was received" in verify(build_sequential(*SENT)).sentence()


@pytest.mark.sampled(6)
@pytest.mark.parametrize("value", [(7, "x"), ()])
@pytest.mark.parametrize("reply", [0, None, ()])
def test_a_value_or_reply_may_look_like_jepsens_encoding(value: Any, reply: Any) -> None:
    history = build_sequential((0, "send", value, reply), (1, "poll", (), ((0, value),)))
    result = verify(history, model="log")
    assert result.verdict is Verdict.HOLDS
    assert "1 record sent, 1 polled" in str(result)


def test_a_send_may_wrap_its_value_with_an_unknown_offset() -> None:
    assert verify(build_sequential((0, "send", (None, (7, "x")), None), (1, "poll", None, ((0, (7, "x")),))))


def test_reads_jepsens_kafka_workload(tmp_path: Path) -> None:
    """One operation uses two partitions, and the poll skips offset 1 of the first."""
    steps = [
        ("send", "[[:send 0 1] [:send 1 7]]", "[[:send 0 [0 1]] [:send 1 [0 7]]]"),
        ("send", "[[:send 0 2]]", "[[:send 0 [1 2]]]"),
        ("send", "[[:send 0 3]]", "[[:send 0 [2 3]]]"),
        ("poll", "[[:poll]]", "[[:poll {0 [[0 1] [2 3]], 1 [[0 7]]}]]"),
    ]
    lines = [
        f"{{:type {kind}, :f :{function}, :value {value}, :process 0}}\n"
        for function, argument, reply in steps
        for kind, value in ((":invoke", argument), (":ok", reply))
    ]
    lines += [f"{{:type {kind}, :f :crash, :value nil, :process 0}}\n" for kind in (":invoke", ":info")]
    path = tmp_path / "kafka.edn"
    path.write_text("".join(lines))
    result = verify(path)
    assert result.datatype == "log"
    assert [entry.level for entry in result.filter_by_verdict(Verdict.VIOLATED)] == list(LEVELS[:2])


def test_a_log_transaction_needs_no_function_field(tmp_path: Path) -> None:
    """The `txn` field marks a transaction, whatever its steps are."""
    path, step = tmp_path / "run.jsonl", '{"process":1,"txn":[["send","p",[0,"a"]]],'
    for text in (f'{step}"type":"invoke"}}\n{{"type":"ok","process":1}}', f'{step}"call":1,"return":2}}'):
        path.write_text(text)
        assert read(path).functions == ("txn",)
    result = verify(path, allow_vacuous=True)
    assert (result.datatype, result.verdict) == ("log", Verdict.HOLDS)


def test_failed_sends_are_not_counted_as_sent(tmp_path):
    path = tmp_path / "log.edn"
    path.write_text(
        "{:type :invoke, :f :send, :value [[:send 0 1]], :process 0}\n"
        "{:type :ok, :f :send, :value [[:send 0 [0 1]]], :process 0}\n"
        "{:type :invoke, :f :send, :value [[:send 0 2]], :process 0}\n"
        "{:type :fail, :f :send, :value [[:send 0 2]], :process 0}\n"
        "{:type :invoke, :f :poll, :value [[:poll]], :process 1}\n"
        "{:type :ok, :f :poll, :value [[:poll {0 [[0 1]]}]], :process 1}\n"
    )
    assert "1 record sent, 1 polled" in str(verify(path))
