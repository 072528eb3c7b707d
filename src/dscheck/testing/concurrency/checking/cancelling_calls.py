"""Calls that end with CancelledError because another call, such as `close`, has cancelled their work."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from concurrent import futures
from dataclasses import replace

from dscheck.testing.concurrency.execution import RecordedCalls
from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.concurrency.scheduling.scheduling_points import ExecutedLine


def has_raised_cancellation(call: CallRecord) -> bool:
    """Return whether a call raised CancelledError, although the schedule did not cancel it."""
    return isinstance(call.error, asyncio.CancelledError | futures.CancelledError)


def find_cancellers(operations: RecordedCalls, lines: Sequence[ExecutedLine]) -> list[CallRecord]:
    """Return the calls that may have cancelled an overlapping call on purpose.

    It is a bug if one call's cancellation, error or timeout spreads to other callers. So a call that ended in
    one of these ways does not count.
    """
    victims = list(filter(has_raised_cancellation, operations))
    return [
        call
        for call in _iter_callers_of_cancel(operations, lines)
        if call.completed is not None
        and not (call.was_cancelled or call.error is not None or call in operations.timed_out)
        and any(map(call.overlaps, victims))
    ]


def excuse_if_cancelled(call: CallRecord, cancellers: Sequence[CallRecord]) -> CallRecord:
    """Return the call, marked as cancelled if it raised CancelledError and overlaps one of `cancellers`."""
    is_excused = has_raised_cancellation(call) and any(map(call.overlaps, cancellers))
    return replace(call, was_cancelled=True) if is_excused else call


def _iter_callers_of_cancel(
    operations: Sequence[CallRecord], lines: Sequence[ExecutedLine]
) -> Iterator[CallRecord]:
    """Yield the calls whose code read an attribute named `cancel`.

    The marks in an actor's lines alternate between the beginning and the end of a call. Calls begin in the
    order of `operations`.
    """
    waiting = iter(operations)
    running: dict[str, CallRecord | None] = {}
    for line in lines:
        if line.mark:
            running[line.actor] = None if running.get(line.actor) else next(waiting, None)
        elif ("cancel", False) in line.accesses and (call := running.get(line.actor)):
            yield call
