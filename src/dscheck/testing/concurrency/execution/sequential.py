"""Repeats the calls of a concurrent run one at a time, to get the results that count as correct.

    run_sequentially(subject, program, [get, put])    # get() returned 0, put(1) returned None

A replay makes each call in a thread or task of its original client, because a reentrant lock or a
thread-local variable depends on the caller. So the test's thread lets the clients take turns:

    the test's thread    the clients
    _start_replay        client 2 waits for turn 0, and client 1 for turn 1
    _give_turn(0)        client 2 calls get
    _give_turn(1)        client 1 calls put
"""

import asyncio
from collections.abc import Sequence
from functools import partial

from dscheck.testing.concurrency.execution.run import ProgramRun
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import (
    CallRecord,
    Program,
)
from dscheck.testing.scheduling.actors import client_actor, current_actor
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.threads import (
    never,
)

Order = Sequence[CallRecord]


def run_sequentially(
    subject: Subject, program: Program, order: Order, choices: Choices | None = None
) -> list[CallRecord]:
    """Run the calls of `order` one at a time, each on its own client, and return them.

    `choices` decides how far the object's own threads and tasks get between the calls.
    """
    run = SequentialRun(subject, program)
    with run.activate():
        run.scheduler.choices, run.scheduler.is_sequential = choices or Choices(), True
        run.replay(order)
    return run.operations


def collect_errors(subject: Subject, program: Program, order: Order) -> None:
    """Run calls sequentially and then the background work, to extend `sequential_errors`."""
    run = SequentialRun(subject, program)
    with run.activate():
        run.scheduler.is_sequential = True
        run.replay(order)
        run.finish_background_work()


class SequentialRun(ProgramRun):
    def __init__(self, subject: Subject, program: Program) -> None:
        super().__init__(subject, program)
        self._ended_calls = 0
        self._turn = -1
        """The position in the order of the call that may start."""
        self._turn_futures: dict[int, asyncio.Future[None]] = {}
        """If the clients are tasks, the future on which the call at each position waits for its turn."""

    def replay(self, order: Order) -> None:
        """Make the calls of `order` one at a time, each at its original virtual time."""
        loop = self._loop
        self._start_replay(order)
        for position, call in enumerate(order):
            self.scheduler.pause(call.start_time, loop.list_steps if loop else lambda _: ())
            self._give_turn(position)
            self._wait_for_calls(position + 1)

    def finish_background_work(self) -> None:
        self._run_until(never)

    def _start_replay(self, order: Order) -> None:
        for number in sorted({call.client for call in order}):
            token = current_actor.set(client_actor(number))
            start = partial(self._start, partial(self._replay_client, number, order))
            # `run_at_once` runs a new task's first step ahead of all others, so the task waits for its turn.
            self._loop.run_at_once(start) if self._loop else start()
            current_actor.reset(token)

    def _give_turn(self, position: int) -> None:
        self._turn = position
        if self._loop and position in self._turn_futures:
            self._loop.run_at_once(partial(self._turn_futures[position].set_result, None))

    def _wait_for_calls(self, calls: int) -> None:
        self._run_until(lambda: self._ended_calls >= calls)

    async def _replay_client(self, number: int, order: Order) -> None:
        client = self._create_client(number)
        for position, original in enumerate(order):
            if original.client != number:
                continue
            if self._loop and self._subject.are_tasks:
                await self._turn_futures.setdefault(position, self._loop.create_future())
            else:
                client.thread.wait(partial(self._has_turn, position))
            exits_at_once = original.was_cancelled or original.exits_at_once
            await self._make_call(
                client,
                number,
                original.index,
                original.call,
                exits_at_once=exits_at_once,
                delays=original.delays,
            )
            self._ended_calls += 1

    def _has_turn(self, position: int) -> bool:
        return self._turn == position
