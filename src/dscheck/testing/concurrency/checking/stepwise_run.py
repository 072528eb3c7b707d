"""Replays calls in steps. A call that has to wait is parked until its next step.

    the steps on a `Barrier(2)`         ended    woken
    Step(wait of client 1, Move.RUN)
    Step(wait of client 2, Move.RUN)    2        1
    Step(wait of client 1, Move.RUN)    2, 1

A call is parked only where it cannot go on without another call, so never at a sleep, or at a mutex that a
running call holds. The exception is a call that was cancelled, which may be parked at any `await`.
"""

from collections.abc import Sequence
from enum import Enum, auto
from functools import partial
from math import inf
from typing import Final, NamedTuple

from dscheck.testing.concurrency.checking.cancelling_calls import has_raised_cancellation
from dscheck.testing.concurrency.execution.sequential import SequentialRun
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.scheduling.actors import client_actor
from dscheck.testing.scheduling.threads import ScheduledThread

_MAX_REPLAYS: Final = 1_000
CallId = tuple[int, int, str]
"""The client, the position in its program, and the member's name."""


def identify(call: CallRecord) -> CallId:
    return call.client, call.index, call.member


class Move(Enum):
    """How far a step takes a call. The first step of a call also starts it."""

    RUN = auto()
    """Until it ends, or cannot go on without another call or a timeout."""
    EXPIRE = auto()
    """Until it ends, with its timeouts expiring."""
    SUSPEND = auto()
    """Until its task next suspends, even for a sleep."""
    CANCEL = auto()
    """Its task is cancelled, and reacts in a later step."""


class Step(NamedTuple):
    """A part of a call, during which no other call runs."""

    call: CallRecord
    move: Move


Steps = tuple[Step, ...]


def find_positions(steps: Steps, call: CallRecord) -> list[int]:
    wanted = identify(call)
    return [position for position, step in enumerate(steps) if identify(step.call) == wanted]


class Progress(NamedTuple):
    ended: dict[CallId, CallRecord]
    """The calls that have ended, with their results in the reference run."""
    woken: frozenset[CallId]
    """The parked calls whose wait is over."""

    def matches(self, originals: Sequence[CallRecord]) -> bool:
        ended = [call for call in originals if identify(call) in self.ended and not call.was_cancelled]
        replayed = [self.ended[identify(call)] for call in ended]
        return all(call.completed is not None for call in ended) and are_equivalent(
            [call.outcome for call in replayed], [call.outcome for call in ended]
        )


class SearchLimitError(Exception):
    """There are too many reference runs to try them all."""


class Replayer:
    def __init__(self, subject: Subject, program: Program) -> None:
        self._subject, self._program = subject, program
        self._cache: dict[tuple[object, ...], list[Progress]] = {}
        self._remaining = 0

    def reset_limit(self) -> None:
        self._remaining = _MAX_REPLAYS

    def replay(self, steps: Steps) -> list[Progress]:
        """Return the progress after each step. The list stops at a step that is impossible or never ends."""
        key = tuple((step.call.replay_key, step.move, has_raised_cancellation(step.call)) for step in steps)
        if key not in self._cache:
            self._remaining -= 1
            if self._remaining < 0:
                raise SearchLimitError
            run = _StepwiseRun(self._subject, self._program)
            with run.activate():
                run.take_steps(steps)
            self._cache[key] = run.progress
        return self._cache[key]


