"""Lazy decoding of atoms: strings, booleans, bytes, and numbers other than small integers."""

from __future__ import annotations

import struct
from collections.abc import Sequence
from decimal import Decimal
from fractions import Fraction
from typing import Any, overload

TEXT, BYTES, BOOL, FLOAT, INTEGER, DECIMAL, RATIO = range(7)
"""The kinds of atoms, numbered as in the engine."""


class LazyAtoms(Sequence[Any]):
    """An append-only list of atoms (scalar values).

    Atoms that the engine read stay packed until they are accessed, to avoid creating millions of objects.
    """

    def __init__(
        self, kinds: bytes | memoryview = b"", ends: Sequence[int] = (), packed: bytes | memoryview = b""
    ):
        """Wrap packed atoms, given the kind of each and its end offset in `packed`."""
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
