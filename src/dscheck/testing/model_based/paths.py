"""The paths through a model's methods, cached in decision trees so that each is run only once.

A path is a footprint: the observations and choices of one run. The engine keeps the same trees, but reports
only the outcome of a step, not the path that led to it.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NoReturn

from dscheck.checker.rules.hidden_state import hidden_state_error

if TYPE_CHECKING:
    from dscheck.checker.rules.footprint import Footprint
    from dscheck.checker.rules.slot import Observation, State
    from dscheck.checker.rules.system import System


@dataclass(slots=True)
class _Branch:
    """An inner node of a decision tree. A leaf is the list of the footprints of all choices."""

    observation: Observation
    children: dict[int, _Branch | list[Footprint]] = field(default_factory=dict)


class PathCache:
    """Finds the footprints of an instance in a state. Equal paths give the same list."""

    def __init__(self, system: System) -> None:
        self._system = system
        self.run_count = 0
        """How often a method has been run."""
        self._roots: dict[int, _Branch | list[Footprint]] = {}

    def find(self, tree: int, state: State) -> list[Footprint]:
        """Return a footprint for each combination of choices, also the disabled ones."""
        node = self._roots.get(tree)
        while isinstance(node, _Branch):
            node = node.children.get(node.observation.evaluate(state))
        return self._learn(tree, state) if node is None else node

    def _learn(self, tree: int, state: State) -> list[Footprint]:
        observed: dict[int, tuple[Observation, int]] = {}

        def observe(observation: Observation) -> int:
            result = observation.evaluate(state)
            observed.setdefault(observation.number, (observation, result))
            return result

        footprints = [self._system.run(tree, observe, ())]
        while (picks := footprints[-1].next_picks(0)) is not None:
            footprints.append(self._system.run(tree, observe, picks))
        self.run_count += len(footprints)

        children, key = self._roots, tree
        for observation, result in observed.values():
            branch = children.setdefault(key, _Branch(observation))
            if not isinstance(branch, _Branch) or branch.observation.number != observation.number:
                self._reject(tree)
            children, key = branch.children, result
        if children.setdefault(key, footprints) is not footprints:
            self._reject(tree)
        return footprints

    def _reject(self, tree: int) -> NoReturn:
        raise hidden_state_error(self._system.instances[tree], "it read other variables than before")
