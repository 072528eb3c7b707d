"""Reliable delivery of Ctrl-C: it is never lost, and other signals and threads can raise it too.

An interrupted check must stop, and report "undecided" with what it has found so far. The time and memory
limits stop a check in the same way, since `limits.LimitReached` is a KeyboardInterrupt.
"""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import copy_context
from functools import wraps
from threading import Thread, current_thread, main_thread
from types import FrameType
from typing import Final

from dscheck._engine import KeepInterrupts

_TERMINATING: Final = [getattr(signal, name) for name in ("SIGTERM", "SIGHUP") if hasattr(signal, name)]


@contextmanager
def preserve_interrupts() -> Iterator[None]:
    """Raise a KeyboardInterrupt again if Python discards it.

    Python raises it in whatever code is running. If that is a `__del__`, or a callback of a weak reference or
    of the garbage collector, Python only passes it to `sys.unraisablehook`, and a search would continue.
    """
    if current_thread() is not main_thread():  # only the main thread receives signals
        yield
        return
    previous = sys.unraisablehook
    sys.unraisablehook = KeepInterrupts(previous)
    try:
        yield
    finally:
        sys.unraisablehook = previous


@contextmanager
def sigterm_as_interrupt() -> Iterator[None]:
    """Treat SIGTERM and SIGHUP as Ctrl-C, so that clean-up code runs. Existing handlers are kept."""
    is_main = current_thread() is main_thread()
    unhandled = [number for number in _TERMINATING if is_main and signal.getsignal(number) is signal.SIG_DFL]
    for number in unhandled:
        signal.signal(number, signal.default_int_handler)
    try:
        yield
    finally:
        for number in unhandled:
            signal.signal(number, signal.SIG_DFL)


def interruptible[**Parameters, Result](
    function: Callable[Parameters, Result],
) -> Callable[Parameters, Result]:
    """Decorate a function so that Ctrl-C is never lost in it, and leaves no context variable set.

    A second Ctrl-C could abort the `finally` block that resets a context variable. So the function runs in a
    copy of the context, which is then discarded.
    """

    @wraps(function)
    def wrapper(*args: Parameters.args, **kwargs: Parameters.kwargs) -> Result:
        with preserve_interrupts():
            return copy_context().run(function, *args, **kwargs)

    return wrapper


def reraise_interrupt[Result](run: Callable[[], Result], was_interrupted: Callable[[Result], bool]) -> Result:
    """Call `run`, which handles Ctrl-C itself, and raise KeyboardInterrupt afterwards if there was one.

    The result does not show every Ctrl-C. For example, one that arrives while the evidence of a violation is
    being minimised leaves the verdict "violated". So the handlers of SIGINT, and of the signals that
    `sigterm_as_interrupt` treats like it, are wrapped too, to note the signal.

    Args:
        was_interrupted: whether a result shows an interrupt that was not caused by a limit.
    """
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, *_TERMINATING)}
    is_main = current_thread() is main_thread()
    previous = {number: handler for number, handler in handlers.items() if is_main and callable(handler)}
    was_signalled = False

    def on_signal(number: int, frame: FrameType | None) -> None:
        nonlocal was_signalled
        try:
            previous[signal.Signals(number)](number, frame)
        except KeyboardInterrupt:
            was_signalled = True
            raise

    try:
        for number in previous:
            signal.signal(number, on_signal)
        result = run()
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)
    if was_signalled or was_interrupted(result):
        raise KeyboardInterrupt
    return result


def interrupt(thread: Thread) -> None:
    """Raise KeyboardInterrupt in the Python code that another thread is running."""
    import ctypes  # rarely needed, and slow to import

    assert thread.ident is not None, "the thread has started"
    ctypes.pythonapi.PyThreadState_SetAsyncExc(
        ctypes.c_ulong(thread.ident), ctypes.py_object(KeyboardInterrupt)
    )
