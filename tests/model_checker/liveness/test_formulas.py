"""The meaning of temporal formulas, and the explanation of their counterexamples."""

# ruff: noqa: B023 - a formula keeps the present values of a lambda's variables

from __future__ import annotations

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Verdict,
    action,
    all_of,
    always,
    always_eventually,
    any_of,
    budget,
    enabled,
    eventually,
    eventually_always,
    explore,
    implies,
    leads_to,
    now,
    receive,
    require,
    taken,
    temporal,
    until,
    var,
    volatile,
)
from model_checker.differential.agreement import check_trace
from model_checker.liveness.jobs import Job, Jobs, claiming
from model_checker.oracle.formulas import formula_holds
from model_checker.oracle.liveness import build_graph


def check(model, holds):
    """Check the verdict of the engine with and without direct runs, and that of the oracle."""
    [claim] = model.declared("temporal")
    graph = build_graph(model, None)
    assert all(formula_holds(graph, claim, args) for args in model.instances_of(claim)) is holds
    for direct in ("on", "off"):
        result = explore(model, direct=direct)
        assert result.verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED)
    if not holds:
        check_trace(model, result)
    return result


def reasons(result):
    return [(reason.condition, dict(reason.values)) for reason in result.finding.reasons]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("formula", "holds"),
    [
        (lambda m: leads_to(lambda: m.first.started, lambda: m.first.done), True),
        (lambda m: leads_to(lambda: m.second.started, lambda: m.second.done), False),
        (lambda m: leads_to(always(lambda: m.second.started), lambda: m.second.done), True),
        (lambda m: always(implies(lambda: m.first.done, always(lambda: m.first.done))), True),
        (lambda m: until(lambda: not m.first.done, lambda: m.first.started), False),
        (lambda m: until(~now(m.all_done), lambda: m.first.started) | always(~now(m.all_done)), True),
        (lambda m: (lambda: m.first.started) | eventually(m.all_done), False),
        (lambda m: (lambda: not m.first.started) & eventually_always(~enabled(m.finish, m.first)), True),
        (lambda m: eventually_always(~enabled(m.finish)), False),
        (lambda m: eventually_always(~taken(m.finish)), True),
        (lambda m: eventually_always(~taken(m.start)), False),
        (lambda m: eventually_always(~taken(m.start, m.first)), True),
        (lambda m: implies(always_eventually(taken(m.start)), always_eventually(taken(m.cancel))), True),
        (lambda m: any_of(eventually_always(lambda: j.done == j.started) for j in m.all(Job)), True),
        (lambda m: all_of(eventually_always(lambda: j.done == j.started) for j in m.all(Job)), False),
    ],
)
def test_verdicts(formula, holds):
    check(claiming(formula), holds)


@pytest.mark.slow
def test_a_step_that_changes_nothing_is_neither_enabled_nor_taken():
    check(claiming(lambda m: always(implies(lambda: m.first.done, ~enabled(m.finish, m.first)))), True)
    check(claiming(lambda m: always(implies(taken(m.cancel), lambda: m.second.started))), True)


def test_the_explanation_says_that_a_step_changes_nothing():
    result = check(claiming(lambda m: eventually(enabled(m.wait)), Clock), False)
    assert reasons(result)[1][0].endswith("wait() passes its guards, but changes nothing")


@pytest.mark.slow
def test_equal_lambdas_are_fine_if_no_list_keeps_them():
    def pairs(m):
        jobs = m.all(Job)
        return all_of(leads_to(lambda: a.done, lambda: a.started or b.done) for a in jobs for b in jobs)

    def from_a_helper(m):
        def is_done(j):
            return lambda: j.done

        return leads_to(is_done(m.first), always(is_done(m.first)))

    def with_defaults(m):
        return all_of([lambda a=a: a.done is m.first.done for a in m.all(Job) for _ in range(2)])

    for formula in (pairs, from_a_helper, with_defaults):
        check(claiming(formula), True)


class Clock(Model):
    hour: int = var(0)

    @action
    def tick(self):
        self.hour = (self.hour + 1) % 3

    @action
    def wait(self):
        pass


@pytest.mark.slow
def test_stuttering_between_steps_does_not_count():
    check(claiming(lambda m: always(taken(m.tick)), Clock), True)


class TwoWays(Clock):
    @action(fair=False)
    def jump(self):
        self.tick()


@pytest.mark.slow
def test_steps_with_the_same_effect_are_told_apart():
    result = check(claiming(lambda m: eventually_always(~taken(m.jump)), TwoWays), False)
    assert sorted(step.name for step in result.trace.steps[result.trace.loop :]) == ["jump", "tick", "tick"]


