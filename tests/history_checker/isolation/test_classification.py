"""Classification and explanation of anomalies in corner cases: aborted writers, initial values, sets."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation.check import check
from dscheck.consistency.isolation.registers import unordered
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, OK, History
from history_checker.isolation.textbook import one_by_one, overlapping


def test_dirty_write_is_reported_only_if_every_version_order_has_one() -> None:
    history = overlapping(["x1 y1"], ["x2 y2"], ["x=1 y=2"])
    (result,) = unordered.check_levels(history, ["serializable"])
    assert result.verdict is Verdict.VIOLATED
    assert [anomaly.name for anomaly in result.anomalies] == ["G-single"]
    assert check(history, ["read-uncommitted"])[0].verdict is Verdict.HOLDS


def test_unknown_element_is_undecided_in_a_partial_history() -> None:
    def build_history(**hints: Any) -> History:
        builder = Builder(name="part.jsonl", hints=hints)
        builder.respond(builder.invoke("p", "txn", micro=[("r", "x", (1,))]))
        return builder.build()

    assert {result.verdict for result in check(build_history(partial=True))} == {Verdict.UNDECIDED}
    assert {result.verdict for result in check(build_history(initial=(1,)))} == {Verdict.HOLDS}
    assert check(build_history(), ["read-committed"])[0].verdict is Verdict.VIOLATED


def test_data_type_is_detected_from_the_micro_operations() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("w", "x", 2)]))
    builder.respond(builder.invoke(1, "txn", micro=[("scan", "*", {"x": 2})]))
    assert verify(builder.build(), consistency=["serializable"]).verdict is Verdict.HOLDS
    builder = Builder()
    builder.respond(builder.invoke(0, "txn", micro=[("add", "x", 1), ("r", "x", (1,))]))
    assert verify(builder.build(), consistency=["serializable"]).datatype == "set"


def build_overlapping(
    *micros: Sequence[tuple[str, Any, Any]], failed: Sequence[int] = (), **hints: Any
) -> History:
    """Build concurrent transactions, each in its own session."""
    builder = Builder(hints=hints)
    for number in [builder.invoke(index, "txn", micro=micro) for index, micro in enumerate(micros)]:
        builder.respond(number, outcome=FAIL if number in failed else OK)
    return builder.build()


def list_anomaly_names(history: History, level: str) -> list[str]:
    """Return the names of the anomalies that violate a level; none if it holds."""
    (result,) = check(history, [level])
    assert result.verdict is (Verdict.VIOLATED if result.anomalies else Verdict.HOLDS)
    return [anomaly.name for anomaly in result.anomalies]


@pytest.mark.parametrize("seen", [1, 2])
def test_elements_of_one_set_read_are_unordered(seen: int) -> None:
    history = build_overlapping([("add", "s", 1), ("add", "s", 2)], [("r", "s", frozenset([seen]))])
    assert list_anomaly_names(history, "monotonic-atomic-view") == []
    assert list_anomaly_names(history, "read-atomic") == ["G-single"]


@pytest.mark.parametrize(
    "micro",
    [
        [("w", "x", 1), ("r", "x", 99)],
        [("append", "x", 1), ("r", "x", (1, 99))],
        [("append", "x", 1), ("r", "x", (99, 1))],
        [("add", "x", 1), ("r", "x", frozenset([1, 99]))],
    ],
)
def test_garbage_read_is_found_after_an_own_write(micro: list[tuple[str, str, Any]]) -> None:
    history = build_overlapping(micro)
    assert list_anomaly_names(history, "read-uncommitted") == ["garbage read"]
    assert not check(history, ["read-uncommitted"])[0].vacuous


def test_garbage_read_of_a_set_names_the_element() -> None:
    (result,) = check(
        build_overlapping([("add", "x", 1), ("r", "x", frozenset([1, 99]))]), ["read-uncommitted"]
    )
    (anomaly,) = result.anomalies
    assert anomaly.key == "x"
    assert anomaly.witness.sentence == "process 0 (line 1) found 99 in set x, but no transaction added it."


def test_cycle_that_an_aborted_append_explains_is_no_dirty_write() -> None:
    """The 3 has two possible writers. If it is the aborted one's, there is no cycle."""
    history = build_overlapping(
        [("append", "x", 3)],
        [("append", "x", 3), ("append", "y", 4)],
        [("append", "x", 5), ("append", "y", 6)],
        [("r", "x", (3, 5)), ("r", "y", (6, 4))],
        failed=[0],
    )
    assert list_anomaly_names(history, "read-uncommitted") == []
    (result,) = check(history, ["read-committed"])
    assert result.verdict is Verdict.VIOLATED
    assert "process 0 (line 1) also wrote 3 to key x, and aborted" in result.anomalies[0].witness.details[0]
    assert 0 in result.anomalies[0].witness.operations


def test_lost_element_mentions_an_aborted_writer_of_the_same_value() -> None:
    appends = [("append", "x", 2), ("append", "x", 3)]
    history = build_overlapping([("append", "x", 3)], appends, [("r", "x", (3,))], failed=[0])
    (result,) = check(history, ["read-committed"])
    assert "process 0 (line 1) also wrote 3 to key x, and aborted" in result.anomalies[0].witness.details[0]
    assert 0 in result.anomalies[0].witness.operations


