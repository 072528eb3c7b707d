"""The witnesses and explanations of session and staleness anomalies."""

from __future__ import annotations

from dscheck.consistency.sessions.registers.check import check
from history_checker.sessions.timed_operations import Op, build_history


def test_explanation_does_not_assume_an_order_of_concurrent_writes() -> None:
    history = build_history(
        Op(0, "write", 1, None, 0, 3),
        Op(1, "write", 2, None, 1, 3),
        Op(0, "read", None, 2, 5, 6),
        Op(1, "read", None, 1, 8, 9),
    )
    for result in check(history, ["bounded-staleness:k=1", "bounded-staleness:t=0ns"]):
        witness = result.anomalies[0].witness
        assert "whichever write came last" in witness.sentence
        assert witness.operations == (0, 1, 2, 3)


def test_causal_witness_shows_the_path_from_write_to_read() -> None:
    history = build_history(
        Op(0, "write", 1, None, 0, 1),
        Op(0, "write", 5, None, 2, 3, key="y"),
        Op(1, "read", None, 5, 4, 5, key="y"),
        Op(1, "read", None, None, 6, 7),
    )
    for result in check(history, ["pram", "causal-memory", "causal-consistency"]):
        assert result.anomalies[0].witness.operations == (0, 1, 2, 3)
        assert [edge.kind for edge in result.anomalies[0].witness.edges] == ["session", "wr", "session"]


def test_explanation_names_the_writes_if_two_reads_return_the_same_value() -> None:
    history = build_history(
        Op(0, "write", 846, None, 0, 1),
        Op(0, "write", 847, None, 2, 3),
        Op(1, "read", None, 846, 4, 5),
        Op(1, "read", None, 847, 6, 7),
        Op(1, "read", None, 846, 8, 9),
    )
    (result,) = check(history, ["monotonic-reads"])
    assert result.anomalies[0].witness.sentence == (
        "process 1 read 847 from key x (line 4) and then read 846 from key x (line 5), "
        "which is an older version"
    )
    concurrent = build_history(
        Op(0, "write", 846, None, 0, 1),
        Op(2, "write", 847, None, 0, 1),
        Op(1, "read", None, 846, 4, 5),
        Op(1, "read", None, 847, 6, 7),
        Op(1, "read", None, 846, 8, 9),
    )
    (result,) = check(concurrent, ["monotonic-reads"])
    assert result.anomalies[0].witness.sentence == (
        "process 1 read 846 from key x (line 3), then read 847 from key x (line 4), "
        "and then read 846 from key x (line 5): "
        "it went back from the write of 847 (line 2) to the write of 846 (line 1)"
    )
