"""Mistakes in temporal formulas are refused, with the way to write them."""

# ruff: noqa: B023 - a formula keeps the present values of a lambda's variables

from __future__ import annotations

from functools import reduce

import pytest

import dscheck
from dscheck import (
    ModelError,
    Verdict,
    action,
    all_of,
    always,
    always_eventually,
    any_of,
    choose,
    enabled,
    eventually,
    explore,
    implies,
    leads_to,
    now,
    require,
    taken,
    temporal,
    until,
)
from model_checker.liveness.jobs import Job, Jobs, claiming
from support.doubts import list_doubts

OPERATORS = ("always", "eventually", "always_eventually", "eventually_always", "now")


@pytest.mark.sampled(7)
@pytest.mark.parametrize("direct", ["on", "off"])
@pytest.mark.parametrize("operator", OPERATORS)
def test_an_operator_in_an_invariant_is_refused(operator, direct):
    class Nested(Jobs):
        @always
        def jobs_finish(self):
            return all(getattr(dscheck, operator)(lambda: j.done) for j in self.all(Job) if j.started)

    with pytest.raises(ModelError, match=rf"jobs_finish: {operator}\(\.\.\.\) builds a .* marked @temporal"):
        explore(Nested(), direct=direct)


@pytest.mark.sampled(21)
@pytest.mark.parametrize("decorator", ["always", "eventually", "sometimes", "every_step", "bound", "action"])
@pytest.mark.parametrize(
    "formula",
    [
        lambda m: leads_to(lambda: m.first.started, lambda: m.first.done),
        lambda m: eventually(m.first.done),
        lambda m: eventually(m.all_done) is not None,
        lambda m: enabled(m.cancel),
    ],
)
def test_a_formula_in_any_other_method_is_refused(decorator, formula):
    class Nested(Jobs):
        @getattr(dscheck, decorator)
        def nested(self):
            return formula(self)

    with pytest.raises(ModelError, match="marked @temporal"):
        explore(Nested())


@pytest.mark.slow
def test_a_model_class_may_still_be_defined_in_setup():
    class Outer(Jobs):
        def setup(self):
            class Inner(Jobs):
                @always
                def safe(self):
                    return True

            assert Inner.safe(self)
            super().setup()

    assert explore(Outer()).states == 9


def goal(m):
    return eventually(m.all_done)


def catching(m):
    try:
        return goal(m) and goal(m)
    except Exception:
        return True


def returned_by_a_lambda(m):
    formula = goal(m)
    return always(lambda: formula)


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("formula", "message"),
    [
        (lambda m: goal(m) and goal(m), "used as True or False; write &"),
        (lambda m: not goal(m), "used as True or False"),
        (lambda m: goal(m) if goal(m) else True, "used as True or False"),
        (lambda m: all(goal(m) for _ in range(2)), r"all_of\(\.\.\.\) or any_of"),
        (catching, "used as True or False"),
        (lambda m: goal(m) != goal(m), "cannot be compared"),
        (lambda m: eventually(m.first.done), r"reads j1\.done outside a lambda"),
        (lambda m: eventually(m.all_done()), r"reads j1\.done outside a lambda"),
        (lambda m: always(lambda: not m.first.started or goal(m)), "outside any lambda"),
        (returned_by_a_lambda, "a lambda returns a formula"),
        (lambda m: eventually(lambda j: j.done), "a function with parameters"),
        (lambda m: eventually(m.cancel), r"write taken\(self\.cancel\)"),
        (lambda m: eventually(1), r"eventually\(\.\.\.\) was given 1"),
        (lambda m: eventually(goal(m) for _ in range(2)), "was given a generator"),
        (lambda m: leads_to(m.all_done), r"leads_to\(\.\.\.\) was given None"),
        (lambda m: goal(m) & None, "& was given None"),
        (lambda m: all_of(goal(m)), "write a generator of formulas"),
        (lambda m: all_of([lambda: j.done for j in m.all(Job)]), "all see the last value"),
        (lambda m: all_of(map(eventually, [lambda: j.done for j in m.all(Job)])), "all see the last value"),
        (lambda m: all_of(goal(m), goal(m)), "takes one generator"),
        (lambda m: goal(m) >> goal(m), r"write implies\(f, g\)"),
        (lambda m: eventually(lambda: implies(m.first.done, m.first.started)), "write `not a or b`"),
        (lambda m: eventually(lambda: m.first), "a condition of Claiming.claim returned"),
        (lambda m: eventually(lambda: m.all_done), r"\(\) after a method"),
        (lambda m: eventually(lambda: setattr(m.first, "done", True)), "must only read the state"),
        (lambda m: eventually(lambda: require(False)), r"write implies\("),
        (lambda m: require(False), r"write implies\("),
        (lambda m: choose((True, False)), r"calls choose"),
        (lambda m: None, "returned None, but a @temporal method must return a formula"),
        (lambda m: m.all_done, "must return a formula"),
        (lambda m: taken(m.all_done), "was given the method all_done; write one action or handler"),
        (lambda m: taken("start"), r"such as self\.start"),
        (lambda m: taken(m.start(m.first)), "outside a lambda"),
        (
            lambda m: taken(m.start, 1),
            "start never has the arguments 1; write its first arguments, such as j1",
        ),
        (lambda m: taken(m.start, [m.first]), "start never has the arguments"),
        (lambda m: enabled(m.start, m.first, m.first), "never has the arguments j1, j1"),
        (lambda m: enabled(m.cancel, m.first), "write none"),
        (lambda m: taken("heal"), r'has no heal; declare budget\("partition", 1\)'),
    ],
)
def test_mistakes_in_a_formula(formula, message):
    with pytest.raises(ModelError, match=message):
        explore(claiming(formula))


