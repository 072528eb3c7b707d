"""What a translated `async def` calls, and its coroutines and generators in a form that a state can hold."""

import asyncio
import gc
import inspect
import sys
import weakref
from collections.abc import Iterator
from contextlib import _AsyncGeneratorContextManager
from types import AsyncGeneratorType, CoroutineType, FrameType, GeneratorType
from typing import Any, Final, NamedTuple, Self

from dscheck.checker.notation.introspection import Storable
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.notation.processes.coroutines.event_loop import Tasks, run_tasks
from dscheck.checker.notation.processes.coroutines.finalizers import check_loop, describe_finalizer
from dscheck.checker.notation.processes.coroutines.substitutes import find_modelled, find_substitute
from dscheck.checker.notation.processes.coroutines.turn import (
    current_turn,
    format_frame,
    refuse,
    refuse_attribute,
)
from dscheck.checker.notation.processes.generators import (
    Copyable,
    Frame,
    Unstarted,
    copy_start,
    find_function,
    find_resume,
    find_translation,
    get_model,
    list_exit_arguments,
    make_copyable,
)
from dscheck.checker.notation.processes.positions import Nested, Running, is_shown
from dscheck.checker.notation.run import current_run
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.errors import ModelError
from dscheck.common.formatting import with_article
from dscheck.common.user_frames import SERVICES

_REUSED: Final = "cannot reuse already awaited coroutine"


class Item(NamedTuple):
    """What an asynchronous generator yields with `yield`. Anything else is a pause of an `await`."""

    value: Any


class Coroutine(Storable):
    """One that is not awaited at once, such as an argument."""

    def __init__(self, real: Any) -> None:
        self.__name__, self.__qualname__ = real.__name__, real.__qualname__
        self._copyable: Copyable | None = _copy_coroutine(real)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return CoroutineType  # for `inspect.iscoroutine`

    __getattr__ = refuse_attribute

    def __repr__(self) -> str:
        return f"{self.__name__}(...)"

    def __await__(self) -> Self:
        return self

    def start(self) -> Copyable:
        if (copyable := self._copyable) is None:
            raise RuntimeError(_REUSED)
        self.close()
        return copyable

    def close(self) -> None:
        self._copyable = None
        if turn := current_turn.get(None):
            turn.unstarted.pop(weakref.ref(self), None)


class AsyncGenerator(Nested):
    def __init__(self, real: Any, *, belongs_to_loop: bool = False) -> None:
        self._reference, start = copy_start(real, real.ag_frame)
        self._frame: Frame | None = tuple(map(_make_storable, start))
        self._is_running = False
        self.belongs_to_loop = belongs_to_loop
        """Whether only an `async for` refers to it."""

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return AsyncGeneratorType

    __getattr__ = refuse_attribute

    def __repr__(self) -> str:
        return f"{find_function(self._reference).__name__}(...)"

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Any:
        return await self._resume(None, None)

    async def asend(self, value: object) -> Any:
        if value is not None and self._frame is not None and self._frame[0] == 0:
            raise TypeError("can't send non-None value to a just-started async generator")
        return await self._resume(value, None)

    async def athrow(self, error: Any, value: Any = None, _traceback: object = None) -> Any:
        if self._frame is None:
            return None
        return await self._resume(None, error if value is None else value)

    async def aclose(self) -> None:
        try:
            await self._resume(None, GeneratorExit())
        except GeneratorExit, StopAsyncIteration:
            return
        raise RuntimeError("async generator ignored GeneratorExit")

    @property
    def needs_closing(self) -> bool:
        sites = find_translation(find_function(self._reference)).sites
        return self._frame is not None and sites[self._frame[0]].has_handler

    def list_running(self) -> Iterator[Running]:
        if self._frame is not None:
            yield Running((self._reference, self._frame))

    def _resume(self, sent: object, thrown: Any) -> Any:
        """Pass its pauses on, and return its next item."""
        if self._is_running:
            raise RuntimeError("asynchronous generator is already running")
        while True:
            frame, self._frame, self._is_running = self._frame, None, False  # in case it raises
            if frame is None:
                raise StopAsyncIteration
            if thrown is not None and frame[0] == 0:
                raise thrown
            model = yield from get_model()
            resume = find_resume(self._reference)
            try:
                value, self._frame = resume(None, model, frame, sent, thrown)
            except StopAsyncIteration as error:
                raise RuntimeError("async generator raised StopAsyncIteration") from error
            if self._frame is None:
                raise StopAsyncIteration
            if type(value) is Item:
                current_turn.get().tasks.generators += (self,)
                return value.value
            self._is_running = True
            try:
                sent, thrown = (yield value), None
            except BaseException as error:
                sent, thrown = None, error


def _make_storable(value: Any) -> Any:
    cls = type(value)
    if cls is _AsyncGeneratorContextManager:
        value.gen = _make_storable(value.gen)
    if cls is AsyncGeneratorType:
        return AsyncGenerator(value)
    return Coroutine(value) if cls is CoroutineType else value


