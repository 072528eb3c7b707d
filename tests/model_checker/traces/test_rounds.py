"""A long trace folds its repeated rounds, without hiding a round that is unlike the others."""

from __future__ import annotations

import json
import random
import re
from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from dscheck import Model, Node, Result, action, always, explore, param, require, var
from dscheck.checker.search.junit import render_junit
from dscheck.checker.search.sarif import render_sarif
from dscheck.checker.traces.rounds import Fold
from dscheck.checker.traces.terminal import list_folds
from dscheck.checker.traces.trace import Change, Step, Trace
from support.command import dscheck

NODES = tuple(f"p{number}" for number in range(1, 200))


class Customer(Node):
    pc: str = var("idle")
    ticket: int = var(0)


class Bakery(Model):
    """The tickets grow as long as the bakery is never empty, and then wrap around."""

    top: int = param(31)

    def setup(self) -> None:
        self.customers = self.make(Customer, 2, "p")

    @action
    def take(self, p: Customer) -> None:
        require(p.pc == "idle")
        p.pc, p.ticket = "waiting", max(q.ticket for q in self.customers) % self.top + 1

    @action
    def enter(self, p: Customer) -> None:
        require(p.pc == "waiting" and all(q.ticket == 0 or p.ticket <= q.ticket for q in self.customers))
        p.pc = "served"

    @action
    def leave(self, p: Customer) -> None:
        require(p.pc == "served")
        p.pc, p.ticket = "idle", 0

    @always
    def exclusive(self) -> bool:
        return not all(p.pc == "served" for p in self.customers)


@cache
def explore_bakery() -> Result:
    return explore(Bakery())


def make_step(label: str, value: int | None = None) -> Step:
    return Step(label, changes=() if value is None else (Change("x", "None", str(value)),))


def fold(steps: Iterable[Step], loop: int | None = None) -> list[Fold]:
    return list_folds(Trace({}, (), tuple(steps), nodes=NODES, loop=loop))


def list_shown(steps: list[Step]) -> list[Step]:
    hidden = {number for one in fold(steps) for number in range(one.first, one.last + 1)}
    return [step for number, step in enumerate(steps, 1) if number not in hidden]


@pytest.mark.slow
def test_the_bakery_is_folded_and_starts_with_the_reason() -> None:
    result = explore_bakery()
    lines = [line.strip() for line in str(result).splitlines()]
    assert len(lines) < 80
    assert lines.index("this condition is false:") < lines.index("1  take(p1)")
    assert ":  from round to round, numbers in p2.ticket, p1.ticket rise by 2" in lines
    assert "all_steps=True shows them" in str(result)


def test_every_format_has_the_folds() -> None:
    result = explore_bakery()
    data = result.to_json()
    (one,) = data["folds"]
    text = f"steps {one['first']} to {one['last']} are {one['content']}"
    assert all(text in output for output in (str(result), result.to_html(), render_junit(result)))
    (flow,) = json.loads(render_sarif(result))["runs"][0]["results"][0]["codeFlows"]
    steps = flow["threadFlows"][0]["locations"]
    assert len(steps) == len(data["trace"]["steps"])
    unimportant = [number for number, step in enumerate(steps, 1) if "importance" in step]
    assert unimportant == list(range(one["first"], one["last"] + 1))


@pytest.mark.slow
def test_an_option_shows_all_steps(tmp_path: Path) -> None:
    saved, model = tmp_path / "saved.json", f"{__file__}:Bakery"
    for command in (["explore", model, "--json", saved], ["replay", saved, "--model", model]):
        assert "--all-steps shows them" in dscheck(*command).output
        output = dscheck(*command, "--all-steps").output
        assert all(f"\n{number:3}  " in output for number in range(1, 90))
        assert "folded" not in output


def test_a_short_trace_is_not_folded() -> None:
    assert fold(make_step("tick", value) for value in range(50)) == []
    assert fold(make_step("tick", value) for value in range(51)) == [
        Fold(2, 50, "49 more rounds like step 1", "numbers in x rise by 1")
    ]


