"""What a process runs in place of asyncio's `sleep`, `gather` and `wait_for`. No delay has a length."""

import asyncio
import math
from collections.abc import Generator
from types import FunctionType
from typing import Any, Final, cast

from dscheck.checker.notation.actions import require
from dscheck.checker.notation.processes.coroutines.futures import Future, Gathering, Watcher
from dscheck.checker.notation.processes.coroutines.turn import current_turn, refuse
from dscheck.checker.notation.processes.generators import Reference, make_copyable

_UNMODIFIED: Final = ("asyncio.locks", "asyncio.queues", "asyncio.timeouts")


def sleep(delay: float, result: Any) -> Generator[None, None, Any]:
    is_immediate = delay <= 0  # as in asyncio, this raises TypeError for None or a timedelta
    if not is_immediate and math.isnan(delay):
        raise ValueError("Invalid delay: NaN (not a number)")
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
    if timeout > 0:
        async with asyncio.timeout(timeout):
            if type(awaitable) is not Gathering:
                return await awaitable
            try:
                return await awaitable
            except asyncio.CancelledError:
                require(not awaitable.is_cancelling_children)
                raise
    else:
        return await _time_out_at_once(awaitable)


async def _time_out_at_once(awaitable: Any) -> Any:
    task = _ensure_future(awaitable)
    if task.done():
        return task.result()
    await _cancel_and_watch(task)
    try:
        return task.result()
    except asyncio.CancelledError as error:
        raise TimeoutError from error


def _cancel_and_watch(future: Future) -> Watcher:
    """A gather ends with its first cancelled child, but asyncio has by then scheduled the others too."""
    future.cancel()
    if type(future) is Gathering:
        turn = current_turn.get()
        turn.task.ahead = tuple(one for one in turn.tasks.tasks if one in future.children and one.is_ready)
    return Watcher([future])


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
    reference = cast("Reference", find_substitute(reference))
    if isinstance(reference, FunctionType):
        module = str(reference.__globals__.get("__name__"))
        if module.startswith("asyncio.") and module not in _UNMODIFIED:
            refuse(f"asyncio.{reference.__qualname__.partition('.')[0]}")
    return reference
