"""Presets and pairs of bounds, which one execution must satisfy jointly, against the oracle."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, History
from history_checker.brute.executions import Requirements, holds_jointly
from history_checker.sessions.generators import Access, all_sessions, one_by_one, sessions, transactions
from history_checker.sessions.timed_operations import Op, build_history
from support.sampling import scale_count, subsample

SESSION = {"cosmos-session": Requirements(sessions=True, prefix=True)}
BOUNDS = {
    f"bounded-staleness:k={k},t={t}ns": Requirements(versions=k, time=t) for k in (1, 2, 3) for t in (0, 2, 5)
}
PREFIX = {
    "consistent-prefix": Requirements(prefix=True),
    "cosmos-bounded-staleness:k=1,t=2ns": Requirements(prefix=True, versions=2, time=2),
    "cosmos-bounded-staleness:k=1": Requirements(prefix=True, versions=2),
    "cosmos-bounded-staleness:t=2ns": Requirements(prefix=True, time=2),
}


def assert_matches_oracle(
    history: History, levels: dict[str, Requirements], *, allow_undecided: bool = False
) -> None:
    operations = [history.operation(row) for row in range(len(history))]
    for result in check(history, tuple(levels)):
        if not (allow_undecided and result.verdict is Verdict.UNDECIDED):
            holds = holds_jointly(history, levels[result.level])
            assert result.verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED), (result, operations)
            assert bool(result.anomalies) is not holds


@pytest.mark.slow
@pytest.mark.parametrize(("shape", "keys"), [((2, 2), "x"), ((3, 1), "x"), ((1, 2), "xy"), ((2, 1, 1), "x")])
def test_all_small_histories_match_the_oracle(shape: tuple[int, ...], keys: str) -> None:
    for history in subsample(all_sessions(shape, keys)):
        assert_matches_oracle(history, SESSION)


@pytest.mark.slow
@settings(max_examples=scale_count(200))
@given(sessions())
def test_session_preset_matches_the_oracle(history: History) -> None:
    assert_matches_oracle(history, SESSION)


@settings(max_examples=scale_count(150))
@given(sessions(max_operations=6, infos=True, cas=True, duplicates=True))
def test_session_preset_with_ambiguous_reads_matches_the_oracle(history: History) -> None:
    assert_matches_oracle(history, SESSION, allow_undecided=True)


@pytest.mark.slow
@settings(max_examples=scale_count(150))
@given(sessions(max_operations=6, keys="x", timed=True, infos=True))
def test_two_bounds_match_the_oracle(history: History) -> None:
    assert_matches_oracle(history, BOUNDS)


@pytest.mark.slow
@settings(max_examples=scale_count(150))
@given(sessions(max_operations=5, keys="x", touching=True))
def test_two_bounds_with_back_to_back_operations_match_the_oracle(history: History) -> None:
    assert_matches_oracle(history, BOUNDS)


@pytest.mark.slow
@settings(max_examples=scale_count(200))
@given(st.one_of(transactions(), transactions(timed=True)))
def test_transactions_match_the_oracle(history: History) -> None:
    assert_matches_oracle(history, SESSION | PREFIX, allow_undecided=True)


def test_explains_conflicting_guarantees_by_the_operations_of_the_session() -> None:
    """Writes-follow-reads puts 2 after 1, and read-your-writes then forbids reading 1."""
    history = one_by_one(
        [
            Access(0, "write", "x", 1, None),
            Access(1, "read", "x", None, 1),
            Access(1, "write", "x", 2, None),
            Access(1, "read", "x", None, 1),
        ]
    )
    parts = check(history, ["read-your-writes", "writes-follow-reads", "monotonic-reads", "monotonic-writes"])
    assert {result.verdict for result in parts} == {Verdict.HOLDS}
    result = check(history, ["cosmos-session"])[0]
    assert result.verdict is Verdict.VIOLATED
    assert "together: violated" in result.covered
    witness = result.anomalies[0].witness
    assert witness.operations == (0, 1, 2, 3)
    assert sorted(edge.sentence.split(": ")[1] for edge in witness.edges) == [
        "process 1 read 1 from key x (line 2) and then wrote 2 to key x (line 3)",
        "process 1 wrote 2 to key x (line 3) and then read 1 from key x (line 4)",
    ]


def test_bounds_that_need_different_orders_are_violated_jointly() -> None:
    """k=2 needs the write order 3, 2, 4, and t=12ns needs 3, 4, 2."""
    builder = Builder(hints={"initial": None})
    events = sorted(
        [
            (4, 0, "a", 2, 16),
            (6, 1, "b", 3, 10),
            (11, 2, "b", 4, 33),
            (22, 3, "a", None, 42),
            (53, 4, "a", None, 77),
        ]
    )
    seen = {3: 3, 4: 2}
    for begin, number, process, value, end in events:
        operation = builder.invoke(process, "read" if value is None else "write", value, key="x", at=begin)
        builder.respond(operation, seen.get(number), at=end)
    names = ["bounded-staleness:k=2", "bounded-staleness:t=12ns", "bounded-staleness:k=2,t=12ns"]
    verdicts = [result.verdict for result in check(builder.build(), names)]
    assert verdicts == [Verdict.HOLDS, Verdict.HOLDS, Verdict.VIOLATED]


def test_two_bounds_are_not_violated_if_too_many_writes_overlap_to_search() -> None:
    """The order 2, 1, 5, 3, 4 satisfies both bounds, and the unread writes can follow it after all reads.

    With 62 of those, the search for both bounds exceeds its window of 64 versions; that for k alone does not.
    """
    operations = [
        Op(1, "write", 1, None, 2, 24),
        Op(2, "write", 2, None, 20, 40),
        Op(3, "write", 3, None, 28, 38),
        Op(4, "write", 4, None, 31, 59),
        Op(5, "write", 5, None, 32, 52),
        Op(6, "read", None, 5, 44, 90),
        Op(7, "read", None, 1, 45, 46),
        Op(8, "read", None, 3, 64, 91),
    ]
    unread = [Op(number, "write", number, None, 58, number) for number in range(100, 162)]
    levels = ["bounded-staleness:k=3,t=8ns"]
    assert check(build_history(*operations), levels)[0].verdict is Verdict.HOLDS
    (result,) = check(build_history(*operations, *unread), levels)
    assert result.verdict is Verdict.UNDECIDED
    assert "too many orders to check both together" in str(result)


def test_few_transactions_are_tried_in_all_orders() -> None:
    """Only x1, then y3 with x4, then y2, then x5 explains the last read."""
    builder = Builder()
    for process, operations in (
        (0, [("w", "x", 1)]),
        (0, [("w", "y", 2)]),
        (1, [("w", "y", 3), ("w", "x", 4)]),
        (1, [("r", "y", 2), ("r", "x", 5)]),
        (0, [("w", "x", 5)]),
    ):
        builder.respond(builder.invoke(process, "txn", micro=operations), micro=operations)
    assert check(builder.build(), ["consistent-prefix"])[0].verdict is Verdict.HOLDS


def test_indeterminate_write_takes_effect_for_all_guarantees_or_none() -> None:
    """The first read shows that it took effect, and that session then wrote 2."""
    history = one_by_one(
        [
            Access(0, "write", "x", 1, None, INFO),
            Access(1, "read", "x", None, 1),
            Access(1, "write", "x", 2, None),
            Access(2, "read", "x", None, 2),
            Access(2, "read", "x", None, 1),
        ]
    )
    assert check(history, ["cosmos-session"])[0].verdict is Verdict.VIOLATED