@pytest.mark.parametrize("odd", [0, 1000, -50, 49])
def test_a_round_with_an_odd_number_is_shown(odd: int) -> None:
    steps = [make_step("tick", odd if value == 50 else value) for value in range(100)]
    assert list_shown(steps) == [steps[index] for index in (0, 49, 50, 51, 99)]


def test_a_jump_is_shown() -> None:
    values = [*range(50), *range(500, 550)]
    shown = list_shown([make_step("tick", value) for value in values])
    assert shown == [make_step("tick", value) for value in (0, 49, 500, 549)]


def test_varying_amounts_are_stated() -> None:
    (one,) = fold(make_step("pay", -value * value) for value in range(60))
    assert one.differences == "numbers in x fall by 1 to 117"


def test_rounds_may_contain_a_growing_count_of_rounds() -> None:
    steps = []
    for outer in range(20, 32):
        steps += [make_step("reset", outer), *(make_step("tick", inner) for inner in range(outer))]
    assert [step.label for step in list_shown(steps)] == 2 * ["reset", "tick", "tick"]
    assert "the count of inner rounds rise by 1" in fold(steps)[1].differences


def test_a_round_may_move_from_node_to_node() -> None:
    (one,) = fold(make_step(f"forward(p{number}, p{number + 1})", 7) for number in range(1, 80))
    assert one.differences == "p1 becomes p2, and so on"


@pytest.mark.slow
def test_nodes_may_permute_but_a_race_is_shown() -> None:
    generator, steps = random.Random(1), []
    for number in range(600):
        a, b = generator.sample(NODES[:3], 2)
        writer = b if number == 30 else a
        steps += [make_step(f"read({a})"), make_step(f"write({writer})", number)]
    assert [one.differences for one in fold(steps)] == 2 * ["the nodes vary; numbers in x rise by 1"]
    assert make_step(steps[61].label, 30) in list_shown(steps)


def test_the_only_round_of_another_node_is_shown() -> None:
    steps = [make_step("tick(p2)" if value == 50 else "tick(p1)", value) for value in range(100)]
    assert steps[50] in list_shown(steps)


def test_interleaved_rounds_are_folded_around_an_odd_step() -> None:
    names = ("take", "enter", "leave")
    pending = {
        node: [
            replace(make_step(f"{name}({node})", value), actor=node) for value in range(40) for name in names
        ]
        for node in NODES[:2]
    }
    odd = pending["p2"][61] = replace(pending["p2"][61], label="intrude(p2)")
    turns = random.Random(0).sample(NODES[:2], 240, counts=[120, 120])
    steps = [pending[node].pop(0) for node in turns]
    assert {(one.content, one.differences) for one in fold(steps)} == {
        ("more rounds of p1, p2, interleaved in any order", "numbers in x rise by 1")
    }
    shown = list_shown(steps)
    assert odd in shown
    assert len(shown) < 70


def test_no_fold_hides_the_start_of_a_loop() -> None:
    folds = fold((make_step("tick", value) for value in range(100)), loop=40)
    assert [(one.first, one.last) for one in folds] == [(2, 39), (42, 99)]


def test_folded_rounds_have_the_steps_of_their_example() -> None:
    generator, count = random.Random(0), 0
    for _ in range(10):
        labels: list[str] = []
        while len(labels) < 150:
            labels += generator.choices("abc", k=generator.randint(1, 4)) * generator.randint(1, 12)
        shown_until = 0
        for one in fold(map(make_step, labels)):
            rounds, start, *_ = map(int, re.findall(r"\d+", one.content))
            example = labels[start - 1 : one.first - 1]
            assert labels[one.first - 1 : one.last + len(example)] == example * (rounds + 1)
            assert one.first > shown_until
            shown_until, count = one.last, count + 1
    assert count > 10
