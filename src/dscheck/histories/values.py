"""Value codes: 64-bit integers that are equal if and only if the values are equal and of the same type.

>>> values = Values()
>>> values.code(7), values.code("ann") - ATOM, values.code([7, "ann"]) - COMPOUND
(7, 0, 0)
>>> values.value(COMPOUND)
(7, 'ann')

The code of a value is:

    nil (None)                          NIL
    an integer n with |n| < 2**60       itself
    a list, set or map (a *compound*)   COMPOUND + its row in a ragged table of item codes
    anything else (an *atom*)           ATOM + its index in a list of Python objects

The ranges do not overlap: NIL < small integers < COMPOUND <= compounds < ATOM <= atoms.

A column of a history is thus one numpy array, the engine compares values without calling Python, and small
integers need no table. Compounds and atoms are interned: equal values share a code.
"""

import struct
from array import array
from collections.abc import Iterator, Sequence, Sized
from dataclasses import dataclass, field
from decimal import Decimal
from fractions import Fraction
from itertools import count
from typing import Any, Final, overload

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.common.new_builtins import DICT_TYPES

TEXT, BYTES, BOOL, FLOAT, INTEGER, DECIMAL, RATIO = range(7)
"""The kinds of atoms, numbered as in the engine."""


class LazyAtoms(Sequence[Any]):
    """An append-only list of atoms (scalar values).

    Atoms that the engine read stay packed until they are accessed, to avoid creating millions of objects.
    """

    def __init__(
        self, kinds: bytes | memoryview = b"", ends: Sequence[int] = (), packed: bytes | memoryview = b""
    ):
        """Wrap packed atoms, given the kind of each and its end offset in `packed`.

        For "ann" and True, `kinds` has TEXT and BOOL, `ends` is [3, 4], and `packed` has "ann" and a byte 1.
        """
        self._kinds = kinds
        self._ends = ends
        self._packed = packed
        self._appended: list[Any] = []

    def __len__(self) -> int:
        return len(self._kinds) + len(self._appended)

    @overload
    def __getitem__(self, index: int) -> Any: ...
    @overload
    def __getitem__(self, index: slice) -> list[Any]: ...
    def __getitem__(self, index: int | slice) -> Any:
        if isinstance(index, slice):
            return [self[item] for item in range(*index.indices(len(self)))]
        count = len(self._kinds)
        if not -len(self) <= index < len(self):
            raise IndexError(index)
        index %= len(self)
        return self._unpack(index) if index < count else self._appended[index - count]

    def append(self, atom: Any) -> None:
        self._appended.append(atom)

    def extend(self, atoms: Sequence[Any]) -> None:
        self._appended.extend(atoms)

    def has_empty_text(self) -> bool:
        """Whether the empty string is among the atoms. Unlike `in`, this unpacks no atom."""
        is_empty = np.diff(np.asarray(self._ends, np.int64), prepend=0) == 0
        return bool((is_empty & (np.frombuffer(self._kinds, np.uint8) == TEXT)).any()) or "" in self._appended

    def _unpack(self, index: int) -> Any:
        begin = self._ends[index - 1] if index else 0
        data = bytes(self._packed[begin : self._ends[index]])
        kind = self._kinds[index]
        if kind == TEXT:
            return data.decode()
        if kind == BOOL:
            return data == b"\1"
        if kind == FLOAT:
            return struct.unpack("<d", data)[0]
        if kind == BYTES:
            return data
        number_type = {INTEGER: int, DECIMAL: Decimal, RATIO: Fraction}[kind]
        return number_type(data.decode())


Codes = npt.NDArray[np.int64]

NIL: Final = -(2**63)
"""The code of None: no value."""
COMPOUND: Final = 2**61
ATOM: Final = 2**62
_SMALL_INT_LIMIT: Final = 2**60

LIST: Final = 0
"""A compound of ordered items. Decodes to a tuple."""
SET: Final = 1
"""A compound of distinct items, sorted by code. Decodes to a frozenset."""
MAP: Final = 2
"""A compound of alternating keys and values, sorted by key code. Decodes to a dict."""


