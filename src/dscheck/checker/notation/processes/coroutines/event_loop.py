"""The tasks and timers of one process, and the helper `run_tasks`, each of whose steps is one turn.

During a turn, asyncio finds `_LOOP` as its running loop. That offers futures and timeouts, and refuses the
rest.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from contextvars import Context, ContextVar, copy_context
from functools import reduce
from inspect import GEN_CREATED, getgeneratorstate, isgenerator
from itertools import count, takewhile
from operator import or_
from threading import RLock
from traceback import walk_stack
from types import FrameType
from typing import Any, Final, NamedTuple, NoReturn

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.introspection import ComparedByIdentity
from dscheck.checker.notation.processes.coroutines.futures import Future, Task, Timer, Watcher
from dscheck.checker.notation.processes.generators import (
    Copyable,
    Resume,
    find_function,
    find_resume,
    get_model,
    identify_site,
)
from dscheck.checker.notation.processes.positions import (
    UNNAMED,
    Nested,
    Running,
    is_shown,
    parse_position,
)
from dscheck.checker.notation.processes.registry import Turn
from dscheck.checker.notation.processes.translation import UNCATCHABLE
from dscheck.checker.notation.source import format_line
from dscheck.checker.notation.values import format_value
from dscheck.common.errors import ModelError
from dscheck.common.user_frames import last_user_frame

_TIMEOUT_MODULES: Final = ("asyncio.timeouts", "async_timeout")
"""These use the loop's clock only to compute a deadline."""
_ADVICE: Final = {
    **dict.fromkeys(
        ("create_task", "ensure_future", "Task", "TaskGroup", "shield", "wait", "as_completed"),
        "run the coroutines with asyncio.gather, or each as a @process",
    ),
    **dict.fromkeys(("call_soon", "call_later", "call_at"), "call the callback in an @action"),
    **dict.fromkeys(("to_thread", "run_in_executor"), "call the function after `await asyncio.sleep(0)`"),
    **dict.fromkeys(("gather", "Future"), "call it by this name in an `async def`, without `await` inside"),
    "time": "pass the code a clock that reads a variable, and advance that in an @action",
}


class Tasks(Nested):
    has_tasks = True

    def __init__(self, main: Copyable, *, is_whole_process: bool) -> None:
        self.main = Task("task 0", main)
        self.is_whole_process = is_whole_process
        self.tasks: tuple[Task, ...] = (self.main,)
        """Those that are not done, the oldest first."""
        self.timers: tuple[Timer, ...] = ()
        self.generators: tuple[Any, ...] = ()
        """The asynchronous generators that would run some code if they were closed."""

    def list_running(self) -> Iterator[Running]:
        for task in self.tasks:
            assert task.copyable is not None
            children = task.awaited.children if isinstance(task.awaited, Watcher) else ()
            yield Running(
                task.copyable,
                "" if task is self.main else task.name,
                task.position,
                is_cancelled=task.must_cancel or (task.awaited is not None and task.awaited.cancelled()),
                awaits_future=task.awaited is not None,
                awaits_tasks=any(child in self.tasks for child in children),
            )

    def add_task(self, copyable: Copyable) -> Task:
        names = {task.name for task in self.tasks}
        name = next(name for number in count(1) if (name := f"task {number}") not in names)
        self.tasks += (task := Task(name, copyable),)
        return task

    def choose_turn(self, message: object) -> Task | Timer:
        options: list[Task | Timer] = []
        if message is not None:
            waiting = (task for task in self.tasks if isinstance(message, task.position.awaited))
            options += [task for task in waiting if not task.must_cancel]
        else:
            options += [task for task in self.tasks if task.has_started and task.is_ready]
            options += [task for task in self.tasks if not task.has_started][:1]  # they start in order
            options += self.timers
        require(len(options) > 0)
        if len(self.tasks) + len(self.timers) == 1:
            return options[0]
        turns = tuple(Turn(option.name, index) for index, option in enumerate(options))
        return options[choose(turns).index]

    def advance(self, task: Task, resume: Resume, model: Any, message: object) -> None:
        """Run a task to its next pause."""
        assert task.copyable is not None
        reference, before = task.copyable
        site = identify_site(reference, before, False)
        thrown = asyncio.CancelledError() if task.must_cancel else None
        task.must_cancel, task.awaited, task.position = False, None, UNNAMED
        unstarted: dict[Any, str] = {}
        try:
            if thrown is not None and not task.has_started:
                raise thrown
            task.has_started = True
            with _running(CurrentTurn(self, task, unstarted)):
                value, frame = resume(None, model, before, message, thrown)
        except UNCATCHABLE:
            raise
        except BaseException as error:
            if task is self.main:
                self._check_main_may_end()
                raise
            _fail(task, error)
        else:
            if frame is None:
                task.finish("cancelled" if task.must_cancel else "finished", value)
            else:
                _pause(task, (reference, frame), value)
        processes = model.layout.processes
        processes.left_sites.add(site)
        processes.dropped_calls.update(warning for call, warning in unstarted.items() if _is_dropped(call))

    def remove_finished(self) -> None:
        self.tasks = tuple(task for task in self.tasks if not task.done())
        self.timers = tuple(timer for timer in self.timers if timer.callback is not None)
        self.generators = tuple(one for one in dict.fromkeys(self.generators) if one.needs_closing)
        if self.main.done():
            self._check_main_may_end()
        if self.generators and not self.tasks:
            raise ModelError(
                f"{self.generators[0]} is left unfinished inside `try` or `with`, and asyncio would close it "
                "at an unknown time; write `async with contextlib.aclosing(...)`"
            )

    def _check_main_may_end(self) -> None:
        if not self.is_whole_process and any(task is not self.main for task in self.tasks):
            raise ModelError(
                "a coroutine has returned to `yield from` while its other tasks go on; write the process "
                "with `async def` and `await`"
            )

    def find_position(self) -> object:
        """Return what the process yields: the name and the messages of all its tasks."""
        names = sorted({task.position.name for task in self.tasks if task.position.name is not None})
        if len(names) > 1:
            raise ModelError(
                f"two tasks of a process are at {names[0]!r} and {names[1]!r}, but a process has one "
                "position; keep the progress of tasks in variables"
            )
        awaited = reduce(or_, (cls for task in self.tasks for cls in task.position.awaited), None)
        return (names[0], awaited) if names else awaited


