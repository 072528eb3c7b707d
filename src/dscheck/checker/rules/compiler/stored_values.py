"""Converts between the values of slots, as Python stores them, and the objects that the engine imports.

The items of a list variable, and the parts of a dict's entry, are packed one by one. The engine has them as a
tuple.
"""

from collections.abc import Hashable, Iterable
from typing import TYPE_CHECKING, Any

from dscheck._engine import Compiler, Packed, freeze
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.items import Items

if TYPE_CHECKING:
    from dscheck.checker.rules.slot import Slot


def unpack_stored(slot: Slot, stored: Any) -> Any:
    """Return the object for a slot's value; NotImplemented if it has objects, whose identity matters."""
    is_split = type(stored) is Items or (type(stored) is tuple and _is_entry(slot))
    parts = tuple(stored) if is_split else (stored,)
    if any(type(part) is Packed and part.has_objects for part in parts):
        return NotImplemented
    return tuple(map(unpack, parts)) if is_split else unpack(stored)


def _is_entry(slot: Slot) -> bool:
    return slot.place.within is not None and slot.place.within.empty is not None


class CompiledValues:
    """Implements `EngineValues`."""

    def __init__(self, compiler: Compiler, slot: Slot) -> None:
        self._compiler, self._slot = compiler, slot

    def convert(self, number: int) -> Any:
        value = self._compiler.export_value(self._slot.number, number)
        if type(self._slot.values[0]) is Items:
            return Items(tuple(map(freeze, value)))
        return tuple(map(freeze, value)) if _is_entry(self._slot) else freeze(value)

    def find(self, value: Hashable) -> int | None:
        return self._compiler.find_value(self._slot.number, value)

    def cover(self) -> Iterable[int]:
        return self._compiler.cover_values(self._slot.number)
