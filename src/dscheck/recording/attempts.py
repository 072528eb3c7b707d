"""For each kind of operation, whether it has ever succeeded, and its last error; shared between processes."""

from __future__ import annotations

from collections.abc import Iterable
from ctypes import Structure, c_bool, c_wchar
from typing import Final
from zlib import crc32

_SLOTS: Final = 128
_NAME: Final = 100
_ERROR: Final = 500
"""Characters that are kept of a name, and of an error."""


class _Slot(Structure):
    _fields_ = (
        ("name", c_wchar * _NAME),
        ("has_succeeded", c_bool),
        ("has_failed", c_bool),
        ("error", c_wchar * _ERROR),
    )
    name: str
    has_succeeded: bool
    has_failed: bool
    error: str


class Attempts(Structure):
    """A hash table of fixed size.  Its flags are only ever set, so it needs no lock."""

    _fields_ = (("_slots", _Slot * _SLOTS),)

    def succeeded(self, names: Iterable[str]) -> None:
        """Note a success of each of these kinds."""
        for name in names:
            self._slot(name).has_succeeded = True

    def failed(self, names: Iterable[str], error: str) -> None:
        """Note a failure, or an unknown outcome, of each of these kinds."""
        for name in names:
            slot = self._slot(name)
            slot.error, slot.has_failed = error[:_ERROR], True

    def never_succeeded(self) -> dict[str, str]:
        """Return the kinds that have only failed, each with its last error."""
        return {slot.name: slot.error for slot in self._slots if slot.has_failed and not slot.has_succeeded}

    def _slot(self, name: str) -> _Slot:
        """Find or claim the slot of a name; once the table is full, further names are not kept."""
        name = name[:_NAME]
        first = crc32(name.encode(errors="replace"))
        for place in range(first, first + _SLOTS):
            slot: _Slot = self._slots[place % _SLOTS]
            if not slot.name:
                slot.name = name
            if slot.name == name:
                return slot
        return _Slot()
