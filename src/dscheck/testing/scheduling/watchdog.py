"""A real thread that notes where the time of a test goes, and interrupts a run that takes too long.

The scheduler gets control only at certain instructions of traced code. A run may never reach one: in a task
that loops without `await`, in the function that creates the object, or in a call into C such as
`socket.recv`.

So this thread samples the running thread's stack every 50 ms. If a run is overdue, it makes `RunTooLong` the
run's failure, and raises `Abandoned` in the running thread to unwind it. For the main thread it does so with
a signal, which also ends a blocking system call.
"""

import ctypes
import signal
import sys
from _thread import allocate_lock, get_ident, start_new_thread
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from time import monotonic, process_time
from types import FrameType
from typing import Final, NoReturn

from dscheck.testing.scheduling.budget import RunTooLong, Work
from dscheck.testing.scheduling.stack_frames import find_location, is_interruptible
from dscheck.testing.scheduling.threads import Abandoned, ScheduledThread, ThreadScheduler

_INTERVAL_SECONDS: Final = 0.05
_IDLE_SHARE: Final = 0.1
"""Code under test is taken to wait if the process gets less than this share of a processor."""
STUCK_TIMEOUT_SECONDS: Final = 10.0
"""Whatever the budget, a run may wait this long in real time."""
_SIGNAL: Final = getattr(signal, "SIGURG", None)
"""Wakes the main thread from a call into C. Its default action is to do nothing."""


@contextmanager
def watch_runs(work: Work) -> Iterator[None]:
    watchdog = _Watchdog(work)
    with ExitStack() as stack:
        with suppress(ValueError):  # only the main thread can handle signals
            if _SIGNAL and signal.getsignal(_SIGNAL) is signal.SIG_DFL:
                stack.callback(signal.signal, _SIGNAL, signal.signal(_SIGNAL, _abandon))
                watchdog.can_signal = True
        start_new_thread(watchdog.run, ())
        stack.callback(watchdog.stop)
        yield


class _Watchdog:
    """Uses the primitives of `_thread`, because those of `threading` are patched during a test."""

    def __init__(self, work: Work) -> None:
        self.can_signal = False
        """Whether `_abandon` handles `_SIGNAL`. The test then runs in the main thread."""
        self._work, self._test_thread = work, get_ident()
        # The locks serve as events, which are set by a release: the request to stop, and the thread's end.
        self._stop_lock, self._end_lock = allocate_lock(), allocate_lock()
        self._stop_lock.acquire()
        self._end_lock.acquire()
        self._scheduler: ThreadScheduler | None = None
        self._seconds = self._waited = 0.0
        """The real time of the current run, and the part of it that the run has waited."""

    def run(self) -> None:
        try:
            while True:
                cpu_start, wall_start = process_time(), monotonic()
                if self._stop_lock.acquire(timeout=_INTERVAL_SECONDS):
                    return
                if main := ScheduledThread.running.get(self._test_thread):
                    self._sample(main.scheduler, process_time() - cpu_start, monotonic() - wall_start)
        finally:
            self._end_lock.release()

    def stop(self) -> None:
        self._stop_lock.release()
        self._end_lock.acquire()

    def _sample(self, scheduler: ThreadScheduler, cpu: float, wall: float) -> None:
        """Attribute an interval to the running code, and end its run if that is overdue.

        `cpu` and `wall` are the interval's length in CPU seconds of the process, and in real seconds.
        """
        if scheduler is not self._scheduler:
            self._scheduler, self._seconds, self._waited = scheduler, 0.0, 0.0
        thread = scheduler.current.ident
        frame = sys._current_frames().get(thread)
        location = find_location(frame)
        is_waiting = cpu < wall * _IDLE_SHARE and is_interruptible(frame)
        # A much longer interval means that the whole process was suspended, which is no wait of the run.
        waited = min(wall, 2 * _INTERVAL_SECONDS) if is_waiting else 0.0
        self._work.add_sample(location, cpu, waited)
        self._seconds += cpu + waited
        self._waited += waited
        if self._seconds > self._work.run_limit or self._waited > STUCK_TIMEOUT_SECONDS:
            has_waited = self._waited > self._seconds / 2
            scheduler.failure = scheduler.failure or RunTooLong(
                location, self._seconds, has_waited=has_waited
            )
            scheduler.is_over = True
            # If the thread cannot be interrupted at this moment, the next sample tries again.
            if thread == self._test_thread and self.can_signal and _SIGNAL:
                signal.pthread_kill(thread, _SIGNAL)
            elif is_waiting and frame and frame.f_trace and frame.f_trace_opcodes:
                # The thread may be waiting in `with lock:`. Since Python 3.14, `raise_in` would take effect
                # after it has got the lock but before the block begins, and the lock would stay held.
                frame.f_trace = _abandon_at_next_instruction
            elif is_interruptible(sys._current_frames().get(thread)):
                raise_in(thread, Abandoned)


def _abandon_at_next_instruction(*_: object) -> NoReturn:
    raise Abandoned


def raise_in(thread: int, error: type[BaseException]) -> None:
    """Raise an exception in another thread, as soon as it runs Python code again."""
    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(error))


def _abandon(_: int, frame: FrameType | None) -> None:
    thread = ScheduledThread.running.get(get_ident())
    if thread and thread.scheduler.failure and is_interruptible(frame):
        raise Abandoned
