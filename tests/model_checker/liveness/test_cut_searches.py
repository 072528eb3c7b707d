"""A depth or bound never silently turns a violated liveness property into "holds", nor the reverse."""

from __future__ import annotations

from random import Random

import pytest

import dscheck
from dscheck import Model, Verdict, action, bound, explore, require, var
from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.properties import LIVENESS
from model_checker.oracle.liveness import FIXED_FORMS, build_graph, verdict
from support.doubts import decide_without_coverage

pytestmark = pytest.mark.slow

ENGINES = ("explicit", pytest.param("symbolic", marks=pytest.mark.slow))
SIZE = 6
MODELS = ("idempotent_receiver", "bulkhead", "dual_write", "change_feed", "crdt_counter", "rate_limiter")


def random_model(random, kind, *, has_goal=True):
    """Return a model that walks a random graph, with random fairness and one liveness property."""
    goal = set(random.sample(range(SIZE), random.randint(1, 3))) if has_goal else set()
    cause = {0, random.randrange(SIZE)} if random.random() < 0.5 or not has_goal else {random.randrange(SIZE)}

    def step():
        targets = {at: random.randrange(SIZE) for at in range(SIZE) if random.random() < 0.7}

        def move(self):
            require(self.at in targets)
            self.at = targets[self.at]

        return action(fair=random.choice((True, True, "strong", False)))(move)

    def live(self):
        return (self.at in cause, self.at in goal) if kind == "leads_to" else self.at in goal

    return type(
        "Walk", (Model,), {"at": var(0), "a": step(), "b": step(), "live": getattr(dscheck, kind)(live)}
    )


def with_random_bound(random, model):
    beyond = set(random.sample(range(1, SIZE), random.randint(1, 3)))
    return type("Bounded", (model,), {"within": bound(lambda self: self.at not in beyond)})


def compute_oracle_verdict(model, depth=None):
    [declared] = (method for kind in LIVENESS for method in model.declared(kind))
    return verdict(build_graph(model, depth), model, declared)


@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("kind", FIXED_FORMS)
def test_no_depth_reverses_the_verdict_of_a_random_model(kind, engine):
    seen = set()
    for seed in range(8):
        model = random_model(Random(seed), kind)
        full = explore(model, engine=engine)
        for depth in range(SIZE):
            result = explore(model, depth=depth, engine=engine, auto_walks=False)
            assert result.verdict in (full.verdict, Verdict.UNDECIDED), (seed, depth)
            assert decide_without_coverage(result) is compute_oracle_verdict(model(), depth), (
                seed,
                depth,
            )
            seen.add(result.verdict)
            if result.stop == "exhausted":
                break
    assert {Verdict.VIOLATED, Verdict.UNDECIDED} <= seen


@pytest.mark.sampled(ci=7)
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("kind", FIXED_FORMS)
def test_a_goal_that_is_set_nowhere_holds_under_no_bound(kind, engine):
    for seed in range(12):
        random = Random(seed)
        model = with_random_bound(random, random_model(random, kind, has_goal=False))
        assert explore(model, engine=engine).verdict is not Verdict.HOLDS, seed


@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("kind", FIXED_FORMS)
def test_random_bounds_agree_with_the_oracle(kind, engine):
    seen = set()
    for seed in range(25):
        random = Random(seed)
        unbounded = random_model(random, kind)
        model = with_random_bound(random, unbounded)
        result, truth = explore(model, engine=engine), compute_oracle_verdict(unbounded())
        assert decide_without_coverage(result) is compute_oracle_verdict(model()), seed
        if result.verdict is Verdict.VIOLATED:
            assert truth is Verdict.VIOLATED, seed
        if result and truth is Verdict.VIOLATED:  # the counterexample lies beyond the bound
            assert "runs stay within @bound within" in result.account.assumptions, seed
        seen.add(decide_without_coverage(result))
    assert seen == {Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED}


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("kind", [kind for kind in FIXED_FORMS if kind != "recoverable"])
def test_a_formula_has_the_verdict_of_its_fixed_form_under_any_bound(kind):
    def as_formula(model):
        def part(self, index):
            return lambda: model.live(self)[index]

        def live(self):
            operands = (part(self, 0), part(self, 1)) if kind == "leads_to" else (lambda: model.live(self),)
            return getattr(dscheck, kind)(*operands)

        return type("AsFormula", (model,), {"live": dscheck.temporal(live)})

    seen = set()
    for seed in range(25):
        random = Random(seed)
        model = with_random_bound(random, random_model(random, kind))
        expected = explore(model).verdict
        assert explore(as_formula(model)).verdict is expected, seed
        seen.add(expected)
    assert seen == {Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED}


def liveness_mutants():
    for name in MODELS:
        for mutant in model_class(name).mutants:
            model = mutant(**mutant.caught.params)
            if any(method.name == mutant.breaks for kind in LIVENESS for method in model.declared(kind)):
                yield pytest.param(model_class(name), mutant, id=f"{name}-{mutant.__name__}")


@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize(("correct", "mutant"), list(liveness_mutants()))
def test_no_depth_hides_a_mutant_of_the_catalogue(correct, mutant):
    for depth in range(100):
        limits = {"depth": depth, "properties": [mutant.breaks], "deadlock": False}
        result = explore(mutant(**mutant.caught.params), **limits)
        assert result.verdict is not Verdict.HOLDS, depth
        assert explore(correct(**mutant.caught.params), **limits).verdict is not Verdict.VIOLATED, depth
        if result.verdict is Verdict.VIOLATED:
            break
    assert result.verdict is Verdict.VIOLATED
