"""Tracks, across processes, whether each kind of operation has succeeded, and its last error.

A *kind* is the name of a function, or a label such as "read-only transaction". The *recovery phase* begins
after the last fault has been healed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from ctypes import Structure, c_bool, c_int64, c_wchar
from typing import Final
from zlib import crc32

_SLOT_COUNT: Final = 128
_MAX_NAME_CHARS: Final = 100
_MAX_ERROR_CHARS: Final = 500


class _Slot(Structure):
    _fields_ = (
        ("name", c_wchar * _MAX_NAME_CHARS),
        ("has_succeeded", c_bool),
        ("has_failed", c_bool),
        ("has_succeeded_again", c_bool),
        ("has_failed_again", c_bool),
        ("timeouts", c_int64),
        ("last_answered", c_int64),
        ("error", c_wchar * _MAX_ERROR_CHARS),
    )
    name: str
    has_succeeded: bool
    has_failed: bool
    has_succeeded_again: bool
    """Whether it has succeeded since the recovery phase began."""
    has_failed_again: bool
    timeouts: int
    """The calls of the recovery phase that timed out, and began after the last one that was answered."""
    last_answered: int
    error: str


class Attempts(Structure):
    """A fixed-size hash table, keyed by kind of operation.

    Its flags are only ever set, and its counts may be approximate, so it needs no lock.
    """

    _fields_ = (("_slots", _Slot * _SLOT_COUNT), ("is_recovering", c_bool))
    is_recovering: bool

    def begin_recovery(self) -> None:
        self.is_recovering = True

    def record_success(self, names: Iterable[str]) -> None:
        for name in names:
            slot = self._find_slot(name)
            slot.has_succeeded = True
            if self.is_recovering:
                slot.has_succeeded_again = True

    def record_failure(self, names: Iterable[str], error: str) -> None:
        """Record a definite failure or an indeterminate outcome for each of these kinds of operation."""
        for name in names:
            slot = self._find_slot(name)
            slot.error, slot.has_failed = error[:_MAX_ERROR_CHARS], True
            if self.is_recovering:
                slot.has_failed_again = True

    def record_reply(self, name: str, start: int, error: BaseException | None) -> None:
        """Record whether a call of the recovery phase, which began at `start`, was answered in time."""
        slot = self._find_slot(name)
        if start < slot.last_answered:
            return
        if any(isinstance(cause, TimeoutError) for cause in _list_causes(error)):
            slot.timeouts += 1
        else:
            slot.timeouts, slot.last_answered = 0, start

    def count_unanswered(self) -> dict[str, int]:
        """Return the kinds whose last calls timed out, with the number of those."""
        return {slot.name: slot.timeouts for slot in self._slots if slot.timeouts}

    def never_succeeded(self) -> dict[str, str]:
        """Return the kinds that have only failed, each with its last error."""
        return {slot.name: slot.error for slot in self._slots if slot.has_failed and not slot.has_succeeded}

    def have_all_recovered(self) -> bool:
        """Return whether every kind has succeeded in the recovery phase."""
        return all(slot.has_succeeded_again for slot in self._slots if slot.name)

    def failing_since_recovery(self) -> dict[str, str]:
        """Return the kinds that once succeeded, but only failed in the recovery phase, with the error."""
        failed = (slot for slot in self._slots if slot.has_succeeded and slot.has_failed_again)
        return {slot.name: slot.error for slot in failed if not slot.has_succeeded_again}

    def _find_slot(self, name: str) -> _Slot:
        """Find or claim the slot for a name. Once the table is full, further names are not stored."""
        name = name[:_MAX_NAME_CHARS]
        start = crc32(name.encode(errors="replace"))
        for index in range(start, start + _SLOT_COUNT):
            slot: _Slot = self._slots[index % _SLOT_COUNT]
            if not slot.name:
                slot.name = name
            if slot.name == name:
                return slot
        return _Slot()


def _list_causes(error: BaseException | None) -> Iterator[BaseException]:
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        error = error.__cause__ or error.__context__
