"""`keep_going` agrees with a separate search for each property, on mutants and on generated models."""

from __future__ import annotations

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Verdict, always, eventually, explore, models, sometimes
from dscheck.checker.notation.properties import LIVENESS
from dscheck.checker.search.counterexample import plain_counterexamples
from dscheck.checker.search.lint.mistakes import are_mistakes_skipped
from dscheck.cli.loading import load
from model_checker.differential.agreement import check_trace
from model_checker.differential.cells import Cell, Digit
from model_checker.differential.machine import build
from model_checker.differential.strategies import conditions, programs
from model_checker.differential.terms import Scope
from support.sampling import scale_count

pytestmark = pytest.mark.slow

MUTANTS = [mutant for name in models.names() for mutant in load(name).mutants][::5]


@pytest.fixture(autouse=True)
def _search_as_for_mutants():
    with plain_counterexamples.set(True), are_mistakes_skipped.set(True):
        yield


def compare(model, **options):
    options |= {"audit": "none", "auto_walks": False}  # what walks find first depends on the properties
    result = explore(model, keep_going=True, workers=1, **options)
    assert result.finding == explore(model, workers=1, **options).finding
    for entry in result.verdicts:
        if result.unfinished and entry.verdict is Verdict.UNDECIDED:
            continue
        is_property = entry.kind not in ("deadlock", "method")
        selection = {"properties": [entry.name] if is_property else [], "deadlock": entry.kind == "deadlock"}
        alone = explore(model, workers=1, **options | selection)
        if entry.violation is not None:
            violation = result.violations[entry.violation]
            assert (entry.verdict, violation.finding.kind) == (alone.verdict, alone.finding.kind)
            if violation.trace is not None:
                check_trace(model, violation)
            if violation.trace is not None and entry.kind not in LIVENESS:
                assert len(violation.trace.steps) == len(alone.trace.steps)
        elif entry.kind == "sometimes" and alone.unreached:
            assert entry.verdict is not Verdict.HOLDS
        elif entry.kind == "sometimes":  # a doubt withholds "holds", but a limit does not
            assert entry.verdict in (Verdict.HOLDS, alone.verdict)
        else:
            assert entry.verdict is alone.verdict


@pytest.mark.sampled(ci=76)
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.__name__)
def test_mutants(mutant):
    compare(mutant(**mutant.caught.params), states=3_000)


@settings(suppress_health_check=list(HealthCheck), max_examples=scale_count(40))
@given(programs(), st.lists(conditions(), min_size=4, max_size=4))
def test_generated_models(program, truths):
    first, second, goal, outcome = truths

    class Several(type(build(program))):
        @always
        def first_invariant(self, a: Cell, d: Digit):
            return not first(Scope(self, (a,), [d]))

        @always
        def second_invariant(self, a: Cell, d: Digit):
            return second(Scope(self, (a,), [d]))

        @sometimes
        def second_goal(self, a: Cell, d: Digit):
            return goal(Scope(self, (a,), [d]))

        @eventually
        def happens(self, a: Cell, d: Digit):
            return not outcome(Scope(self, (a,), [d]))

    model = Several(**build(program).params)
    sizes = explore(model, properties=[], deadlock=False, states=40, workers=1)
    depth = None if sizes.stop == "exhausted" else max(len(sizes.levels) - 2, 0)
    compare(model, depth=depth, deadlock=program.deadlock)
