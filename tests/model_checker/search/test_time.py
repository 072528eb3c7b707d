"""Limits stop both the checker and the model's code, and partial results are reported.

Without a limit, these models never finish, or take far too long for a test.
"""

from __future__ import annotations

import cProfile
import json
import os
import signal
import time
from collections.abc import Callable
from itertools import count
from threading import Event
from typing import Any

import pytest

from dscheck import Model, Node, Verdict, action, always, budget, choose, explore, param, prove, require, var
from dscheck.checker.search import counterexample
from dscheck.cli import main
from dscheck.common import limits
from dscheck.common.limits import let_watchdog_run
from model_checker.engine.test_limits import measure_resident_bytes
from support.command import CliRunner

HOUR = 3600


class Server(Node):
    load: int = var(0)


class Counts(Model):
    at: int = var(0)

    @action
    def go(self) -> None:
        self.at += 1

    @always
    def fine(self) -> bool:
        return self.at >= 0


class LoopsInAnAction(Counts):
    @action
    def go(self) -> None:
        self.at += 1
        while self.at > 5:
            pass


class LoopsInAProperty(Counts):
    @always
    def fine(self) -> bool:
        while self.at > 3:
            pass
        return True


class HidesInExceptions(Counts):
    """Its loop catches every Exception."""

    @action
    def go(self) -> None:
        for _ in count():
            try:
                time.sleep(0.001)
            except Exception:
                continue


class HasManyOptions(Counts):
    @action
    def go(self) -> None:
        self.at = choose(range(4_000_000))


class Splits(Counts):
    partitions: int = budget("partition", 1)

    def setup(self) -> None:
        self.make(Server, 22, "s")


class LooksAtEveryTriple(Model):
    def setup(self) -> None:
        self.make(Server, 200, "s")

    @action
    def go(self, s: Server) -> None:
        require(s.load < 3)
        s.load += 1

    @always
    def fine(self, a: Server, b: Server, c: Server) -> bool:
        return a.load + b.load + c.load < 10


ENDLESS_MODELS = [
    LoopsInAnAction,
    LoopsInAProperty,
    HidesInExceptions,
    HasManyOptions,
    Splits,
    LooksAtEveryTriple,
]


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("check", [explore, prove])
@pytest.mark.parametrize("model", ENDLESS_MODELS)
def test_the_time_limit_stops_every_search(model, check, monkeypatch):
    monkeypatch.setattr(limits, "_GRACE_SECONDS", 0.1)
    result = check(model(), time=0.1)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "time")
    assert "undecided" in result.sentence()
    assert result.to_json()
    assert result.to_html()


class HasManyStarts(Counts):
    bits: int = param(40)

    def setup(self) -> None:
        self.at = sum(choose([0, 1]) << bit for bit in range(self.bits))


def test_the_time_limit_stops_the_setup(monkeypatch):
    monkeypatch.setattr(limits, "_GRACE_SECONDS", 0.0)
    result = explore(HasManyStarts, time=0.01)
    assert (result.verdict, result.stop, result.params) == (Verdict.UNDECIDED, "time", {"bits": 40})
    assert result.sentence().endswith("is undecided: the time limit was reached before its setup finished")
    assert result.to_json()
    assert result.to_html()


@pytest.fixture
def slow_setup(monkeypatch):
    """Advance the clock of the limits by an hour whenever a model is set up."""
    models = []
    initialize = Model.__init__

    def initialize_slowly(model, **params):
        initialize(model, **params)
        models.append(model)

    monkeypatch.setattr(Model, "__init__", initialize_slowly)
    monkeypatch.setattr(limits, "monotonic", lambda: time.monotonic() + HOUR * len(models))


@pytest.mark.slow
@pytest.mark.usefixtures("slow_setup")
def test_the_cost_includes_the_setups_of_the_search() -> None:
    assert explore(Counts(), depth=3, auto_walks=False).seconds // HOUR == 0
    assert explore(Counts, depth=3, auto_walks=False).seconds // HOUR == 1
    assert explore(Counts, depth=3).seconds // HOUR == 2
    assert explore(Counts, depth=3, engine="auto").seconds // HOUR == 3


@pytest.mark.usefixtures("slow_setup")
def test_the_setup_uses_up_the_time_limit() -> None:
    result = explore(Counts, time=HOUR, states=1_000_000)
    assert (result.stop, result.request.time) == ("time", HOUR)


@pytest.mark.slow
@pytest.mark.usefixtures("slow_setup")
@pytest.mark.parametrize("command", [["explore"], ["prove", "--no-infer"]])
def test_the_cost_of_a_command_includes_the_setup(command):
    done = CliRunner().invoke(main, [*command, "peterson", "--json", "-"])
    assert json.loads(done.stdout)["cost"]["seconds"] // HOUR == 1


class Hoards(Counts):
    """Few states, each with a large Python value."""

    kept: str = var("")

    @action
    def go(self) -> None:
        self.at += 1
        self.kept = str(self.at) * 2_000_000


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.skipif(not os.path.exists("/proc/self/statm"), reason="needs /proc")
@pytest.mark.parametrize("check", [explore, prove])
def test_the_memory_limit_includes_python_values(check: Callable[..., Any]) -> None:
    before = measure_resident_bytes()
    result = check(Hoards(), memory=before + 200_000_000)
    assert (result.verdict, result.stop) == (Verdict.UNDECIDED, "memory")
    assert measure_resident_bytes() < before + 400_000_000


@pytest.mark.slow
def test_an_aborted_search_does_not_affect_the_next() -> None:
    assert explore(HasManyOptions(), time=0.05).verdict is Verdict.UNDECIDED
    assert explore(Chain(length=3)).verdict is Verdict.VIOLATED


class Chain(Model):
    length: int = param(2_000)
    at: int = var(0)

    @action
    def go(self) -> None:
        require(self.at < self.length)
        self.at += 1

    @always
    def stops(self) -> bool:
        return self.at != self.length


@pytest.mark.slow
def test_a_violation_is_reported_if_time_ends_while_its_trace_is_simplified(monkeypatch):
    monkeypatch.setattr(limits, "_GRACE_SECONDS", 0.0)
    monkeypatch.setattr(counterexample, "minimize_path", lambda *_: Event().wait())
    monkeypatch.setattr(
        counterexample, "enforce_limits", lambda seconds: limits.enforce_limits(seconds / 1e6)
    )
    result = explore(Chain(length=50), time=3600)
    assert (result.verdict, result.stop) == (Verdict.VIOLATED, "violation")
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == ["go()"] * 50
    assert result.finding is not None
    assert result.finding.name == "stops"
    assert "the trace was not minimised: no time was left" in result.notes


@pytest.mark.slow
def test_the_work_for_a_trace_is_linear_in_its_length() -> None:
    def calls(length: int) -> int:
        with cProfile.Profile() as profile:
            result = explore(Chain(length=length))
        assert len(result.trace.steps) == length
        assert not result.trace_unminimized
        return sum(entry.callcount for entry in profile.getstats())

    assert calls(400) < 5 * calls(100)


@pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="needs POSIX timers")
def test_no_signal_of_the_timer_is_left_to_end_the_process() -> None:
    """The last one may be pending for a thread that has not run yet."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGVTALRM])
    with let_watchdog_run():
        signal.raise_signal(signal.SIGVTALRM)
    if is_pending := signal.SIGVTALRM in signal.sigpending():
        signal.sigwait([signal.SIGVTALRM])
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGVTALRM])
    assert not is_pending
