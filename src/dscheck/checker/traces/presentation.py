"""Shows a service as its user knows it, in place of its private variables.

A class of `dscheck.services` names its `Presentation` in a string, so that a search neither imports nor
analyses that code:

    class Queue(Node):
        _dscheck_presentation = "dscheck.services.display.queue:QueuePresentation"

A presentation gives the state of its node as *listings*, such as the rows of a table, and describes how a
step has changed them.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Final, Self

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.run import running
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.traces.finding import Reason
from dscheck.checker.traces.operands import UNEXPLAINED
from dscheck.checker.traces.trace import ListingChange, format_shown
from dscheck.common.lazy import load_module
from dscheck.common.text import escape_unprintable
from dscheck.common.user_frames import SERVICES

if TYPE_CHECKING:
    from dscheck.checker.notation.run import Place
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System

_HOOK: Final = "_dscheck_presentation"


class Clients:
    """The processes in one state, for the names of a service's clients."""

    def __init__(self, system: System, state: State) -> None:
        self._model, self._view = system.model, system.view(state)
        self._places = system.model.layout.processes.places

    def find_process(self, node: Node | None, has_handle: Callable[[list[Any]], bool]) -> str | None:
        """Return the label of the process that has a handle, such as a transaction, in one of its calls.

        `has_handle` gets the locals of each call. The result is None if the node has only one process, since
        its name then says as much, or unless exactly one process has the handle.
        """
        places = [place for place in self._places if place.owner is (node or self._model)]
        if node is not None and len(places) == 1:
            return None
        labels = [str(place) for place in places if any(map(has_handle, self._list_locals(place)))]
        return labels[0] if len(labels) == 1 else None

    def _list_locals(self, place: Place) -> Iterator[list[Any]]:
        """A list, such as a batch, stands for its items."""
        for stack in unpack(self._view.value(place)).list_stacks():
            for call in stack.calls:
                yield [item for one in call.frame[1:] for item in (one if type(one) is list else [one])]


class Presentation(ABC):
    """One service in one state. Only the constructor may read the node's variables."""

    listings: dict[str, list[str]]
    """The lines of each listing, by its name without that of the node."""
    awaited: ClassVar[str] = "a reply from {node}"
    """What a client needs whose call is blocked."""
    requirements: ClassVar[Mapping[str, str]] = {}
    """What each action of the service needs, in words, since its guards read private variables."""

    @abstractmethod
    def __init__(self, node: Any, clients: Clients) -> None: ...

    def describe_changes(self, earlier: Self) -> Iterator[tuple[str, str]]:
        """Yield sentences on the step from the earlier state, each after the name of its listing."""
        return iter(())

    def explain_wait(self) -> Mapping[str, list[str]]:
        """Return the parts of listings that show why a client gets no reply."""
        return self.listings


class _Unreadable(Presentation):
    """A subclass of the user may break what a presentation calls. That must not lose the counterexample."""

    def __init__(self, error: BaseException) -> None:
        self.listings = {"(state)": [f"cannot be shown: {error!r}"]}


def is_service(value: object) -> bool:
    return isinstance(value, Node) and hasattr(type(value), _HOOK)


def _list_services(system: System) -> list[Node]:
    return list(filter(is_service, system.model.layout.nodes))


def list_private_variables(system: System, state: State) -> tuple[str, ...]:
    """Return the variables that listings replace. Those of a user's subclass are not among them."""
    private = {
        (node, name)
        for node in _list_services(system)
        for cls in type(node).__mro__
        if cls.__module__.startswith(SERVICES)
        for name in variables_of(cls)
        if name.startswith("_")
    }
    if not private:
        return ()
    holders = [place.within or place for place, _ in system.view(state).variables()]
    holders += system.model.layout.collections
    return tuple(dict.fromkeys(str(holder) for holder in holders if (holder.owner, holder.name) in private))


def read_listings(system: System, state: State) -> dict[str, tuple[str, ...]]:
    return {
        _name_listing(node, name): _escape(lines)
        for node in _list_services(system)
        for name, lines in _present(system, state, node).listings.items()
    }


def diff_listings(system: System, before: State, after: State) -> Iterator[ListingChange]:
    for node in _list_services(system):
        old, new = _present(system, before, node), _present(system, after, node)
        notes = list(new.describe_changes(old)) if type(old) is type(new) else []
        for name in old.listings | new.listings:
            lines, own_notes = new.listings.get(name), [note for about, note in notes if about == name]
            if lines != old.listings.get(name):
                yield ListingChange(
                    _name_listing(node, name), None if lines is None else _escape(lines), _escape(own_notes)
                )


def explain_service_guard(system: System, state: State, node: Node, action: str | None) -> Reason | None:
    """Return what the service's own action needs, or else a client's call. None leaves that to its source."""
    presentation = _present(system, state, node)
    if action is not None:
        needed = presentation.requirements.get(action)
        return None if needed is None else Reason(needed)
    up = system.model.layout.up.get(node)
    if up is not None and not system.view(state).value(up):
        return Reason(f"a restart of {node}, which is down")
    parts = presentation.explain_wait().items()
    values = ((_name_listing(node, name), format_shown(_escape(lines), "; ")) for name, lines in parts)
    return Reason(presentation.awaited.format(node=node), tuple(values))


def _present(system: System, state: State, node: Node) -> Presentation:
    module, _, name = getattr(type(node), _HOOK).partition(":")
    cls: type[Presentation] = getattr(load_module(module), name)
    run = TrackedRun(system.encoding, observe_state(state))
    try:
        with capturing_prints(), system.model.layout.lock, running(run):
            return cls(node, Clients(system, state))
    except UNEXPLAINED as error:
        return _Unreadable(error)


def _name_listing(node: Node, name: str) -> str:
    """A variable of a user's subclass keeps its name."""
    return f"{node}.{name} (built in)" if name in variables_of(type(node)) else f"{node}.{name}"


def _escape(lines: Sequence[str]) -> tuple[str, ...]:
    return tuple(map(escape_unprintable, lines))
