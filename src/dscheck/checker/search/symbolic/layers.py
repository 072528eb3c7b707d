"""Symbolic breadth-first search, which gives exact depths and shortest counterexamples.

Each level is one decision diagram, and is checked as a whole: first its states, and then the steps from them.
The levels are kept, so that `paths.trace_back` can find a way from the start to a violation.
"""

from typing import TYPE_CHECKING

from dscheck._engine import Aborted
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.search.symbolic.state_space import StateSpace, pick_first_violation
from dscheck.checker.search.symbolic.steps import find_violating_step

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding
    from dscheck.checker.search.symbolic.refinement import Refinement


class LayeredSearch:
    """Creating it raises Aborted if the initial set cannot be built within the limits."""

    def __init__(self, space: StateSpace, refinement: Refinement | None, *, deadlock: bool) -> None:
        self._space, self._refinement, self._deadlock = space, refinement, deadlock
        self.sets: list[StateSet] = []
        """The states of each level."""
        self.levels: list[int] = []
        """The number of states by depth, excluding those outside a bound."""
        self.checked_depth = -1
        """The deepest level that was checked completely."""
        self.pruned = 0
        self.frontier = 0
        self.visited: StateSet = space.initial_states()
        self.expanded: StateSet = space.diagrams.states([])
        self.goals: dict[int, int] = {}
        """The depth at which each goal's tree was first true."""
        self.finding: EngineFinding | None = None
        self.state: list[int] = []
        """The state of the finding."""
        self.violating_step: EngineStep | None = None
        """The step from that state, if the finding concerns a step."""

    def run(self, depth: int | None, max_states: int | None = None) -> str:
        """Search up to the fixed point or a limit. The level at `depth` is checked, but not expanded.

        Return the stop reason: "exhausted", "violation", "depth", "states", or that of an `Aborted`.
        """
        space, new = self._space, self.visited
        count = space.count(new)
        while new:
            self.sets.append(new)
            self.levels.append(count)
            level, self.frontier = len(self.sets) - 1, count
            if max_states is not None and sum(self.levels) > max_states:
                return "states"
            try:
                expands = depth is None or level < depth
                within_bounds = self._check_states(new, level, expands)
                if self.finding is None and expands:
                    self._check_transitions(within_bounds, level)
                if self.finding is not None:
                    return "violation"
                self.checked_depth = level
                if not expands:
                    self.frontier = space.count(within_bounds)
                    return "depth" if within_bounds else "exhausted"
                new, count = self._expand(within_bounds)
            except Aborted as halted:
                return str(halted) if self.finding is None else "violation"
        return "exhausted"

    def _expand(self, states: StateSet) -> tuple[StateSet, int]:
        """Return the new successors of a level and their number. If this is aborted, nothing changes."""
        diagrams = self._space.diagrams
        new = diagrams.difference(self._space.compute_successors(states), self.visited)
        count = diagrams.count(new)
        visited, expanded = diagrams.union(self.visited, new), diagrams.union(self.expanded, states)
        self.visited, self.expanded, self.frontier = visited, expanded, 0
        return new, count

    def _check_states(self, new: StateSet, level: int, expands: bool) -> StateSet:
        """Check the invariants on a level. Return its states within the bounds.

        `expands` is false for the level at the depth limit. After a finding, the result has no meaning.
        """
        space = self._space
        has_bounds = bool(space.system.trees("bound"))
        # Steps must not run on states that will not be expanded, since they might raise there. With bounds,
        # those states are not known until the properties have run.
        violation = pick_first_violation(space.cover(new, properties_only=has_bounds or not expands))
        for tree in space.reached:
            self.goals.setdefault(tree, level)
        if violation is not None:
            (kind, tree, _), _ = violation
            if kind == "always" or not self._is_step(tree):  # `_check_transitions` reports a step that raises
                self.finding, self.state = violation
                return new
        if level == 0 and self._refinement is not None:
            unmapped = self._refinement.find_unmapped_start(space.system.initial)
            if unmapped is not None:
                self.finding, self.state = ("initial", -1, []), unmapped
                return new
        if not has_bounds:
            return new
        outside = space.select_outside_bounds(new)
        pruned = space.count(outside)
        self.pruned += pruned
        self.levels[level] -= pruned
        return space.diagrams.difference(new, outside)

    def _is_step(self, tree: int) -> bool:
        return self._space.system.instances[tree].kind in STEPS

    def _check_transitions(self, states: StateSet, level: int) -> None:
        space = self._space
        violation = pick_first_violation(space.cover(states))
        if violation is not None:
            self.finding, self.state = violation
            return
        if self._deadlock:
            deadlocks = space.select_deadlocks(states)
            state = space.diagrams.pick(deadlocks)
            if state is not None:
                self.finding, self.state = ("deadlock", -1, []), state
                return
        step_violation = find_violating_step(space, states)
        if step_violation is not None:
            tree, self.state, self.violating_step = step_violation
            _, picks, _ = self.violating_step
            self.finding = ("every_step", tree, picks)
            return
        if self._refinement is not None:
            disallowed_step = self._refinement.find_disallowed_step(states)
            if disallowed_step is not None:
                self.state, self.violating_step = disallowed_step
                tree, picks, _ = self.violating_step
                self.finding = ("refines", tree, picks)
