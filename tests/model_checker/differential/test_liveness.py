"""Liveness of generated models: the engines agree with the oracle, and every counterexample replays."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Verdict, action, enabled, explore, leads_to, receive, taken, until
from dscheck.checker import notation
from dscheck.checker.notation.properties import TEMPORAL
from model_checker.differential.agreement import check_trace
from model_checker.differential.cells import Cell, Digit, Ping, Pong
from model_checker.differential.machine import Machine, Program, build
from model_checker.differential.strategies import NEVER, conditions, programs, terms
from model_checker.differential.terms import Scope, Truth
from model_checker.oracle.formulas import formula_holds
from model_checker.oracle.liveness import FIXED_FORMS, build_graph, verdict
from support.doubts import decide_without_coverage
from support.sampling import scale_count

pytestmark = pytest.mark.slow

RELAXED = settings(suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])
STEPS = ("alone", "together", "with_digit", "everywhere", "on_ping", "on_pong")
FAIRNESS = st.fixed_dictionaries(dict.fromkeys(STEPS, st.sampled_from((True, False, "strong"))))


def with_property(
    program: Program, kind: str, goal: Truth, cause: Truth, fair: dict[str, Any]
) -> type[Machine]:
    """Return a program's model with one liveness property and the given fairness."""

    def build_formula(self: Machine, a: Cell, d: Digit) -> Any:
        trigger = taken(self.on_ping, a) | taken(self.with_digit, a, d) | taken(self.together)
        meanwhile = enabled(self.on_pong) | (lambda: cause(Scope(self, (a,), [d])))
        return leads_to(
            trigger, until(meanwhile, ~enabled(self.alone, a) | (lambda: goal(Scope(self, (a,), [d]))))
        )

    def property(self: Machine, a: Cell, d: Digit) -> Any:
        if kind == TEMPORAL:
            return build_formula(self, a, d)
        scope = Scope(self, (a,), [d])
        return (cause(scope), goal(scope)) if kind == "leads_to" else goal(scope)

    class Fair(type(build(program))):  # type: ignore[misc]
        @action(fair=fair["alone"])
        def alone(self, a: Cell) -> None:
            super().alone(a)

        @action(fair=fair["together"])
        def together(self, a: Cell, b: Cell) -> None:
            super().together(a, b)

        @action(fair=fair["with_digit"])
        def with_digit(self, a: Cell, d: Digit) -> None:
            super().with_digit(a, d)

        @action(fair=fair["everywhere"])
        def everywhere(self) -> None:
            super().everywhere()

        @receive(fair=fair["on_ping"])
        def on_ping(self, a: Cell, m: Ping) -> None:
            super().on_ping(a, m)

        @receive(fair=fair["on_pong"])
        def on_pong(self, a: Cell, m: Pong) -> None:
            super().on_pong(a, m)

    return type("WithLiveness", (Fair,), {"property": getattr(notation, kind)(property)})


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("kind", FIXED_FORMS)
@settings(RELAXED, max_examples=scale_count(400 // len(FIXED_FORMS)))
@given(
    programs(),
    terms(Truth, 1) | conditions(),
    terms(Truth, 1),
    FAIRNESS,
    st.sampled_from((None, None, 2, 4)),
)
def test_engines_and_oracle_agree(
    kind: str, program: Program, goal: Truth, cause: Truth, fair: dict[str, Any], depth: int | None
) -> None:
    quiet = replace(program, unsafe=NEVER, deadlock=False, allowed=None, monitored=None)
    model = with_property(quiet, kind, goal, cause, fair)
    limits: dict[str, Any] = {
        "depth": depth,
        "properties": ["property"],
        "deadlock": False,
        "auto_walks": False,
    }
    result = explore(model(), states=150, audit="all", **limits)
    if not result.states or (result.finding is None and not result.is_finished):
        # too many states, or the initial state is outside the bound
        assert result.verdict is not Verdict.HOLDS
        return
    if result.verdict is Verdict.INVALID:
        return  # covered by other tests
    instance = model()
    graph = build_graph(instance, depth)
    assert len(graph.states) == result.states + result.pruned
    [declared] = instance.declared(kind)
    assert decide_without_coverage(result) is verdict(graph, instance, declared)
    for direct in ("on", "off"):
        forced = explore(model(), direct=direct, **limits)  # type: ignore[arg-type]
        assert (forced.verdict, forced.stuck, forced.levels) == (result.verdict, result.stuck, result.levels)
        assert (forced.undecided, forced.vacuous) == (result.undecided, result.vacuous)
    symbolic = explore(model(), engine="symbolic", **limits)
    assert (symbolic.verdict, symbolic.stuck, symbolic.states) == (
        result.verdict,
        result.stuck,
        result.states,
    )
    assert symbolic.undecided == result.undecided
    if result.verdict is Verdict.VIOLATED:
        check_trace(model(), result)
        check_trace(model(), symbolic)
        assert result.trace is not None
        assert symbolic.trace is not None
        assert kind != "recoverable" or len(symbolic.trace.steps) == len(result.trace.steps)


@settings(RELAXED, max_examples=scale_count(60), derandomize=True)
@given(programs(), terms(Truth, 1) | conditions(), terms(Truth, 1), FAIRNESS, st.sampled_from(("on", "off")))
def test_the_engine_and_the_oracle_agree_on_a_formula(
    program: Program, goal: Truth, cause: Truth, fair: dict[str, Any], direct: Any
) -> None:
    quiet = replace(program, unsafe=NEVER, deadlock=False, allowed=None, monitored=None)
    model = with_property(quiet, TEMPORAL, goal, cause, fair)()
    result = explore(model, states=60, properties=["property"], deadlock=False, direct=direct)
    if result.verdict is Verdict.INVALID or not result.states or result.unchecked_liveness:
        return
    graph, [declared] = build_graph(model, None), model.declared(TEMPORAL)
    holds = all(formula_holds(graph, declared, args) for args in model.instances_of(declared))
    assert (result.finding is None) == holds
    if not holds:
        check_trace(model, result)
