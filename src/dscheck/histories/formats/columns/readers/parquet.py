"""The Parquet format. Roles are assigned as for CSV, and times may be Parquet timestamps."""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from dscheck.histories.formats.columns.reading import read_rows
from dscheck.histories.history import History
from dscheck.histories.sources.parquet import load_parquet
from dscheck.histories.sources.rows import Rows

NAME: Final = "parquet"
SUMMARY: Final = "a Parquet table, with columns as for csv; needs pyarrow"


def read(path: Path, *, columns: str | Mapping[str, str] | None = None) -> History:
    """Read the file. `History.line` counts its rows from 1."""
    return read_rows([load_rows(path)], NAME, columns)


def load_rows(path: Path, *, columns: str | Mapping[str, str] | None = None) -> Rows:
    return load_parquet(path)
