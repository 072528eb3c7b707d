"""The minimal history of each named anomaly, and the levels that it violates."""

from __future__ import annotations

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import LEVELS
from dscheck.consistency.isolation.check import check
from dscheck.consistency.isolation.transactions import infer_from_appends
from dscheck.consistency.level_result import Anomaly, LevelResult
from dscheck.consistency.levels import list_implied, select_strongest, select_weakest
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, History
from history_checker.isolation.textbook import one_by_one, overlapping

TEXTBOOK = {
    "dirty write": (overlapping(["x+1 y+1"], ["x+2 y+2"], ["x=[1,2] y=[2,1]"]), "G0", "read-uncommitted"),
    "aborted read": (overlapping(["x+1!"], ["x=[1]"]), "G1a", "read-committed"),
    "write on top of an aborted write": (
        overlapping(["x+1!"], ["x+2"], ["x=[1,2]"]),
        "dirty update",
        "read-committed",
    ),
    "intermediate read": (overlapping(["x+1 x+2"], ["x=[1]"]), "G1b", "read-committed"),
    "circular information flow": (overlapping(["x+1 y=[1]"], ["y+1 x=[1]"]), "G1c", "read-committed"),
    "own write not seen": (overlapping(["x+1 x=[]"]), "internal", "read-committed"),
    "own write seen before it was made": (overlapping(["x=[1] x+1"]), "future read", "read-committed"),
    "one write took effect twice": (
        overlapping(["x+1"], ["x=[1,1]"]),
        "duplicate elements",
        "read-committed",
    ),
    "reads disagree on the order of elements": (
        overlapping(["x+1"], ["x+2"], ["x+3"], ["x=[1,2]"], ["x=[1,3]"]),
        "incompatible order",
        "read-committed",
    ),
    "value that was never written": (overlapping(["x+1"], ["x=[1,9]"]), "garbage read", "read-uncommitted"),
    "lost update": (overlapping(["x=[] x+1"], ["x=[] x+2"], ["x=[1,2]"]), "G-single", "repeatable-read"),
    "non-repeatable read": (overlapping(["x+1"], ["x=[] x=[1]"]), "G-single", "read-atomic"),
    "fractured read": (overlapping(["x+1 y+1"], ["x=[] y=[1]"]), "G-single", "read-atomic"),
    "read skew": (
        overlapping(["x+1"], ["x=[1] y+1"], ["y=[1] x=[]"]),
        "G-single",
        "repeatable-read",
    ),
    "long fork": (
        overlapping(["x+1"], ["y+1"], ["x=[1] y=[]"], ["x=[] y=[1]"]),
        "G-nonadjacent",
        "snapshot-isolation",
    ),
    "write skew": (overlapping(["x=[] y+1"], ["y=[] x+1"]), "G2-item", "repeatable-read"),
    "stale read within a session": (
        one_by_one((0, "x+1"), (0, "x=[]")),
        "G-single-session",
        "strong-session-read-atomic",
    ),
    "stale read": (one_by_one((0, "x+1"), (1, "x=[]")), "G-single-realtime", "strong-read-atomic"),
    "read of the future": (
        one_by_one((0, "x=[1]"), (1, "x+1")),
        "G1c-realtime",
        "strong-read-committed",
    ),
}


def index_anomalies(results: list[LevelResult]) -> dict[str, Anomaly]:
    return {anomaly.everyday: anomaly for result in results for anomaly in result.anomalies}


@pytest.mark.sampled(7)
@pytest.mark.parametrize("everyday", TEXTBOOK)
def test_anomaly_is_found_and_named(everyday: str) -> None:
    history, name, level = TEXTBOOK[everyday]
    results = check(history)
    assert index_anomalies(results)[everyday].name == name
    violated = {result.level for result in results if result.verdict is Verdict.VIOLATED}
    assert level in violated
    assert not violated.intersection(list_implied(level)) or everyday == "lost update"


