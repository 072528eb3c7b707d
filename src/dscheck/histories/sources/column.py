"""The cells of one column, dictionary-encoded: each distinct cell is stored once, and examined once."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import chain
from typing import Any, Final, overload

import numpy as np
import numpy.typing as npt

from dscheck.histories.sources.plain_times import PlainTimes, parse_plain_times

Codes = npt.NDArray[np.int32]
Mask = npt.NDArray[np.bool_]


class _Missing(str):
    """The type of `MISSING`, which equals the empty string but is distinct from it by identity."""

    __slots__ = ()


MISSING: Final = _Missing()
"""The cell of a field that a row omits, as opposed to one that is empty or null."""

_EXACT_TYPES: Final = {str, int, bytes, type(None)}
"""Cells of these types are equal only if they are the same."""
_INTEGER: Final = re.compile(r"-?[1-9][0-9]{0,18}|0")


class Column(Sequence[Any]):
    """An immutable sequence of cells, in which row `i` has the cell `distinct[codes[i]]`.

    `distinct` is in the order of first occurrence, and all of it is used. Cells that are equal but differ in
    type or spelling are distinct, such as 1, True and 1.0, or "" and MISSING.
    """

    def __init__(self, codes: Codes, distinct: Sequence[Any]) -> None:
        self.codes, self.distinct = codes, distinct

    @classmethod
    def of(cls, cells: Iterable[Any]) -> Column:
        """Encode cells, which need not be hashable. A Column is returned unchanged."""
        if isinstance(cells, Column):
            return cells
        cells = cells if isinstance(cells, list | tuple) else list(cells)
        is_exact = set(map(type, cells)) <= _EXACT_TYPES
        keys = cells if is_exact else [c if type(c) in _EXACT_TYPES else _make_key(c) for c in cells]
        by_key = dict.fromkeys(keys) if is_exact else dict(zip(keys, cells, strict=True))
        distinct = list(by_key if is_exact else by_key.values())
        if len(distinct) == len(cells):
            return cls(np.arange(len(cells), dtype=np.int32), distinct)
        code_of = dict(zip(by_key, range(len(distinct)), strict=True))
        return cls(np.fromiter(map(code_of.__getitem__, keys), np.int32, len(cells)), distinct)

    @classmethod
    def repeat(cls, cell: Any, count: int) -> Column:
        """Return a column with the same cell in each of `count` rows."""
        return cls(np.zeros(count, np.int32), [cell] if count else [])

    @classmethod
    def concatenate(cls, parts: Iterable[Sequence[Any]]) -> Column:
        """Return the rows of several columns, one after another."""
        columns = list(map(cls.of, parts))
        merged = cls.of(chain.from_iterable(column.distinct for column in columns))
        starts = np.cumsum([0, *(len(column.distinct) for column in columns)])
        codes = [merged.codes[start + column.codes] for start, column in zip(starts, columns, strict=False)]
        return cls(np.concatenate([np.zeros(0, np.int32), *codes]), merged.distinct)

    def __len__(self) -> int:
        return len(self.codes)

    @overload
    def __getitem__(self, row: int) -> Any: ...
    @overload
    def __getitem__(self, row: slice) -> Column: ...
    def __getitem__(self, row: int | slice) -> Any:
        return self.take(row) if isinstance(row, slice) else self.distinct[self.codes[row]]

    def __iter__(self) -> Iterator[Any]:
        return map(list(self.distinct).__getitem__, memoryview(self.codes))

    def __contains__(self, cell: object) -> bool:
        return cell in self.distinct

    def __repr__(self) -> str:
        return f"<Column of {len(self):,} rows: {', '.join(map(repr, self[:5]))}>"

    @cached_property
    def first_rows(self) -> npt.NDArray[np.intp]:
        """The first row of each distinct cell."""
        return np.flatnonzero(np.diff(np.maximum.accumulate(self.codes), prepend=-1))

    @cached_property
    def types(self) -> set[type]:
        """The types of the cells. MISSING has its own."""
        return set(map(type, self.distinct))

    def map(self, function: Callable[[Any], Any], dtype: npt.DTypeLike = object) -> npt.NDArray[Any]:
        """Return `function(cell)` for each row, calling it once for each distinct cell."""
        results: npt.NDArray[Any] = np.fromiter(map(function, self.distinct), dtype, len(self.distinct))
        return results[self.codes]

    def recode(self, function: Callable[[Any], Any]) -> Column:
        """Return the column of `function(cell)`, calling it once for each distinct cell."""
        results = Column.of(map(function, self.distinct))
        return Column(results.codes[self.codes], results.distinct)

    def take(self, rows: npt.NDArray[Any] | Sequence[int] | slice) -> Column:
        """Return the column of some rows, given as indices, a mask or a slice."""
        codes = self.codes[rows if isinstance(rows, np.ndarray | slice) else list(rows)]
        positions = np.arange(len(codes), dtype=np.int32)
        first = np.full(len(self.distinct), len(codes), np.int32)
        np.minimum.at(first, codes, positions)
        used = codes[first[codes] == positions]
        renumbered = np.zeros(len(self.distinct), np.int32)
        renumbered[used] = positions[: len(used)]
        return Column(renumbered[codes], [self.distinct[code] for code in used.tolist()])

    def mark_missing(self) -> Mask:
        """Return a mask of the rows whose cell is MISSING."""
        return self.map(lambda cell: cell is MISSING, np.bool_)

    def mark_empty(self) -> Mask:
        """Return a mask of the rows whose cell is MISSING, None or the empty string."""
        return self.map(lambda cell: cell is None or (isinstance(cell, str) and not cell), np.bool_)

    def distinct_integers(self) -> tuple[Mask, npt.NDArray[np.int64]]:
        """Return a mask of the distinct cells that are 64-bit integers, and their values (else 0).

        An integer is an int, or a string in canonical form: "7", but not "007", "+7" or "-0".
        """
        texts = (str(cell) if type(cell) in (int, str) else "" for cell in self.distinct)
        numbers = [
            int(text) if _INTEGER.fullmatch(text) and abs(int(text)) < 2**63 else None for text in texts
        ]
        mask = np.array([number is not None for number in numbers], np.bool_)
        return mask, np.array([number or 0 for number in numbers], np.int64)

    def plain_times(self) -> PlainTimes | None:
        """Return the times of the rows, or None unless all cells are plain numbers, or all plain dates.

        Cells may also be empty. `PlainTimes` defines what is plain.
        """
        return self._plain_times

    @cached_property
    def _plain_times(self) -> PlainTimes | None:
        return parse_plain_times(self.distinct, self.codes)


def _make_key(cell: Any) -> Hashable:
    """Return a key that only cells of the same type and spelling share."""
    kind = type(cell)
    if kind in _EXACT_TYPES:
        return cell  # type: ignore[no-any-return]
    if kind is list or kind is tuple:
        return kind, *map(_make_key, cell)
    if kind is dict:
        return kind, *map(_make_key, chain.from_iterable(cell.items()))
    try:
        return kind, repr(cell), cell, hash(cell)
    except TypeError:
        return kind, id(cell)
