"""A test ends near its budget whatever the object does, and a slow call is never taken for a blocked one."""

from __future__ import annotations

import asyncio
import itertools
import socket
import threading
import time

import pytest

from concurrency.checks import assert_fails, assert_passes
from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.execution.concurrent import run_concurrently
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.search.findings import Findings
from dscheck.testing.scheduling import budget, threads
from dscheck.testing.scheduling.budget import OutOfTime, Work
from dscheck.testing.scheduling.patching import patch_primitives
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.scheduling_points import TraceScope
from dscheck.testing.scheduling.virtual_time import HIGH_TIMER_LIMIT

pytestmark = pytest.mark.slow

SMALL = {"clients": 2, "calls": 1, "schedules": 4}


@pytest.fixture
def short_runs(monkeypatch):
    """Let a run of `assert_passes` take a tenth of a second."""
    monkeypatch.setattr(budget, "_RUN_SHARE", 0.1 / 45)


def run_once(cls, method, clients=1, **options):
    """Return the results of one run, in which each client calls the method."""
    with patch_primitives({}) as patcher:
        subject = Subject(cls, TraceScope(patcher.patch_package), are_tasks=False, has_loop=False, **options)
        return [call.result for call in run_concurrently(subject, [[(method,)]] * clients, Choices())]


class Index:
    def __init__(self):
        self._lock, self._total = threading.Lock(), 0

    def add(self) -> int:
        with self._lock:
            for _ in range(1_000):
                self._total += 1
            return self._total


class RacesAfterLoop(Index):
    def add(self) -> int:
        for number in range(50):
            abs(number)
        self._total += 1
        return self._total


@pytest.mark.exhaustive
def test_long_call_passes_with_a_note():
    account = assert_passes(Index, 1, **SMALL)
    assert "threads switch only in the first passes of each line" in account
    assert "the runs are slow" in account


def test_lines_after_a_long_loop_are_preempted(monkeypatch):
    monkeypatch.setattr(threads, "LONG_CALL_STEPS", 10)
    assert "add() returned" in assert_fails(RacesAfterLoop, first=[[("add",)]] * 2)


class Loops:
    """Each loop ends, although no variable shows its progress."""

    def __init__(self):
        self._is_open = True

    def over_equal_items(self) -> bool:
        for _ in itertools.repeat(None, 20_000):
            rounds = 0
            while self._is_open and rounds < 2:
                rounds += 1
        return True

    def over_an_iterator(self) -> bool:
        items = itertools.repeat(True, 60_000)
        while next(items, False):
            pass
        return True

    def beside_a_ticker(self) -> bool:
        threading.Thread(target=self._tick, daemon=True).start()
        for _ in range(60_000):
            self._is_open = True
        return True

    def _tick(self):
        while True:
            time.sleep(1)


@pytest.mark.parametrize("method", ["over_equal_items", "over_an_iterator", "beside_a_ticker"])
def test_slow_loop_is_not_blocked(method):
    assert run_once(Loops, method) == [True]


class Sleeper:
    def work(self) -> bool:
        for _ in range(400):
            time.sleep(0.001)
        return True

    def work_long(self) -> bool:
        for _ in range(10**6):
            time.sleep(0.001)
        return True


def test_sleeps_of_several_calls_do_not_add_up_to_blocking():
    assert run_once(Sleeper, "work", 3, timer_limit=HIGH_TIMER_LIMIT) == [True] * 3


def test_many_sleeps_are_not_called_blocked():
    account = assert_passes(Sleeper, 1, methods=["work_long"], allow_vacuous=True, **SMALL)
    assert "still waiting after many timers" in account
    assert "blocked" not in account


class SpinsForTurn:
    """Two callers that draw the same ticket leave one of them spinning."""

    def __init__(self):
        self._next = self._served = 0

    def visit(self) -> None:
        ticket = self._next
        self._next = ticket + 1
        while self._served != ticket:
            pass
        self._served += 1


class WaitsForClock:
    def wait(self) -> bool:
        end = time.monotonic() + 0.005
        while time.monotonic() < end:
            pass
        return True


@pytest.mark.exhaustive
def test_loop_that_repeats_its_state_waits():
    report = assert_fails(SpinsForTurn, first=[[("visit",)]] * 2)
    assert "visit() is still waiting" in report
    assert "if a call that is still waiting after 1,000 timers never ends" in report


def test_time_passes_while_a_loop_spins():
    assert run_once(WaitsForClock, "wait") == [True]


class Endless:
    count = 0

    def counts(self):
        while True:
            self.count += 1

    def has_no_steps(self):
        while True:
            pass

    async def never_awaits(self):
        while True:
            self.count += 1

    async def receives(self):
        first, second = socket.socketpair()
        with first, second:
            return first.recv(1)


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("method", ["counts", "has_no_steps", "never_awaits", "receives"])
@pytest.mark.usefixtures("short_runs")
def test_endless_call_gives_no_verdict_and_its_place(method):
    verb = "waited" if method == "receives" else ""
    with pytest.raises(
        DscheckError, match=rf"no verdict: one run {verb}.* Endless.{method} at .*calls.py:\d+"
    ):
        assert_passes(Endless, methods=[method])


@pytest.mark.usefixtures("short_runs")
def test_endless_creation_gives_no_verdict():
    with pytest.raises(DscheckError, match=r"no verdict: .* Endless.counts at"):
        assert_passes(Endless().counts)


class Stubborn(Index):
    def __init__(self, ended):
        super().__init__()
        threading.Thread(target=self._work, args=[ended], daemon=True).start()

    def _work(self, ended):
        ended.append(False)
        try:
            while True:
                try:  # noqa: SIM105 - as libraries write it
                    time.sleep(1)
                except:  # noqa: E722
                    pass
        finally:
            ended[-1] = True

    def add(self) -> int:
        return self._total


def test_thread_that_catches_everything_ends_with_its_run():
    ended = []
    assert_passes(lambda: Stubborn(ended), 1, **SMALL)
    assert set(ended) == {True}


def test_violation_is_reported_if_the_time_then_runs_out(monkeypatch):
    class Counter:
        count = 0

        async def add(self) -> int:
            count = self.count
            await asyncio.sleep(0)
            self.count = count + 1
            return count

        async def get(self) -> int:
            return self.count

    def add_and_expire(findings, new):
        monkeypatch.setattr(Work, "require_time", expire)
        add(findings, new)

    def expire(_):
        raise OutOfTime

    add = Findings.add
    monkeypatch.setattr(Findings, "add", add_and_expire)
    assert "not linearizable" in assert_fails(Counter)


@pytest.mark.usefixtures("short_runs")
def test_thread_that_stays_blocked_does_not_hinder_the_next_test(monkeypatch):
    monkeypatch.setattr(threads, "_UNWIND_SECONDS", 0.05)
    first, second = socket.socketpair()

    class Reader:
        def __init__(self):
            threading.Thread(target=first.makefile("rb").readline).start()

        def get(self) -> int:
            time.sleep(1)
            return 0

    with first, second:
        with pytest.raises(DscheckError, match=r"waited .* in SocketIO.readinto at "):
            assert_passes(Reader)
        assert run_once(WaitsForClock, "wait") == [True]
