"""A deterministic asyncio event loop with virtual time, whose nondeterminism a schedule decides.

    async def next(self):
        count = self.count
        await asyncio.sleep(0)    # stands for I/O
        self.count = count + 1

Tasks switch only at an `await`, and asyncio runs ready callbacks first in, first out. Correct code may rely
on that order, so this loop keeps it. The schedule decides only what the outside world would:

* when each client starts;
* when a `sleep(0)` ends, because test doubles use it in place of I/O, which may take any time;
* whether a timer expires while callbacks are ready;
* whether a waiting client is cancelled.

The loop itself runs in a thread of the thread scheduler, so that it can be interleaved with the threads of
executors.

A timeout usually expires only when nothing else can run, because replays could not reproduce its result
otherwise. Tasks spin if many callbacks run while no call begins or ends; time then passes as if timers had
expired.

A timeout also expires once it is due, as after a callback that has blocked. Like asyncio, the loop works in
*iterations*: each appends the due timers to the ready callbacks, and runs those that are ready by then. Time
that has passed only because the schedule ended a sleep early makes no timeout due, or a generous timeout
would expire in any program that also has a long sleep.
"""

import asyncio
from bisect import insort
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from math import inf
from threading import get_ident
from typing import Any, Final

from dscheck.testing.scheduling.actors import EVENT, FACTORY, SLEEPER, Actor, Role, current_actor
from dscheck.testing.scheduling.threads import (
    Abandoned,
    Action,
    ScheduledThread,
    ThreadScheduler,
    never,
    run_traced,
)
from dscheck.testing.scheduling.virtual_time import MONOTONIC_ORIGIN

_STEPS_PER_TIMER: Final = 10
"""Tasks that spin are limited like timers, with this many callbacks counting as one timer."""
_MAX_CLEANUP_STEPS: Final = 200
_TIMEOUT_WORDS: Final = ("timeout", "cancel", "release_waiter")
"""A timer counts as a timeout if the name of its callback contains one of these.

Nothing else shows that before the callback has run. Outside of asyncio it is a guess, which is reported.
"""
_CLOCK_RESOLUTION: Final = 1e-7
"""Times that differ by less are equal. Adding `MONOTONIC_ORIGIN` rounds them."""
_awaits_idleness: Final = ContextVar("awaits_idleness", default=False)
"""Set in the task of `wait_until_idle`, whose timer is never due."""


