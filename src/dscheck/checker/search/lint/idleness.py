"""Decides from the state graph whether a process that waits or polls forever is idle or stuck.

A *round* is one pass through a loop of a process, which is a cycle of its locations. The process is at the
*start of a round* until the round first changes something. It is idle there, unless:

* it finishes in another run, or has code after that loop, so that it is meant to leave the loop;
* it enters the loop by sending a message, so that it waits for a reply;
* one of its own steps ends such a wait, so that it may wait for a lock or a pool. That is not certain, since
  a worker may also put a job back into its queue.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator
from functools import cache, partial
from itertools import permutations
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.notation.processes.endings import (
    Loop,
    is_down_or_idle,
    list_loops,
    list_servers,
    waits_despite_job,
)
from dscheck.checker.rules.runs.footprint import DISABLED, Footprint
from dscheck.checker.traces.process_graph import (
    Location,
    ProcessGraph,
    create_projection,
    find_reachable,
)
from dscheck.checker.traces.slicing import find_read_slots
from dscheck.checker.traces.stuck import has_own_ends
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process, ProcessPlace
    from dscheck.checker.notation.processes.positions import Stack
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System

_NOTIFICATIONS: Final = ("Event.wait", "Condition.wait", "Condition.wait_for")
"""Besides `Queue.get`, the waits of asyncio that may be for work."""


class Idleness:
    def __init__(self, graph: ProcessGraph) -> None:
        self._graph, self._system = graph, graph.system
        self._model = model = graph.system.model
        self._processes, self._servers = model.layout.processes.places, list_servers(model)
        self._round_starts = cache(self._find_round_starts)
        self._woken_locations = cache(self._find_woken_locations)
        self._ends = _CachedTest(self._test_ends) if has_own_ends(graph.system) else None

    def list_stuck_states(self, place: ProcessPlace) -> set[int]:
        """Return the states from which an instance never again changes anything, finishes or is idle."""
        graph = self._graph
        evident_idleness = _CachedTest(partial(self._test_idleness, place))
        rests: dict[tuple[int, bool], bool] = {}  # by the instance's value, and whether it has a step

        def may_rest(index: int) -> bool:
            state = graph.read_state(index)
            if self._ends is not None and self._ends.evaluate(state):
                return True
            if (is_idle := evident_idleness.evaluate(state)) is not None:
                return is_idle
            if graph.may_finish(place):
                return False
            has_move = graph.has_move(place, index)
            if (key := (graph.get_code(place, index), has_move)) not in rests:
                is_at_start = self._is_at_round_start(place, index)
                rests[key] = is_at_start and (has_move or self._awaits_work(place, index))
            return rests[key]

        # Every state leads to a component that no step leaves, so one state of each decides most models.
        first_rests = [next(filter(may_rest, states), None) for states in graph.list_dead_ends(place)]
        if None not in first_rests:
            return set()
        resting = [index for index in first_rests if index is not None]
        resting += filter(may_rest, graph.list_stuck_states(place, resting))
        return set(graph.list_stuck_states(place, resting))

    def find_endless_retry(self, place: ProcessPlace) -> int | None:
        """Return a state from which an instance goes on working in a loop that it leaves in other runs."""
        graph = self._graph
        if not graph.may_finish(place):
            return None
        evident_idleness = _CachedTest(partial(self._test_idleness, place))
        serves: dict[int, bool] = {}  # by the instance's value

        def is_intended(index: int) -> bool:
            if (code := graph.get_code(place, index)) not in serves:
                stacks = self._list_waiting(place, index)
                serves[code] = any(loop.is_endless for stack in stacks for loop in list_loops(stack))
            if serves[code]:
                return True
            state = graph.read_state(index)
            return bool((self._ends and self._ends.evaluate(state)) or evident_idleness.evaluate(state))

        endless = (states for states in graph.list_endless_work(place) if not any(map(is_intended, states)))
        return min(map(min, endless), default=None)

    def is_uncertain(self, place: ProcessPlace, index: int) -> bool:
        """Return whether an instance without a step counts as stuck only since it releases what it awaits."""
        graph = self._graph
        if self._test_idleness(place, graph.read_state(index)).result is not None or graph.may_finish(place):
            return False
        return self._is_at_round_start(place, index) and not self._awaits_lock(place, index)

    def _test_idleness(self, place: ProcessPlace, state: State) -> _Tested:
        """The result is None unless this state alone shows whether the instance is idle."""
        process, is_idle = self._processes[place], None
        with self._system.reading(state) as run:
            if is_down_or_idle(self._model, process, place.arguments, process in self._servers):
                is_idle = True
            elif waits_despite_job(self._model, process, place.arguments):
                is_idle = False
        return _Tested(is_idle, find_read_slots(self._system, run.path))

    def _test_ends(self, state: State) -> _Tested:
        runs = []
        for tree in self._system.trees("ends"):
            runs.append(self._system.run_in(tree, state))
            if runs[-1].leaf != 1:
                break
        return _Tested(runs[-1].leaf == 1, _list_read_slots(self._system, runs))

    def _list_instances(self, process: Process) -> list[ProcessPlace]:
        return [place for place, other in self._processes.items() if other is process]

    def _list_waiting(self, place: ProcessPlace, index: int) -> list[Stack]:
        stacks = self._graph.get_paused(place, index).list_stacks()
        return [stack for stack in stacks if not stack.running.awaits_tasks]

    # -- rounds

    def _is_at_round_start(self, place: ProcessPlace, index: int) -> bool:
        starts = self._round_starts(self._processes[place])
        if (has_work := starts.get(self._graph.get_location(place, index))) is None:
            return False
        return all(_may_stay(list(list_loops(stack)), has_work) for stack in self._list_waiting(place, index))

    def _find_round_starts(self, process: Process) -> dict[Location, bool]:
        """Return the locations at the start of a round, each with whether some round changes anything."""
        graph, instances = self._graph, self._list_instances(process)
        following: defaultdict[Location, set[Location]] = defaultdict(set)
        with_effect, without_sending = set(), set()
        for move in (move for place in instances for move in graph.list_moves(place)):
            following[move.source].add(move.target)
            if move.has_effect:
                with_effect.add((move.source, move.target))
            if not move.sends:
                without_sending.add((move.source, move.target))
        quiet = {
            one: {other for other in others if (one, other) not in with_effect}
            for one, others in following.items()
        }
        first = graph.get_location(instances[0], 0)
        before_any_effect = find_reachable([first], quiet)
        starts: dict[Location, bool] = {}
        for loop in _list_components(following):
            entries = loop & before_any_effect or {
                target for source, target in without_sending if target in loop and source not in loop
            }
            has_work = any(source in loop and target in loop for source, target in with_effect)
            before_work: set[Location] = find_reachable(entries, quiet)
            starts |= dict.fromkeys(loop & before_work, has_work)
        return starts

    # -- what a process waits for

    def _list_guarded(self, place: ProcessPlace, index: int) -> list[Stack]:
        """Return the tasks that wait for something other than a message or a job."""
        stacks = self._list_waiting(place, index)
        return [one for one in stacks if not one.running.position.awaited and not one.awaits_job]

    def _awaits_lock(self, place: ProcessPlace, index: int) -> bool:
        stacks = self._list_guarded(place, index)
        return any(one.running.awaits_future and one.primitive not in _NOTIFICATIONS for one in stacks)

    def _awaits_work(self, place: ProcessPlace, index: int) -> bool:
        if self._awaits_lock(place, index):
            return False
        stacks = self._list_guarded(place, index)
        if not stacks:
            return True
        if self._graph.get_location(place, index) in self._woken_locations(self._processes[place]):
            return False
        return any(one.running.awaits_future for one in stacks) or not self._may_enable_guard(place, index)

    def _find_woken_locations(self, process: Process) -> set[Location]:
        """Return where a step of a process may end the wait of another instance of it."""
        pairs = permutations(self._list_instances(process), 2)
        return {location for pair in pairs for location in self._graph.list_woken_locations(*pair)}

    def _may_enable_guard(self, place: ProcessPlace, index: int) -> bool:
        """Return whether one of its own steps would end its wait, if it were waiting at the same time."""
        if self._model.layout.links is not None:  # its locals cannot be moved to another state
            return False
        graph, system, trees = self._graph, self._system, self._graph.list_trees(place)
        waiting = graph.read_state(index)
        kept = {slot: waiting[slot] for slot in (graph.slots[place], *graph.fault_slots)}

        def test_guard(state: State) -> _Tested:
            """Try the next step of the waiting instance with the variables of another state."""
            mixed = [kept.get(slot, value) for slot, value in enumerate(state)]
            runs = [footprint for tree in trees for footprint in system.runs(tree, mixed)]
            return _Tested(
                any(run.leaf != DISABLED for run in runs), _list_read_slots(system, runs) - {*kept}
            )

        guard = _CachedTest(test_guard)

        def holds(other: int) -> bool | None:
            return guard.evaluate(graph.read_state(other))

        # Steps that agree in the slots that the guard reads are alike. Trying some may show further slots.
        slots = None
        try:
            while slots != guard.read_slots:
                slots = guard.read_slots
                if any(
                    holds(after) and not holds(before) for before, after in graph.list_changes(place, slots)
                ):
                    return True
            return False
        except ModelError:  # such a state need not be reachable
            return True


class _Tested(NamedTuple):
    result: bool | None
    slots: set[int]
    """The slots that the test has read."""


class _CachedTest:
    """A test of states that runs only once for each combination of the values that it reads."""

    def __init__(self, test: Callable[[State], _Tested]) -> None:
        self._test = test
        self._results: dict[
            frozenset[int], tuple[Callable[[State], Hashable], dict[Hashable, bool | None]]
        ] = {}
        """For the slots that a run has read: a function that gets their values, and the results by those."""

    @property
    def read_slots(self) -> frozenset[int]:
        """The slots that any run has read so far."""
        return frozenset().union(*self._results)

    def evaluate(self, state: State) -> bool | None:
        for project, results in self._results.values():
            if (values := project(state)) in results:
                return results[values]
        result, read = self._test(state)
        slots = frozenset(slot for slot in read if slot < len(state))  # a later slot is 0 in all states
        project, results = self._results.setdefault(slots, (create_projection(slots), {}))
        results[project(state)] = result
        return result


def _list_read_slots(system: System, runs: list[Footprint]) -> set[int]:
    return {slot for run in runs for slot in find_read_slots(system, run.path)}


def _may_stay(loops: list[Loop], has_work: bool) -> bool:
    """Return whether a task need not leave these nested loops. One without work only waits for its end."""
    if has_work:
        return any(loop.is_endless or loop.is_last for loop in loops)
    return bool(loops) and loops[-1].is_endless


def _list_components(following: dict[Location, set[Location]]) -> Iterator[frozenset[Location]]:
    """Yield the strongly connected components that have a cycle."""
    later = {one: find_reachable(others, following) for one, others in following.items()}
    components = {frozenset(other for other in later[one] if one in later.get(other, ())) for one in later}
    return filter(None, components)
