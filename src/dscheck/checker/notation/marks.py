"""Marks that decorators such as `@action` put on methods, and the lookup of marked methods.

A decorator returns the method itself, with a `Mark` as an attribute. `declared_in` collects such methods:

>>> class Base:
...     safe = mark(lambda self: True, "always")
>>> class Derived(Base):
...     def safe(self): return False  # an override inherits the mark
>>> [(declared.kind, str(declared)) for declared in declared_in(Derived)]
[('always', 'Derived.safe')]
"""

import inspect
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from linecache import getline
from types import FrameType, FunctionType
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.conditions import describe_value
from dscheck.checker.notation.members import list_members
from dscheck.checker.notation.messages import suggest_keywords, unseal
from dscheck.checker.notation.real_objects import load_links
from dscheck.checker.notation.run import current_run
from dscheck.common.errors import ModelError, call_model_method
from dscheck.common.formatting import with_article

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process

MARKED: Final = "__dscheck_marked__"
"""The class attribute that lists the marked functions which the class has lost, each with what replaced it.

For example, a second `def safe` replaces the first, which would then never be checked. lost_marks.py reports
these.
"""
REMOTE: Final = "_dscheck_remote"
"""The attribute of a @remote method. Its value is that decorator, for the overrides of the method."""
_MARK = "_dscheck_mark"
_ATOMICITY_ADVICE = (
    "must run atomically; write it without `yield`, `async` and `await`, as several actions if necessary, or "
    "as a @process"
)
_COMBINED_KINDS = {
    ("always", "always"): "always",
    ("always", "every_step"): "every_step",
    ("always", "leads_to"): "leads_to",
    ("always", "sometimes"): "recoverable",
    ("always", "recoverable"): "recoverable",
    ("always", "eventually"): "always_eventually",
    ("always", "always_eventually"): "always_eventually",
    ("always", "eventually_always"): "eventually_always",
    ("eventually", "always"): "eventually_always",
    ("eventually", "eventually"): "eventually",
    ("eventually", "always_eventually"): "always_eventually",
    ("eventually", "eventually_always"): "eventually_always",
}
"""The single decorator that means the same as two stacked ones, by the outer and the inner."""


@dataclass(frozen=True)
class Mark:
    kind: str
    options: Mapping[str, Any]


@dataclass(frozen=True, eq=False)
class Declared:
    """A marked method of a model class."""

    kind: str
    """The name of its decorator, such as "action", "receive" (a message handler), "bound" or "always"."""
    name: str
    function: Callable[..., Any]
    """The undecorated function; its first argument is the model."""
    options: Mapping[str, Any]
    owner: type
    node_classes: tuple[type, ...] = ()
    """For a method of nodes: the classes that have it. `function` then takes the node after the model."""

    @property
    def method(self) -> Any:
        """The function as the user wrote it."""
        return getattr(self.node_classes[0], self.attribute) if self.node_classes else self.function

    @property
    def attribute(self) -> str:
        """Its name in its class. `name` may have a prefix if it is a method of nodes."""
        return str(self.options.get("attribute", self.name))

    @property
    def takes_several(self) -> bool:
        """Whether it is a handler that takes a tuple of messages; its options then list their classes."""
        return "messages" in self.options

    @property
    def is_process(self) -> bool:
        """A process is marked as an action. A model's `Behaviour` replaces it by its steps."""
        return self.options.get("decorator") == "process"

    @property
    def processes(self) -> Sequence[Process]:
        """The processes of which it is a step; none for any other method."""
        processes: Sequence[Process] = self.options.get("processes", ())
        return processes

    @property
    def is_implicit(self) -> bool:
        """Whether it is the @ends that a model with processes gets if it has none."""
        return "is_implicit" in self.options

    def __str__(self) -> str:
        return f"{self.owner.__name__}.{self.attribute}"

    def perform(self, model: object, *args: object) -> None:
        """Run an action, handler or refinement mapping in the current run; it must return None."""
        if self.kind == "receive":
            node, received = args
            args = node, tuple(map(unseal, received)) if type(received) is tuple else unseal(received)
        check_returns_none(self, self.call(model, *map(unpack, args)))

    def call(self, model: object, *args: object) -> object:
        if (run := current_run()) is not None and run.layout is not None and run.layout.precision.globals:
            load_links(run, run.layout)  # the method may read a global without reading a variable
        try:
            return call_model_method(self.function, model, *args)
        except (TypeError, AttributeError) as error:
            from dscheck.checker.notation.service_errors import add_service_advice

            if isinstance(error, TypeError):
                suggest_keywords(error)
            add_service_advice(error, mark_of)
            raise


def check_returns_none(method: object, result: object) -> None:
    """Reject a result from a method that is run only for its effects: the result would be ignored."""
    if result is None:
        return
    if isinstance(result, Awaitable | Iterator | AsyncIterator):
        raise ModelError(
            f"{method} returned {with_article(type(result).__name__)}, which has not run: "
            f"it {_ATOMICITY_ADVICE}"
        )
    raise ModelError(
        f"{method} returned {describe_value(result)}, which would be ignored; write require(...) for its "
        "guard, and assign variables for its effect"
    )


