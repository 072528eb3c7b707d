"""Limits stop a symbolic search with the right reason and a consistent partial result."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any

import pytest

from dscheck import (
    HiddenState,
    Message,
    Model,
    Node,
    Result,
    Verdict,
    action,
    always,
    explore,
    receive,
    require,
    var,
)
from dscheck._engine import Aborted, Search
from dscheck.checker.rules.system import System
from dscheck.checker.search.symbolic import warmup
from dscheck.checker.search.symbolic.explore import SymbolicSearch
from dscheck.checker.search.symbolic.state_space import StateSpace
from dscheck.models.consensus.raft import Raft
from model_checker.engine.test_limits import measure_resident_bytes
from model_checker.ladder_models import Bounded, Climber, Greets, Ladder, Raises
from model_checker.rules.test_hidden_state import Global
from model_checker.symbolic.agreement import compare_engines
from model_checker.symbolic.test_random_models import limit_warm_up
from support.interrupting import ctrl_c_at_call, ctrl_c_trigger

EACH_STRATEGY = pytest.mark.parametrize("layers", [True, False], ids=["layers", "no layers"])


def search_large_model(**limits: Any) -> Result:
    """Run a search that takes minutes without a limit."""
    return explore(Raft(nodes=5), engine="symbolic", audit="none", **limits)


def check_partial(result: Result, stop: str) -> None:
    """Check that the result is undecided, and that its counts are consistent."""
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, stop)
    assert result.exit_code == 3
    assert result.finding is None
    assert result.states >= 1
    assert "is undecided: no violation" in result.sentence()
    if not result.levels:
        assert result.depth is None
        return
    assert result.depth is not None
    assert result.states == sum(result.levels)
    assert -1 <= result.depth < len(result.levels)
    assert result.frontier > 0
    deep = min(result.depth, 4)
    if deep >= 0:
        explicit = explore(Raft(nodes=5), depth=deep, audit="none")
        assert result.levels[: deep + 1] == explicit.levels


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@EACH_STRATEGY
@pytest.mark.parametrize("time", [0.01, pytest.param(1.5, marks=pytest.mark.slow)])
def test_stops_at_the_time_limit(layers: bool, time: float) -> None:
    check_partial(search_large_model(time=time, layers=layers), "time")


class Note(Message):
    value: int


class Peer(Node):
    sent: int = var(0)
    best: int = var(0)


class Gossip(Model):
    """`survey` reads all messages at once, which gives thousands of wide footprints."""

    def setup(self) -> None:
        self.make(Peer, 4, "p")

    @action
    def send(self, p: Peer, to: Peer) -> None:
        require(p is not to and p.sent < 3)
        p.send(to, Note(value=p.sent))
        p.sent += 1

    @receive
    def on_note(self, p: Peer, m: Note) -> None:
        p.best = max(p.best, m.value)

    @action
    def survey(self, p: Peer) -> None:
        notes = self.in_flight(Note)
        require(len(notes) > 5)
        p.best = max(note.value for note in notes)


@pytest.mark.slow
@EACH_STRATEGY
def test_the_time_limit_applies_while_footprints_are_compiled(layers, monkeypatch):
    """Time runs out just before that, so only the initial state is reached."""
    prepare = StateSpace.prepare

    def prepare_too_late(space, **options):
        space.set_limits(0.0)
        with pytest.raises(Aborted, match="time") as raised:
            prepare(space, **options)
        raise raised.value

    monkeypatch.setattr(StateSpace, "prepare", prepare_too_late)
    with limit_warm_up(1_000):
        result = explore(Gossip(), engine="symbolic", layers=layers, time=3600)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "time")
    assert result.states == 1
    assert result.actions.keys() >= {"send"}


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("seconds", [None, 3600.0])
def test_the_warm_up_shares_one_deadline(seconds: float | None, monkeypatch: pytest.MonkeyPatch) -> None:
    timeouts: list[float | None] = []

    class Recorder:
        def __init__(self, *args: Any) -> None:
            self._search = Search(*args)

        def breadth_first(self, **limits: Any) -> Any:
            timeouts.append(limits["seconds"])
            return self._search.breadth_first(**limits)

        def walks(self, **limits: Any) -> Any:
            timeouts.append(limits["seconds"])
            return self._search.walks(**limits)

    monkeypatch.setattr(warmup, "Search", Recorder)
    system = System(Raft(nodes=5), properties=(), seed=0)
    warmup.warm_up(system, system.initial, seconds, None)
    assert len(timeouts) > 1
    if seconds is None:
        assert set(timeouts) == {None}
    else:
        remaining = [timeout for timeout in timeouts if timeout is not None]
        assert len(remaining) == len(timeouts)
        assert remaining[0] == seconds
        assert remaining[1:] == sorted(set(remaining[1:]), reverse=True)
        assert remaining[1] < seconds


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@EACH_STRATEGY
@pytest.mark.skipif(not os.path.exists("/proc/self/statm"), reason="needs /proc")
@pytest.mark.parametrize("headroom", [1, 10_000_000])
def test_stops_at_the_memory_limit(layers: bool, headroom: int) -> None:
    check_partial(search_large_model(memory=measure_resident_bytes() + headroom, layers=layers), "memory")


@pytest.mark.slow
@pytest.mark.parametrize("states", [1, 10, 1_000])
def test_stops_at_the_first_level_past_the_state_limit(states: int) -> None:
    result = explore(Ladder(climbers=3, top=50), engine="symbolic", states=states)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "states")
    assert states < result.states == sum(result.levels)
    expected = explore(Ladder(climbers=3, top=50))
    assert result.levels == expected.levels[: len(result.levels)]
    assert result.depth == len(result.levels) - 2, "the last level is not checked"


@pytest.mark.slow
def test_a_state_limit_equal_to_the_state_count_suffices() -> None:
    assert explore(Ladder(), engine="symbolic", states=5).verdict is Verdict.HOLDS
    assert explore(Ladder(), engine="symbolic", states=4).verdict is Verdict.UNDECIDED


@pytest.mark.slow
@pytest.mark.parametrize("depth", [0, 1, 3, 9, 99])
def test_a_depth_limit_matches_the_explicit_search(depth: int) -> None:
    explicit, symbolic = compare_engines(
        lambda: Greets(climbers=2), layers=True, depth=depth, properties=["arrives"]
    )
    assert symbolic.sentence() == explicit.sentence()


class Undivided(Ladder):
    @always
    def fine(self, c: Climber) -> bool:
        return 1 // (3 - c.height) < 9


@pytest.mark.slow
@EACH_STRATEGY
@pytest.mark.parametrize("model", [Raises, Undivided])
def test_an_exception_makes_the_model_invalid(layers: bool, model: type[Model]) -> None:
    _, result = compare_engines(model, layers=layers)
    assert (result.verdict, result.exit_code) == (Verdict.INVALID, 4)


@pytest.mark.sampled(2)
@EACH_STRATEGY
def test_hidden_state_is_detected(layers: bool) -> None:
    with pytest.raises(HiddenState, match="depends on something"):
        explore(Global(), engine="symbolic", layers=layers)


LOOKS: list[Climber] = []


class Restless(Ladder):
    """Past the warm-up's states, it reads a different variable on each run."""

    @action
    def look(self, c: Climber) -> None:
        LOOKS.append(c)
        require(c.height > 1)
        require(self.all(Climber)[len(LOOKS) % 2].height == 9)


