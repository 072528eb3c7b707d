"""What concurrent and sequential runs share: a new instance of the object, its clients, and their records.

    with run.activate():    # creates `run.instance`, and makes the program's setup calls
        ...                 # a subclass starts the clients, each of which calls `_make_call`, and waits
    run.operations          # a `CallRecord` for each call that began

If every client is blocked forever, the scheduler sets `is_over`, and unwinds each thread with the exception
`Abandoned`. In the test's thread, `activate` suppresses that exception. So the rest of the `with` block is
skipped, and the blocked calls keep `completed = None`. A real error of the run is stored in
`scheduler.failure`, and `activate` raises it.
"""

import asyncio
import gc
import random
import sys
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager, nullcontext
from contextvars import Context
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.clients import ArgumentCopies, Client, SetupBlockedError, resolve
from dscheck.testing.concurrency.execution.fingerprints import Locks, take_fingerprint
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import (
    CallRecord,
    MethodCall,
    Program,
    format_call,
    get_setup,
    takes_result,
)
from dscheck.testing.concurrency.objects.variations import mask
from dscheck.testing.scheduling.actors import client_actor, current_actor
from dscheck.testing.scheduling.call_inputs import CallInputs, Reading, Site, current_inputs
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.stack_frames import iter_task_frames
from dscheck.testing.scheduling.tasks import ScheduledLoop, replace_running_loop
from dscheck.testing.scheduling.threads import (
    Abandoned,
    ThreadScheduler,
    run_traced,
)
from dscheck.testing.scheduling.virtual_time import TIMER_LIMIT, VirtualClock


@dataclass(frozen=True)
class Perturbation:
    """Other inputs for a run, which show the values that depend on them."""

    stretched_sites: frozenset[Site] = frozenset()
    """The places at which the clock seems to run faster."""
    salts: Mapping[tuple[int, int], str] = field(default_factory=dict)
    """By the client and index of a call, an addition to the seed of its random values."""
    shared_seed: int | None = None
    """A new seed for the generator that the object's own threads and tasks use."""


class RecordedCalls(list[CallRecord]):
    def __init__(self) -> None:
        super().__init__()
        self.background_errors: list[BaseException] = []
        """The exceptions that ended threads and tasks of the object, and that no code has retrieved."""
        self.early_timeout: int | None = None
        """The logical time at which a timeout expired while others could run. A run has at most one."""
        self.timed_out_early: CallRecord | None = None
        self.choices = Choices()
        self.timed_out: list[CallRecord] = []
        """The calls that timed out while nothing could run."""
        self.background_sites: set[Site] = set()
        self.background_draws = 0