def mark[F: Callable[..., Any]](function: F, kind: str, **options: Any) -> F:
    decorator = options.get("decorator", kind)
    if not inspect.isfunction(function):
        raise ModelError(
            f"@{decorator}: {function!r} is not a method; write `@{decorator}` right above "
            "`def name(self, ...)`"
        )
    code = function.__code__
    if code.co_name == "<lambda>" and getline(code.co_filename, code.co_firstlineno).lstrip().startswith("@"):
        # The lambda would be called with the method below, and its result would replace that method.
        raise ModelError(
            f"@{kind} takes no function as an argument; write `@{kind}` right above `def name(self, ...)`, "
            "and the condition in that method"
        )
    if decorator == "process":
        if inspect.isasyncgenfunction(function):
            raise ModelError(
                f"{function.__qualname__}: an `async def` process cannot have `yield`; pause with "
                "`await asyncio.sleep(0)`, or await a plain helper that has the `yield`"
            )
    elif inspect.isgeneratorfunction(function) or inspect.iscoroutinefunction(function):
        raise ModelError(f"{function.__qualname__}: a method marked @{kind} {_ATOMICITY_ADVICE}")
    if REMOTE in vars(function):
        raise ModelError(f"{function.__qualname__} is marked @remote and @{decorator}; write two methods")
    if (other := mark_of(function)) is not None:
        advice = "write two methods"
        if combined := _COMBINED_KINDS.get((kind, other.kind)):
            advice = f"decorators do not nest: write @{combined} alone, two methods, or a @temporal formula"
        earlier = other.options.get("decorator", other.kind)
        raise ModelError(f"{function.__qualname__} is marked @{earlier} and @{decorator}; {advice}")
    # Inside a class body, the function is recorded, so that its loss can be detected. Elsewhere it may still
    # be attached to a class later, but not once steps run: the methods are collected by then.
    if (namespace := _find_class_body(function)) is not None:
        namespace.setdefault(MARKED, _ClassBody()).append(function)
    elif (run := current_run()) is not None and not run.is_setup:
        raise ModelError(
            f"@{kind} is applied to {function.__name__} while a step or property runs, where it has no "
            "effect; write it above a method of the model"
        )
    setattr(function, _MARK, Mark(kind, options))
    return function


def _find_class_body(function: Callable[..., Any]) -> dict[str, Any] | None:
    code = getattr(inspect.unwrap(function), "__code__", None)
    # The code that defines a function has the function's code among its constants.
    frame: FrameType | None = sys._getframe(1)
    while frame and not any(constant is code for constant in frame.f_code.co_consts):
        frame = frame.f_back
    # The defining code may also be a function, which has the flag CO_OPTIMIZED, or a module, which has no
    # `__qualname__`.
    if code is None or frame is None or frame.f_code.co_flags & inspect.CO_OPTIMIZED:
        return None
    return frame.f_locals if "__qualname__" in frame.f_locals else None


class _ClassBody(list[Any]):
    """The functions that a class body has marked, stored in that body as `MARKED`.

    Python calls `__set_name__` when the class is complete. The list then replaces itself by the functions
    that the class has lost, or removes itself if there are none.
    """

    def __set_name__(self, owner: type, name: str) -> None:
        members = vars(owner)
        kept = {id(inspect.unwrap(member)) for member in members.values() if mark_of(member)}
        # A function whose name was deleted or set to None counts as removed on purpose.
        displaced = tuple(
            (function, members[function.__name__])
            for function in self
            if id(inspect.unwrap(function)) not in kept and members.get(function.__name__) is not None
        )
        if displaced:
            setattr(owner, name, displaced)
        else:
            delattr(owner, name)


def mark_of(value: object) -> Mark | None:
    return getattr(value, _MARK, None) if isinstance(value, FunctionType) else None


def list_remote_methods(cls: type) -> list[FunctionType]:
    return [one for _, _, one in list_members(cls) if isinstance(one, FunctionType) and REMOTE in vars(one)]


def declared_in(cls: type) -> list[Declared]:
    """Return the marked methods of a class in order of definition, inherited ones first.

    An override keeps the position of the overridden method, and its mark unless it has its own.
    """
    methods: dict[str, Declared | None] = {}
    for base, name, value in list_members(cls):
        inherited = methods.get(name)
        own_mark = mark_of(value)
        if own_mark is None and inherited is not None and inspect.isfunction(value):
            own_mark = Mark(inherited.kind, inherited.options)
        if own_mark is not None:
            methods[name] = Declared(own_mark.kind, name, value, own_mark.options, base)
        elif inherited is not None:
            methods[name] = None  # `crash_disk = None` in a subclass removes the action
    return [declared for declared in methods.values() if declared is not None]


def set_processes(step: Callable[..., Any], processes: Sequence[Process]) -> None:
    """Note on a generated function that it runs the code of these processes."""
    vars(step)["processes"] = processes


def get_processes(function: Callable[..., Any]) -> Sequence[Process]:
    """Return the processes whose code a generated step runs; none for any other function."""
    return getattr(function, "processes", ())
