"""Tables in JSON and databases. The same rows give the same history in every storage format."""

from __future__ import annotations

import csv
import json
import sqlite3
import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from dscheck import verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History, Operation
from dscheck.histories.reading import read
from history_checker.rows import join_rows, list_left_out

HEADERS = ("client_id", "op", "key", "val", "start_ns", "end_ns", "status")
ROWS: list[tuple[Any, ...]] = [
    (1, "PUT", "a", "1", 100, 200, "TIMEOUT"),
    (2, "GET", "a", "1", 300, 400, "OK"),
    (1, "DELETE", "a", None, 500, 600, "OK"),
    (2, "GET", "a", None, 700, 800, "OK"),
]
DICTS = [dict(zip(HEADERS, row, strict=True)) for row in ROWS]


def write_csv(path: Path) -> None:
    with path.open("w", newline="") as file:
        csv.writer(file).writerows([HEADERS, *ROWS])


def write_parquet(path: Path) -> None:
    pyarrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    parquet.write_table(pyarrow.Table.from_pylist(DICTS), path)


def write_sqlite(path: Path) -> None:
    with closing(sqlite3.connect(path)) as database:
        fill(database)


def write_duckdb(path: Path) -> None:
    with pytest.importorskip("duckdb").connect(str(path)) as database:
        fill(database)


def fill(database: Any) -> None:
    types = ("int", "text", "text", "text", "bigint", "bigint", "text")
    columns = ", ".join(f"{name} {kind}" for name, kind in zip(HEADERS, types, strict=True))
    database.execute(f"CREATE TABLE requests ({columns})")
    database.execute("CREATE TABLE users (id int, name text)")
    database.executemany("INSERT INTO requests VALUES (?, ?, ?, ?, ?, ?, ?)", ROWS)
    database.commit()


SOURCES: dict[str, Callable[[Path], Any]] = {
    "csv": write_csv,
    "parquet": write_parquet,
    "sqlite": write_sqlite,
    "duckdb": write_duckdb,
    "json lines": lambda path: path.write_text("\n".join(map(json.dumps, DICTS))),
    "json list": lambda path: path.write_text(json.dumps(DICTS)),
    "json, spread": lambda path: path.write_text("\n".join(json.dumps(row, indent=2) for row in DICTS)),
}


@pytest.mark.slow
@pytest.mark.parametrize("source", SOURCES)
def test_the_same_rows_are_the_same_history(source: str, tmp_path: Path) -> None:
    SOURCES[source](tmp_path / "run")
    history = read(tmp_path / "run")
    assert source.startswith(history.format)
    assert [op[1:9] for op in rows(history)] == [
        (1, "put", "info", "a", 1, None, 0, None),
        (2, "get", "ok", "a", None, 1, 1, 2),
        (1, "delete", "ok", "a", None, None, 3, 4),
        (2, "get", "ok", "a", None, None, 5, 6),
    ]
    assert history.invoke_time is not None
    assert history.invoke_time.tolist() == [100, 300, 500, 700]


def rows(history: History) -> list[Operation]:
    return [history.operation(row) for row in range(len(history))]


def read_json_rows(folder: Path, *lines: dict[str, Any], **options: Any) -> History:
    (folder / "run").write_text("\n".join(map(json.dumps, lines)))
    return read(folder / "run", **options)


def test_nested_fields_become_columns(tmp_path: Path) -> None:
    """The request holds the argument, and the response holds the result."""
    history = read_json_rows(
        tmp_path,
        {
            "ClientId": 3,
            "Input": {"Type": "put", "Key": "x", "Value": {"n": 1}},
            "Output": {"Value": "done"},
            "startMs": 1,
            "endMs": 2,
        },
        {
            "ClientId": 3,
            "Input": {"Type": "get", "Key": "x"},
            "Output": {"Value": {"n": 1}},
            "startMs": 3,
            "endMs": 4,
        },
    )
    assert [op[1:7] for op in rows(history)] == [
        (3, "put", "ok", "x", {"n": 1}, "done"),
        (3, "get", "ok", "x", None, {"n": 1}),
    ]
    assert history.return_time is not None
    assert history.return_time.tolist() == [2_000_000, 4_000_000]


