"""Reads the listings of services, and their changes in a step; see notation/presentation.py."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from dscheck.checker.notation.presentation import Presentation, is_service, load_presentation
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.run import running
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.traces.finding import Reason
from dscheck.checker.traces.operands import UNEXPLAINED
from dscheck.checker.traces.trace import ListingChange, format_shown
from dscheck.common.text import escape_unprintable
from dscheck.common.user_frames import SERVICES

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.notation.run import Run
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


class Listings:
    """The listings of all services in one state."""

    def __init__(self, layout: Layout, run: Run) -> None:
        self._by_node = {node: _present(node, run) for node in layout.nodes if is_service(node)}

    @classmethod
    def of_state(cls, system: System, state: State) -> Listings:
        return cls(system.model.layout, TrackedRun(system.encoding, observe_state(state)))

    def to_dict(self) -> dict[str, tuple[str, ...]]:
        return {
            _name_listing(node, name): _escape(lines)
            for node, presentation in self._by_node.items()
            for name, lines in presentation.listings.items()
        }

    def list_changes(self, earlier: Listings) -> Iterator[ListingChange]:
        for node, new in self._by_node.items():
            old = earlier._by_node[node]
            notes = list(new.describe_changes(old)) if type(old) is type(new) else []
            for name in old.listings | new.listings:
                if (lines := new.listings.get(name)) != old.listings.get(name):
                    yield ListingChange(
                        _name_listing(node, name),
                        None if lines is None else _escape(lines),
                        _escape(note for about, note in notes if about == name),
                    )


def list_private_variables(layout: Layout) -> tuple[str, ...]:
    """Return the variables that listings replace. Those of a user's subclass are not among them."""
    names = (
        f"{node}.{name}"
        for node in filter(is_service, layout.nodes)
        for cls in type(node).__mro__
        if cls.__module__.startswith(SERVICES)
        for name in variables_of(cls)
        if name.startswith("_")
    )
    return tuple(dict.fromkeys(names))


def explain_service_guard(system: System, state: State, node: Node, action: str | None) -> Reason | None:
    """Return what the service's own action needs, or else a client's call. None leaves that to its source."""
    if action is not None:
        needed = load_presentation(type(node)).requirements.get(action)
        return None if needed is None else Reason(needed)
    up = node.layout.up.get(node)
    if up is not None and not system.view(state).value(up):
        return Reason(f"a restart of {node}, which is down")
    presentation = _present(node, TrackedRun(system.encoding, observe_state(state)))
    parts = presentation.explain_wait().items()
    values = ((_name_listing(node, name), format_shown(_escape(lines), "; ")) for name, lines in parts)
    return Reason(presentation.awaited.format(node=node), tuple(values))


class _Unreadable(Presentation):
    """A subclass of the user may break what a presentation calls. That must not lose the counterexample."""

    def __init__(self, error: BaseException) -> None:
        self.listings = {"(state)": [f"cannot be shown: {error!r}"]}


def _present(node: Node, run: Run) -> Presentation:
    presentation = load_presentation(type(node))  # within a run, the import would count as the model's
    try:
        with capturing_prints(), node.layout.lock, running(run):
            return presentation(node)
    except UNEXPLAINED as error:
        return _Unreadable(error)


def _name_listing(node: Node, name: str) -> str:
    """A variable of a user's subclass keeps its name."""
    return f"{node}.{name} (built in)" if name in variables_of(type(node)) else f"{node}.{name}"


def _escape(lines: Iterable[str]) -> tuple[str, ...]:
    return tuple(map(escape_unprintable, lines))
