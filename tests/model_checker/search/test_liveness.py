"""Liveness properties, from the notation to the reported result."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always_eventually,
    bound,
    budget,
    eventually,
    eventually_always,
    explore,
    leads_to,
    recoverable,
    require,
    retrace,
    var,
)
from support.command import dscheck

ENGINES: tuple[Any, ...] = ("explicit", "symbolic")


class Lamp(Node):
    lit: bool = var(False)


class Lamps(Model):
    """Two lamps that can be switched until they break."""

    crashes: int = budget("crash", 0)
    broken: bool = var(False)

    def setup(self) -> None:
        self.make(Lamp, 2, "l")

    @action
    def switch(self, lamp: Lamp) -> None:
        require(not self.broken)
        lamp.lit = not lamp.lit


class Breaks(Lamps):
    @action(fair=False)
    def fall(self) -> None:
        require(not self.broken)
        self.broken = True

    @recoverable
    def light(self, lamp: Lamp) -> bool:
        return lamp.lit


@pytest.mark.slow
@pytest.mark.parametrize("engine", [*ENGINES, "auto"])
def test_an_unreachable_goal_violates_recoverable(engine: Any) -> None:
    result = explore(Breaks(), engine=engine)
    assert result.sentence() == "Breaks violates light for lamp = l1: after 1 step, its goal is unreachable"
    assert (result.stuck, result.states) == (2, 8)
    assert "enabled in the last state: nothing" in str(result)


def create_lamps(decorator: Any, holds: Any) -> Model:
    """Return lamps that toggle forever, with one property."""
    return type("Variant", (Lamps,), {"goal": decorator(lambda self: holds(self))})()


def are_both_lit(self: Any) -> Any:
    return all(lamp.lit for lamp in self.all(Lamp))


def is_first_lit(self: Any) -> Any:
    return next(iter(self.all(Lamp))).lit


@pytest.mark.slow
@pytest.mark.parametrize(
    ("decorator", "holds", "verdict"),
    [
        (eventually, is_first_lit, Verdict.HOLDS),  # its switch stays enabled until it is taken
        (eventually, are_both_lit, Verdict.VIOLATED),  # they may take turns
        (always_eventually, is_first_lit, Verdict.HOLDS),
        (eventually_always, is_first_lit, Verdict.VIOLATED),
        (recoverable, are_both_lit, Verdict.HOLDS),
    ],
)
@pytest.mark.parametrize("engine", [*ENGINES, "auto"])
def test_actions_are_weakly_fair_by_default(
    decorator: Any, holds: Any, verdict: Verdict, engine: Any
) -> None:
    assert explore(create_lamps(decorator, holds), engine=engine).verdict is verdict


def test_an_unfair_action_allows_stuttering() -> None:
    class Rests(Lamps):
        @action(fair=False)
        def switch(self, lamp: Lamp) -> None:
            lamp.lit = not lamp.lit

        @eventually
        def light(self) -> bool:
            return any(lamp.lit for lamp in self.all(Lamp))

    result = explore(Rests())
    assert result.sentence().endswith("violates light: from the start, nothing more has to happen")
    assert result.trace is not None
    assert (result.trace.loop, result.trace.steps) == (0, ())


class Counts(Model):
    number: int = var(0)

    @action
    def count(self) -> None:
        self.number += 1

    @eventually
    def ten(self) -> bool:
        return self.number == 10


@pytest.mark.slow
def test_an_incomplete_search_leaves_liveness_unchecked() -> None:
    for limits in ({"states": 5}, {"states": 5, "engine": "symbolic"}):
        result = explore(Counts(), **limits)  # type: ignore[arg-type]
        assert (result.verdict, result.unchecked_liveness) == (Verdict.UNDECIDED, ("ten",))
        assert any("not checked: ten" in warning for warning in result.notes)


@pytest.mark.slow
def test_a_run_does_not_stutter_in_an_unexpanded_state() -> None:
    """Its successors are unknown, so the property is undecided."""

    class Bounded(Counts):
        @bound
        def small(self) -> bool:
            return self.number < 5

    results = [explore(Counts(), depth=5, engine=engine) for engine in ENGINES]
    for result in (*results, *(explore(Bounded(), engine=engine) for engine in ENGINES)):
        assert (result.verdict, list(result.undecided)) == (Verdict.UNDECIDED, ["ten"])


def test_a_leads_to_whose_condition_never_holds_is_vacuous() -> None:
    class Idle(Lamps):
        @leads_to
        def repaired(self) -> tuple[bool, bool]:
            return self.broken, False

    result = explore(Idle())
    assert result.verdict is Verdict.UNDECIDED
    assert "repaired is vacuous: its trigger (the first condition) never holds" in result.sentence()


@pytest.mark.slow
@pytest.mark.parametrize(("hops", "back"), [({0: 1, 1: 2}, (1, 0)), ({0: 2, 1: 0}, (0, 1))])
def test_a_cycle_is_strongly_fair_if_any_of_its_states_takes_the_action(hops, back) -> None:
    """`hop` stays on the cycle of 0 and 1 from one state, and leaves it from the other."""

    class Hops(Model):
        place: int = var(0)

        @action(fair="strong")
        def hop(self) -> None:
            require(self.place in hops)
            self.place = hops[self.place]

        @action
        def go_back(self) -> None:
            require(self.place == back[0])
            self.place = back[1]

        @eventually
        def arrives(self) -> bool:
            return self.place == 2

    assert explore(Hops()).verdict is Verdict.VIOLATED


def test_misuse_is_refused() -> None:
    class Lonely(Lamps):
        @leads_to
        def lit(self) -> Any:
            return self.broken

    with pytest.raises(ModelError, match="@leads_to needs two conditions"):
        explore(Lonely())
    with pytest.raises(ModelError, match=r"\(the default\)"):
        action(fair="yes")  # type: ignore[call-overload]
    with pytest.raises(ModelError, match="write @action\\(fair="):
        action("strong")  # type: ignore[type-var]


def test_a_lasso_can_be_replayed(tmp_path: Any) -> None:
    """Both from a saved result and as a generated test."""
    steps = ("switch(l1)", "switch(l1)", "switch(l2)", "switch(l2)")
    model = create_lamps(eventually, are_both_lit)
    assert retrace(model, *steps, breaks="goal", loop=0).finding is not None
    assert retrace(model, *steps[:2], breaks="goal", loop=0).finding is None  # unfair to l2
    assert retrace(model, *steps[:3], breaks="goal", loop=0).finding is None  # the cycle is not closed
    source, saved = tmp_path / "door.py", tmp_path / "door.json"
    source.write_text(DOOR)
    dscheck("explore", source, "--json", saved)
    replayed = dscheck("replay", saved, "--model", f"{source}:Door")
    assert "stays_open still fails" in replayed.output
    assert "loop=0" in dscheck("replay", saved, "--model", f"{source}:Door", "--as-test").output


DOOR = """
from dscheck import Model, action, eventually_always, var


class Door(Model):
    open: bool = var(False)

    @action
    def move(self) -> None:
        self.open = not self.open

    @eventually_always
    def stays_open(self) -> bool:
        return self.open
"""
