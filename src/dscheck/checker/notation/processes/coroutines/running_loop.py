"""What asyncio finds as its running loop, its current task and its other tasks during a turn.

However a function of asyncio is imported or called, it needs a loop, a future or a task to have an effect.
These define what is modelled, and refuse every other attribute.
"""

import asyncio
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import copy_context
from functools import partial
from itertools import takewhile
from threading import RLock
from traceback import walk_stack
from types import FrameType, FunctionType, MethodType
from typing import Any, Final

from dscheck.checker.notation.code_index.contents import walk_contents
from dscheck.checker.notation.code_index.libraries import find_module, find_package
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.introspection import ComparedByIdentity
from dscheck.checker.notation.processes.coroutines.futures import Future, Timer
from dscheck.checker.notation.processes.coroutines.turn import (
    CurrentTurn,
    current_turn,
    format_frame,
    is_decimal_context,
    is_of_asyncio,
    name_asyncio_caller,
    refuse,
)
from dscheck.checker.notation.processes.positions import is_shown
from dscheck.checker.notation.run import require_run
from dscheck.common.errors import ModelError
from dscheck.common.user_frames import is_user_code

_TIMEOUT_MODULES: Final = ("asyncio.timeouts", "async_timeout")
"""These use the loop's clock only to compute a deadline."""
_SCHEDULING: Final = ("call_soon", "call_soon_threadsafe", "call_later", "call_at", "create_task")
_ACTING_ON_TASKS: Final = frozenset(("cancel", "gather", "wait"))
_lock: Final = RLock()
"""asyncio allows a loop one task at a time, but two engines may search side by side."""


def run_in_turn[T](turn: CurrentTurn, function: Callable[[], T]) -> T:
    """Call a function as the code of a task. No other run sees the context variables that it sets."""
    context = copy_context()
    try:
        with _lock, _running(turn.task), _listing_tasks(turn), _watching_real_loops():
            return context.run(_call, turn, function)
    finally:
        for variable, value in context.items():
            if is_decimal_context(value):
                variable.set(value)


def _call[T](turn: CurrentTurn, function: Callable[[], T]) -> T:
    current_turn.set(turn)
    result = function()
    turn.check_context()
    return result


def _list_callers() -> list[FrameType]:
    """Return the frames of the current turn that are outside this module, the innermost first."""
    frames = (frame for frame, _ in walk_stack(sys._getframe(1)))
    inside = takewhile(lambda frame: frame.f_code is not _call.__code__, frames)
    return [frame for frame in inside if frame.f_globals is not globals()]


# -- the modelled loop


@contextmanager
def _running(task: Any) -> Iterator[None]:
    """The search itself may run in a real loop and task, as in a notebook."""
    outer_loop: Any = asyncio._get_running_loop()
    outer_task = asyncio.current_task() if outer_loop else None
    if outer_task:
        asyncio._leave_task(outer_loop, outer_task)
    try:
        asyncio._set_running_loop(_LOOP)
        asyncio._enter_task(_LOOP, task)
        yield
    finally:
        if asyncio.current_task(_LOOP) is not None:  # Ctrl-C may have come first
            asyncio._leave_task(_LOOP, task)
        asyncio._set_running_loop(outer_loop)
        if outer_task:
            asyncio._enter_task(outer_loop, outer_task)


def add_timer(callback: Callable[..., object], *arguments: object) -> Timer:
    turn, name = current_turn.get(), "the timeout"
    if shown := [frame for frame in _list_callers() if is_shown(frame.f_globals)]:
        name += f" of line {shown[0].f_lineno}"
    if turn.task is not turn.tasks.main:
        name += f" in {turn.task.label}"
    timer = Timer(name, partial(callback, *arguments) if arguments else callback)
    turn.tasks.timers += (timer,)
    return timer


_FOR_TIMEOUTS: Final = {
    "time": lambda: 0,
    "call_soon": add_timer,
    "call_at": lambda _when, *call: add_timer(*call),
}


