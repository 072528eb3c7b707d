"""Symbolic checking of @every_step properties.

Such a property is a chain of trees that alternately read the state before and after a step. So the sets of
source and target states are narrowed in turn, by the result of each tree.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.runs.step_run import FIRST_TREE

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.search.symbolic.state_space import StateSpace


@dataclass(frozen=True)
class _Steps:
    """The transitions from the states `before` to the states `after`."""

    before: StateSet
    after: StateSet
    constraints: tuple[tuple[int, int], ...] = ()
    """The (tree, result) pairs by which `after` has been narrowed."""


def find_violating_step(space: StateSpace, states: StateSet) -> tuple[int, list[int], EngineStep] | None:
    """Return a violated property, a state of a covered set, and the violating step from it."""
    for tree in space.system.trees("every_step"):
        all_steps = _Steps(states, space.compute_successors(states))
        steps = next(_iter_violations(space, tree, all_steps, is_after=False), None)
        if steps is not None:
            after = space.diagrams.pick(steps.after)
            assert after is not None, "there are such steps"
            predecessor = space.diagrams.find_predecessor(steps.before, after)
            assert predecessor is not None, "every successor has a predecessor in the set"
            taken, picks, state = predecessor
            return tree, state, (taken, picks, after)
    return None


def _iter_violations(space: StateSpace, tree: int, steps: _Steps, *, is_after: bool) -> Iterator[_Steps]:
    """Yield the transitions for which the property, continuing at `tree`, is false or raises."""
    states = steps.after if is_after else steps.before
    space.prepare(stops=False)  # loads new trees and slots
    space.cover_trees(states, [tree])
    results = {leaf for _, leaf in space.system.rules.footprints(tree) if leaf > DISABLED}
    remaining = states
    for result in sorted(results):  # 0 is false, 1 is true, and a larger one names the next tree
        subset = space.diagrams.select(states, [tree], result)
        remaining = space.diagrams.difference(remaining, subset)
        if result != 1 and (part := _narrow(space, steps, subset, (tree, result), is_after)).after:
            if result < FIRST_TREE:
                yield part
            else:
                yield from _iter_violations(space, result - FIRST_TREE, part, is_after=not is_after)
    # In the states without a result, the property raises.
    if remaining and (part := _narrow(space, steps, remaining, None, is_after)).after:
        yield part


def _narrow(
    space: StateSpace, steps: _Steps, subset: StateSet, constraint: tuple[int, int] | None, is_after: bool
) -> _Steps:
    """Return the transitions that start in `subset` or, if `is_after`, end in it."""
    if is_after:
        constraints = (*steps.constraints, constraint) if constraint else steps.constraints
        return _Steps(steps.before, subset, constraints)
    after = space.compute_successors(subset)
    for tree, result in steps.constraints:
        after = space.diagrams.select(after, [tree], result)
    return _Steps(subset, after, steps.constraints)
