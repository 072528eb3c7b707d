"""Calls that end with CancelledError because another call, such as `close`, has cancelled their work."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from concurrent import futures
from dataclasses import replace

from dscheck.testing.concurrency.operations import CallRecord
from dscheck.testing.concurrency.scheduling_points import ExecutedLine


def has_raised_cancellation(call: CallRecord) -> bool:
    """Return whether a call raised CancelledError, although the schedule did not cancel it."""
    return isinstance(call.error, asyncio.CancelledError | futures.CancelledError)


def excuse_cancelled_calls(
    operations: Sequence[CallRecord], lines: Sequence[ExecutedLine]
) -> tuple[list[CallRecord], set[str]]:
    """Mark the calls that an overlapping call may have cancelled. Return all calls, and the causes.

    A call that was cancelled itself, raised or waited for a timeout excuses nothing: to pass that on to
    other callers is a bug.
    """
    returned = (call for call in _iter_callers_of_cancel(operations, lines) if call.completed is not None)
    cancellers = [
        call
        for call in returned
        if not call.was_cancelled and call.error is None and call.end_time == call.start_time
    ]
    excused, members = [], set[str]()
    for call in operations:
        causes = [one for one in cancellers if has_raised_cancellation(call) and one.overlaps(call)]
        members.update(one.call[0] for one in causes)
        excused.append(replace(call, was_cancelled=True) if causes else call)
    return excused, members


def _iter_callers_of_cancel(
    operations: Sequence[CallRecord], lines: Sequence[ExecutedLine]
) -> Iterator[CallRecord]:
    """Yield the calls whose code used a method named `cancel`. Marks begin and end each call in turn."""
    waiting = iter(operations)
    running: dict[str, CallRecord | None] = {}
    for line in lines:
        if line.mark:
            running[line.actor] = None if running.get(line.actor) else next(waiting, None)
        elif ("cancel", False) in line.accesses and (call := running.get(line.actor)):
            yield call
