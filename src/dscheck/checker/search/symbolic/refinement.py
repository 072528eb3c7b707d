"""Symbolic refinement checking: every step must map to a step of the abstract model, or stutter.

All steps from a set of states are checked at once:

1. Extend each state by its abstract state.
2. Take all steps, which leave that extension as it is.
3. Extend each successor by its own abstract state too. Each now holds a *pair* of abstract states, from
   before and after a step.
4. Remove the pairs whose two states are equal, or are a step of the abstract model. Any other is a violation.

For example, with the mapping `total = x + y`:

    after step   x  y  total before  total after
    1            1  0  1
    2            1  1  1
    3            1  1  1             2

A pair is one list, in which the value of each state slot before the step is followed by that after it, as in
[a before, a after, b before, b after]. The steps of the abstract model are learned on demand: a remaining
pair is a violation only once Python has run all steps from its first state.
"""

from typing import TYPE_CHECKING

from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.slot import pad_state, trim_state

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.search.symbolic.state_space import StateSpace

_BEFORE, _AFTER = 0, 1
"""The two halves of a pair."""


class Refinement:
    def __init__(self, space: StateSpace) -> None:
        assert space.system.spec is not None, "only a model with a mapping has an abstract one"
        self._space, self._spec = space, space.system.spec
        self._queried: set[tuple[int, ...]] = set()
        """The abstract states whose steps have been learned."""
        space.diagrams.attach(self._spec.rules)

    def find_unmapped_start(self, initial: list[list[int]]) -> list[int] | None:
        """Return an initial state that maps to no initial state of the abstract model, if any."""
        starts = {trim_state(state) for state in self._spec.initial}
        unmapped = (
            state for state in initial if trim_state(self._space.system.abstract_state(state)) not in starts
        )
        return next(unmapped, None)

    def find_disallowed_step(self, states: StateSet) -> tuple[list[int], EngineStep] | None:
        """Return one of the states, and a step from it that the abstract model does not allow, if any.

        The caller must have learned the steps of these states, with `StateSpace.cover`.
        """
        space, diagrams = self._space, self._space.diagrams
        self._learn_images(space.compute_successors(states))
        before = diagrams.apply_mapping(states, _BEFORE)
        # The mapping has added variables to the diagram, so the steps must be loaded again. With `stops`, a
        # violated invariant would cut the computation of successors short.
        space.prepare(stops=False)
        paired = diagrams.apply_mapping(space.compute_successors(before), _AFTER)
        pair = self._find_unexplained(paired)
        if pair is None:
            return None
        # Find a concrete step for this pair: first its target, and then a source in `before`.
        after = diagrams.pick(diagrams.with_pair(paired, pair))
        assert after is not None, "the pair comes from the mapped states"
        # The source must map to the pair's first state. In `before`, the second half of each pair is still 0.
        source_only = [0 if index % 2 else value for index, value in enumerate(pair)]
        predecessor = diagrams.find_predecessor(before, after, source_only)
        assert predecessor is not None, "every successor has a predecessor in the set"
        tree, picks, state = predecessor
        return state, (tree, picks, after)

    def _find_unexplained(self, paired: StateSet) -> list[int] | None:
        """Return a pair that is neither stuttering nor a step of the abstract model, if there is one.

        `changes` keeps the pairs whose two states differ. Each round removes those that a learned step
        explains, and picks one of the rest. If there is something to learn about it, the round is repeated.
        Otherwise all steps from the pair's first state were known and none explains it, so it is a violation.
        """
        diagrams = self._space.diagrams
        remaining = diagrams.changes(paired)
        while True:
            remaining = diagrams.subtract_abstract_steps(remaining)
            pair = diagrams.pick_pair(remaining)
            if self._learn_updates():
                continue
            if pair is None or not self._learn(pair[_BEFORE::2]):
                return pair

    def _learn_images(self, states: StateSet) -> None:
        """Learn the mapping on these states.

        If the mapping raises in one of them, the search reports that when it reaches that state.
        """
        self._space.cover_trees(states, self._space.system.trees("refines"))

    def _learn_updates(self) -> bool:
        """Learn the results of blind updates that the last subtraction lacked; return False if none."""
        missing = self._space.diagrams.missing_in_spec()
        self._spec.learn_updates(missing)
        return bool(missing)

    def _learn(self, abstract: list[int]) -> bool:
        """Learn the steps from an abstract state. Return False if they were already known."""
        if trim_state(abstract) in self._queried:
            return False
        self._queried.add(trim_state(abstract))
        state = pad_state(abstract, self._spec.rules.slot_count())
        self._spec.learn([(tree, state, []) for tree in self._spec.trees(*STEPS)])
        return True
