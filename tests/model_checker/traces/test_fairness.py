"""A lasso states the assumed fairness, and the declarations that would exclude its loop."""

from __future__ import annotations

import json
from typing import Any

import pytest

from dscheck import (
    Formula,
    Message,
    Model,
    Node,
    action,
    always_eventually,
    bound,
    budget,
    eventually,
    eventually_always,
    explore,
    param,
    process,
    receive,
    recoverable,
    replay,
    require,
    temporal,
    var,
)
from dscheck.checker.catalogue import model_class, names
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.properties import NEED_FAIRNESS
from dscheck.checker.search.sarif import render_sarif
from dscheck.checker.search.temporal import advice
from dscheck.checker.traces.finding import Fairness, NeglectedStep
from dscheck.common.limits import LimitReached


class Door(Model):
    is_open: bool = var(False)
    is_inside: bool = var(False)

    @action
    def swing(self) -> None:
        self.is_open = not self.is_open

    @action
    def enter(self) -> None:
        require(self.is_open)
        self.is_inside = True

    @action(fair=False)
    def climb(self) -> None:
        self.is_inside = True

    @action(fair=False)
    def wait(self) -> None:
        """It changes nothing, so its fairness means nothing."""

    @eventually
    def gets_in(self) -> bool:
        return self.is_inside


class DoorByFormula(Door):
    @temporal
    def gets_in(self) -> Formula:
        return eventually(lambda: self.is_inside)


class Ping(Message):
    pass


class Peer(Node):
    has_heard: bool = var(False)


class Deaf(Model):
    def setup(self) -> None:
        self.a, self.b = self.make(Peer, 2, "p")
        self.a.send(self.b, Ping())

    @receive(fair=False)
    def on_ping(self, p: Peer, m: Ping) -> None:
        p.has_heard = True

    @eventually
    def hears(self) -> bool:
        return self.b.has_heard


class DeafToBatches(Deaf):
    @receive(fair=False)
    def on_ping(self, p: Peer, m: tuple[Ping, ...]) -> None:
        p.has_heard = True


def declare(cls: type[Model], name: str, decorator: str) -> type[Model]:
    """Return a subclass in which the method has this decorator, as its source text."""
    function = next(method.function for method in declared_in(cls) if method.name == name)
    copy = type(function)(
        function.__code__, function.__globals__, name, function.__defaults__, function.__closure__
    )
    copy.__annotations__ = function.__annotations__
    mark = eval(decorator.removeprefix("@"), {"action": action, "receive": receive})
    return type(cls.__name__, (cls,), {name: mark(copy), "__module__": cls.__module__})


def find_fairness(model: Model, **options: Any) -> Fairness:
    finding = explore(model, **options).finding
    assert finding is not None
    assert finding.fairness is not None
    return finding.fairness


@pytest.mark.parametrize("options", [{}, {"engine": "symbolic"}])
def test_a_lasso_names_its_fairness(options: dict[str, Any]) -> None:
    assert find_fairness(Door(), **options) == Fairness(
        weak=("swing", "enter"),
        strong=(),
        unfair=("climb", "wait"),
        neglected=(
            NeglectedStep("climb()", "climb", "weak", '@action(fair="weak")'),
            NeglectedStep("enter()", "enter", "strong", '@action(fair="strong")'),
        ),
    )


def test_every_format_has_the_fairness() -> None:
    result = explore(Door())
    assert "assumed   weak fairness of swing, enter; none of climb, wait\n" in str(result)
    replayed = str(replay(result.to_json(), Door()))
    assert "weak fairness of swing, enter" in replayed
    assert "would remove" not in replayed, "a replay does not search, so it cannot test the advice"
    for output in (str(result), result.to_html(), render_sarif(result)):
        assert "enter() becomes enabled in the loop, and is never taken: @action(fair=" in output
        assert "climb() stays enabled in the loop" in output
    assert json.loads(json.dumps(result.to_json()))["finding"]["fairness"]["neglected"][1]["name"] == "enter"


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"engine": "symbolic"}, {"walks": 100}])
@pytest.mark.parametrize("cls", [Door, Deaf, DeafToBatches])
def test_the_declaration_makes_the_property_hold(cls: type[Model], options: dict[str, Any]) -> None:
    neglected = find_fairness(cls(), **options).neglected
    assert neglected
    for step in neglected:
        assert step.removes_violation
        assert explore(declare(cls, step.name, step.decorator))


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"walks": 100}])
def test_the_declaration_makes_a_formula_hold(options: dict[str, Any]) -> None:
    neglected = find_fairness(DoorByFormula(), **options).neglected
    assert [step.name for step in neglected] == ["climb", "enter"]
    assert all(step.removes_violation for step in neglected)
    assert all(explore(declare(DoorByFormula, step.name, step.decorator)) for step in neglected)


