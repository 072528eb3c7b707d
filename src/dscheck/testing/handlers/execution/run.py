"""Runs the body of a test once: under a schedule, or with its handlers in a serial order.

After a hang, the scheduler unwinds the body and the handlers, as it does the clients of the race finder.
"""

import asyncio
import inspect
import random
import sys
import time
from collections.abc import Callable, Hashable, Sequence
from contextlib import ExitStack
from contextvars import copy_context
from dataclasses import dataclass, field
from functools import cache, partial
from threading import get_ident
from traceback import walk_stack, walk_tb
from typing import Any, ClassVar, Final
from unittest import SkipTest

from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.execution.fingerprints import Locks, take_fingerprint
from dscheck.testing.handlers.comparison.effects import Call
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.databases.base import Store, Table
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.databases.steps import Connection, observe_requests
from dscheck.testing.handlers.execution.bypasses import (
    note_older_loops,
    note_other_servers,
    refuse_older_loops,
)
from dscheck.testing.handlers.execution.clock import Pace, ServerClock, ShiftedClock
from dscheck.testing.handlers.execution.fixtures import Fixtures
from dscheck.testing.handlers.execution.frameworks import is_in_django_transaction
from dscheck.testing.handlers.execution.group import Group, add_handlers
from dscheck.testing.handlers.execution.mocks import Mocks
from dscheck.testing.handlers.execution.native_drivers import observe_drivers
from dscheck.testing.handlers.execution.outbox import Outbox
from dscheck.testing.handlers.execution.polling import RETRY_REQUESTS, SERIAL_PATIENCE
from dscheck.testing.handlers.execution.programs import ProgramScheduler
from dscheck.testing.handlers.execution.records import Fault, RunRecord
from dscheck.testing.handlers.execution.relayed import RelayScheduler
from dscheck.testing.handlers.execution.socket_loop import SocketLoop
from dscheck.testing.handlers.execution.socket_reads import schedule_socket_reads
from dscheck.testing.handlers.execution.source_lines import list_frames, locate, locate_line
from dscheck.testing.handlers.options import InterleavingOptions
from dscheck.testing.handlers.programs.program import Program, running_programs
from dscheck.testing.scheduling.actors import Actor, current_actor
from dscheck.testing.scheduling.call_inputs import CallInputs, current_inputs
from dscheck.testing.scheduling.patching import Patcher
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.scheduling_points import TraceScope
from dscheck.testing.scheduling.tasks import ScheduledLoop, replace_running_loop
from dscheck.testing.scheduling.threads import (
    Abandoned,
    ScheduledThread,
    ThreadScheduler,
    leave_scheduler,
)

BODY_LABEL: Final = "the test"
_MAX_NOMINAL_SECONDS: Final = 20.0


@dataclass
class Scenario:
    """What the runs of one test share."""

    name: str
    body: Callable[[], Any]
    options: InterleavingOptions
    stores: Sequence[Store]
    patcher: Patcher
    scope: TraceScope
    fixtures: Fixtures
    async_actors: set[Actor] = field(default_factory=set)
    mocks: Mocks = field(default_factory=Mocks)
    outbox: Outbox = field(default_factory=Outbox)
    clock_shift: float = 0.0
    """Without a database: the seconds by which the wall clock of further runs is ahead."""
    keeps_row_order: bool = False
    """Whether all runs need the saved order of the rows, and not only serial runs and confirmations."""
    longest_streak: int = 0
    """The most requests in a row that a handler has made in a serial order, without polling."""

    def list_unknown_functions(self) -> list[str]:
        return sorted({name for store in self.stores for name in store.footprints.unknown_functions})