class WithAnd(Jobs):
    @temporal
    def claim(self):
        return self.all_done and eventually(lambda: not self.first.done)


class WithAll(Jobs):
    @temporal
    def claim(self):
        return always(all(lambda: j.done for j in self.all(Job)))


class WithNot(Jobs):
    @temporal
    def claim(self):
        def is_idle():
            return not self.first.started

        return implies(not is_idle, eventually(self.all_done))


@pytest.mark.parametrize("model", [WithAnd, WithAll, WithNot])
def test_a_function_that_python_would_take_for_true_is_refused(model):
    with pytest.raises(ModelError, match=r"claim, line \d+: a function is used as True or False"):
        explore(model())


class TwoStatements(Jobs):
    @temporal
    def claim(self):
        ~eventually(self.all_done)
        return always(True)


class UnusedLocal(Jobs):
    @temporal
    def claim(self):
        never = always(lambda: False)  # noqa: F841
        return always(True)


class CalledStep(Jobs):
    @temporal
    def claim(self):
        return always(enabled(self.cancel()))


class TwoLambdas(Jobs):
    @leads_to
    def claim(self):
        return (lambda: self.first.started), (lambda: self.first.done)


@pytest.mark.parametrize(
    ("model", "message"),
    [
        (TwoStatements, r"line \d+: this formula is not part of the result"),
        (UnusedLocal, "not part of the result"),
        (CalledStep, r"without calling it: enabled\(self\.cancel"),
        (TwoLambdas, "leave out `lambda:`"),
    ],
)
def test_mistakes_in_a_method(model, message):
    with pytest.raises(ModelError, match=message):
        explore(model())


def test_a_formula_has_no_methods():
    with pytest.raises(AttributeError, match="operators are functions"):
        explore(claiming(lambda m: goal(m).implies(goal(m))))


class Unmarked(Jobs):
    def forgotten_formula(self):
        return eventually(self.all_done)


def test_a_formula_without_its_decorator_gets_a_warning():
    assert any("is @temporal missing?" in warning for warning in list_doubts(explore(Unmarked())))


def conditions(m, count):
    return [now(lambda: m.first.done or n < 0) for n in range(count)]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("formula", "limit"),
    [
        (lambda m: all_of(conditions(m, 65)), "64 conditions"),
        (lambda m: all_of(map(always, conditions(m, 33))), "32 acceptance sets"),
        pytest.param(
            lambda m: ~all_of(map(always_eventually, conditions(m, 20))),
            "20,000 transitions",
            marks=pytest.mark.slow,
        ),
        pytest.param(
            lambda m: any_of(map(always, conditions(m, 10))), "1,000 states", marks=pytest.mark.slow
        ),
        (lambda m: reduce(until, conditions(m, 60)), "50 levels"),
        (lambda m: reduce(lambda f, _: implies(f, f), range(40), goal(m)), "2,000 operators"),
    ],
)
def test_a_formula_that_is_too_large_is_refused_before_the_search(formula, limit):
    class NeverSearched(Jobs):
        @action
        def cancel(self):
            raise KeyboardInterrupt

    with pytest.raises(ModelError, match=f"{limit}; split it|{limit} or .*; split it"):
        explore(claiming(formula, NeverSearched))


@pytest.mark.slow
def test_an_exception_in_a_condition_makes_the_model_invalid_and_replays():
    model = claiming(lambda m: always(lambda: 1 / (not m.first.done) > 0))
    result = explore(model)
    assert (result.verdict, result.finding.failure.kind) == (Verdict.INVALID, "ZeroDivisionError")
    assert dscheck.replay(result.to_json(), model).finding == result.finding
