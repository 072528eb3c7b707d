"""On generated models, a `Stepper` shows the violations that a search and a replay find, and no others."""

from __future__ import annotations

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Stepper, eventually, explore, leads_to, replay
from model_checker.differential.cells import Cell, Digit
from model_checker.differential.machine import build
from model_checker.differential.strategies import conditions, programs
from model_checker.differential.terms import Scope
from support.sampling import scale_count


@pytest.mark.exhaustive
@settings(suppress_health_check=list(HealthCheck), max_examples=scale_count(15))
@given(programs(), conditions(), conditions(), st.integers(0, 5))
def test_generated_models(program, trigger, goal, steps):
    class Live(type(build(program))):
        @eventually
        def happens(self, a: Cell, d: Digit):
            return goal(Scope(self, (a,), [d]))

        @leads_to
        def responds(self, a: Cell, d: Digit):
            return trigger(Scope(self, (a,), [d])), goal(Scope(self, (a,), [d]))

    for model in (build(program), Live(**build(program).params)):
        stepper = Stepper(model, deadlock=program.deadlock)
        names = [
            name
            for name, status in stepper.properties.items()
            if status.kind not in ("sometimes", "bound", "ends")
        ]
        result = explore(model, states=30, deadlock=program.deadlock, properties=names, workers=1)
        is_correct = result.stop == "exhausted" and result.finding is None

        if all(status.holds for status in stepper.properties.values() if status.kind == "bound"):
            stepper.walk(steps, seed=steps)
        if stepper.violations:
            assert not is_correct
            assert replay(stepper.to_json(), model).finding.name == stepper.violations[0].name

        outcome = stepper.find_violation(states=30, time=None)
        assert bool(outcome) == (outcome.trace is not None), "a replay confirms what was found"
        assert not (outcome and is_correct)
        assert not outcome or stepper.violations[0].name == outcome.finding.name

        if result.trace is not None:
            assert stepper.load(result.to_json()).differences == ()
            assert stepper.sentence() == result.sentence()