CALL = {"id": "r1", "event": "request", "op": "put", "key": "x", "value": 1, "time": "2026-12-23T10:00:00Z"}
RETURN = {"id": "r1", "event": "response", "time": "2026-12-23T10:00:02Z"}
OTHER = {"id": "r2", "event": "request", "op": "get", "key": "x", "time": "2026-12-23T10:00:01Z"}


@pytest.mark.slow
def test_a_call_and_its_return_are_joined_by_an_id(tmp_path: Path) -> None:
    """Events are ordered by time, regardless of line order."""
    response = {**RETURN, "id": "r2", "value": 1, "time": "2026-12-23T10:00:03Z"}
    for lines in ([CALL, OTHER, RETURN, response], [response, RETURN, OTHER, CALL]):
        history = read_json_rows(tmp_path, *lines)
        assert [op[1:9] for op in rows(history)] == [
            ("r1", "put", "ok", "x", 1, None, 0, 2),
            ("r2", "get", "ok", "x", None, 1, 1, 3),
        ]
        assert history.account.left_out + history.account.assumptions == ()
    unlabelled = [
        {name: cell for name, cell in line.items() if name != "event"} for line in (CALL, OTHER, RETURN)
    ]
    history = read_json_rows(tmp_path, *unlabelled)
    assert [op.outcome for op in rows(history)] == ["ok", "info"]
    assert "the first row with each id is taken as the call" in join_rows(history)


def test_timeout_on_the_return_row_is_indeterminate(tmp_path: Path) -> None:
    history = read_json_rows(tmp_path, CALL, {**RETURN, "status": "timeout"})
    assert [op.outcome for op in rows(history)] == ["info"]


def test_row_number_column_is_not_a_call_id(tmp_path: Path) -> None:
    lines = [{"type": kind, "worker": 1, "op": "read", "value": 5} for kind in ("invoke", "ok") * 2]
    history = read_json_rows(tmp_path, *({"id": index, **line} for index, line in enumerate(lines)))
    assert [(op.process, op.result) for op in rows(history)] == [(1, 5), (1, 5)]


@pytest.mark.sampled(3)
@pytest.mark.parametrize("role", ["key", "value", "client"])
def test_string_and_number_that_look_alike_are_rejected(role: str, tmp_path: Path) -> None:
    line = {"client": 1, "op": "write", "key": 7, "value": 7}
    with pytest.raises(
        HistoryError, match=r"unlike the same cell on line 1, so they may be one .*; use one type"
    ):
        read_json_rows(tmp_path, {**line, role: 7}, {**line, role: "7"})
    history = read_json_rows(tmp_path, {**line, role: 7}, {**line, role: "8"})
    assert len(history) == 2


def test_micro_operations_may_be_maps(tmp_path: Path) -> None:
    ops = [{"op": "read", "key": "x", "value": None}, {"op": "write", "key": "x", "value": 2}]
    history = read_json_rows(tmp_path, {"session": 1, "ops": ops})
    assert rows(history)[0].micro == (("r", "x", None), ("w", "x", 2))


