"""The state graph of a model, with the location of each process in each state, and its steps.

A *location* is the position of a process and the sites of its running helpers, whatever their locals are.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from dscheck._engine import ProcessSteps, Report, Search
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.processes.positions import Paused, Position
from dscheck.checker.rules.slot import State, pad_state

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.rules.system import System

Location = tuple[tuple[tuple[str, ...], Position], ...]
"""The location of each task of a process; empty once the process is done."""


class Move(NamedTuple):
    """A kind of step of a process."""

    source: Location
    target: Location
    has_effect: bool
    """Whether it changes a variable or the network. A budget does not count."""
    sends: bool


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
    """The engine holds the states and steps, which are known here by their numbers."""

    def __init__(self, system: System, search: Search, steps: ProcessSteps) -> None:
        self.system, self.search, self._steps = system, search, steps
        self.slots = _number_process_slots(system)
        self.fault_slots = _list_fault_slots(system)
        self._width = len(list(system.encoding.slots.all()))
        self._numbers = {place: number for number, place in enumerate(self.slots)}
        self._values: dict[tuple[ProcessPlace, int], tuple[Paused, Location]] = {}
        self._changes: dict[tuple[ProcessPlace, frozenset[int]], list[tuple[int, int]]] = {}
        self._done = {
            place: [code for code in steps.list_codes(number) if not self._decode(place, code)[1]]
            for place, number in self._numbers.items()
        }

    @classmethod
    def build(
        cls,
        system: System,
        search: Search,
        report: Report,
        *,
        seconds: float | None = None,
        memory: int | None = None,
    ) -> Self | None:
        """`search` has the states of `report`, without symmetry reduction. Return None at a limit."""
        processes, slots = _number_process_slots(system), list(system.encoding.slots.all())
        not_data, trees = {*processes.values(), *_list_fault_slots(system)}, system.trees("action", "receive")
        numbers = {place: number for number, place in enumerate(processes)}
        owners = {tree: [numbers[place] for place in _list_owners(system, tree)] for tree in trees}
        steps = ProcessSteps.build(
            search,
            is_finished=report.stop in ("exhausted", "depth"),
            processes=list(processes.values()),
            data=[slot.number for slot in slots if slot.number not in not_data],
            messages=[slot.number for slot in slots if system.encoding.network.has(slot.place)],
            owners=[owners.get(tree, []) for tree in range(len(system.instances))],
            seconds=seconds,
            memory=memory,
        )
        return None if steps is None else cls(system, search, steps)

    def __len__(self) -> int:
        return len(self._steps)

    # -- one state

    def read_state(self, index: int) -> State:
        return pad_state(self.search.state(index), self._width)

    def is_terminal(self, index: int) -> bool:
        return self._steps.is_terminal(index)

    def has_move(self, place: ProcessPlace, index: int) -> bool:
        return self._steps.has_move(self._numbers[place], index)

    def get_code(self, place: ProcessPlace, index: int) -> int:
        """Return the code of an instance's value."""
        return self._steps.get_code(self._numbers[place], index)

    def get_paused(self, place: ProcessPlace, index: int) -> Paused:
        return self._decode(place, self.get_code(place, index))[0]

    def get_location(self, place: ProcessPlace, index: int) -> Location:
        return self._decode(place, self.get_code(place, index))[1]

    def _decode(self, place: ProcessPlace, code: int) -> tuple[Paused, Location]:
        if (place, code) not in self._values:
            paused = unpack(self.system.encoding.slots[place].values[code])
            location = tuple((stack.identify(), stack.running.position) for stack in paused.list_stacks())
            self._values[place, code] = paused, location
        return self._values[place, code]

    # -- one instance

    def may_finish(self, place: ProcessPlace) -> bool:
        return bool(self._done[place])

    def list_trees(self, place: ProcessPlace) -> list[int]:
        """Return its actions."""
        return [tree for tree in self.system.trees("action") if place in _list_owners(self.system, tree)]

    def list_moves(self, place: ProcessPlace) -> set[Move]:
        return {
            Move(self._decode(place, before)[1], self._decode(place, after)[1], has_effect, sends)
            for before, after, has_effect, sends in self._steps.list_move_kinds(self._numbers[place])
        }

    def list_woken_locations(self, waiter: ProcessPlace, waker: ProcessPlace) -> set[Location]:
        """Return where one instance may have no step until a step of another gives it one."""
        codes = self._steps.list_woken_codes(self._numbers[waiter], self._numbers[waker])
        return {self._decode(waiter, code)[1] for code in codes}

    def list_changes(self, place: ProcessPlace, slots: frozenset[int]) -> list[tuple[int, int]]:
        """Return the states around one step with an effect, for each pair of values in these slots."""
        if (place, slots) not in self._changes:
            self._changes[place, slots] = self._steps.list_changes(self._numbers[place], list(slots))
        return self._changes[place, slots]

    def list_dead_ends(self, place: ProcessPlace) -> list[list[int]]:
        """Return the components that no step leaves, and in which it is not done and changes nothing."""
        return self._steps.list_dead_ends(self._numbers[place], self._done[place])

    def list_endless_work(self, place: ProcessPlace) -> list[list[int]]:
        """Return the components that no step leaves, and in which it is not done but changes something."""
        return self._steps.list_endless_work(self._numbers[place], self._done[place])

    def list_stuck_states(self, place: ProcessPlace, resting: list[int]) -> list[int]:
        """Return the states after which it is never done, changes nothing, and gets to none of `resting`."""
        return self._steps.list_stuck_states(self._numbers[place], self._done[place], resting)

    def select_unable(self, states: set[int], goals: set[int]) -> set[int]:
        """Return those of the states that reach no goal."""
        return states.intersection(self._steps.list_unable(list(goals)))


def _number_process_slots(system: System) -> dict[ProcessPlace, int]:
    return {place: system.encoding.slots[place].number for place in system.model.layout.processes.places}


def _list_fault_slots(system: System) -> list[int]:
    layout = system.model.layout
    places = (*layout.budgets.values(), *layout.up.values(), *layout.crash_counts.values())
    return [system.encoding.slots[place].number for place in places]


def _list_owners(system: System, tree: int) -> Iterator[ProcessPlace]:
    """Yield the instances whose step a tree may be. A handler serves all of its node."""
    instance = system.instances[tree]
    processes = instance.processes
    for place, process in system.model.layout.processes.places.items():
        is_receiver = instance.kind == "receive" and place.owner is instance.args[0]
        if process in processes and (is_receiver or place.arguments == instance.args):
            yield place


def search_unreduced(system: System, starts: Sequence[State], **limits: Any) -> tuple[Search, Report]:
    """Search for a graph. `limits` are as for `Search.breadth_first`."""
    abstract = None if system.spec is None else (system.spec.rules, system.spec, system.spec.initial)
    search = Search(system.rules, system, list(map(list, starts)), spec=abstract, direct=system.direct)
    report = search.breadth_first(**limits)
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    return search, report
