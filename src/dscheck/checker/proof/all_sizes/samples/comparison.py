"""Compares the steps of the translation with those of CPython, in single states.

The translation is exact by construction. This comparison is a second defence against a bug in it.
"""

from collections.abc import Hashable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from dscheck.checker.proof.all_sizes.logic.terms import Term, in_order
from dscheck.checker.proof.all_sizes.samples.states import (
    Mismatch,
    State,
    list_ints,
    read_state,
    tabulate,
    to_comparable,
)
from dscheck.checker.rules.faults import heal

if TYPE_CHECKING:
    from dscheck.checker.proof.all_sizes.logic.tables import Tables
    from dscheck.checker.proof.all_sizes.samples.sampling import Encoded, Sampler
    from dscheck.checker.proof.all_sizes.translation.system import Step, TransitionSystem

_WORK_PER_VALUE = 60


class Comparison(NamedTuple):
    steps: int
    """The number of different successors in CPython."""
    is_exact: bool
    """Whether the translation has no further successor or exception."""


def _freeze(state: State) -> frozenset[Hashable]:
    return frozenset((place, to_comparable(datum)) for place, datum in state.items())


def _list_solutions(condition: Term, step: Step, tables: Tables) -> Iterator[dict[Term, int]]:
    axes = in_order(step.choices)
    for _, *positions in np.argwhere(tables.evaluate_fully(condition, axes)).tolist():
        yield dict(zip(axes, positions, strict=True))


def _list_successors(
    system: TransitionSystem, steps: Sequence[Step], tables: Tables, before: State
) -> set[frozenset[Hashable]]:
    successors = set()
    for step in steps:
        written = [root for root in system.shapes if step.store[root] is not system.state[root]]
        for positions in _list_solutions(step.guard, step, tables):
            changes = read_state(written, step.store, tables, positions)
            system.program.work.spend(_WORK_PER_VALUE * len(changes))
            successors.add(_freeze(before | changes))
    return successors


def compare_steps(sampler: Sampler, state: Encoded | None) -> Comparison:
    """Compare the successors of a state, or for None the initial states. Raises Mismatch.

    The translation has no partitions, so `heal` changes nothing that it knows of.
    """
    system, rules = sampler.system, sampler.rules
    found: list[tuple[int | None, Encoded | None]]
    if state is None:
        steps, state, found = [system.initial], rules.initial[0], [(None, one) for one in rules.initial]
    else:
        trees = [tree for tree in sampler.list_steps(state) if rules.instances[tree].source is not heal]
        steps, found = system.steps, list(sampler.list_successors(state, trees))
    before = sampler.decode(state)
    real = [(tree, sampler.decode(after)) for tree, after in found if after is not None]
    ints = [number for _, after in real for number in list_ints(after.values())]
    tables = tabulate(system, [before], sampler.sizes, sampler.parameters, ints)
    may_raise = any(next(_list_solutions(step.error, step, tables), None) is not None for step in steps)
    if may_raise or len(real) < len(found):
        if not may_raise:
            raise Mismatch("it lacks an exception")
        return Comparison(0, is_exact=len(real) < len(found))
    translated = _list_successors(system, steps, tables, before)
    for tree, after in real:
        if _freeze(after) not in translated:
            raise Mismatch(
                f"it lacks {'an initial state' if tree is None else rules.instances[tree].label()}"
            )
    expected = {_freeze(after) for _, after in real}
    return Comparison(len(expected), is_exact=translated == expected)
