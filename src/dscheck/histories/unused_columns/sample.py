"""A sample of the successful operations, each with its cell of one unused column.

The detectors look only in a sample, so that their cost hardly grows with the history.

    op   key  value  flag
    put  x    1      Y
    get  x    1      Y
    get  y           -

The `Sample` of `flag` has three `Row`s, each a `Call` with a cell. Cells are in lower case, and null is "",
so they are "y", "y" and "". The second row is a hit, and the third call is negative.

An integer `row` is a history row. The parameter `codes` has indices of cells, and not value codes.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import pairwise
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.lexicon.cells import FALSE_CELLS, NULL_PATTERN, TRUE_CELLS, UNSET_CELLS
from dscheck.histories.history import OK, History
from dscheck.histories.sources.column import Codes, Column, Mask
from dscheck.histories.values import NIL
from dscheck.specifications.functions import Function
from dscheck.specifications.meanings import meanings

_LEADING_ROWS: Final = 600
"""The sample begins with this many consecutive operations."""
_ROWS_OF_SOME_KEYS: Final = 600
"""The sample also has this many operations on a few keys, to show how a cell changes from one write of a key
to the next."""
_RARE_ROWS: Final = 50
"""This many rows are added for each function, and for the cells that the other rows lack."""
_MAX_FUNCTIONS: Final = 20
"""Only this many functions get such rows."""
_MAX_TEXT: Final = 200
"""Longer cells are cut to this many characters."""

_NULL: Final = re.compile(NULL_PATTERN)
_TRUE: Final = TRUE_CELLS | {"y", "on"}
_FALSE: Final = FALSE_CELLS | {"n", "off"}
_DEFAULTS: Final = UNSET_CELLS | _FALSE | {"", "0s", "0ms"}
_DATE_OR_CLOCK: Final = re.compile(
    r"(?<![0-9.])[0-9]{1,2}:[0-9]{2}(?![0-9a-f])|[0-9]:[0-9]{2}:[0-9]{2}|[0-9]{8}[t _-][0-9]{6}"
    r"|^[0-9]{4}[/-][0-9]{2}[/-][0-9]{2}"
)
"""More lenient than the table reader, since a mapping can parse any form."""
MIN_EPOCH: Final = 10**9
"""A smaller number is no Unix time: in seconds, this is the year 2001."""
MAX_EPOCH_RATIO: Final = 1.01
"""The Unix times of one history differ by less than this factor, which is about half a year."""
_NUMBER: Final = re.compile(r"([+-]?[0-9]{1,30}(?:[.,][0-9]{1,30})?(?:e[+-]?[0-9]{1,2})?) ?(?:[nuµμm]?s)?")


class Call(NamedTuple):
    """A successful operation. Its process, key and value are normalised like cells."""

    row: int
    function: str
    meaning: Function | None
    """The declaration of the function in a built-in data type, if there is one."""
    is_read: bool
    """Whether it reports on the state, as a get or a dequeue does. All others count as writes."""
    process: str
    key: str
    value: str
    """The result of a read, or the argument of a write."""
    is_negative: bool
    """Whether it returned false, or is a read that found nothing."""


class Row(NamedTuple):
    call: Call
    cell: str


def normalise(cell: Any) -> str:
    """Return a cell as short text in lower case, and "" for each spelling of null."""
    # `str` refuses integers with very many digits, but `hex` does not.
    if isinstance(cell, int) and cell.bit_length() > _MAX_TEXT:
        return hex(cell)[:_MAX_TEXT]
    # Without ".0", the float 1.0 and the integer 1 are the same cell.
    text = str(cell).strip()[:_MAX_TEXT].lower().removesuffix(".0")
    return "" if _NULL.fullmatch(text) else text


def parse_boolean(cell: str) -> bool | None:
    if cell in _TRUE:
        return True
    return False if cell in _FALSE else None


def parse_number(cell: str) -> float | None:
    """Return the number in a cell, without any unit of time."""
    if not (match := _NUMBER.fullmatch(cell)):
        return None
    return int(match[1]) if match[1].isdigit() else float(match[1].replace(",", "."))


def is_default(cell: str) -> bool:
    return cell in _DEFAULTS


def group_rows(rows: Iterable[Row], by: Callable[[Row], Hashable]) -> list[list[Row]]:
    groups = defaultdict(list)
    for row in rows:
        groups[by(row)].append(row)
    return list(groups.values())


def group_by_case(rows: Iterable[Row]) -> list[list[Row]]:
    """Group the rows by function, and by whether they are negative.

    A program usually logs each such case with a statement of its own, so cells may differ between the groups
    for that reason alone.
    """
    return group_rows(rows, lambda row: (row.call.function, row.call.is_negative))


def collect_cells(rows: Iterable[Row]) -> set[str]:
    return {row.cell for row in rows}


class Sampler:
    """Chooses the operations of one history that are examined, and decodes each once for all columns.

    Every sample has the first operations of the history, of a few keys, and of each function. For each
    column, some operations are added whose cells none of those has.
    """

    def __init__(self, history: History) -> None:
        self.history = history
        # Transactions have no functions of a data type.
        self._meanings = meanings(history.functions) if history.micro is None else {}
        self._calls: dict[int, Call] = {}
        self._successful = np.flatnonzero(history.outcome == OK)
        self._leading = self._successful[:_LEADING_ROWS]
        # Both parts have the first successful operations on each of their keys, without leaving one out.
        self._gapless = np.union1d(self._leading, self._select_rows_of_some_keys())
        functions = history.function[self._successful]
        of_each_function = (
            self._successful[functions == function][:_RARE_ROWS]
            for function in range(min(len(history.functions), _MAX_FUNCTIONS))
        )
        self._common = np.unique(np.concatenate([self._gapless, *of_each_function]))

    def take(self, column: Column, codes: Codes) -> Sample:
        """Sample a column. `codes` has, for each operation, the index of its cell in `column.distinct`."""
        is_seen = np.zeros(len(column.distinct), np.bool_)
        is_seen[codes[self._common]] = True
        rare = self._successful[~is_seen[codes[self._successful]]][:_RARE_ROWS]
        chosen = np.union1d(self._common, rare)
        texts = {code: normalise(column.distinct[code]) for code in np.unique(codes[chosen]).tolist()}
        pairs = zip(chosen.tolist(), codes[chosen].tolist(), strict=True)
        rows = {row: Row(self._decode(row), texts[code]) for row, code in pairs}
        gapless = [rows[row] for row in self._gapless.tolist()]
        return Sample(self.history, column, codes, texts, list(rows.values()), gapless)

    def _select_rows_of_some_keys(self) -> npt.NDArray[np.intp]:
        """Return the first operations on a few keys, since the leading rows may each have another key.

        The keys are those of the first 1, 10 or 100 operations: the fewest that give enough rows.
        """
        keys = self.history.key[self._successful]
        rows = self._successful
        for count in (1, 10, 100):
            rows = self._successful[np.isin(keys, keys[:count])]
            if len(rows) >= min(_ROWS_OF_SOME_KEYS, len(keys)):
                break
        return rows[:_ROWS_OF_SOME_KEYS]

    def _decode(self, row: int) -> Call:
        if row not in self._calls:
            history = self.history
            function = history.functions[history.function[row]]
            meaning = self._meanings.get(function)
            # An unknown function is a read if it takes nothing and returns something. A known one is a read
            # if it changes nothing, or if it proves nothing without its result, as a dequeue.
            if meaning is None:
                is_read = history.argument[row] == NIL and history.result[row] != NIL
            else:
                is_read = meaning.is_read_only or meaning.needs_result
            value = history.result[row] if is_read else history.argument[row]
            process, key, text = map(self._format, (history.process[row], history.key[row], value))
            is_negative = text in ("", "false") if is_read else self._format(history.result[row]) in _FALSE
            self._calls[row] = Call(row, function, meaning, bool(is_read), process, key, text, is_negative)
        return self._calls[row]

    def _format(self, code: int) -> str:
        try:
            return normalise(self.history.values.value(int(code)))
        except DscheckError:  # the check reports such a value
            return f"#{code}"


class Sample:
    """Some successful operations of a history, in its order, with their cells of one column."""

    def __init__(
        self,
        history: History,
        column: Column,
        codes: Codes,
        texts: dict[int, str],
        rows: Sequence[Row],
        gapless: Sequence[Row],
    ) -> None:
        self.history, self.column = history, column
        self.codes = codes
        """For each operation of the whole history, the index of its cell in `column.distinct`."""
        self._texts = texts
        """The normalised text of each sampled cell, by its index in `column.distinct`."""
        self.rows = rows
        self.gapless = gapless
        """The rows that have all earlier successful operations on their key in the sample too."""
        self.leading = gapless[:_LEADING_ROWS]
        """The rows that have all earlier successful operations in the sample too."""
        self.filled = [row for row in rows if row.cell]
        self.cells = collect_cells(self.filled)
        """The distinct cells, other than null."""
        self.reads = [row for row in rows if row.call.is_read]
        self.writes = [row for row in rows if not row.call.is_read]

    @cached_property
    def numbers(self) -> dict[str, float]:
        """The number in each cell; empty unless all cells are numbers."""
        numbers = {}
        for cell in self.cells:
            if (number := parse_number(cell)) is None:
                return {}
            numbers[cell] = number
        return numbers

    @cached_property
    def hits(self) -> list[Row]:
        """The reads that returned a real value.

        A read of "" or of a default such as "0" may be a logger's placeholder for a failure. So "" never
        counts, and another default counts only if some write in the sample has that value.
        """
        written = {row.call.value for row in self.writes} - {""}
        return [row for row in self.reads if not is_default(row.call.value) or row.call.value in written]

    @cached_property
    def is_boolean(self) -> bool:
        return all(parse_boolean(cell) is not None for cell in self.cells)

    @cached_property
    def has_dates(self) -> bool:
        """Whether most cells have a date or a time of day."""
        return sum(1 for cell in self.cells if _DATE_OR_CLOCK.search(cell)) > len(self.cells) / 2

    @cached_property
    def has_epoch_times(self) -> bool:
        """Whether the cells are large numbers that lie close together."""
        numbers = [number for number in self.numbers.values() if number > 0]
        return bool(numbers) and min(numbers) >= MIN_EPOCH and max(numbers) < MAX_EPOCH_RATIO * min(numbers)

    def sort_key(self, cell: str) -> Any:
        return self.numbers.get(cell, cell)

    def iter_falls(self) -> Iterator[Row]:
        """Yield the rows with a smaller cell than the row before, although they began after it had ended.

        A column that follows the time, such as a timestamp or a sequence number, has no such rows.
        """
        invoked, returned = self.history.invoked, self.history.returned
        for last, row in pairwise(self.filled):
            is_smaller = self.sort_key(row.cell) < self.sort_key(last.cell)
            if is_smaller and returned[last.call.row] < invoked[row.call.row]:
                yield row

    def mark(self, cells: Collection[str]) -> Mask:
        """Return a mask of all operations of the history, sampled or not, that have one of these cells."""
        is_chosen = np.zeros(len(self.column.distinct), np.bool_)
        is_chosen[[code for code, text in self._texts.items() if text in cells]] = True
        return is_chosen[self.codes]

    def mark_alike(self, rows: Sequence[Row]) -> Mask:
        """Return a mask of all operations that have one of these rows' cells, and one of their functions."""
        return self.mark(collect_cells(rows)) & self.history.calls(*{row.call.function for row in rows})