@pytest.mark.sampled(2)
@EACH_STRATEGY
def test_inconsistent_reads_are_detected_after_the_warm_up(
    layers: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(warmup, "_BFS_STATES", 1)
    monkeypatch.setattr(warmup, "_MAX_BATCHES", 0)
    with pytest.raises(HiddenState, match="observed"):
        explore(Restless(climbers=3), engine="symbolic", layers=layers, audit="all")


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"engine": "magic"}, 'write "explicit", "symbolic" or "auto"'),
        ({"layers": True}, 'layers=True needs engine="symbolic"'),
        ({"layers": False}, 'layers=False needs engine="symbolic"'),
        ({"engine": "symbolic", "layers": False, "depth": 3}, "leave out layers=False or depth"),
        ({"engine": "symbolic", "walks": 3}, 'leave out engine="symbolic" or walks'),
        ({"engine": "auto", "walks": 3}, 'leave out engine="auto" or walks'),
    ],
)
def test_invalid_options_are_refused(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        explore(Ladder(), **arguments)


@pytest.mark.parametrize(
    ("model", "limits"), [(Ladder(climbers=2), {"states": 4}), (Bounded(), {})], ids=["states", "bound"]
)
def test_saturation_refuses_options_that_need_layers(model: Model, limits: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="leave out layers=False"):
        explore(model, engine="symbolic", layers=False, **limits)


def interrupt_at_call(method: Callable[..., Any], at: int) -> Callable[..., Any]:
    """Wrap a method so that its call number `at` raises KeyboardInterrupt."""
    calls = 0

    def call(*args: Any) -> Any:
        nonlocal calls
        calls += 1
        if calls == at:
            raise KeyboardInterrupt
        return method(*args)

    return call


@pytest.mark.slow
@EACH_STRATEGY
@pytest.mark.parametrize("at", [1, 2, 3, 5])
def test_ctrl_c_while_python_learns(layers: bool, at: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the first call is in the warm-up."""
    monkeypatch.setattr(warmup, "_BFS_STATES", 1)
    monkeypatch.setattr(warmup, "_MAX_BATCHES", 0)
    monkeypatch.setattr(System, "learn", interrupt_at_call(System.learn, at))
    result = explore(Greets(climbers=2), engine="symbolic", layers=layers, properties=["arrives"])
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "interrupted")
    assert 1 <= result.states <= explore(Greets(climbers=2), properties=["arrives"]).states


@pytest.mark.sampled(10)
@EACH_STRATEGY
@pytest.mark.parametrize("call", [3, 300, 30_000])
def test_ctrl_c_at_any_time(layers: bool, call: int, monkeypatch: pytest.MonkeyPatch) -> None:
    search = SymbolicSearch.run

    def run(*args: Any) -> Any:
        with ctrl_c_at_call(call + 5):  # the first calls only read the options and create the budget
            return search(*args)

    monkeypatch.setattr(SymbolicSearch, "run", run)
    check_partial(search_large_model(layers=layers), "interrupted")


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@EACH_STRATEGY
def test_ctrl_c_while_the_engine_computes(layers: bool) -> None:
    with ctrl_c_trigger() as press:
        result = search_large_model(layers=layers, progress=press)
    check_partial(result, "interrupted")
