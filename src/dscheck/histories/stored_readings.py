"""Convert the alternative readings of a history to plain data, and back.

An `Alternative` holds a Python function, and refers to history rows and value codes. None of these survives
when a history is saved, merged or partitioned. So the function is run, and its effect is stored by line
number. If the reads on lines 4 and 9 returned "empty", which may mean nil, that reading becomes:

    Change(field="result", value=None, lines=(4, 9))

Each alternative without doubts becomes a `StoredAlternative`. Those with doubts become one `StoredDoubts`.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Omission
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import (
    AMBIGUOUS_INPUT,
    FAIL,
    INFO,
    MISSING_PARTS,
    NEVER,
    OK,
    OUTCOMES,
    Alternative,
    History,
)

Lines = npt.NDArray[np.int64]
VALUE_FIELDS: Final = ("process", "key", "argument", "result")
_MAX_CHANGED: Final = 100_000
"""A reading with more changes than this is too long to be stored in a file's header."""


class Change(NamedTuple):
    """Under some reading, the operations on these lines have another value in one field."""

    field: str | int
    """One of `VALUE_FIELDS`, or "outcome". A number is the index of a micro-operation whose key changes.
    One of `MISSING_PARTS` sets that hint, and has no lines."""
    value: Any
    lines: tuple[int, ...]


class StoredAlternative(NamedTuple):
    """An `Alternative` without doubts, with decoded keys."""

    cause: str
    remedy: str
    keys: tuple[Any, ...] | None
    """None for all keys."""
    changes: tuple[Change, ...] | None = None
    """None if the reading is only that anything may have happened on `keys`."""
    name: str = AMBIGUOUS_INPUT


class StoredDoubts(NamedTuple):
    """The text of some doubts, and the changes of each alternative that must pass to clear them."""

    doubts: tuple[str, ...]
    histories: tuple[tuple[Change, ...], ...]


@dataclass(frozen=True, slots=True)
class _StoredChanges:
    """A restored `Alternative.change`.

    With `--disk`, a file's alternatives are first restored for a small sample of its lines, and then exported
    again for the partitions. Running the change on the sample would lose its effect on all other lines. So
    this is a class and not a closure, and `export_alternatives` takes the `changes` from it unchanged.
    """

    changes: tuple[Change, ...]

    def __call__(self, history: History) -> History:
        return _apply_changes(self.changes, history)


def export_alternatives(history: History, lines: Lines | None = None) -> list[StoredAlternative]:
    """Export the alternatives without doubts.

    One whose change cannot be stored keeps only its keys. It then means that anything may have happened on
    them, which explains at least as many violations.

    Args:
        lines: the line that each row will have where the result is used. By default, its present line.
    """
    stored = []
    for alternative in history.alternatives:
        if alternative.doubts:
            continue
        keys = (
            None if alternative.keys is None else tuple(map(history.values.value, sorted(alternative.keys)))
        )
        if lines is None and isinstance(alternative.change, _StoredChanges):
            changes: tuple[Change, ...] | None = alternative.change.changes
        else:
            changes = _list_changes(history, alternative, history.line if lines is None else lines)
        stored.append(
            StoredAlternative(alternative.cause, alternative.remedy, keys, changes, alternative.name)
        )
    return stored


def restore_alternatives(stored: Iterable[StoredAlternative], history: History) -> list[Alternative]:
    """Invert `export_alternatives`. Changes with the same cause, from several files, become one."""
    alternatives = []
    merged: dict[Alternative, tuple[Change, ...]] = defaultdict(tuple)
    for cause, remedy, keys, changes, name in stored:
        alternative = Alternative(
            cause, remedy, None if keys is None else frozenset(map(history.values.code, keys)), name=name
        )
        if changes is None:
            alternatives.append(alternative)
        else:
            merged[alternative] += changes
    return alternatives + [
        replace(alternative, change=_StoredChanges(changes)) for alternative, changes in merged.items()
    ]


def export_doubts(history: History, lines: Lines) -> StoredDoubts | None:
    """Export the alternatives that have doubts; None if there are none to store.

    A doubt is cleared only if all its readings pass. So if one of them cannot be stored, the doubt is not
    listed here, and then stays in the account for good.
    """
    storable: list[tuple[Alternative, tuple[Change, ...]]] = []
    permanent: set[Omission] = set()
    for alternative in history.alternatives:
        if not alternative.doubts:
            continue
        changes = _list_changes(history, alternative, lines)
        if changes is None:
            permanent.update(alternative.doubts)
        else:
            storable.append((alternative, changes))
    names: list[str] = []
    readings = []
    for alternative, changes in storable:
        if clearable := [doubt for doubt in alternative.doubts if doubt not in permanent]:
            names += map(_name_doubt, clearable)
            readings.append(changes)
    return StoredDoubts(tuple(dict.fromkeys(names)), tuple(readings)) if readings else None


