"""Eventual consistency against its definition, on small histories."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, History
from history_checker.brute.sessions import converges
from history_checker.sessions.generators import sessions
from history_checker.sessions.timed_operations import Op, build_history, check_verdicts
from support.sampling import scale_count

BOUNDS_BY_LEVEL = {"eventual": None, "eventual:t=0ns": 0, "eventual:t=3ns": 3}


@pytest.mark.slow
@settings(max_examples=scale_count(200))
@given(
    st.one_of(
        sessions(max_operations=6, timed=True, infos=True),
        sessions(max_operations=5, keys="x", timed=True, infos=True, duplicates=True),
    )
)
def test_convergence_matches_the_oracle(history: History) -> None:
    """A level is undecided if no read is late enough, or if a longer history might still converge."""
    operations = [history.operation(row) for row in range(len(history))]
    for result in check(history, tuple(BOUNDS_BY_LEVEL)):
        if result.verdict is not Verdict.UNDECIDED:
            holds = converges(history, BOUNDS_BY_LEVEL[result.level])
            assert result.verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED), (result, operations)


@pytest.mark.parametrize("last", [None, 1])
def test_a_write_that_timed_out_and_was_read_can_be_lost(last: int | None) -> None:
    """The final state is the previous one: nil, or the same process's earlier write."""
    builder = Builder(hints={"initial": None})
    if last is not None:
        builder.respond(builder.invoke("a", "write", last, key="x", at=0), at=5)
    builder.respond(builder.invoke("a", "write", 2, key="x", at=10), outcome=INFO, at=20)
    for index, seen in ((30, 2), (70, last)):
        builder.respond(builder.invoke("b", "read", key="x", at=index), seen, at=index + 10)
    results = check(builder.build(), ["eventual", "eventual:t=0ns"])
    assert [result.verdict for result in results] == [Verdict.UNDECIDED, Verdict.VIOLATED]
    assert results[1].anomalies[0].everyday == "a write was lost"


def test_ambiguous_indeterminate_writes_leave_convergence_undecided() -> None:
    writes = (Op(0, "write", 1, None, 0, 5), Op(1, "write", 3, None, 0, 5))
    pending = (Op(3, "write", 2, None, 60, None), Op(4, "write", 2, None, 60, None))
    reads = ((50, 3), (70, 2), (80, 1))
    steps = (Op(2, "read", None, value, index, index + 1) for index, value in reads)
    history = build_history(*writes, *pending, *steps)
    assert check_verdicts(history, "eventual:t=5ns") == {"eventual:t=5ns": Verdict.UNDECIDED}