def test_columns_option_maps_arbitrary_fields(tmp_path: Path) -> None:
    line = {"who": 1, "what": {"verb": "read", "gave": 5}}
    history = read_json_rows(tmp_path, line, columns="process=who,function=what.verb,result=what.gave")
    assert rows(history)[0][1:7] == (1, "read", "ok", None, None, 5)
    with pytest.raises(HistoryError, match=r"no column 'verb'; the columns are who, what$"):
        read_json_rows(tmp_path, line, columns="function=verb")


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ('{"client":1,"op":"read"}\n{"client":1,"op"\n', 3, "invalid JSON"),
        ('[{"client":1,"op":"read"},\n{"client":1,"op":"read"}\n', 3, "the list is not closed"),
        ('{"client":1,"op":"read"}\n7\n', 2, "looks like a damaged"),
        ('{"client":1,"op":"read"}\n{"client":1,"client":2}\n', 2, "a duplicate key"),
        ('{"client":1,"op":"read"}\n{"client":1,"key":2}\n', 2, "the row has no function"),
    ],
)
def test_errors_of_json_name_the_line(text: str, line: int, message: str, tmp_path: Path) -> None:
    (tmp_path / "run").write_text(text)
    with pytest.raises(HistoryError, match=message) as error:
        read(tmp_path / "run")
    assert error.value.line == line


def test_truncated_last_row_needs_the_option(tmp_path: Path) -> None:
    (tmp_path / "run").write_text('{"client":1,"op":"put","key":"x","value":1}\n{"client":2,"op":"p')
    with pytest.raises(
        HistoryError, match=r"line 2: invalid JSON: .*; if the file was truncated, .*truncated=True"
    ):
        read(tmp_path / "run")
    history = read(tmp_path / "run", truncated=True)
    assert (len(history), history.hints["partial"]) == (1, True)


@pytest.mark.slow
def test_database_table_is_detected_or_named(tmp_path: Path) -> None:
    path = tmp_path / "run"
    write_sqlite(path)
    assert list_left_out(read(path)) == ["table users (not used)"]
    assert all(omission.ignored for omission in read(path, table="requests").account.left_out)
    with pytest.raises(HistoryError, match="no table 'orders'; the tables are requests, users"):
        read(path, table="orders")
    with closing(sqlite3.connect(path)) as database:
        database.execute("CREATE VIEW late AS SELECT * FROM requests WHERE start_ns > 300")
    with pytest.raises(
        HistoryError, match=r"each of the tables late, requests looks like a history; choose one"
    ):
        read(path)
    assert len(read(path, table="late")) == 2


def test_damaged_database_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "run").write_bytes(b"SQLite format 3\0 and then nothing")
    with pytest.raises(HistoryError, match="SQLite cannot read the file"):
        read(tmp_path / "run")


def test_missing_duckdb_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "duckdb", None)
    (tmp_path / "run").write_bytes(bytes(8) + b"DUCK")
    with pytest.raises(HistoryError, match="needs duckdb; pip install duckdb"):
        read(tmp_path / "run")


@pytest.mark.slow
def test_read_without_a_result_is_indeterminate(tmp_path: Path) -> None:
    write = {"client": 1, "op": "put", "key": "x", "value": 1, "start": 1, "end": 2}
    no_result = {"client": 1, "op": "get", "key": "x", "start": 3, "end": 4}
    history = read_json_rows(tmp_path, write, no_result, {**no_result, "value": None, "start": 5, "end": 6})
    assert [op.outcome for op in rows(history)] == ["ok", "info", "ok"]
    assert list_left_out(history) == ["1 outcome (get without a result: counted as unknown)"]
    history = read_json_rows(tmp_path, {**no_result, "arg": None}, {**no_result, "op": "put", "arg": 1})
    assert [op.outcome for op in rows(history)] == ["info", "ok"], "no column has results"


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("status", "outcome"), [(200, "ok"), (204, "ok"), (404, "info"), ("503", "info"), ("cancelled", "info")]
)
def test_status_maps_to_an_outcome(status: int | str, outcome: str, tmp_path: Path) -> None:
    history = read_json_rows(tmp_path, {"client": 1, "op": "put", "key": "x", "value": 1, "status": status})
    assert rows(history)[0].outcome == outcome


def test_other_log_lines_are_skipped(tmp_path: Path) -> None:
    other = {"level": "info", "msg": "listening", "time": "2026-12-23T09:59:59Z"}
    history = read_json_rows(tmp_path, other, CALL, other, RETURN)
    assert [(op.function, op.outcome) for op in rows(history)] == [("put", "ok")]
    assert history.line.tolist() == [2]
    assert "2 rows (without an operation)" in list_left_out(history)