def restore_doubts(stored: StoredDoubts | None, history: History) -> list[Alternative]:
    """Invert `export_doubts`, for the doubts in the history's account.

    It is not stored which reading belongs to which doubt. So each reading gets all the doubts, and none is
    cleared unless all readings pass.
    """
    if stored is None:
        return []
    doubts = tuple(
        omission for omission in history.account.left_out if _name_doubt(omission) in stored.doubts
    )
    return [
        Alternative(doubts[0].reason, change=_StoredChanges(changes), doubts=doubts)
        for changes in (stored.histories if doubts else ())
    ]


def _name_doubt(doubt: Omission) -> str:
    return f"{doubt.what}: {doubt.reason}"


def _list_changes(history: History, alternative: Alternative, lines: Lines) -> tuple[Change, ...] | None:
    """Return how the alternative differs; None if changes cannot express it, or are too many."""
    try:
        other = alternative.change and alternative.change(history)
    except HistoryError:
        return None
    if other is None or not _is_comparable(history, other):
        return None
    groups: dict[tuple[str | int, int], list[int]] = defaultdict(list)
    for count, (field, code, row) in enumerate(_iter_differences(history, other)):
        if count == _MAX_CHANGED:
            return None
        groups[field, code].append(int(lines[row]))
    changes = [
        Change(field, OUTCOMES[code] if field == "outcome" else other.values.value(code), tuple(changed))
        for (field, code), changed in groups.items()
    ]
    for hint in MISSING_PARTS:
        if (is_set := bool(other.hints.get(hint))) != bool(history.hints.get(hint)):
            changes.append(Change(hint, is_set, ()))
    return tuple(changes)


def _is_comparable(history: History, other: History) -> bool:
    """Return whether `Change`s can express the difference.

    A `Change` cannot alter a function, the real-time order, a return time, or the number or values of
    micro-operations, so these must agree. It can make a call failed or indeterminate, but not ok, because it
    stores no position for the completion.
    """
    if not (np.array_equal(history.function, other.function) and _has_same_order(history, other)):
        return False
    if (history.micro is None) != (other.micro is None):
        return False
    if history.return_time is not None and other.return_time is not None:
        has_returned = (history.outcome == OK) & (other.outcome == OK)
        if (history.return_time != other.return_time)[has_returned].any():
            return False
    if history.micro is not None and other.micro is not None:
        steps, others = history.micro, other.micro
        if not (np.array_equal(steps.offsets, others.offsets) and np.array_equal(steps.value, others.value)):
            return False
    return not ((other.outcome == OK) & (history.outcome != OK)).any()


def _has_same_order(history: History, other: History) -> bool:
    """Return whether each call that is ok in both precedes the same calls. `history` has sorted rows."""
    if (np.diff(other.invoked) < 0).any():
        return False
    differs = np.searchsorted(history.invoked, history.returned) != np.searchsorted(
        other.invoked, other.returned
    )
    return not (differs & (history.outcome == OK) & (other.outcome == OK)).any()


def _iter_differences(history: History, other: History) -> Iterator[tuple[str | int, int, int]]:
    """Yield each difference as a `Change.field`, the new code of that field in `other`, and the row."""
    for field in ("outcome", *VALUE_FIELDS):
        codes = getattr(other, field)
        for row in np.flatnonzero(codes != getattr(history, field)).tolist():
            yield field, int(codes[row]), row
    if history.micro is not None and other.micro is not None:
        offsets, steps = history.micro.offsets, np.flatnonzero(other.micro.key != history.micro.key)
        rows = np.searchsorted(offsets, steps, "right") - 1  # the transaction of each micro-operation
        for step, row in zip(steps.tolist(), rows.tolist(), strict=True):
            yield step - int(offsets[row]), int(other.micro.key[step]), row


def _apply_changes(changes: Sequence[Change], history: History) -> History:
    """Return the changed history. It may be a part of the original, so lines that it lacks are skipped."""
    row_by_line = {line: row for row, line in enumerate(history.line.tolist())}
    columns = {field: getattr(history, field).copy() for field in ("outcome", *VALUE_FIELDS)}
    micro = None if history.micro is None else replace(history.micro, key=history.micro.key.copy())
    for field, value, lines in changes:
        rows = np.array([row_by_line[line] for line in lines if line in row_by_line], np.int64)
        if isinstance(field, str) and field in MISSING_PARTS:
            history = replace(history, hints={**history.hints, field: value})
        elif field == "outcome":
            columns["outcome"][rows] = FAIL if value == OUTCOMES[FAIL] else INFO
        elif isinstance(field, str):
            columns[field][rows] = history.values.code(value)
        elif micro is not None:
            steps = micro.offsets[rows] + field
            micro.key[steps[steps < micro.offsets[rows + 1]]] = history.values.code(value)
    returned = np.where(columns["outcome"] == INFO, NEVER, history.returned)
    return replace(history, micro=micro, returned=returned, **columns)
