"""A deterministic thread scheduler: one thread runs at a time, and a schedule decides when to switch.

The threads are real, but each waits at its own gate, a lock, until it is chosen. Before each scheduling point
of the running one, this happens:

    ScheduledThread.trace_call     sees the instruction, and calls `step`
    ThreadScheduler.schedule_next  lists the runnable threads, say [client 1, client 2]
    Choices.pick                   returns the schedule's option, say 1
    ThreadScheduler._switch        releases the gate of client 2, and blocks client 1 at its own

A thread that would block, on a patched lock or in `sleep`, calls `ScheduledThread.wait` instead. Time is
virtual: when a sleeping thread is chosen, the clock jumps to the end of its sleep. If no thread can run and
no timer is set, the run is over, and each remaining thread is unwound by the exception `Abandoned`.
"""

import inspect
import queue
import sys
from _thread import allocate_lock
from asyncio import AbstractEventLoop
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures.thread import _worker
from contextlib import contextmanager
from contextvars import Context
from functools import partial
from math import inf
from threading import get_ident
from traceback import walk_stack
from types import FrameType
from typing import Any, Final, NoReturn

from dscheck.common.errors import ControlFlow
from dscheck.testing.scheduling.actors import EVENT, SLEEPER, Actor, Role, current_actor
from dscheck.testing.scheduling.budget import RunTooLong, convert_steps
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.gated_threads import GatedThread
from dscheck.testing.scheduling.gil import SwitchLog
from dscheck.testing.scheduling.long_calls import (
    LONG_CALL_STEPS,
    SLICE_LINES,
    DescribeState,
    LongCall,
)
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.scheduling_points import ATOMIC_FUNCTIONS, TraceScope
from dscheck.testing.scheduling.stack_frames import find_location, get_package
from dscheck.testing.scheduling.virtual_time import VirtualClock

_UNWIND_SECONDS: Final = 1.0
"""The real time for which the test waits for a thread of a run that is over."""
_MAX_ABANDONMENTS: Final = 10
"""A thread that catches `Abandoned` this often is in a loop with a bare `except`."""
_LINES_PER_CALL: Final = 8
"""In a long call, entering a function costs as much as this many lines."""
_SPIN_SECONDS: Final = 0.001
"""A round of a spin loop counts as a sleep of this length."""
_TIME_SLICE_STEPS: Final = 1_000
"""After this many consecutive steps, other threads get priority, so that spin loops can finish."""
_QUEUE_READS: Final = (queue.Queue.get.__code__, queue._PySimpleQueue.get.__code__)  # type: ignore[attr-defined]
"""The functions in which a worker takes its next job. A sequential run may switch threads there too."""

Action = Callable[[], object]


class Abandoned(ControlFlow):
    """Unwinds a thread whose run is over."""


def never() -> bool:
    return False