def adopt(result: Any) -> Any:
    """Return the result of a call in a form that a state can hold, and note it if it has yet to run."""
    adopted = _make_storable(result)
    cls: Any = type(result)
    if cls in (CoroutineType, GeneratorType):
        frame = sys._getframe(1)
        reason = f"{format_frame(frame)}: this call of {result.__name__} never runs"
        doubt = Doubt(reason, "write `await` before it", name=name_doubt("never-runs", frame.f_code.co_name))
        current_turn.get().unstarted[result if adopted is result else weakref.ref(adopted)] = doubt
    elif finalizer := describe_finalizer(cls):
        current_turn.get().processes.doubts.add(finalizer)
    return adopted


def _copy_coroutine(coroutine: Any) -> Copyable:
    if inspect.getcoroutinestate(coroutine) != inspect.CORO_CREATED:
        raise RuntimeError(_REUSED)
    reference, frame = copy_start(coroutine, coroutine.cr_frame)
    coroutine.close()
    frame = tuple(map(_make_storable, frame))
    _require_watched(str(find_function(reference).__globals__.get("__name__")))
    return find_modelled(reference), frame


def _require_watched(module: str) -> None:
    """An installed package whose coroutines run counts as the model's code, so its globals are audited."""
    layout = getattr(current_run(), "layout", None)
    if layout and module not in layout.precision.modules and layout.code.libraries.is_third_party(module):
        raise NeedsPrecision(f"a process runs {module}", Precision(modules=frozenset([module])))


def _copy_awaitable(value: Any) -> Copyable:
    cls = type(value)
    if cls is GeneratorType:  # a helper of the model
        return make_copyable(value)
    if cls is CoroutineType:
        return _copy_coroutine(value)
    if cls is Coroutine:
        return Coroutine.start(value)
    if cls.__name__ == "coroutine_wrapper":  # from `__await__`
        return _copy_coroutine(*gc.get_referents(value))
    if cls.__name__ == "anext_awaitable":
        raise ModelError("anext with a default is not modelled in a process; catch StopAsyncIteration")
    if issubclass(cls, asyncio.Future):
        refuse("a real asyncio.Future")
    if not inspect.isfunction(getattr(cls, "__await__", None)):
        # Python's TypeError would be taken for a failure of the service, and handled.
        raise ModelError(f"a process cannot await {with_article(cls.__name__)}; {_advise_on_await(cls)}")
    return _copy_awaitable(cls.__await__(value))


def _advise_on_await(cls: type) -> str:
    if hasattr(cls, "__aenter__"):
        return "remove `await`, or write `async with` instead"
    if cls.__module__.startswith(SERVICES):
        return "remove `await`, since this call takes no step"
    return "remove `await`, or define the function that returns it with `async def`"


def start_awaitable(value: Any, *, is_whole_process: bool = False) -> Copyable:
    """Outside a task, it becomes the first one."""
    copyable = _copy_awaitable(value)
    if current_turn.get(None) is not None:
        return copyable
    return make_copyable(run_tasks(Tasks(copyable, is_whole_process=is_whole_process)))


def open_awaitable(value: Any) -> Unstarted:
    return Unstarted(lambda: _copy_awaitable(value))


def enter_async(manager: Any) -> Unstarted:
    cls = type(_make_storable(manager))
    if not (hasattr(cls, "__aenter__") and hasattr(cls, "__aexit__")):
        raise ModelError(f"`async with` got {with_article(cls.__name__)}; give it __aenter__ and __aexit__")
    return open_awaitable(cls.__aenter__(manager))


def exit_async(manager: Any, error: BaseException | None) -> Unstarted:
    return open_awaitable(type(manager).__aexit__(manager, *list_exit_arguments(error)))


def begin_async_loop(items: Any) -> Any:
    if not hasattr(cls := type(items), "__aiter__"):
        raise ModelError(f"`async for` got {with_article(cls.__name__)}; write an `async def` with `yield`")
    iterator = cls.__aiter__(items)
    return (
        AsyncGenerator(iterator, belongs_to_loop=True) if type(iterator) is AsyncGeneratorType else iterator
    )


async def fetch_item(iterator: Any) -> tuple[Any, ...]:
    """Return the next item in a tuple, or an empty one."""
    try:
        return (await anext(iterator),)
    except StopAsyncIteration:
        return ()


def end_async_loop(iterator: Any) -> None:
    """asyncio closes an abandoned generator in a new task."""
    if type(iterator) is AsyncGenerator and iterator.belongs_to_loop and iterator.needs_closing:
        current_turn.get().tasks.add_task(make_copyable(iterator.aclose()))


def check_traceback(traceback: object) -> object:
    """Translated code passes each `error.__traceback__` that it tests."""
    if traceback is None:
        _note_attribute(sys._getframe(1), "__traceback__", "which an exception loses at a pause")
    return traceback


def check_chained(context: object) -> object:
    """Likewise for `__context__`. Translated code raises an exception again, which may replace that."""
    _note_attribute(sys._getframe(1), "__context__", "which may differ from Python's in nested handlers")
    return context


def _note_attribute(caller: FrameType, name: str, problem: str) -> None:
    if is_shown(caller.f_globals):
        reason = f"{format_frame(caller)} reads {name}, {problem}; test its class or its __cause__"
        current_turn.get().note_difference(name, reason)


RUNTIME: Final[dict[str, object]] = {
    **{one.__name__: one for one in (Item, adopt, open_awaitable, find_substitute, enter_async, exit_async)},
    **{one.__name__: one for one in (begin_async_loop, fetch_item, end_async_loop, check_loop)},
    **{one.__name__: one for one in (check_traceback, check_chained)},
}
