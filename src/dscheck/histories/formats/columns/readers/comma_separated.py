"""Read and write CSV and TSV: a header, then one row per line.

    client,op,key,value,start_ms,end_ms
    ann,put,x,1,100,120
    bob,get,x,1,130,135

The separator may be a comma, a semicolon, a tab or a bar. Whitespace is significant, except for spaces after
separators if the header has one after each of its separators.
"""

import csv
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import IO, Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.building import positions
from dscheck.histories.column_roles import parse_mapping
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.reading import read_rows
from dscheck.histories.history import INFO, NEVER, History
from dscheck.histories.sources.rows import Rows, load_text_table
from dscheck.histories.sources.wrapped import unwrap_rows
from dscheck.histories.tables.cells import format_cell

NAME: Final = "csv"
SUMMARY: Final = "CSV or TSV: one operation, event or micro-operation per row; map columns with --columns"
_ROLES: Final = (
    "process",
    "function",
    "key",
    "argument",
    "result",
    "outcome",
    "invoked",
    "returned",
    "micro",
    "begin_stamp",
    "commit_stamp",
    "final",
    "echoed",
)
"""The columns that `write` may use."""


def read(path: Path, *, columns: str | Mapping[str, str] | None = None) -> History:
    return read_rows([load_rows(path, columns=columns)], NAME, columns)


def load_rows(path: Path, *, columns: str | Mapping[str, str] | None = None) -> Rows:
    """Return the cells of the file, or those of the one JSON list of operations that they wrap."""
    mapping = parse_mapping(columns)
    return unwrap_rows(load_text_table(path, mapping), mapping)


def write(history: History, file: IO[str]) -> None:
    """Write one operation per row. Raises HistoryError, before writing, if a cell cannot hold a value."""
    rows = list(_format_rows(history))
    writer = csv.writer(file, lineterminator="\n")
    # Any other column is written only if some row has a cell in it.
    kept = {"process", "function"}
    kept.update(role for index, role in enumerate(_ROLES) if any(row[index] for row in rows))
    if "invoked" in kept:  # even if no operation has returned
        kept.add("returned")
    starts, _ = _choose_times(history)
    unit = "_ns" if starts is history.invoke_time else ""  # positions have no unit
    headers = [role + unit if role in ("invoked", "returned") else role for role in _ROLES]
    for row in [headers, *rows]:
        writer.writerow([cell for cell, role in zip(row, _ROLES, strict=True) if role in kept])


def _format_rows(history: History) -> Iterator[list[str]]:
    """Yield the cells of each row. Times are positions if only the order is known, and empty if it is not."""
    starts, ends = _choose_times(history)
    stamps, marks = (history.begin_stamp, history.commit_stamp), (history.final, history.echoed)
    for row in range(len(history)):
        operation = history.operation(row)
        fields = (operation.process, operation.function, operation.key, operation.argument, operation.result)
        micro: Any = tuple(operation.micro) if history.micro is not None else None
        try:
            cells = [*map(format_cell, fields), operation.outcome]
            micro_cell = format_cell(micro)
        except ValueError as error:
            raise HistoryError(f"a cell cannot hold {error}", fix="convert to another format") from None
        start = str(starts[row]) if history.ordered_in_time else ""
        end = str(ends[row]) if history.ordered_in_time and ends[row] != NEVER else ""
        yield [
            *cells,
            start,
            end,
            micro_cell,
            *("" if column is None else str(column[row]) for column in stamps),
            *("true" if column is not None and column[row] else "" for column in marks),
        ]


def _choose_times(history: History) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the starts and the ends to write: the times, or else the event positions.

    Equal timestamps may hide an order that the history knows, so times are written only if reading them back
    gives the same order.
    """
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None:
        return history.invoked, history.returned
    ends = np.where(history.outcome == INFO, NEVER, ends)
    pairs = (positions(starts, ends), (history.invoked, history.returned))
    by_time, by_position = [np.argsort(np.concatenate(pair), kind="stable") for pair in pairs]
    return (starts, ends) if np.array_equal(by_time, by_position) else (history.invoked, history.returned)
