"""Read a table of an SQLite file."""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from dscheck.histories.column_roles import parse_mapping
from dscheck.histories.formats.columns.reading import read_rows
from dscheck.histories.history import History
from dscheck.histories.sources.databases import load_sqlite

NAME: Final = "sqlite"
SUMMARY: Final = "a table in an SQLite file, with columns as for csv"


def read(path: Path, *, columns: str | Mapping[str, str] | None = None, table: str | None = None) -> History:
    """Read the table with the name `table`. `History.line` counts its rows from 1."""
    return read_rows([load_sqlite(path, parse_mapping(columns), table)], NAME, columns)
