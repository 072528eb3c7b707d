"""The operations and sentences of witnesses, across the checkers."""

from __future__ import annotations

import re

import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation import check as isolation
from dscheck.consistency.linearizability import check as linearizability
from dscheck.consistency.sessions.registers import check as sessions
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from history_checker.consistency.builders import STALE_READ, build_sequential


def test_key_value_stores_use_the_register_algorithm() -> None:
    [result] = linearizability.check(build_sequential(*STALE_READ))
    assert result.algorithm == "near-linear algorithm for a kv"
    [anomaly] = result.anomalies
    assert anomaly.witness.operations == (0, 1, 2)
    assert anomaly.witness.sentence == (
        "b read 1 from key k (line 3) after a had overwritten it with 2 (line 2), and 1 was not written again"
    )


@pytest.mark.parametrize("start", [None, ""])
def test_an_empty_string_means_absent_unless_it_was_stored(start: str | None) -> None:
    absent = build_sequential(("a", "get", None, start), ("a", "put", 1, None), ("b", "get", None, 1))
    assert linearizability.check(absent)[0].verdict is Verdict.HOLDS
    gone = build_sequential(("a", "put", 1, None), ("b", "get", None, start))
    assert linearizability.check(gone)[0].verdict is Verdict.VIOLATED
    put = build_sequential(("a", "put", "", None), ("b", "get", None, ""))
    [result] = linearizability.check(put)
    assert (result.verdict, result.algorithm[:6]) == (Verdict.HOLDS, "search")


def test_a_stale_read_among_repeated_values_needs_no_search() -> None:
    steps = [("a", "put", index % 5, None) for index in range(400)]
    history = build_sequential(*steps, ("a", "put", 7, None), ("a", "put", 8, None), ("b", "get", None, 7))
    [result] = linearizability.check(history)
    assert result.anomalies[0].witness.operations == (400, 401, 402)


def test_a_witness_includes_every_cited_operation() -> None:
    builder = Builder()
    put1, put2 = (builder.invoke(process, "write", process) for process in (1, 2))
    for process, value in ((3, 1), (4, 2), (5, 1)):
        builder.respond(builder.invoke(process, "read"), value)
    builder.respond(put1)
    builder.respond(put2)
    [result] = linearizability.check(builder.build())
    assert {0, 1} < set(result.anomalies[0].witness.operations)
    twice = build_sequential(("a", "enqueue", 1, None), ("b", "dequeue", None, 1), ("c", "dequeue", None, 1))
    [result] = linearizability.check(twice)
    assert result.anomalies[0].witness.operations == (0, 1, 2)


def test_transactions_are_named_by_process_and_line() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("w", "x", 1)]))
    builder.respond(builder.invoke(1, "txn", micro=[("w", "x", 2)]))
    builder.respond(builder.invoke(2, "txn", micro=[("r", "x", 1)]))
    result = isolation.check(builder.build(), ["strict-serializable"])[0]
    text = " ".join(edge.sentence for anomaly in result.anomalies for edge in anomaly.witness.edges)
    assert "process 2 (line 3) read" in text
    assert not re.search(r"process \d+ (?!\(line)", text)


def test_a_staleness_anomaly_names_the_requested_bound() -> None:
    steps = [("a", "write", value, None) for value in range(20)]
    [result] = sessions.check(build_sequential(*steps, ("b", "read", None, 2)), ["bounded-staleness:k=2"])
    [anomaly] = result.anomalies
    assert anomaly.name == "not 2-atomic"
    assert "the bound is k=2, but the reads need at least k=18" in anomaly.witness.details


def test_consecutive_session_edges_are_merged() -> None:
    steps = [("a", "write", 1, None), ("a", "write", 2, None)]
    steps += [("b", "read", None, 2)] + [("b", "write", value, None) for value in range(10, 60)]
    steps += [("c", "read", None, 59), ("c", "read", None, 1)]
    [result] = sessions.check(build_sequential(*steps), ["causal-consistency"])
    assert result.verdict is Verdict.VIOLATED
    assert len(result.anomalies[0].witness.edges) < 8


@pytest.mark.slow
def test_suggests_info_for_a_failed_write_that_was_read() -> None:
    """Clients often record a timeout as a failure."""
    written = {"process": 1, "f": "write", "argument": 2, "type": "fail", "call": 1, "return": 2}
    read = {"process": 2, "f": "read", "result": 2, "call": 3, "return": 4}
    assert "as after a timeout, record it with the type info" in str(verify([written, read]))
