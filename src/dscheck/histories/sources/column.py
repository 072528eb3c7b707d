"""The cells of one column of a table, dictionary-encoded.

>>> column = Column.of(["get", "put", "get", "get"])
>>> column.distinct, column.codes.tolist()
(['get', 'put'], [0, 1, 0, 0])
>>> column.map(str.upper).tolist()  # calls the function twice, not four times
['GET', 'PUT', 'GET', 'GET']

A log has millions of rows, but most of its columns have few distinct cells. So each distinct cell is stored
once and examined once, and the result is spread to the rows with numpy. If the engine has split the file, the
distinct cells stay there as text until Python needs them (`EncodedCells`).
"""

import json
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from functools import cached_property
from itertools import chain
from typing import Any, Final, overload

import numpy as np
import numpy.typing as npt

from dscheck._engine import Cells
from dscheck.histories.encoding import parse_fraction
from dscheck.histories.sources.plain_times import PlainTimes, parse_plain_times

Codes = npt.NDArray[np.int32]
Mask = npt.NDArray[np.bool_]

_EXACT_TYPES: Final = {str, int, bytes, type(None)}
"""Cells of these types can be their own keys in the dict that finds the distinct cells.

Other cells need `_make_key`. For example, 1.0 and True both equal 1, but must stay distinct from it.
"""
_NO_INTEGER: Final = -(2**63)
"""The engine's value for a cell that is not an integer."""


class _Missing(str):
    """The type of `MISSING`, which equals the empty string but is distinct from it by identity."""

    __slots__ = ()


MISSING: Final = _Missing()
"""The cell of a field that a row omits, as opposed to one that is empty or null."""

_TYPES: Final = (_Missing, type(None), str, int, float, Decimal, bool, list, dict)
"""The engine gives each cell a kind, a byte that is an index into this tuple (`sources/cells.rs`)."""
_parse_json: Final = json.JSONDecoder(parse_float=parse_fraction).decode


class EncodedCells(Sequence[Any]):
    """Immutable cells that the engine holds as text. Iterating decodes all of them, once."""

    def __init__(self, cells: Cells) -> None:
        self.cells = cells
        self._decoded: list[Any] | None = None

    def __len__(self) -> int:
        return len(self.cells)

    def __getitem__(self, index: Any) -> Any:
        if self._decoded is not None:
            return self._decoded[index]
        positions = range(len(self))[index]
        if isinstance(positions, range):
            return list(self.take(np.array(positions, np.int32)))
        return self.cells.decode(positions, positions + 1, MISSING, _parse_json)[0]

    def __iter__(self) -> Iterator[Any]:
        if self._decoded is None:
            self._decoded = self.cells.decode(0, len(self), MISSING, _parse_json)
        return iter(self._decoded)

    def take(self, indices: npt.NDArray[np.int32]) -> EncodedCells:
        return EncodedCells(self.cells.take(indices.tobytes()))

    def list_types(self) -> set[type]:
        return {cell_type for kind, cell_type in enumerate(_TYPES) if kind in self._kinds}

    def mark_type(self, cell_type: type) -> npt.NDArray[np.bool_]:
        kind = _TYPES.index(cell_type) if cell_type in _TYPES else len(_TYPES)  # no cell has that kind
        mask: npt.NDArray[np.bool_] = np.frombuffer(self._kinds, np.uint8) == kind
        return mask

    @cached_property
    def _kinds(self) -> bytes:
        return self.cells.kinds()


