r"""Yield the rows of a table as dicts, for a user's mapping, whatever its columns mean.

>>> lines = ["#Fields: date time cs-method cs-uri\n", "2026-01-05 10:00:00 GET -\n"]
>>> list(iter_w3c_records(lines, Report(Path("access.log"))))
[(2, {'time': '2026-01-05 10:00:00', 'cs-method': 'GET'})]

Each dict comes with its line, and lacks the empty cells. There is one `iter_...` function for each kind of
table: a loaded binary file, delimited text, a log in W3C's extended format as above, and columns of fixed
width.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice, pairwise
from pathlib import Path
from typing import Any, Final

from dscheck.common.formatting import plural
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.archives import ZIP_MAGIC, is_workbook
from dscheck.histories.normalize.report import NO_RECORD, REPEATED_HEADER, Report
from dscheck.histories.sources.databases import load_duckdb, load_sqlite
from dscheck.histories.sources.magic_numbers import PARQUET_MAGIC, is_duckdb, is_sqlite
from dscheck.histories.sources.parquet import load_parquet
from dscheck.histories.sources.rows import Rows, split_rows
from dscheck.histories.sources.table_header import Header, find_header
from dscheck.histories.sources.table_lines import is_decoration
from dscheck.histories.sources.workbook import load_sheet

Record = tuple[int, Any]
"""A line number and its record."""

SKIP_FIX: Final = "repair it, or skip such lines with {ignore_lines=REGEX}"
_NAME: Final = re.compile(r"(?:[@$#]?[^\W\d][\w.@/%()\[\]:-]*+(?: [^\s\d=]\S*+){0,3}|#)?")
"""A plausible name of a column: nothing, `#`, or up to four words of which none begins with a digit."""
_REMARK: Final = re.compile(r"\(\d+ rows?( affected)?\)|\d+ rows? in set\b.*|Time: [\d.]+ ms.*|#(\s.*)?")
"""A comment, or the footer of a database's shell."""
_DIGIT: Final = re.compile(r"\d")
_MAX_SURPLUS_TITLES: Final = 10


def load_binary_table(path: Path, head: bytes, table: str | None) -> Rows | None:
    """Return the table of an xlsx, Parquet, SQLite or DuckDB file, or None for any other file.

    `head` is the beginning of the file, and `table` names the sheet or table to load. A text may begin with
    the same letters as a Parquet or DuckDB file, so those must also have a NUL byte.
    """
    if head.startswith(PARQUET_MAGIC) and b"\0" in head:
        return load_parquet(path)
    if is_sqlite(head):
        return load_sqlite(path, {}, table)
    if is_duckdb(head) and b"\0" in head:
        return load_duckdb(path, {}, table)
    return load_sheet(path, {}, table) if head.startswith(ZIP_MAGIC) and is_workbook(path) else None


def iter_loaded_records(rows: Rows) -> Iterator[Record]:
    names = _name_columns(rows.headers)
    for line, cells in zip(rows.lines, zip(*rows.columns, strict=True), strict=True):
        pairs = zip(names, cells, strict=True)
        yield line, {name: cell for name, cell in pairs if cell is not None and cell != ""}


def detect_header(lines: Sequence[str]) -> Header | None:
    """Return the header if these first lines of a file are a table, and None for other text.

    Most rows must have the width of the line that `find_header` proposes. Then:

    * The line looks like data if a name recurs in its own column, or is no plausible name. It must then be
      certain, and have no `=`, which would suggest a line of `name=value` pairs.
    * Any other line is accepted if it is certain, if a name without digits stands above cells with digits, or
      if there is a rule or a line that names the separator above it or directly below it.
    """
    header = find_header(lines, {})
    if header is None:
        return None
    names = [name.strip() for name in header.names]
    rows: list[list[str]] = []
    with suppress(HistoryError):  # the lines may end inside a quoted cell
        for _, row in split_rows(iter(lines), header):
            cells = [cell.strip() for cell in row]
            if any(cells) and cells != names and not _REMARK.fullmatch(cells[0]):
                rows.append(cells)
    fitting = [row for row in rows if len(row) == len(names)]
    # most rows must have the header's width, and the lines above it must not far outnumber those rows
    if 2 * len(fitting) <= len(rows) or len(fitting) < header.offset - _MAX_SURPLUS_TITLES:
        return None
    columns = list(zip(names, zip(*fitting, strict=True), strict=True))
    recurs_as_cell = any(name and name in cells for name, cells in columns)
    if recurs_as_cell or not all(map(_NAME.fullmatch, names)):  # the line looks like data
        return header if header.is_certain and not any("=" in name for name in names) else None
    has_numbers = any(
        name and not _DIGIT.search(name) and any(map(_DIGIT.search, cells)) for name, cells in columns
    )
    has_rule = any(map(is_decoration, lines[: header.offset + 2]))
    return header if header.is_certain or has_numbers or has_rule else None


