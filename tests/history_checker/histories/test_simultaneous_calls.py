"""Calls that one process makes at the same time get the only possible order, and no invented one."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck import Builder, Op, Verdict, mapping, read, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.validation import validate
from dscheck.histories.writing import write
from history_checker.consistency.test_out_of_core import verify_partitioned

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED
Call = tuple[str, Any, int, int | None]
"""A function, its value, and the times of its call and its return."""
SOURCES = ("jsonl", "csv", "mapping")


@mapping(time_unit="ns")
def operation(record: Any) -> Op:
    value = record.get("argument", record.get("result"))
    return Op(record["f"], value=value, process=0, invoked=record["call"], returned=record["return"])


def read_calls(folder: Path, source: str, *calls: Call) -> History:
    path = folder / ("run.csv" if source == "csv" else "run.jsonl")
    if source == "csv":
        rows = [("client", "op", "value", "start_ns", "end_ns"), *((0, *call) for call in calls)]
        lines = [",".join("" if cell is None else str(cell) for cell in row) for row in rows]
    else:
        lines = [
            json.dumps(
                {
                    "process": 0,
                    "f": f,
                    "result" if f == "read" else "argument": value,
                    "call": start,
                    "return": end,
                }
            )
            for f, value, start, end in calls
        ]
    path.write_text("\n".join(lines) + "\n")
    return read(path, mapping=operation if source == "mapping" else None)


@pytest.mark.slow
@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("step", [1, -1])
def test_an_instant_precedes_a_longer_call_in_any_order_of_lines(
    source: str, step: int, tmp_path: Path
) -> None:
    history = read_calls(tmp_path, source, *[("write", 1, 5, 5), ("read", 1, 5, 9)][::step])
    validate(history)
    assert [history.operation(row)[1:3] for row in range(2)] == [(0, "write"), (0, "read")]
    assert verify(history).verdict is HOLDS
    stale = [("write", 1, 1, 2), *[("write", 2, 5, 5), ("read", 1, 5, 9)][::step]]
    may_overlap = source == "mapping" and step == -1
    assert verify(read_calls(tmp_path, source, *stale)).verdict is (UNDECIDED if may_overlap else VIOLATED)


def test_a_builder_puts_an_instant_first() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "read", at=5), 1, at=9)
    builder.respond(builder.invoke(0, "write", 1, at=5), at=5)
    validate(builder.build())
    assert verify(builder.build()).verdict is HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("column", ["start_ms", "end_ms", "time_ms"])
@pytest.mark.parametrize("step", [1, -1])
def test_an_instant_is_recognised_by_its_duration(column: str, step: int, tmp_path: Path) -> None:
    rows = ["a,write,1,50,4", "a,read,1,50,0"] if column == "end_ms" else ["a,write,1,50,0", "a,read,1,50,4"]
    lines = [f"client,op,value,{column},duration_ms", *rows[::step], "a,read,1,60,20"]
    if column == "end_ms":
        lines[-1] = "a,read,1,80,20"
    (tmp_path / "run.csv").write_text("\n".join(lines))
    assert verify(tmp_path / "run.csv").verdict is HOLDS


@pytest.mark.sampled(2)
@pytest.mark.parametrize("source", ["jsonl", "csv"])
def test_a_real_overlap_is_still_refused(source: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match="two operations at once"):
        read_calls(tmp_path, source, ("read", 1, 5, 9), ("write", 1, 5, 5), ("read", 1, 5, 7))


@pytest.mark.sampled(2)
@pytest.mark.parametrize("source", ["jsonl", "csv"])
def test_a_timeout_stays_before_the_next_instant(source: str, tmp_path: Path) -> None:
    history = read_calls(tmp_path, source, ("read", 1, 5, 9), ("write", 1, 5, None), ("read", 1, 5, 5))
    assert verify(history).verdict is HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("source", SOURCES)
def test_lines_order_instants_only_if_they_are_in_time_order(source: str, tmp_path: Path) -> None:
    calls: list[Call] = [("write", 1, 1, 2), ("write", 2, 5, 5), ("read", 2, 5, 5)]
    newest_first = verify(read_calls(tmp_path, source, *calls[::-1]))
    assert newest_first.verdict is UNDECIDED
    assert "list the calls of each process in the order" in str(newest_first)
    assert verify(read_calls(tmp_path, source, *calls)).verdict is HOLDS
    swapped = read_calls(tmp_path, source, calls[0], calls[2], calls[1])
    assert verify(swapped).verdict is (VIOLATED if source == "jsonl" else UNDECIDED)
    assert verify(swapped, allow_vacuous=True).verdict is VIOLATED


@pytest.mark.slow
def test_a_violation_in_every_order_of_the_instants_stands(tmp_path: Path) -> None:
    calls: list[Call] = [("write", 1, 1, 2), ("read", 3, 5, 5), ("write", 2, 5, 5), ("write", 3, 5, 5)]
    assert verify(read_calls(tmp_path, "csv", *calls, ("read", 2, 6, 7))).verdict is UNDECIDED
    stale = verify(read_calls(tmp_path, "csv", *calls, ("read", 1, 6, 7)))
    [anomaly] = stale.level_result("linearizable").anomalies
    assert 4 in anomaly.witness.operations


def test_a_conversion_keeps_the_order_of_instants_open(tmp_path: Path) -> None:
    write(read_calls(tmp_path, "csv", ("read", 2, 5, 5), ("write", 2, 5, 5)), tmp_path / "converted.jsonl")
    assert verify(tmp_path / "converted.jsonl").verdict is UNDECIDED


def test_an_owner_keeps_its_lock_in_any_order_of_instants(tmp_path: Path) -> None:
    history = read_calls(tmp_path, "csv", ("release", None, 5, 5), ("acquire", None, 5, 5))
    assert verify(history, model="owned-lock").verdict is UNDECIDED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("calls", "verdict"),
    [
        ([(0, "x", "read", 1, 5, 9), (0, "x", "write", 1, 5, 5)], HOLDS),
        ([(0, "x", "read", None, 5, 9), (0, "x", "write", 1, 5, 5)], VIOLATED),
        ([(0, "y", "read", None, 5, 9), (0, "x", "read", 1, 5, 5), (0, "x", "write", 1, 5, 5)], UNDECIDED),
        # each key alone is linearizable, but only if a read begins before the write of its process
        (
            [
                *((0, "y", "read", None, 5, 9), (0, "x", "write", 1, 5, 5)),
                *((1, "x", "read", None, 5, 9), (1, "y", "write", 1, 5, 5)),
            ],
            UNDECIDED,
        ),
    ],
)
def test_partitions_put_an_instant_first(calls: list[Any], verdict: Verdict, tmp_path: Path) -> None:
    records = (
        {"process": process, "key": key, "f": f, "call": start, "return": end}
        | {"result" if f == "read" else "argument": value}
        for process, key, f, value, start, end in calls
    )
    path = tmp_path / "run.jsonl"
    path.write_text("".join(f"{json.dumps(record)}\n" for record in records))
    assert verify_partitioned(path, 1).verdict is verdict


def test_a_client_that_pipelines_keeps_its_calls_concurrent(tmp_path: Path) -> None:
    calls: list[Call] = [("write", 1, 5, 9), ("read", 1, 5, 5), ("read", 1, 6, 7)]
    assert verify(read_calls(tmp_path, "mapping", *calls)).verdict is HOLDS
