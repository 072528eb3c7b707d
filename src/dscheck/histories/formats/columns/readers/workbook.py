"""The xlsx format: a sheet whose cells are read like those of CSV."""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from dscheck.histories.column_roles import parse_mapping
from dscheck.histories.formats.columns.reading import read_rows
from dscheck.histories.history import History
from dscheck.histories.sources.rows import Rows
from dscheck.histories.sources.workbook import load_sheet

NAME: Final = "xlsx"
SUMMARY: Final = "a sheet of an Excel workbook, with columns as for csv"


def read(path: Path, *, columns: str | Mapping[str, str] | None = None, table: str | None = None) -> History:
    """Read the sheet `table`, or else the only one with a history. `History.line` is its row number."""
    return read_rows([load_rows(path, columns=columns, table=table)], NAME, columns)


def load_rows(
    path: Path, *, columns: str | Mapping[str, str] | None = None, table: str | None = None
) -> Rows:
    return load_sheet(path, parse_mapping(columns), table)
