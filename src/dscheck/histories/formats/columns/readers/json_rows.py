"""Read JSON logs of services as tables: one object per row, on separate lines or in a list.

    {"client": "ann", "op": "put", "key": "x", "value": 1, "start_ms": 100, "end_ms": 120}
    {"client": "bob", "op": "get", "key": "x", "value": 1, "start_ms": 130, "end_ms": 135}

Each field is a column.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from dscheck._engine import TableSplitter
from dscheck.histories.column_roles import parse_mapping
from dscheck.histories.formats.columns.readers.porcupine import translate_porcupine
from dscheck.histories.formats.columns.reading import read_rows
from dscheck.histories.history import History
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.column import transpose
from dscheck.histories.sources.json_objects import read_objects
from dscheck.histories.sources.rows import Rows, split_file
from dscheck.histories.sources.wrapped import unwrap_rows

NAME: Final = "json"
SUMMARY: Final = "JSON logs of services: one object per row; map fields with --columns"


def read(
    path: Path, *, columns: str | Mapping[str, str] | None = None, truncated: bool | None = None
) -> History:
    """If `truncated`, an incomplete last row is ignored."""
    return read_rows([load_rows(path, columns=columns, truncated=truncated)], NAME, columns)


def load_rows(
    path: Path, *, columns: str | Mapping[str, str] | None = None, truncated: bool | None = None
) -> Rows:
    """Return the cells of the file, or of the one list of operations in it."""
    split = split_file(path, TableSplitter.for_json())
    # the engine splits well-formed files quickly; Python reads the others, and reports their errors
    if split is None:
        objects, lines, is_truncated = read_objects(path, truncated=bool(truncated))
        rows = Rows(*transpose(objects), lines, Report(path), truncated_rows=int(is_truncated))
    else:
        rows = Rows(split.names, split.columns, split.lines, Report(path))
    # The file may be one object that holds the rows, as in {"operations": [...]}.
    roles = parse_mapping(columns)
    return translate_porcupine(unwrap_rows(rows, roles), roles)
