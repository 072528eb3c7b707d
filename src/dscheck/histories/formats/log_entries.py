"""Flatten a history into a log of invocations, completions and faults, for writers of event formats.

>>> from dscheck.histories.building import Builder
>>> builder = Builder()
>>> write, read = builder.invoke("ann", "write", 5), builder.invoke("bob", "read")
>>> builder.respond(read, 5)
>>> builder.respond(write)
>>> [(entry.phase, entry.row) for entry in iter_log_entries(builder.build())]
[('invoke', 0), ('invoke', 1), ('ok', 1), ('ok', 0)]
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from dscheck.histories.history import INFO, NEVER, OUTCOMES, Event, History

INVOKE: Final = "invoke"
BEGIN: Final = "begin"
END: Final = "end"


class LogEntry(NamedTuple):
    """An invocation, a completion, or the beginning or end of a fault."""

    phase: str
    """For an operation: invoke, ok, fail or info. For a fault: begin or end."""
    row: int
    """The operation's history row, or the fault's index in `History.events`."""
    time: int | None


class _FaultBoundary(NamedTuple):
    position: int
    entry: LogEntry


def iter_log_entries(history: History) -> Iterator[LogEntry]:
    """Yield all events in the order in which they happened.

    An indeterminate operation has no completion position. Its `info` entry comes just before the next
    invocation of its process, and is omitted if there is none.
    """
    completed = np.flatnonzero(history.returned != NEVER)
    # Both arrays list all invocations first, and then the completions.
    rows = np.concatenate([np.arange(len(history)), completed])
    positions = np.concatenate([history.invoked, history.returned[completed]])
    boundaries = _list_fault_boundaries(history.events)
    pending: dict[int, int] = {}  # for each process, the row that still needs its `info` entry
    for index in np.argsort(positions).tolist():
        row, is_return = int(rows[index]), index >= len(history)
        while boundaries and boundaries[0].position <= positions[index]:
            yield boundaries.pop(0).entry
        if is_return:
            yield LogEntry(OUTCOMES[history.outcome[row]], row, _get_time(history.return_time, row))
            continue
        process, time = int(history.process[row]), _get_time(history.invoke_time, row)
        if process in pending:
            yield LogEntry(OUTCOMES[INFO], pending.pop(process), time)
        if history.outcome[row] == INFO:
            pending[process] = row
        yield LogEntry(INVOKE, row, time)
    yield from (boundary.entry for boundary in boundaries)


def _get_time(times: np.ndarray | None, row: int) -> int | None:
    return None if times is None else int(times[row])


def _list_fault_boundaries(events: tuple[Event, ...]) -> list[_FaultBoundary]:
    boundaries = []
    for number, event in enumerate(events):
        boundaries.append(_FaultBoundary(event.begin, LogEntry(BEGIN, number, None)))
        if event.end != NEVER:
            boundaries.append(_FaultBoundary(event.end, LogEntry(END, number, None)))
    return sorted(boundaries, key=lambda boundary: boundary.position)
