"""The rows of a table as records, whatever its columns mean."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from dscheck.common.formatting import plural
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.archives import ZIP_MAGIC, is_workbook
from dscheck.histories.normalize.report import NO_RECORD, REPEATED_HEADER, Report
from dscheck.histories.sources.databases import is_duckdb, is_sqlite, load_duckdb, load_sqlite
from dscheck.histories.sources.parquet import PARQUET_MAGIC, load_parquet
from dscheck.histories.sources.rows import Header, Rows, find_header, is_decoration, split_rows
from dscheck.histories.sources.workbook import load_sheet

Record = tuple[int, Any]
"""A line number and its record."""

SKIP_FIX: Final = "repair it, or skip such lines with {ignore_lines=REGEX}"
_NAME: Final = re.compile(r"(?:[@$#]?[^\W\d][\w.@/%()\[\]:-]*+(?: [^\s\d=]\S*+){0,3}|#)?")
"""A plausible header: nothing, or a few words of which none begins with a digit."""
REMARK: Final = re.compile(r"\(\d+ rows?( affected)?\)|\d+ rows? in set\b.*|Time: [\d.]+ ms.*|#(\s.*)?")
"""A comment, or the footer of a database's shell."""
_DIGIT: Final = re.compile(r"\d")


def load_binary_table(path: Path, head: bytes, table: str | None) -> Rows | None:
    """Return the table of an xlsx, Parquet, SQLite or DuckDB file, or None for any other file."""
    if head.startswith(PARQUET_MAGIC) and b"\0" in head:
        return load_parquet(path)
    if is_sqlite(head):
        return load_sqlite(path, {}, table)
    if is_duckdb(head) and b"\0" in head:
        return load_duckdb(path, {}, table)
    return load_sheet(path, {}, table) if head.startswith(ZIP_MAGIC) and is_workbook(path) else None


def iter_loaded_records(rows: Rows) -> Iterator[Record]:
    """Yield the cells of each row by header, without the empty ones."""
    names = name_columns(rows.headers)
    for line, cells in zip(rows.lines, zip(*rows.columns, strict=True), strict=True):
        pairs = zip(names, cells, strict=True)
        yield line, {name: cell for name, cell in pairs if cell is not None and cell != ""}


def detect_header(lines: Sequence[str]) -> Header | None:
    """Return the header if these first lines of a file are a table, and None for other text."""
    header = find_header(lines, {})
    if header is None:
        return None
    names = [name.strip() for name in header.names]
    rows: list[list[str]] = []
    with suppress(HistoryError):  # the lines may end inside a quoted cell
        for _, row in split_rows(iter(lines), header):
            cells = [cell.strip() for cell in row]
            if any(cells) and cells != names and not REMARK.fullmatch(cells[0]):
                rows.append(cells)
    fitting = [row for row in rows if len(row) == len(names)]
    if 2 * len(fitting) <= len(rows) or len(fitting) < header.offset - 10:
        return None
    columns = list(zip(names, zip(*fitting, strict=True), strict=True))
    if not all(map(_NAME.fullmatch, names)) or any(name and name in cells for name, cells in columns):
        return header if header.is_certain and not any("=" in name for name in names) else None
    has_numbers = any(
        name and not _DIGIT.search(name) and any(map(_DIGIT.search, cells)) for name, cells in columns
    )
    is_marked = any(map(is_decoration, lines[: header.offset + 2]))
    return header if header.is_certain or has_numbers or is_marked else None


def iter_text_records(
    start: Sequence[str], lines: Iterator[str], header: Header, report: Report
) -> Iterator[Record]:
    """Yield the non-empty cells of each row by header. `start` is a copy of the first lines.

    Raises HistoryError for a row with too few or too many cells.
    """
    titles = [line for line in start[: header.offset] if line.strip(" \t\r\n,;") and not is_decoration(line)]
    report.dropped[NO_RECORD] += len(titles)
    headers = [name.strip() for name in header.names]
    names, width = name_columns(headers), len(headers)
    for line, row in split_rows(lines, header):
        cells = list(map(str.strip, row))
        if cells == headers:
            report.dropped[REPEATED_HEADER] += 1
        elif len(cells) == width:
            record = dict(zip(names, cells))  # noqa: B905 - the keyword is slow
            if "" in cells:
                record = {name: cell for name, cell in record.items() if cell}
            if record:
                yield line, record
        elif any(cells) and REMARK.fullmatch(cells[0]):
            report.dropped[NO_RECORD] += 1
        elif any(cells) and not is_decoration(cells[0]):
            problem = f"the row has {plural(len(cells), 'cell')}, but the header has {width}"
            raise HistoryError(problem, line=line, fix=SKIP_FIX)


def name_columns(headers: Sequence[str]) -> list[str]:
    """Return the headers. The last of several equal ones keeps its name; the others get their position."""
    stripped = [header.strip() for header in headers]
    last = {name: index for index, name in enumerate(stripped)}
    return [name if last[name] == index else f"{name}#{index + 1}" for index, name in enumerate(stripped)]
