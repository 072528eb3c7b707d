"""The state graph of a small model, with the location of each process in each state, and its steps.

A *location* is the position of a process and the sites of its running helpers, whatever their locals are.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from dscheck._engine import Report, Search
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.processes.positions import Paused, Position

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.rules.system import System

T = TypeVar("T", bound=Hashable)

MAX_STATES: Final = 20_000
"""A larger graph is not built, since Python would take much longer for it than the search."""

Location = tuple[tuple[tuple[str, ...], Position], ...]
"""That of each task; empty once the process is done."""


class Move(NamedTuple):
    """A step of a process, between the states with these numbers."""

    source: int
    target: int
    has_effect: bool
    """Whether it changes a variable or the network. A budget does not count."""
    sends: bool


def find_reachable(starts: Iterable[T], edges: Mapping[T, Iterable[T]]) -> set[T]:
    reached = set(starts)
    pending = list(reached)
    while pending:
        new = set(edges.get(pending.pop(), ())) - reached
        reached |= new
        pending += new
    return reached


class ProcessGraph:
    def __init__(self, system: System, search: Search, report: Report) -> None:
        """`search` must have all the states of `report`, without a reduction."""
        self.system, layout, slots = system, system.model.layout, system.encoding.slots
        count = sum(report.stored)
        self.expanded = count - report.stored[-1] if report.stop == "depth" else count
        """The states from this number on are at the limit of the depth."""
        edges = [search.successors(index) if index < self.expanded else [] for index in range(count)]
        width = len(list(slots.all()))
        self.states = [state + [0] * (width - len(state)) for state in map(search.state, range(count))]
        self.successors = {index: {target for _, _, target in steps} for index, steps in enumerate(edges)}
        self.slots = {place: slots[place].number for place in layout.processes.places}
        self.fault_slots = [
            slots[place].number
            for place in (*layout.budgets.values(), *layout.up.values(), *layout.crash_counts.values())
        ]
        self._ignored = {*self.slots.values(), *self.fault_slots}
        self._message_slots = [slot.number for slot in slots.all() if system.encoding.network.has(slot.place)]
        self._values: dict[tuple[ProcessPlace, int], tuple[Paused, Location]] = {}
        self.moves: dict[ProcessPlace, list[Move]] = {place: [] for place in self.slots}
        owners = {tree: list(self._list_owners(tree)) for tree in system.trees("action", "receive")}
        for source, steps in enumerate(edges):
            for tree, _, target in steps:
                if owners.get(tree):
                    self._add_move(owners[tree], source, target)

    def _list_owners(self, tree: int) -> Iterator[ProcessPlace]:
        """Yield the instances whose step a tree may be. A handler serves all of its node."""
        instance = self.system.instances[tree]
        processes = vars(instance.source).get("processes", ())
        for place, process in self.system.model.layout.processes.places.items():
            is_receiver = instance.kind == "receive" and place.owner is instance.args[0]
            if process in processes and (is_receiver or place.arguments == instance.args):
                yield place

    def _add_move(self, owners: list[ProcessPlace], source: int, target: int) -> None:
        before, after = self.states[source], self.states[target]
        changed = {slot for slot, (old, new) in enumerate(zip(before, after, strict=True)) if old != new}
        sends = any(slot in changed and not before[slot] for slot in self._message_slots)
        move = Move(source, target, not changed <= self._ignored, sends)
        for place in [place for place in owners if self.slots[place] in changed] or owners:
            self.moves[place].append(move)

    def list_trees(self, place: ProcessPlace) -> list[int]:
        """Return the actions of an instance."""
        return [tree for tree in self.system.trees("action") if place in self._list_owners(tree)]

    def get_paused(self, place: ProcessPlace, index: int) -> Paused:
        return self._decode(place, index)[0]

    def get_location(self, place: ProcessPlace, index: int) -> Location:
        return self._decode(place, index)[1]

    def _decode(self, place: ProcessPlace, index: int) -> tuple[Paused, Location]:
        code = self.states[index][self.slots[place]]
        if (place, code) not in self._values:
            paused = unpack(self.system.encoding.slots[place].values[code])
            location = tuple((stack.identify(), stack.running.position) for stack in paused.list_stacks())
            self._values[place, code] = paused, location
        return self._values[place, code]

    @cached_property
    def _predecessors(self) -> dict[int, list[int]]:
        predecessors = defaultdict(list)
        for source, targets in self.successors.items():
            for target in targets:
                predecessors[target].append(source)
        return predecessors

    def list_able(self, goals: Iterable[int]) -> set[int]:
        """Return the states that can reach one of these."""
        return find_reachable(goals, self._predecessors)

    def list_unable(self, goals: Iterable[int]) -> set[int]:
        return self.successors.keys() - self.list_able(goals)

    def remove_able(self, goal: int, states: set[int]) -> None:
        """Remove a goal from some states, and those that reach it through them."""
        pending = [goal]
        while pending:
            if (index := pending.pop()) in states:
                states.remove(index)
                pending += self._predecessors[index]


def search_again(system: System, depth: int | None) -> ProcessGraph | None:
    """Return the graph after a search that has not kept it; None if it is too large without a reduction."""
    system.disable_symmetry()
    abstract = None if system.spec is None else (system.spec.rules, system.spec, system.spec.initial)
    search = Search(system.rules, system, system.initial, spec=abstract, direct=system.direct)
    report = search.breadth_first(depth=depth, states=MAX_STATES + 1)
    return ProcessGraph(system, search, report) if report.stop in ("exhausted", "depth") else None
