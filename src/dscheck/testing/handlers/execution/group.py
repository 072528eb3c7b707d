"""Starts the handlers of one call of `concurrently`, and retries one after its fault."""

import asyncio
import inspect
from collections import Counter
from collections.abc import Sequence
from contextlib import nullcontext
from contextvars import copy_context
from functools import partial
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.comparison.outcomes import format_value, freeze
from dscheck.testing.handlers.execution.frameworks import close_connections, isolate_sync_calls, read_body
from dscheck.testing.handlers.execution.records import Fault, Handler, RunRecord
from dscheck.testing.handlers.execution.relayed import RelayScheduler
from dscheck.testing.handlers.execution.source_lines import list_frames, locate
from dscheck.testing.scheduling.actors import Actor, client_actor, current_actor
from dscheck.testing.scheduling.call_inputs import CallInputs, current_inputs
from dscheck.testing.scheduling.tasks import ScheduledLoop
from dscheck.testing.scheduling.threads import Abandoned, Action, leave_scheduler


def add_handlers(record: RunRecord, functions: Sequence[object]) -> list[Handler]:
    names = list(map(_name_function, functions))
    counts = Counter([*names, *(handler.name for handler in record.handlers.values())])
    handlers = [
        Handler(function, name, f"{name} {number + 1}" if counts[name] > 1 else name, client_actor(number))
        for number, (function, name) in enumerate(zip(functions, names, strict=True), len(record.handlers))
    ]
    record.handlers |= {handler.actor: handler for handler in handlers}
    return handlers


def _name_function(function: object) -> str:
    while isinstance(function, partial):
        function = function.func
    name = str(getattr(function, "__name__", ""))
    return name if name.isidentifier() else "handler"


class Group:
    """Runs `handlers`, and completes the future `ended`.

    Args:
        seed: Determines their random values. These do not depend on the schedule, and are new in a retry.
        async_actors: The handlers that have returned an awaitable in some run, as a `lambda` may. They need
            no thread in later runs.
    """

    def __init__(
        self,
        handlers: Sequence[Handler],
        loop: ScheduledLoop,
        record: RunRecord,
        seed: str,
        async_actors: set[Actor],
    ) -> None:
        self.handlers = handlers
        self.ended = loop.create_future()
        self.errors: list[BaseException] = []
        """The exceptions of the handlers, the earliest first."""
        self._loop, self._scheduler, self._record = loop, loop.scheduler, record
        self._seed, self._async_actors = seed, async_actors
        self._context = copy_context()
        self._successors: list[Handler] = []

    def start_concurrently(self) -> None:
        for handler in self.handlers:
            self._start(handler)

    def start_serially(self, order: Sequence[Handler]) -> None:
        first, *self._successors = order
        self._start(first)

    def list_cancellations(self) -> list[Action]:
        if self._record.fault:
            return []
        running = [handler for handler in self.handlers if handler.is_running]
        return [partial(self._cancel, handler, handler.task) for handler in running if handler.task]

    def _cancel(self, handler: Handler, task: asyncio.Task[None]) -> None:
        handler.fault = self._record.fault = Fault.CANCELLATION
        self._record.add_remark(handler.actor, f"is cancelled at {locate(list_frames(None, task))}")
        task.cancel()

    def _start(self, handler: Handler) -> None:
        function = handler.function
        is_async = inspect.iscoroutinefunction(function) or inspect.isawaitable(function)
        if not is_async and handler.actor not in self._async_actors:
            body = partial(self._run_in_thread, handler)
        elif isinstance(self._scheduler, RelayScheduler):  # it chooses only among threads
            body = partial(self._start_task, handler, function)
        else:
            self._start_task(handler, function)
            return
        handler.thread = self._scheduler.spawn(body, is_background=False)
        handler.thread.actor = handler.actor

    def _start_task(self, handler: Handler, function: Any) -> None:
        context = self._context.copy()
        context.run(current_actor.set, handler.actor)
        handler.task = context.run(self._loop.start_client, self._run_as_task(handler, function))

    def _run_in_thread(self, handler: Handler) -> None:
        self._begin(handler)
        try:
            handler.result = read_body(self._scheduler.run_code(self._scheduler.current, handler.function))
        except BaseException as error:
            handler.error = error
        close_connections()
        if inspect.isawaitable(handler.result):
            self._async_actors.add(handler.actor)
            self._start_task(handler, handler.result)
        else:
            self._end(handler)

    async def _run_as_task(self, handler: Handler, function: Any) -> None:
        self._begin(handler)
        try:
            async with isolate_sync_calls() if isinstance(self._scheduler, RelayScheduler) else nullcontext():
                result = function if inspect.isawaitable(function) else function()
                handler.result = await result if inspect.isawaitable(result) else result
        except GeneratorExit, KeyboardInterrupt:
            raise
        except BaseException as error:
            handler.error = error
        try:
            self._end(handler)
        except Exception as error:
            self._scheduler.fail(error)

    def _begin(self, handler: Handler) -> None:
        current_actor.set(handler.actor)
        current_inputs.set(inputs := CallInputs(f"{self._seed} {handler.actor} {handler.is_retry}"))
        self._record.inputs.append(inputs)
        handler.is_running, handler.result, handler.error = True, None, None
        self._record.has_overlap |= sum(other.is_running for other in self.handlers) > 1
        self._scheduler.note_progress()

    def _end(self, handler: Handler) -> None:
        if isinstance(self._scheduler, RelayScheduler):
            self._scheduler.finish_requests()
        if self._scheduler.is_over:
            raise Abandoned
        self._scheduler.note_progress()
        has_failed = handler.fault is Fault.LOST_REPLY and handler.error is not None and not handler.is_retry
        if handler.is_crashing or has_failed:
            self._retry(handler)
            return
        handler.is_running, handler.has_ended = False, True
        self._record_result(handler)
        if self._successors:
            self._start(self._successors.pop(0))
        elif all(other.has_ended for other in self.handlers) and not self.ended.done():
            self.ended.set_result(None)

    def _retry(self, handler: Handler) -> None:
        if inspect.isawaitable(handler.function):
            raise DscheckError(f"a coroutine cannot be retried: pass `lambda: {handler.name}(...)` instead")
        if handler.is_crashing and isinstance(self._scheduler, RelayScheduler):
            self._scheduler.abort_connections(handler.actor)
        self._record.add_remark(handler.actor, "is called again")
        handler.is_retry, handler.requests, handler.task, handler.error = True, 0, None, None
        self._start(handler)

    def _record_result(self, handler: Handler) -> None:
        error = handler.error
        if error is not None:
            handler.result = error
            if not (handler.fault is Fault.CANCELLATION and isinstance(error, asyncio.CancelledError)):
                self.errors.append(error)
        with leave_scheduler():
            value = freeze(handler.result)
        if not handler.fault:
            self._record.outcome.results[handler.label] = value
        text = f"returns {format_value(value)}" if error is None else f"raises {type(error).__name__}"
        self._record.add_remark(handler.actor, text)
