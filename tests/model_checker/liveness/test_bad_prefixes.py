"""A finite path that violates a formula is a counterexample in every mode, and has no loop."""

from __future__ import annotations

import pytest

from dscheck import (
    Model,
    Verdict,
    action,
    always,
    bound,
    enabled,
    eventually,
    explore,
    implies,
    replay,
    require,
    retrace,
    taken,
    until,
    var,
    view,
)
from dscheck.checker.search import exploration
from dscheck.common.cluster import Cluster
from model_checker.liveness.jobs import claiming


class Terms(Model):
    """A new term forgets the decision. Terms grow without limit."""

    term: int = var(0)
    decided: bool = var(False)

    @action
    def decide(self):
        require(not self.decided)
        self.decided = True

    @action
    def new_term(self):
        self.term += 1
        self.decided = False


class Bounded(Terms):
    @bound
    def few_terms(self):
        return self.term < 6


class Viewed(Terms):
    @view
    def decision(self):
        return self.decided


def decision_stays(m):
    return always(implies(lambda: m.decided, always(lambda: m.decided)))


def list_steps(result):
    assert (result.verdict, result.trace.loop) == (Verdict.VIOLATED, None), result
    return [step.name for step in result.trace.steps]


@pytest.fixture(autouse=True)
def early_pauses(monkeypatch):
    monkeypatch.setattr(exploration, "FIRST_PREFIX_CHECK", 8)


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("base", "options"),
    [
        (Terms, {}),
        (Terms, {"depth": 2}),
        (Terms, {"states": 7}),
        (Terms, {"walks": 10, "length": 10}),
        (Terms, {"direct": "on"}),
        (Terms, {"engine": "auto"}),
        (Bounded, {}),
        (Viewed, {}),
    ],
)
def test_a_bad_prefix_is_found_and_replays(base, options):
    model = claiming(decision_stays, base)
    result = explore(model, **options)
    assert list_steps(result) == ["decide", "new_term"]
    assert result.sentence().endswith("violates claim, after 2 steps")
    reasons = [reason.condition for reason in result.finding.reasons]
    assert reasons == ["m.decided is true after step 1", "m.decided is false after step 2"]
    assert replay(result.to_json(), model).finding == result.finding


def test_a_path_that_may_still_go_on_well_is_no_violation():
    model = claiming(decision_stays, Terms)
    assert retrace(model, "decide()", breaks="claim").finding is None
    assert retrace(model, "decide()", "new_term()", breaks="claim").finding is not None


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("formula", "steps"),
    [
        (lambda m: always(lambda: m.term > 0), []),
        (
            lambda m: until(lambda: not m.decided, lambda: m.term > 0) | always(lambda: not m.decided),
            ["decide"],
        ),
        (lambda m: eventually(lambda: m.term < 0) & always(~taken(m.new_term)), ["new_term"]),
        (lambda m: always(enabled(m.decide)), ["decide"]),
        (lambda m: always(~taken(m.decide) | (lambda: m.term == 0)), ["new_term", "decide"]),
        (lambda m: always(taken(m.decide) & ~taken(m.decide)), ["decide"]),
    ],
)
@pytest.mark.parametrize("options", [{"depth": 2}, {"walks": 10, "length": 5}])
def test_the_prefix_is_a_shortest_one(formula, steps, options):
    assert list_steps(explore(claiming(formula, Terms), **options)) == steps


def test_a_condition_counts_at_the_depth_limit_although_the_next_step_is_unknown():
    def formula(m):
        return always(implies(lambda: m.term == 1, ~taken(m.decide) & (lambda: m.decided)))

    assert list_steps(explore(claiming(formula, Terms), depth=1)) == ["new_term"]


@pytest.mark.slow
def test_a_state_that_was_not_checked_refutes_nothing():
    for states in range(1, 12):
        result = explore(claiming(lambda m: always(lambda: m.term >= 0), Terms), states=states)
        assert (result.verdict, result.unchecked_liveness) == (Verdict.UNDECIDED, ("claim",))


def test_a_safety_formula_holds_up_to_a_depth_or_within_a_bound():
    def first_term_ends_for_good(m):
        return always(implies(lambda: m.term > 0, always(lambda: m.term > 0)))

    result = explore(claiming(first_term_ends_for_good, Terms), depth=3, strict=True)
    assert "Claiming holds up to depth 3" in result.sentence()
    assert result.safety_formulas == ("claim",)
    assert explore(claiming(lambda m: always(lambda: m.term < 7), Bounded), strict=True)


@pytest.mark.slow
def test_a_depth_decides_neither_liveness_nor_a_premise_that_was_never_met():
    for formula in (decision_stays, lambda m: always(lambda: m.term >= 0) & eventually(lambda: m.decided)):
        assert explore(claiming(formula, Terms), depth=0, auto_walks=False).verdict is Verdict.UNDECIDED


def late(m):
    return always(lambda: m.term < 20)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["checkpoint", "disk", pytest.param("cluster", marks=pytest.mark.slow)])
def test_the_pauses_change_nothing_in_other_modes(mode, tmp_path):
    options = {mode: Cluster(2) if mode == "cluster" else tmp_path}
    assert list_steps(explore(claiming(late, Terms), **options)) == ["new_term"] * 20
    options = options if mode == "cluster" else {mode: tmp_path / "other"}
    result = explore(claiming(late, Bounded), **options)
    assert (result.verdict, result.levels) == (Verdict.HOLDS, explore(Bounded).levels)


@pytest.mark.slow
def test_a_checkpoint_is_resumed_across_pauses(tmp_path):
    for states in (10, 36):
        assert explore(claiming(late, Terms), checkpoint=tmp_path, states=states).stop == "states"
    assert list_steps(explore(claiming(late, Terms), checkpoint=tmp_path)) == ["new_term"] * 20