class FrozenMap(dict[Any, Any]):
    """A hashable dict, for a map that is a set element or a map key. It must not be mutated."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


@dataclass(slots=True)
class Values:
    atoms: LazyAtoms = field(default_factory=LazyAtoms)
    """Scalars: strings, booleans, bytes, and numbers other than small integers."""
    kinds: array[int] = field(default_factory=lambda: array("B"))
    """Per compound: LIST, SET or MAP."""
    offsets: array[int] = field(default_factory=lambda: array("q", [0]))
    """Items of compound number i are `items[offsets[i]:offsets[i + 1]]`."""
    items: array[int] = field(default_factory=lambda: array("q"))
    """The codes of the items of all compounds."""
    _atom_codes: dict[Any, int] | None = None
    """The code of each atom, by `_make_atom_key`. It is built on first use, as most histories only decode."""
    _compound_codes: dict[Any, int] | None = None
    """The code of each compound, by its kind and its items. It is also built on first use."""

    def code(self, value: Any) -> int:
        """Return the code of a value, interning it if it is new.

        Raises DscheckError for an unsupported type.
        """
        if value is None:
            return NIL
        if type(value) is int and -_SMALL_INT_LIMIT < value < _SMALL_INT_LIMIT:
            return value
        if isinstance(value, tuple | list):
            return self._intern_compound(LIST, tuple(self.code(item) for item in value))
        if isinstance(value, set | frozenset):
            return self._intern_compound(SET, tuple(sorted(self.code(item) for item in value)))
        if isinstance(value, DICT_TYPES):
            pairs = sorted((self.code(key), self.code(entry)) for key, entry in value.items())
            return self._intern_compound(MAP, tuple(code for pair in pairs for code in pair))
        if isinstance(value, Fraction) and value.denominator == 1:
            return self.code(value.numerator)  # the one exception to "same type": 4/2 counts as 2
        if isinstance(value, str | bool | float | bytes | int | Fraction) or _is_decimal(value):
            return self._intern_atom(value)
        raise DscheckError(f"{with_article(type(value).__name__)} cannot be a value of a history: {value!r}")

    def code_texts(self, texts: Sequence[str]) -> list[int]:
        """Return the codes of many distinct strings, faster than `code` would."""
        codes = self._get_atom_codes()
        keys = [(str.__name__, text) for text in texts]  # as `_make_atom_key` would give
        new = [key for key in keys if key not in codes]
        codes.update(zip(new, count(ATOM + len(self.atoms)), strict=False))
        self.atoms.extend([text for _, text in new])
        return list(map(codes.__getitem__, keys))

    def code_maps(self, fields: dict[str, Codes]) -> list[int]:
        """Return the codes of many maps with the same fields, given the codes of each field's values.

        `{"a": [1, 2], "b": [3, 4]}` gives the codes of `{"a": 1, "b": 3}` and `{"a": 2, "b": 4}`.
        """
        columns = []
        for name in sorted(fields, key=self.code):
            columns += [[self.code(name)] * len(fields[name]), fields[name].tolist()]
        return [self._intern_compound(MAP, items) for items in zip(*columns, strict=True)]

    def value(self, code: int) -> Any:
        """Decode a code. Lists become tuples, and sets become frozensets."""
        return self._decode(code, dict)

    def _decode(self, code: int, map_type: type[dict[Any, Any]]) -> Any:
        """Decode a code. Maps get the type `map_type`, which must be hashable inside a set or a key."""
        if code == NIL:
            return None
        if code >= ATOM:
            return self.atoms[code - ATOM]
        if code < COMPOUND:
            return int(code)
        kind, codes = self.kinds[code - COMPOUND], self.item_codes(code)
        if kind == MAP:
            keys = (self._decode(key, FrozenMap) for key in codes[::2])
            return _check_distinct(
                map_type(zip(keys, (self._decode(entry, map_type) for entry in codes[1::2]), strict=True)),
                codes[::2],
            )
        if kind == SET:
            return _check_distinct(frozenset(self._decode(item, FrozenMap) for item in codes), codes)
        return tuple(self._decode(item, map_type) for item in codes)

    def find(self, atom: str | bool | float | bytes) -> int | None:
        """Return the code of an atom, or None if it is not interned."""
        return self._get_atom_codes().get(_make_atom_key(atom))

    def item_codes(self, code: int) -> array[int]:
        row = code - COMPOUND
        return self.items[self.offsets[row] : self.offsets[row + 1]]

    def get_kind(self, code: int) -> int | None:
        """Return LIST, SET or MAP; None for a scalar."""
        return self.kinds[code - COMPOUND] if COMPOUND <= code < ATOM else None

    def list_items(self, code: int) -> Sequence[int]:
        """Return the codes of a list's items; none for any other value."""
        return self.item_codes(code) if self.get_kind(code) == LIST else ()

    def mark_maps(self, codes: Codes) -> npt.NDArray[np.bool_]:
        is_map = (codes >= COMPOUND) & (codes < ATOM)
        is_map[is_map] = np.asarray(self.kinds)[codes[is_map] - COMPOUND] == MAP
        return is_map

    def select_field(self, codes: Codes, name: str) -> Codes:
        """For each code, return the code of the value that its map has under the key `name`.

        The result is NIL where the code is not that of a map, or the map lacks that key.
        """
        fields, name_code = np.full(len(codes), NIL), self.find(name)
        rows = np.flatnonzero(self.mark_maps(codes))
        offsets, items = np.array(self.offsets), np.array(self.items)
        cursors, ends = offsets[codes[rows] - COMPOUND], offsets[codes[rows] - COMPOUND + 1]
        # Step through the (key, value) pairs of all maps at once. `rows` are the indices in `codes` of the
        # maps that have pairs left, and `cursors` are the indices in `items` of their next keys.
        while name_code is not None and (has_more := cursors < ends).any():
            rows, cursors, ends = rows[has_more], cursors[has_more], ends[has_more]
            is_field = items[cursors] == name_code
            fields[rows[is_field]] = items[cursors[is_field] + 1]
            cursors += 2
        return fields

    def _intern_atom(self, value: Any) -> int:
        codes = self._get_atom_codes()
        key = _make_atom_key(value)
        if key not in codes:
            codes[key] = ATOM + len(self.atoms)
            self.atoms.append(value + 0.0 if type(value) is float else value)  # turns -0.0 into 0.0
        return codes[key]

    def _get_atom_codes(self) -> dict[Any, int]:
        if self._atom_codes is None:
            self._atom_codes = {_make_atom_key(atom): ATOM + index for index, atom in enumerate(self.atoms)}
        return self._atom_codes

    def _iter_interned(self) -> Iterator[int]:
        """Iterate over the codes of the compounds that `code` may return."""
        return iter(range(COMPOUND, COMPOUND + len(self.kinds)))

    def _intern_compound(self, kind: int, items: tuple[int, ...]) -> int:
        if self._compound_codes is None:
            self._compound_codes = {
                (self.kinds[code - COMPOUND], tuple(self.item_codes(code))): code
                for code in self._iter_interned()
            }
        if (kind, items) not in self._compound_codes:
            self._compound_codes[kind, items] = COMPOUND + len(self.kinds)
            self.kinds.append(kind)
            self.items.extend(items)
            self.offsets.append(len(self.items))
        return self._compound_codes[kind, items]


def _is_decimal(value: Any) -> bool:
    return isinstance(value, Decimal) and value.is_finite()


def _check_distinct(decoded: Sized, codes: Sized) -> Any:
    """Return a decoded set or map. Raises DscheckError if Python's equality merged some of its items."""
    if len(decoded) == len(codes):
        return decoded
    raise DscheckError(
        f"{decoded!r} was recorded with {len(codes)} elements or keys, but Python treats some as equal "
        "(such as 1, 1.0 and True); record them with a single type"
    )


def _make_atom_key(value: Any) -> tuple[str, Any]:
    """Return the interning key.

    It distinguishes equal values of different types, and makes all NaNs equal.
    """
    return type(value).__name__, "nan" if value != value else value
