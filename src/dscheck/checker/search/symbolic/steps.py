"""Symbolic checking of @every_step properties.

Such a property reads two states, as in `self.term >= before(lambda: self.term)`. But a decision diagram holds
single states, not pairs. So the property is split into a chain of decision trees, which read the state before
the step and the state after it in turn.

In the example, one tree divides the source states by their term. For those with term 2, the next tree is
evaluated on their successors, and is false where the term is less than 2. In general, the sets of sources and
targets are narrowed in turn, by each result of each tree, until a result is false.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.runs.step_run import FIRST_TREE

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.search.symbolic.state_space import StateSpace

_FALSE, _TRUE = 0, 1
"""The results that end a chain. A larger one is FIRST_TREE plus the number of the next tree."""


@dataclass(frozen=True)
class _Steps:
    """All transitions that start in `before` and end in `after`.

    Each state of `after` is a successor of some state of `before`, so there is such a transition unless
    `after` is empty. Two sets are enough, because each tree tests only the source or only the target.
    """

    before: StateSet
    after: StateSet
    constraints: tuple[tuple[int, int], ...] = ()
    """The (tree, result) pairs by which `after` has been narrowed."""


def find_violating_step(space: StateSpace, states: StateSet) -> tuple[int, list[int], EngineStep] | None:
    """Return a violation by a step from one of `states`; None if there is none.

    The result has the tree that begins the violated property, the source state, and the step. The caller must
    have learned the steps of these states, with `StateSpace.cover`.
    """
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
    """Yield the transitions for which the property, continuing at `tree`, is false or raises.

    `is_after` says whether this tree reads the state after the step, rather than the one before.
    """
    states = steps.after if is_after else steps.before
    space.prepare(stops=False)
    space.cover_trees(states, [tree])
    # The leaves from DISABLED (-1) down are no results, but a failed guard or an exception.
    results = {leaf for _, leaf in space.system.rules.footprints(tree) if leaf > DISABLED}
    remaining = states
    for result in sorted(results):
        subset = space.diagrams.select(states, [tree], result)
        remaining = space.diagrams.difference(remaining, subset)
        if result == _TRUE:
            continue
        part = _narrow(space, steps, subset, (tree, result), is_after)
        if part.after and result == _FALSE:
            yield part
        elif part.after:
            yield from _iter_violations(space, result - FIRST_TREE, part, is_after=not is_after)
    if remaining:  # in the states without a result, the property raises
        part = _narrow(space, steps, remaining, None, is_after)
        if part.after:
            yield part


def _narrow(
    space: StateSpace, steps: _Steps, subset: StateSet, constraint: tuple[int, int] | None, is_after: bool
) -> _Steps:
    """Return the transitions that start in `subset` or, if `is_after`, end in it.

    `constraint` is the (tree, result) that selects `subset`; None where the property raises, which ends the
    chain. With fewer sources, the targets are recomputed, and the constraints on them are applied again.
    Take the steps a -> x, b -> y and b -> z, where a constraint has left the targets {x, y}. Narrowing the
    sources to {b} gives the successors {y, z}, and that constraint then leaves {y}.
    """
    if is_after:
        constraints = (*steps.constraints, constraint) if constraint else steps.constraints
        return _Steps(steps.before, subset, constraints)
    after = space.compute_successors(subset)
    for tree, result in steps.constraints:
        after = space.diagrams.select(after, [tree], result)
    return _Steps(subset, after, steps.constraints)