class ScheduledLoop(asyncio.BaseEventLoop):
    """The event loop of one run. It has no I/O."""

    _ready: deque[asyncio.Handle]

    def __init__(self, scheduler: ThreadScheduler) -> None:
        super().__init__()
        self.scheduler = scheduler
        self.list_cancellations: Callable[[], Sequence[Action]] = list
        self.on_foreign_thread: Action = lambda: None
        """Called when another thread uses the loop in a way that is not thread-safe."""
        self.is_discovering = False
        """Whether to trace callbacks only to find the packages that they use, and patch their locks."""
        self.has_background_work = False
        """Whether the object has used the loop outside of a call."""
        self.tasks: list[asyncio.Task[Any]] = []
        self.parked_tasks: list[asyncio.Task[Any]] = []
        """The tasks of the parked clients, which must not run even if they are woken. The caller sets it."""
        self.assumptions: set[str] = set()
        """For the account, the guesses about which timers are timeouts."""
        self._timers: list[asyncio.TimerHandle] = []
        """Sorted by time, then by creation."""
        self._yielded: set[int] = set()
        """The ids of the ready handles that end a `sleep(0)`. Later handles may overtake these."""
        self._starts: set[int] = set()
        """The ids of the ready handles that start a client, which may run at any time."""
        self._last_actor = FACTORY
        self._iteration: dict[int, asyncio.Handle] = {}
        """By id, the handles that were ready when the current iteration began."""
        self._early_seconds: dict[int, float] = {}
        """By the id of each timer, the scheduler's `early_seconds` when it was set."""
        self._tied: list[asyncio.TimerHandle] = []
        """The timers set for the moment at which the loop last woke. Real ones may be due a little later."""

    def time(self) -> float:
        return MONOTONIC_ORIGIN + self.scheduler.clock.read()

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        self.tasks.append(super().create_task(coro, **options))
        return self.tasks[-1]

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> asyncio.Handle:  # type: ignore[override]
        if self._thread_id not in (None, get_ident()):
            self.on_foreign_thread()
        handle = super().call_soon(callback, *args, context=context)
        task = getattr(callback, "__self__", None)
        # A task resumes by its method `__step`. In the C implementation, the callback for that has no name.
        is_step = isinstance(task, asyncio.Task) and getattr(callback, "__name__", "__step") == "__step"
        if is_step and asyncio._get_running_loop() is self and task is asyncio.current_task():
            # A task that schedules its own next step is in `sleep(0)`.
            self._yielded.add(id(handle))
        return handle

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> asyncio.TimerHandle:  # type: ignore[override]
        timer = asyncio.TimerHandle(when, callback, args, self, context)
        if not _is_from_asyncio(callback):
            self.assumptions.add(_describe_guess(timer))
        insort(self._timers, timer, key=asyncio.TimerHandle.when)
        self._early_seconds[id(timer)] = self.scheduler.early_seconds
        if not _is_sleep(timer) and _get_wake_time(timer) > self.scheduler.clock.now + _CLOCK_RESOLUTION:
            self.scheduler.had_timeout = True
        return timer

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        """Run the function in a scheduled thread, even if the executor has processes."""
        return super().run_in_executor(
            executor if isinstance(executor, ThreadPoolExecutor) else None, func, *args
        )

    def call_exception_handler(self, context: Any) -> None:
        """Log nothing. The exceptions of tasks are collected at the end of the run."""

    def _wake_up(self) -> None:
        """Do nothing: the scheduler sees that a callback is ready."""

    _write_to_self = _wake_up

    def __del__(self) -> None:
        """Do not warn of an unclosed loop: this one holds no resources."""

    @contextmanager
    def activate(self) -> Iterator[None]:
        with replace_running_loop(self):
            self._thread_id: int | None = get_ident()
            try:
                yield
            finally:
                self.scheduler.is_over = True
                try:
                    self._cancel_tasks()
                finally:
                    self._thread_id = None
                    for task in self.tasks:
                        asyncio._unregister_task(task)  # or each later `all_tasks` would scan it again

    def _cancel_tasks(self) -> None:
        """Cancel all tasks, and run the callbacks that follow, so that their `finally` blocks run.

        A task may catch its cancellation, or start another task. So whenever no callback is ready, the
        remaining tasks are cancelled again.
        """
        pending: list[asyncio.Task[Any]] = []
        for _ in range(_MAX_CLEANUP_STEPS):
            if not self._ready:
                known = dict.fromkeys(task for task in (*pending, *self.tasks) if not task.done())
                pending = list(known or asyncio.all_tasks(self))  # that is slow: it scans all loops
                for task in pending:
                    task.cancel()
            if not self._ready:
                return
            if not (handle := self._ready.popleft()).cancelled():
                handle._run()

    def start_client(self, coroutine: Any) -> asyncio.Task[None]:
        task = self.create_task(coroutine)
        self._starts.add(id(self._ready[-1]))
        return task

    def run_at_once(self, action: Action) -> None:
        """Run the callback that `action` schedules, ahead of all others."""
        count = len(self._ready)
        action()
        if len(self._ready) > count:
            self.run_handle(self._ready[-1])

    def run_until(self, is_done: Callable[[], bool]) -> None:
        while not is_done():
            self._run_once(is_done)

    def wait_until_idle(self) -> asyncio.Future[None]:
        """Return a future that completes when all other tasks and threads wait or have ended."""

        async def time_out() -> None:
            _awaits_idleness.set(True)
            await asyncio.wait([self.create_future()], timeout=0)

        return self.create_task(time_out())

    def list_steps(self, until: float) -> list[Action]:
        """Return the steps that the loop can take without passing the virtual time `until`.

        A sequential run calls this between two calls, to let the object's own tasks advance, and takes one of
        the steps or none. So any step is background work. As in `_run_once`, a timer competes with ready
        callbacks only if it is a sleep. Tasks that spin get no more steps, so that the next call can begin.
        """
        steps: list[Action] = [partial(self.run_handle, handle) for handle in self._list_eligible()]
        timer = self._get_next_timer()
        if timer and _get_wake_time(timer) <= until and (not steps or _is_sleep(timer)):
            steps.append(partial(self._expire, timer))
        self.has_background_work |= bool(steps)
        return [] if self._is_spinning() else steps

    def list_wake_ups(self, task: asyncio.Task[Any]) -> list[asyncio.Handle]:
        return [handle for handle in self._ready if get_task(handle) is task]

    def has_ready_handles(self) -> bool:
        return any(not self._is_parked(handle) for handle in self._ready)

    def list_timers(self) -> list[tuple[float, bool]]:
        """Return the virtual time of each timer that may expire, and whether it is a client's timeout."""
        return [(_get_wake_time(timer), _is_client_timeout(timer)) for timer in self._iter_timers()]

    def _is_parked(self, handle: asyncio.Handle) -> bool:
        return bool(self.parked_tasks) and any(get_task(handle) is task for task in self.parked_tasks)

    def _iter_timers(self) -> Iterator[asyncio.TimerHandle]:
        parked = self.scheduler.parked_actors
        for timer in self._timers:
            if not timer.cancelled() and not (get_actor(timer) in parked and _is_client_timeout(timer)):
                yield timer

    def _run_once(self, is_done: Callable[[], bool] = never) -> None:
        """Take one step, or wait for one. `run_forever` calls this too.

        The options come from the first row that applies. Only the earliest timer is considered.

            situation                            options
            no handle is eligible                wait for another thread, or for the timer
            tasks spin                           let time pass
            the timer is a sleep                 run an eligible handle, or end the sleep
            the timer is a client's timeout,     run an eligible handle, or let the timeout expire
              and `may_time_out_early` is set
            otherwise                            run an eligible handle

        Cancellations are further options. A sequential run always takes the first option. Running a handle
        may begin an iteration, which fires the timers that are due.
        """
        scheduler, thread = self.scheduler, ScheduledThread.running[get_ident()]
        has_threads = len(scheduler.threads) > 1
        # Between two callbacks, the scheduler may switch to another thread.
        if has_threads and self._ready:
            scheduler.step(thread)
        if scheduler.is_over or scheduler.clock.is_exhausted:
            raise Abandoned
        handles = self._list_eligible()
        steps: list[Action] = [partial(self.run_handle, handle) for handle in handles]
        actors = list(map(get_actor, handles))
        timer = self._get_next_timer()
        if not steps:
            steps = [partial(self._wait, thread, timer, is_done)]
        elif self._is_spinning():  # tasks that poll with `sleep(0)` must not keep time from passing
            scheduler.clock.was_fast_forwarded = True
            # The tasks get this many more callbacks before time passes again.
            scheduler.clock.idle_steps -= _STEPS_PER_TIMER
            pass_time = partial(scheduler.advance_clock, 0.0, is_early=True)
            steps = [partial(self._expire, timer) if timer else pass_time]
        elif timer and _is_sleep(timer):
            steps.append(partial(self._expire, timer))
            actors.append(SLEEPER)
        elif timer and scheduler.may_time_out_early and _is_client_timeout(timer):
            steps.append(partial(self._expire_early, timer))
        if self._ready or timer or has_threads:
            steps += self.list_cancellations()
        scheduler.choices.current = self._last_actor
        is_choice = len(steps) > 1 and not scheduler.is_sequential
        steps[scheduler.choices.pick(len(steps), actors[: len(steps)]) if is_choice else 0]()

    def _enter_iteration(self, handle: asyncio.Handle) -> None:
        """Begin an iteration, unless the ready handle that runs next belongs to the current one."""
        if id(handle) not in self._iteration:
            self._enqueue_due_timers()
            self._iteration = {id(ready): ready for ready in self._ready}

    def _enqueue_due_timers(self) -> None:
        due = list(filter(self._is_due, self._iter_timers()))
        if all(map(_is_sleep, due)):  # the schedule may end those at any step
            return
        overdue = len(due)
        while overdue and self._is_tied(due[overdue - 1]):
            overdue -= 1
        for timer in due[: overdue + self._pick_tied(len(due) - overdue)]:
            self._timers = [other for other in self._timers if other is not timer]
            self._ready.append(timer)

    def _pick_tied(self, count: int) -> int:
        """Return how many of `count` tied timers fire in this iteration."""
        return self.scheduler.choices.pick(1 + count, [self._last_actor, EVENT]) if count else 0

    def _is_due(self, timer: Any) -> bool:
        wake_time = _get_wake_time(timer)
        if not _is_sleep(timer):
            wake_time += self.scheduler.early_seconds - self._early_seconds[id(timer)]
        has_passed = wake_time <= self.scheduler.clock.now + _CLOCK_RESOLUTION
        return has_passed and not timer._context.get(_awaits_idleness)

    def _is_tied(self, timer: asyncio.TimerHandle) -> bool:
        return self._is_for_now(timer) and any(timer is other for other in self._tied)

    def _is_for_now(self, timer: asyncio.TimerHandle) -> bool:
        return abs(_get_wake_time(timer) - self.scheduler.clock.now) <= _CLOCK_RESOLUTION

    def _is_spinning(self) -> bool:
        return self.scheduler.clock.idle_steps > self.scheduler.clock.timer_limit * _STEPS_PER_TIMER

    def _list_eligible(self) -> list[asyncio.Handle]:
        """Return the ready handles that may run next, and drop the cancelled ones.

        These are the starts of clients, and the first other handle. The end of a `sleep(0)` may be overtaken,
        so the handle after it is eligible too. For example:

            ready, in order   end of a sleep(0)   callback A   callback B   start of a client
            eligible          yes                 yes          no           yes
        """
        eligible, is_first = [], True
        for handle in list(self._ready):
            if handle.cancelled():
                self._ready.remove(handle)
            elif self._is_parked(handle):
                continue
            elif id(handle) in self._starts:
                eligible.append(handle)
            elif is_first:
                eligible.append(handle)
                is_first = id(handle) in self._yielded
        return eligible

    def _get_next_timer(self) -> asyncio.TimerHandle | None:
        while self._timers and self._timers[0].cancelled():
            del self._timers[0]
        return next(self._iter_timers(), None)

    def _wait(
        self, thread: ScheduledThread, timer: asyncio.TimerHandle | None, is_done: Callable[[], bool]
    ) -> None:
        def has_work() -> bool:
            return self.has_ready_handles() or is_done()

        wake_time = _get_wake_time(timer) if timer else inf
        start = self.scheduler.clock.now
        self.scheduler.wait(thread, has_work, wake_time, is_sleep=timer is not None and _is_sleep(timer))
        if self.scheduler.clock.now > start:
            self._tied = list(filter(self._is_for_now, self._timers))
        if timer and not has_work():
            if _is_client_timeout(timer):
                self.scheduler.on_timeout(get_actor(timer), False)
            self._enqueue(timer)

    def _expire_early(self, timer: asyncio.TimerHandle) -> None:
        """Let a client's timeout expire although callbacks are ready."""
        self.scheduler.on_timeout(get_actor(timer), True)
        self._expire(timer)

    def _expire(self, timer: asyncio.TimerHandle) -> None:
        self.scheduler.advance_clock(_get_wake_time(timer), is_early=True)
        self._enqueue(timer)

    def _enqueue(self, timer: asyncio.TimerHandle) -> None:
        """Make the callback of an expired timer ready.

        That of `asyncio.sleep` runs at once instead. It runs none of the object's code, and only makes the
        task's next step ready.
        """
        self._timers = [other for other in self._timers if other is not timer]
        if is_asyncio_sleep(timer) and not timer.cancelled():
            timer._run()
        else:
            self._ready.append(timer)

    def run_handle(self, handle: asyncio.Handle) -> None:
        self._enter_iteration(handle)
        self._ready.remove(handle)
        self._yielded.discard(id(handle))
        self._starts.discard(id(handle))
        self._last_actor = get_actor(handle)
        scheduler, thread = self.scheduler, ScheduledThread.running[get_ident()]
        scheduler.clock.idle_steps += 1
        # Tracing is slow. It is needed if another thread may preempt the callback, if the executed `lines`
        # are logged for a report, or if the schedule observes single instructions.
        if len(scheduler.threads) > 1 or scheduler.lines is not None or scheduler.choices.on_instruction:
            thread.is_preemptible = len(scheduler.threads) > 1
            run_traced(thread.trace_call, handle._run)
            thread.current_line, thread.is_preemptible = None, True
        elif self.is_discovering:
            run_traced(scheduler.scope.discover, handle._run)
        else:
            handle._run()


