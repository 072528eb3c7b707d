"""Tables whose cells are separated by spaces: W3C's extended log format, and columns of fixed width."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice, pairwise
from typing import Final

from dscheck.common.formatting import plural
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.report import NO_RECORD, REPEATED_HEADER, Report
from dscheck.histories.sources.table_records import REMARK, SKIP_FIX, Record, name_columns

_FIELDS: Final = ("#Fields:", "#fields\t")
"""The second is Zeek's."""
_W3C_CELL: Final = re.compile(r'"((?:[^"]|"")*+)"(?!\S)|(\S++)')
_RULE: Final = re.compile(r"-++(?: ++-++)++\s*+")


def is_w3c_log(start: Sequence[str]) -> bool:
    """Return whether the first lines of a file are directives, of which one names the fields."""
    first = next((line for line in start if line.startswith(_FIELDS) or not line.startswith("#")), "")
    return first.startswith(_FIELDS)


def iter_w3c_records(lines: Iterable[str], report: Report) -> Iterator[Record]:
    """Yield the cells of each entry that are no dash. Its `date` becomes a part of its `time`.

    Raises HistoryError for an entry with too few or too many cells.
    """
    names: list[str] = []
    for number, line in enumerate(lines, 1):
        if line.startswith(_FIELDS):  # a server names them again when it restarts
            names = name_columns(line.split()[1:])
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
    """Yield the non-empty cells of each row by header. Raises HistoryError for a row that is not aligned."""
    rows = ((number, line.rstrip()) for number, line in enumerate(lines, 1) if line.strip())
    (_, header), (_, rule) = islice(rows, 2)
    starts = _find_starts(rule)
    names = name_columns(_split_at(header, starts))
    for number, line in rows:
        if line in (header, rule):
            report.dropped[REPEATED_HEADER] += line == header
        elif REMARK.fullmatch(line):
            report.dropped[NO_RECORD] += 1
        elif cells := _split_at(line, starts):
            yield number, {name: cell for name, cell in zip(names, cells, strict=True) if cell}
        else:
            raise HistoryError("the row is not aligned with the header", line=number, fix=SKIP_FIX)


def _find_starts(rule: str) -> list[int]:
    return [dashes.start() for dashes in re.finditer("-+", rule)]


def _split_at(line: str, starts: Sequence[int]) -> list[str]:
    """Return the cells of a line, or none if there is text where two columns are separated."""
    if any(line[start - 1 : start].strip() for start in starts[1:]):
        return []
    return [line[start:end].strip() for start, end in pairwise([*starts, len(line)])]
