"""Reads the listings of services, and their changes in a step; see notation/presentation.py."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from dscheck.checker.notation.nodes import Node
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
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


class _Unreadable(Presentation):
    """A subclass of the user may break what a presentation calls. That must not lose the counterexample."""

    def __init__(self, error: BaseException) -> None:
        self.listings = {"(state)": [f"cannot be shown: {error!r}"]}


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
    run = TrackedRun(system.encoding, observe_state(state))
    try:
        with capturing_prints(), system.model.layout.lock, running(run):
            return load_presentation(type(node))(node)
    except UNEXPLAINED as error:
        return _Unreadable(error)


def _name_listing(node: Node, name: str) -> str:
    """A variable of a user's subclass keeps its name."""
    return f"{node}.{name} (built in)" if name in variables_of(type(node)) else f"{node}.{name}"


def _escape(lines: Sequence[str]) -> tuple[str, ...]:
    return tuple(map(escape_unprintable, lines))