class Stale(Model):
    """A late fill leaves the cache stale. More writes do not help, since the last one can race too."""

    stored: int = var(0)
    fetched: int | None = var(None)
    cached: int | None = var(None)

    @action(fair=False)
    def write(self) -> None:
        require(self.stored < 2)
        self.stored, self.cached = self.stored + 1, None

    @action
    def fetch(self) -> None:
        require(self.cached is None and self.fetched is None)
        self.fetched = self.stored

    @action
    def fill(self) -> None:
        require(self.fetched is not None)
        self.cached, self.fetched = self.fetched, None

    @eventually_always
    def converges(self) -> bool:
        return self.cached in (None, self.stored)


class Revolving(Door):
    """Strong fairness of `enter` excludes each loop outside, but not those that go in and out."""

    climb = None

    @action
    def leave(self) -> None:
        require(self.is_inside and not self.is_open)
        self.is_inside = False

    @eventually_always
    def gets_in(self) -> bool:
        return self.is_inside


@pytest.mark.parametrize("options", [{}, pytest.param({"engine": "symbolic"}, marks=pytest.mark.slow)])
@pytest.mark.parametrize("cls", [Stale, Revolving])
def test_fairness_that_leaves_a_violation_is_not_advised(cls: type[Model], options: dict[str, Any]) -> None:
    result = explore(cls(), **options)
    [step] = result.finding.fairness.neglected
    assert step.removes_violation is False
    assert "fair=" not in str(result)
    assert explore(declare(cls, step.name, step.decorator)).finding is not None


class Counting(Model):
    """Fairness of `count` leaves no violation within a limit, but only since all runs then exceed it."""

    total: int = var(0)
    limit: int = param(3)

    @action(fair=False)
    def count(self) -> None:
        self.total += 1

    @bound
    def is_small(self) -> bool:
        return self.total < self.limit

    @eventually
    def is_negative(self) -> bool:
        return self.total < 0


@pytest.mark.parametrize(("limit", "options"), [(3, {}), (3, {"walks": 5}), (5, {"depth": 2})])
def test_a_search_that_cuts_off_runs_confirms_no_advice(limit: int, options: dict[str, Any]) -> None:
    [step] = explore(Counting(limit=limit), **options).finding.fairness.neglected
    assert step.removes_violation is None


def test_untested_advice_is_not_given(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(advice, "_MAX_STORED_STATES", 1)
    result = explore(Door())
    assert [step.removes_violation for step in result.finding.fairness.neglected] == [None, None]
    assert "fair=" not in str(result)


def test_a_limit_during_the_advice_keeps_the_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    def reach_limit(*_: object) -> None:
        raise LimitReached("time")

    monkeypatch.setattr(advice, "_holds_with", reach_limit)
    assert explore(Door()).finding.name == "gets_in"


@pytest.mark.slow
def test_the_advice_for_a_process_covers_all_its_steps() -> None:
    class Errand(Model):
        is_done: bool = var(False)

        def setup(self) -> None:
            self.a, self.b = self.make(Peer, 2, "p")

        @process(fair=False)
        def run(self, p: Peer) -> Any:
            p.broadcast(Ping())
            yield Ping
            self.is_done = True

        @eventually
        def finishes(self) -> bool:
            return self.is_done

    assert '@process(fair="weak") on run would remove' in " ".join(str(explore(Errand())).split())


@pytest.mark.slow
def test_a_fault_is_never_suggested() -> None:
    class Fragile(Model):
        crashes: int = budget("crash", 1)

        def setup(self) -> None:
            (self.peer,) = self.make(Peer, 1, "p")

        @action(fair=False)
        def rest(self) -> None:
            pass

        @eventually
        def fails(self) -> bool:
            return not self.peer.up

    assert find_fairness(Fragile()).neglected == ()
    assert "assumed   no fairness\n" in str(explore(Fragile()))


def test_an_unreachable_goal_assumes_no_fairness() -> None:
    class Trap(Door):
        @recoverable
        def gets_in(self) -> bool:
            return not self.is_inside

    assert "assumed" not in str(explore(Trap()))


@pytest.mark.slow
def test_a_step_with_the_effect_of_a_taken_one_is_not_neglected() -> None:
    class Twins(Model):
        is_on: bool = var(False)

        @action
        def flip(self) -> None:
            self.is_on = not self.is_on

        @action(fair=False)
        def flop(self) -> None:
            self.is_on = not self.is_on

        @always_eventually
        def never(self) -> bool:
            return self.is_on and not self.is_on

    assert find_fairness(Twins()).neglected == ()


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", names())
def test_the_checker_agrees_on_the_lassos_of_the_catalogue(name: str) -> None:
    """After a suggested declaration, the search no longer returns that loop, and a replay rejects it."""
    for mutant in model_class(name).mutants:
        if not any(one.name == mutant.breaks and one.kind in NEED_FAIRNESS for one in declared_in(mutant)):
            continue
        params, selected = mutant.caught.params, [mutant.breaks]
        result = explore(mutant(**params), properties=selected)
        for step in result.finding.fairness.neglected if result.finding.fairness else ():
            fairer = declare(mutant, step.name, step.decorator)
            replayed = replay(result.to_json(), fairer(**params))
            assert (replayed.obstacle, replayed.finding) == (None, None)
            again = explore(fairer(**params), properties=selected)
            assert again.trace != result.trace
            assert step.removes_violation in (None, again.finding is None)