def test_rounded_durations_are_widened(tmp_path: Path) -> None:
    """Operations that may have overlapped must not become sequential."""
    write = {"client": 1, "op": "write", "value": 1, "latency_ms": 2}
    read_ = {"client": 2, "op": "read", "value": None, "latency_ms": 2}
    from_start = read_json_rows(tmp_path, {**write, "start_us": 1000}, {**read_, "start_us": 3500})
    from_end = read_json_rows(tmp_path, {**write, "end_us": 3000}, {**read_, "end_us": 5500})
    for history in (from_start, from_end):
        assert history.invoke_time is not None
        assert history.return_time is not None
        assert (history.return_time - history.invoke_time).tolist() == [3_000_999, 3_000_999]
        assert history.invoked[1] < history.returned[0]
    with pytest.raises(HistoryError, match="ts may be either the start or the end of an operation; use"):
        read_json_rows(tmp_path, {**write, "ts": 5})
    with pytest.raises(HistoryError, match=r'took has no unit; .* columns="duration=took:ms"'):
        read_json_rows(tmp_path, {"client": 1, "op": "write", "value": 1, "took": 2, "start": 1})


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("header", "message"),
    [
        (
            "client,op,key,vlaue",
            "no column is the value, but 'vlaue' looks like a misspelling of it; .*value=vlaue",
        ),
        ("client,op,ky,value", "is the key, but 'ky' looks like a misspelling of it; .*key=ky"),
        ("client,op,key,value,valeu", None),
        (
            "client,op,objcet,value",
            "is the key, but 'objcet' looks like a misspelling of it; .*key=objcet",
        ),
    ],
)
def test_misspelt_column_is_rejected(header: str, message: str | None, tmp_path: Path) -> None:
    """If another column already has the role, the misspelt one is only reported as unused."""
    (tmp_path / "run.csv").write_text(f"{header}\n{','.join('1' * len(header.split(',')))}\n")
    if message is None:
        assert str(read(tmp_path / "run.csv").account.left_out[0]) == "column valeu (not used)"
        return
    with pytest.raises(HistoryError, match=message):
        read(tmp_path / "run.csv")


def test_cache_commands_map_to_key_value_functions(tmp_path: Path) -> None:
    calls = {"SET": 1, "GET": 1, "DEL": None}
    lines = ({"client": 1, "key": "x", "op": op, "value": value} for op, value in calls.items())
    history = read_json_rows(tmp_path, *lines)
    assert history.functions == ("set", "get", "del")
    assert verify(history).history.functions == ("put", "get", "delete")


@pytest.mark.slow
def test_operations_on_keys_need_the_key(tmp_path: Path) -> None:
    """If they were read as operations on one key, they would contradict each other."""
    put = {"client": 1, "op": "put", "start": 1, "end": 2}
    for more in ({"args": ["x", 1]}, {"item": "x", "value": 1}):
        with pytest.raises(HistoryError, match="put needs a key, but no column is the key"):
            read_json_rows(tmp_path, {**put, **more})
    history = read_json_rows(tmp_path, {**put, "item": "x", "value": 1}, columns="key=item")
    assert rows(history)[0].key == "x"
    assert len(read_json_rows(tmp_path, {**put, "value": 1})) == 1, "no column could be the key"
    assert len(read_json_rows(tmp_path, {"client": 1, "op": "put", "value": 1, "took_ms": 2})) == 1


def test_result_column_may_be_the_outcome(tmp_path: Path) -> None:
    line = {"client": 1, "op": "get", "key": "x", "value": 1, "result": "OK"}
    with pytest.raises(HistoryError, match="get has both a value and a result, but returns only one"):
        read_json_rows(tmp_path, line)
    assert rows(read_json_rows(tmp_path, line, columns="outcome=result"))[0].result == 1


