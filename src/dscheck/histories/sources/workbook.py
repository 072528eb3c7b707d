"""Read a sheet of an xlsx workbook with openpyxl. Its cells become text, as in CSV.

`load_sheet` refuses a workbook in three cases:

- A number in a used column is so large that the spreadsheet may have rounded it, as happens to times in
  nanoseconds. That could reorder operations.
- A formula in a used column has no stored value. It would look like an empty cell.
- The cells are so far apart that openpyxl, which fills every gap, would take very long.
"""

import warnings
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from datetime import date, time
from importlib import import_module
from itertools import chain, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from xml.parsers import expat

from dscheck.common.account import Guess
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import name_omission
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.normalize.archives import check_zip, open_zip
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.rows import Rows, collect_rows
from dscheck.histories.sources.table_header import is_header
from dscheck.histories.sources.table_lines import Row

if TYPE_CHECKING:
    from zipfile import ZipFile

_MAX_TITLE_ROWS: Final = 100
"""The header is looked for in this many rows, because titles may precede it."""
_MAX_EXACT_NUMBER: Final = 2**53
"""A spreadsheet stores every number as a 64-bit float."""
_LAST_ROW: Final = 1 << 20
_LAST_COLUMN: Final = 1 << 14
_MAX_DEPTH: Final = 100
_ALLOWED_GAPS: Final = 1 << 22
_ALLOWED_GAPS_PER_CELL: Final = 50
"""A sheet may skip `_ALLOWED_GAPS` empty cells, plus this many for each cell that it has."""


class _RoundedNumber(str):
    """The text of a number that is too large for a spreadsheet to store exactly."""

    __slots__ = ()


def load_sheet(path: Path, user_roles: Mapping[str, str], table: str | None) -> Rows:
    """Return the cells of the sheet `table`, or else of the only one with a history. Raises HistoryError."""
    report = Report(path)
    with open_zip(path) as archive:
        check_zip(archive, path)
        _check_shape(archive, path)
    # openpyxl gives either the stored value of a formula or its text, so the workbook is opened twice.
    with _open_workbook(path, data_only=True) as values, _open_workbook(path, data_only=False) as formulas:
        names = [sheet.title for sheet in values.worksheets]
        name = _choose_sheet(values, names, user_roles, table)
        report.guesses.append(Guess("table", name, "--table"))
        others = [other for other in names if other != name]
        remedy = f"choose the table with {format_option('table')}"
        report.left_out.append(name_omission("sheet", others, remedy=remedy, ignored=bool(table)))
        rows = _iter_rows(values[name])
        start = list(islice(rows, _MAX_TITLE_ROWS))
        index = _find_header_row(start, user_roles)
        if index is None:
            raise HistoryError(
                f"the sheet {name!r} has no header", fix="it needs a header and at least one row"
            )
        _, headers = start[index]
        padded = (
            (line, cells + [""] * (len(headers) - len(cells)))
            for line, cells in chain(start[index + 1 :], rows)
        )
        result = collect_rows(headers, start[:index], padded, user_roles, report)
        _check_cells(result, formulas[name], user_roles)
    return result


def _find_header_row(rows: list[Row], user_roles: Mapping[str, str]) -> int | None:
    fallback = next((index for index, (_, cells) in enumerate(rows) if sum(map(bool, cells)) > 1), None)
    return next((index for index, (_, cells) in enumerate(rows) if is_header(cells, user_roles)), fallback)


def _check_shape(archive: ZipFile, path: Path) -> None:
    """Raise HistoryError if a small workbook would take long to read: openpyxl fills in every gap."""
    for member in archive.infolist():
        parser, shape = expat.ParserCreate(namespace_separator=" "), _ShapeChecker(path, member.filename)
        parser.StartElementHandler, parser.EndElementHandler = shape.enter, shape.leave
        # pictures are not XML, and openpyxl reports damaged XML
        with archive.open(member) as file, suppress(expat.ExpatError, ValueError, LookupError):
            parser.ParseFile(file)


