"""The processes of one model, with their variables and what searches have seen of them."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from dscheck.common.account import Doubt
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.notation.processes.calls import Request
    from dscheck.checker.notation.processes.instances import Process, ProcessPlace
    from dscheck.checker.notation.processes.positions import Paused
    from dscheck.checker.notation.run import Collection, Place


@dataclass(frozen=True)
class Turn:
    """An option of `choose`: the task or the timeout of a process that goes next."""

    name: str
    index: int

    def __repr__(self) -> str:
        return self.name


class Processes:
    def __init__(self) -> None:
        self._processes: list[Process] = []
        self.places: dict[ProcessPlace, Process] = {}
        """The variable of each instance."""
        self.left_sites: set[tuple[str, ...]] = set()
        """The sites from which a step was taken; see `identify_site`."""
        self.doubts: set[Doubt] = set()
        """What steps have shown, such as a call that was never awaited, or code that is not modelled."""
        self.assumptions: set[str] = set()
        """The limits that a step has reached."""
        self.loop_attributes: dict[str, object] = {}
        """The attributes that coroutines have set on their event loop."""

    def __iter__(self) -> Iterator[Process]:
        return iter(self._processes)

    def __len__(self) -> int:
        return len(self._processes)

    def add(self, process: Process, places: Iterable[ProcessPlace]) -> None:
        self._processes.append(process)
        self.places.update(dict.fromkeys(places, process))

    def find_owner(self, place: Any) -> Process | None:
        return self.places.get(place)

    def list_files(self) -> set[str]:
        """Return those in which a process has paused."""
        return {name.rsplit(":", 2)[0] for site in self.left_sites for name in site}

    def check_recursion(self) -> None:
        """Given that the state is nested too deeply, raise ModelError if a process is the cause."""
        for place, process in self.places.items():
            paused = process.read(place.owner.layout.model, place.arguments)
            if problem := paused.explain_recursion(place):
                raise ModelError(problem) from None

    def list_requests(self, node: Node) -> Iterator[tuple[Node, Request]]:
        """Yield the remote calls that the processes of a node have made, and that have not run yet."""
        model = node.layout.model
        for place, process in self.places.items():
            if place.owner is node and process.observe(model, place.arguments, "calls", _has_request):
                stacks = process.read(model, place.arguments).list_stacks()
                yield from filter(None, (stack.pending_request for stack in stacks))

    def restart(self, node: Node) -> None:
        for place, process in self.places.items():
            if place.owner is node:
                process.write(node.layout.model, place.arguments, process.initial)


def _has_request(paused: Paused) -> bool:
    return any(stack.pending_request for stack in paused.list_stacks())


def exclude_processes[Cell: Place | Collection, T](
    variables: Iterable[tuple[Cell, T]],
) -> Iterator[tuple[Cell, T]]:
    """Leave out the variables of processes, to which an implementation or a log has no counterpart."""
    return ((cell, value) for cell, value in variables if not cell.owner.layout.processes.find_owner(cell))


def hide_frames(path: str) -> str:
    """Shorten a path into the variable of a process, for a message.

    >>> hide_frames("Shop.run(...)[*].frame[1][2]"), hide_frames("Shop.queue[*]")
    ('a local of Shop.run', 'Shop.queue[*]')
    """
    return re.sub(r"^([\w.]+)\((\.\.\.)?\).*", r"a local of \1", path)
