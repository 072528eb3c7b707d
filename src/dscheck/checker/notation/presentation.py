"""The hook by which a service presents its state in traces, in place of its private variables.

A class of `dscheck.services` names its `Presentation` in a string, so that a search neither imports nor
analyses that code:

    class Queue(Node):
        _dscheck_presentation = "dscheck.services.display.queue:QueuePresentation"

A presentation gives the state of its node as *listings*, such as the rows of a table, and describes how a
step has changed them. traces/listings.py calls it.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping
from importlib import import_module
from typing import Any, ClassVar, Final, Self, TypeGuard

from dscheck.checker.notation.nodes import Node

_HOOK: Final = "_dscheck_presentation"


class Presentation(ABC):
    """One service in one state. Only the constructor may read variables."""

    awaited: ClassVar[str] = "a reply from {node}"
    """What a client needs whose call is blocked."""
    requirements: ClassVar[Mapping[str, str]] = {}
    """What each action of the service needs, in words, since its guards read private variables."""
    sizes: ClassVar[str] = "clients or keys"
    """What multiplies the service's states, for the advice on a slow search."""
    listings: dict[str, list[str]]
    """The lines of each listing, by its name without that of the node."""

    @abstractmethod
    def __init__(self, node: Any) -> None: ...

    def describe_changes(self, earlier: Self) -> Iterator[tuple[str, str]]:
        """Yield sentences on the step from the earlier state, each after the name of its listing."""
        return iter(())

    def explain_wait(self) -> Mapping[str, list[str]]:
        """Return the parts of listings that show why a client gets no reply."""
        return self.listings


def is_service(value: object) -> TypeGuard[Node]:
    return isinstance(value, Node) and hasattr(type(value), _HOOK)


def load_presentation(service: type[Node]) -> type[Presentation]:
    module, _, name = getattr(service, _HOOK).partition(":")
    cls: type[Presentation] = getattr(import_module(module), name)
    return cls


def find_process(service: Node, client: Node | None, has_handle: Callable[[list[Any]], bool]) -> str | None:
    """Return the label of the client's process that has a handle, such as a transaction, in one of its calls.

    `has_handle` gets the locals of each call, with the items of a list in its place. The result is None if
    the client has only one process, since its name then says as much, or unless exactly one has the handle.
    """
    model, processes = service.layout.model, service.layout.processes.places
    places = [place for place in processes if place.owner is (client or model)]
    if client is not None and len(places) == 1:
        return None
    labels = {
        str(place)
        for place in places
        for stack in processes[place].read(model, place.arguments).list_stacks()
        for call in stack.calls
        if has_handle([item for one in call.frame[1:] for item in (one if type(one) is list else [one])])
    }
    return labels.pop() if len(labels) == 1 else None
