"""Cells that the engine holds as text. They become Python objects only when they are asked for."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from decimal import Decimal
from functools import cached_property
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck._engine import Cells
from dscheck.histories.formats.encoding import parse_fraction


class _Missing(str):
    """The type of `MISSING`, which equals the empty string but is distinct from it by identity."""

    __slots__ = ()


MISSING: Final = _Missing()
"""The cell of a field that a row omits, as opposed to one that is empty or null."""

_TYPES: Final = (_Missing, type(None), str, int, float, Decimal, bool, list, dict)
"""In the order of the engine's `Kind`."""
_parse_json: Final = json.JSONDecoder(parse_float=parse_fraction).decode


class EncodedCells(Sequence[Any]):
    """An immutable sequence of cells. Iterating over it decodes all of them, once."""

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
        """Return the cells at some indices."""
        return EncodedCells(self.cells.take(indices.tobytes()))

    def list_types(self) -> set[type]:
        """Return the types that occur."""
        return {cell_type for kind, cell_type in enumerate(_TYPES) if kind in self._kinds}

    def mark_type(self, cell_type: type) -> npt.NDArray[np.bool_]:
        """Return a mask of the cells that have exactly this type."""
        kind = _TYPES.index(cell_type) if cell_type in _TYPES else len(_TYPES)
        mask: npt.NDArray[np.bool_] = np.frombuffer(self._kinds, np.uint8) == kind
        return mask

    @cached_property
    def _kinds(self) -> bytes:
        return self.cells.kinds()
