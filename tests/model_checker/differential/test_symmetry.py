"""Symmetry reduction gives the same findings and state counts as the full search."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings

from dscheck import Model, Result, explore, recoverable, replay
from dscheck.checker.notation.properties import COUNTED, MONITORED
from dscheck.checker.search.reduction import symmetry
from model_checker.differential.cells import Cell
from model_checker.differential.machine import Machine, Program, build
from model_checker.differential.strategies import NEVER, conditions, programs, terms
from model_checker.differential.terms import Scope, Truth
from model_checker.differential.test_catalogue import CATALOGUE
from model_checker.differential.test_random_models import RELAXED
from support.sampling import scale_count

pytestmark = pytest.mark.slow


def compare(model: Model, *, states: int, deadlock: bool | None = None) -> Result:
    """Search with and without reduction, to the depth of `states` states; return the reduced result."""
    kinds = ("always", "sometimes", "recoverable", "refines", COUNTED, *MONITORED)
    properties = [declared.name for kind in kinds for declared in model.declared(kind)]
    options: dict[str, Any] = {"deadlock": deadlock, "properties": properties, "workers": 1}
    full, depth = explore(model, states=states, symmetry="off", **options), None
    if full.stop == "states":
        depth = full.depth
        full = explore(model, depth=depth, auto_walks=False, symmetry="off", **options)
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(symmetry, "AUTO_THRESHOLD_STATES", 1)
        patched.setattr(symmetry, "MIN_PERMUTATIONS", 2)
        reduced = explore(model, depth=depth, auto_walks=False, **options)
    assert reduced.verdict is full.verdict
    if full.trace is None:
        assert summarise(reduced) == summarise(full)
        assert reduced.symmetry is None or reduced.symmetry.visited <= full.states + full.pruned
    else:
        assert reduced.trace is not None
        assert (len(reduced.trace.steps), reduced.stuck) == (len(full.trace.steps), full.stuck)
        replayed = replay(reduced.to_json(), type(model)(**model.params))
        assert (replayed.obstacle, replayed.differences) == (None, ())
        assert replayed.finding == reduced.finding
    return reduced


def summarise(result: Result) -> list[Any]:
    """Return the parts of a result that describe the model, without its cost."""
    goals = [(goal.name, goal.reached, goal.depth) for goal in result.goals]
    counts = (result.states, result.counts, result.transitions, result.levels, result.actions, result.depth)
    return [
        *counts,
        result.frontier,
        result.pruned,
        result.terminal_states,
        goals,
        result.finding,
        result.vacuous,
    ]


@pytest.mark.sampled(ci=345)
@pytest.mark.parametrize(("model", "params"), CATALOGUE)
def test_reduction_preserves_catalogue_results(model: type[Model], params: dict[str, Any]) -> None:
    compare(model(**params), states=scale_count(5_000))


@pytest.mark.exhaustive
@settings(RELAXED, max_examples=scale_count(200))
@given(programs(), terms(Truth, 1) | conditions())
def test_reduction_preserves_recoverability_of_generated_models(program: Program, goal: Truth) -> None:
    def property(self: Machine) -> Any:
        return any(goal(Scope(self, (a,))) for a in self.all(Cell))

    quiet = replace(program, unsafe=NEVER, deadlock=False, allowed=None, monitored=None)
    compare(type("Recovering", (type(build(quiet)),), {"property": recoverable(property)})(), states=200)


@settings(RELAXED, max_examples=scale_count(160))
@given(programs())
def test_reduction_preserves_results_of_generated_models(program: Program) -> None:
    empty = replace(program, sent=())  # symmetry reduction does not support initial messages
    compare(build(empty), states=300, deadlock=program.deadlock)
