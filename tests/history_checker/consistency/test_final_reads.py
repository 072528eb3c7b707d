"""A read that is marked as final counts as such, whatever its position and the clock say."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from dscheck import Builder, Verdict, read, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.writing import write
from history_checker.consistency.test_out_of_core import verify_partitioned

FINAL = True
CASES = {
    "set": ([("a", "add", 1, None), ("a", "add", 2, None)], "read", (1, 2), (1,)),
    "counter": ([("a", "add", 3, None), ("a", "add", 2, None)], "read", 5, 3),
    "register": ([("a", "write", 1, None), ("a", "write", 2, None)], "read", 2, 1),
}
"""By data type: updates, the function that reads, and a right and a stale result."""


def build(*steps: tuple[Any, ...], is_timed: bool = True) -> History:
    """Build a history of successive (process, function, argument, result) or (..., FINAL)."""
    builder = Builder(ordered_in_time=is_timed)
    for process, function, argument, result, *final in steps:
        builder.respond(builder.invoke(process, function, argument, final=bool(final)), result)
    return builder.build()


@pytest.mark.sampled(3)
@pytest.mark.parametrize("datatype", CASES)
def test_without_times_a_stale_final_read_is_a_violation(datatype: str) -> None:
    updates, function, right, stale = CASES[datatype]

    def check(*read: Any) -> Verdict:
        return verify(build(("b", function, None, *read), *updates, is_timed=False)).verdict

    assert check(stale) is Verdict.HOLDS
    assert check(stale, FINAL) is Verdict.VIOLATED
    assert check(right, FINAL) is Verdict.HOLDS


@pytest.mark.sampled(5)
@pytest.mark.parametrize("is_timed", [True, False])
@pytest.mark.parametrize(
    ("datatype", "level"),
    [
        ("set", "convergent"),
        ("set", "lossless"),
        ("set", "eventual"),
        ("counter", "convergent"),
        ("register", "eventual"),
    ],
)
def test_only_the_marked_reads_are_final(datatype: str, level: str, is_timed: bool) -> None:
    updates, function, right, stale = CASES[datatype]

    def check(marked: Any, unmarked: Any) -> Verdict:
        reads = [("b", function, None, marked, FINAL), ("b", function, None, unmarked)]
        return verify(build(*updates, *reads, is_timed=is_timed), consistency=[level]).verdict

    assert check(stale, right) is Verdict.VIOLATED
    assert check(right, stale) is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("datatype", ["set", "counter"])
def test_a_final_read_need_not_see_an_update_that_began_later(datatype: str) -> None:
    (first, second), function, right, earlier = CASES[datatype]
    assert verify(build(first, ("b", function, None, earlier, FINAL), second), consistency=["convergent"])
    nothing = ("b", function, None, None, FINAL)
    assert verify(build(first, nothing, second), consistency=["convergent"]).verdict is Verdict.VIOLATED
    assert verify(build(first, second, ("b", function, None, right, FINAL)), consistency=["convergent"])


def test_a_marked_empty_dequeue_shows_a_lost_element() -> None:
    puts = [("a", "enqueue", 1, None), ("a", "enqueue", 2, None)]
    take, empty = ("c", "dequeue", None, 1), ("b", "dequeue", None, None)
    options: dict[str, Any] = {"consistency": ["at-least-once"]}
    assert verify(build(*puts, empty, take), **options).verdict is Verdict.UNDECIDED
    assert verify(build(*puts, (*empty, FINAL), take), **options).verdict is Verdict.VIOLATED
    assert verify(build(empty, *puts, take, is_timed=False))
    assert verify(build((*empty, FINAL), *puts, take, is_timed=False)).verdict is Verdict.VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize("check", [verify, verify_partitioned])
def test_a_marked_write_is_an_error(check: Any, tmp_path: Path) -> None:
    writes = [("a", "write", value, None) for value in range(20)]
    write(build(*writes, ("a", "write", 1, None, FINAL), *writes), path := tmp_path / "run.jsonl")
    with pytest.raises(HistoryError, match=r"line 42.*write is marked as a final read"):
        check(path)


def test_a_marked_transaction_must_only_read() -> None:
    builder = Builder()
    builder.respond(builder.invoke("a", "txn", micro=[("r", "x", None), ("w", "x", 1)], final=True))
    with pytest.raises(HistoryError, match="marked as a final read"):
        verify(builder.build())


@pytest.mark.parametrize("has_times", [True, False])
def test_marks_are_written_and_read_back(has_times: bool, tmp_path: Path) -> None:
    builder = Builder()
    for row in range(3):
        call = builder.invoke("a", "read", final=row == 1, at=2 * row if has_times else None)
        builder.respond(call, at=2 * row + 1 if has_times else None)
    write(builder.build(), tmp_path / "run.jsonl")
    assert np.array_equal(read(tmp_path / "run.jsonl").final, [False, True, False])


@pytest.mark.parametrize(
    ("invocation", "completion", "message"),
    [
        ({"final": "yes"}, {}, "final must be true or false"),
        ({}, {"final": True}, "mark only the invocation"),
    ],
)
def test_a_malformed_mark_is_refused(invocation: Any, completion: Any, message: str, tmp_path: Path) -> None:
    lines = [{"dscheck": 1}, {"type": "invoke", "process": 0, "f": "read", **invocation}]
    lines.append({"type": "ok", "process": 0, **completion})
    (tmp_path / "run.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    with pytest.raises(HistoryError, match=message):
        read(tmp_path / "run.jsonl")


def build_transactions(*steps: tuple[Any, ...]) -> History:
    """Build successive transactions on one key, given as (kind, value), (..., FINAL) or (..., "info")."""
    builder = Builder()
    for process, (kind, value, *marks) in enumerate(steps):
        call = builder.invoke(process, "txn", micro=[(kind, "x", value)], final=FINAL in marks)
        if "info" not in marks:
            builder.respond(call)
    return builder.build()


@pytest.mark.parametrize(
    ("steps", "rows"),
    [
        ([("append", 1), ("append", 2), ("r", (1,), FINAL), ("r", (1,), FINAL)], (1, 2)),
        ([("append", 1), ("append", 2), ("append", 3), ("r", (1, 3), FINAL)], (1, 3)),
        ([("append", 1), ("r", None, FINAL)], (0, 1)),
        ([("add", 1), ("add", 2), ("r", frozenset({2}), FINAL)], (0, 2)),
        ([("w", 1), ("w", 2), ("r", 1, FINAL)], (1, 2)),
        ([("w", 1), ("r", None, FINAL)], (0, 1)),
        # these are violations too, but the write may not be lost
        ([("append", 1), ("append", 2), ("r", (1,))], None),
        ([("append", 1), ("append", 2), ("r", (1,), FINAL), ("r", (1, 2), FINAL)], None),
        ([("append", 1), ("append", 2), ("r", (1,), FINAL), ("r", (1, 2))], None),
        ([("append", 1), ("append", 2, "info"), ("r", None), ("r", (1,), FINAL)], None),
        ([("append", 1), ("r", None), ("r", (1,), FINAL), ("append", 2)], None),
        ([("w", 1), ("w", 2), ("r", 1), ("r", 2, FINAL)], None),
        ([("w", 1, "info"), ("w", 2), ("r", None), ("r", 1, FINAL)], None),
        ([("w", 1), ("r", None), ("delete", None), ("r", None, FINAL)], None),
    ],
)
def test_a_write_that_no_final_read_has_is_called_lost(
    steps: list[tuple[Any, ...]], rows: tuple[int, int] | None
) -> None:
    result = verify(build_transactions(*steps))
    anomalies = {anomaly.name: anomaly for anomaly in result.level_result("strict-serializable").anomalies}
    lost = anomalies.pop("lost write", None)
    assert anomalies, "the cycle keeps its name"
    assert (lost and lost.witness.operations) == rows
    assert ("lost write" in str(result)) is (rows is not None)
