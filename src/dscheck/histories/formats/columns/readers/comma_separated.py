"""CSV and TSV: a header, then one row per line, separated by commas, semicolons, tabs or bars.

Roles are detected from the headers (see `mapping.ROLES`) or set with `columns`. `tables` describes the kinds
of rows, and `cells` the syntax of values. Whitespace is significant, except for spaces after separators if
the header has one after each of its separators. Times are dates, or numbers whose unit comes from the
header's suffix (`_ms`) or from their magnitude (see `units`).
"""

from __future__ import annotations

import csv
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import IO, Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.building import positions
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.cells import format_cell
from dscheck.histories.formats.columns.mapping import parse_mapping
from dscheck.histories.formats.columns.reading import read_rows
from dscheck.histories.history import INFO, NEVER, History
from dscheck.histories.normalize.text import is_binary
from dscheck.histories.sources.rows import Rows, find_header, load_text_table
from dscheck.histories.sources.wrapped import unwrap_rows

NAME: Final = "csv"
SUMMARY: Final = "CSV or TSV: one operation, event or micro-operation per row; map columns with --columns"


def recognises(head: bytes, path: Path) -> int:
    """Score the file by its headers, or else by its suffix."""
    header = None if is_binary(head) else find_header(head.decode(errors="ignore").split("\n"), {})
    if header is None:
        return 0
    return 60 if header.is_certain else 10 if path.suffix.lower() in (".csv", ".tsv") else 1


def read(path: Path, *, columns: str | Mapping[str, str] | None = None) -> History:
    """Read the file. `columns` is "role=column,...". Raises HistoryError if it is malformed."""
    return read_rows([load_rows(path, columns=columns)], NAME, columns)


def load_rows(path: Path, *, columns: str | Mapping[str, str] | None = None) -> Rows:
    """Return the cells of the file."""
    mapping = parse_mapping(columns)
    return unwrap_rows(load_text_table(path, mapping), mapping)


def write(history: History, file: IO[str]) -> None:
    """Write one operation per row. Raises HistoryError, before writing, if a cell cannot hold a value."""
    rows = list(_format_rows(history))
    writer = csv.writer(file, lineterminator="\n")
    columns = [any(row[index] != "" for row in rows) or index < 2 for index in range(len(_HEADERS))]
    columns[_RETURNED] = columns[_RETURNED - 1]
    headers = [*_HEADERS]
    if _choose_times(history)[0] is history.invoke_time:  # positions have no unit
        headers[_RETURNED - 1 : _RETURNED + 1] = "invoked_ns", "returned_ns"
    for row in [headers, *rows]:
        writer.writerow([cell for cell, kept in zip(row, columns, strict=True) if kept])


_HEADERS: Final = [
    *("process", "function", "key", "argument", "result", "outcome", "invoked", "returned", "micro"),
    *("begin_stamp", "commit_stamp"),
]
_RETURNED: Final = _HEADERS.index("returned")


def _format_rows(history: History) -> Iterator[list[str]]:
    """Yield the cells of each row. Times are positions if only the order is known, and empty if it is not."""
    starts, ends = _choose_times(history)
    stamps = (history.begin_stamp, history.commit_stamp)
    for row in range(len(history)):
        operation = history.operation(row)
        fields = (operation.process, operation.function, operation.key, operation.argument, operation.result)
        micro: Any = tuple(operation.micro) if history.micro is not None else None
        try:
            cells = [*map(format_cell, fields), operation.outcome]
            micro_cell = format_cell(micro)
        except ValueError as error:
            raise HistoryError(f"a cell cannot hold {error}", fix="convert to another format") from None
        times = [str(time) for time in (starts[row], ends[row])] if history.ordered_in_time else ["", ""]
        times[1] = "" if ends[row] == NEVER else times[1]
        yield [*cells, *times, micro_cell, *("" if column is None else str(column[row]) for column in stamps)]


def _choose_times(history: History) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the times if this format would order them as the history does, and the positions otherwise."""
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None:
        return history.invoked, history.returned
    ends = np.where(history.outcome == INFO, NEVER, ends)
    pairs = (positions(starts, ends), (history.invoked, history.returned))
    orders = [np.argsort(np.concatenate(pair), kind="stable") for pair in pairs]
    return (starts, ends) if (orders[0] == orders[1]).all() else (history.invoked, history.returned)
