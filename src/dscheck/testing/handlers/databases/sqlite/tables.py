"""Reads all tables of an SQLite database, and finds the columns that hold rowids."""

import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass

from dscheck.testing.handlers.databases.base import Table


@dataclass(frozen=True)
class _Layout:
    name: str
    columns: list[str]
    ids: dict[str, str]


class TableReader:
    """Inspects the schema again only when it has changed."""

    def __init__(self) -> None:
        self._schema: list[tuple[str, str]] = []
        self._layouts: list[_Layout] = []

    def read(self, connection: sqlite3.Connection) -> list[Table]:
        connection.text_factory = lambda data: data.decode(errors="backslashreplace")
        connection.execute("BEGIN")
        schema = connection.execute(
            "SELECT name, sql FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*' ORDER BY 1"
        ).fetchall()
        if schema != self._schema:
            self._schema, self._layouts = schema, list(_inspect(connection, [name for name, _ in schema]))
        tables = [_read_table(connection, layout) for layout in self._layouts]
        [(version,)] = connection.execute("PRAGMA user_version")
        if version:
            tables.append(Table("PRAGMA user_version", [{"user_version": version}]))
        return tables


def _read_table(connection: sqlite3.Connection, layout: _Layout) -> Table:
    rows = connection.execute(f"SELECT {', '.join(map(_quote, layout.columns))} FROM {_quote(layout.name)}")
    return Table(layout.name, [dict(zip(layout.columns, row, strict=True)) for row in rows], layout.ids)


def _inspect(connection: sqlite3.Connection, tables: list[str]) -> Iterator[_Layout]:
    # A virtual table, such as a full-text index, keeps its data in shadow tables, in the order of writing.
    shadows = {name for _, name, kind, *_ in connection.execute("PRAGMA table_list") if kind == "shadow"}
    spellings = {table.lower(): table for table in tables}
    for table in tables:
        if table in shadows:
            continue
        try:
            columns = [
                name for (name,) in connection.execute("SELECT name FROM pragma_table_info(?)", [table])
            ]
        except sqlite3.OperationalError as error:
            if "no such module" in str(error):  # its shadow tables then count as ordinary ones
                continue
            raise
        sources = {column: _find_id_source(connection, table, column) for column in columns}
        ids = {column: spellings[source.lower()] for column, source in sources.items() if source}
        yield _Layout(table, columns, ids)


def _find_id_source(connection: sqlite3.Connection, table: str, column: str) -> str:
    """Return the table whose rowids the column holds, directly or by a chain of foreign keys, or ""."""
    visited = set()
    while (table, column) not in visited:
        visited.add((table, column))
        target = connection.execute(
            """SELECT k."table", coalesce(k."to", p.name) FROM pragma_foreign_key_list(?) k
               LEFT JOIN pragma_table_info(k."table") p ON p.pk = k.seq + 1
               WHERE k."from" = ? COLLATE NOCASE""",
            [table, column],
        ).fetchone()
        table, column = target or (table, column)
    # Any primary key but a rowid has an index.
    is_rowid = connection.execute(
        """SELECT 1 FROM pragma_table_info(:table) WHERE pk AND name = :column COLLATE NOCASE
           AND NOT EXISTS (SELECT 1 FROM pragma_index_list(:table) WHERE origin = 'pk')""",
        {"table": table, "column": column},
    ).fetchone()
    return table if is_rowid else ""


def _quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
