"""Files as records for mappings."""

from __future__ import annotations

import json
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.sources.records import ReadOptions, RecordReader

ROWS = [{"who": "ann", "n": "1"}, {"who": "bob"}]


def read_file(path: Path, **options: Any) -> list[tuple[int, Any]]:
    return list(RecordReader(path.name, path, ReadOptions(**options)).read())


def read_text(text: str, folder: Path, **options: Any) -> list[tuple[int, Any]]:
    (folder / "log").write_text(text)
    return read_file(folder / "log", **options)


@pytest.mark.parametrize(
    "text",
    [
        "who,n\nann,1\nbob,\n",
        "sep=;\r\nwho;n\r\nann;1\r\n;\r\nbob;\r\n",
        "An export\n\nwho\tn\nann\t1\nwho\tn\nbob\t\n",
        " who | n\n-----+---\n ann | 1\n bob |\n(2 rows)\n",
        "+-----+---+\n| who | n |\n+-----+---+\n| ann | 1 |\n| bob |   |\n+-----+---+\n"
        "2 rows in set (0.00 sec)\n",
    ],
)
def test_tables_are_recognised_by_content(text: str, tmp_path: Path) -> None:
    assert [record for _, record in read_text(text, tmp_path)] == ROWS


@pytest.mark.parametrize(
    "lines",
    [
        ['10.0.0.1 - - "GET /kv/x HTTP/1.1" 200 "Mozilla (KHTML, like Gecko)"'] * 2,
        ["node a is leader, term 1", "node b is leader, term 2"],
        ["2026-01-05 10:00:00,123 INFO put x", "2026-01-05 10:00:01,123 INFO get x"],
        ["INFO|server|started", "INFO|n2|started"],
        ["hello, world", "goodbye, moon"],
    ],
)
def test_other_text_stays_text(lines: list[str], tmp_path: Path) -> None:
    assert read_text("\n".join(lines), tmp_path) == [(n, {"text": line}) for n, line in enumerate(lines, 1)]


def test_a_damaged_row_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match="log, line 4: the row has 1 cell, but the header has 2"):
        read_text("who,n\nann,1\nbob,2\neve\n", tmp_path)


def test_no_column_is_lost_to_another_of_its_name(tmp_path: Path) -> None:
    assert read_text("id,id\n1,2\n", tmp_path) == [(2, {"id#1": "1", "id": "2"})]


def test_a_prefix_before_json_is_ignored(tmp_path: Path) -> None:
    text = 'I0105 10:00:00.1 1 kv.go:7] {"a": 1, "b": 2}\n<14>Jan 5 host app[3]: {"a": 3, "b": 4}\n'
    assert read_text(text, tmp_path) == [(1, {"a": 1, "b": 2}), (2, {"a": 3, "b": 4})]


@pytest.mark.parametrize(
    "text", ['{"a": [1, 2]}', '{\n "a": [1,\n 2]\n}\n', '{"a": [\n1,\n2]}\n', '{\n"a": [1,\n2]}']
)
def test_one_object_is_one_record(text: str, tmp_path: Path) -> None:
    assert read_text(text, tmp_path) == [(1, {"a": [1, 2]})]


def test_a_prefix_may_become_a_field(tmp_path: Path) -> None:
    records = read_text('10:00 INFO {"a": 1}\n  {"a": 2}\n10:01 {"prefix": 3}\n', tmp_path, for_history=True)
    assert records == [(1, {"a": 1, "prefix": "10:00 INFO"}), (2, {"a": 2}), (3, {"prefix": 3})]


def test_a_path_passes_through_lists_and_counts_what_lacks_it(tmp_path: Path) -> None:
    values = [{"a.b": [{"c": [1, [2]]}, {"c": 3}]}, {"other": 0}, {"a": {"b": {"c": [4]}}}]
    (tmp_path / "log").write_text("\n".join(map(json.dumps, values)))
    reader = RecordReader("log", tmp_path / "log", ReadOptions(records="a.b.c"))
    assert list(reader.read()) == [(1, 1), (2, [2]), (3, 3), (4, 4)]
    assert list(map(str, reader.account.left_out)) == ["1 line (without a.b.c)"]


def test_a_wrong_path_lists_the_right_ones(tmp_path: Path) -> None:
    with pytest.raises(
        HistoryError, match=r"nothing at records='hit'; the lists of objects are at hits\.hits"
    ):
        read_text('{"hits": {"hits": [{"a": 1}]}}', tmp_path, records="hit")


def test_a_database_table_has_typed_records(tmp_path: Path) -> None:
    with closing(sqlite3.connect(tmp_path / "db")) as database:
        database.executescript(
            "CREATE TABLE a (who, n); INSERT INTO a VALUES ('ann', 1), ('bob', NULL); CREATE TABLE b (c)"
        )
    assert read_file(tmp_path / "db", table="a") == [(1, {"who": "ann", "n": 1}), (2, {"who": "bob"})]
    with pytest.raises(HistoryError, match="choose one"):
        read_file(tmp_path / "db")


def test_parquet_xlsx_and_duckdb_are_tables(tmp_path: Path) -> None:
    pyarrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    parquet.write_table(pyarrow.Table.from_pylist(ROWS), tmp_path / "a")
    workbook = pytest.importorskip("openpyxl").Workbook()
    for row in [["who", "n"], ["ann", 1], ["bob"]]:
        workbook.active.append(row)
    workbook.save(tmp_path / "b")
    with pytest.importorskip("duckdb").connect(str(tmp_path / "c")) as database:
        database.execute("CREATE TABLE t AS FROM (VALUES ('ann', '1'), ('bob', NULL)) v(who, n)")
    for name in "abc":
        assert [record for _, record in read_file(tmp_path / name)] == ROWS
