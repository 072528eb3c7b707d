"""`engine="auto"`: both engines run in parallel, and the first conclusive verdict wins."""

from __future__ import annotations

import re
import signal
import threading
from typing import Any

import pytest

from dscheck import HiddenState, Model, Node, Verdict, action, always, explore, require, var
from dscheck.checker.search import race
from dscheck.checker.search.request import Engine
from dscheck.checker.search.symbolic.explore import SymbolicSearch
from dscheck.common.interrupts import interrupt
from dscheck.models.consensus.raft import Raft
from model_checker.differential.agreement import check_trace
from model_checker.ladder_models import Greets, Ladder, Overshoots, Raises, Unreached
from model_checker.rules.test_hidden_state import Global
from support.interrupting import ctrl_c_trigger


class Count(Node):
    n: int = var(0)


class Counters(Model):
    """It has 9**10 states, and only the deepest violates the invariant."""

    def setup(self) -> None:
        self.make(Count, 10, "c")

    @action
    def grow(self, c: Count) -> None:
        require(c.n < 8)
        c.n += 1

    @always
    def somebody_is_low(self) -> bool:
        return any(c.n < 8 for c in self.all(Count))


@pytest.mark.exhaustive
def test_symbolic_wins_on_a_deep_violation() -> None:
    result = explore(Counters(), engine="auto", audit="none", memory=None)
    assert result.verdict is Verdict.VIOLATED
    assert result.trace is not None
    assert len(result.trace.steps) == 10 * 8
    assert result.engine == "symbolic"
    assert result.request.engine == "auto"
    match = re.fullmatch(r"symbolic was first; explicit had ([\d,]+) states? by then", result.race)
    assert match
    assert int(match[1].replace(",", "")) < 9**10
    assert any("symbolic was first" in line for line in str(result).splitlines())
    assert result.to_json()["race"] == result.race
    check_trace(Counters(), result)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("layers", [True, False])
def test_layers_applies_to_the_symbolic_engine(layers: bool) -> None:
    result = explore(Ladder(), engine="auto", layers=layers)
    assert (result.verdict, result.request.layers) == (Verdict.HOLDS, layers)


@pytest.mark.slow
@pytest.mark.parametrize("model", [Ladder, Overshoots, Unreached, Raises, Greets])
def test_the_verdict_is_that_of_either_engine(model: type[Model]) -> None:
    result, explicit = explore(model(), engine="auto"), explore(model())
    assert result.verdict is explicit.verdict
    assert result.sentence() == explicit.sentence()
    other = {"explicit": "symbolic", "symbolic": "explicit"}[result.engine]
    assert result.race.startswith(f"{result.engine} was first; {other} had ")


def fail(*_: object) -> Any:
    raise RuntimeError("out of order")


def test_an_error_of_the_model_is_raised() -> None:
    with pytest.raises(HiddenState, match="depends on something"):
        explore(Global(), engine="auto")


@pytest.mark.slow
def test_an_error_of_an_engine_is_raised_where_there_is_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SymbolicSearch, "run", fail)
    with pytest.raises(RuntimeError, match="out of order"):
        explore(Raft(nodes=5), engine="auto")


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("limits", [{"states": 50}, {"time": 0.5}], ids=str)
def test_a_limit_leaves_both_engines_undecided(limits: dict[str, Any]) -> None:
    result = explore(Raft(nodes=5), engine="auto", audit="none", **limits)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, *limits)
    assert "both are undecided" in result.race
    assert result.exit_code == 3


@pytest.mark.exhaustive
def test_ctrl_c_stops_both_engines() -> None:
    def press(covered: Any) -> None:
        if covered.get("states", 0) > 1 and "nodes" in covered:  # both engines have started
            signal.raise_signal(signal.SIGINT)

    result = explore(Raft(nodes=5), engine="auto", audit="none", progress=press)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")
    assert result.states > 1
    assert "both are undecided" in result.race


@pytest.mark.slow
def test_ctrl_c_before_anything_was_found(monkeypatch: pytest.MonkeyPatch) -> None:
    def limited(*_: object) -> Any:
        raise KeyboardInterrupt

    monkeypatch.setattr(race, "enforce_limits", limited)
    result = explore(Raft(nodes=5), engine="auto", audit="none")
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("engine", ["explicit", "auto"])
def test_a_late_ctrl_c_keeps_the_result(engine: Engine, monkeypatch: pytest.MonkeyPatch) -> None:
    def growing(*_: object) -> Any:
        raise KeyboardInterrupt

    monkeypatch.setattr("dscheck.checker.search.result_building.find_growing", growing)
    result = explore(Raft(nodes=5), engine=engine, audit="none", states=50)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "states")
    assert result.states >= 50


class Endless(Model):
    """Its action never returns."""

    x: int = var(0)

    @action
    def loop(self) -> None:
        while self.x == 0:
            pass


@pytest.mark.slow
def test_ctrl_c_between_the_starts_of_the_engines(monkeypatch: pytest.MonkeyPatch) -> None:
    def start(runner):
        if runner.engine == "symbolic":
            raise KeyboardInterrupt
        threading.Thread.start(runner)

    monkeypatch.setattr(race._Runner, "start", start)
    result = explore(Raft(nodes=5), engine="auto", audit="none")
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")


@pytest.mark.slow
def test_ctrl_c_twice_while_the_model_loops(monkeypatch: pytest.MonkeyPatch) -> None:
    second = iter([lambda _: signal.raise_signal(signal.SIGINT)])
    monkeypatch.setattr(race, "interrupt", lambda thread: next(second, interrupt)(thread))
    monkeypatch.setattr(race, "_ABANDON_SECONDS", float("inf"))
    with ctrl_c_trigger() as press:

        class Loops(Endless):
            @action
            def loop(self) -> None:
                press()
                while self.x == 0:
                    pass

        result = explore(Loops(), engine="auto")
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")
    for thread in threading.enumerate():
        if isinstance(thread, race._Runner):
            thread.join()  # a thread that was left in the loop would never end


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("engine", ["explicit", "symbolic", "auto"])
def test_the_time_limit_stops_a_model_that_loops(engine: Engine) -> None:
    result = explore(Endless(), engine=engine, time=0.3)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "time")


class Hasty(Endless):
    @always
    def wrong(self) -> bool:
        return False


@pytest.mark.slow
def test_a_verdict_does_not_wait_for_a_looping_action() -> None:
    assert explore(Hasty(), engine="auto").verdict is Verdict.VIOLATED


@pytest.mark.exhaustive
def test_progress_covers_both_engines() -> None:
    reports: list[dict[str, float]] = []

    def progress(numbers):
        reports.append(dict(numbers))
        if "nodes" in numbers:
            raise KeyboardInterrupt

    explore(Raft(nodes=5), engine="auto", audit="none", progress=progress)
    assert {"states", "depth", "seconds", "nodes"} <= reports[-1].keys()