class ThreadScheduler:
    """Runs threads one at a time: the test's thread, the clients, and those that the object starts.

    Args:
        describe_state: Lets long calls recognise a loop that spins.
        limit: The nominal seconds after which the run is stopped.
    """

    create_loop: Callable[[], AbstractEventLoop] | None = None
    """If set, it creates the event loops that the code under test asks for."""

    def __init__(
        self, scope: TraceScope, clock: VirtualClock, describe_state: DescribeState, limit: float
    ) -> None:
        self.scope, self.clock, self.describe_state, self._limit = scope, clock, describe_state, limit
        self.steps = 0
        self.counted_lines = 0
        self.choices = Choices()
        self.lines: list[ExecutedLine] | None = None
        self.is_sequential = False
        """Whether this is a sequential run, in which threads switch only where they wait."""
        self.is_over = False
        """Once this is set, a thread is abandoned at its next wait."""
        self.failure: BaseException | None = None
        self.main = ScheduledThread(self, None)
        self.threads = [self.main]
        """The clients, then the test's thread, then the background threads."""
        self.background_count = 0
        self.background_errors: list[BaseException] = []
        self.resources: dict[object, Any] = {}
        """For each executor that was created before the run, the substitute whose threads are scheduled."""
        self.shared_draws = 0
        """How often code outside of the calls has used the shared generator of `random`."""
        self.shares_generator = False
        """Whether calls draw from the shared generator of `random`, because one of them has seeded it."""
        self.may_time_out_early = False
        """Whether the schedule may let a client's timeout expire while others can run."""
        self.had_timeout = False
        """Whether a thread or task has set a timeout, which on a slow machine might expire at any moment."""
        self.early_seconds = 0.0
        """The virtual time that has passed although some code could run, or by fast-forwarding."""
        self.on_timeout: Callable[[Actor, bool], None] = lambda actor, is_early: None
        """Called with a client when its timeout expires, and with whether others could run."""
        self.parked_actors: set[Actor] = set()
        """The parked clients, which must neither run nor time out."""
        self.current = self.main
        self._is_paused = False
        self._is_unwinding = False
        """Whether `activate` is ending the remaining threads."""
        self._consecutive_steps = 0

    @contextmanager
    def activate(self) -> Iterator[None]:
        """Schedule the calling thread during the block. Then end the other threads, and raise any failure."""
        ScheduledThread.running[self.main.ident] = self.main
        try:
            yield
        except Abandoned:
            pass
        finally:
            self.is_over = self._is_unwinding = True
            # The current thread goes last, because it may need the others' locks. It is not waiting at its
            # gate, so that is not released.
            last = self.current
            for thread in sorted(self.threads, key=lambda thread: thread is last):
                if thread is not self.main and not thread.has_ended:
                    self.current = thread
                    if thread is not last:
                        thread.gate.release()
                    thread.end_lock.acquire(timeout=_UNWIND_SECONDS)
            del ScheduledThread.running[self.main.ident]
        if self.failure:
            raise self.failure from self.failure.__cause__  # hides the Abandoned that ended the block

    def spawn(self, body: Action, *, is_background: bool) -> ScheduledThread:
        if self.is_over:
            raise Abandoned
        thread = ScheduledThread(self, body, is_background=is_background)
        self.threads.insert(len(self.threads) if is_background else self.threads.index(self.main), thread)
        self.background_count += is_background
        self._end_long_calls()  # lines regain their scheduling points, since the new thread may interleave
        return thread

    def note_progress(self) -> None:
        self.clock.note_progress()
        self._end_long_calls()

    def _end_long_calls(self) -> None:
        for thread in self.threads:
            thread.recent_steps, thread.long_call = 0, None

    def run_code(self, thread: ScheduledThread, function: Action) -> object:
        """Call code under test in the calling thread, with scheduling points."""
        return run_traced(thread.trace_call, function)

    def fail(self, error: BaseException) -> None:
        """End the run with an exception, which the test's thread raises."""
        if not self.is_over and not isinstance(error, Abandoned):
            self.failure, self.is_over = error, True

    def step(self, thread: ScheduledThread) -> None:
        self.steps += 1
        self._consecutive_steps += 1
        if not self.steps % _TIME_SLICE_STEPS:
            self._require_time(thread)
        if self._consecutive_steps > _TIME_SLICE_STEPS or not self.is_sequential:
            self.schedule_next(thread)

    def end_slice(self, thread: ScheduledThread) -> None:
        self.counted_lines += SLICE_LINES
        self._require_time(thread)
        if thread.is_preemptible:
            self._consecutive_steps = _TIME_SLICE_STEPS + 1
            self.schedule_next(thread)

    def _require_time(self, thread: ScheduledThread) -> None:
        if (seconds := convert_steps(self.steps, self.counted_lines)) > self._limit:
            self.fail(RunTooLong(find_location(sys._getframe()), seconds))
        if self.is_over and (self._consecutive_steps > _TIME_SLICE_STEPS or not thread.is_preemptible):
            thread.abandon()

    def wait(
        self, thread: ScheduledThread, is_ready: Callable[[], bool], wake_time: float, *, is_sleep: bool
    ) -> None:
        thread.is_ready, thread.wake_time, thread.is_asleep = is_ready, wake_time, is_sleep
        if not is_sleep and self.clock.now < wake_time < inf:
            self.had_timeout = True
        try:
            self.schedule_next(thread)
        finally:
            thread.is_ready, thread.wake_time = None, inf
        if self.is_over:
            thread.abandon()

    def finish(self, thread: ScheduledThread) -> None:
        thread.has_ended = True
        if not self.is_over:
            self.schedule_next(thread)
        elif thread is self.current and not self._is_unwinding:
            self._switch(thread, self.main)
        thread.end_lock.release()

    def pause(self, until: float, list_more: Callable[[float], Sequence[Action]]) -> None:
        """Between two calls of a sequential run, let background work advance as far as the schedule says.

        Args:
            until: The virtual time at the end of the pause.
            list_more: Returns the steps that the event loop can take up to a time.
        """
        self._is_paused = True
        while not self.is_over and not self.clock.is_exhausted:
            threads = [
                thread
                for thread in self._list_runnable(self.main)
                if thread.is_background and _is_due(thread, until)
            ]
            actions: list[Action] = [
                *list_more(until),
                *(partial(self._switch, self.main, thread) for thread in threads),
            ]
            # One more option, the last, ends the pause.
            if not actions or (picked := self.choices.pick(len(actions) + 1)) == len(actions):
                break
            actions[picked]()
        self._is_paused = False
        self.clock.now = until

    def schedule_next(self, thread: ScheduledThread) -> None:
        """Choose the next thread and switch to it. Returns when `thread`, the caller, is scheduled again."""
        if self.is_over:
            return
        runnable = self._list_runnable(thread)
        # During a pause, control returns to the loop in `pause`, which makes the next choice.
        if self._is_paused and self.main.is_ready is None:
            runnable = [self.main]
        if not runnable or self.clock.is_exhausted:
            self.is_over, runnable = True, [self.main]
        self._switch(thread, self._choose(thread, runnable) if len(runnable) > 1 else runnable[0])

    def _choose(self, current: ScheduledThread, runnable: Sequence[ScheduledThread]) -> ScheduledThread:
        self.choices.current = current.actor
        return runnable[self.choices.pick(len(runnable), list(map(_identify_option, runnable)))]

    def _switch(self, thread: ScheduledThread, chosen: ScheduledThread) -> None:
        """Run `chosen` in place of `thread`, the caller. If `chosen` waits for a timer, that expires."""
        if chosen.is_ready and not self.is_over and not chosen.is_ready():
            # A timer that interrupts a long computation does not count towards exhausting the clock.
            is_busy = thread.is_ready is None and self._consecutive_steps > _TIME_SLICE_STEPS
            is_early = any(map(_can_continue, self.threads))
            self.advance_clock(chosen.wake_time, is_early=is_early, is_idle=not is_busy)
        if chosen is thread:
            if thread.is_ready:
                self._consecutive_steps = 0
            return
        # A switch at the end of a time slice is not tied to its instruction.
        thread.switches.was_preempted = (
            thread.is_ready is None and self._consecutive_steps <= _TIME_SLICE_STEPS
        )
        self._consecutive_steps = 0
        self.current = chosen
        chosen.gate.release()
        if thread is self.main:
            self._watch_others()
        elif not thread.has_ended:
            thread.gate.acquire()
        # The thread continues in the middle of a line, so the log shows that line again.
        if self.lines is not None and thread.current_line and not thread.has_ended and not self.is_over:
            self.lines.append(thread.current_line)

    def advance_clock(self, wake_time: float, *, is_early: bool, is_idle: bool = True) -> None:
        """Let a timer expire. It `is_early` if some code could run instead."""
        start = self.clock.now
        self.clock.advance(wake_time, is_idle=is_idle)
        self.early_seconds += self.clock.now - (start if is_early else max(start, wake_time))

    def _watch_others(self) -> None:
        """Block the test's thread until its turn, or until the watchdog sets `failure`."""
        while not self.main.gate.acquire(timeout=_UNWIND_SECONDS) and not self.failure:
            pass

    def _list_runnable(self, current: ScheduledThread) -> list[ScheduledThread]:
        """Return the threads that may run next: round robin from `current`, then the earliest sleepers.

        A sleeper may wake while other threads are runnable, which models those being slow. Here a timeout
        expires only if no thread is runnable. `ScheduledThread.wait` offers the earlier expiries.
        """
        is_spinning = self._consecutive_steps > _TIME_SLICE_STEPS and current.is_ready is None
        if is_spinning:  # it goes last, so that the others can make progress
            first = self.threads.index(current) + 1
        else:
            first = 0 if self.is_sequential else self.threads.index(current)
        runnable: list[ScheduledThread] = []
        timed: list[ScheduledThread] = []
        for thread in self.threads[first:] + self.threads[:first]:
            if thread.has_ended or (thread.actor in self.parked_actors and thread is not self.main):
                continue
            if thread.is_ready is None or thread.is_ready():
                runnable.append(thread)
            elif thread.wake_time < inf:
                timed.append(thread)
        if not timed:
            return runnable
        timed.sort(key=lambda thread: (thread.wake_time, thread is current))
        due = max(timed[0].wake_time, self.clock.now)
        sleepers = [thread for thread in timed if thread.is_asleep and thread.wake_time <= due]
        # If nothing can run, or during a pause, time passes. So the first timer may expire, even a timeout.
        if not runnable or self._is_paused:
            return [*runnable, timed[0], *(thread for thread in sleepers if thread is not timed[0])]
        # The only runnable thread may be waiting for a sleeper, so the default is to wake that.
        if is_spinning and runnable == [current]:
            return sleepers + runnable
        return runnable if self.is_sequential else runnable + sleepers