def run_tasks(tasks: Tasks) -> Generator[Any, Any, Any]:
    message = None
    while True:
        turn: Any = tasks.choose_turn(message)
        if isinstance(turn, Timer):
            _expire(turn)
        else:
            resume = find_resume(turn.copyable[0])  # here, where the audit of sets finds it
            model = yield from get_model()
            tasks.advance(turn, resume, model, message)
        tasks.remove_finished()
        if not tasks.tasks:
            return tasks.main.result()
        message = yield tasks.find_position()


def _is_dropped(call: Any) -> bool:
    return getgeneratorstate(call) == GEN_CREATED if isgenerator(call) else call() is None


def _expire(timer: Timer) -> None:
    assert timer.callback is not None
    timer.callback()
    timer.cancel()


def _fail(task: Task, error: BaseException) -> None:
    if isinstance(error, asyncio.CancelledError):
        task.finish("cancelled", None)
        return
    if (frame := last_user_frame(error)) and not hasattr(error, "__notes__"):  # a state keeps no traceback
        vars(error)["__notes__"] = [f"raised in a task, at {format_line(frame.filename, frame.lineno or 0)}"]
    task.set_exception(error)


def _pause(task: Task, copyable: Copyable, yielded: object) -> None:
    task.copyable = copyable
    if isinstance(yielded, Future):
        task.awaited = yielded
        task.must_cancel = task.must_cancel and not yielded.cancel()
    elif (position := parse_position(yielded)) is not None:
        task.position = position
    else:
        raise ModelError(
            f"{find_function(copyable[0]).__name__} awaits something that yields {format_value(yielded)}; "
            'a helper may write `yield`, `yield "name"`, or `m = yield Vote`'
        )


class CurrentTurn(NamedTuple):
    tasks: Tasks
    task: Task
    unstarted: dict[Any, str]
    """A warning for each new generator, and for a weak reference to each new coroutine until it starts."""


current_turn: Final = ContextVar[CurrentTurn]("the turn of a task")


@contextmanager
def _running(turn: CurrentTurn) -> Iterator[None]:
    """Show asyncio the modelled loop and task. The search itself may run in real ones, as in a notebook."""
    task: Any = turn.task
    outer_loop: Any = asyncio._get_running_loop()
    outer_task = asyncio.current_task() if outer_loop else None
    if outer_task:
        asyncio._leave_task(outer_loop, outer_task)
    token = current_turn.set(turn)
    context = copy_context()
    with _LOOP.lock:
        try:
            asyncio._set_running_loop(_LOOP)
            asyncio._enter_task(_LOOP, task)
            yield
            _check_unchanged(context)
        finally:
            if asyncio.current_task(_LOOP) is not None:  # Ctrl-C may have come first
                asyncio._leave_task(_LOOP, task)
            asyncio._set_running_loop(outer_loop)
            current_turn.reset(token)
            if outer_task:
                asyncio._enter_task(outer_loop, outer_task)


def _check_unchanged(before: Context) -> None:
    for variable, value in copy_context().items():
        is_same = variable in before and before[variable] is value
        if not is_same and type(value).__module__ != "decimal":  # that sets its own at the first use
            raise ModelError(
                f"a coroutine has set the context variable {variable.name!r}, which no state can hold; pass "
                "the value as an argument, or replace the variable by an object whose `set` does nothing"
            )


def add_timer(callback: Callable[[], object]) -> Timer:
    tasks, task, _ = current_turn.get()
    lines = (line for frame, line in walk_stack(sys._getframe()) if is_shown(frame.f_globals))
    name = f"the timeout of line {next(lines, 0)}"
    tasks.timers += (timer := Timer(name if task is tasks.main else f"{name} in {task.name}", callback),)
    return timer


def refuse(name: str) -> NoReturn:
    advice = _ADVICE.get(name.rpartition(".")[2], "replace its caller by a small class that models it")
    raise ModelError(f"{name} is not modelled in a process; {advice}")


class _Loop(ComparedByIdentity):
    lock = RLock()
    """asyncio allows a loop one task at a time, but two engines may search side by side."""

    def __repr__(self) -> str:
        return "loop"

    def create_future(self) -> Future:
        return Future()

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def __getattr__(self, name: str) -> Any:
        caller = sys._getframe(1)
        if name.startswith("_") or not hasattr(asyncio.AbstractEventLoop, name):
            raise AttributeError(name)
        if caller.f_globals.get("__name__") in _TIMEOUT_MODULES:
            if name == "time":
                return lambda: 0
            if name in ("call_at", "call_soon"):
                return lambda *arguments: add_timer(arguments[-1])
        if frames := list(takewhile(_is_of_asyncio, (frame for frame, _ in walk_stack(caller)))):
            refuse(f"asyncio.{frames[-1].f_code.co_qualname.partition('.')[0]}")
        refuse("asyncio.Task or asyncio.Future" if name == "get_debug" else f"loop.{name}")


def _is_of_asyncio(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).startswith("asyncio.")


_LOOP: Final[Any] = _Loop()
