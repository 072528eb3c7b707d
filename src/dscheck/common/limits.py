"""Time and memory limits of all checks.

`Limits` states them, and a `Budget` tracks what is left. A check polls its budget, so that it can stop by
itself and report how far it got. Some code does not poll, such as an endless loop in the user's model. For
that there is `enforce_limits`:

    with enforce_limits(seconds=10) as budget:
        while not budget.is_expired:     # ends after 10 s
            step()                       # if this hangs, LimitReached is raised in it after 11 s

It starts a watchdog thread. When a limit is exceeded by a small margin, the thread signals the main thread,
whose handler raises `LimitReached`.
"""

import errno
import math
import signal
import warnings
from _thread import interrupt_main
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from threading import Event, Thread, current_thread, main_thread
from time import monotonic, sleep  # by name, since a model may patch `time.monotonic`
from typing import Final

from dscheck._engine import address_space_left, has_room, limit_memory, resident_bytes
from dscheck.common.errors import DscheckError

Progress = Callable[[Mapping[str, float]], None]
"""A function that a running check calls periodically with its counters, by name.

All have `seconds`. A search also has `states`, `transitions`, `depth`, `frontier`, `bytes` and `python_calls`
(the engine's calls of the model's code). Random walks have `walks`, and a symbolic search has `nodes`, the
size of its decision diagrams. A proof has `footprints`, `rules` (derived from those), `checked`, `questions`
(calls to Z3) and `python_calls`. With `keep_going`, a search also has the number of `violations` so far.
Walks besides a search add `walked_steps`. Once any walk has a violation, `counterexample` is its length.

If the model's code takes most of the time, the mapping has an attribute `slowest` that names those methods.
In a search, `activity` names a running audit, and `remedy` a line that has made it slow, with what to change.
"""
STOP_REASONS: Final = {
    "depth": "the depth limit was reached",
    "time": "the time limit was reached",
    "work": "the default limit on work was reached",
    "memory": "the memory limit was reached",
    "interrupted": "it was interrupted",
}
"""How a report says why a check stopped early."""
_SIGNAL: Final = getattr(signal, "SIGXCPU", signal.SIGABRT)
"""The watchdog's signal, which test runners do not use.

Windows lacks SIGXCPU; there, no signal is sent, and only its handler is called.
"""
_GRACE_SECONDS: Final = 1.0
"""Time past the limit in which a check may still stop by itself."""
_GRACE_MEMORY_FACTOR: Final = 1.05
"""Likewise, the watchdog allows this multiple of the memory limit."""
_POLL_SECONDS: Final = 0.02
_REPEAT_SECONDS: Final = 0.5
"""Time between repeated signals: long enough for the clean-up after the first."""
_NEARLY_FULL: Final = 32 << 20
"""With fewer bytes of address space left, threads and shared libraries may fail to load."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """The time and memory that a check may use; None is unlimited. Past them, the check is undecided."""

    seconds: float | None = None
    memory: int | None = None
    """Bytes of the whole process."""


class LimitReached(KeyboardInterrupt):
    """A limit was reached. It is a KeyboardInterrupt, so that it stops whatever Ctrl-C stops."""

    signal = _SIGNAL
    """Python discards an exception in a `__del__`. `preserve_interrupts` then sends this signal again."""

    def __init__(self, limit: str) -> None:
        super().__init__(STOP_REASONS[limit])
        self.limit = limit
        """`time` or `memory`."""


class Budget:
    """What is left of some limits, counted from the creation of this object."""

    def __init__(self, limits: Limits, spent: float = 0.0) -> None:
        """`spent` are the seconds that were used before."""
        self._seconds = None if limits.seconds is None or math.isinf(limits.seconds) else limits.seconds
        self._start = monotonic() - spent
        self.memory = limits.memory
        """Bytes of the whole process."""
        self.watchdog: Watchdog | None = None
        """Set by `enforce_limits`."""

    def elapsed(self) -> float:
        return monotonic() - self._start

    @property
    def seconds_left(self) -> float | None:
        """Seconds until the deadline, at least 0; None if there is no deadline."""
        return None if self._seconds is None else max(self._seconds - self.elapsed(), 0.0)

    @property
    def is_expired(self) -> bool:
        return self.seconds_left == 0.0

    def remaining(self, max_seconds: float | None = None) -> Limits:
        """Return the limits for a part of the check: what is left, but no more than `max_seconds`."""
        candidates = [seconds for seconds in (self.seconds_left, max_seconds) if seconds is not None]
        return Limits(seconds=min(candidates, default=None), memory=self.memory)

    def require_remaining(self) -> Limits:
        """As `remaining`, but raise TimeoutError if no time is left."""
        limits = self.remaining()
        if limits.seconds == 0.0:
            raise TimeoutError
        return limits

    @property
    def exhausted_reason(self) -> str:
        """Why no more work may start, for a message; empty if it may."""
        if self.watchdog is not None and self.watchdog.reached:
            return STOP_REASONS[self.watchdog.reached]
        return STOP_REASONS["time"] if self.is_expired else ""

    def resolve_stop(self, stop: str) -> str:
        """Return the true reason of a stop. Any reason other than `interrupted` is returned unchanged.

        To a check, the watchdog looks like Ctrl-C. So `interrupted` becomes `time` or `memory` if the
        watchdog has fired.
        """
        limit = self.watchdog.reached if self.watchdog is not None else None
        return limit if stop == "interrupted" and limit is not None else stop


class Watchdog(Thread):
    """Signals the main thread when time or memory is used up.

    The running code may catch the exception, so the signal is repeated until the watchdog is stopped.
    """

    def __init__(self, limits: Limits) -> None:
        super().__init__(name="dscheck watchdog", daemon=True)
        self._budget = Budget(limits)
        self._stopped = Event()
        self.reached: str | None = None
        """`time` or `memory`, once that limit is reached."""
        self.on_poll: Callable[[float], None] | None = None
        """Until then, it is called often, with the elapsed seconds."""

    def run(self) -> None:
        while not self._stopped.wait(_REPEAT_SECONDS if self.reached else _POLL_SECONDS):
            if self._budget.memory is not None and not has_room(self._budget.memory):
                self.reached = self.reached or "memory"
            if self._budget.is_expired:
                self.reached = self.reached or "time"
            if self.reached:
                _signal_main_thread()
            elif self.on_poll is not None:
                self.on_poll(self._budget.elapsed())

    def set_deadline(self, seconds: float | None) -> None:
        """Replace the limit on time by one that begins now."""
        self._budget, self.reached = Budget(Limits(seconds=seconds, memory=self._budget.memory)), None

    def stop(self) -> None:
        self._stopped.set()
        if self.is_alive():  # Ctrl-C may have interrupted `start`
            self.join()


def _signal_main_thread() -> None:
    main = main_thread().ident
    assert main is not None, "the main thread has started"
    if hasattr(signal, "pthread_kill"):
        signal.pthread_kill(main, _SIGNAL)
    else:  # Windows. Unlike a real signal, this does not end a blocking system call.
        interrupt_main(_SIGNAL)


@contextmanager
def enforce_limits(seconds: float | None = None, memory: int | None = None) -> Iterator[Budget]:
    """Yield a budget, and raise LimitReached in whatever code runs soon after it is exhausted.

    Only the main thread can be interrupted. In other threads, only checks that poll the budget stop.
    """
    budget = Budget(Limits(seconds=seconds, memory=memory))
    if memory is not None and resident_bytes() is None:
        warnings.warn("the memory limit is not enforced: this system reports no memory use", stacklevel=1)
    is_unlimited = seconds is None and memory is None
    if is_unlimited or current_thread() is not main_thread():
        yield budget
        return
    is_active = True

    def on_signal(*_: object) -> None:
        if is_active:  # a late signal must not interrupt the clean-up below
            raise LimitReached((budget.watchdog and budget.watchdog.reached) or "time")

    previous = signal.signal(_SIGNAL, on_signal) or signal.SIG_DFL  # None for a handler written in C
    hard_limits = Limits(
        seconds=None if seconds is None else seconds + _GRACE_SECONDS,
        memory=None if memory is None else int(memory * _GRACE_MEMORY_FACTOR),
    )
    budget.watchdog = Watchdog(hard_limits)
    try:
        budget.watchdog.start()
        if memory is not None:  # otherwise that of an enclosing block remains
            limit_memory(hard_limits.memory)  # for the engine's allocations
        yield budget
    except MemoryError as error:
        raise LimitReached("memory") from error
    finally:
        is_active = False
        budget.watchdog.stop()
        if memory is not None:
            limit_memory(None)
        sleep(0)  # delivers a pending signal while this handler is still installed
        signal.signal(_SIGNAL, previous)


@contextmanager
def let_watchdog_run() -> Iterator[None]:
    """Enforce limits while a regular expression matches, or huge integers are multiplied.

    That holds the GIL, which blocks the watchdog thread, but it still runs signal handlers. So a timer
    sends signals whose handler releases the GIL.
    """
    can_signal = hasattr(signal, "setitimer") and current_thread() is main_thread()
    # If the signal has a handler already, the timer belongs to other code or to an enclosing call.
    if not can_signal or signal.getsignal(signal.SIGVTALRM) != signal.SIG_DFL:
        yield
        return
    signal.signal(signal.SIGVTALRM, lambda *_: sleep(0))
    try:
        signal.setitimer(signal.ITIMER_VIRTUAL, _POLL_SECONDS, _POLL_SECONDS)
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, signal.SIG_IGN)  # discards a pending signal, which would be fatal
        signal.signal(signal.SIGVTALRM, signal.SIG_DFL)


def exceeds_ulimit(error: BaseException) -> bool:
    """Whether an error, or one that caused it, means that `ulimit -v` or `ulimit -d` is exhausted.

    Only some code raises MemoryError: a thread raises RuntimeError, and a shared library ImportError.
    """
    left = address_space_left()
    if left is None:  # there is no such limit
        return False
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, MemoryError) or getattr(cause, "errno", None) == errno.ENOMEM:
            return True
        if isinstance(cause, ImportError | OSError) and "failed to map" in str(cause):
            return True
        cause = cause.__cause__ or cause.__context__
    # With the address space nearly full, any other error is attributed to that too. A DscheckError or an
    # OSError is not, since it states its own reason.
    return left < _NEARLY_FULL and not isinstance(error, DscheckError | OSError)


def raise_if_out_of_memory(error: BaseException) -> None:
    """Raise LimitReached if the error is a MemoryError under `ulimit`, which is no bug of the user's code."""
    if isinstance(error, MemoryError) and address_space_left() is not None:
        raise LimitReached("memory") from error
