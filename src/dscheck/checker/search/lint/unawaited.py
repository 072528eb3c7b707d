"""Collects the coroutines that a model drops during a search without having started them.

Python notices each, whichever way it was called, and passes it to a function of `warnings`. That function is
replaced, because the warning itself depends on the user's filters, and does not say where the call was. On a
Python without it, only the check of the source in `unstarted.py` remains.
"""

import gc
import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from threading import Lock
from types import FrameType
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.run import current_run
from dscheck.common.errors import call_model_method
from dscheck.common.user_frames import is_dscheck

_HOOK: Final = "_warn_unawaited_coroutine"


class DroppedCall(NamedTuple):
    file: str
    line: int
    caller: str
    callee: str


_dropped: Final = ContextVar[set[DroppedCall] | None]("the dropped coroutines of a search", default=None)


class _Collector:
    lock = Lock()

    def __init__(self, original: Any) -> None:
        self.original = original
        self.users = 0
        """The open blocks of `collecting_unawaited`, which may be in several threads."""

    def __call__(self, coroutine: Any) -> None:
        dropped = _dropped.get()
        if dropped is None or not coroutine.cr_origin:  # it is not from this search
            self.original(coroutine)
        elif _is_dropped_by_model(coroutine, sys._getframe(1)):
            file, line, caller = coroutine.cr_origin[0]
            dropped.add(DroppedCall(file, line, caller, coroutine.__name__))


def _is_dropped_by_model(coroutine: Any, frame: FrameType) -> bool:
    """A failed `require` abandons a step with its coroutines, which is no mistake.

    Those are dropped by dscheck, or in any frame by the garbage collector, which first marks them finalized.
    """
    if current_run() is None or gc.is_finalized(coroutine):
        return False
    has_returned = frame.f_code is call_model_method.__code__
    return has_returned or not is_dscheck(frame.f_code.co_filename)


@contextmanager
def collecting_unawaited() -> Iterator[None]:
    with _Collector.lock:
        hook = getattr(warnings, _HOOK, None)
        collector = hook if isinstance(hook, _Collector) else _Collector(hook)
        collector.users += 1
        setattr(warnings, _HOOK, collector)
    depth = sys.get_coroutine_origin_tracking_depth()
    try:
        sys.set_coroutine_origin_tracking_depth(max(depth, 1))
        with _dropped.set(set()):
            yield
    finally:
        sys.set_coroutine_origin_tracking_depth(depth)
        with _Collector.lock:
            collector.users -= 1
            if not collector.users:
                setattr(warnings, _HOOK, collector.original)


def list_unawaited() -> list[DroppedCall]:
    """Return those of the current search."""
    return sorted(_dropped.get() or ())
