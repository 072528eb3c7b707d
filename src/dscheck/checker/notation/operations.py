"""Client operations, which actions record for @linearizable and @sequentially_consistent.

    invoke(c, "write", 1)      in the step in which the client sends its request
    respond(c)                 in the step in which it gets the reply; or else abandon(c) or fail(c)

Each call passes an `Event` to the current run. The events along a path of the search form the history that
these properties check.
"""

from collections.abc import Hashable
from dataclasses import dataclass

from dscheck.checker.notation.copies import restore_nodes
from dscheck.checker.notation.hashable import to_hashable
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.run import require_run
from dscheck.checker.notation.values import check_value, format_value, key
from dscheck.common.errors import ModelError


@dataclass(frozen=True, slots=True)
class Invoked:
    process: Node
    on: Hashable
    """The object of the operation; None if there is only one."""
    function: str
    argument: Hashable

    def identity(self) -> Hashable:
        """Return a key that is equal for events that have the same effect on the history of one object.

        `on` is left out, because each object has its own history.
        """
        return "invoke", self.process, self.function, key(self.argument)

    def __str__(self) -> str:
        argument = "" if self.argument is None else format_value(self.argument)
        return f"{self.process} invokes {self.function}({argument}){_format_object(self.on)}"


@dataclass(frozen=True, slots=True)
class Responded:
    process: Node
    on: Hashable
    result: Hashable

    def identity(self) -> Hashable:
        return "respond", self.process, key(self.result)

    def __str__(self) -> str:
        return f"{self.process} gets {format_value(self.result)}{_format_object(self.on)}"


@dataclass(frozen=True, slots=True)
class Abandoned:
    """An indeterminate completion: the operation may take effect at any later time, or never."""

    process: Node
    on: Hashable

    def identity(self) -> Hashable:
        return "abandon", self.process

    def __str__(self) -> str:
        return f"{self.process} gives up{_format_object(self.on)}"


@dataclass(frozen=True, slots=True)
class Failed:
    """A failed completion: the operation had no effect, and never will."""

    process: Node
    on: Hashable

    def identity(self) -> Hashable:
        return "fail", self.process

    def __str__(self) -> str:
        return f"{self.process} fails{_format_object(self.on)}"


Event = Invoked | Responded | Abandoned | Failed


def invoke(process: Node, function: str, argument: Hashable = None, *, on: Hashable = None) -> None:
    """Record the invocation of an operation: ``invoke(c, "write", 1)``, ``invoke(c, "read")``.

    Args:
        process: The client node. It can have one pending operation on each object.
        function: The name of a function of the specification.
        argument: The operation's argument.
        on: The object, if the property has a parameter for it.

    Raises:
        ModelError: An argument is invalid, or the caller is not an action or handler.
    """
    context = f"invoke({process!r}, {function!r}, ...)"
    if not isinstance(function, str):
        raise ModelError(f'{context}: the function must be a string, as in invoke(c, "read")')
    _record(Invoked(process, on, function, to_hashable(argument, context)), context)


def respond(process: Node, result: Hashable = None, *, on: Hashable = None) -> None:
    """Record that the client's pending operation returned `result`: ``respond(c, 1)``.

    `process`, `on` and the errors are as for `invoke`.
    """
    context = f"respond({process!r}, ...)"
    _record(Responded(process, on, to_hashable(result, context)), context)


def abandon(process: Node, *, on: Hashable = None) -> None:
    """Record that the client stops waiting: its operation may take effect at any later time, or never.

    `process`, `on` and the errors are as for `invoke`.
    """
    _record(Abandoned(process, on), f"abandon({process!r})")


def fail(process: Node, *, on: Hashable = None) -> None:
    """Record that the client's pending operation failed: it had no effect, and never will.

    `process`, `on` and the errors are as for `invoke`.
    """
    _record(Failed(process, on), f"fail({process!r})")


def _record(event: Event, context: str) -> None:
    run = require_run(context)
    if not isinstance(event.process, Node):
        raise ModelError(f"{context}: {event.process!r} is not a node; pass the client node")
    check_value(event.on, context)
    # The model may have passed a copy of a node. The event must refer to the node itself.
    run.record(restore_nodes(event))


def _format_object(on: Hashable) -> str:
    return "" if on is None else f" on {format_value(on)}"