class ProgramRun:
    """One run of a program: the shared instance, its clients and their recorded calls.

    With `is_discovering`, the factory and the tasks are traced too, to find the packages that they use.
    """

    def __init__(self, subject: Subject, program: Program, *, is_discovering: bool = False) -> None:
        self.operations = RecordedCalls()
        self.instance: Any = None
        self.perturbation = Perturbation()
        timer_limit = subject.timer_limit
        if timer_limit != TIMER_LIMIT:
            # The limit was raised for calls that sleep often, and each client may be in such a call.
            timer_limit *= max(len(program), 1)
        clock = VirtualClock(timer_limit)
        self.scheduler = ThreadScheduler(subject.scope, clock, self._describe_state, subject.work.run_limit)
        self._subject, self._program, self._is_discovering = subject, program, is_discovering
        self._loop = ScheduledLoop(self.scheduler) if subject.has_loop else None
        self._events = count()
        """The logical clock, which counts invocations, completions and early timeouts."""
        self._copies = ArgumentCopies(subject.copied_types)
        self._tasks: list[asyncio.Task[Any]] = []
        """Strong references, because asyncio holds tasks only weakly."""
        self._calling_tasks: dict[int, asyncio.Task[Any]] = {}
        """By client, its task while that is inside a call."""
        self._cancellations: Counter[int] = Counter()
        """By client, the scheduled cancellations of its current call."""

    @contextmanager
    def activate(self) -> Iterator[None]:
        """Create the instance. After the block, end all threads and tasks, and undo lazy initialization."""
        if self._program:
            self._subject.work.require_time()
        random.seed(0)  # for the factory and the object's threads; each call has a generator of its own
        with ExitStack() as stack:
            if gc.isenabled():  # finalizers would run at scheduling points that differ between runs
                stack.callback(gc.enable)
                gc.disable()
            stack.enter_context(self._subject.scope.module_state.isolate())
            stack.enter_context(self.scheduler.activate())
            if self._loop:
                stack.enter_context(self._loop.activate())
            stack.callback(self._update_subject)
            self._create_instance()
            self._subject.scope.module_state.save()  # what the test itself wrote is not undone
            if setup := get_setup(self._program):
                self._set_up(setup)
            self._start_inputs()
            yield

    def _start_inputs(self) -> None:
        clock = self.scheduler.clock
        clock.background_sites, self.scheduler.shared_draws = self.operations.background_sites, 0
        clock.stretched_sites = self.perturbation.stretched_sites
        if self.perturbation.shared_seed is not None:
            random.seed(self.perturbation.shared_seed)

    def _set_up(self, calls: Sequence[MethodCall]) -> None:
        """Make the calls that precede the clients', where the factory ran: in the test's thread or a task."""
        enters = self._subject.enters_contexts
        client = Client(
            self.instance,
            self._copies,
            loop=None,
            loop_members=None,
            enters_contexts=enters,
            keeps_results=False,
        )
        self._subject.work.add_setup(len(calls), has_loop=bool(self._loop))
        try:
            if self._loop:
                self._tasks.append(self._loop.create_task(self._guard(partial(client.set_up, calls))))
                self._loop.run_until(self._tasks[-1].done)
            else:
                Context().run(_run_coroutine, client.set_up(calls))
        except Abandoned:
            self.scheduler.is_over = True
        if self.scheduler.is_over:
            raise self.scheduler.failure or SetupBlockedError("a call in setup= blocks forever: remove it")

    def _create_instance(self) -> None:
        async def create() -> None:
            subject = self._subject
            with replace_running_loop(None) if subject.runs_own_loop else nullcontext():
                created = subject.factory()  # a future is the object itself, and is not awaited
            is_object = subject.is_awaited or isinstance(created, Future) or asyncio.isfuture(created)
            subject.created_class = type(created)
            self.instance = created if is_object else await resolve(created)

        try:
            if self._loop:
                self._loop.is_discovering = self._is_discovering
                self._tasks.append(self._loop.create_task(self._guard(create)))
                self._loop.run_until(self._tasks[0].done)
            else:
                trace = self._subject.scope.discover if self._is_discovering else sys.gettrace()
                self.instance = run_traced(trace, self._subject.factory)
        except Abandoned:
            raise self.scheduler.failure or DscheckError(
                "the test blocks forever before it returns the object: use test doubles for what it waits for"
            ) from None
        if self.scheduler.failure:
            raise self.scheduler.failure

    def _describe_state(self, variables: list[object]) -> Hashable | None:
        """Return a key for the state of a loop, or None if a part of that state cannot be read.

        The state is all that the loop's `variables` reach, and the clock with its counts of timers and
        callbacks.
        """
        state = take_fingerprint(variables, Locks(), self._subject.scope, is_thorough=True)
        clock = self.scheduler.clock
        self._subject.work.add_fingerprint(sum(map(len, state.parts.values())))
        return (state.key, clock.now, clock.idle_timers, clock.idle_steps) if state.is_complete else None

    def _update_subject(self) -> None:
        subject, loop = self._subject, self._loop
        subject.work.add_run(self.scheduler.steps, self.scheduler.counted_lines, has_loop=bool(loop))
        subject.has_waited |= self.scheduler.is_sequential and any(
            call.completed is None or call.end_time > call.start_time for call in self.operations
        )
        for call in self.operations:
            call.is_still_waiting = call.completed is None and self.scheduler.clock.is_exhausted
        subject.was_fast_forwarded |= self.scheduler.clock.was_fast_forwarded
        subject.background_work["thread"] += self.scheduler.background_count
        if loop:
            subject.assumptions |= loop.assumptions
        if loop and (self._is_discovering or self.scheduler.is_sequential):
            running_tasks = asyncio.all_tasks(loop).difference(self._tasks)
            # If no task is left, a callback or timer that was ready between two calls counts as one.
            subject.background_work["task"] += len(running_tasks) or loop.has_background_work
        self.operations.background_draws = self.scheduler.shared_draws
        self._collect_background_errors()

    def _collect_background_errors(self) -> None:
        """Record the exceptions of background work.

        An exception that some code has retrieved from its task was handled, so it is no background error.
        `sequential_errors` includes it nevertheless.
        """
        subject = self._subject
        errors = list(self.scheduler.background_errors)
        if self._loop:
            for task in self._loop.tasks:
                if task.done() and not task.cancelled():
                    is_unretrieved = task._log_traceback  # `exception()` clears this flag
                    if (error := task.exception()) and self.scheduler.is_sequential:
                        subject.sequential_errors.add(type(error).__qualname__)
                    if isinstance(error, Exception) and is_unretrieved:
                        errors.append(error)
        if self.scheduler.is_sequential:
            subject.sequential_errors.update(type(error).__qualname__ for error in errors)
        self.operations.background_errors = errors
        subject.background_errors |= {type(error).__qualname__: error for error in errors}

    def _start(self, body: Callable[[], Any]) -> None:
        if self._loop and self._subject.are_tasks:
            self._tasks.append(self._loop.start_client(self._guard(body)))
        else:
            self.scheduler.spawn(lambda: _run_coroutine(body()), is_background=False)

    async def _guard(self, body: Callable[[], Any]) -> None:
        """Run the body of a task. An exception ends the run, and is raised in the test."""
        try:
            await body()
        except GeneratorExit:
            raise
        except BaseException as error:
            self.scheduler.fail(error)

    def _run_until(self, is_done: Callable[[], bool]) -> None:
        if self._loop:
            self._loop.run_until(is_done)
        else:
            self.scheduler.main.wait(is_done)

    def _create_client(self, number: int) -> Client:
        current_actor.set(client_actor(number))
        subject = self._subject
        return Client(
            self.instance,
            self._copies,
            loop=self._loop,
            loop_members=None if subject.are_tasks else subject.loop_members,
            enters_contexts=subject.enters_contexts,
            keeps_results=any(map(takes_result, self._program[number])),
        )

    async def _make_call(
        self,
        client: Client,
        number: int,
        index: int,
        call: MethodCall,
        *,
        exits_at_once: bool = False,
        delays: tuple[Reading, ...] = (),
    ) -> None:
        """Make the call at `index` in the program of client `number`, and record it.

        If the run ends during the call, the record stays without a completion.
        """
        clock = self.scheduler.clock
        if self.scheduler.is_over:
            raise Abandoned
        record = CallRecord(number, index, call, next(self._events), clock.now, exits_at_once=exits_at_once)
        self.operations.append(record)
        self._mark(record, "begins")
        self.scheduler.note_progress()
        # The seed depends only on the client and the call, so the call gets the same random values in every
        # order of the calls.
        salt = self.perturbation.salts.get((number, index), "")
        current_inputs.set(inputs := CallInputs(f"{number} {index} {call[0]}{salt}", delays))
        record.readings, record.delays = inputs.readings, delays
        if task := asyncio.current_task() if self._subject.are_tasks else None:
            self._calling_tasks[number] = task
        error: BaseException | None = None
        try:
            outcome = await client.call(index, call, exits_at_once=exits_at_once)
        except (Exception, SystemExit, asyncio.CancelledError) as raised:
            error = raised
        inputs.has_ended, record.draws = True, inputs.draws
        self._calling_tasks.pop(number, None)
        if self.scheduler.is_over:
            raise Abandoned
        cancellations = self._cancellations.pop(number, 0)
        if task:
            for _ in range(cancellations):
                task.uncancel()
        if error is None:
            record.result, record.outcome, record.outcome_text = outcome
            self._subject.uncompared |= client.uncompared
            self._subject.ids |= client.ids
            if variations := self._subject.variations:
                record.outcome = run_traced(None, mask, call[0], record.outcome, variations)
        elif cancellations and isinstance(error, asyncio.CancelledError | TimeoutError):
            record.was_cancelled, record.outcome_text = True, "was cancelled"
        else:
            record.error = error
            record.outcome = type(error).__qualname__
            record.outcome_text = f"raised {error!r}"
        record.completed, record.end_time = next(self._events), clock.now
        record.choice_count = len(self.scheduler.choices.option_counts)
        self.scheduler.note_progress()
        self._mark(record, record.outcome_text)

    def _mark(self, record: CallRecord, text: str) -> None:
        if self.scheduler.lines is not None:
            mark = f"{format_call(record.call)} {text}"
            self.scheduler.lines.append(ExecutedLine(client_actor(record.client), "", 0, mark=mark))

    def _cancel(self, number: int) -> None:
        task = self._calling_tasks[number]
        if self.scheduler.lines is not None:
            frames = [frame for frame in iter_task_frames(task) if self._subject.scope.get_points(frame)]
            if frames:
                file, line = frames[-1].f_code.co_filename, frames[-1].f_lineno
                self.scheduler.lines.append(
                    ExecutedLine(client_actor(number), file, line, is_cancellation=True)
                )
        self._cancellations[number] += task.cancel()


def _run_coroutine(coroutine: Any) -> None:
    next(coroutine.__await__(), None)
