"""The turn that a task is taking, and the reports of what its code uses but dscheck does not model."""

import sys
from contextvars import Context, ContextVar, copy_context
from dataclasses import dataclass, field
from itertools import takewhile
from traceback import walk_stack
from types import FrameType
from typing import TYPE_CHECKING, Any, Final, NoReturn

from dscheck.checker.notation.source import format_line
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.coroutines.event_loop import Tasks
    from dscheck.checker.notation.processes.coroutines.futures import Gathering, Task
    from dscheck.checker.notation.processes.registry import Processes

_ADVICE: Final = {
    **dict.fromkeys(
        ("create_task", "ensure_future", "Task", "TaskGroup", "shield", "wait", "as_completed"),
        "run the coroutines with asyncio.gather, or each as a @process",
    ),
    **dict.fromkeys(("call_soon", "call_later", "call_at"), "call the callback in an @action"),
    **dict.fromkeys(("to_thread", "run_in_executor"), "call the function after `await asyncio.sleep(0)`"),
    **dict.fromkeys(("gather", "Future"), "call it by this name in an `async def`, without `await` inside"),
    "add_done_callback": "await the future directly, or in another @process",
    "time": "pass the code a clock that reads a variable, and advance that in an @action",
}


@dataclass
class CurrentTurn:
    processes: Processes
    tasks: Tasks
    task: Task
    context: Context = field(default_factory=copy_context)
    """The context variables as the turn found them."""
    unstarted: dict[Any, Doubt] = field(default_factory=dict)
    """A doubt for each new generator, and for a weak reference to each new coroutine until it starts."""
    ending: dict[Gathering, bool] = field(default_factory=dict)
    """The gathers that are ending throughout this turn, each with whether the task has seen that."""

    def note_difference(self, subject: str, reason: str) -> None:
        """Add the doubt `not-modelled:subject`: the code uses something that may differ from asyncio's."""
        self.processes.doubts.add(Doubt(reason, name=name_doubt("not-modelled", subject)))

    def list_set_variables(self) -> list[str]:
        """Return the names of the context variables that the turn has set so far."""
        return sorted(
            variable.name
            for variable, value in copy_context().items()
            if variable not in self.context or self.context[variable] is not value
            if variable is not current_turn and not is_decimal_context(value)
        )

    def check_context(self) -> None:
        if names := self.list_set_variables():
            raise ModelError(
                f"a coroutine has set the context variable {names[0]!r}, which no state can hold; pass the "
                "value as an argument, or replace the variable by an object whose `set` does nothing"
            )


current_turn: Final = ContextVar[CurrentTurn]("the turn of a task")


def is_decimal_context(value: object) -> bool:
    """The module `decimal` sets its own context variable at its first use."""
    return type(value).__module__ == "decimal" and type(value).__name__ == "Context"


def refuse(name: str) -> NoReturn:
    advice = _ADVICE.get(name.rpartition(".")[2], "replace its caller by a small class that models it")
    raise ModelError(f"{name} is not modelled in a process; {advice}")


def refuse_attribute(imitation: object, name: str) -> NoReturn:
    """The `__getattr__` of an object that imitates its `__class__`: what it does not define is refused."""
    real = imitation.__class__
    if name.startswith("__") or not hasattr(real, name):
        raise AttributeError(f"{real.__name__!r} object has no attribute {name!r}")
    refuse(name_asyncio_caller(sys._getframe(1)) or f"{real.__name__}.{name}")


def name_asyncio_caller(frame: FrameType) -> str:
    """Return the name of the function or class by which a frame has entered asyncio; empty if it has not."""
    frames = list(takewhile(is_of_asyncio, (one for one, _ in walk_stack(frame))))
    return f"asyncio.{frames[-1].f_code.co_qualname.partition('.')[0]}" if frames else ""


def format_frame(frame: FrameType) -> str:
    return f"{frame.f_code.co_name} ({format_line(frame.f_code.co_filename, frame.f_lineno)})"


def is_of_asyncio(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).startswith("asyncio.")
