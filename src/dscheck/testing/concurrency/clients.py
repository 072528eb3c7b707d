"""A client of the object under test: makes a call as a user would, and records its result.

    the call               what the client does
    ("put", "a", 1)        obj.put("a", 1)
    ("size",)              obj.size(), or obj.size if that is a property
    ("fetch", "a")         await obj.fetch("a"), if the result is awaitable
    ("keys",)              list(obj.keys()), if the result is a generator
    ("connect",)           enters `with obj.connect():`, if the result is a context manager
    ("release", LAST)      obj.release(x), where x is the client's last result other than None

Leaving the `with` block is a separate call, `EXIT`, so that other clients can run inside the block.

Threads and asyncio tasks share this code, so its methods are coroutines. In a thread they never suspend, and
one `send(None)` runs them to their end.

It is not known in advance which members need an event loop. So a client thread first calls each member
directly. If the call turns out to need a loop, the client raises `NeedsLoop`. The test then starts again with
that member in `loop_members`, and the thread passes each call of it to the loop and waits for the result.
"""

import asyncio
import contextlib
import inspect
from collections.abc import Callable, Container, Sequence
from concurrent.futures import Future
from contextvars import ContextVar
from copy import deepcopy
from functools import partial
from itertools import islice
from operator import attrgetter
from threading import get_ident
from typing import Any, Final, NamedTuple

from dscheck.common.errors import ControlFlow, DscheckError
from dscheck.common.formatting import with_article
from dscheck.testing.concurrency.objects.members import supports_with
from dscheck.testing.concurrency.objects.operations import (
    AWAIT,
    ENTER,
    EXIT,
    IN_PLACE_OPERATORS,
    ITERATE,
    LAST,
    PASS_TIME,
    SETTER,
    MethodCall,
    split_call,
    takes_result,
)
from dscheck.testing.concurrency.objects.snapshots import UNREADABLE, Opaque, ResultReader
from dscheck.testing.scheduling.call_inputs import CallInputs, current_inputs
from dscheck.testing.scheduling.introspection import is_among
from dscheck.testing.scheduling.tasks import ScheduledLoop
from dscheck.testing.scheduling.threads import ScheduledThread, run_traced

_MAX_GENERATOR_ITEMS: Final = 1000
_MAX_ITERATIONS: Final = 20
_COPIED: Final = (list, dict, set)

_current_member: Final[ContextVar[str]] = ContextVar("current_member", default="")
"""The method or property that a client thread is calling outside the event loop, if any."""


class NeedsLoop(ControlFlow):
    """Restarts the test, because the member named in the argument works only in an event loop."""


class SetupBlockedError(DscheckError):
    """A call of a program's setup never ends."""


class CallOutcome(NamedTuple):
    result: Any
    snapshot: Any
    text: str


class ArgumentCopies:
    """One run's copies of the arguments of some classes, so that changes to them reach no later run."""

    def __init__(self, classes: Sequence[Any]) -> None:
        self._classes, self._memo = tuple(classes), dict[int, Any]()

    def get(self, argument: Any) -> Any:
        if is_among(type(argument), self._classes):
            with contextlib.suppress(Exception):  # it may hold a lock, which cannot be copied
                return run_traced(None, deepcopy, argument, self._memo)
        return argument


