"""The reference has Python's meaning, and the generated models notice a checker that has another."""

from __future__ import annotations

from collections import OrderedDict, deque
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from model_checker.plain_python.generator import generate
from model_checker.plain_python.graphs import copy_graph
from model_checker.plain_python.imitation import Imitation, sort_keys, unshare
from model_checker.plain_python.notation import NETWORK
from model_checker.plain_python.object_generator import IMPORTS
from model_checker.plain_python.object_shapes import ITEMS
from model_checker.plain_python.reference import Reference, TooManyStatesError, identify_state

ARRIVAL_ORDER = Path(__file__).with_name("cases").joinpath("arrival_order.py").read_text("utf-8")


def test_order_and_sharing_distinguish_states_but_not_their_contents():
    row = {"x": 0, "y": 0}
    states = [{"a": row, "b": other, NETWORK: []} for other in (row, dict(row), {"y": 0, "x": 0})]
    assert len({identify_state(state, is_exact=True) for state in states + deepcopy(states)}) == 3
    assert len({identify_state(state, is_exact=False) for state in states}) == 1


def test_types_distinguish_contents():
    values = [
        1,
        True,
        [1],
        (1,),
        deque([1]),
        deque([1], maxlen=1),
        OrderedDict(a=1, b=1),
        OrderedDict(b=1, a=1),
    ]
    assert len({identify_state({"a": value, NETWORK: []}, is_exact=False) for value in values}) == len(values)


def make_item(kind: str) -> Any:
    names = {"__name__": __name__}
    exec(f"{IMPORTS}\n{ITEMS[kind]}", names)
    return names["Item"](n=0)


@pytest.mark.sampled(6)
@pytest.mark.parametrize("kind", ITEMS)
def test_a_copy_of_an_object_is_the_same_state_until_it_changes(kind):
    item = make_item(kind)
    item.link = {item} if item.__hash__ else [item]
    state = {"a": item, NETWORK: []}
    copied = copy_graph(state)
    assert next(iter(copied["a"].link)) is copied["a"]
    assert copied["a"] in copied["a"].link
    assert identify_state(copied, is_exact=True) == identify_state(state, is_exact=True)
    copied["a"].bump()
    assert (item.read(), copied["a"].read()) == (0, 1)
    assert identify_state(copied, is_exact=False) != identify_state(state, is_exact=False)


def test_equal_members_of_a_set_have_no_order():
    first, second, third = map(copy_graph, [make_item("plain")] * 3)
    states = [{"a": {first, second}, "b": one, NETWORK: []} for one in (first, second, third)]
    of_first, of_second, of_third = (identify_state(state, is_exact=True) for state in states)
    assert of_first == of_second != of_third


@pytest.mark.parametrize(
    ("arrivals", "problem"), [((1, 0, 2), None), ((0, 1, 2), "does not end in"), ((1, 1, 2), "step 2")]
)
def test_a_trace_must_be_a_run_that_ends_in_the_violation(arrivals, problem):
    labels = [*(f"arrive({number})" for number in arrivals), "apply()"]
    steps = [{"label": label, "chosen": [], "picks": [], "changes": []} for label in labels]
    found = Reference(ARRIVAL_ORDER).check_trace({"start": {}, "steps": steps}, "always")
    assert found is None if problem is None else problem in found


def summarize(reference: Reference) -> tuple | None:
    try:
        outcome = reference.search(max_states=1000)
    except TooManyStatesError:
        return None
    return outcome.verdict, outcome.length, outcome.length is None and outcome.count_contents()


@pytest.mark.exhaustive
def test_generated_models_notice_an_imitation_unless_they_depend_only_on_contents():
    programs = {seed: generate(seed) for seed in range(80)}
    expected = {seed: summarize(Reference(program.source)) for seed, program in programs.items()}
    for distort in (unshare, sort_keys):
        noticing = [
            seed
            for seed, program in programs.items()
            if summarize(Imitation(Reference(program.source), distort)) != expected[seed]
        ]
        assert len(noticing) >= 6, distort
        assert [seed for seed in noticing if programs[seed].depends_only_on_contents] == [], distort
