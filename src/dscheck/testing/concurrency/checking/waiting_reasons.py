"""Decides whether a reference run counts as correct, although some of its calls are not atomic.

A call is *split* if another call runs between its steps, as the first `wait()` at a barrier is. But splits
can also reproduce real bugs:

    def take(self):
        with self.changed:
            if not self.permits:    # should be `while`
                self.changed.wait()
            self.permits -= 1

If two such calls wait, one `notify_all` lets both take the same permit. So each split needs one of these
reasons, none of which applies to `take`:

* Another call's result depends on its registration as a waiter. Without the first `wait()` at a barrier, the
  second would block.
* The call was woken by an event that it would have missed, had it begun just afterwards. An example is a
  method that waits for the next announcement.
* Another call, such as `close`, cancelled the task that it awaited, so that it raised CancelledError.

A call that blocks forever must also block if it begins after all the others, or else its wake-up was lost.
"""

from collections.abc import Sequence
from dataclasses import replace

from dscheck.testing.concurrency.checking.cancelling_calls import has_raised_cancellation
from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.stepwise_run import (
    Move,
    Progress,
    Replayer,
    Step,
    Steps,
    find_positions,
    identify,
)
from dscheck.testing.concurrency.objects.operations import CallRecord


class WaitingReasons:
    def __init__(self, operations: Sequence[CallRecord], criterion: Criterion, replayer: Replayer) -> None:
        self._operations, self._criterion, self._replay = operations, criterion, replayer.replay

    def justify(self, steps: Steps, progress: Progress) -> bool:
        for call in self._operations:
            positions = find_positions(steps, call)
            if call.completed is None:
                if not self._blocks_forever(steps, progress, call):
                    return False
            elif positions and _is_cancelled_by_a_call(steps, progress, call):
                continue
            elif positions and positions[-1] - positions[0] >= len(positions):  # the call is split
                if not self._affects_other_calls(steps, call) and not self._is_woken_by_event(steps, call):
                    return False
            elif any(steps[position].move is Move.CANCEL for position in positions):
                # A cancelled call that no other call interleaves with must run to its end, or be left out.
                # Suppose that it leaks a permit when it is cancelled. A reference run that also cancelled it
                # would leak the permit too, and the bug would count as correct.
                return False
        return True

    def _blocks_forever(self, steps: Steps, progress: Progress, call: CallRecord) -> bool:
        """Return whether a parked call cannot end, and could not if it began after all the others.

        Suppose that `get()` parks on an empty queue, and `put(1)` then fails to notify it. The `get()` cannot
        end. But moved behind the `put(1)`, it returns 1. So its wake-up was lost, and the result is False.
        """
        last = Step(call, Move.EXPIRE)
        # A replay has no entry for a step that never ends, so a longer one means that the call has ended.
        if len(self._replay((*steps, last))) > len(steps):
            return False
        moved = (*_remove(steps, call), last)
        replayed = self._replay(moved)
        # Either the call blocks there too, or the other calls cannot all end without it.
        if len(replayed) < len(moved) or not {identify(call), *progress.ended} <= replayed[-1].ended.keys():
            return True
        # The call ends if it begins last. That shows a lost wake-up, unless it ends with an error and the
        # other calls now have different results, so that the two runs are not comparable.
        others = [other for other in self._operations if other.completed is not None]
        return replayed[-1].ended[identify(call)].error is not None and not replayed[-1].matches(others)

    def _affects_other_calls(self, steps: Steps, call: CallRecord) -> bool:
        """Return whether another call, which ended while this one was parked, depends on its registration.

        The steps are replayed without this call. The other call depends on it if it then blocks, or has
        another result.
        """
        positions, unchanged = find_positions(steps, call), self._replay(steps)
        ended_meanwhile = [
            other
            for other in self._operations
            if identify(other) in unchanged[positions[-1] - 1].ended
            and identify(other) not in unchanged[positions[0]].ended
            and not other.was_cancelled
        ]
        # A call that had to follow this one cannot justify the split, since this one should have ended first.
        if not ended_meanwhile or any(precedes(self._criterion, call, other) for other in ended_meanwhile):
            return False
        without = _remove(steps[: positions[-1]], call)
        replayed = self._replay(without)
        return (
            len(replayed) < len(without)
            or any(identify(other) not in replayed[-1].ended for other in ended_meanwhile)
            or not replayed[-1].matches(ended_meanwhile)
        )

    def _is_woken_by_event(self, steps: Steps, call: CallRecord) -> bool:
        """Return whether the call would wait if it began just after the step that woke it.

        A call that waits for the next announcement would. A `take` of a permit would not, since the permit is
        still there. Only the last wait of the call is examined, which is between its last two steps.
        """
        positions, unchanged = find_positions(steps, call), self._replay(steps)
        waits = range(positions[-2], positions[-1])
        waker = next((position for position in waits if identify(call) in unchanged[position].woken), None)
        if waker is None or call.was_cancelled:
            return False
        late = (*_remove(steps[: waker + 1], call), Step(call, Move.RUN))
        replayed = self._replay(late)
        return len(replayed) < len(late) or identify(call) not in replayed[-1].ended


def _is_cancelled_by_a_call(steps: Steps, progress: Progress, call: CallRecord) -> bool:
    """Return whether another call cancels this one in the reference run, as it did originally.

    If the steps have a `Move.CANCEL`, the CancelledError may have spread from that, so it does not count.
    """
    records = (call, progress.ended[identify(call)])
    has_scheduled_cancellation = any(step.move is Move.CANCEL for step in steps)
    return (
        call.was_cancelled and all(map(has_raised_cancellation, records)) and not has_scheduled_cancellation
    )


def precedes(criterion: Criterion, first: CallRecord, second: CallRecord) -> bool:
    """Return whether the criterion requires `first` to end before `second` begins.

    `must_precede` puts no bound on a cancelled call, whose effect may come at any later time. Here such a
    call is bound by its real completion, like any other, so that it cannot stay parked beyond that.
    """
    return criterion.must_precede(
        replace(first, was_cancelled=False) if first.was_cancelled else first, second
    )


def _remove(steps: Steps, call: CallRecord) -> Steps:
    return tuple(step for step in steps if identify(step.call) != identify(call))