@pytest.mark.slow
def test_the_lasso_does_not_unroll_its_cycle():
    def rounds(m):
        noon, night = now(lambda: m.hour == 0), now(lambda: m.hour == 2)
        return ~eventually(night & eventually(noon & eventually(night & always_eventually(noon))))

    trace = check(claiming(rounds, Clock), False).trace
    assert (len(trace.steps), trace.loop) == (3, 0)


@pytest.mark.slow
def test_a_lambda_keeps_the_values_of_its_loop():
    """With Python's late binding, each of these would test only the first job, which always finishes."""

    def in_a_loop(m):
        formula = now(lambda: True)
        for j in (m.second, m.first):

            def is_done():
                return j.done

            formula &= implies(eventually(taken(m.start, j)), eventually(lambda: is_done()))
        return formula

    def in_a_generator(m):
        return all_of(leads_to(lambda: j.started, lambda: j.done) for j in (m.second, m.first))

    def bare(m):
        return always(implies(lambda: m.first.done, all_of(lambda: j.done for j in (m.second, m.first))))

    for formula in (in_a_loop, in_a_generator, bare):
        check(claiming(formula), False)


class EveryJob(Jobs):
    @temporal
    def finishes(self, j: Job):
        return always(implies(lambda: j.started, eventually(lambda: j.done)))


@pytest.mark.slow
def test_a_violation_names_the_arguments_and_the_failing_subformula():
    result = check(EveryJob(), False)
    assert result.finding.arguments == (("j", "j2"),)
    assert ([step.label for step in result.trace.steps], result.trace.loop) == (["start(j2)", "cancel()"], 2)
    assert reasons(result) == [
        ("j2.started is true after step 1", {"j2.started": "True"}),
        ("eventually(j2.done) is false after step 1", {}),
        ("j2.done is false after step 2", {"j2.done": "False"}),
        ("enabled in the last state: start(j1), start(j2)", {}),
    ]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("formula", "lines"),
    [
        (
            lambda m: eventually(lambda: True) & always(~taken(m.finish, m.first)),
            ["taken(finish, j1) is true in step 2"],
        ),
        (
            lambda m: until(lambda: not m.first.started, m.all_done) | always(lambda: not m.first.done),
            [
                "until(not m.first.started, all_done) is false at the start",
                "not m.first.started is false after step 1",
                "all_done is false after step 1",
                "not m.first.done is false after step 2",
            ],
        ),
        (
            lambda m: eventually(taken(m.cancel) & ~(enabled(m.start) | False)),
            [
                "eventually(taken(cancel) & ~(enabled(start))) is false at the start",
                "taken(cancel) is false while the run stutters",
                "enabled in the last state: start(j1), start(j2)",
            ],
        ),
    ],
)
def test_explanations(formula, lines):
    assert [condition for condition, _ in reasons(check(claiming(formula), False))] == lines


class Peer(Node):
    has_sent: bool = var(False)
    has_heard: bool = volatile(False)


class Ping(Message):
    pass


class Pings(Model):
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 1)
    losses: int = budget("lose", 1)

    def setup(self):
        self.a, self.b = self.make(Peer, 2, "p")

    @action
    def ping(self):
        require(not self.a.has_sent)
        self.a.has_sent = True
        self.a.send(self.b, Ping())

    @receive
    def on_ping(self, p: Peer, m: Ping):
        p.has_heard = True


class BatchedPings(Pings):
    @receive
    def on_ping(self, p: Peer, m: tuple[Ping, ...]):
        p.has_heard = True


@pytest.mark.sampled(16, ci=5)
@pytest.mark.parametrize("base", [Pings, BatchedPings])
@pytest.mark.parametrize(
    ("formula", "holds"),
    [
        (lambda m: eventually(taken(m.on_ping)), False),
        (lambda m: eventually(taken(m.on_ping, m.b) | taken("lose")), True),
        (lambda m: eventually(taken(m.on_ping, m.a) | taken("lose")), False),
        (lambda m: leads_to(taken("crash", m.a), taken("restart", m.a)), True),
        (lambda m: leads_to(taken("crash", m.a), taken("restart", m.b)), False),
        (lambda m: always(implies(enabled(m.on_ping), lambda: len(m.in_flight(Ping)) == 1)), True),
        (lambda m: implies(always(~taken("lose")), eventually_always(lambda: m.b.has_heard)), False),
        (
            lambda m: implies(always(~taken("lose") & ~taken("crash")), eventually(lambda: m.b.has_heard)),
            True,
        ),
    ],
)
def test_handlers_and_faults(base, formula, holds):
    check(claiming(formula, base), holds)
