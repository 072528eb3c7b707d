"""The other readings of a history as plain data, which survive saving, merging and partitioning.

An ambiguous input has several *readings*: histories that differ in a few outcomes or values (see
`OtherReadings` and `Suspect`). Each is stored as its changes to the main history, by line number.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import FAIL, INFO, NEVER, OK, OUTCOMES, History, OtherReadings, Suspect

Lines = npt.NDArray[np.int64]
VALUE_FIELDS: Final = ("key", "argument", "result")
_MAX_CHANGED: Final = 100_000
"""A reading that changes more operations or steps is too long for a header."""


class Change(NamedTuple):
    """Under some reading, the operations on these lines have another value in one field."""

    field: str | int
    """One of `VALUE_FIELDS`, "outcome", or the index of a step whose key changes."""
    value: Any
    lines: tuple[int, ...]


class StoredSuspect(NamedTuple):
    """A `Suspect` with decoded keys, and with the changes that give its reading."""

    cause: str
    remedy: str
    keys: tuple[Any, ...] | None
    changes: tuple[Change, ...] | None = None


class StoredReadings(NamedTuple):
    """`OtherReadings`, with the text of each doubt and the changes that give each history."""

    doubts: tuple[str, ...]
    histories: tuple[tuple[Change, ...], ...]


@dataclass(frozen=True, slots=True)
class _StoredReading:
    """A reading that is built on demand.

    The history may be only a sample of its file, so the changes are kept whole, to be exported again.
    """

    changes: tuple[Change, ...]
    history: History

    def __call__(self) -> History:
        return _apply_changes(self.changes, self.history)


def export_suspects(history: History, lines: Lines | None = None) -> list[StoredSuspect]:
    """Decode the suspects, for operations that move to `lines`. A reading that is too long is dropped."""
    stored = []
    for suspect in history.suspects:
        keys = None if suspect.keys is None else tuple(map(history.values.value, sorted(suspect.keys)))
        changes = None
        if lines is None and isinstance(suspect.reading, _StoredReading):
            changes = suspect.reading.changes
        elif suspect.reading is not None:
            changes = _list_changes(history, suspect.reading(), history.line if lines is None else lines)
        stored.append(StoredSuspect(suspect.cause, suspect.remedy, keys, changes))
    return stored


def restore_suspects(stored: Iterable[StoredSuspect], history: History) -> tuple[Suspect, ...]:
    """Invert `export_suspects`. Readings with the same cause, from several files, become one."""
    suspects = []
    readings: dict[Suspect, tuple[Change, ...]] = defaultdict(tuple)
    for cause, remedy, keys, changes in stored:
        suspect = Suspect(cause, remedy, None if keys is None else frozenset(map(history.values.code, keys)))
        if changes is None:
            suspects.append(suspect)
        else:
            readings[suspect] += changes
    suspects += [replace(one, reading=_StoredReading(changes, history)) for one, changes in readings.items()]
    return tuple(suspects)


def export_readings(history: History, lines: Lines) -> StoredReadings | None:
    """Return the readings that would clear doubts; None unless all of them can be stored."""
    if (readings := history.other_readings) is None:
        return None
    listed = (_list_changes(history, other, lines) for other in readings.histories)
    stored = tuple(changes for changes in listed if changes is not None)
    if len(stored) < len(readings.histories):
        return None
    return StoredReadings(tuple(f"{doubt.what}: {doubt.reason}" for doubt in readings.omissions), stored)


def with_stored_readings(history: History, stored: StoredReadings | None) -> History:
    """Invert `export_readings`. If the history has other readings already, the stored doubts remain."""
    if stored is None or not stored.histories or history.other_readings is not None:
        return history
    doubts = tuple(one for one in history.account.left_out if f"{one.what}: {one.reason}" in stored.doubts)
    rest = tuple(one for one in history.account.left_out if one not in doubts)
    undoubted = replace(history, account=replace(history.account, left_out=rest))
    others = tuple(_apply_changes(changes, undoubted) for changes in stored.histories)
    return replace(history, other_readings=OtherReadings(doubts, others))


def _list_changes(history: History, other: History, lines: Lines) -> tuple[Change, ...] | None:
    """Return how the other history differs; None if changes cannot express it, or are too many."""
    if not _is_comparable(history, other):
        return None
    groups: dict[tuple[str | int, int], list[int]] = defaultdict(list)
    for count, (field, code, row) in enumerate(_iter_differences(history, other)):
        if count == _MAX_CHANGED:
            return None
        groups[field, code].append(int(lines[row]))
    return tuple(
        Change(field, OUTCOMES[code] if field == "outcome" else other.values.value(code), tuple(changed))
        for (field, code), changed in groups.items()
    )


def _is_comparable(history: History, other: History) -> bool:
    """Return whether both have the same rows and steps, and no operation completes only in the other."""
    is_aligned = np.array_equal(history.line, other.line) or np.array_equal(history.invoked, other.invoked)
    if not is_aligned or (history.micro is None) != (other.micro is None):
        return False
    if history.micro is not None and other.micro is not None:
        steps, others = history.micro, other.micro
        if not (np.array_equal(steps.offsets, others.offsets) and np.array_equal(steps.value, others.value)):
            return False
    return not ((other.outcome == OK) & (history.outcome != OK)).any()


def _iter_differences(history: History, other: History) -> Iterator[tuple[str | int, int, int]]:
    """Yield the field, its code in the other history, and the row."""
    for field in ("outcome", *VALUE_FIELDS):
        codes = getattr(other, field)
        for row in np.flatnonzero(codes != getattr(history, field)).tolist():
            yield field, int(codes[row]), row
    if history.micro is not None and other.micro is not None:
        offsets, steps = history.micro.offsets, np.flatnonzero(other.micro.key != history.micro.key)
        rows = np.searchsorted(offsets, steps, "right") - 1
        for step, row in zip(steps.tolist(), rows.tolist(), strict=True):
            yield step - int(offsets[row]), int(other.micro.key[step]), row


def _apply_changes(changes: Sequence[Change], history: History) -> History:
    row_by_line = {line: row for row, line in enumerate(history.line.tolist())}
    columns = {field: getattr(history, field).copy() for field in ("outcome", *VALUE_FIELDS)}
    micro = None if history.micro is None else replace(history.micro, key=history.micro.key.copy())
    for field, value, lines in changes:
        rows = np.array([row_by_line[line] for line in lines if line in row_by_line], np.int64)
        if field == "outcome":
            columns["outcome"][rows] = FAIL if value == OUTCOMES[FAIL] else INFO
        elif isinstance(field, str):
            columns[field][rows] = history.values.code(value)
        elif micro is not None:
            steps = micro.offsets[rows] + field
            micro.key[steps[steps < micro.offsets[rows + 1]]] = history.values.code(value)
    returned = np.where(columns["outcome"] == INFO, NEVER, history.returned)
    return replace(history, micro=micro, returned=returned, **columns)