class Run:
    """One run.

    Args:
        choices: The schedule. In a serial run, these choose the order of the handlers instead.
        seed: Determines the random values of the handlers.
        probe: If not 0, handlers get other generated ids, and random values that depend on this number.
        pace: That of the wall clock, if there is a database.
        records_segments: Whether to find the footprints of the requests.
        is_confirmation: Whether it repeats a failure, with real waits or with a log of the executed lines.
        really_waits: Whether sleeps take real time even if it is no confirmation.
    """

    current: ClassVar[Run | None] = None

    def __init__(
        self,
        scenario: Scenario,
        choices: Choices,
        *,
        is_serial: bool = False,
        seed: int = 0,
        probe: int = 0,
        pace: Pace = Pace.REAL,
        records_segments: bool = False,
        is_confirmation: bool = False,
        really_waits: bool = False,
    ) -> None:
        self._scenario, self._choices = scenario, choices
        self._is_serial, self._seed, self._probe = is_serial, seed, probe
        self._records_segments = records_segments
        self._needs_row_order = is_serial or is_confirmation or scenario.keeps_row_order
        self._record = RunRecord(Outcome({}, [], [], 0.0, 0.0))
        self._group: Group | None = None
        self._group_count = 0
        self._is_awaited = True
        self._has_body_ended = False
        self._abandoned_place = ""
        """The source line from which the body was unwound, if its thread was waiting there."""
        self._body_task: asyncio.Task[None] | None = None
        self._has_own_clock = not all(store.follows_virtual_time for store in scenario.stores)
        """Whether some database does not notice the time that is skipped."""
        self._scheduler: ThreadScheduler
        self._loop: ScheduledLoop
        if scenario.stores:
            self._schedule_requests(
                pace, really_waits=(is_confirmation or really_waits) and self._has_own_clock
            )
        else:
            self._schedule_instructions(logs_lines=is_confirmation)

    def _schedule_requests(self, pace: Pace, *, really_waits: bool) -> None:
        scenario = self._scenario
        wanted = {Fault.CRASH: scenario.options.crash, Fault.LOST_REPLY: scenario.options.lose_replies}
        faults = [fault for fault, is_wanted in wanted.items() if is_wanted]
        clock = ServerClock(scenario.stores, pace, really_waits=really_waits)
        patience = SERIAL_PATIENCE if self._is_serial else scenario.longest_streak + RETRY_REQUESTS
        scheduler = ProgramScheduler(scenario.scope, clock, self._record, faults, scenario.stores, patience)
        scheduler.create_loop = partial(SocketLoop, scheduler)
        self._scheduler, self._loop = scheduler, SocketLoop.attach_shared(scheduler)

    def _schedule_instructions(self, *, logs_lines: bool) -> None:
        scope, clock = self._scenario.scope, ShiftedClock(self._scenario.clock_shift)

        def describe_state(variables: list[object]) -> Hashable | None:
            state = take_fingerprint(variables, Locks(), scope, is_thorough=True)
            return (state.key, clock.now, clock.idle_timers, clock.idle_steps) if state.is_complete else None

        self._scheduler = ThreadScheduler(scope, clock, describe_state, _MAX_NOMINAL_SECONDS)
        self._loop = ScheduledLoop(self._scheduler)
        self._loop.is_discovering = self._is_serial
        self._record.lines = [] if logs_lines else None

    def execute(self) -> RunRecord:
        random.seed(0)  # for background threads; the body and each handler have a generator of their own
        self._prepare()
        with ExitStack() as stack:
            stack.callback(setattr, Run, "current", None)
            Run.current = self
            for observer in self._scenario.mocks, self._scenario.outbox:
                observer.restore()
                stack.enter_context(observer.observe(self._note_call))
            self._scenario.fixtures.restore()
            for store in self._scenario.stores:
                stack.callback(_restore_data, store)
            if not self._scenario.stores:
                stack.enter_context(self._scenario.scope.module_state.isolate())
            stack.enter_context(observe_requests(self._note_request))
            stack.enter_context(self._scheduler.activate())
            stack.enter_context(self._loop.activate())
            has_stores = bool(self._scenario.stores)
            stack.enter_context(
                note_other_servers(self._record, self._is_in_group, schedules_programs=has_stores)
            )
            stack.enter_context(note_older_loops(self._record))
            if isinstance(self._scheduler, ProgramScheduler):
                stack.enter_context(schedule_socket_reads(self._scheduler))
                if self._is_serial and not self._probe:
                    stack.enter_context(observe_drivers(self._scheduler))
            if self._is_serial:
                stack.enter_context(refuse_older_loops(self._scheduler, self._is_in_group))
            stack.callback(self._complete_record)
            copy_context().run(self._run_body)
        if not self._is_awaited:
            raise DscheckError("the handlers never ran: in an `async def`, write `await concurrently(...)`")
        self._require_supported()
        if isinstance(self._scheduler, RelayScheduler):
            for namespace in self._scheduler.namespaces.values():
                self._scenario.patcher.patch_namespace(namespace)
        return self._record

    def _prepare(self) -> None:
        stores = self._scenario.stores
        if self._needs_row_order:
            with get_relay().lock():
                for store in stores:
                    store.restore_row_order()
        self._record.has_moved_rows = any(store.has_moved_rows for store in stores)
        if stores:
            for program in list(running_programs):
                program.prepare_run()

    def _require_supported(self) -> None:
        record = self._record
        has_failed = record.error or record.waiting or any(one.error for one in record.handlers.values())
        if record.uses_older_loop and has_failed:
            raise DscheckError(
                "no verdict: a task has used a connection or pool of another event loop, as from an async "
                "fixture. The test runs on dscheck's loop, so connect in its body, or let the fixture close "
                "its connections, as with `await engine.dispose()`"
            )
        if record.programs and self._scenario.options.has_faults:
            raise DscheckError(
                "crash= and lose_replies= do not reach other processes: leave them out, or test the program "
                "with `dscheck record --simulate`"
            )

    def note_program_call(self, program: Program, text: str) -> None:
        if not self._is_in_handler():
            return
        if not isinstance(self._scheduler, ProgramScheduler):
            error = DscheckError(f"{program.name} is scheduled at its database: pass that to @interleavings")
            self._scheduler.fail(error)
            raise Abandoned
        self._record.add_remark(self._scheduler.active, text, locate_line(walk_stack(sys._getframe())))

    def wait_for_program(self, program: Program, is_ready: Callable[[], bool]) -> bool:
        """In a handler, let others run until `is_ready()`. Elsewhere, return False at once."""
        if not (self._is_in_handler() and isinstance(self._scheduler, ProgramScheduler)):
            return False
        self._scheduler.wait_for_program(ScheduledThread.running[get_ident()], program, is_ready, None)
        return True

    def _is_in_handler(self) -> bool:
        return self._is_in_group() and get_ident() in ScheduledThread.running

    def _is_in_group(self) -> bool:
        return self._group is not None

    def _note_request(self, connection: Connection) -> None:
        if connection.store not in self._scenario.stores:
            self._scheduler.fail(
                DscheckError(
                    f'the test uses a database("{connection.store.name}") that is not restored between its '
                    "runs: pass that to @interleavings too"
                )
            )
        elif isinstance(self._scheduler, RelayScheduler):
            self._scheduler.users[connection] = self._scheduler.active

    def _note_call(self, describe: Callable[[], Call]) -> None:
        scheduler = self._scheduler
        is_handler = self._is_in_handler() and not scheduler.is_over
        describe = cache(describe)
        if is_handler and isinstance(scheduler, RelayScheduler) and scheduler.segments:
            with leave_scheduler():
                scheduler.segments.add_mock_call(is_harmless=describe().is_harmless)
        if not (is_handler and self._scenario.options.compare):
            return
        actor = scheduler.active if isinstance(scheduler, RelayScheduler) else current_actor.get()
        if (handler := self._record.handlers.get(actor)) and handler.is_crashing:
            return  # a real crash runs no `except` or `finally` block
        with leave_scheduler():
            call = describe()
            self._record.outcome.calls.append(call)
            if not call.is_harmless:
                self._record.add_remark(actor, f"calls {call}", locate_line(walk_stack(sys._getframe())))

    def _run_body(self) -> None:
        current_inputs.set(CallInputs(self._scenario.name))
        self._record.outcome.start = time.time()
        try:
            with replace_running_loop(None):
                result = self._scenario.body()
            if inspect.isawaitable(result):
                self._body_task = asyncio.ensure_future(result, loop=self._loop)
                self._loop.run_until(self._body_task.done)
                self._body_task.result()
        except Abandoned as error:
            self._abandoned_place = locate_line(reversed(list(walk_tb(error.__traceback__))))
            raise
        except BaseException as error:
            if not _is_failure(error):
                raise
            self._record.error = error
        self._has_body_ended = not self._scheduler.is_over

    def run_group(self, functions: Sequence[object], *, return_exceptions: bool) -> Any:
        """Implement `concurrently`."""
        if not functions or not all(callable(one) or inspect.isawaitable(one) for one in functions):
            raise DscheckError("concurrently() takes functions: write concurrently(f, lambda: g(1)), not f()")
        if self._group:
            self._scheduler.fail(
                DscheckError("calls of concurrently() overlap: pass all handlers to one call")
            )
            raise Abandoned
        if self._scenario.stores and is_in_django_transaction():
            raise DscheckError(
                "the test runs inside a transaction, whose data its handlers cannot see: with pytest-django, "
                "use django_db(transaction=True)"
            )
        if isinstance(loop := asyncio._get_running_loop(), ScheduledLoop):
            self._is_awaited = False
            return self._await_group(loop, functions, return_exceptions)
        with replace_running_loop(self._loop):
            group = self._begin_group(self._loop, functions)
            self._loop.run_until(group.ended.done)
            self._loop.run_until(self._loop.wait_until_idle().done)
        return self._end_group(group, return_exceptions)

    async def _await_group(
        self, loop: ScheduledLoop, functions: Sequence[object], return_exceptions: bool
    ) -> list[object]:
        self._is_awaited = True
        group = self._begin_group(loop, functions)
        await group.ended
        await loop.wait_until_idle()
        return self._end_group(group, return_exceptions)

    def _begin_group(self, loop: ScheduledLoop, functions: Sequence[object]) -> Group:
        scenario, scheduler = self._scenario, self._scheduler
        handlers = add_handlers(self._record, functions)
        seed = f"{scenario.name} {self._seed} {self._probe}"
        self._group = Group(handlers, loop, self._record, seed, scenario.async_actors)
        self._group_count += 1
        if self._is_serial:
            self._record.outcome.initial += self._read_data()
        if self._probe:
            for number, store in enumerate(scenario.stores, 1):
                with get_relay().lock():
                    for _ in range(number):  # two stores must not skip the same amounts
                        store.skip_ids()
        if isinstance(scheduler, RelayScheduler):
            scheduler.finish_requests()
            scheduler.begin_group(records_segments=self._records_segments)
        elif self._group_count == 1:
            scenario.scope.module_state.save()  # what the body itself wrote is not undone
        scheduler.lines = self._record.lines
        if self._is_serial:
            rest = list(handlers)
            self._group.start_serially([rest.pop(self._choices.pick(len(rest))) for _ in handlers])
        else:
            scheduler.choices = self._choices
            loop.list_cancellations = self._group.list_cancellations if scenario.options.cancel else list
            self._group.start_concurrently()
        return self._group

    def _end_group(self, group: Group, return_exceptions: bool) -> list[object]:
        scheduler = self._scheduler
        self._group, scheduler.choices, scheduler.lines = None, Choices(), None
        if isinstance(scheduler, RelayScheduler):
            scheduler.end_group()
        self._record.outcome.tables += self._read_data()
        self._record.outcome.end = time.time()
        for error in group.errors:
            # A failed assertion is never a result.
            if not return_exceptions or isinstance(error, AssertionError) or not isinstance(error, Exception):
                raise error
        return [handler.result for handler in group.handlers]

    def _read_data(self) -> list[Table]:
        if not self._scenario.options.compare:
            return []
        tables: list[Table] = []
        for store in self._scenario.stores:
            try:
                with get_relay().lock():
                    get_relay().pump()
                    tables += store.read()
            except Exception as error:  # the body must not catch it
                self._scheduler.fail(error)
                raise Abandoned from None
        return tables

    def _complete_record(self) -> None:
        """Note how the run has ended, before its remaining threads and tasks are unwound."""
        record, scheduler = self._record, self._scheduler
        record.seconds, scheduler.lines = scheduler.clock.now, None
        record.had_timeout = scheduler.had_timeout
        if not isinstance(scheduler.clock, ServerClock):
            record.assumptions, record.had_threads = self._loop.assumptions, len(scheduler.threads) > 1
        elif self._has_own_clock:
            record.skipped_seconds = scheduler.clock.skipped
        if not self._has_body_ended:
            record.error = None
            record.waiting = {
                handler.label: locate(list_frames(handler.thread, handler.task))
                for handler in record.handlers.values()
                if handler.is_running
            } or {BODY_LABEL: locate(list_frames(None, self._body_task)) or self._abandoned_place}
        elif record.error is None:
            unretrieved = [task.exception() for task in self._loop.tasks if task._log_traceback]
            errors = [
                error
                for error in (*scheduler.background_errors, *unretrieved)
                if isinstance(error, Exception)
            ]
            if record.fault in (Fault.CRASH, Fault.LOST_REPLY):
                # A connection error that dscheck has injected may well end a background thread.
                errors = [error for error in errors if isinstance(error, AssertionError)]
            record.error = next(iter(errors), None)


def _restore_data(store: Store) -> None:
    with get_relay().lock():
        store.footprints.is_enabled = store.footprints.has_begun = False
        store.restore()


def _is_failure(error: BaseException) -> bool:
    """Return whether an exception of the body fails its schedule. Others, such as a skip, end the test."""
    pytest = sys.modules.get("pytest")
    if pytest and type(error) is pytest.fail.Exception:
        return True
    is_ordinary = isinstance(error, Exception | SystemExit | asyncio.CancelledError)
    return is_ordinary and not isinstance(error, DscheckError | SkipTest)