class _StepwiseRun(SequentialRun):
    """A sequential run in which a parked call does not run, even if it is woken, until its next step."""

    def __init__(self, subject: Subject, program: Program) -> None:
        super().__init__(subject, program)
        self.progress: list[Progress] = []
        self._started: list[CallId] = []
        self._parked: dict[int, CallId] = {}
        """By client."""
        self._awaiting_cancellation: set[CallId] = set()
        """The calls whose work another call will cancel. While one is parked, background work must not run,
        or it might finish first."""

    def take_steps(self, steps: Sequence[Step]) -> None:
        """Take the steps, and add to `progress` after each. Stop if a parked client would begin a call."""
        self.scheduler.is_sequential = True
        first_steps: dict[CallId, CallRecord] = {}
        for step in steps:
            first_steps.setdefault(identify(step.call), step.call)
        self._start_replay(list(first_steps.values()))
        for call, move in steps:
            is_new = identify(call) not in self._started
            if is_new and call.client in self._parked:
                return
            if is_new or self._parked.get(call.client) == identify(call):
                self._take_step(call, move, is_new=is_new)
            ended = {identify(record): record for record in self.operations if record.completed is not None}
            woken = frozenset(call_id for client, call_id in self._parked.items() if self._is_woken(client))
            self.progress.append(Progress(ended, woken))

    def _take_step(self, call: CallRecord, move: Move, *, is_new: bool) -> None:
        """Take a call as far as `move` says, and park it unless it ends."""
        client, scheduler, loop = call.client, self.scheduler, self._loop
        if move is Move.CANCEL:
            self._cancel(client)
            return
        scheduler.note_progress()
        if self._awaiting_cancellation.isdisjoint(self._parked.values()):
            time = call.start_time if is_new else scheduler.clock.now
            scheduler.pause(time, loop.list_steps if loop else lambda _: ())
        if move is Move.SUSPEND and has_raised_cancellation(call):
            self._awaiting_cancellation.add(identify(call))
        ended_before = self._ended_calls
        self._parked.pop(client, None)
        self._hold_parked()
        if is_new:
            self._started.append(identify(call))
            self._give_turn(len(self._started) - 1)
        if move is not Move.SUSPEND:
            self._run_until(
                lambda: self._ended_calls > ended_before or (move is Move.RUN and self._is_stuck(client))
            )
        elif loop and not is_new:
            # Run the one callback that resumes the task, which takes it to its next suspension. A new call
            # needs no such callback, because `_give_turn` has run it that far.
            wake_ups = partial(loop.list_wake_ups, self._calling_tasks[client])
            loop.run_until(lambda: bool(wake_ups()))
            loop.run_handle(wake_ups()[0])
        if self._ended_calls == ended_before:
            self._parked[client] = identify(call)
            self._hold_parked()

    def _hold_parked(self) -> None:
        self.scheduler.parked_actors = {client_actor(client) for client in self._parked}
        if self._loop and self._subject.are_tasks:
            self._loop.parked_tasks = [self._calling_tasks[client] for client in self._parked]

    def _is_woken(self, client: int) -> bool:
        if self._loop and self._subject.are_tasks:
            return bool(self._loop.list_wake_ups(self._calling_tasks[client]))
        threads = (thread for thread in self.scheduler.threads if thread.actor == client_actor(client))
        return any(_can_run(thread) for thread in threads if thread is not self.scheduler.main)

    def _is_stuck(self, client: int) -> bool:
        """Return whether the client must be parked: nothing can run, and no sleep ends before a timeout.

        If nothing can run, the earliest timer decides:

            none, or a client's timeout     stuck: only another call or `Move.EXPIRE` can end the wait
            a sleep, or background work     not stuck: it may wake the client, so time should pass first

        `scheduler.main` is the thread that drives the replay, and so does not count.
        """
        scheduler, loop = self.scheduler, self._loop
        threads = [
            thread
            for thread in scheduler.threads
            if thread is not scheduler.main
            and not thread.has_ended
            and thread.actor not in scheduler.parked_actors
        ]
        if any(map(_can_run, threads)) or (loop and loop.has_ready_handles()):
            return False
        timers = [(thread.wake_time, not thread.is_background and not thread.is_asleep) for thread in threads]
        if loop:
            timers += loop.list_timers()
        wake_time, is_timeout = min(timers, default=(inf, True))
        if is_timeout or wake_time == inf:
            return True
        is_asleep = any(thread.is_asleep and thread.actor == client_actor(client) for thread in threads)
        # Periodic background work always has a next sleep. So unless the client itself sleeps, it is parked
        # once `timer_limit` timers have expired without progress.
        return not is_asleep and scheduler.clock.idle_timers >= scheduler.clock.timer_limit


def _can_run(thread: ScheduledThread) -> bool:
    return not thread.has_ended and (thread.is_ready is None or thread.is_ready())
