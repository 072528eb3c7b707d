"""Store the readings that settle a doubt by changing when, or as which function, operations completed.

A write with the status 202 is indeterminate, and its doubt is cleared if the history also passes with the
write as ok. The released hint `readings` cannot say when that write returned, and its readers would
misunderstand new kinds of changes. So such readings have a hint of their own, with the whole of each
operation that differs. A reader that ignores the hint keeps the doubt, which is sound.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.common.account import Omission
from dscheck.histories.building import positions
from dscheck.histories.encoding import format_json
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import INFO, NEVER, OUTCOMES, Alternative, History
from dscheck.histories.stored_readings import VALUE_FIELDS, Lines

SETTLING_HINT: Final = "settled_by"
"""A stored key; do not rename."""
_MAX_CHANGED: Final = 50_000
_MAX_CHARS: Final = 5_000_000
"""These two limits on a reading keep the header below its size limit."""


class _Operation(NamedTuple):
    line: int
    function: str
    outcome: str
    invocations: int | None
    """The number of invocations before its completion; None if it never completes."""
    return_time: int | None
    values: tuple[Any, ...]
    """The values of `VALUE_FIELDS`."""


def export_settling(history: History, lines: Lines, stored: Sequence[Alternative]) -> list[Any]:
    """Return [doubts, operations] for each reading of the doubts that the `stored` readings do not cover.

    A doubt is cleared only if all its readings pass, so it is left out if one of them cannot be stored.
    """
    excluded = {doubt for alternative in stored for doubt in alternative.doubts}
    readings = []
    for alternative in history.alternatives:
        if excluded.issuperset(alternative.doubts):
            continue
        if (operations := _list_changed(history, alternative, lines)) is None:
            excluded.update(alternative.doubts)
        else:
            readings.append((alternative.doubts, operations))
    return [
        [[str(doubt) for doubt in doubts if doubt not in excluded], operations]
        for doubts, operations in readings
        if not excluded.issuperset(doubts)
    ]


def restore_settling(hint: Any, history: History, path: Path) -> list[Alternative]:
    """Invert `export_settling`. Raises HistoryError if the decoded hint is malformed."""
    alternatives = []
    for entry in hint if isinstance(hint, tuple) else [hint]:
        match entry:
            case (tuple(names), tuple(operations)) if all(map(_is_operation, operations)):
                doubts: tuple[Omission, ...] = tuple(
                    one for one in history.account.left_out if str(one) in names
                )
                change = partial(_apply, tuple(map(_Operation._make, operations)))
                if doubts:
                    alternatives.append(Alternative(doubts[0].reason, change=change, doubts=doubts))
            case _:
                problem = f"the hint {SETTLING_HINT} must be a list of [doubts, operations]"
                raise HistoryError(problem, file=path, line=1, fix="remove it from the hints")
    return alternatives


def _is_operation(entry: Any) -> bool:
    match entry:
        case (int(), str(), str(outcome), int() | None as invocations, int() | None as time, (_, _, _, _)):
            fits = all(abs(number or 0) < NEVER for number in (invocations, time))
            return fits and outcome in OUTCOMES and (invocations is None) == (outcome == OUTCOMES[INFO])
    return False


def _count_invocations(history: History) -> Lines:
    """Return, for each operation, the number of invocations before its completion, or NEVER."""
    counts = np.searchsorted(np.sort(history.invoked), history.returned)
    return np.where(history.returned == NEVER, NEVER, counts)


def _list_changed(history: History, alternative: Alternative, lines: Lines) -> list[_Operation] | None:
    """Return the operations that differ under the reading; None if they cannot express it."""
    try:
        other = alternative.change and alternative.change(history)
    except HistoryError:
        return None
    if other is None or history.events or not _have_same_invocations(history, other):
        return None
    functions, other_functions = (np.array(one.functions)[one.function] for one in (history, other))
    invocations = _count_invocations(other)
    differs = (functions != other_functions) | (invocations != _count_invocations(history))
    for name in ("outcome", "return_time", *VALUE_FIELDS):
        differs |= getattr(history, name) != getattr(other, name)
    if differs.sum() > _MAX_CHANGED:
        return None
    times = np.full(len(other), NEVER) if other.return_time is None else other.return_time
    operations = [
        _Operation(
            int(lines[row]),
            str(other_functions[row]),
            OUTCOMES[other.outcome[row]],
            None if invocations[row] == NEVER else int(invocations[row]),
            None if times[row] == NEVER else int(times[row]),
            tuple(other.values.value(int(getattr(other, name)[row])) for name in VALUE_FIELDS),
        )
        for row in np.flatnonzero(differs)
    ]
    fits = all(map(_is_operation, operations)) and len(format_json(operations)) <= _MAX_CHARS
    return operations if fits else None


def _have_same_invocations(history: History, other: History) -> bool:
    """Whether the operations begin in the same order, and any transactions have the same steps."""
    if not np.array_equal(np.argsort(history.invoked), np.argsort(other.invoked)):
        return False
    if history.micro is None or other.micro is None:
        return history.micro is other.micro
    columns = ("offsets", "kind", "key", "value")
    return all(np.array_equal(getattr(history.micro, name), getattr(other.micro, name)) for name in columns)


def _apply(operations: Sequence[_Operation], history: History) -> History:
    row_by_line = {line: row for row, line in enumerate(history.line.tolist())}
    if history.events or any(operation.line not in row_by_line for operation in operations):
        raise HistoryError("the stored reading does not fit the operations")
    functions = tuple(dict.fromkeys((*history.functions, *(operation.function for operation in operations))))
    columns = {name: getattr(history, name).copy() for name in ("function", "outcome", *VALUE_FIELDS)}
    invocations = _count_invocations(history)
    times = None if history.return_time is None else history.return_time.copy()
    for operation in operations:
        row = row_by_line[operation.line]
        columns["function"][row] = functions.index(operation.function)
        columns["outcome"][row] = OUTCOMES.index(operation.outcome)
        for name, value in zip(VALUE_FIELDS, operation.values, strict=True):
            columns[name][row] = history.values.code(value)
        invocations[row] = NEVER if operation.invocations is None else operation.invocations
        if times is not None:
            times[row] = NEVER if operation.return_time is None else operation.return_time
    # Invocation i has the sort key 2i + 1, and a completion after n invocations has 2n.
    ranks, completed = np.argsort(np.argsort(history.invoked)), invocations != NEVER
    if ((invocations <= ranks) | (invocations > len(history)))[completed].any():
        raise HistoryError("the stored reading does not fit the operations")
    invoked, returned = positions(2 * ranks + 1, np.where(completed, 2 * invocations, NEVER))
    columns |= {"invoked": invoked, "returned": returned, "return_time": times}
    return replace(history, functions=functions, **columns)
