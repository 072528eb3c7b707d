"""Logs of the oracle's random walks always fit, and lead to exactly the states that the oracle reaches."""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import DscheckError, Verdict, follow, models
from dscheck.checker.notation.entries import join_entries
from dscheck.checker.notation.values import format_value
from dscheck.cli.loading import load
from model_checker.differential.machine import build
from model_checker.differential.strategies import programs
from model_checker.oracle.state import initial_states
from model_checker.oracle.steps import steps
from support.sampling import scale_count

pytestmark = pytest.mark.slow

RELAXED = settings(suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])


def walk(model, random, length):
    """Return a start and steps, up to a state in which some step raises."""
    start = state = random.choice(initial_states(model))
    taken = []
    for _ in range(length):
        options = list(steps(state))
        if not options or any(step.after is None for step in options):
            break
        taken.append(random.choice(options))
        state = taken[-1].after
    return start, taken


def describe(state):
    """Return the variables as text. Fault budgets are left out, since they do not run out along a log."""
    layout, members, facts = state.model.layout, {}, {}
    for place in (*layout.places, *state.changed):
        if place.within is not None:
            members.setdefault(place.within, {})[place] = state[place]
        elif place not in layout.budgets.values() and place not in layout.processes.places:
            facts[str(place)] = format_value(state[place])
    for collection in layout.collections:
        present = {place.key: entry for place, entry in members.get(collection, {}).items() if entry}
        whole = frozenset(present) if collection.empty is None else join_entries(collection, present.items())
        facts[str(collection)] = format_value(whole)
    return facts


def record(step, random, share):
    kept = ((name, text) for name, text in describe(step.after).items() if random.random() < share)
    facts = {name if "." in name.partition("[")[0] else f"self.{name}": text for name, text in kept}
    return {"action": step.name, "state": facts}


def follow_walk(model, log, **options):
    """Follow a log. Return None if another run with the same steps meets an error of a generated model."""
    try:
        return follow(model, log, properties=(), **options)
    except DscheckError as error:
        if "machine.py" not in str(error) and "terms.py" not in str(error):
            raise
    return None


@settings(RELAXED, max_examples=scale_count(200))
@given(programs(), st.integers(0, 1000), st.sampled_from([0.0, 0.3, 1.0]))
def test_walks_of_random_models_fit_with_facts_dropped(program, seed, share):
    model, random = build(program), Random(seed)
    _, taken = walk(model, random, 8)
    result = follow_walk(model, [record(step, random, share) for step in taken])
    assert result is None or result.verdict is (Verdict.HOLDS if taken else Verdict.UNDECIDED), str(result)


@settings(RELAXED, max_examples=scale_count(200))
@given(programs(), st.integers(0, 1000))
def test_possible_states_are_those_of_the_oracle(program, seed):
    model = build(program)
    _, taken = walk(model, Random(seed), 4)
    names = [step.name for step in taken if step.name not in ("crash", "restart", "partition")]
    if not names or len(names) < len(taken) or model.layout.budgets.keys() & {"lose", "duplicate"}:
        return  # along a log, these faults are unlimited
    states = initial_states(model)
    for name in names:
        successors = (step.after for state in states for step in steps(state) if step.name == name)
        states = list({state.identity(): state for state in successors if state}.values())
        if len(states) > 300:
            return  # the oracle would take minutes
    result = follow_walk(model, [{"action": name} for name in names], until=len(names))
    if result is not None:
        expected = {tuple(map(normalise, describe(state).values())) for state in states}
        names = list(describe(states[0]))
        assert {tuple(normalise(state[name]) for name in names) for state in result.states} == expected


def normalise(text):
    """Ignore the order of a set's members."""
    return "".join(sorted(text)) if text.startswith("{") else text


@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("name", models.names())
def test_walks_of_the_catalogue_fit_until_a_value_is_wrong(name):
    model, random = load(name)(), Random(name)
    _, taken = walk(model, random, 12)
    log = [record(step, random, 0.7) for step in taken]
    assert follow(model, log, mapping="none", properties=()).verdict is Verdict.HOLDS
    line = random.randrange(len(log))
    variable = random.choice(sorted(record(taken[line], random, 1.0)["state"]))
    log[line]["state"][variable] = "no such value"
    result = follow(model, log, mapping="none", properties=(), hidden=())
    assert (result.verdict, result.line) == (Verdict.VIOLATED, line + 1)
