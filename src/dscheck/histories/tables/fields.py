"""`Field`: a column of a table with its header, and operations on whole columns.

The reader examines a column's few distinct cells in Python, and leaves the rows to numpy:

>>> status = Field("HTTP status", Column.of(["OK", "ok", "null", "Fail"]), lines=[2, 3, 4, 5])
>>> sorted(status.header_words), list(status.words), status.filled.tolist()
(['http', 'status'], ['ok', 'ok', '', 'fail'], [True, True, False, True])

A column of ids or times has about as many distinct cells as rows, and is called *varied*. Decoding a cell
from the engine into a Python object is slow, so most cells of such a column never are. A message is a cell of
prose, such as "connection reset", as opposed to an id, a number or a date.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.lexicon.words import normalise_cell, split_name
from dscheck.histories.errors import HistoryError
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.cells import is_empty

Rows = npt.NDArray[np.intp]

_MAX_EXAMINED: Final = 2000
"""If a column has more distinct cells (ids, times), only its messages and frequent cells are decoded."""
_SAMPLED_CELLS: Final = 200
"""About this many cells of a varied column are examined to see whether it holds only identifiers."""
_OTHER: Final = "#"
"""The placeholder for the cells of a varied column that are not decoded."""
_IDENTIFIER: Final = re.compile(r"(?!.*([a-z]{2} | [a-z]{2})).*[0-9].*|\S{16,}", re.DOTALL)
"""Matches an id, a number or a date, as opposed to a word or a message.

