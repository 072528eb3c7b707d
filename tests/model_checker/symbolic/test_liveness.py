"""Symbolic liveness checking, including state spaces that are too large to enumerate."""

from __future__ import annotations

from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import (
    DscheckError,
    Model,
    Node,
    Result,
    Verdict,
    action,
    always_eventually,
    eventually,
    eventually_always,
    explore,
    param,
    recoverable,
    replay,
    require,
    var,
)
from dscheck._engine import Aborted
from dscheck.checker import notation
from dscheck.checker.search.symbolic import liveness as symbolic_liveness
from dscheck.checker.traces import liveness
from model_checker.oracle.liveness import FIXED_FORMS
from support.doubts import decide_without_coverage
from support.sampling import scale_count

ENGINES: tuple[Any, ...] = ("explicit", "symbolic")


class Switch(Node):
    on: bool = var(False)
    broken: bool = var(False)


class Cellar(Model):
    """A lamp that can be lit while all switches are on. Some switches may break."""

    switches: int = param(100)
    left: int = param(0)
    damages: int = var(0)
    lamp: bool = var(False)

    def setup(self) -> None:
        self.make(Switch, self.switches, "s")
        self.damages = self.left

    @action
    def turn(self, s: Switch) -> None:
        require(not s.broken)
        s.on = not s.on

    @action
    def light(self) -> None:
        self.lamp = all(s.on for s in self.all(Switch))

    @action(fair=False)
    def damage(self, s: Switch) -> None:
        require(self.damages and not s.broken)
        s.broken, self.damages = True, self.damages - 1

    @recoverable
    def lit(self) -> bool:
        return self.lamp

    @always_eventually
    def turned(self, s: Switch) -> bool:
        return s.on or s.broken

    @eventually
    def shines(self) -> bool:
        return self.lamp


def check_symbolically(model: Model, *names: str) -> Result:
    return explore(model, engine="symbolic", properties=names)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("switches", [3, 100])
def test_recoverable_counts_the_stuck_states(switches: int) -> None:
    """A switch that breaks while off stays off, so the lamp cannot be lit again."""
    result = check_symbolically(Cellar(switches=switches), "lit")
    assert (decide_without_coverage(result), result.states) == (Verdict.HOLDS, 2 * 2**switches)
    result = check_symbolically(Cellar(switches=switches, left=1), "lit")
    assert result.verdict is Verdict.VIOLATED
    assert result.trace is not None
    assert [step.name for step in result.trace.steps] == ["damage"]
    assert result.stuck == switches * 2**switches // 2
    with (
        patch.object(liveness, "_MAX_REPLAY_STATES", 3),
        pytest.raises(DscheckError, match="more than 3 states are reachable"),
    ):
        replay(result.to_json(), Cellar(switches=switches, left=1))


@pytest.mark.slow
def test_fairness_applies_to_each_switch() -> None:
    """Every switch is eventually turned, but they need not all be on at once."""
    result = check_symbolically(Cellar(switches=70, left=1), "turned")
    assert (result.verdict, result.states > 10**20) == (Verdict.HOLDS, True)
    result = check_symbolically(Cellar(switches=20), "shines")
    assert result.verdict is Verdict.VIOLATED
    assert result.trace is not None
    assert (result.trace.loop, len(result.trace.steps)) == (0, 40)


# -- random small cyclic models


class Dials(Model):
    """Three dials, turned by generated rules."""

    a: int = var(0)
    b: int = var(0)
    c: int = var(0)


PLACES = st.tuples(st.sampled_from("abc"), st.integers(0, 2))
RULES = st.tuples(
    st.dictionaries(st.sampled_from("abc"), st.integers(0, 2), max_size=2),
    st.dictionaries(st.sampled_from("abc"), st.integers(0, 2), min_size=1, max_size=2),
    st.sampled_from((True, True, False, "strong")),
)


def build_dials(rules: list[Any], kind: str, goal: tuple[str, int], cause: tuple[str, int]) -> type[Dials]:
    """Build a model in which each rule requires some values, and advances some dials."""

    def step(guards: dict[str, int], turns: dict[str, int], fair: Any) -> Any:
        def turn(self: Dials) -> None:
            require(all(getattr(self, dial) == value for dial, value in guards.items()))
            for dial, places in turns.items():
                setattr(self, dial, (getattr(self, dial) + places) % 3)

        return action(fair=fair)(turn)

    def wish(self: Dials) -> Any:
        has_goal, has_cause = (getattr(self, dial) == value for dial, value in (goal, cause))
        return (has_cause, has_goal) if kind == "leads_to" else has_goal

    steps = {f"turn{number}": step(*rule) for number, rule in enumerate(rules)}
    return type("Turned", (Dials,), {"goal": getattr(notation, kind)(wish), **steps})


@pytest.mark.slow
@settings(max_examples=scale_count(1_000))
@given(st.lists(RULES, min_size=1, max_size=5), st.sampled_from(FIXED_FORMS), PLACES, PLACES)
def test_engines_agree_on_random_models_and_lassos_replay(
    rules: list[Any], kind: str, goal: tuple[str, int], cause: tuple[str, int]
) -> None:
    model = build_dials(rules, kind, goal, cause)
    explicit, sets = (explore(model(), engine=engine, audit="none") for engine in ENGINES)
    assert (sets.verdict, sets.stuck) == (explicit.verdict, explicit.stuck)
    if sets.finding is not None:
        assert sets.trace is not None
        assert replay(sets.to_json(), model()).finding == sets.finding


def test_a_violation_is_reported_even_without_time_for_its_trace() -> None:

    def halted(*_: Any) -> Any:
        raise Aborted("time")

    with patch.object(symbolic_liveness, "find_path", halted):
        result = check_symbolically(Cellar(switches=3, left=1), "lit")
    assert (result.verdict, result.stop, result.unchecked_liveness) == (Verdict.UNDECIDED, "time", ("lit",))
    assert any("a violation exists, but" in warning for warning in result.notes)


class Flickers(Model):
    is_lit: bool = var(False)

    @action
    def switch(self) -> None:
        self.is_lit = not self.is_lit

    @eventually_always
    def stays_lit(self) -> bool:
        return self.is_lit


def test_liveness_is_checked_by_symbolic_and_auto() -> None:
    for engine in ("symbolic", "auto"):
        assert explore(Flickers(), engine=engine).verdict is Verdict.VIOLATED