@pytest.mark.sampled(2)
@pytest.mark.parametrize("everyday", TEXTBOOK)
def test_levels_below_the_weakest_violated_one_hold(everyday: str) -> None:
    results = check(TEXTBOOK[everyday][0])
    satisfied = {result.level for result in results if result.verdict is Verdict.HOLDS}
    violated = {result.level for result in results if result.verdict is Verdict.VIOLATED}
    assert satisfied | violated == set(LEVELS)
    for name in select_weakest(violated):
        assert set(list_implied(name)) <= satisfied
    for name in select_strongest(satisfied):
        assert not satisfied.intersection(other for other in LEVELS if name in list_implied(other))


def test_valid_history_satisfies_every_level() -> None:
    results = check(one_by_one((0, "x+1 y+1"), (1, "x=[1] x+2"), (0, "x=[1,2] y=[1]")))
    assert {result.verdict for result in results} == {Verdict.HOLDS}
    assert select_strongest({result.level for result in results}) == ("strict-serializable",)


def test_explanations_name_both_transactions_and_the_values() -> None:
    anomaly = index_anomalies(check(overlapping(["x=[] y+1"], ["y=[] x+1"])))["write skew"]
    assert [edge.sentence for edge in anomaly.witness.edges] == [
        "line 1 before line 2: "
        "process 0 (line 1) read [] from key x, which lacks 1, appended by process 1 (line 2).",
        "line 2 before line 1: "
        "process 1 (line 2) read [] from key y, which lacks 1, appended by process 0 (line 1).",
    ]


def test_ambiguous_writer_leaves_the_level_undecided() -> None:
    history = overlapping(["x+1"], ["x+1"], ["x=[1]"])
    (result,) = check(history, ["serializable"])
    assert result.verdict is Verdict.UNDECIDED
    assert "written more than once" in result.undecided_reason


def test_strict_levels_need_a_real_time_order() -> None:
    builder = Builder(ordered_in_time=False)
    builder.respond(builder.invoke(0, "txn", micro=[("append", "x", 1)]))
    verdicts = {result.level: result.verdict for result in check(builder.build())}
    assert verdicts["strict-serializable"] is Verdict.UNDECIDED
    assert verdicts["strong-session-serializable"] is Verdict.HOLDS


@pytest.mark.slow
def test_expired_time_limit_leaves_all_levels_undecided() -> None:
    reads = [f"x=[{','.join(map(str, range(1, size)))}]" for size in range(1, 600)]
    results = check(overlapping([f"x+{index}" for index in range(1, 600)], reads), None, Limits(seconds=0.0))
    assert {result.verdict for result in results} == {Verdict.UNDECIDED}
    assert "the time limit was reached" in results[0].covered


@pytest.mark.slow
def test_cycle_is_reported_after_the_time_limit() -> None:
    size = 3000
    builder = Builder()
    ring = [
        [("append", index, index), ("r", (index + 1) % size, ((index + 1) % size,))] for index in range(size)
    ]
    for operation in [builder.invoke(index, "txn", micro=micro) for index, micro in enumerate(ring)]:
        builder.respond(operation)
    cycle = infer_from_appends(builder.build()).cycle("G1c", "", seconds=0.0)
    assert cycle is not None
    steps, is_shortest, _, _ = cycle
    assert len(steps) == size
    assert not is_shortest, "there was no time to search for a shorter cycle"


def test_rejects_unknown_levels_and_non_list_reads() -> None:
    history = overlapping(["x+1"])
    with pytest.raises(DscheckError, match="unknown isolation level: strongest"):
        check(history, ["strongest"])
    with pytest.raises(DscheckError, match="Record a list"):
        check(overlapping(["x+1 x=1"]))


def build_concurrent(*transactions: tuple[list[tuple[str, object, object]], int]) -> History:
    builder = Builder()
    operations = [
        (builder.invoke(index, "txn", micro=micro), outcome)
        for index, (micro, outcome) in enumerate(transactions)
    ]
    for operation, outcome in operations:
        builder.respond(operation, outcome=outcome)
    return builder.build()