class _ShapeChecker:
    def __init__(self, path: Path, member: str) -> None:
        self._path, self._member = path, member
        self._depth = self._column = self._cells = self._gaps = 0

    def enter(self, tag: str, attributes: dict[str, str]) -> None:
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            raise self._make_error(f"is nested more than {_MAX_DEPTH} deep")
        if tag.endswith("/main c"):  # a cell; the tag begins with the URL of its namespace
            self._add_cell(attributes.get("r", ""))
        elif tag.endswith("/main row"):
            self._column = 0
            if float(number := attributes.get("r", "0")) > _LAST_ROW:
                raise self._make_error(f"has a row {number}, but a sheet ends at row {_LAST_ROW:,}")

    def leave(self, _tag: str) -> None:
        self._depth -= 1

    def _add_cell(self, reference: str) -> None:
        """Count a cell such as "AB7". One without a reference follows the previous cell."""
        column = 0
        # The letters are a number in base 26, with A = 1. Four of them already exceed the last column, XFD.
        for letter in reference.rstrip("0123456789").replace("$", "").upper()[:4]:
            column = 26 * column + ord(letter) - ord("A") + 1
        column = column or self._column + 1
        if column > _LAST_COLUMN:
            raise self._make_error(f"has a cell {reference or column}, but a sheet ends at column XFD")
        self._gaps += max(column - self._column - 1, 0)
        self._column, self._cells = column, self._cells + 1
        if self._gaps > _ALLOWED_GAPS + _ALLOWED_GAPS_PER_CELL * self._cells:
            problem = f"has many cells far to the right of the others, such as {reference}"
            raise self._make_error(problem, "delete those columns, or save the sheet as CSV")

    def _make_error(self, problem: str, fix: str = "save it again, or as CSV") -> HistoryError:
        return HistoryError(f"{self._member} of the workbook {problem}", file=self._path, fix=fix)


@contextmanager
def _open_workbook(path: Path, *, data_only: bool) -> Iterator[Any]:
    openpyxl = import_module("openpyxl")
    try:
        with warnings.catch_warnings(), path.open("rb") as file:
            warnings.simplefilter("ignore")  # about styles and extensions
            with closing(openpyxl.load_workbook(file, read_only=True, data_only=data_only)) as workbook:
                yield workbook
    except HistoryError, MemoryError:
        raise
    except Exception as error:  # openpyxl passes on whatever its parsers raise
        if not type(error).__module__.startswith("dscheck"):
            problem = f"the workbook cannot be read ({str(error)[:200]})"
            raise HistoryError(problem, file=path, fix="save it again, or as CSV") from error
        raise


def _choose_sheet(workbook: Any, names: list[str], user_roles: Mapping[str, str], table: str | None) -> str:
    if table is not None:
        if table not in names:
            raise WrongOption(f"there is no sheet {table!r}", fix=f"the sheets are {', '.join(names)}")
        return table
    fitting = [
        name
        for name in names
        if any(
            is_header(cells, user_roles) for _, cells in islice(_iter_rows(workbook[name]), _MAX_TITLE_ROWS)
        )
    ]
    if len(fitting or names) == 1:
        return (fitting or names)[0]
    problem = (
        f"{'each' if fitting else 'none'} of the sheets {', '.join(fitting or names)} looks like a history"
    )
    raise HistoryError(problem, fix="choose one: {table=...}")


def _iter_rows(sheet: Any) -> Iterator[Row]:
    sheet.reset_dimensions()  # some writers declare them wrongly
    for number, values in enumerate(sheet.iter_rows(values_only=True), 1):
        cells = list(map(_format_cell, values))
        while cells and not cells[-1]:
            cells.pop()
        if cells:
            yield number, cells


def _format_cell(value: Any) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int | float) and abs(value) >= _MAX_EXACT_NUMBER:
        return _RoundedNumber(value)
    if isinstance(value, date | time):
        return value.isoformat()
    return "" if value is None else str(value)


def _check_cells(rows: Rows, formulas: Any, user_roles: Mapping[str, str]) -> None:
    empty: dict[int, list[int]] = {}  # for each line, its empty columns
    for index in assign_roles(rows.headers, user_roles).columns.values():
        for line, cell in zip(rows.lines, rows.columns[index], strict=True):
            if isinstance(cell, _RoundedNumber):
                problem = f"{rows.headers[index]} has lost its precision: a spreadsheet has rounded {cell}"
                raise HistoryError(
                    problem, line=line, fix="use the original file, or store the column as text"
                )
            if not cell:
                empty.setdefault(line, []).append(index)
    # A cell that is empty among the values, but not in the sheet `formulas`, is a formula without a value.
    formulas.reset_dimensions()
    for line, values in enumerate(formulas.iter_rows(values_only=True) if empty else (), 1):
        for index in empty.get(line, ()):
            if index < len(values) and values[index] not in (None, ""):
                problem = f"{rows.headers[index]} is a formula without a stored value"
                raise HistoryError(problem, line=line, fix="replace the formulas with their values")