That is a text with a digit and without two letters next to a space, or 16 or more characters without a space.
"""


@dataclass(frozen=True)
class Field:
    header: str
    cells: Column
    lines: Sequence[int]

    @cached_property
    def header_words(self) -> set[str]:
        return set(split_name(self.header))

    @property
    def is_varied(self) -> bool:
        """Whether it has too many distinct cells to hold statuses or kinds of events."""
        return len(self.cells.distinct) > _MAX_EXAMINED

    @cached_property
    def words(self) -> Column:
        """Each cell in lower case and without surrounding spaces, or "" if it is empty or null.

        If a sample of a varied column has only identifiers, its rare identifiers are replaced by `_OTHER`.
        """
        distinct = self.cells.distinct
        if self.is_varied:
            sample = (distinct[code] for code in range(0, len(distinct), len(distinct) // _SAMPLED_CELLS))
            if all(not word or _IDENTIFIER.fullmatch(word) for word in map(_to_word, sample)):
                return self._frequent_words
            # a cell with a space is a message, which only needs lower case; that is faster
            return self.cells.recode(
                lambda cell: cell.lower() if type(cell) is str and " " in cell else _to_word(cell)
            )
        return self.cells.recode(_to_word)

    @cached_property
    def vocabulary(self) -> set[str]:
        """The distinct cells of `words`, other than ""."""
        return set(filter(None, self.words.distinct))

    @cached_property
    def filled(self) -> Mask:
        """A mask of the rows whose cell is neither empty nor a spelling of null."""
        if self.is_varied:
            # An empty cell that occurs only once has become `_OTHER`, so empty cells are excluded separately.
            return self._frequent_words.map(bool, np.bool_) & ~self.cells.mark_empty()
        return self.words.map(bool, np.bool_)

    @cached_property
    def _frequent_words(self) -> Column:
        """The words of the most frequent cells and of messages, with `_OTHER` in place of all the rest.

        The cells `a17, NULL, b52, NULL, Timed out` become `#, "", #, "", timed out`.
        """
        counts = np.bincount(self.cells.codes)
        repeated = np.flatnonzero(counts > 1)
        frequent = repeated[np.argsort(-counts[repeated], kind="stable")[:_MAX_EXAMINED]]
        prose = self.cells.find_prose()[:_MAX_EXAMINED]  # however rare: they may be errors
        frequent = np.concatenate([frequent, np.setdiff1d(prose, frequent)])
        words = Column.of([_OTHER, *(_to_word(self.cells.distinct[code]) for code in frequent.tolist())])
        positions = np.zeros(len(counts), np.int32)
        positions[frequent] = np.arange(1, len(words))
        return words.take(positions[self.cells.codes])

    @cached_property
    def integers(self) -> tuple[Mask, npt.NDArray[np.int64]]:
        """A mask of the distinct cells that are integers, and their values."""
        return self.cells.distinct_integers()

    @cached_property
    def non_integers(self) -> list[Any]:
        is_integer, _ = self.integers
        codes = np.flatnonzero(~is_integer).tolist()
        distinct = self.cells.distinct
        if len(codes) >= _MAX_EXAMINED:
            distinct = list(distinct)  # decoding all at once is faster
        return list(map(distinct.__getitem__, codes))

    def with_cells(self, cells: Sequence[Any]) -> Field:
        return replace(self, cells=Column.of(cells))

    def parse_distinct(self, read: Callable[[Any], Any], cells: Sequence[Any] | None = None) -> list[Any]:
        """Apply `read` to each distinct cell, or to these `cells`. Errors name the line and the column."""
        parsed = []
        for cell in self.cells.distinct if cells is None else cells:
            try:
                parsed.append(read(cell))
            except (ValueError, OverflowError, DscheckError) as error:
                row = int(np.argmax(self.cells.map(lambda other: _is_same(other, cell), np.bool_)))  # noqa: B023
                raise HistoryError(f"{self.header}: {error}", line=self.line(row)) from None
        return parsed

    def parse(self, read: Callable[[Any], Any], dtype: npt.DTypeLike = object) -> npt.NDArray[Any]:
        parsed = np.fromiter(self.parse_distinct(read), dtype)
        return parsed[self.cells.codes]  # type: ignore[no-any-return]

    def line(self, row: int) -> int:
        return int(self.lines[row])


def _to_word(cell: Any) -> str:
    return "" if is_empty(cell) or cell != cell else normalise_cell(cell)  # NaN differs from itself


def _is_same(cell: Any, other: Any) -> bool:
    """Compare cells so that 1 differs from True, and NaN equals NaN."""
    return cell is other or (type(cell) is type(other) and repr(cell) == repr(other))


def check_rows(invalid: Mask, lines: Sequence[int], problem: str, fix: str | None = None) -> None:
    if invalid.any():
        raise HistoryError(problem, line=int(lines[int(np.argmax(invalid))]), fix=fix)


def group_rows(*keys: npt.NDArray[Any]) -> tuple[npt.NDArray[np.int32], Rows]:
    """Number the distinct combinations of some codes or masks, in the order of their first occurrence.

    Return the number of each row, and the first row of each number:

    >>> numbers, first_rows = group_rows(np.array([5, 5, 7, 5]), np.array([True, False, True, True]))
    >>> numbers.tolist(), first_rows.tolist()
    ([0, 1, 2, 0], [0, 1, 2])
    """
    count = len(keys[0])
    # Pack each row's keys into one integer below `size`, like the digits of a number. The arrays below have
    # `size` entries. So if it grows much larger than the number of rows, the integers are renumbered from 0.
    combined, size = np.zeros(count, np.int64), 1
    for key in keys:
        width = int(key.max(initial=0)) + 1
        combined, size = combined * width + key, size * width
        if size > 2 * count + _MAX_EXAMINED:
            distinct, combined = np.unique(combined, return_inverse=True)
            size = len(distinct)
    first = np.full(size, count)
    np.minimum.at(first, combined, np.arange(count))
    first_rows = np.sort(first[first < count])
    numbers = np.zeros(size, np.int32)
    numbers[combined[first_rows]] = np.arange(len(first_rows))
    return numbers[combined], first_rows


def count_groups(*keys: npt.NDArray[Any]) -> int:
    return len(group_rows(*keys)[1])


def zip_columns(*columns: Column | Mask) -> Column:
    codes, first_rows = group_rows(*(part.codes if isinstance(part, Column) else part for part in columns))
    return Column(codes, [tuple(column[row] for column in columns) for row in first_rows.tolist()])


def combine(function: Callable[..., Any], *columns: Column | Mask) -> Column:
    """Return the column of `function(*cells)`, calling it once for each distinct combination of cells."""
    return zip_columns(*columns).recode(lambda cells: function(*cells))
