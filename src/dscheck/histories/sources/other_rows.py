"""Separate the data of a table from its other rows, such as titles, comments and footers.

Those are dropped and counted. But a *fragment*, a row that may be a damaged operation, is an error, since
dropping it could change the verdict. If the table has the row `ann,put,x,1`, these are fragments:

    bob,put     several cells, one of them a known function, process or key
    an          its first cell is that of a data row, or the beginning of one
    a,b,c       at least three cells are filled, and at most one is missing
    1042        each cell is one word with a digit
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from dscheck.common.formatting import plural
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.normalize.other_lines import IGNORE_FIX, OperationWords, drop_other_line, refuse_line
from dscheck.histories.normalize.report import REPEATED_HEADER, Report
from dscheck.histories.sources.column import Column
from dscheck.histories.sources.table_lines import COMMENT, DECLARATION, Row

_SAMPLE_CELLS: Final = 1000
_MAX_PREFIX_LENGTH: Final = 40
_BARE_VALUE: Final = re.compile(r"\S*\d\S*")
"""A single word with a digit, such as an id or a time."""


@dataclass(slots=True)
class ClassifiedRows:
    cells: list[list[str]] = field(default_factory=list)
    lines: list[int] = field(default_factory=list)
    repeated_headers: int = 0
    is_reordered: bool = False
    """Whether a repeated header has the columns in another order."""
    others: list[Row] = field(default_factory=list)


def classify_rows(headers: list[str], rows: Iterable[Row], user_roles: Mapping[str, str]) -> ClassifiedRows:
    """Divide the rows below a header into data, repetitions of the header, and others. Drop blank rows.

    A row is data if it has as many cells as the header, and is neither a comment nor a footer. If the header
    `client,op` is repeated as `op,client`, the cells of the rows after it are put in the original order.
    """
    width, names = len(headers), [name.strip() for name in headers]
    # a repeated header begins with one of these; it has a byte order mark if files were concatenated
    first_cells = {variant for name in headers for variant in (name, name.strip(), f"\ufeff{name.strip()}")}
    may_be_alone = may_first_cell_be_alone(headers, user_roles)
    result, order = ClassifiedRows(), None
    for number, row in rows:
        is_data = bool(row) and len(row) == width and not row[0].startswith("# ")
        if is_data and not row[-1]:  # a footer fills only its first cell
            is_data = any(row) if may_be_alone else any(row[1:])
        if not is_data:
            if any(map(str.strip, row)):
                result.others.append((number, row))
        elif row[0] in first_cells and set(again := [cell.strip("\ufeff ") for cell in row]) == set(names):
            order = None if again == names else [again.index(name) for name in names]
            result.repeated_headers += 1
            result.is_reordered |= order is not None
        else:
            result.cells.append([row[index] for index in order] if order else row)
            result.lines.append(number)
    return result


def may_first_cell_be_alone(headers: Sequence[str], user_roles: Mapping[str, str]) -> bool:
    """Return whether a row with only its first cell filled may be an operation, rather than a footer.

    That is so if the first column has the function or a whole transaction, as in `pop,,`. It is also assumed
    for a table with at most two columns.
    """
    roles = assign_roles(headers, user_roles).columns
    return len(headers) < 3 or 0 in (roles.get("function"), roles.get("micro"))


def drop_other_rows(
    headers: Sequence[str],
    columns: Sequence[Column],
    titles: Sequence[Row],
    classified: ClassifiedRows,
    user_roles: Mapping[str, str],
    report: Report,
) -> None:
    """Count the rows that are not data in the report. Raises HistoryError for a fragment."""
    if classified.repeated_headers:
        report.dropped[REPEATED_HEADER] += classified.repeated_headers
    others, title_lines = [*titles, *classified.others], {number for number, _ in titles}
    if not others:
        return
    words = OperationWords()
    words.add(headers, [column.distinct for column in columns], user_roles)
    detector = _FragmentDetector(headers, columns, words)
    for number, row in others:
        filled = [cell.strip() for cell in row if cell.strip()]
        if not filled or DECLARATION.fullmatch(",".join(row)):
            continue
        is_fragment = detector.is_fragment(row, filled, is_title=number in title_lines)
        # `refuse` and `refuse_line` only record an error, which `check` raises.
        if is_fragment and len(row) != len(headers):
            problem = f"the row has {plural(len(row), 'cell')}, but the header has {len(headers):,}"
            report.refuse(problem, line=number, fix=IGNORE_FIX)
        elif is_fragment:
            refuse_line(",".join(row), number, report)
        drop_other_line(" ".join(filled), number, words, report)
        report.check()


class _FragmentDetector:
    """Recognises fragments by their likeness to the table's data. Its tests are heuristics."""

    def __init__(self, headers: Sequence[str], columns: Sequence[Column], words: OperationWords) -> None:
        self._width = len(headers)
        self._known_words = words.functions | words.operands
        self._first_cells = dict.fromkeys(columns[0].distinct if headers else ())
        # a line that was cut off may end inside its first cell
        self._beginnings = {
            cell[:end]
            for cell in islice(self._first_cells, _SAMPLE_CELLS)
            for end in range(1, min(len(cell), _MAX_PREFIX_LENGTH))
        }

    def is_fragment(self, row: Sequence[str], filled: Sequence[str], *, is_title: bool) -> bool:
        if COMMENT.match(row[0]):
            return False
        has_words = len(filled) > 1 and any(  # bob,put
            cell.lower() in self._known_words and not cell.isdigit() for cell in filled
        )
        if is_title:  # above the header, only a whole row of an operation counts
            return has_words and len(filled) > 2 and len(row) == self._width
        begins_like_data = row[0] in self._first_cells or row[0] in self._beginnings  # an
        is_nearly_full = len(filled) > max(self._width - 2, 2)  # a,b,c
        return has_words or begins_like_data or is_nearly_full or all(map(_BARE_VALUE.fullmatch, filled))