class Column(Sequence[Any]):
    """An immutable sequence of cells, in which row `i` has the cell `distinct[codes[i]]`.

    `distinct` is in the order of first occurrence, and all of it is used. Cells that are equal but differ in
    type or spelling are distinct, such as 1, True and 1.0, or "" and MISSING. Lists and maps from a file
    are compared as text, so two of them may be distinct although they are equal.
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
        if is_exact:
            keys = cells
            by_key = dict.fromkeys(keys)
            distinct = list(by_key)
        else:
            keys = [cell if type(cell) in _EXACT_TYPES else _make_key(cell) for cell in cells]
            by_key = dict(zip(keys, cells, strict=True))
            distinct = list(by_key.values())
        if len(distinct) == len(cells):
            return cls(np.arange(len(cells), dtype=np.int32), distinct)
        code_of = dict(zip(by_key, range(len(distinct)), strict=True))
        return cls(np.fromiter(map(code_of.__getitem__, keys), np.int32, len(cells)), distinct)

    @classmethod
    def from_engine(cls, codes: memoryview, distinct: Cells) -> Column:
        """Wrap a column of the engine, without copying or decoding it."""
        return cls(np.frombuffer(codes, np.int32), EncodedCells(distinct))

    @classmethod
    def of_scalars(
        cls, objects: list[Any], attribute: str | None = None, missing: object = MISSING
    ) -> Column | None:
        """Encode objects, or one attribute of each, in the engine, which takes less time and memory.

        `missing` is the caller's marker for an absent cell, and becomes MISSING. Return None unless all other
        cells are None, bool, int or str.
        """
        encoded = Cells.of_scalars(objects, attribute, missing)
        return None if encoded is None else cls.from_engine(*encoded)

    @classmethod
    def repeat(cls, cell: Any, count: int) -> Column:
        return cls(np.zeros(count, np.int32), [cell] if count else [])

    @classmethod
    def concatenate(cls, parts: Iterable[Sequence[Any]]) -> Column:
        parts = list(parts)
        if not any(isinstance(part, Column) for part in parts):
            return cls.of(chain.from_iterable(parts))
        columns = [cls.of(part) for part in parts if len(part)]
        encoded = [cells for column in columns if (cells := column._get_engine_cells()) is not None]
        if len(encoded) == len(columns):
            merged = cls.from_engine(*Cells.merge(encoded))
        else:
            merged = cls.of(chain.from_iterable(column.distinct for column in columns))
        # `merged` has a row for each distinct cell of each column, so its codes translate the old ones. For
        # the distinct cells [a, b] and [b, c], its codes are [0, 1, 1, 2]. The second column starts at row 2,
        # so its code 0 becomes `merged.codes[2 + 0]`, which is 1.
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
        return map(list(self.distinct).__getitem__, self.codes.data)

    def __contains__(self, cell: object) -> bool:
        return cell in self.distinct

    def __repr__(self) -> str:
        return f"<Column of {len(self):,} rows: {', '.join(map(repr, self[:5]))}>"

    @cached_property
    def first_rows(self) -> npt.NDArray[np.intp]:
        # codes are numbered by first occurrence, so their running maximum rises exactly at these rows
        return np.flatnonzero(np.diff(np.maximum.accumulate(self.codes), prepend=-1))

    @cached_property
    def types(self) -> set[type]:
        """The types of the cells. MISSING has its own."""
        if isinstance(self.distinct, EncodedCells):
            return self.distinct.list_types()
        return set(map(type, self.distinct))

    def map(self, function: Callable[[Any], Any], dtype: npt.DTypeLike = object) -> npt.NDArray[Any]:
        """Return `function(cell)` for each row, calling it once for each distinct cell."""
        results = np.fromiter(map(function, self.distinct), dtype, len(self.distinct))
        return results[self.codes]  # type: ignore[no-any-return]

    def recode(self, function: Callable[[Any], Any]) -> Column:
        """Return the column of `function(cell)`, calling it once for each distinct cell."""
        results = Column.of(map(function, self.distinct))
        return Column(results.codes[self.codes], results.distinct)

    def take(self, rows: npt.NDArray[Any] | Sequence[int] | slice) -> Column:
        """Return the column of some rows, given as indices, a mask or a slice."""
        codes = self.codes[rows if isinstance(rows, np.ndarray | slice) else list(rows)]
        # The codes that remain must be renumbered by first occurrence: [5, 2, 5] becomes [0, 1, 0], with the
        # old distinct cells 5 and 2. The numpy way below needs arrays as long as `distinct`, so for a few
        # rows it is cheaper to encode the codes themselves as a column.
        if 16 * len(codes) < len(self.distinct):
            few = Column.of(codes.tolist())
            return Column(few.codes, self._take_distinct(np.array(few.distinct, np.int32)))
        positions = np.arange(len(codes), dtype=np.int32)
        first = np.full(len(self.distinct), len(codes), np.int32)
        np.minimum.at(first, codes, positions)  # for each old code, the first position that has it
        used = codes[first[codes] == positions]  # the old codes, in the order of first occurrence
        renumbered = np.zeros(len(self.distinct), np.int32)
        renumbered[used] = positions[: len(used)]
        return Column(renumbered[codes], self._take_distinct(used))

    def replace(self, rows: Mask, cell: Any) -> Column:
        # `both` has the kept rows, and then one row with the new cell. Each row takes its cell from there.
        both = Column.concatenate([self.take(~rows), [cell]])
        index_among_kept = np.cumsum(~rows) - 1
        return both.take(np.where(rows, len(both) - 1, index_among_kept))

    def mark_type(self, cell_type: type) -> Mask:
        if isinstance(self.distinct, EncodedCells):
            return self.distinct.mark_type(cell_type)[self.codes]
        return self.map(lambda cell: type(cell) is cell_type, np.bool_)

    def mark_missing(self) -> Mask:
        return self.mark_type(type(MISSING))

    def mark_empty(self) -> Mask:
        """Return a mask of the rows whose cell is MISSING, None or the empty string."""
        if isinstance(self.distinct, EncodedCells):
            return np.frombuffer(self.distinct.cells.mark_empty(), np.bool_)[self.codes]
        return self.map(lambda cell: cell is None or (isinstance(cell, str) and not cell), np.bool_)

    def find_prose(self) -> npt.NDArray[np.intp]:
        """Return the codes of the cells that are words or sentences, as opposed to ids, numbers and dates."""
        is_text = self.mark_type(str)[self.first_rows]
        return np.flatnonzero(np.frombuffer(self._texts.mark_prose(), np.bool_) & is_text)

    def distinct_integers(self) -> tuple[Mask, npt.NDArray[np.int64]]:
        """Return a mask of the distinct cells that are 64-bit integers, and their values (else 0).

        An integer is an int, or a string in canonical form: "7", but not "007", "+7" or "-0".
        """
        values = np.frombuffer(self._texts.integers(), np.int64)
        mask = values != _NO_INTEGER
        return mask, np.where(mask, values, 0)

    def plain_times(self) -> PlainTimes | None:
        """Parse the cells as times, if they are all simple numbers, or all ISO dates; else return None.

        Cells may also be empty. `PlainTimes` defines the exact forms.
        """
        return self._plain_times

    @cached_property
    def _plain_times(self) -> PlainTimes | None:
        return parse_plain_times(self._texts, self.codes)

    @cached_property
    def _texts(self) -> Cells:
        """The distinct cells in the engine, for parsing numbers and dates."""
        if isinstance(self.distinct, EncodedCells):
            return self.distinct.cells
        return Cells.of_texts(self.distinct if self.types <= {str} else map(_format_scalar, self.distinct))

    def _get_engine_cells(self) -> Cells | None:
        """Return the distinct cells as the engine holds them; None if they are Python objects."""
        if isinstance(self.distinct, EncodedCells):
            return self.distinct.cells
        return Cells.missing() if len(self.distinct) == 1 and self.distinct[0] is MISSING else None

    def _take_distinct(self, codes: Codes) -> Sequence[Any]:
        if isinstance(self.distinct, EncodedCells):
            return self.distinct.take(codes)
        return list(map(self.distinct.__getitem__, codes.tolist()))


def transpose(records: Sequence[Mapping[str, Any]]) -> tuple[list[str], list[Column]]:
    names = list(dict.fromkeys(chain.from_iterable(records)))
    return names, [Column.of([record.get(name, MISSING) for record in records]) for name in names]


def _format_scalar(cell: Any) -> str:
    """Return the text of a string or a number, "" for None, and a placeholder for any other cell."""
    if isinstance(cell, str):
        return cell
    if type(cell) is int:
        return str(cell) if cell.bit_length() < 64 else "?"
    if type(cell) is float:
        return np.format_float_positional(cell, trim="0") if "e" in (text := repr(cell)) else text
    if cell is None:
        return ""
    return str(cell) if isinstance(cell, Decimal) else "?"


def _make_key(cell: Any) -> Hashable:
    """Return a key that only cells of the same type and spelling share."""
    kind: type = type(cell)
    if kind in _EXACT_TYPES:
        return cell  # type: ignore[no-any-return]
    if kind is bool or cell is MISSING:
        return kind, cell
    if kind is float:
        # A float with a fraction can be its own key. But a whole float equals an int, 0.0 equals -0.0, and
        # nan does not equal itself.
        return cell if 0 < cell % 1 < 1 else (kind, repr(cell))
    if kind is list or kind is tuple:
        return kind, *map(_make_key, cell)
    if kind is dict:
        return kind, *map(_make_key, chain.from_iterable(cell.items()))
    # `hash` raises here for an unhashable cell, which then shares its key with no other object.
    try:
        return kind, repr(cell), cell, hash(cell)
    except TypeError:
        return kind, id(cell)