def iter_text_records(
    start: Sequence[str], lines: Iterator[str], header: Header, report: Report
) -> Iterator[Record]:
    """Yield the non-empty cells of each row by header. `start` is a copy of the first lines.

    Raises HistoryError for a row with too few or too many cells.
    """
    titles = [line for line in start[: header.offset] if line.strip(" \t\r\n,;") and not is_decoration(line)]
    report.dropped[NO_RECORD] += len(titles)
    headers = [name.strip() for name in header.names]
    names, width = _name_columns(headers), len(headers)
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
        elif any(cells) and _REMARK.fullmatch(cells[0]):
            report.dropped[NO_RECORD] += 1
        elif any(cells) and not is_decoration(cells[0]):
            problem = f"the row has {plural(len(cells), 'cell')}, but the header has {width}"
            raise HistoryError(problem, line=line, fix=SKIP_FIX)


def _name_columns(headers: Sequence[str]) -> list[str]:
    """Make the headers distinct. Of several equal ones, all but the last get their position.

    >>> _name_columns(["id", "op", "id"])
    ['id#1', 'op', 'id']
    """
    stripped = [header.strip() for header in headers]
    last = {name: index for index, name in enumerate(stripped)}
    return [name if last[name] == index else f"{name}#{index + 1}" for index, name in enumerate(stripped)]


_FIELDS: Final = ("#Fields:", "#fields\t")
"""The directive that names the fields, in a W3C log and in a Zeek log."""
_W3C_CELL: Final = re.compile(r'"((?:[^"]|"")*+)"(?!\S)|(\S++)')
_RULE: Final = re.compile(r"-++(?: ++-++)++\s*+")
"""The line below a header of fixed width: a run of dashes for each column."""


def is_w3c_log(start: Sequence[str]) -> bool:
    first = next((line for line in start if line.startswith(_FIELDS) or not line.startswith("#")), "")
    return first.startswith(_FIELDS)


def iter_w3c_records(lines: Iterable[str], report: Report) -> Iterator[Record]:
    """Yield the cells of each line, except `-`, which means empty. `date` and `time` are joined as `time`.

    Raises HistoryError for an entry with too few or too many cells.
    """
    names: list[str] = []
    for number, line in enumerate(lines, 1):
        if line.startswith(_FIELDS):  # a server names them again when it restarts
            names = _name_columns(line.split()[1:])
        elif line.startswith("#"):
            report.dropped[NO_RECORD] += 1
        elif cells := _split_entry(line):
            if len(cells) != len(names):
                problem = f"the line has {plural(len(cells), 'cell')}, but the header has {len(names)}"
                raise HistoryError(problem, line=number, fix=SKIP_FIX)
            record = {name: cell for name, cell in zip(names, cells, strict=True) if cell not in ("", "-")}
            if "date" in record and "time" in record:
                record["time"] = f"{record.pop('date')} {record['time']}"
            yield number, record


def _split_entry(line: str) -> list[str]:
    if "\t" in line.strip():
        return line.rstrip("\r\n").split("\t")
    return [plain or quoted.replace('""', '"') for quoted, plain in _W3C_CELL.findall(line)]


def has_fixed_widths(start: Sequence[str]) -> bool:
    """Return whether a file begins with a header above a run of dashes for each column, as from sqlcmd."""
    top = list(islice(filter(str.strip, start), 2))
    return len(top) == 2 and bool(_RULE.fullmatch(top[1])) and _split_at(top[0], _find_starts(top[1])) != []


def iter_fixed_width_records(lines: Iterable[str], report: Report) -> Iterator[Record]:
    rows = ((number, line.rstrip()) for number, line in enumerate(lines, 1) if line.strip())
    (_, header), (_, rule) = islice(rows, 2)
    starts = _find_starts(rule)
    names = _name_columns(_split_at(header, starts))
    for number, line in rows:
        if line == rule:
            continue
        if line == header:
            report.dropped[REPEATED_HEADER] += 1
        elif _REMARK.fullmatch(line):
            report.dropped[NO_RECORD] += 1
        elif cells := _split_at(line, starts):
            yield number, {name: cell for name, cell in zip(names, cells, strict=True) if cell}
        else:
            raise HistoryError("the row is not aligned with the header", line=number, fix=SKIP_FIX)


def _find_starts(rule: str) -> list[int]:
    return [dashes.start() for dashes in re.finditer("-+", rule)]


def _split_at(line: str, starts: Sequence[int]) -> list[str]:
    """Return the cells of a line, or [] if it is not aligned: a blank must precede each later column."""
    if any(line[start - 1 : start].strip() for start in starts[1:]):
        return []
    return [line[start:end].strip() for start, end in pairwise([*starts, len(line)])]
