"""Recognises calls that raise CancelledError because another call has cancelled their work on purpose.

    async def load(self):
        self.task = asyncio.create_task(fetch())
        return await self.task

    async def close(self):
        self.task.cancel()

If `close` overlaps `load`, then `load` raises CancelledError. No sequential order gives that result, yet it
is what the class intends. So `load` is marked `was_cancelled`, like a call that the schedule cancels. `close`
is recognised as the canceller because it used an attribute named `cancel`.
"""

import asyncio
from collections.abc import Iterator, Sequence
from concurrent import futures
from dataclasses import replace

from dscheck.testing.concurrency.execution.run import RecordedCalls
from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.executed_lines import Access, ExecutedLine


def has_raised_cancellation(call: CallRecord) -> bool:
    """Return whether a call raised CancelledError, although the schedule did not cancel it.

    A call that the schedule cancelled has `was_cancelled` instead of an `error`.
    """
    return isinstance(call.error, asyncio.CancelledError | futures.CancelledError)


def find_cancellers(operations: RecordedCalls, lines: Sequence[ExecutedLine]) -> list[CallRecord]:
    """Return the calls that may have cancelled an overlapping call on purpose.

    It is a bug if one call's cancellation, error or timeout spreads to other callers. So a call that ended in
    one of these ways does not count, nor one that blocks forever.
    """
    cancelled_calls = list(filter(has_raised_cancellation, operations))
    return [
        call
        for call in _iter_callers_of_cancel(operations, lines)
        if call.completed is not None
        and not (call.was_cancelled or call.error is not None or call in operations.timed_out)
        and any(map(call.overlaps, cancelled_calls))
    ]


def mark_if_cancelled(call: CallRecord, cancellers: Sequence[CallRecord]) -> CallRecord:
    is_intended = has_raised_cancellation(call) and any(map(call.overlaps, cancellers))
    return replace(call, was_cancelled=True) if is_intended else call


def _iter_callers_of_cancel(
    operations: Sequence[CallRecord], lines: Sequence[ExecutedLine]
) -> Iterator[CallRecord]:
    """Yield the calls that read an attribute named `cancel`. Calls begin in the order of `operations`."""
    not_begun = iter(operations)
    running: dict[Actor, CallRecord | None] = {}
    for line in lines:
        call = running.get(line.actor)
        if line.mark:
            # A client makes one call at a time, so its marks alternate between a beginning and an end.
            running[line.actor] = None if call else next(not_begun, None)
        elif call and Access("cancel", is_write=False) in line.accesses:
            yield call
