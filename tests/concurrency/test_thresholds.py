"""The search finds the states behind thresholds, and a pass says what it did not reach."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable

import pytest
from hypothesis import Phase, settings

from concurrency.checks import assert_passes
from dscheck import DscheckError
from dscheck.common.outcome import CheckFailed
from dscheck.testing import Gives, Raises, example, linearizable
from dscheck.testing.concurrency import trials

pytestmark = pytest.mark.slow

ONE_PROGRAM = {"settings": settings(max_examples=1, phases=[Phase.generate]), "schedules": 3000, "seconds": 2}
"""Leaves all finding to the enumeration."""


class Once:
    """`_claim` has a race, and each subclass calls it only in some state."""

    def __init__(self):
        self._lock, self._count, self._is_claimed = threading.Lock(), 0, False

    def _claim(self):
        was_claimed, self._is_claimed = self._is_claimed, True
        return not was_claimed


class Gate(Once):
    """The threshold changes the branch of another method than the one that counts."""

    limit = 5

    def fail(self):
        with self._lock:
            self._count += 1

    def admit(self):
        return self._claim() if self._count >= self.limit else None


class HighGate(Gate):
    limit = 100


class Batch(Once):
    """The threshold is passed again and again."""

    def add(self):
        with self._lock:
            self._count += 1
            is_due = self._count % 7 == 0
        if is_due:
            self._is_claimed = True
            self._is_claimed = False

    def is_flushing(self):
        return self._is_claimed


class Cache(Once):
    def __init__(self):
        super().__init__()
        self._keys = set()

    def put(self, key: str):
        with self._lock:
            self._keys.add(key)

    def evict(self):
        return self._claim() if len(self._keys) >= 128 else None


class Lease(Once):
    def __init__(self):
        super().__init__()
        self._end = time.monotonic() + 60

    def take_over(self):
        return self._claim() if time.monotonic() > self._end else None


class Breaker(Once):
    def call(self, function: Callable[[], int]):
        if self._count >= 3:
            return self._claim()
        try:
            return function()
        except OSError:
            with self._lock:
                self._count += 1


class TaskPool:
    """Two tasks take the last of ten connections."""

    def __init__(self):
        self._free = 10

    async def take(self):
        if not self._free:
            return False
        if self._free == 1:
            await asyncio.sleep(0)
        self._free -= 1
        return True


@pytest.mark.sampled(ci=8)
@pytest.mark.parametrize(
    ("cls", "setup"),
    [
        (Gate, "*[('fail',)] * 5"),
        (HighGate, "*[('fail',)] * 100"),
        (Batch, "*[('add',)] * 6"),
        (Cache, "('put', 'a'), *(('put', str(n)) for n in range(2, 129))"),
        (Lease, "('time passes', 100)"),
        (Breaker, "*[('call', Raises())] * 3"),
        (TaskPool, "*[('take',)] * 9"),
    ],
)
def test_race_behind_a_threshold_gets_a_shortest_setup_that_fails_again(cls, setup):
    with pytest.raises(CheckFailed) as raised:
        linearizable(cls, **ONE_PROGRAM)()
    decorator = str(raised.value).partition("    @")[2].splitlines()[0]
    assert decorator.endswith(f"setup=[{setup}])")
    add_example = eval(decorator, {"example": example, "Gives": Gives, "Raises": Raises})
    with pytest.raises(CheckFailed, match="\n    setup "):
        add_example(linearizable(cls, schedules=1))()


def test_setup_that_blocks_is_an_error():
    test = linearizable(lambda: threading.Semaphore(1), schedules=1)
    with pytest.raises(DscheckError, match="a call in setup= blocks forever"):
        example([("release",)], [("release",)], setup=[("acquire",)] * 2)(test)()


def test_specification_refuses_a_setup():
    test = linearizable(Cache, spec="set")
    with pytest.raises(DscheckError, match="must see every call"):
        example([("put", "a")], [("put", "a")], setup=[("put", "b")])(test)()


class Vault:
    def __init__(self):
        self._lock, self._count = threading.Lock(), 0

    def open(self, code: int):
        with self._lock:
            self._count += 1
            if code == 4711:
                self._count = 0
            return self._count

    def call(self, function: Callable[[], int]):
        return function()

    def reset(self):
        self._count = 0


@pytest.mark.exhaustive
def test_pass_lists_the_lines_that_never_ran():
    first = Vault.open.__code__.co_firstlineno
    account = assert_passes(Vault, exclude=["reset"], schedules=100)
    assert f"2 of 7 lines never ran: Vault.open {first + 4}; Vault.reset {first + 11}\n" in f"{account}\n"
    assert "beside" not in account


def test_pass_lists_the_lines_that_ran_only_alone():
    first = Vault.open.__code__.co_firstlineno
    account = assert_passes(Vault, methods=["open"], first=[[("open", 4711)]])
    assert account.endswith(f"never ran beside another call: Vault.open {first + 4}")


class Long:
    def __init__(self):
        self._level = 0

    def rise(self):
        self._level = self._level or 1
        self._level = self._level or 1
        return self._level


def test_search_goes_on_until_it_has_covered_a_pair():
    assert "1 of 1 pair of methods" in assert_passes(Long, 1, schedules=1, strict=True)


def test_run_that_covers_no_pair_is_no_pass(monkeypatch):
    monkeypatch.setattr(trials, "_MIN_EXTENSION_SECONDS", 0)
    with pytest.raises(DscheckError, match="the time ran out"):
        assert_passes(Long, 50, [[("rise",)]] * 2, schedules=30, seconds=0.01)


class Wide:
    """Each pair of its methods has many likely preemptions, and no race."""

    def __init__(self):
        self._last = 0

    def _stir(self):
        for _ in range(2):
            self._last = self._last + self._last + self._last
        return 1

    one, two, three, four = ((lambda self: self._stir()) for _ in range(4))


@pytest.mark.exhaustive
@pytest.mark.parametrize(("options", "is_raised"), [({}, True), ({"seconds": 0.3}, False)])
def test_default_budget_is_raised_if_few_pairs_are_covered(monkeypatch, capsys, options, is_raised):
    monkeypatch.setattr(trials, "_DEFAULT_SECONDS", 0.3)
    monkeypatch.setattr(trials, "_MAX_DEFAULT_SECONDS", 2.0)
    monkeypatch.setattr(trials, "_MIN_EXTENSION_SECONDS", 0)
    linearizable(allow_vacuous=True, **options)(lambda: Wide())()
    summary = capsys.readouterr().out
    assert ("10 of 10 pairs" in summary) is is_raised
    assert ("the time ran out" in summary) is not is_raised
