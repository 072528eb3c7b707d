"""A reference run in which a call may stay parked where it waits, while other calls are made."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto
from functools import partial
from math import inf
from typing import NamedTuple

from dscheck.testing.concurrency.cancelling_calls import has_raised_cancellation
from dscheck.testing.concurrency.execution import ProgramRun, Subject
from dscheck.testing.concurrency.operations import CallRecord, Program
from dscheck.testing.concurrency.threads import ScheduledThread

CallId = tuple[int, int, str]


def identify(call: CallRecord) -> CallId:
    """Return what a call has in common with its replays."""
    return call.client, call.index, call.call[0]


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


class Progress(NamedTuple):
    """The state of the calls after some steps."""

    ended: dict[CallId, CallRecord]
    woken: frozenset[CallId]
    """The parked calls whose wait is over."""


def replay_steps(subject: Subject, program: Program, steps: Sequence[Step]) -> list[Progress]:
    """Return the progress after each step. The list stops at a step that is impossible or never ends."""
    run = _StepwiseRun(subject, program)
    with run.activate():
        run.take_steps(steps)
    return run.progress


class _StepwiseRun(ProgramRun):
    """A sequential run in which a parked call does not run, even if it is woken, until its next step."""

    def __init__(self, subject: Subject, program: Program) -> None:
        super().__init__(subject, program)
        self.progress: list[Progress] = []
        self._started: list[CallId] = []
        self._parked: dict[int, CallId] = {}
        """By client."""
        self._awaiting_cancellation: set[CallId] = set()
        """The calls whose work another call will cancel, so that it must not finish before."""

    def take_steps(self, steps: Sequence[Step]) -> None:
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
            ended = {identify(one): one for one in self.operations if one.completed is not None}
            woken = frozenset(one for client, one in self._parked.items() if self._is_woken(client))
            self.progress.append(Progress(ended, woken))

    def _take_step(self, call: CallRecord, move: Move, *, is_new: bool) -> None:
        client, scheduler, loop = call.client, self.scheduler, self._loop
        if move is Move.CANCEL:
            self._cancel(client)
            return
        scheduler.clock.note_progress()
        if self._awaiting_cancellation.isdisjoint(self._parked.values()):
            time = call.start_time if is_new else scheduler.clock.now
            scheduler.pause(time, loop.list_steps if loop else lambda _: ())
        if move is Move.SUSPEND and has_raised_cancellation(call):
            self._awaiting_cancellation.add(identify(call))
        finished = self._finished
        self._parked.pop(client, None)
        self._hold_parked()
        if is_new:
            self._started.append(identify(call))
            self._give_turn(len(self._started) - 1)
        if move is not Move.SUSPEND:
            self._run_until(
                lambda: self._finished > finished or (move is Move.RUN and self._is_stuck(client))
            )
        elif loop and not is_new:
            wake_ups = partial(loop.list_wake_ups, self._calling_tasks[client])
            loop.run_until(lambda: bool(wake_ups()))
            loop.run_handle(wake_ups()[0])
        if self._finished == finished:
            self._parked[client] = identify(call)
            self._hold_parked()

    def _hold_parked(self) -> None:
        self.scheduler.held_actors = {f"client {client + 1}" for client in self._parked}
        if self._loop and self._subject.are_tasks:
            self._loop.held_tasks = [self._calling_tasks[client] for client in self._parked]

    def _is_woken(self, client: int) -> bool:
        if self._loop and self._subject.are_tasks:
            return bool(self._loop.list_wake_ups(self._calling_tasks[client]))
        threads = (one for one in self.scheduler.threads if one.actor == f"client {client + 1}")
        return any(_can_run(one) for one in threads if one is not self.scheduler.main)

    def _is_stuck(self, client: int) -> bool:
        """Return whether no thread or task can run, and no sleep ends before a timeout of the client."""
        scheduler, loop = self.scheduler, self._loop
        threads = [
            one
            for one in scheduler.threads
            if one is not scheduler.main and not one.has_ended and one.actor not in scheduler.held_actors
        ]
        if any(map(_can_run, threads)) or (loop and loop.has_ready_handles()):
            return False
        timers = [(one.wake_time, not one.is_own and not one.is_asleep) for one in threads]
        timers += loop.list_timers() if loop else []
        wake_time, is_timeout = min(timers, default=(inf, True))
        if is_timeout or wake_time == inf:
            return True
        is_asleep = any(one.is_asleep and one.actor == f"client {client + 1}" for one in threads)
        return not is_asleep and scheduler.clock.idle_timers >= scheduler.clock.patience  # periodic own work


def _can_run(thread: ScheduledThread) -> bool:
    return not thread.has_ended and (thread.is_ready is None or thread.is_ready())