@contextmanager
def replace_running_loop(loop: asyncio.AbstractEventLoop | None) -> Iterator[None]:
    """Make `loop` this thread's running loop during the block, with no current task.

    Since Python 3.14 the current task belongs to the thread, and no task of any loop can run while it is set.
    """
    outer_loop = asyncio._get_running_loop()
    outer_task = asyncio.current_task() if outer_loop else None
    if outer_loop and outer_task:
        asyncio._leave_task(outer_loop, outer_task)
    asyncio._set_running_loop(loop)
    try:
        yield
    finally:
        asyncio._set_running_loop(outer_loop)
        if outer_loop and outer_task:
            asyncio._enter_task(outer_loop, outer_task)


def create_event_loop(create_real: Callable[[], asyncio.AbstractEventLoop]) -> asyncio.AbstractEventLoop:
    thread = ScheduledThread.running.get(get_ident())
    if thread is None:
        return create_real()
    return create() if (create := thread.scheduler.create_loop) else ScheduledLoop(thread.scheduler)


def get_task(handle: Any) -> object:
    return getattr(handle._callback, "__self__", None)


def get_actor(handle: Any) -> Actor:
    """Return the actor that scheduled a callback."""
    actor: Actor = handle._context.get(current_actor, FACTORY)
    return actor