def _can_continue(thread: ScheduledThread) -> bool:
    return not thread.has_ended and (thread.is_ready is None or thread.is_ready())


def _identify_option(thread: ScheduledThread) -> Actor:
    if thread.is_ready is None or thread.is_ready():
        return thread.actor
    return SLEEPER if thread.is_asleep else EVENT


def _is_due(thread: ScheduledThread, time: float) -> bool:
    return thread.is_ready is None or thread.wake_time <= time or thread.is_ready()


class ScheduledThread:
    """A thread that runs `body`, or the calling thread if that is None."""

    running: Final[dict[int, ScheduledThread]] = {}

    def __init__(
        self, scheduler: ThreadScheduler, body: Action | None, *, is_background: bool = False
    ) -> None:
        self.scheduler = scheduler
        self.is_background = is_background
        self.actor = Actor(Role.THREAD, scheduler.background_count) if is_background else current_actor.get()
        self.is_ready: Callable[[], bool] | None = None
        """The condition that it is blocked on, if any."""
        self.wake_time = inf
        """The virtual time at which its sleep or timeout ends."""
        self.is_asleep = False
        """Whether `wake_time` ends a sleep, and not a timeout."""
        self.has_ended = False
        self.end_lock = allocate_lock()
        """Held until the thread has ended."""
        self.end_lock.acquire()
        self.recent_steps = 0
        """The number of its scheduling points since a call began or ended."""
        self.long_call: LongCall | None = None
        """Set once `recent_steps` has reached `LONG_CALL_STEPS`. The call is then traced by lines, which is
        cheaper."""
        self._repeated_lines: defaultdict[int, dict[int, LongCall]] = defaultdict(dict)
        """By the id of a function's code and a line's offset, the long call in which the line has run so
        often that it has no more scheduling points."""
        self._abandonments = 0
        self.current_line: ExecutedLine | None = None
        """Set only while lines are being logged."""
        self.switches = SwitchLog()
        self._resumed_line: ExecutedLine | None = None
        """The latest line that was logged because a coroutine resumed in it."""
        self.is_preemptible = True
        """False while it is traced only to log its lines."""
        self._is_in_atomic_call = False
        """Whether it is inside one of the `ATOMIC_FUNCTIONS`, where nothing is traced."""
        if body is None:
            self.ident, self.gate = get_ident(), allocate_lock()
            self.gate.acquire()
            return
        with leave_scheduler():  # starting a real thread waits for an event
            thread = GatedThread.acquire(partial(self._run, body))
        self.ident, self.gate = thread.ident or 0, thread.gate

    def _run(self, body: Action) -> None:
        self.running[self.ident] = self
        try:
            if self.is_background or not self.scheduler.is_over:
                Context().run(body)
        except BaseException as error:
            self.scheduler.fail(error)
        finally:
            del self.running[self.ident]
            self.scheduler.finish(self)

    def wait(
        self, is_ready: Callable[[], bool], seconds: float | None = None, *, is_sleep: bool = False
    ) -> bool:
        """Yield to other threads until `is_ready()` or for `seconds`, and return whether it became ready.

        The seconds are a timeout unless `is_sleep`. A client's timeout may also expire early, that is, while
        other threads can run, or just before the thread is woken.
        """
        wake_time = inf if seconds is None else self.scheduler.clock.now + max(seconds, 0.0)
        is_timeout = wake_time < inf and not is_sleep and not self.is_background
        if is_timeout and not is_ready() and self._expires_early(wake_time):
            return False
        self.scheduler.wait(self, is_ready, wake_time, is_sleep=is_sleep)
        if is_ready():
            # The timeout may have expired just before the condition became true.
            return not (is_timeout and self._expires_early(wake_time))
        if is_timeout:
            self.scheduler.on_timeout(self.actor, False)
        return False

    def _expires_early(self, wake_time: float) -> bool:
        """Let the schedule choose whether the other threads are so slow that a timeout expires."""
        scheduler = self.scheduler
        if not scheduler.may_time_out_early or not scheduler.choices.pick(2, [self.actor, EVENT]):
            return False
        scheduler.clock.advance(wake_time)
        scheduler.on_timeout(self.actor, True)
        return True

    def abandon(self) -> NoReturn:
        self._abandonments += 1
        if self._abandonments > _MAX_ABANDONMENTS:
            # The code under test keeps catching the exception, so it is raised again in each handler.
            for frame, _ in walk_stack(sys._getframe()):
                if frame.f_trace and self.scheduler.scope.get_points(frame):
                    frame.f_trace, frame.f_trace_lines = _abandon_in_handler, True
        raise Abandoned

    def trace_call(self, frame: FrameType, event: str, argument: Any) -> Callable[..., Any] | None:
        del event, argument
        scheduler, code = self.scheduler, frame.f_code
        if scheduler.lines is not None:
            self.switches.note_call(scheduler.lines)
        if self._is_in_atomic_call:
            return None
        points = scheduler.scope.get_points(frame)
        if points is None:
            if scheduler.is_sequential and self.is_background and _takes_next_job(frame):
                scheduler.schedule_next(self)
            if code.co_qualname in ATOMIC_FUNCTIONS:
                self._is_in_atomic_call = True
                return self._trace_atomic_call
            if self.is_preemptible and (caller := frame.f_back) and caller.f_trace:
                scheduler.scope.untraced_packages.add(get_package(frame))
            return None
        # `trace_step` runs for every instruction, so what it needs is put in local variables.
        outline = points.outline
        steps, reads, writes = points.unconditional, points.reads, outline.writes
        written, lines = scheduler.scope.written_names, scheduler.lines
        on_instruction = scheduler.choices.on_instruction
        repeated = self._repeated_lines[id(code)]
        # A function's first call may lack opcode events; see `TraceScope.written_names`.
        written.add(points.location)
        if lines is not None and not scheduler.is_over:
            self._log_if_resumed(frame, lines)

        def trace_step(frame: FrameType, event: str, _: Any) -> Any:
            if event == "opcode":
                offset = frame.f_lasti
                if is_point := offset in steps or reads.get(offset) in written:
                    self.recent_steps += 1
                    if self.recent_steps == LONG_CALL_STEPS:
                        self._begin_long_call(frame)
                    if self.is_preemptible:
                        if offset in writes:
                            written.add(writes[offset])
                        scheduler.step(self)
                if on_instruction:
                    on_instruction(frame, points)
                if lines and not scheduler.is_over:  # the unwinding is no part of the run
                    lines[-1] = lines[-1].add_access(frame, outline)
                    if self.long_call is None:
                        self.switches.note_instruction(frame, outline, lines, is_point=is_point)
            elif event == "line":  # these events are on only in a long call, or to log lines
                call = self.long_call
                # The fast path is for a line that has lost its scheduling points.
                if (
                    call
                    and call.free_lines
                    and repeated.get(frame.f_lasti) is call
                    and not frame.f_trace_opcodes
                ):
                    call.free_lines -= 1
                elif call and not self._pass_line(call, frame, outline.loop_heads):
                    repeated[frame.f_lasti], frame.f_trace_opcodes = call, False
                else:
                    frame.f_trace_opcodes = True
                    if lines is not None and not scheduler.is_over:
                        self._log_line(frame, lines)
            elif lines:
                self.switches.note_exit()
            return trace_step

        frame.f_trace = trace_step  # since Python 3.13, opcode events start only in a frame that has one
        is_long = self.long_call is not None
        frame.f_trace_opcodes, frame.f_trace_lines = not is_long, is_long or lines is not None
        if is_long:
            scheduler.counted_lines += _LINES_PER_CALL
        return trace_step

    def _begin_long_call(self, frame: FrameType) -> None:
        self.long_call = LongCall(self.scheduler.describe_state)
        for outer, _ in walk_stack(frame):
            outer.f_trace_lines = True

    def _pass_line(self, call: LongCall, frame: FrameType, loop_heads: set[int]) -> bool:
        has_points = call.count_line(frame)
        if call.is_slice_over:
            self.scheduler.end_slice(self)
        if call.samples and self.is_preemptible and call.is_spinning(frame, loop_heads):
            self.wait(never, _SPIN_SECONDS, is_sleep=True)
        return has_points

    def _trace_atomic_call(self, frame: FrameType, event: str, _: Any) -> Any:
        self._is_in_atomic_call = event != "return"
        return self._trace_atomic_call

    def _log_if_resumed(self, frame: FrameType, lines: list[ExecutedLine]) -> None:
        """Log the line in the middle of which a coroutine resumes, since that gives no line event."""
        code = frame.f_code
        if code.co_flags & inspect.CO_COROUTINE and frame.f_lineno > code.co_firstlineno:
            if lines and lines[-1] is self._resumed_line:
                lines.pop()  # in a chain of awaits, keep only the innermost
            self._resumed_line = self._log_line(frame, lines)

    def _log_line(self, frame: FrameType, lines: list[ExecutedLine]) -> ExecutedLine:
        line = ExecutedLine(current_actor.get(), frame.f_code.co_filename, frame.f_lineno or 0)
        self.current_line = line
        lines.append(line)
        return line


@contextmanager
def leave_scheduler() -> Iterator[None]:
    """Give the calling thread real locks, threads and clocks during the block."""
    thread = ScheduledThread.running.pop(get_ident(), None)
    try:
        yield
    finally:
        if thread:
            ScheduledThread.running[thread.ident] = thread


def _takes_next_job(frame: FrameType) -> bool:
    # An executor's worker first calls `get_nowait`, and `get` only if that has found nothing.
    # A switch before both would multiply the sequential runs, and give no other result.
    caller = frame.f_back and frame.f_back.f_code
    is_retry = caller is _worker.__code__
    return frame.f_code in _QUEUE_READS and not is_retry


def _abandon_in_handler(frame: FrameType, event: str, _: Any) -> Any:
    if event == "line":
        raise Abandoned
    return frame.f_trace


def run_traced(trace: Callable[..., Any] | None, function: Callable[..., Any], *args: Any) -> Any:
    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        return function(*args)
    finally:
        sys.settrace(previous)
