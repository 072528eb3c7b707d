"""Observes the calls in a block through Python's profile hook, which a profiler may be using already.

A thread has one hook. A profiler that is a Python callable still gets all events. cProfile does not use the
hook.
"""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

from dscheck.common.user_frames import is_dscheck

Hook = Callable[[FrameType, str, Any], object]
_SIGNALS = [number for number in signal.Signals if number.name.startswith("SIG")]


@contextmanager
def observe_calls(hook: Hook) -> Iterator[None]:
    """Pass the block's profile events to a hook, if `can_observe_calls`."""
    hook = _skip_signal_handlers(hook)
    previous: Any = sys.getprofile()

    def call_both(frame: FrameType, event: str, argument: Any) -> None:
        previous(frame, event, argument)
        hook(frame, event, argument)

    if previous is None or callable(previous):
        sys.setprofile(hook if previous is None else call_both)
        try:
            yield
        finally:
            sys.setprofile(previous)
    else:  # a profiler in C that could not be restored
        yield


def _skip_signal_handlers(hook: Hook) -> Hook:
    """Keep from a hook what signal handlers do, such as that of a sampling profiler. It depends on timing."""
    handlers = (getattr(signal.getsignal(number), "__code__", None) for number in _SIGNALS)
    codes = [code for code in handlers if code and not is_dscheck(code.co_filename)]
    running: FrameType | None = None

    def filter_event(frame: FrameType, event: str, argument: Any) -> None:
        nonlocal running
        if running is None and event == "call" and frame.f_code in codes:
            running = frame
        if running is None:
            hook(frame, event, argument)
        elif event == "return" and frame is running:
            running = None

    return filter_event if codes else hook


def can_observe_calls() -> bool:
    """Return whether a hook gets events. It gets none inside a trace function, as at a debugger's prompt."""
    events: list[str] = []
    with observe_calls(lambda _frame, event, _argument: events.append(event)):
        len(events)
    return "c_call" in events
