"""Runs the blocking code of systems and workloads in simulated time, one task at a time.

For a client that reads from a socket:

    1. `start` schedules the task, and it runs until `recv` finds no data and calls `wait`.
    2. The event queue goes on, and simulated time passes.
    3. The reply arrives, and the socket calls `wake`. The task runs until it waits again, or ends.
"""

from collections.abc import Callable
from dataclasses import dataclass

from dscheck.common.option_names import current_formatter, use_formatter
from dscheck.recording.runtime import Runtime, get_runtime, use_runtime
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.coroutines import Coroutine
from dscheck.simulation.servers.refusals import Refusals


@dataclass(slots=True, eq=False)
class Task:
    client: str
    """The client, such as c1, that counts as the sender of what the task writes to a socket."""
    coroutine: Coroutine
    on_resume: Callable[[], None] | None
    """Called whenever the task is about to run, for example to set the shared recorder's client."""
    wake_count: int = 0
    """How often it has been woken. A timeout that was set at a lower count is obsolete."""
    is_done: bool = False


class Tasks:
    """Call `close` at the end. An exception in a task comes out of the event queue."""

    def __init__(self, events: EventQueue, runtime: Runtime, refusals: Refusals) -> None:
        self._events, self._runtime, self.refusals = events, runtime, refusals
        self._unfinished: list[Task] = []
        self._idle: list[Coroutine] = []
        """The coroutines of ended tasks, for reuse, since a new thread is expensive."""
        self._current: Task | None = None

    @property
    def current(self) -> Task:
        """The running task. A call from any other thread is refused, since its timing would not repeat.

        A thread that the user's code has started is recognised by not having the simulated runtime.
        """
        if self._current is None or get_runtime() is not self._runtime:
            self.refusals.refuse("uses a connection in a thread of its own", is_bypass=True)
        return self._current

    def start(
        self, client: str, function: Callable[[], None], on_resume: Callable[[], None] | None = None
    ) -> Task:
        """Start a task as the next event."""
        formatter = current_formatter()  # how errors spell options; a new thread would not inherit it

        def run() -> None:
            with use_runtime(self._runtime), use_formatter(formatter):
                function()

        task = Task(client, self._idle.pop() if self._idle else Coroutine(), on_resume)
        self._unfinished.append(task)
        self._events.schedule(self._events.now, self._switch, task, run)
        return task

    def wait(self, timeout: int | None) -> None:
        """Suspend the current task until `wake`, but at most for `timeout` simulated nanoseconds."""
        task = self.current
        if timeout is not None:
            self._events.schedule(self._events.now + timeout, self._time_out, task, task.wake_count)
        task.coroutine.suspend(True)  # `_switch` gets this value, and None if the task has ended

    def wake(self, task: Task) -> None:
        """Run a waiting task until it waits again."""
        task.wake_count += 1
        self._switch(task, None)

    def close(self) -> None:
        """End the unfinished tasks, the newest first. Each unwinds its stack, so its clean-up code runs."""
        while self._idle:
            self._idle.pop().close()
        while self._unfinished:
            task = self._current = self._unfinished.pop()
            if task.on_resume:
                task.on_resume()
            task.coroutine.close()

    def _time_out(self, task: Task, wake_count: int) -> None:
        if task.wake_count == wake_count:
            self.wake(task)

    def _switch(self, task: Task, function: Callable[[], None] | None) -> None:
        """Start a task with its function, or with None resume it, and return when it waits or ends."""
        self._current = task
        if task.on_resume:
            task.on_resume()
        is_waiting = task.coroutine.start(function) if function else task.coroutine.resume(None)
        self._current = None
        if not is_waiting:
            task.is_done = True
            self._unfinished.remove(task)
            self._idle.append(task.coroutine)
        if self.refusals.has_bypass:  # the task may have caught the error, and try again for a long time
            self.refusals.raise_first()