def test_duplicate_from_an_aborted_writer_is_an_aborted_read() -> None:
    history = build_overlapping(
        [("append", "x", 3)],
        [("append", "x", 3), ("append", "x", 4)],
        [("append", "x", 5)],
        [("r", "x", (3, 5, 3, 4))],
        failed=[0],
    )
    assert list_anomaly_names(history, "read-uncommitted") == []
    assert "G1a" in list_anomaly_names(history, "read-committed")
    assert not {"duplicate elements", "G1c"} & set(list_anomaly_names(history, "read-committed"))


def test_a_phantom_is_no_fractured_read_of_items() -> None:
    history = build_overlapping([("w", 1, 8), ("w", 2, 9)], [("scan", "*", {1: 8})])
    assert list_anomaly_names(history, "repeatable-read") == list_anomaly_names(history, "read-atomic") == []
    assert list_anomaly_names(history, "snapshot-isolation") == ["G-single-predicate"]


@pytest.mark.parametrize(
    ("micros", "sentence"),
    [
        (
            [[("append", 7, 1), ("append", 7, 2)], [("append", 7, 3), ("r", 7, (2, 3))]],
            "process 1 (line 2) read [2 3] from key 7, which lacks 1, "
            "although process 0 (line 1) appended it before 2.",
        ),
        (
            [[("append", 7, 1), ("append", 7, 2)], [("r", 7, (2, 1))]],
            "process 1 (line 2) read [2 1] from key 7, in which 2 precedes 1, "
            "but process 0 (line 1) appended them in the opposite order.",
        ),
        (
            [[("append", 7, 8)], [("append", 7, 9)], [("r", 7, (8,))], [("r", 7, (9,))]],
            "process 3 (line 4) read [9] from key 7, and process 2 (line 3) read [8], "
            "but neither is a prefix of the other.",
        ),
    ],
)
def test_explains_impossible_lists(micros: list[Any], sentence: str) -> None:
    (result,) = check(build_overlapping(*micros), ["read-committed"])
    assert sentence in [anomaly.witness.sentence for anomaly in result.anomalies]


@pytest.mark.parametrize(
    ("kind", "initial", "complete", "incomplete"),
    [("append", [7], (7, 1), (1,)), ("add", [7], frozenset([7, 1]), frozenset([1])), ("w", 7, 7, None)],
)
def test_reads_must_include_the_initial_value(
    kind: str, initial: Any, complete: Any, incomplete: Any
) -> None:
    def build_history(read: Any) -> History:
        return build_overlapping([(kind, "x", 1)], [("r", "x", read)], initial=initial)

    assert list_anomaly_names(build_history(complete), "strict-serializable") == []
    assert list_anomaly_names(build_history(incomplete), "read-committed") in (
        ["lost element"],
        ["garbage read"],
    )


def test_stale_read_that_needs_real_time_is_not_a_session_anomaly() -> None:
    """Only real time shows that the session's own write is the newer version."""
    history = one_by_one((1, "x1"), (0, "x2"), (0, "x=1"))
    assert list_anomaly_names(history, "strong-session-read-atomic") == []
    assert list_anomaly_names(history, "strong-read-atomic") == ["G-single-realtime"]


def test_unread_element_can_be_part_of_a_read_skew() -> None:
    """Whether 3 or 4 came first, one transaction missed a write that it had to see."""
    history = build_overlapping(
        [("append", "y", 8)],
        [("append", "x", 4), ("r", "y", (8,)), ("r", "x", (4,))],
        [("r", "y", ()), ("append", "x", 3)],
    )
    assert list_anomaly_names(history, "snapshot-isolation") == ["G-single"]


def test_read_only_sets_are_not_treated_as_registers() -> None:
    assert list_anomaly_names(build_overlapping([("r", "x", frozenset())]), "serializable") == []


@pytest.mark.parametrize(
    ("sessions", "level"),
    [
        ([["y=[] x=[1] y=[]"], ["x+1 y+1"]], "monotonic-atomic-view"),
        ([["y= x=1 y="], ["x1 y1"]], "monotonic-atomic-view"),
        ([["x2 y1 z="], ["x1 y= z1"]], "parallel-snapshot"),
        ([["x1 y1"], ["x2 y2"], ["x=1 y=2"]], "read-atomic"),
    ],
)
def test_finds_small_violations(sessions: list[list[str]], level: str) -> None:
    assert list_anomaly_names(overlapping(*sessions), level)


def test_wr_edge_of_a_list_names_the_element_and_its_writer() -> None:
    (result,) = check(overlapping(["x+10 x+11 y=[7]"], ["y+7 x=[10,11]"]), ["read-committed"])
    assert [edge.sentence for edge in result.anomalies[0].witness.edges] == [
        "line 1 before line 2: "
        "process 1 (line 2) read [10 11] from key x, which includes 11, appended by process 0 (line 1).",
        "line 2 before line 1: "
        "process 0 (line 1) read [7] from key y, which includes 7, appended by process 1 (line 2).",
    ]