def _is_client_timeout(timer: Any) -> bool:
    name = getattr(timer._callback, "__name__", "").lower()
    is_timeout = not is_asyncio_sleep(timer) and any(word in name for word in _TIMEOUT_WORDS)
    return is_timeout and get_actor(timer).role is Role.CLIENT


def _is_from_asyncio(callback: Any) -> bool:
    """Return whether a callback is one with which asyncio implements its own sleeps and timeouts."""
    is_private = getattr(callback, "__name__", "").startswith("_")
    return is_private and str(getattr(callback, "__module__", "")).startswith("asyncio.")


def _describe_guess(timer: Any) -> str:
    name = getattr(timer._callback, "__qualname__", type(timer._callback).__name__)
    if _is_client_timeout(timer):
        return f"the timer that calls {name} is a timeout (it is named like one)"
    if _is_sleep(timer):
        return f"the timer that calls {name} may expire at any moment (it is not named like a timeout)"
    return f"the timer that calls {name} expires only when no task can run (a guess from its name)"


def _get_wake_time(timer: asyncio.TimerHandle) -> float:
    return timer.when() - MONOTONIC_ORIGIN


def is_asyncio_sleep(timer: Any) -> bool:
    """Return whether `asyncio.sleep` set this timer. If asyncio renames the callback, none is recognised."""
    return getattr(timer._callback, "__name__", "") == "_set_result_unless_cancelled"


def _is_sleep(timer: Any) -> bool:
    """Return whether a timer is a sleep or periodic work of the object, and so cannot be a timeout.

    A timer counts as periodic work if the factory set it, and its callback is named without `_TIMEOUT_WORDS`.
    """
    if is_asyncio_sleep(timer):
        return True
    name = getattr(timer._callback, "__qualname__", "timeout").lower()
    return get_actor(timer) == FACTORY and not any(word in name for word in _TIMEOUT_WORDS)
