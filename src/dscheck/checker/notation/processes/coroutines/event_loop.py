"""The tasks and timers of one process, and the helper `run_tasks`, each of whose steps is one turn."""

import asyncio
from collections.abc import Generator, Iterator
from functools import partial, reduce
from inspect import GEN_CREATED, getgeneratorstate, isgenerator
from itertools import count
from operator import or_
from typing import Any, cast

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.processes.coroutines.finalizers import describe_finalizer
from dscheck.checker.notation.processes.coroutines.futures import Future, Task, Timer, Watcher
from dscheck.checker.notation.processes.coroutines.running_loop import run_in_turn
from dscheck.checker.notation.processes.coroutines.turn import CurrentTurn, current_turn
from dscheck.checker.notation.processes.generators import (
    Copyable,
    Frame,
    Resume,
    find_function,
    find_resume,
    get_model,
    identify_site,
)
from dscheck.checker.notation.processes.positions import (
    Nested,
    Running,
    parse_position,
)
from dscheck.checker.notation.processes.registry import Turn
from dscheck.checker.notation.processes.translation import UNCATCHABLE
from dscheck.checker.notation.source import format_line
from dscheck.checker.notation.values import format_value
from dscheck.common.errors import ModelError
from dscheck.common.user_frames import last_user_frame


class Tasks(Nested):
    has_tasks = True

    def __init__(self, main: Copyable, *, is_whole_process: bool) -> None:
        self.main = Task(0, main)
        self.is_whole_process = is_whole_process
        self.tasks: tuple[Task, ...] = (self.main,)
        """The tasks that are not done, the oldest first."""
        self.timers: tuple[Timer, ...] = ()
        self.generators: tuple[Any, ...] = ()
        """The asynchronous generators that would run some code if they were closed."""

    def list_running(self) -> Iterator[Running]:
        for task in self.tasks:
            assert task.copyable is not None
            children = task.awaited.children if isinstance(task.awaited, Watcher) else ()
            yield Running(
                task.copyable,
                "" if task is self.main else task.label,
                task.position,
                is_cancelled=task.is_cancelled,
                awaits_future=task.awaited is not None,
                awaits_tasks=any(child in self.tasks for child in children),
            )

    def add_task(self, copyable: Copyable) -> Task:
        turn = current_turn.get()
        for name in turn.list_set_variables():
            turn.note_difference(
                "context-variables",
                f"a new task does not inherit the context variable {name!r}, as it would in asyncio; pass "
                "the value as an argument",
            )
        used = {task.number for task in self.tasks}
        task = Task(next(number for number in count(1) if number not in used), copyable)
        self.tasks += (task,)
        asyncio._register_task(cast(Any, task))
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
        turns = tuple(Turn(option.label, index) for index, option in enumerate(options))
        return options[choose(turns).index]

    def advance(self, task: Task, resume: Resume, model: Any, message: object) -> None:
        """Run a task to its next pause."""
        assert task.copyable is not None
        reference, before = task.copyable
        site = identify_site(reference, before, False)
        thrown = task.wake()
        for other in self.tasks:
            other.ahead = tuple(one for one in other.ahead if one is not task)
        turn = CurrentTurn(model.layout.processes, self, task)
        try:
            if thrown is not None and not task.has_started:
                raise thrown
            task.has_started = True
            value, frame = run_in_turn(turn, partial(resume, None, model, before, message, thrown))
        except (*UNCATCHABLE, SystemExit):  # the latter ends a real loop too
            raise
        except BaseException as error:
            if task is self.main:
                self._check_main_may_end()
                raise
            _fail(task, error)
        else:
            if frame is None:
                task.end(value)
            else:
                _pause(task, (reference, frame), value)
                _note_reader(turn, frame)
        turn.processes.left_sites.add(site)
        doubts = turn.processes.doubts
        doubts.update(doubt for call, doubt in turn.unstarted.items() if _is_dropped(call))
        doubts.update(filter(None, map(describe_finalizer, tuple(model.layout.singletons.classes))))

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


def _note_reader(turn: CurrentTurn, frame: Frame) -> None:
    """To note a task that cannot look at the gather would only multiply the states."""
    for gathering, is_seen in turn.ending.items():
        if gathering is not turn.task.awaited and (is_seen or _has_local(frame, gathering)):
            gathering.note_reader(turn.task)


def _has_local(frame: Frame, value: object) -> bool:
    return any(_has_local(one, value) if type(one) is tuple else one is value for one in frame)


def _is_dropped(call: Any) -> bool:
    return getgeneratorstate(call) == GEN_CREATED if isgenerator(call) else call() is None


def _expire(timer: Timer) -> None:
    assert timer.callback is not None
    timer.callback()
    timer.cancel()


def _fail(task: Task, error: BaseException) -> None:
    if isinstance(error, asyncio.CancelledError):
        task.end_cancelled(error)
        return
    if (frame := last_user_frame(error)) and not hasattr(error, "__notes__"):  # a state keeps no traceback
        vars(error)["__notes__"] = [f"raised in a task, at {format_line(frame.filename, frame.lineno or 0)}"]
    task.finish("failed", error)


def _pause(task: Task, copyable: Copyable, yielded: object) -> None:
    task.copyable = copyable
    if isinstance(yielded, Future):
        task.wait(yielded)
    elif (position := parse_position(yielded)) is not None:
        task.position = position
    else:
        raise ModelError(
            f"{find_function(copyable[0]).__name__} awaits something that yields {format_value(yielded)}; "
            'a helper may write `yield`, `yield "name"`, or `m = yield Vote`'
        )
