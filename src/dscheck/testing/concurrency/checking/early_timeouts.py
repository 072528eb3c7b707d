"""Checks a run with an early timeout.

A replay has no such timeout, so the run's results cannot be compared with one. The run is checked only for
two specific bugs.
"""

from collections.abc import Sequence
from dataclasses import replace

from dscheck.testing.concurrency.checking.linearization import Criterion, OrderSearch
from dscheck.testing.concurrency.checking.replays import MAX_NEW_REPLAYS, Replays
from dscheck.testing.concurrency.checking.stepwise_run import SearchLimitError
from dscheck.testing.concurrency.checking.symptoms import IGNORES_TIMEOUT, WAITS_IN_VAIN, build_symptom
from dscheck.testing.concurrency.checking.violations import Violation
from dscheck.testing.concurrency.execution.run import RecordedCalls
from dscheck.testing.concurrency.execution.sequential import Order
from dscheck.testing.concurrency.final_state import find_lost_updates
from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.objects.operations import CallRecord, format_call


def find_stuck_call(operations: RecordedCalls, criterion: Criterion, replays: Replays) -> Violation | None:
    """Detect a call that gets stuck after an early timeout. Raises SearchLimitError if that is undecided.

    For example, a pool hands its slot to a waiter that has just timed out, and later calls wait for the lost
    slot. A call is stuck if it blocks forever, or if it began after the early timeout and timed out while
    nothing could run.

    Each stuck call is replayed after every allowed sequence of some of the other calls that ended. If it gets
    stuck in the same way in one of those replays, the run passes. An object with background work always
    passes.
    """
    later_timeouts = [call for call in operations.timed_out if call.invoked > (operations.early_timeout or 0)]
    stuck = [call for call in operations if call.completed is None or call in later_timeouts]
    if not stuck or replays.subject.background_work.total():
        return None
    limit = replays.count + MAX_NEW_REPLAYS

    def replay(order: Order, _: Order) -> Sequence[CallRecord]:
        if replays.count > limit:
            raise SearchLimitError
        return replays.replay(order, ())

    for call in stuck:
        ended = (other for other in operations if other is not call and other.completed is not None)
        # The search may leave out a cancelled call, and does not compare its result.
        optional = [replace(other, was_cancelled=True, end_time=other.start_time) for other in ended]
        if OrderSearch([*optional, call], criterion, replay).order is not None:
            return None
    text = (
        f"A timeout expired while other clients could run. Then {format_call(stuck[0].call)} "
        "waited in vain, which it does in no sequential run."
    )
    return Violation([build_symptom(call, WAITS_IN_VAIN, is_crash=True) for call in stuck], [text])


def find_ignored_timeout(
    operations: RecordedCalls, criterion: Criterion, replays: Replays
) -> Violation | None:
    """Detect a call that ignored an early timeout, and went on as if it had acquired the lock.

        self.lock.acquire(timeout=1)    # the result is ignored
        self.count += 1
        return self.count

    Three signs are required: no sequential order explains the run, the call returned what it returns in a
    replay without waiting, and an update was lost. A result of None or False may report the timeout.
    """
    call = operations.timed_out_early
    if not call or call.result is None or call.result is False or replays.subject.background_work.total():
        return None
    if any(other.completed is None or other.was_cancelled for other in operations):
        return None
    search = OrderSearch(operations, criterion, replays.replay)
    if search.order is not None:
        return None
    # A replayed call has not waited if no virtual time passed during it.
    looks_successful = any(
        replayed.member == call.member
        and replayed.end_time == replayed.start_time
        and are_equivalent([replayed.outcome], [call.outcome])
        for dead_end in search.dead_ends
        for replayed in dead_end
    )
    if not looks_successful or not find_lost_updates(replays.trace(operations)):
        return None
    text = f"A timeout of {format_call(call.call)} expired while other clients could run, but it went on."
    return Violation([build_symptom(call, IGNORES_TIMEOUT, is_crash=False)], [text], search.dead_ends)
