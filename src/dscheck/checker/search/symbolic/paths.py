"""Extraction of concrete paths from sets of states, and their validation in Python.

A symbolic search knows only the set of states at each depth, and not how each was reached. So a path is found
backwards: from the last state to any predecessor in the layer before it, and so on.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from dscheck.checker.rules.divergence import hidden_state_error
from dscheck.checker.rules.slot import is_same_state, state_at

if TYPE_CHECKING:
    from dscheck._engine import Diagrams, StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.symbolic.state_space import StateSpace


def trace_back(diagrams: Diagrams, layers: Sequence[StateSet], state: list[int]) -> list[EngineStep]:
    """Return a path from the first layer to a state of the last, with one step per layer."""
    steps: list[EngineStep] = []
    for layer in reversed(layers[:-1]):
        predecessor = diagrams.find_predecessor(layer, state)
        assert predecessor is not None, "every state has a predecessor in the previous layer"
        tree, picks, before = predecessor
        steps.append((tree, picks, state))
        state = before
    steps.append((-1, [], state))
    return steps[::-1]


def find_path(space: StateSpace, start: StateSet, targets: StateSet, within: StateSet) -> list[EngineStep]:
    """Return a shortest path from `start` to `targets` that steps only from `within`; empty if none."""
    diagrams = space.diagrams
    new = seen = start
    layers: list[StateSet] = []
    while not (reached := diagrams.intersection(new, targets)):
        layers.append(diagrams.intersection(new, within))
        new = diagrams.difference(space.compute_successors(layers[-1]), seen)
        if not new:
            return []
        seen = diagrams.union(seen, new)
    state = diagrams.pick(reached)
    assert state is not None, "the set is not empty"
    return trace_back(diagrams, [*layers, reached], state)


def reexecute(system: System, path: Sequence[EngineStep]) -> list[EngineStep]:
    """Confirm a path by running its methods. Raises HiddenState if a step differs from its rule."""
    taken = [path[0]]
    for tree, picks, expected in path[1:]:
        after, occurrence = system.apply_step(tree, state_at(taken, -1), picks)
        if not occurrence.enabled or occurrence.exception is not None or not is_same_state(after, expected):
            raise hidden_state_error(system.instances[tree], "running it again gave a different result")
        taken.append((tree, picks, after))
    return taken
