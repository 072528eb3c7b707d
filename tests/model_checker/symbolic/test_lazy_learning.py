"""The symbolic search with rules that are missing or still growing."""

from __future__ import annotations

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Verdict,
    action,
    explore,
    receive,
    refines,
    require,
    var,
)
from dscheck._engine import Diagrams, Rules
from model_checker.ladder_models import Ladder


class Ping(Message):
    value: int


class Cell(Node):
    sent: int = var(0)


class Total(Node):
    n: int = var(0)


class Count(Model):
    def setup(self) -> None:
        [self.total] = self.make(Total, 1, "t")

    @action
    def grow(self, t: Total) -> None:
        t.n += 1


class Sender(Model):
    """Its mapping counts the messages in flight, so it depends on the size of a growing set."""

    network = "persistent"

    def setup(self) -> None:
        self.make(Cell, 2, "c")

    @action
    def send(self, c: Cell, to: Cell) -> None:
        require(c.sent < 2)
        c.send(to, Ping(value=c.sent))
        c.sent += 1

    @receive
    def on_ping(self, c: Cell, m: Ping) -> None:
        require(c.sent > 2)

    @refines(lambda self: Count())
    def counted(self, spec: Count) -> None:
        spec.total.n = len(self.in_flight(Ping))


class SendsTwice(Sender):
    @action
    def send(self, c: Cell, to: Cell) -> None:
        require(c.sent < 2)
        c.send(to, Ping(value=c.sent))
        c.send(c, Ping(value=c.sent + 1))
        c.sent += 1


@pytest.mark.slow
@pytest.mark.parametrize("layers", [True, False])
def test_a_mapping_may_count_messages(layers: bool) -> None:
    """Some branches of its tree match no state."""
    result = explore(Sender(), engine="symbolic", layers=layers)
    assert (result.stop, result.finding, result.states) == ("exhausted", None, explore(Sender()).states)
    broken = explore(SendsTwice(), engine="symbolic", layers=layers)
    assert broken.verdict is Verdict.VIOLATED
    assert broken.trace is not None
    assert len(broken.trace.steps) == 1


def test_a_tree_without_footprints_is_a_gap() -> None:
    rules = Rules()
    rules.add_slot()
    rules.add_tree("step")
    diagrams = Diagrams(rules, [0], 1 << 28)
    diagrams.prepare()
    start = diagrams.states([[0]])
    diagrams.probe(start)
    assert diagrams.probe_hits(start) == [("gap", 0, [], [0])]


@pytest.mark.slow
@pytest.mark.parametrize("layers", [True, False])
def test_the_search_works_without_a_warm_up(layers: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.checker.search.symbolic.explore.warm_up", lambda *_: None)
    result = explore(Ladder(climbers=2), engine="symbolic", layers=layers)
    assert (result.verdict, result.states) == (Verdict.HOLDS, explore(Ladder(climbers=2)).states)


@pytest.mark.slow
def test_the_node_limit_does_not_overflow_after_many_rounds(monkeypatch: pytest.MonkeyPatch) -> None:
    """The limit doubles in each round."""
    monkeypatch.setattr("dscheck.checker.search.symbolic.explore.warm_up", lambda *_: None)
    result = explore(Ladder(top=100), engine="symbolic")
    assert (result.verdict, result.states) == (Verdict.HOLDS, 102)
