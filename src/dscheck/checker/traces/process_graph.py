"""The state graph of a small model, with the location of each process in each state, and its steps.

A *location* is the position of a process and the sites of its running helpers, whatever their locals are.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck._engine import Report, Search
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.processes.positions import Paused, Position
from dscheck.checker.rules.slot import State, pad_state

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.rules.system import System


MAX_STATES: Final = 300_000
"""A larger graph is not built, even on request."""

Location = tuple[tuple[tuple[str, ...], Position], ...]
"""That of each task; empty once the process is done."""


class Move(NamedTuple):
    """A step of a process, between the states with these numbers."""

    source: int
    target: int
    has_effect: bool
    """Whether it changes a variable or the network. A budget does not count."""


def find_reachable[T: Hashable](starts: Iterable[T], edges: Mapping[T, Iterable[T]]) -> set[T]:
    reached = set(starts)
    pending = list(reached)
    while pending:
        for neighbour in edges.get(pending.pop(), ()):
            if neighbour not in reached:
                reached.add(neighbour)
                pending.append(neighbour)
    return reached


def create_projection(slots: Collection[int]) -> Callable[[State], Hashable]:
    """Return a function that gets the values of these slots from a state."""
    return itemgetter(*sorted(slots)) if slots else lambda _: ()


class ProcessGraph:
    def __init__(self, system: System, search: Search, report: Report) -> None:
        """`search` must have all the states of `report`, without a reduction."""
        self.system, layout, slots = system, system.model.layout, system.encoding.slots
        self.search, count = search, sum(report.stored)
        self.expanded = {"exhausted": count, "depth": count - report.stored[-1]}.get(
            report.stop, sum(report.stored[:-2])
        )
        """The states from this number on are at a limit of the search."""
        self._width = len(list(slots.all()))
        self.states = [pad_state(state, self._width) for state in search.list_states(count)]
        self.slots = {place: slots[place].number for place in layout.processes.places}
        self.fault_slots = [
            slots[place].number
            for place in (*layout.budgets.values(), *layout.up.values(), *layout.crash_counts.values())
        ]
        self._message_slots = [slot.number for slot in slots.all() if system.encoding.network.has(slot.place)]
        self._values: dict[tuple[ProcessPlace, int], tuple[Paused, Location]] = {}
        self.moves: dict[ProcessPlace, list[Move]] = {place: [] for place in self.slots}
        self.terminal: set[int] = set()
        """The states without a successor."""
        self._predecessors: defaultdict[int, list[int]] = defaultdict(list)
        self._add_steps(search)

    def _add_steps(self, search: Search) -> None:
        trees = self.system.trees("action", "receive")
        owners = {tree: list(self._list_owners(tree)) for tree in trees}
        shared = self._number_shared_data()
        for source, steps in enumerate(search.list_edges(self.expanded)):
            if not steps:
                self.terminal.add(source)
            for tree, target in steps:
                self._predecessors[target].append(source)
                places = owners.get(tree, ())
                for place in self._select_moved(places, source, target) if len(places) > 1 else places:
                    self.moves[place].append(Move(source, target, shared[source] != shared[target]))

    def _number_shared_data(self) -> list[int]:
        """Give two states the same number if they agree in all but the processes and the faults."""
        project = create_projection(set(range(self._width)) - {*self.slots.values(), *self.fault_slots})
        numbers: dict[Hashable, int] = {}
        return [numbers.setdefault(data, len(numbers)) for data in map(project, self.states)]

    def _list_owners(self, tree: int) -> Iterator[ProcessPlace]:
        """Yield the instances whose step a tree may be. A handler serves all of its node."""
        instance = self.system.instances[tree]
        processes = vars(instance.source).get("processes", ())
        for place, process in self.system.model.layout.processes.places.items():
            is_receiver = instance.kind == "receive" and place.owner is instance.args[0]
            if process in processes and (is_receiver or place.arguments == instance.args):
                yield place

    def _select_moved(
        self, owners: Sequence[ProcessPlace], source: int, target: int
    ) -> Sequence[ProcessPlace]:
        before, after = self.states[source], self.states[target]
        return [one for one in owners if before[self.slots[one]] != after[self.slots[one]]] or owners

    def sends(self, move: Move) -> bool:
        if not (move.has_effect and self._message_slots):
            return False
        before, after = self.states[move.source], self.states[move.target]
        return any(after[slot] and not before[slot] for slot in self._message_slots)

    def list_codes(self, place: ProcessPlace) -> list[int]:
        """Return the code of an instance's value in each state."""
        return list(map(itemgetter(self.slots[place]), self.states))

    def list_locations(self, place: ProcessPlace) -> dict[int, Location]:
        """Return the location for each of these codes."""
        examples = dict(zip(self.list_codes(place), range(len(self.states)), strict=True))
        return {code: self.get_location(place, index) for code, index in examples.items()}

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

    def list_able(self, goals: Iterable[int]) -> set[int]:
        """Return the states that can reach one of these."""
        return find_reachable(goals, self._predecessors)

    def list_unable(self, goals: Iterable[int]) -> set[int]:
        return set(range(len(self.states))) - self.list_able(goals)

    def remove_able(self, goal: int, states: set[int]) -> None:
        """Remove a goal from some states, and those that reach it through them."""
        pending = [goal]
        while pending:
            if (index := pending.pop()) in states:
                states.remove(index)
                pending += self._predecessors[index]


def search_unreduced(system: System, starts: Sequence[State], **limits: Any) -> tuple[Search, Report]:
    """Search for a graph. `limits` are as for `Search.breadth_first`."""
    abstract = None if system.spec is None else (system.spec.rules, system.spec, system.spec.initial)
    search = Search(system.rules, system, list(map(list, starts)), spec=abstract, direct=system.direct)
    report = search.breadth_first(**limits)
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    return search, report
