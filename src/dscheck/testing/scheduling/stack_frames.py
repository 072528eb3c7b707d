"""Finds the code under test in the stack of a run that takes too long.

execution.run      ProgramRun._make_call    the search of the stack ends here
cache              Cache.put                the function that `find_location` names
cache              Cache._evict             the line that it gives
heapq              nsmallest                the innermost frame; the standard library is skipped
"""

import asyncio
import gc
import inspect
import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any, Final

from dscheck.testing.scheduling.budget import CodeLocation
from dscheck.testing.scheduling.introspection import TEST_TOOLS

NOT_UNDER_TEST: Final = TEST_TOOLS | sys.stdlib_module_names
_RUN_PACKAGE: Final = "dscheck.testing.concurrency.execution."
"""The frames of the code under test are those that this package has called, directly or not."""
_HANDLER_CALLERS: Final = (
    "dscheck.testing.handlers.execution.run",
    "dscheck.testing.handlers.execution.group",
)
"""These modules call the body and the handlers of `@interleavings`, which also call back into them."""
_SCHEDULER_MODULES: Final = (_RUN_PACKAGE, "dscheck.testing.scheduling.")
_CALLERS_OF_TESTED_CODE: Final = ("run_traced", "run_handle")


def find_location(innermost: FrameType | None) -> CodeLocation:
    """Return the name of a stack's outermost function under test, and the line of its innermost one.

    `innermost` is the top frame of the stack. Frames of the test tools and the standard library are skipped.
    If no frame remains, the object under test may itself be from the standard library, so the top frame is
    used unless it runs on behalf of the scheduler.
    """
    frames, frame = [], innermost
    while frame is not None and not str(frame.f_globals.get("__name__")).startswith(_RUN_PACKAGE):
        if get_package(frame) not in NOT_UNDER_TEST:
            frames.append(frame)
        elif frames and frame.f_globals.get("__name__") in _HANDLER_CALLERS:
            break
        frame = frame.f_back
    if not frames and innermost and get_package(innermost) != "dscheck" and is_interruptible(innermost):
        frames = [innermost]
    if not frames:
        return CodeLocation("dscheck", "")
    return CodeLocation(frames[-1].f_code.co_qualname, f"{frames[0].f_code.co_filename}:{frames[0].f_lineno}")


def is_interruptible(innermost: FrameType | None) -> bool:
    """Return whether the watchdog may raise an exception in a frame without corrupting the scheduler.

    A frame of the standard library is attributed to its nearest caller outside that library.

    If that caller belongs to the scheduler, the result is False. The exception is a caller in
    `_CALLERS_OF_TESTED_CODE`: the library code that it has called is then the code under test.
    """
    frame = innermost
    while frame is not None and get_package(frame) in sys.stdlib_module_names:
        frame = frame.f_back
    if frame is None:
        return False
    has_called_out = frame is not innermost and frame.f_code.co_name in _CALLERS_OF_TESTED_CODE
    return has_called_out or not str(frame.f_globals.get("__name__")).startswith(_SCHEDULER_MODULES)


def get_package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def iter_task_frames(task: asyncio.Task[Any]) -> Iterator[Any]:
    """Yield the frames of a waiting task, outermost first."""
    awaited: Any = task.get_coro()
    while awaited is not None:
        if inspect.iscoroutine(awaited) or inspect.isasyncgen(awaited):
            prefix = "cr" if inspect.iscoroutine(awaited) else "ag"
            yield getattr(awaited, f"{prefix}_frame")
            awaited = getattr(awaited, f"{prefix}_await")
        else:  # the awaitables of `anext` and `__await__` have no attribute for what they run
            inner = () if asyncio.isfuture(awaited) else gc.get_referents(awaited)
            awaited = next(
                (
                    referent
                    for referent in inner
                    if inspect.iscoroutine(referent) or inspect.isasyncgen(referent)
                ),
                None,
            )
