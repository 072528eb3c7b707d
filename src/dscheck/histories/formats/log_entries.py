"""Flatten a history into a log of invocations, completions and faults, for writers of event formats."""

from __future__ import annotations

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
    """The operation's row, or the fault's index in `History.events`."""
    time: int | None


def iter_log_entries(history: History) -> Iterator[LogEntry]:
    """Yield all events in order of position.

    An indeterminate operation has no completion position. Its `info` entry comes just before the next
    invocation of its process, and is omitted if there is none.
    """
    completed = np.flatnonzero(history.returned != NEVER)
    rows = np.concatenate([np.arange(len(history)), completed])
    positions = np.concatenate([history.invoked, history.returned[completed]])
    boundaries = _list_fault_boundaries(history.events)
    pending: dict[int, int] = {}
    for index in np.argsort(positions).tolist():
        row, is_return = int(rows[index]), index >= len(history)
        while boundaries and boundaries[0][0] <= positions[index]:
            _, phase, number = boundaries.pop(0)
            yield LogEntry(phase, number, None)
        if is_return:
            yield LogEntry(OUTCOMES[history.outcome[row]], row, _get_time(history.return_time, row))
            continue
        process, time = int(history.process[row]), _get_time(history.invoke_time, row)
        if process in pending:
            yield LogEntry(OUTCOMES[INFO], pending.pop(process), time)
        if history.outcome[row] == INFO:
            pending[process] = row
        yield LogEntry(INVOKE, row, time)
    yield from (LogEntry(phase, number, None) for _, phase, number in boundaries)


def _get_time(times: np.ndarray | None, row: int) -> int | None:
    return None if times is None else int(times[row])


def _list_fault_boundaries(events: tuple[Event, ...]) -> list[tuple[int, str, int]]:
    """Return (position, phase, fault index) for each beginning and end of a fault, in order."""
    begins = [(event.begin, number, BEGIN) for number, event in enumerate(events)]
    ends = [(event.end, number, END) for number, event in enumerate(events) if event.end != NEVER]
    ordered = sorted(begins + ends, key=lambda note: (note[0], note[1], note[2] == END))
    return [(position, phase, number) for position, number, phase in ordered]
