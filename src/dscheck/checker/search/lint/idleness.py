"""Decides from the state graph whether a process that waits or polls forever is idle or stuck.

A *round* is one pass through a loop of a process, which is a cycle of its locations. The process is at the
*start of a round* until the round first changes something. It is idle there, unless:

* it finishes in another run, or has code after that loop, so that it is meant to leave the loop;
* it enters the loop by sending a message, so that it waits for a reply;
* one of its own steps ends such a wait, so that it waits for a lock or a pool.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.processes.endings import (
    Loop,
    is_down_or_idle,
    list_loops,
    list_servers,
    waits_despite_job,
)
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.search.lint.process_graph import Location, ProcessGraph, find_reachable
from dscheck.checker.traces.slicing import find_read_slots
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process, ProcessPlace
    from dscheck.checker.notation.processes.positions import Stack

_NOTIFICATIONS: Final = ("Event.wait", "Condition.wait", "Condition.wait_for")
"""Besides `Queue.get`, the waits of asyncio that may be for work."""


class Idleness:
    def __init__(self, graph: ProcessGraph) -> None:
        self._graph, self._system = graph, graph.system
        self._model = model = graph.system.model
        self._processes, self._servers = model.layout.processes.places, list_servers(model)
        self._round_starts = cache(self._find_round_starts)
        self._resources: dict[tuple[ProcessPlace, int], bool] = {}
        """For an instance and the code of its value: whether it waits for something that it also releases."""

    def list_stuck_states(self, place: ProcessPlace) -> set[int]:
        """Return the states from which an instance never again changes anything, finishes or is idle."""
        graph = self._graph
        done = [index for index in graph.successors if not graph.get_location(place, index)]
        working = [move.source for move in graph.moves[place] if move.has_effect]
        enabled = {move.source for move in graph.moves[place]}

        def may_rest(index: int) -> bool:
            with self._system.reading(graph.states[index]):
                process = self._processes[place]
                if is_down_or_idle(self._model, process, place.arguments, process in self._servers):
                    return True
                if waits_despite_job(self._model, process, place.arguments):
                    return False
            if not done and self._is_at_round_start(place, index):
                return index in enabled or self._awaits_work(place, index)
            return False

        def is_goal(index: int) -> bool:
            return may_rest(index) or not self._system.is_within_bounds(graph.states[index])

        # The slow test is made for few states: the last ones first, since they decide their predecessors.
        unable = graph.list_unable([*done, *working, *range(graph.expanded, len(graph.states))])
        for index in sorted(unable, reverse=True):
            if index in unable and is_goal(index):
                graph.remove_able(index, unable)
        return unable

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
        for place in instances:
            for move in graph.moves[place]:
                edge = graph.get_location(place, move.source), graph.get_location(place, move.target)
                following[edge[0]].add(edge[1])
                if move.has_effect:
                    with_effect.add(edge)
                if not move.sends:
                    without_sending.add(edge)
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

    def _awaits_work(self, place: ProcessPlace, index: int) -> bool:
        stacks = self._list_waiting(place, index)
        stacks = [one for one in stacks if not one.running.position.awaited and not one.awaits_job]
        if any(one.running.awaits_future and one.primitive not in _NOTIFICATIONS for one in stacks):
            return False
        key = place, self._graph.states[index][self._graph.slots[place]]
        if stacks and key not in self._resources:
            is_guard = not any(one.running.awaits_future for one in stacks)
            self._resources[key] = self._wakes_other_instance(place, index) or (
                is_guard and self._may_enable_guard(place, index)
            )
        return not self._resources.get(key)

    def _wakes_other_instance(self, place: ProcessPlace, index: int) -> bool:
        """Return whether a step of a process ever ends the wait of another instance at this location."""
        graph, instances = self._graph, self._list_instances(self._processes[place])
        location = graph.get_location(place, index)
        for waiter in instances:
            enabled = {move.source for move in graph.moves[waiter]}
            moves = (move for other in instances if other is not waiter for move in graph.moves[other])
            for move in moves:
                is_woken = move.source not in enabled and move.target in enabled
                if is_woken and graph.get_location(waiter, move.source) == location:
                    return True
        return False

    def _may_enable_guard(self, place: ProcessPlace, index: int) -> bool:
        """Return whether one of its own steps would end its wait, if it were waiting at the same time."""
        if self._model.layout.links is not None:  # its locals cannot be moved to another state
            return False
        guard = _Guard(self._graph, place, index)
        moves = (move for move in self._graph.moves[place] if move.has_effect)
        try:
            return any(guard.holds(move.target) and not guard.holds(move.source) for move in moves)
        except ModelError:  # such a state need not be reachable
            return True


class _Guard:
    """The next step of a waiting instance, tried with the variables of other states."""

    def __init__(self, graph: ProcessGraph, place: ProcessPlace, index: int) -> None:
        self._graph, self._trees = graph, graph.list_trees(place)
        self._kept = {slot: graph.states[index][slot] for slot in (graph.slots[place], *graph.fault_slots)}
        self._read: list[int] = []
        """The slots that it has read in any state."""
        self._results: dict[tuple[int, ...], bool] = {}
        """By the values of those slots."""

    def holds(self, index: int) -> bool:
        system = self._graph.system
        state = [self._kept.get(slot, value) for slot, value in enumerate(self._graph.states[index])]
        if (result := self._results.get(tuple(state[slot] for slot in self._read))) is not None:
            return result
        runs = [footprint for tree in self._trees for footprint in system.runs(tree, state)]
        read = {slot for run in runs for slot in find_read_slots(system, run.path) if slot < len(state)}
        if not read.issubset(self._read):
            self._read, self._results = sorted(read.union(self._read)), {}
        result = any(run.leaf != DISABLED for run in runs)
        self._results[tuple(state[slot] for slot in self._read)] = result
        return result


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
