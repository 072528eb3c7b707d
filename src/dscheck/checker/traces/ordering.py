"""Reordering of commuting steps for readability, so that the steps of one node are adjacent.

Breadth-first search may interleave the nodes for no reason. Two steps commute if neither reads or writes a
state slot that the other writes. Here a reads slot 0, b does something unrelated, and a writes slot 0:

    >>> moves = [Move((0, [], []), "a", {0}, set()), Move((1, [], []), "b", {1}, {1}),
    ...          Move((2, [], []), "a", set(), {0})]
    >>> [move.actor for move in sort_moves(moves, ["a", "b", ""])]
    ['a', 'a', 'b']
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from graphlib import TopologicalSorter
from heapq import heappop, heappush
from itertools import pairwise
from typing import TYPE_CHECKING

from dscheck.checker.rules.slot import is_same_state, state_at
from dscheck.checker.traces.from_engine import find_actor
from dscheck.checker.traces.slicing import find_read_slots

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.system import System


@dataclass(eq=False)
class Move:
    """A step with the slots that it reads and writes."""

    step: EngineStep
    actor: str
    """The name of its node; empty for a step of the model or the network."""
    reads: set[int]
    writes: set[int]


def group_by_node(system: System, path: Sequence[EngineStep]) -> list[EngineStep]:
    """Reorder a path so that it stays with one node as long as possible. The last step stays last.

    Steps are swapped only if they commute (Mazurkiewicz 1977). They are then executed again, so that
    the intermediate states are real.
    """
    *moves, last = [_build_move(system, before, step) for (_, _, before), step in pairwise(path)]
    actors = [*(node.name for node in system.model.layout.nodes), ""]  # steps without a node rank last
    reordered = [*sort_moves(moves, actors), last]
    return list(path) if reordered == [*moves, last] else _reexecute(system, path, reordered)


def sort_moves(moves: Sequence[Move], actors: Sequence[str]) -> Iterator[Move]:
    """Sort the moves so that any two that do not commute keep their order.

    Of the moves whose predecessors are done, prefer those of the previous actor, and then follow `actors`.
    """
    order = TopologicalSorter(dict(enumerate(_find_dependencies(moves))))
    order.prepare()
    ready: dict[str, list[int]] = {actor: [] for actor in actors}
    current = ""
    while order.is_active():
        for number in order.get_ready():
            heappush(ready[moves[number].actor], number)
        current = current if ready[current] else next(actor for actor in actors if ready[actor])
        number = heappop(ready[current])
        order.done(number)
        yield moves[number]


def _find_dependencies(moves: Sequence[Move]) -> Iterator[set[int]]:
    """Yield, for each move, the indices of earlier moves with which it does not commute.

    Most transitive dependencies are omitted, which avoids a quadratic number of them. For the moves write,
    read, read, write of one slot, the results are {}, {0}, {0} and {0, 1, 2}. A further write gets only {3},
    since move 3 follows the rest.
    """
    last_writer: dict[int, int] = {}
    readers: defaultdict[int, list[int]] = defaultdict(list)  # by slot, since its last write
    for number, move in enumerate(moves):
        predecessors = {last_writer[slot] for slot in move.reads | move.writes if slot in last_writer}
        for slot in move.writes:
            predecessors.update(readers.pop(slot, ()))
            last_writer[slot] = number
        for slot in move.reads - move.writes:
            readers[slot].append(number)
        yield predecessors


def _build_move(system: System, before: Sequence[int], step: EngineStep) -> Move:
    tree, picks, _ = step
    slots = system.encoding.slots
    footprint = system.run_in(tree, before, picks)
    writes, operators = footprint.effects
    return Move(
        step,
        find_actor(system.instances[tree]),
        find_read_slots(system, footprint.path),
        {slot for slot, _ in writes} | {slots.updated_slot(operator) for operator in operators},
    )


def _reexecute(system: System, path: Sequence[EngineStep], moves: Sequence[Move]) -> list[EngineStep]:
    """Execute the moves in order, and return the new path, or the original one if the new one is invalid.

    The new order passes through other states, and the search does not continue from one in which a @bound is
    false.
    """
    new_path = [path[0]]
    for move in moves:
        if not _is_within_bounds(system, state_at(new_path, -1)):
            return list(path)
        tree, picks, _ = move.step
        state, occurrence = system.apply_step(tree, state_at(new_path, -1), picks)
        if not occurrence.enabled or occurrence.exception is not None:
            return list(path)
        new_path.append((tree, list(picks), state))
    return new_path if is_same_state(state_at(new_path, -1), state_at(path, -1)) else list(path)


def _is_within_bounds(system: System, state: Sequence[int]) -> bool:
    return all(system.run_in(tree, state).result for tree in system.trees("bound"))
