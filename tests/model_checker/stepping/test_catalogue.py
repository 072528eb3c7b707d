"""Stepping agrees with `explore` on the models of the catalogue."""

from __future__ import annotations

import pytest

from dscheck import Stepper, explore, models, replay
from dscheck.checker.notation.values import sort_entries
from dscheck.checker.search.counterexample import plain_counterexamples
from dscheck.checker.stepping.browser.session import Session
from dscheck.checker.stepping.browser.sources import Sources
from dscheck.cli.loading import load
from dscheck.cli.model_errors import located_errors

pytestmark = pytest.mark.slow


def identify(trace):
    variables = tuple(map(sort_entries, trace.end.values()))
    return variables, tuple(sorted(sort_entries(str(message)) for message in trace.in_flight_at_end))


def count_by_stepping(stepper):
    """Visit all states, depth first, with `take` and `back`."""
    seen, transitions = set(), 0

    def visit():
        nonlocal transitions
        if identify(stepper.trace) in seen:
            return
        seen.add(identify(stepper.trace))
        assert not stepper.violations
        for step in stepper.enabled:
            transitions += 1
            stepper.take(step)
            visit()
            stepper.back()

    for index in range(len(stepper.initial_states)):
        stepper.restart(index)
        visit()
    return len(seen), transitions


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("name", "params"),
    [
        ("two_phase_commit", {"nodes": 2}),
        ("peterson", {}),
        ("raft", {"nodes": 1}),
        ("lease_lock", {"clients": 1, "leases": 1}),
    ],
)
def test_stepping_visits_the_states_and_transitions_of_a_search(name, params):
    result = explore(name, symmetry="off", **params)
    assert count_by_stepping(Stepper(name, **params)) == (result.states, result.transitions)
    outcome = Stepper(name, **params).find_violation(time=None)
    assert (outcome.stop, outcome.states, outcome.transitions) == (
        "exhausted",
        result.states,
        result.transitions,
    )


@pytest.mark.sampled(ci=45)
@pytest.mark.parametrize("name", models.names())
def test_a_correct_model_shows_no_violation(name):
    stepper = Stepper(name)
    stepper.walk(15, seed=1)
    assert stepper.violations == ()
    outcome = stepper.find_violation(states=200, time=None)
    assert outcome.trace is None, outcome
    session = Session(stepper, Sources(stepper.model, load(name)), located_errors)
    view = session.answer({"command": "show"})["view"]
    opened = {section["key"]: True for section in (*view["groups"], *view["properties"])}
    view = session.answer({"command": "show", "opened": opened})["view"]
    assert all(len(group["disabled"]) == group["count"] for group in view["groups"])
    assert all(status["cases"] is not None for status in view["properties"])
    assert replay(stepper.to_json(), stepper.model).differences == ()


@pytest.mark.sampled(ci=45)
@pytest.mark.parametrize("name", models.names())
def test_the_counterexamples_of_mutants_can_be_followed(name):
    for mutant in load(name).mutants:
        with plain_counterexamples.set(True):
            result = explore(mutant(**mutant.caught.params), states=5_000, audit="none")
        if result.trace is None:  # too large for this test, or a goal that is never reached
            continue
        stepper = Stepper(mutant(**mutant.caught.params))
        outcome = stepper.load(result.to_json())
        assert (outcome.obstacle, outcome.differences) == (None, ())
        assert stepper.sentence() == result.sentence().removesuffix(" under its view")
        assert replay(stepper.to_json(), stepper.model).finding.name == result.finding.name
        # The same steps by hand give the same violation, unless only a search or a longer cycle shows it.
        by_hand = Stepper(stepper.model)
        starts = [
            {key: result.trace.start[key] for key in start} == start for start in by_hand.initial_states
        ]
        by_hand.restart(starts.index(True))
        for step in stepper.trace.steps:
            by_hand.take(step.label, *step.chosen)
        if result.finding.kind != "recoverable" and result.trace.loop in (None, stepper.position):
            assert result.finding.name in [finding.name for finding in by_hand.violations]
