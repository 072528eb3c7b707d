"""On random models, a proof succeeds exactly if brute-force induction does."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Model, Proof, Verdict, lemma, prove
from dscheck.checker.notation.values import format_value, in_order
from model_checker.differential.cells import Cell
from model_checker.differential.machine import Machine, Program, build
from model_checker.differential.strategies import NEVER, programs
from model_checker.differential.terms import Scope
from model_checker.oracle.state import State, initial_states
from model_checker.proof import guarded
from model_checker.proof.brute import (
    Counterexample,
    TooManyStates,
    close_domains,
    is_inductive,
    is_within_bounds,
    iter_steps,
    list_violated,
)
from support.sampling import scale_count

RELAXED = settings(
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much]
)
MAX_STATES = 120


def build_with_lemma(program: Program) -> Machine:
    """Return a small model with a lemma in addition to its invariant."""

    def helps(self: Any, a: Cell) -> bool:
        return not self.program.goal(Scope(self, (a,)))

    model = build(
        replace(program, monitored=None, allowed=None, invalid_end=NEVER, cells=min(program.cells, 2))
    )
    cls: Any = type("Drawn", (type(model),), {"helps": lemma(helps)})
    machine: Machine = cls()
    return machine


def begins_within_bound(model: Model) -> bool:
    return any(map(is_within_bounds, initial_states(model)))


def compare(make: Callable[[], Model], search: int, k: int) -> None:
    try:
        expected = is_inductive(make(), MAX_STATES, k)
    except TooManyStates:
        return
    invariants = [method.name for method in make().declared("always")]
    # A random model has many slips, such as actions that are never enabled.
    proof = prove(make(), search=search, k=k, properties=invariants, allow_vacuous=True)
    assert proof.is_closed
    assert (proof.verdict is Verdict.HOLDS) == (expected and begins_within_bound(make())), proof
    if proof.cti is not None and k == 1:
        check_cti(make(), proof)


def check_cti(model: Model, proof: Proof) -> None:
    """Check that the CTI's first state satisfies all invariants, and that its step fails as reported."""
    closure = close_domains(model, MAX_STATES)
    states = [closure.before] if isinstance(closure, Counterexample) else closure
    cti = proof.cti
    assert cti is not None
    matches = [state for state in states if format_state(state) == dict(cti.trace.start)]
    last_steps = [
        step for state in matches for step in iter_steps(state) if step.name == cti.label.partition("(")[0]
    ]
    broken = {name for step in last_steps if step.after is not None for name in list_violated(step.after)}
    assert cti.finding.name in broken or any(step.error is not None for step in last_steps)


def format_state(state: State) -> dict[str, str]:
    """Return a state's variables as a trace shows them."""
    variables: dict[str, Any] = {}
    for place in dict.fromkeys([*state.model.layout.places, *state.changed]):
        if place.within:
            name = str(place.within)
            variables[name] = {*variables.get(name, ()), *([place.key] if state[place] else [])}
        else:
            variables[str(place)] = state[place]
    for collection in state.model.layout.collections:
        variables.setdefault(str(collection), set())
    return {
        name: "{" + ", ".join(map(format_value, in_order(value))) + "}"
        if isinstance(value, set)
        else format_value(value)
        for name, value in variables.items()
    }


@pytest.mark.slow
@settings(RELAXED)
@given(programs(), st.sampled_from((1, MAX_STATES)), st.integers(1, 3))
def test_agrees_with_brute_force(program: Program, search: int, k: int) -> None:
    compare(lambda: build_with_lemma(program), search, k)


@pytest.mark.slow
@settings(RELAXED)
@given(guarded.GUARDED, st.sampled_from((1, MAX_STATES)), st.integers(1, 3))
def test_agrees_with_brute_force_when_most_states_are_unreachable(
    program: guarded.Program, search: int, k: int
) -> None:
    compare(lambda: guarded.build(program), search, k)


@settings(RELAXED, max_examples=scale_count(50))
@given(guarded.GUARDED)
def test_houdini_keeps_exactly_the_inductive_lemmas(program: guarded.Program) -> None:
    model = guarded.build(program)
    without: Any = type("Without", (type(model),), {"helps": None})
    try:
        with_it, without_it = is_inductive(model, MAX_STATES), is_inductive(without(), MAX_STATES)
    except TooManyStates:
        return
    proof = prove(guarded.build(program), houdini=True, allow_vacuous=True)
    assert set(proof.lemmas) | set(proof.dropped) == {"helps"}
    if proof.verdict is Verdict.HOLDS:
        assert without_it if proof.dropped else with_it
    if proof.dropped:
        assert not with_it