class Client:
    """The state of one client. Its coroutines suspend only if the client is a task.

    Args:
        loop_members: For a client thread, the members that it calls in the loop. None for a task.
        keeps_results: Whether some call takes an earlier result as an argument. If so, a returned context
            manager, such as a connection, is kept as the result and not entered. One from `contextlib` is
            entered in any case.
    """

    def __init__(
        self,
        instance: Any,
        copies: ArgumentCopies,
        *,
        loop: ScheduledLoop | None,
        loop_members: Container[str] | None,
        enters_contexts: bool,
        keeps_results: bool,
    ) -> None:
        self.thread = ScheduledThread.running[get_ident()]
        self._instance, self._loop, self._loop_members = instance, loop, loop_members
        self._enters_contexts, self._keeps_results = enters_contexts, keeps_results
        self._copies = copies
        self.uncompared: set[str] = set()
        self.ids: set[str] = set()
        self._last_result: Any = LAST
        """The value that is passed for the argument `LAST`. It is `LAST` itself before the first result."""
        self._exits: dict[int, tuple[str, Callable[[], Any]]] = {}
        """By the index of a call that has entered a context manager: its member and exit function."""
        if loop and loop_members is not None:
            # The loop calls this if a thread uses it directly, which shows that the member belongs in it.
            loop.on_foreign_thread = _require_loop

    @property
    def is_in_context(self) -> bool:
        return bool(self._exits)

    async def let_others_run(self) -> None:
        """Act as the body of a `with` block: do nothing, but let the scheduler switch to another client."""
        if self._loop_members is None:
            await asyncio.sleep(0)
        else:
            self.thread.scheduler.step(self.thread)

    async def call(self, index: int, call: MethodCall, *, exits_at_once: bool) -> CallOutcome:
        """Make the call with this index in the client's program, or leave the context that it entered."""
        if call[0] == EXIT:
            # In a replay, the matching call may have entered nothing.
            name, leave = self._exits.pop(index, (EXIT, lambda: None))
            await self._dispatch(name, lambda: resolve(leave()))
            return CallOutcome(None, None, "completed")
        result, manager = await self._dispatch(call[0], partial(self._invoke, index, call))
        if exits_at_once and index in self._exits:
            await self.call(index, (EXIT,), exits_at_once=False)
        if result is not None or self._last_result is LAST:
            self._last_result = result
        snapshot, text = run_traced(None, self._observe, call[0], result)  # without scheduling points
        if manager is None:
            return CallOutcome(result, snapshot, f"returned {text}")
        description = "entered" if result is None else f"entered as {text}"
        # `Opaque` makes the comparison of outcomes use the manager's identity.
        return CallOutcome(result, (Opaque(manager), snapshot), description)

    async def set_up(self, calls: Sequence[MethodCall]) -> None:
        """Make the calls that precede the clients' own, without scheduling points. Ignore their outcomes."""
        clock = self.thread.scheduler.clock
        current_inputs.set(CallInputs("setup"))  # the same random values in every run
        self._keeps_results = any(map(takes_result, calls))
        for call in calls:
            self.thread.scheduler.note_progress()
            if call[0] == PASS_TIME:
                clock.now += call[1]
                continue
            with contextlib.suppress(Exception, SystemExit, asyncio.CancelledError):
                result, _ = await self._invoke(0, call)
                if result is not None or self._last_result is LAST:
                    self._last_result = result
                if self._exits:
                    _, leave = self._exits.pop(0)
                    await resolve(leave())
            if self.thread.scheduler.is_over:
                break

    def _observe(self, member: str, result: Any) -> tuple[Any, str]:
        """Return the snapshot and text of a result. An error in reading it does not fail the call."""
        reader = ResultReader(self._instance)
        try:
            return reader.read(result), reader.describe(result)
        except Exception as error:
            reader.uncompared.add(f"the result of {member} (reading it raised {type(error).__name__})")
            text = f"{with_article(type(result).__name__)} (reading it raised {error!r})"
            return (UNREADABLE, type(error).__qualname__), text
        finally:
            self.uncompared |= reader.uncompared
            self.ids |= reader.ids

    async def _dispatch(self, name: str, start: Callable[[], Any]) -> Any:
        """Run the coroutine that `start` creates for the member `name`, and return its result.

            client   member                  where the coroutine runs
            task     any                     in this task
            thread   in `loop_members`       in a new task of the loop, while the thread waits
            thread   any other               in this thread, with scheduling points

        In the last case, the coroutine delivers its result by raising StopIteration.
        """
        if self._loop_members is None:
            return await start()
        if self._loop and name in self._loop_members:
            tasks: list[asyncio.Task[Any]] = []
            self._loop.call_soon_threadsafe(lambda: tasks.append(asyncio.ensure_future(start())))
            self.thread.wait(lambda: bool(tasks) and tasks[0].done())
            return tasks[0].result()
        token = _current_member.set(name)
        try:
            run_traced(self.thread.trace_call, start().send, None)
        except StopIteration as stop:
            return stop.value
        except RuntimeError as error:
            if "event loop" not in str(error):
                raise
        finally:
            _current_member.reset(token)
        raise NeedsLoop(name)  # the coroutine has suspended, or has failed for lack of an event loop

    async def _invoke(self, index: int, call: MethodCall) -> tuple[Any, Any]:
        """Return the result of a call, and the context manager that it came from, if any."""
        name, arguments, keywords = split_call(call)
        if self._last_result is LAST and takes_result(call):
            return LAST, None
        if name == ITERATE:
            return self._iterate(), None
        if name == AWAIT:
            return await resolve(self._instance), None
        if name.endswith(SETTER):
            setattr(self._instance, name.removesuffix(SETTER), *map(self._prepare, arguments))
            return None, None
        result = self._instance
        if name != ENTER:
            result = attrgetter(name)(result) if name != "__call__" else result
            if arguments or keywords or (callable(result) and not _is_property(self._instance, name)):
                named = {key: self._prepare(value) for key, value in keywords.items()}
                try:
                    result = result(*map(self._prepare, arguments), **named)
                except StopIteration as stop:
                    # A coroutine would turn this exception into a RuntimeError, so its class is the result.
                    return type(stop), None
            if name in IN_PLACE_OPERATORS and result is self._instance:
                # `obj += x` returns the object. A snapshot of it would be a later, separate access, which
                # could include the changes of other clients.
                return None, None
            result = await resolve(result)
            if not self._should_enter(result):
                return result, None
        manager = result
        # If the manager supports both `with` and `async with`, the latter is used only inside the loop.
        if hasattr(type(manager), "__aenter__") and (_is_in_loop() or not supports_with(type(manager))):
            _require_loop()
            result, leave = await manager.__aenter__(), manager.__aexit__
        else:
            result, leave = manager.__enter__(), manager.__exit__
        self._exits[index] = name, partial(leave, None, None, None)
        return result, manager

    def _iterate(self) -> Any:
        """Iterate as a `for` loop does, in which other threads may run between the items."""
        for _ in islice(self._instance, _MAX_ITERATIONS):
            if self._loop_members is not None and not _is_in_loop():
                self.thread.scheduler.step(self.thread)

    def _prepare(self, argument: Any) -> Any:
        """Return the value to pass. A container is copied, because the object may keep and change it."""
        if argument is LAST:
            return self._last_result
        if is_among(type(argument), _COPIED):
            return run_traced(None, deepcopy, argument)
        return self._copies.get(argument)

    def _should_enter(self, result: Any) -> bool:
        cls = type(result)
        enter = getattr(cls, "__aenter__", None) or getattr(cls, "__enter__", None)
        if not self._enters_contexts or not inspect.isfunction(enter) or result is self._instance:
            return False
        return cls.__module__ == contextlib.__name__ or not self._keeps_results


async def resolve(value: Any) -> Any:
    """Await a value if it is awaitable, and collect the items of a generator in a list."""
    if isinstance(value, Future):
        value = asyncio.wrap_future(value) if _is_in_loop() else value.result()
    if hasattr(type(value), AWAIT) or (inspect.isgenerator(value) and inspect.isawaitable(value)):
        if inspect.iscoroutine(value) and not _is_in_loop():
            value.close()  # it cannot be awaited here, and Python would warn that it never was
        _require_loop()
        value = await value
    if inspect.isasyncgen(value):
        _require_loop()
        return [item async for item in value]
    return list(islice(value, _MAX_GENERATOR_ITEMS)) if inspect.isgenerator(value) else value


def _is_in_loop() -> bool:
    return asyncio._get_running_loop() is not None


def _require_loop() -> None:
    if _current_member.get() and not _is_in_loop():
        raise NeedsLoop(_current_member.get())


def _is_property(instance: Any, name: str) -> bool:
    return isinstance(getattr(type(instance), name, None), property)
