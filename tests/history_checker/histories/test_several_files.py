"""One history in several files: merging, and the file in witnesses and errors."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read

Call = tuple[str, int, int, int]
"""The function, key, value and time of invocation."""
WRITES: list[Call] = [("write", 7, 1, 10), ("write", 8, 3, 20), ("write", 7, 2, 30)]


def write_client(path: Path, process: int, calls: list[Call]) -> None:
    path.parent.mkdir(exist_ok=True)
    rows: list[dict[str, Any]] = [
        {
            "process": process,
            "f": f,
            "key": key,
            "argument": None,
            "result": None,
            "call": at,
            "return": at + 5,
        }
        | {"argument" if f == "write" else "result": value}
        for f, key, value, at in calls
    ]
    if path.suffix == ".parquet":
        table = pytest.importorskip("pyarrow").Table.from_pylist(rows)
        pytest.importorskip("pyarrow.parquet").write_table(table, path)
        return
    lines = list(map(json.dumps, rows))
    if path.suffix == ".csv":
        lines = [
            "process,f,key,value,start,end",
            *(f"{process},{f},{k},{v},{t},{t + 5}" for f, k, v, t in calls),
        ]
    elif path.suffix == ".edn":
        lines = [
            f"{{:type :{kind}, :f :{f}, :value [{key} {shown}], :process {process}, "
            f":time {time}, :index {time}}}"
            for f, key, value, at in calls
            for kind, time, shown in (("invoke", at, value if f == "write" else "nil"), ("ok", at + 5, value))
        ]
    path.write_text("\n".join(lines) + "\n")


@pytest.mark.slow
@pytest.mark.parametrize(("suffix", "line"), [("edn", 3), ("jsonl", 2), ("csv", 3), ("parquet", 2)])
def test_files_are_merged_and_named_in_the_witness(tmp_path: Path, suffix: str, line: int) -> None:
    write_client(tmp_path / f"ann.{suffix}", 0, WRITES)
    write_client(tmp_path / f"bob.{suffix}", 1, [("read", 7, 1, 22), ("read", 7, 2, 40)])
    assert verify(tmp_path).sentence() == f"{tmp_path.name} is linearizable"
    write_client(tmp_path / f"bob.{suffix}", 1, [("read", 7, 1, 22), ("read", 7, 1, 40)])
    result = verify(tmp_path)
    assert result.verdict is Verdict.VIOLATED
    assert f"line {line} of bob.{suffix}" in str(result)
    named = {(one["file"], one["line"]) for one in result.to_json()["operations"].values()}
    assert (f"bob.{suffix}", line) in named
    assert "the same in all files" in str(result)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("suffix", "line"), [("edn", 6), ("csv", 2)])
def test_an_error_names_both_files(tmp_path: Path, suffix: str, line: int) -> None:
    write_client(tmp_path / f"ann.{suffix}", 0, WRITES)
    write_client(tmp_path / f"bob.{suffix}", 0, [("read", 7, 1, 12)])
    with pytest.raises(HistoryError, match=rf"bob\.{suffix}, line \d: .*line {line} of ann\.{suffix}"):
        read(tmp_path)


def test_separate_jepsen_runs_are_refused(tmp_path: Path) -> None:
    for process, run in enumerate(("monday", "tuesday")):
        write_client(tmp_path / run / "history.edn", process, WRITES)
    with pytest.raises(HistoryError, match="separate runs"):
        read(tmp_path)


def test_jepsen_files_without_times_are_refused(tmp_path: Path) -> None:
    for process in range(2):
        (tmp_path / f"{process}.edn").write_text(f"[{{:type :invoke, :f :read, :process {process}}}]")
    with pytest.raises(HistoryError, match="the files have no times"):
        read(tmp_path)


@pytest.mark.parametrize("count", [1, 2])
def test_a_completion_keeps_the_begin_stamp_of_its_invocation(tmp_path: Path, count: int) -> None:
    for process in range(count):
        common = {"process": process, "txn": [["w", "x", process]]}
        events = [
            {"type": "invoke", "time": 1, "begin_stamp": 3},
            {"type": "ok", "time": 2, "commit_stamp": 4},
        ]
        (tmp_path / f"{process}.jsonl").write_text("".join(f"{json.dumps(common | one)}\n" for one in events))
    history = read(tmp_path)
    assert history.begin_stamp is not None
    assert history.commit_stamp is not None
    assert (history.begin_stamp.tolist(), history.commit_stamp.tolist()) == ([3] * count, [4] * count)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("on_disk", [False, True])
def test_copies_of_independent_keys_are_part_of_their_run(tmp_path: Path, on_disk: bool) -> None:
    run, options = tmp_path / "monday", {"disk": tmp_path / "partitions"} if on_disk else {}
    write_client(run / "history.edn", 0, [*WRITES, ("read", 7, 2, 40)])
    (run / "independent").mkdir()
    for key in (7, 8):
        write_client(run / "independent" / str(key) / "history.edn", 0, WRITES[:1])
    result = verify(run, **options)
    assert (result.verdict, result.account.exercised[0].count) == (Verdict.HOLDS, 4)
    assert [omission.what for omission in result.account.left_out] == ["2 files"]
    (run / "history.edn").unlink()
    with pytest.raises(HistoryError, match="separate runs"):
        verify(run, **options)
