"""Load a text table that has titles, comments, horizontal rules and footers around its rows.

    Results of run 7           a title: dropped
    client | op  | value       the header; `headers` are its names
    -------+-----+------       a rule: dropped
    ann    | put | 1           a row
    (1 row)                    a footer: dropped

Cells are separated by commas, semicolons or tabs with CSV's quoting, or by bars as in the output of psql and
MySQL and in Markdown. The engine splits ordinary CSV. If it gives up, Python reads the file, and reports any
error.
"""

import csv
from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from itertools import chain, islice
from pathlib import Path
from typing import Final, NamedTuple

from dscheck._engine import TableSplitter
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.other_lines import IGNORE_FIX
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.column import Column
from dscheck.histories.sources.files import read_chunks, read_lines
from dscheck.histories.sources.other_rows import classify_rows, drop_other_rows, may_first_cell_be_alone
from dscheck.histories.sources.table_header import MAX_TITLE_LINES, Header, find_header, take_first_line
from dscheck.histories.sources.table_lines import (
    BARS,
    RULE,
    Row,
    has_spaces,
    is_decoration,
    split_bar_line,
    split_header,
)

_MAX_CELL_LENGTH: Final = 1 << 24


@dataclass(slots=True)
class Rows:
    """The cells of one file by column, and the line of each row."""

    headers: Sequence[str]
    columns: Sequence[Column]
    lines: Sequence[int]
    report: Report
    truncated_rows: int = 0
    """The number of incomplete last rows that were dropped."""
    is_from_porcupine: bool = False


def load_text_table(path: Path, user_roles: Mapping[str, str]) -> Rows:
    csv.field_size_limit(_MAX_CELL_LENGTH)
    lines = read_lines(path)
    start = list(islice(lines, MAX_TITLE_LINES))
    header = find_header(start, user_roles) or take_first_line(start)
    titles = [
        (number, split_header(line, header.separator) or [line])
        for number, line in enumerate(start[: header.offset], 1)
        if not is_decoration(line)
    ]
    if header.names and header.separator not in BARS:
        rows = _split_in_engine(path, header, start[header.offset], titles, user_roles)
        if rows is not None:
            return rows
    return collect_rows(
        header.names, titles, split_rows(chain(start, lines), header), user_roles, Report(path)
    )


def collect_rows(
    headers: list[str],
    titles: Sequence[Row],
    rows: Iterable[Row],
    user_roles: Mapping[str, str],
    report: Report,
) -> Rows:
    classified = classify_rows(headers, rows, user_roles)
    columns = list(zip(*classified.cells, strict=True)) or [() for _ in headers]
    table = Rows(headers, list(map(Column.of, columns)), classified.lines, report)
    drop_other_rows(headers, table.columns, titles, classified, user_roles, report)
    return table


def split_rows(lines: Iterator[str], header: Header) -> Iterator[Row]:
    csv.field_size_limit(_MAX_CELL_LENGTH)
    header_line = next(islice(lines, header.offset, None), "")
    split = _split_at_bars if header.separator in BARS else _split_csv
    return split(lines, header, header_line)


def _split_csv(lines: Iterable[str], header: Header, header_line: str) -> Iterator[Row]:
    skips_spaces = has_spaces(header_line, header.separator)
    rows = csv.reader(lines, delimiter=header.separator, skipinitialspace=skips_spaces, strict=True)
    before = header.offset + 1
    try:
        for row in rows:
            yield before + rows.line_num, row
    except csv.Error as error:
        raise HistoryError(f"invalid CSV: {error}", line=before + rows.line_num, fix=IGNORE_FIX) from None


def _split_at_bars(lines: Iterable[str], header: Header, header_line: str) -> Iterator[Row]:
    has_border = header_line.lstrip().startswith(header.separator)
    lines = iter(lines)
    start = list(islice(lines, 2))
    # DuckDB prints a line with the types of the columns between the header and the rule. It is skipped.
    has_types = header.separator == "│" and [line[:1] for line in start] == ["│", "├"]
    numbered = enumerate(chain(start, lines), header.offset + 2)
    if has_types:
        next(numbered)
    for number, line in numbered:
        if not RULE.fullmatch(line):
            yield number, split_bar_line(line, header.separator, has_border=has_border)


def _split_in_engine(
    path: Path, header: Header, header_line: str, titles: Sequence[Row], user_roles: Mapping[str, str]
) -> Rows | None:
    """Return what `collect_rows` would, or None if the file is malformed or unusual."""
    splitter = TableSplitter.for_csv(
        header.separator,
        header.names,
        header_lines=header.offset + 1,
        skips_spaces=has_spaces(header_line, header.separator),
        first_may_be_alone=may_first_cell_be_alone(header.names, user_roles),
    )
    split = split_file(path, splitter)
    if split is None:
        return None
    rest = classify_rows(header.names, split.set_aside, user_roles)
    # The engine has set aside the rows that may not be data. If one is data after all, or is a header that
    # reorders the later rows, the engine's columns are wrong.
    if rest.cells or rest.is_reordered:
        return None
    rows = Rows(header.names, split.columns, split.lines, Report(path))
    drop_other_rows(rows.headers, rows.columns, titles, rest, user_roles, rows.report)
    return rows


class Split(NamedTuple):
    names: list[str]
    """The names of the fields, if the file is JSON."""
    columns: list[Column]
    lines: Sequence[int]
    set_aside: list[tuple[int, list[str]]]
    """The line and the cells of each row of CSV that may not be data."""


def split_file(path: Path, splitter: TableSplitter) -> Split | None:
    """Return the columns, or None if the file is malformed or unusual, so that Python has to read it."""
    with closing(read_chunks(path)) as chunks:
        table = splitter.finish() if all(map(splitter.feed, chunks)) else None
    if table is None:
        return None
    names, columns, packed_lines, set_aside = table
    lines = array("q")
    lines.frombytes(packed_lines)
    return Split(names, [Column.from_engine(*column) for column in columns], lines, set_aside)
