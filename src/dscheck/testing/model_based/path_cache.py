"""Finds the path that a method takes in a state, and runs the Python code only once for each path.

A test that covers paths must know which one each step took, but the engine reports only the next state. So
the cache keeps a decision tree of footprints for each instance. For `acquire(c1)`:

    observe holder -+- None   the footprint that writes holder = c1
                    +- c2     a disabled footprint
"""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NoReturn

from dscheck.checker.rules.divergence import hidden_state_error
from dscheck.checker.rules.system import System

if TYPE_CHECKING:
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.checker.rules.slot import Observation, State


@dataclass(slots=True)
class _Branch:
    """An inner node of a decision tree. A leaf is the list of the footprints of all choices."""

    observation: Observation
    children: dict[int, _Branch | list[Footprint]] = field(default_factory=dict)


class PathCache:
    def __init__(self, system: System) -> None:
        self._system = system
        self.run_count = 0
        self._roots: dict[int, _Branch | list[Footprint]] = {}

    def find(self, tree: int, state: State) -> list[Footprint]:
        """Return a footprint for each combination of choices, also the disabled ones.

        States that give the same observations get the same list object, so its `id` identifies those paths.
        """
        node = self._roots.get(tree)
        while isinstance(node, _Branch):
            node = node.children.get(node.observation.evaluate(state))
        return self._learn(tree, state) if node is None else node

    def _learn(self, tree: int, state: State) -> list[Footprint]:
        # The observations of all these runs with their results, in the order of their first use.
        observed: dict[int, tuple[Observation, int]] = {}

        def observe(observation: Observation) -> int:
            result = observation.evaluate(state)
            observed.setdefault(observation.number, (observation, result))
            return result

        footprints = [self._system.run(tree, observe, (), state)]
        while (picks := footprints[-1].next_picks(0)) is not None:
            footprints.append(self._system.run(tree, observe, picks, state))
        self.run_count += len(footprints)
        self._system.stand_in_audit.sample(tree, state, footprints[0])
        self._system.sampled_runs.sample(
            tree, state, any(footprint.has_met_order for footprint in footprints)
        )

        # Add one branch for each observation. A deterministic method makes the same next observation after
        # the same earlier results. So if the tree has something else there, the method is not deterministic.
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
