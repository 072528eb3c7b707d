"""Checks the results of calls that wait for one another, which no sequential order can reproduce.

Two calls of `Barrier(2).wait()` both return, but in a sequential run the first would block forever. So this
module searches for a reference run that counts as correct, and gives the results of the original, concurrent
run:

    step 1   client 1 calls wait(), registers as a waiter, and is parked
    step 2   client 2 calls wait(), which wakes client 1 and returns
    step 3   client 1 resumes, and returns
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import permutations
from math import inf
from typing import Final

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
from dscheck.testing.concurrency.checking.waiting_reasons import WaitingReasons, precedes
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import CallRecord, Program

_MAX_STEPS_PER_CALL: Final = 6


class WaitingSearch:
    """A backtracking search for a reference run. It caches the replays of one program."""

    def __init__(self, subject: Subject, program: Program, criterion: Criterion) -> None:
        self._subject, self._criterion = subject, criterion
        self._replayer = Replayer(subject, program)
        self._operations: Sequence[CallRecord] = ()

    def explains(self, operations: Sequence[CallRecord]) -> bool:
        """Return whether a reference run gives these results. Raises SearchLimitError if that is unknown."""
        self._operations = operations
        self._replayer.reset_limit()
        return self._search((), Progress({}, frozenset()))

    def block_together(self, order: Sequence[CallRecord], blocked: Sequence[CallRecord]) -> bool:
        """Return whether the `blocked` calls, each of which blocks alone after `order`, can all stay blocked.

        Two calls of `Barrier(2).wait()` cannot: the second releases the first.

        Each order of the blocked calls is replayed, and those that were woken get one more step. It is enough
        that in one order none of them ends. If a replay cannot decide the question, the answer is True.
        """
        if self._subject.background_work.total() or any(call.was_cancelled for call in order):
            return True  # one replay does not show all that may happen
        before = [Step(call, Move.EXPIRE) for call in order]
        for calls in permutations(blocked):
            self._replayer.reset_limit()
            steps = (*before, *(Step(call, Move.RUN) for call in calls))
            replayed = self._replayer.replay(steps)
            if len(replayed) < len(steps):
                return True
            resumed = (Step(call, Move.RUN) for call in calls if identify(call) in replayed[-1].woken)
            if self._replayer.replay((*steps, *resumed))[-1].ended.keys().isdisjoint(map(identify, calls)):
                return True
        return False

    def _search(self, steps: Steps, progress: Progress) -> bool:
        reasons = WaitingReasons(self._operations, self._criterion, self._replayer)
        if self._is_complete(steps, progress) and reasons.justify(steps, progress):
            return True
        for step in sorted(
            self._list_next_steps(steps, progress), key=lambda candidate: _rank(steps, candidate)
        ):
            longer = (*steps, step)
            replayed = self._replayer.replay(longer)
            if (
                len(replayed) == len(longer)
                and replayed[-1].matches(self._operations)
                and self._search(longer, replayed[-1])
            ):
                return True
        return False

    def _list_next_steps(self, steps: Steps, progress: Progress) -> Iterator[Step]:
        """Yield the steps that may follow.

        A call may start at any virtual time at which it really ran, since it may have read the clock at any
        of them. A cancelled call may also stop at its first `await`, where the cancellation may have reached
        it.
        """
        for call in self._operations:
            if identify(call) in progress.ended:
                continue
            taken = [steps[position] for position in find_positions(steps, call)]
            if not taken and self._may_start(call, steps, progress):
                times = {time for other in self._operations for time in (other.start_time, other.end_time)}
                for time in sorted(times):
                    if call.start_time <= time <= max(call.start_time, call.end_time):
                        yield Step(replace(call, start_time=time), Move.RUN)
                if call.was_cancelled:
                    yield Step(call, Move.SUSPEND)
            elif taken and len(taken) < _MAX_STEPS_PER_CALL:
                is_woken = identify(call) in progress.woken
                moves = _list_moves(call, [step.move for step in taken], is_woken)
                # Another call cancels it, so it gets no `Move.CANCEL`. It runs to its end or, if it is a
                # woken task, to its next suspension.
                if call.was_cancelled and has_raised_cancellation(call):
                    moves = (
                        [Move.EXPIRE, Move.SUSPEND] if is_woken and self._subject.are_tasks else [Move.EXPIRE]
                    )
                yield from (Step(taken[0].call, move) for move in moves)

    def _may_start(self, call: CallRecord, steps: Steps, progress: Progress) -> bool:
        """Return whether the call's client is free, and all calls that must precede it have ended.

        A cancelled call that has not started may be left out of the run, so nothing waits for it.
        """
        for other in self._operations:
            is_started = bool(find_positions(steps, other))
            if (
                other is call
                or (identify(other) in progress.ended)
                or (other.was_cancelled and not is_started)
            ):
                continue
            if (is_started and other.client == call.client) or precedes(self._criterion, other, call):
                return False
        return True

    def _is_complete(self, steps: Steps, progress: Progress) -> bool:
        for call in self._operations:
            if not find_positions(steps, call):
                if not call.was_cancelled:
                    return False
            elif call.completed is not None and identify(call) not in progress.ended:
                return False
        return True


def _list_moves(call: CallRecord, earlier: Sequence[Move], is_woken: bool) -> list[Move]:
    """Return the ways in which a parked call may go on, given its `earlier` moves.

        the original call             if it is woken       if it is not
        ended                         RUN                  EXPIRE: only a timeout can end it
        blocked forever               RUN                  none
        was cancelled, before CANCEL  CANCEL or SUSPEND    CANCEL
        was cancelled, after CANCEL   RUN, to clean up     none

    SUSPEND takes the call to its next `await`, so that the cancellation is tried at each of them.
    """
    if not call.was_cancelled:
        if is_woken:
            return [Move.RUN]
        return [] if call.completed is None else [Move.EXPIRE]
    if Move.CANCEL in earlier:
        return [Move.RUN] if is_woken else []
    return [Move.CANCEL, Move.SUSPEND] if is_woken else [Move.CANCEL]


def _rank(steps: Steps, step: Step) -> float:
    """Return the time of the event that a step stands for, so that the original order is tried first."""
    if not find_positions(steps, step.call):
        return step.call.invoked
    return inf if step.call.completed is None else step.call.completed
