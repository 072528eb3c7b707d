"""The text and JSON of a trace show each step with only its changes."""

from __future__ import annotations

import pytest

from dscheck import Model, Node, action, always, budget, durable, each, explore, var, volatile
from dscheck.checker.traces.terminal import format_trace
from dscheck.checker.traces.trace import Trace, TraceMessage
from model_checker.ladder_models import Anywhere, Greets, Overshoots


def format_lines(model: Model) -> list[str]:
    return [line.text for line in format_trace(find_trace(model))]


def find_trace(model: Model) -> Trace:
    trace = explore(model).trace
    assert trace is not None
    return trace


@pytest.mark.slow
def test_shows_actions_choices_sets_and_messages() -> None:
    assert format_lines(Greets(climbers=2)) == [
        "  1  climb(c1)",
        "       chose 1",
        "       c1.height: 0 => 1",
        "  2  greet(c1, c2)",
        "     + Hello(height=1) c1->c2",
        "  3  on_hello(c2) Hello(height=1) c1->c2",
        "       c2.greeted: {} => {c1}",
    ]


@pytest.mark.slow
def test_the_start_is_shown_where_set_up_could_choose() -> None:
    text = format_lines(Anywhere(climbers=2, top=2))
    assert text[:3] == ["  0  set-up", "       c1.height = 0", "       c2.height = 1"]


@pytest.mark.slow
def test_consumed_messages_are_recorded() -> None:
    last = find_trace(Greets(climbers=2)).steps[-1]
    assert last.removed == (TraceMessage("Hello(height=1)", "c1", "c2"),)
    assert last.sent == ()


@pytest.mark.slow
def test_json_round_trips() -> None:
    trace = find_trace(Greets(climbers=2))
    saved = trace.to_json()
    assert Trace.from_json(saved) == trace
    assert trace.steps[1].others == ("c2",)
    for step in saved["steps"]:
        del step["others"]  # absent in older results
    assert [step.label for step in Trace.from_json(saved).steps] == [step.label for step in trace.steps]


class Cell(Node):
    kept: int = durable(0)
    lost: dict[bool, frozenset[str]] = volatile(each(frozenset()))


class Cells(Model):
    crashes: int = budget("crash", 1)
    total: int = var(0)

    def setup(self) -> None:
        self.make(Cell, 1, "cell")

    @action
    def fill(self, c: Cell) -> None:
        c.kept = self.total = 1
        c.lost[True] = frozenset({"b", "a"})

    @always
    def remembers(self, c: Cell) -> bool:
        return not c.kept or bool(c.lost[True])


@pytest.mark.slow
def test_shows_crashes_tables_and_model_variables() -> None:
    assert format_lines(Cells()) == [
        "  1  fill(cell1)",
        "       total: 0 => 1",
        "       cell1.kept: 0 => 1",
        "       cell1.lost[True]: {} => {'a', 'b'}",
        "  2  crash(cell1)",
        "       crashes: 1 => 0",
        "       cell1.lost[True]: {'a', 'b'} => {}",
    ]


def test_a_random_walk_has_a_trace() -> None:
    result = explore(Overshoots(), walks=50)
    assert result.trace is not None
    assert result.trace.steps[-1].changes[0].after == "4"
