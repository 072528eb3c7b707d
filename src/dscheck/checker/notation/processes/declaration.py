"""The public part: `process` marks a method, and `at` tests where an instance is."""

import inspect
from collections.abc import Callable, Collection, Generator, Mapping
from types import MethodType
from typing import TYPE_CHECKING, Any, TypeVar, cast, overload

from dscheck.checker.notation.actions import Fair, check_fairness
from dscheck.checker.notation.marks import mark
from dscheck.checker.notation.values import format_value
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process

Result = TypeVar("Result")

Steps = Generator[Any, Any, Result]
"""The return type of a process, `Steps[None]`, or of a helper with `yield`, such as `Steps[int]`."""


@overload
def process[Method: Callable[..., Any]](function: Method) -> Method: ...
@overload
def process[Method: Callable[..., Any]](
    *, fair: Fair = ..., fair_at: Mapping[str, Fair] = ...
) -> Callable[[Method], Method]: ...
def process(function: Any = None, *, fair: Fair = True, fair_at: Mapping[str, Fair] | None = None) -> Any:
    """Mark a generator or an `async def` as a process: sequential code, with an instance for each argument.

    The code between two `yield`s is one atomic step. `yield "name"` names a position, and `m = yield Vote`
    waits for a message. A crash of its first node argument restarts it.

    Args:
        function: The method, which must return None.
        fair: The fairness of its steps, as for `action`.
        fair_at: Another fairness for the steps from some named positions: `{"idle": False}`.

    Raises:
        ModelError: A fairness is invalid, or `function` is not a method.
    """
    if not isinstance(fair_at := {} if fair_at is None else fair_at, Mapping):
        raise ModelError(f'@process(fair_at={fair_at!r}): write a dict, such as {{"idle": False}}')
    for one in (fair, *fair_at.values()):
        check_fairness(function, "process", one)
    if function is None:
        return lambda function: process(function, fair=fair, fair_at=fair_at)  # type: ignore[call-overload]
    return mark(function, "action", decorator="process", fair=fair, fair_at=dict(fair_at))


def at(position: str | Collection[str], method: Callable[..., Any], /, *args: Any) -> bool:
    """Return whether an instance of a process is at a named position: ``at("critical", self.run, t)``.

    Args:
        position: A name that it yields, or "done" after it has returned; or several, of which any may hold.
        method: The process.
        args: All arguments of the instance.

    Raises:
        ModelError: There is no such process, instance or position.
    """
    found, names = find_test(position, method, args)
    owner = cast(Any, method).__self__
    return found.is_at(owner.layout.model, (owner, *args) if found.is_of_node else args, names)


def find_test(position: Any, method: Any, args: tuple[Any, ...]) -> tuple[Process, frozenset[str]]:
    """Check the arguments of `at`, and return the process and the names."""
    from dscheck.checker.notation.processes.steps import check_names

    layout = getattr(method.__self__, "layout", None) if type(method) is MethodType else None
    if layout is not None and layout.model.in_setup:
        raise ModelError("at(...) is for steps and properties; in setup, every process is at its start")
    found = next((one for one in getattr(layout, "processes", ()) if one.function is method.__func__), None)
    if found is None:
        given = "a call" if inspect.isgenerator(method) else getattr(method, "__name__", format_value(method))
        raise ModelError(
            f'at(...) was given {given}; write a process without a call, as in at("critical", self.run, t)'
        )
    is_name = isinstance(position, str) or not isinstance(position, Collection)
    check_names(found, names := [position] if is_name else list(position), "at(...)")
    own = (method.__self__,) if found.is_of_node else ()
    if (*own, *args) not in found.instances:
        example = ", ".join(map(format_value, next(iter(found.instances), ())[len(own) :]))
        raise ModelError(
            f"at(...): {found.name} has no instance ({', '.join(map(format_value, args))}); write all its "
            f"arguments, such as ({example})"
        )
    found.tested_names.update(names)
    return found, frozenset(names)