def test_phantoms_break_serializability_but_not_repeatable_reads() -> None:
    """Adya's G2: both scan all keys, find nothing, and insert."""
    results = check(
        build_concurrent(([("scan", "*", {}), ("w", "a", 1)], 0), ([("scan", "*", {}), ("w", "b", 1)], 0))
    )
    verdicts = {result.level: result.verdict for result in results}
    assert verdicts["serializable"] is Verdict.VIOLATED
    assert verdicts["repeatable-read"] is Verdict.HOLDS
    assert verdicts["snapshot-isolation"] is Verdict.HOLDS
    assert index_anomalies(results)["phantom"].name == "G2"


def test_phantom_within_one_transaction_is_read_skew() -> None:
    two_scans = [("scan", "*", {}), ("scan", "*", {"a": 1})]
    results = check(build_concurrent(([("w", "a", 1)], 0), (two_scans, 0)))
    verdicts = {result.level: result.verdict for result in results}
    assert verdicts["snapshot-isolation"] is Verdict.VIOLATED
    assert verdicts["read-committed"] is Verdict.HOLDS


def test_predicates_of_unknown_match_leave_levels_undecided() -> None:
    results = check(
        build_concurrent(([("scan", "v > 3", {}), ("w", "b", 1)], 0), ([("w", "a", 1)], 0)), ["serializable"]
    )
    assert results[0].verdict is Verdict.UNDECIDED


def test_phantom_is_found_if_another_read_shows_that_the_key_matches() -> None:
    """The checker cannot evaluate `v > 3`, but a later read of that predicate returns both keys."""
    results = check(
        build_concurrent(
            ([("scan", "v > 3", {}), ("w", "a", 5)], 0),
            ([("scan", "v > 3", {}), ("w", "b", 5)], 0),
            ([("scan", "v > 3", {"a": 5, "b": 5})], 0),
        ),
        ["serializable", "repeatable-read"],
    )
    assert [result.verdict for result in results] == [Verdict.VIOLATED, Verdict.HOLDS]


def test_aborted_predicate_reads_are_ignored() -> None:
    results = check(build_concurrent(([("scan", "*", {}), ("w", "a", 1)], FAIL), ([("scan", "*", {})], 0)))
    assert {result.verdict for result in results} == {Verdict.HOLDS}


def test_sets_in_transactions_are_checked_per_element() -> None:
    added = [("add", "s", 1), ("add", "t", 1)]
    results = check(build_concurrent((added, 0), ([("r", "s", {1}), ("r", "t", set())], 0)))
    verdicts = {result.level: result.verdict for result in results}
    assert verdicts["read-atomic"] is Verdict.VIOLATED
    assert verdicts["read-committed"] is Verdict.HOLDS
    assert "fractured read" in index_anomalies(results)


def build_bank(*reads: dict[str, int]) -> History:
    builder = Builder()
    builder.respond(builder.invoke(0, "transfer", {"from": "a", "to": "b", "amount": 3}))
    for read in reads:
        builder.respond(builder.invoke(1, "read"), read)
    return builder.build()


def test_wrong_bank_total_violates_snapshot_isolation() -> None:
    results = {result.level: result for result in check(build_bank({"a": 7, "b": 3}, {"a": 7, "b": 2}))}
    assert results["constant-total"].verdict is Verdict.VIOLATED
    assert results["snapshot-isolation"].verdict is Verdict.VIOLATED
    assert results["read-committed"].verdict is Verdict.UNDECIDED
    assert (
        "undecided because this level cannot be decided from the bank's totals"
        in results["read-committed"].covered
    )


def test_linearizable_bank_satisfies_every_level() -> None:
    results = {result.level: result for result in check(build_bank({"a": 7, "b": 3}, {"a": 7, "b": 3}))}
    assert {result.verdict for result in results.values()} == {Verdict.HOLDS}
    assert results["serializable"].implied_by is not None


def test_negative_balance_is_a_violation() -> None:
    (result,) = check(build_bank({"a": -3, "b": 3}), ["non-negative-balances"])
    assert result.verdict is Verdict.VIOLATED