@pytest.mark.slow
def test_error_makes_the_outcome_indeterminate(tmp_path: Path) -> None:
    line = {"client": 1, "op": "put", "key": "x", "value": 1}
    cases = [{}, {"error": None}, {"error": ""}, {"error": "refused"}, {"error": {"type": "Timeout"}}]
    cases += [{"error": "late", "status": "ok"}, {"error": "conflict", "status": "aborted"}, {"ok": False}]
    outcomes = [rows(read_json_rows(tmp_path, {**line, **case}))[0].outcome for case in cases]
    assert outcomes == ["ok", "ok", "ok", "info", "info", "info", "fail", "info"]


def test_mixing_null_and_empty_strings_is_listed(tmp_path: Path) -> None:
    line = {"client": 1, "op": "put", "key": "x", "value": ""}
    row = "both null and the empty string are read as nil"
    assert row not in read_json_rows(tmp_path, line, {**line, "value": "a"}).account.assumptions
    assert row in read_json_rows(tmp_path, line, {**line, "op": "get", "value": None}).account.assumptions


def test_lines_with_separators_are_a_table_if_their_columns_are_named(tmp_path: Path) -> None:
    (tmp_path / "run.log").write_text("who,what,found\n1,read,5\n")
    with pytest.raises(
        HistoryError, match=r"the format is not recognised; .* name a table's columns with columns="
    ):
        read(tmp_path / "run.log")
    history = read(tmp_path / "run.log", columns="process=who,function=what,result=found")
    assert rows(history)[0][1:7] == (1, "read", "ok", None, None, 5)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("source", ["parquet", "duckdb"])
def test_nested_fields_in_parquet_and_duckdb(source: str, tmp_path: Path) -> None:
    row = {"client": 1, "request": {"op": "get", "key": "x"}, "response": {"value": 5}}
    if source == "parquet":
        pyarrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
        parquet.write_table(pyarrow.Table.from_pylist([row]), tmp_path / "run")
    else:
        with pytest.importorskip("duckdb").connect(str(tmp_path / "run")) as database:
            database.execute(f"CREATE TABLE calls AS SELECT unnest([{row}], max_depth := 2)")
    assert rows(read(tmp_path / "run"))[0][1:7] == (1, "get", "ok", "x", None, 5)


def test_transaction_id_that_is_unique_per_row_is_a_request_id(tmp_path: Path) -> None:
    """Rows form a transaction only if they share an id."""
    lines = [
        {"transaction_id": index, "client": 1, "op": op, "key": "x", "value": 1}
        for index, op in enumerate(("put", "get"))
    ]
    assert read_json_rows(tmp_path, *lines).functions == ("put", "get")
    history = read_json_rows(tmp_path, *({**line, "transaction_id": "a"} for line in lines))
    assert [op.micro for op in rows(history)] == [(("w", "x", 1), ("r", "x", 1))]


def test_transaction_read_without_a_result_is_omitted(tmp_path: Path) -> None:
    write = {"txn": 1, "op": "w", "key": "x", "arg": 1}
    history = read_json_rows(
        tmp_path, write, {"txn": 1, "op": "r", "key": "y", "result": 2}, {"txn": 1, "op": "r", "key": "z"}
    )
    assert rows(history)[0].micro == (("w", "x", 1), ("r", "y", 2))
    assert "1 outcome (read without a result" in join_rows(history)


def test_types_below_the_header_of_duckdb_are_no_row(tmp_path):
    lines = [
        "┌───────┬─────────┬───────┐",
        "│client │   op    │ value │",
        "│ int64 │ varchar │ int64 │",
        "├───────┼─────────┼───────┤",
        "│     1 │ write   │     5 │",
        "│     1 │ read    │     5 │",
        "└───────┴─────────┴───────┘",
    ]
    (tmp_path / "run.txt").write_text("\n".join(lines), encoding="utf-8")
    assert read(tmp_path / "run.txt").line.tolist() == [5, 6]
