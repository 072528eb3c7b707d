"""The kinds of file that records are written to."""

from __future__ import annotations

import csv
import io
import json
import sqlite3
from collections.abc import Callable
from contextlib import closing
from typing import Any

Record = dict[str, Any]
Writer = Callable[[list[Any]], str | bytes]


def without_nulls(record: Record) -> Record:
    present = {name: value for name, value in record.items() if value is not None}
    return {name: without_nulls(v) if isinstance(v, dict) else v for name, v in present.items()}


def compact(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))


def as_text(value: Any, null: str = "") -> str:
    if value is None:
        return null
    return value if isinstance(value, str) else compact(value)


def as_strings(record: Record) -> dict[str, str]:
    return {name: as_text(value) for name, value in without_nulls(record).items()}


def pairs(record: Record) -> str:
    """Return the fields that are not null as logfmt."""
    fields = as_strings(record).items()
    return " ".join(f"{name}={json.dumps(text) if ' ' in text else text}" for name, text in fields)


def lines(records: list[str]) -> str:
    return "".join(f"{line.rstrip(' ')}\n" for line in records)


def logfmt(records: list[Record]) -> str:
    return lines([pairs(record) for record in records])


def json_lines(records: list[Record]) -> str:
    return lines([compact(without_nulls(record)) for record in records])


def json_lines_with_nulls(records: list[Record]) -> str:
    return lines([json.dumps(record) for record in records])


def json_document(wrap: Callable[[list[Any]], Any] = list, indent: int | None = None) -> Writer:
    return lambda records: json.dumps(wrap(records), indent=indent) + "\n"


def _list_columns(records: list[Record]) -> list[str]:
    return list(dict.fromkeys(name for record in records for name in record))


def _list_cells(records: list[Record], null: str) -> list[list[str]]:
    """Return the header and the rows."""
    header = _list_columns(records)
    return [header, *([as_text(record.get(name), null) for name in header] for record in records)]


def delimited(delimiter: str = ",", null: str = "", start: str = "", **dialect: Any) -> Writer:
    def write(records: list[Record]) -> str:
        text = io.StringIO()
        options = {"lineterminator": "\n"} | dialect
        csv.writer(text, delimiter=delimiter, **options).writerows(_list_cells(records, null))
        return start + text.getvalue()

    return write


def _align(cells: list[list[str]], pad_header: Callable[[str, int], str]) -> tuple[str, str, list[str]]:
    """Return the header, a rule and the rows, with numbers aligned to the right."""
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    header = " | ".join(map(pad_header, cells[0], widths))
    rows = [
        " | ".join(c.rjust(w) if c.isdigit() else c.ljust(w) for c, w in zip(row, widths, strict=True))
        for row in cells[1:]
    ]
    return header, "+".join("-" * (width + 2) for width in widths), rows


def psql_table(records: list[Record]) -> str:
    header, rule, rows = _align(_list_cells(records, ""), str.center)
    return lines([f" {header}", rule, *(f" {row}" for row in rows), f"({len(rows)} rows)", ""])


def mysql_table(records: list[Record]) -> str:
    header, rule, rows = _align(_list_cells(records, "NULL"), str.ljust)
    return lines([f"+{rule}+", f"| {header} |", f"+{rule}+", *(f"| {row} |" for row in rows), f"+{rule}+"])


def sqlite_database(records: list[Record]) -> bytes:
    header = _list_columns(records)
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute(f"CREATE TABLE calls ({', '.join(header)})")
        rows = [[record.get(name) for name in header] for record in records]
        database.executemany(f"INSERT INTO calls VALUES ({', '.join('?' * len(header))})", rows)
        database.commit()
        return database.serialize()
