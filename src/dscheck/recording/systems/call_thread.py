"""Runs the calls of one client of a library, with a time limit even if the library has none.

A blocked call cannot be interrupted. So all calls of a client run in one further thread, which is left behind
if it takes too long. That also suits libraries whose clients belong to one thread or to one event loop.
"""

import inspect
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import AbstractContextManager, nullcontext
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from threading import Thread
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import asyncio


class CallThread:
    """A thread that makes calls one after another. If a call returns an awaitable, it is awaited."""

    def __init__(self) -> None:
        self._calls: SimpleQueue[tuple[Callable[[], Any], Future[Any]] | None] = SimpleQueue()
        self._runner: asyncio.Runner | None = None
        self.is_blocked = False
        Thread(target=copy_context().run, args=[self._serve], daemon=True).start()

    def call(
        self, function: Callable[[], Any], seconds: float, context: AbstractContextManager[None] | None = None
    ) -> Any:
        """Return the function's result, or raise its exception. Raises TimeoutError after `seconds`."""
        outcome: Future[Any] = Future()
        self._calls.put((partial(self._complete, function, context or nullcontext()), outcome))
        try:
            outcome.exception(seconds)
        except TimeoutError:
            self.is_blocked = True
            raise TimeoutError(f"the call did not return within {seconds:g} s") from None
        return outcome.result()

    def close(self) -> None:
        """End the thread after the calls that it still has."""
        self._calls.put(None)

    def _serve(self) -> None:
        while call := self._calls.get():
            function, outcome = call
            try:
                outcome.set_result(function())
            except BaseException as error:
                outcome.set_exception(error)
        if self._runner:
            self._runner.close()

    def _complete(self, function: Callable[[], Any], context: AbstractContextManager[None]) -> Any:
        with context:
            result = function()
            if not inspect.isawaitable(result):
                return result
            import asyncio

            self._runner = self._runner or asyncio.Runner()
            return self._runner.run(_await(result))


async def _await(result: Awaitable[Any]) -> Any:
    """Await a result, and then its own result, as that of an `async def` that lacks an `await`."""
    while inspect.isawaitable(result):
        result = await result
    return result
