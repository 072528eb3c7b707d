"""Runs the clients of a program concurrently, under one schedule.

    program = [[("put", 1)], [("get",)]]
    run_concurrently(subject, program, Choices())    # put(1) returned None, get() returned 1

The clients are all threads or all asyncio tasks. A deadlock ends the block of `run.activate()` early.
"""

import asyncio
from functools import partial

from dscheck.testing.concurrency.execution.run import Perturbation, ProgramRun
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.final_state import read_public_data
from dscheck.testing.concurrency.objects.operations import (
    EXIT,
    CallRecord,
    Program,
)
from dscheck.testing.scheduling.actors import Actor, client_actor, current_actor
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.schedules import Choices


def run_concurrently(
    subject: Subject,
    program: Program,
    choices: Choices,
    lines: list[ExecutedLine] | None = None,
    *,
    is_discovering: bool = False,
    perturbation: Perturbation | None = None,
) -> list[CallRecord]:
    """Run the clients under a schedule, and return their calls in invocation order.

    If `lines` is given, each executed source line is appended to it.
    With `is_discovering`, the run also finds the packages that the object uses.
    """
    run = _ConcurrentRun(subject, program, is_discovering=is_discovering)
    run.perturbation = perturbation or run.perturbation
    with run.activate():
        run.scheduler.choices, run.scheduler.lines = choices, lines
        choices.start(run.instance, run.operations)
        run.run_clients()
        subject.final_values = read_public_data(run.instance, subject.scope.written_names)
        choices.finish()
    run.operations.choices = choices
    subject.scope.module_state.note_program(program, subject.are_tasks)
    return run.operations


class _ConcurrentRun(ProgramRun):
    _ended_clients = 0

    def run_clients(self) -> None:
        # A timeout is early if it expires although another client could still run.
        self.scheduler.may_time_out_early = self._subject.may_time_out_early
        self.scheduler.on_timeout = self._note_timeout
        for number in range(len(self._program)):
            token = current_actor.set(client_actor(number))  # identifies its first step for the scheduler
            self._start(partial(self._run_client, number))
            current_actor.reset(token)
        if self._loop and self._subject.are_tasks and self._subject.may_cancel:
            self._loop.list_cancellations = lambda: [
                partial(self._cancel, client) for client in self._calling_tasks
            ]
        self._run_until(lambda: self._ended_clients >= len(self._program))

    async def _run_client(self, number: int) -> None:
        client = self._create_client(number)
        for index, call in enumerate(self._program[number]):
            # Between two calls, a task may or may not let the others run.
            if index and self._subject.are_tasks and self.scheduler.choices.pick(2):
                await asyncio.sleep(0)
            await self._make_call(client, number, index, call)
            if client.is_in_context:  # the call has entered a `with` block
                await client.let_others_run()
                await self._make_call(client, number, index, (EXIT,))
        self._ended_clients += 1

    def _note_timeout(self, actor: Actor, is_early: bool) -> None:
        calls = self.operations
        running = [call for call in calls if actor == client_actor(call.client) and call.completed is None]
        if is_early:
            calls.early_timeout, self.scheduler.may_time_out_early = next(self._events), False
            calls.timed_out_early = next(iter(running), None)
            self._subject.assumptions.add("a timeout expires beside a running call only where that was tried")
        else:
            calls.timed_out += running
