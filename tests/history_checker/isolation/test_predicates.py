"""Predicate reads: verdicts match the oracle, with or without a known version order."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import canonicalize
from dscheck.consistency.isolation.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, History
from history_checker.brute.isolation import find_satisfied_levels
from history_checker.isolation.generators import Micro, generate_history, interleave
from history_checker.rows import list_left_out
from support.sampling import scale_count


def build_concurrent(*transactions: list[Micro], outcomes: tuple[int, ...] = ()) -> History:
    """Build concurrent transactions, each in its own session. By default all commit."""
    builder = Builder()
    operations = [builder.invoke(index, "txn", micro=micro) for index, micro in enumerate(transactions)]
    for index, operation in enumerate(operations):
        builder.respond(operation, **({"outcome": outcomes[index]} if outcomes else {}))
    return builder.build()


def insert_scans(rng: Random, micros: list[list[Micro]]) -> list[list[Micro]]:
    """Insert a full scan into some of the transactions."""
    keys = sorted({str(key) for micro in micros for kind, key, _ in micro if kind == "w"})
    scanned = [list(micro) for micro in micros]
    for index, micro in enumerate(micros):
        if rng.random() < 0.5:
            continue
        position = rng.randint(0, len(micro))
        own = {key: value for kind, key, value in micro[:position] if kind == "w"}
        matched: dict[object, object] = {}
        for key in keys:
            written = [v for other in micros for kind, item, v in other if kind == "w" and item == key]
            matched[key] = own[key] if key in own else rng.choice([None, None, *written])
            if rng.random() < 0.02:
                matched[key] = None
        scanned[index].insert(
            position, ("scan", "*", {key: item for key, item in matched.items() if item is not None})
        )
    return scanned


@pytest.mark.slow
@settings(max_examples=scale_count(250), deadline=None)
@given(st.randoms(use_true_random=False))
def test_scans_of_everything_match_the_oracle(rng: Random) -> None:
    history = generate_history(rng, transactions=4, operations=2)
    rows = [history.operation(row) for row in range(len(history))]
    micros = [[(kind, key, value) for kind, key, value in row.micro] for row in rows]
    sessions = [int(process) for process in history.process]
    scanned = interleave(rng, sessions, insert_scans(rng, micros), list(history.outcome))
    expected = {canonicalize(name) for name in find_satisfied_levels(scanned)}
    results = {result.level: result.verdict for result in check(scanned)}
    assert {name for name, verdict in results.items() if verdict is Verdict.HOLDS} == expected
    assert {
        name for name, verdict in results.items() if verdict is Verdict.VIOLATED
    } == results.keys() - expected


def test_finds_phantoms_without_a_version_order() -> None:
    """The two blind writes of c are unordered, and either order contradicts one of the readers."""
    history = build_concurrent(
        *([("w", "a", 1)], [("w", "b", 1)], [("w", "c", 1)], [("w", "c", 2)]),
        [("scan", "*", {"a": 1, "c": 1})],
        [("scan", "*", {"b": 1, "c": 2})],
    )
    (serial, repeatable) = check(history, ["serializable", "repeatable-read"])
    assert (serial.verdict, repeatable.verdict) == (Verdict.VIOLATED, Verdict.HOLDS)
    assert {edge.kind for edge in serial.anomalies[0].witness.edges} >= {"wr", "predicate"}
    assert serial.anomalies[0].everyday == "phantom"


def test_scan_before_an_own_write_reads_the_initial_version() -> None:
    """Each scans all keys, finds nothing, and writes the same key. One had to see the other's write."""
    writers: list[list[Micro]] = [[("scan", "*", {}), ("w", "a", value)] for value in (1, 2)]
    results = {result.level: result.verdict for result in check(build_concurrent(*writers))}
    assert results["serializable"] is results["snapshot-isolation"] is Verdict.VIOLATED
    assert results["repeatable-read"] is Verdict.HOLDS


def test_scan_must_see_an_own_write() -> None:
    results = check(build_concurrent([("w", "a", 1), ("scan", "*", {})]), ["read-committed"])
    assert results[0].anomalies[0].name == "internal"


def test_unknown_matches_leave_only_levels_about_predicates_undecided() -> None:
    history = build_concurrent([("scan", "v > 3", {}), ("w", "b", 1)], [("w", "a", 1)], [("w", "a", 2)])
    results = {result.level: result for result in check(history)}
    assert results["serializable"].verdict is results["causal"].verdict is Verdict.UNDECIDED
    assert "unknown whether a predicate matches" in results["serializable"].undecided_reason
    assert results["repeatable-read"].verdict is Verdict.HOLDS


def test_scan_may_return_initial_values() -> None:
    history = build_concurrent([("w", "x", 1)], [("r", "x", 0), ("scan", "*", {"x": 0})])
    results = {result.level: result.verdict for result in check(replace(history, hints={"initial": 0}))}
    assert results["serializable"] is Verdict.HOLDS


@pytest.mark.parametrize("scan_result", [[1], "abc", 5, ["x", 1]])
def test_rejects_a_scan_result_that_is_not_a_map(scan_result: object) -> None:
    with pytest.raises(DscheckError, match="Record a map of keys to values"):
        check(build_concurrent([("scan", "*", scan_result)]))


def test_finds_garbage_and_aborted_reads_of_sets() -> None:
    results = check(build_concurrent([("add", "s", 1)], [("r", "s", {1, 5})]))
    assert {result.verdict for result in results} == {Verdict.VIOLATED}
    assert results[0].anomalies[0].name == "garbage read"
    aborted = build_concurrent([("add", "s", 1)], [("r", "s", {1})], outcomes=(FAIL, 0))
    assert check(aborted, ["read-committed"])[0].anomalies[0].name == "G1a"


def test_empty_scan_is_checked() -> None:
    builder = Builder()
    for micro in ([("w", "x", 1)], [("scan", "*", {})]):
        builder.respond(builder.invoke(0, "txn", micro=micro), micro=micro)
    results = check(builder.build())
    assert Verdict.VIOLATED in {result.verdict for result in results}
    assert "reads of single keys (there are none)" in list_left_out(results[-1])
