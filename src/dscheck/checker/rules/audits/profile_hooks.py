"""Observes the calls in a block through Python's profile hook, which a profiler may be using already.

A thread has one hook. A profiler that is a Python callable still gets all events. cProfile, up to Python
3.11, is suspended for the block; later versions of it do not use the hook.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

Hook = Callable[[FrameType, str, Any], object]


@contextmanager
def observe_calls(hook: Hook) -> Iterator[None]:
    """Pass the block's profile events to a hook, if `can_observe_calls`."""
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
    elif hasattr(previous, "enable"):
        sys.setprofile(hook)
        try:
            yield
        finally:
            previous.enable()
    else:  # a profiler in C that could not be restored
        yield


def can_observe_calls() -> bool:
    """Return whether a hook gets events. It gets none inside a trace function, as at a debugger's prompt."""
    events: list[str] = []
    with observe_calls(lambda _frame, event, _argument: events.append(event)):
        len(events)
    return "c_call" in events
