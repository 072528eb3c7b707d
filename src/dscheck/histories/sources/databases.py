"""Select and read the table that holds a history in an embedded database (SQLite or DuckDB).

Unless the user names the table, it is the only one, or the only one whose columns are recognised as those of
a history, such as `client` and `op`. The others are reported as left out.
"""

import sqlite3
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path
from typing import Any, Final

from dscheck.common.account import Guess
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import name_omission
from dscheck.histories.column_roles import is_history
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.column import Column
from dscheck.histories.sources.libraries import BATCH_ROWS, import_optional
from dscheck.histories.sources.rows import Rows

_COLUMNS_SQL: Final = {
    "sqlite": "SELECT 'main', 'main', t.name, c.name, '' FROM sqlite_master t, pragma_table_info(t.name) c "
    "WHERE t.type IN ('table', 'view') ORDER BY t.name, c.cid",
    "duckdb": "SELECT table_catalog, table_schema, table_name, column_name, data_type "
    "FROM information_schema.columns ORDER BY table_schema, table_name, ordinal_position",
}
"""A query for the database, schema, table, name and type of every column."""
_TIMESTAMP_TYPE_PREFIX: Final = "TIMESTAMP"
"""Such columns are read with `epoch_ns`, because DuckDB's client truncates them to microseconds."""


def load_sqlite(path: Path, user_roles: Mapping[str, str], table: str | None) -> Rows:
    """Return the named table, or else the only one that looks like a history. Raises HistoryError."""
    try:
        with closing(sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True)) as database:
            return _load_table(database, path, "sqlite", user_roles, table)
    except sqlite3.Error as error:
        raise HistoryError(f"SQLite cannot read the file: {error}", file=path) from None


def load_duckdb(path: Path, user_roles: Mapping[str, str], table: str | None) -> Rows:
    """Return the named table, or else the only one that looks like a history. Raises HistoryError."""
    duckdb = import_optional("duckdb", "DuckDB", path)
    try:
        with duckdb.connect(str(path), read_only=True) as database:
            return _load_table(database, path, "duckdb", user_roles, table)
    except duckdb.Error as error:
        raise HistoryError(f"DuckDB cannot read the file: {str(error)[:200]}", file=path) from None


def _load_table(
    database: Any, path: Path, format: str, user_roles: Mapping[str, str], table: str | None
) -> Rows:
    schemas: dict[str, dict[str, str]] = {}  # for each table, the type of each column
    references: dict[str, str] = {}  # for each table, its full and quoted name in SQL
    for catalog, schema, bare_name, header, column_type in database.execute(_COLUMNS_SQL[format]).fetchall():
        parts = (schema, bare_name) if format == "sqlite" else (catalog, schema, bare_name)
        reference = ".".join(map(_quote, parts))
        name = bare_name if schema == "main" else f"{schema}.{bare_name}"
        if references.get(name, reference) != reference:  # another table has this short name
            name = reference
        references[name] = reference
        schemas.setdefault(name, {})[header] = column_type
    name, headers = _choose_table(schemas, user_roles, table)
    listed = ", ".join(
        f"epoch_ns({_quote(header)})" if column_type.startswith(_TIMESTAMP_TYPE_PREFIX) else _quote(header)
        for header, column_type in headers.items()
    )
    rows = database.execute(f"SELECT {listed} FROM {references[name]}")
    cells: list[list[Any]] = [[] for _ in headers]
    while batch := rows.fetchmany(BATCH_ROWS):
        for column, new_cells in zip(cells, zip(*batch, strict=True), strict=True):
            column += new_cells
    others = [other for other in schemas if other != name]
    remedy = f"choose the table with {format_option('table')}"
    unused = name_omission("table", others, remedy=remedy, ignored=bool(table))
    report = Report(path, guesses=[Guess("table", name, "--table")], left_out=[unused])
    return Rows(list(headers), list(map(Column.of, cells)), range(1, len(cells[0]) + 1), report)


def _choose_table(
    schemas: dict[str, dict[str, str]], user_roles: Mapping[str, str], table: str | None
) -> tuple[str, dict[str, str]]:
    if table is not None:
        if table not in schemas:
            raise WrongOption(f"there is no table {table!r}", fix=f"the tables are {', '.join(schemas)}")
        return table, schemas[table]
    fitting = [name for name, headers in schemas.items() if is_history(list(headers), user_roles)]
    if len(schemas) == 1 or len(fitting) == 1:
        name = (fitting or list(schemas))[0]
        return name, schemas[name]
    if not schemas:
        raise HistoryError("the database has no tables")
    quantifier = "each" if fitting else "none"
    problem = f"{quantifier} of the tables {', '.join(fitting or schemas)} looks like a history"
    raise HistoryError(problem, fix="choose one: {table=...}")


def _quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