class _Loop(ComparedByIdentity):
    slow_callback_duration = 0.1
    """This setting affects only asyncio's log."""

    def __repr__(self) -> str:
        return "loop"

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return asyncio.BaseEventLoop  # for `isinstance`

    def create_future(self) -> Future:
        return Future()

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def __getattr__(self, name: str) -> Any:
        if (turn := current_turn.get(None)) and name in turn.processes.loop_attributes:
            return turn.processes.loop_attributes[name]
        if name.startswith("__") or not hasattr(asyncio.BaseEventLoop, name):
            raise AttributeError(f"the loop of a process has no attribute {name!r}")
        caller = sys._getframe(1)
        if name == "get_debug" and not is_of_asyncio(caller):  # no frame shows a constructor in C
            refuse("loop.get_debug, asyncio.Task or asyncio.Future")
        if name not in _FOR_TIMEOUTS or caller.f_globals.get("__name__") not in _TIMEOUT_MODULES:
            refuse(name_asyncio_caller(caller) or f"loop.{name}")
        return _FOR_TIMEOUTS[name]

    def __setattr__(self, name: str, value: object) -> None:
        if name != "slow_callback_duration" and (turn := current_turn.get(None)):
            turn.processes.loop_attributes[name] = value
            turn.note_difference(
                f"loop.{name}", f"a process sets loop.{name}, which no state can hold; keep it in a variable"
            )


_LOOP: Final[Any] = _Loop()
Future._loop = _LOOP


# -- all_tasks


@contextmanager
def _listing_tasks(turn: CurrentTurn) -> Iterator[None]:
    """Let `asyncio.all_tasks` find the tasks of the process. `Tasks.add_task` registers the new ones."""
    others = _OtherProcesses()
    task: Any
    try:
        for task in (*turn.tasks.tasks, others):
            asyncio._register_task(task)
        yield
    finally:
        for task in (*turn.tasks.tasks, others):
            asyncio._unregister_task(task)


class _OtherProcesses:
    """Stands for their tasks, which a step cannot reach. Only `all_tasks` calls its methods."""

    def get_loop(self) -> Any:
        return _LOOP

    def done(self) -> bool:
        if (turn := current_turn.get(None)) is None:  # another thread has called
            return True
        instances = turn.processes.places.values()
        if sum(process.is_coroutine or not turn.tasks.is_whole_process for process in instances) > 1:
            message = (
                "asyncio.all_tasks is not modelled for several processes; run their coroutines in one, with "
                "asyncio.gather, or let each add its asyncio.current_task() to a variable"
            )
            caller = next(frame for frame in _list_callers() if not is_of_asyncio(frame))
            if not _ACTING_ON_TASKS.isdisjoint(used_names(caller.f_code)):
                raise ModelError(message)
            turn.note_difference("all_tasks", message)  # they may only be logged
        return True


# -- real loops


@contextmanager
def _watching_real_loops() -> Iterator[None]:
    """Notice each use of a loop such as a global `LOOP = asyncio.get_event_loop()`."""
    cls: Any = asyncio.AbstractEventLoop
    cls.__getattribute__ = _get_from_real_loop
    try:
        yield
    finally:
        del cls.__getattribute__


def _get_from_real_loop(loop: object, name: str) -> Any:
    attribute = object.__getattribute__(loop, name)
    if name.startswith("_") or (turn := current_turn.get(None)) is None or not (place := _locate_use(turn)):
        return attribute
    turn.note_difference(
        "real-loop", f"{place} uses a real event loop, which no search runs; write asyncio.get_running_loop()"
    )

    def schedule(*arguments: object, **options: object) -> object:
        if _may_reach_state(arguments):
            refuse(f"{place}: loop.{name}")
        return attribute(*arguments, **options)

    return schedule if name in _SCHEDULING else attribute


def _may_reach_state(values: tuple[object, ...]) -> bool:
    """Return whether they hold the model, a node, a proxy, a modelled future or a variable's object."""
    layout = require_run("a callback").layout
    assert layout is not None
    stored = set(layout.singletons.classes) - {FunctionType, MethodType}
    return any(
        issubclass(cls, VariableOwner) or cls in stored or find_package(find_module(cls)) == "dscheck"
        for cls in map(type, walk_contents(values, lambda _: True))
    )


def _locate_use(turn: CurrentTurn) -> str:
    """Return the place in the model's code that uses a real loop; empty if other code does."""
    frames = _list_callers()
    if any(frame.f_code.co_name == "__del__" for frame in frames):  # the garbage collector has called
        return ""
    caller = next((frame for frame in frames if not is_of_asyncio(frame)), None)
    if caller is None:
        return ""
    file = caller.f_code.co_filename
    if not is_user_code(file) and file not in turn.processes.list_files():  # such as a notebook's `print`
        return ""
    return format_frame(caller)
