"""The steps of a search and the network, in Python that is compiled like a model.

They do what ../instances.py, ../faults.py and ../networks.py do in a tracked run. Each function for a step
takes the constants that select it, and then the arguments of its instances. The functions without a body are
intrinsics, as in library.py.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import Any

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.rules.native.cells import PARTITION, UP
from dscheck.checker.rules.native.library import run_helper


def get_channel(receiver: Node, sender: Node | None) -> Any:
    """Return the container with the messages to a node. Only a FIFO network needs the sender."""


def has_class(value: object, classes: Collection[type]) -> Any:
    """Return whether the class of a value is one of these."""


def matches(message: object, wanted: dict[str, Any]) -> Any:
    """Return whether some fields of a message have these values."""


def write_cell(owner: Any, name: str, value: Any) -> None:
    """Assign a variable, or a cell that only faults may change."""


def reset_volatile(node: Node) -> None:
    """Give its volatile variables their declared values. The step must not read them afterwards."""


# -- the network


def send(model: Any, sender: Any, /, to: Any, m: Any) -> None:
    if not isinstance(m, Message):
        raise TypeError
    message = run_helper("expect_value", replace(m, src=None if m._is_anonymous else sender, dst=to))
    if model.network == "fifo":
        get_channel(to, message.src).append(message)
    elif model.network == "bag":
        copies = get_channel(to, None)
        copies[message] = copies.get(message, 0) + 1
    else:
        get_channel(to, None).add(message)


def list_in_flight(model: Any, kind: type, receivers: Any, senders: Any, /, **wanted: Any) -> Any:
    """`senders` has None for an unordered network."""
    messages = {
        message
        for receiver in receivers
        for sender in senders
        for message in get_channel(receiver, sender)
        if isinstance(message, kind) and matches(message, wanted)
    }
    return run_helper("seal", messages)


def is_in_flight(message: Any, messages: Any) -> bool:
    if not isinstance(message, Message):
        return False
    if message.dst is None or (message.src is None) != message._is_anonymous:
        raise ValueError
    return message in messages


def _select(model: Any, classes: Collection[type], receiver: Node, sender: Node | None) -> Any:
    """Return a message of one of these classes that is next in a channel."""
    channel = get_channel(receiver, sender)
    require(len(channel) > 0)
    if model.network == "fifo":
        require(has_class(channel[0], classes))
        return channel[0]
    return choose([message for message in channel if has_class(message, classes)])


def _take(model: Any, message: Any, receiver: Node, sender: Node | None) -> None:
    channel = get_channel(receiver, sender)
    if model.network == "fifo":
        del channel[0]
    elif model.network == "bag":
        channel[message] -= 1
        if not channel[message]:
            del channel[message]
    elif model.network == "set":
        channel.remove(message)


def _require_deliverable(model: Any, message: Any, receiver: Node) -> None:
    require(receiver.up)
    if model.layout.partition is not None and (side := getattr(model, PARTITION)) is not None:
        require(message.src is None or (message.src in side) == (receiver in side))


def _spend(model: Any, budget: str) -> None:
    require(getattr(model, budget) > 0)
    write_cell(model, budget, getattr(model, budget) - 1)


def _expect_none(result: object) -> None:
    if result is not None:
        raise TypeError


# -- steps


def act(model: Any, action: Callable[..., object], *arguments: Any) -> None:
    if model.layout.up:
        require(all(argument.up for argument in arguments if isinstance(argument, Node)))
    _expect_none(action(model, *arguments))


def receive(model: Any, handler: Any, classes: Collection[type], receiver: Node, sender: Node | None) -> None:
    message = _select(model, classes, receiver, sender)
    _require_deliverable(model, message, receiver)
    _take(model, message, receiver, sender)
    _expect_none(handler(model, receiver, message))


def duplicate(
    model: Any, budget: str, handler: Any, classes: Collection[type], receiver: Node, sender: Node | None
) -> None:
    _spend(model, budget)
    message = _select(model, classes, receiver, sender)
    _require_deliverable(model, message, receiver)
    _expect_none(handler(model, receiver, message))


def lose(model: Any, budget: str, classes: Collection[type], receiver: Node, sender: Node | None) -> None:
    _spend(model, budget)
    _take(model, _select(model, classes, receiver, sender), receiver, sender)


def crash(model: Any, budget: str, node: Node) -> None:
    _spend(model, budget)
    if model.layout.up:
        require(node.up)
        write_cell(node, UP, False)
    reset_volatile(node)


def restart(model: Any, budget: str, node: Node) -> None:
    _spend(model, budget)
    require(not node.up)
    write_cell(node, UP, True)


def partition(model: Any, budget: str, sides: tuple[frozenset[Node], ...]) -> None:
    _spend(model, budget)
    require(getattr(model, PARTITION) is None)
    write_cell(model, PARTITION, choose(sides))


def heal(model: Any) -> None:
    require(getattr(model, PARTITION) is not None)
    write_cell(model, PARTITION, None)
