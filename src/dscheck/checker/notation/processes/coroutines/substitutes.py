"""What a process runs in place of asyncio's `sleep`, `gather` and `wait_for`. No delay has a length."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Generator
from functools import partial
from types import FunctionType
from typing import Any, Final

from dscheck.checker.notation.processes.coroutines.event_loop import add_timer, current_turn, refuse
from dscheck.checker.notation.processes.coroutines.futures import Future, Gathering, Watcher
from dscheck.checker.notation.processes.generators import Reference, make_copyable

_UNMODIFIED: Final = ("asyncio.locks", "asyncio.queues", "asyncio.timeouts")


def sleep(_delay: float, result: Any) -> Generator[None, None, Any]:
    yield
    return result


def gather(*awaitables: Any, return_exceptions: bool = False) -> Future:
    if not awaitables:
        (future := Future()).set_result([])
        return future
    children = {one: _ensure_future(one) for one in dict.fromkeys(awaitables)}
    return Gathering([children[one] for one in awaitables], return_exceptions)


def _ensure_future(awaitable: Any) -> Future:
    if isinstance(awaitable, Future):
        return awaitable
    if isinstance(awaitable, tuple | list):
        raise TypeError("an awaitable is required; write * before a list of them")
    return current_turn.get().tasks.add_task(make_copyable(awaitable))


async def wait_for(awaitable: Any, timeout: float | None) -> Any:
    if timeout is None:
        return await awaitable
    if timeout > 0 and sys.version_info >= (3, 12):
        async with asyncio.timeout(timeout):
            return await awaitable
    else:
        return await _wait_in_task(awaitable, timeout)


async def _wait_in_task(awaitable: Any, timeout: float) -> Any:
    task = _ensure_future(awaitable)
    if timeout > 0:
        await _watch_task(task)
    if task.cancel():
        await Watcher([task])
        if task.cancelled():
            raise TimeoutError
    return task.result()


async def _watch_task(task: Future) -> None:
    """Wait until it is done or the time is up. As in Python 3.11, its result overrides a cancellation."""
    watcher = Watcher([task])
    timer = add_timer(partial(watcher.notice, task))
    try:
        await watcher
    except asyncio.CancelledError:
        timer.cancel()
        if task.cancel():
            await Watcher([task])
            raise
    timer.cancel()


_SUBSTITUTES: Final = (
    (asyncio.sleep, sleep),
    (asyncio.gather, gather),
    (asyncio.wait_for, wait_for),
    (asyncio.Future, Future),
)


def find_substitute(function: Any) -> Any:
    return next((substitute for original, substitute in _SUBSTITUTES if function is original), function)


def find_modelled(reference: Reference) -> Reference:
    """Return what to run for a coroutine function. Raises ModelError for the rest of asyncio."""
    reference = find_substitute(reference)
    if isinstance(reference, FunctionType):
        module = str(reference.__globals__.get("__name__"))
        if module.startswith("asyncio.") and module not in _UNMODIFIED:
            refuse(f"asyncio.{reference.__qualname__.partition('.')[0]}")
    return reference
