"""The enumeration finds each race of two calls, and says what it covered."""

from __future__ import annotations

import asyncio
import itertools
import threading
from collections import OrderedDict
from random import Random

import pytest
from hypothesis import Phase, settings

from dscheck.common.outcome import CheckFailed
from dscheck.testing import example, linearizable
from dscheck.testing.concurrency.execution.fingerprints import Locks, take_fingerprint
from dscheck.testing.scheduling.schedules import Choices, PriorityChoices
from dscheck.testing.scheduling.scheduling_points import TraceScope

ONE_PROGRAM = {"settings": settings(max_examples=1, phases=[Phase.generate]), "schedules": 3000, "seconds": 3}
"""Leaves all finding to the enumeration."""


def get_report(make, **options):
    with pytest.raises(CheckFailed) as raised:
        linearizable(make, **ONE_PROGRAM, **options)()
    return str(raised.value)


class Store:
    def __init__(self):
        self._lock, self._items = threading.Lock(), {}

    def put(self, key):
        with self._lock:
            self._items[key] = 1

    def pop(self, key):
        with self._lock:
            return self._items.pop(key, None)

    def size(self):
        with self._lock:
            return len(self._items)


class UnlockedGet(Store):
    def get(self, key):
        return self._items[key] if key in self._items else None


class HiddenLoss(Store):
    """Only a third call shows that two calls of `grow` stored one key."""

    def grow(self):
        key = self.size()
        self.put(key)


class SkipsIfBusy(Store):
    """Its first step takes the lock like the others', but does not wait."""

    def poll(self):
        if not self._lock.acquire(False):
            return "busy"
        self._lock.release()
        return "free"


class TaskStore:
    def __init__(self):
        self._items = {}

    async def put(self, key):
        await asyncio.sleep(1)
        self._items[key] = 1

    async def pop(self, key):
        for _ in range(3):
            await asyncio.sleep(0)
        return self._items.pop(key, None)

    async def get(self, key):
        found = key in self._items
        await asyncio.sleep(0)
        return self._items[key] if found else None


@pytest.mark.exhaustive
@pytest.mark.parametrize("cls", [UnlockedGet, TaskStore])
def test_race_that_needs_a_stored_key_gets_a_minimal_example(cls):
    program = [("put", 0), ("get", 0)], [("pop", 0)]
    assert f"@example({program[0]}, {program[1]})" in get_report(cls)
    with pytest.raises(CheckFailed, match=r"get\(0\) raised KeyError"):
        example(*program)(linearizable(cls, methods=["put"], schedules=1))()


@pytest.mark.slow
def test_third_call_shows_a_lost_update():
    assert "size() returned 1" in get_report(HiddenLoss, methods=["grow", "size"])


@pytest.mark.slow
def test_call_that_does_not_wait_for_the_lock_is_not_skipped():
    assert "@example([('size',)], [('poll',)])" in get_report(SkipsIfBusy, methods=["size", "poll"])


@pytest.mark.slow
def test_state_in_a_file_is_not_taken_for_unchanged(tmp_path):
    class Note:
        def __init__(self):
            (tmp_path / "note").write_text("a")

        def blink(self):
            (tmp_path / "note").write_text("b")
            (tmp_path / "note").write_text("a")

        def read(self):
            return (tmp_path / "note").read_text()

    assert "@example([('blink',)], [('read',)])" in get_report(Note)


@pytest.mark.exhaustive
def test_account_states_the_coverage(capsys):
    few = settings(max_examples=1)
    linearizable(Store, settings=few, schedules=1000)()
    assert "6 of 6 pairs of methods, from " in capsys.readouterr().out
    linearizable(Store, settings=few, schedules=20)()
    assert "the budget cut the enumeration" in capsys.readouterr().out


@pytest.mark.slow
def test_the_enumeration_goes_on_until_each_pair_is_covered(capsys):
    few = settings(max_examples=1)
    linearizable(Store, settings=few, schedules=1)()
    assert "6 of 6 pairs" in capsys.readouterr().out


@pytest.mark.slow
def test_account_counts_the_calls_that_also_block_sequentially(capsys):
    make, few = lambda: threading.Semaphore(1), settings(max_examples=1)
    linearizable(make, methods=["acquire"], settings=few, schedules=5)()
    assert "blocked forever as in a sequential run" in capsys.readouterr().out


def fingerprint(value):
    return take_fingerprint(value, Locks(), TraceScope(print))


def test_fingerprints_distinguish_states():
    shared = []
    states = [1, True, 1.0, "1", [1], (1,), {1}, {1: 1}, [[], []], [shared, shared], [[1], 2], [[1, 2]]]
    states += [OrderedDict(a=1, b=1), OrderedDict(b=1, a=1)]
    assert len({fingerprint(state).key for state in states}) == len(states)
    assert not any(fingerprint(state).hidden for state in states)
    assert fingerprint([object(), {"a", "b"}]) == fingerprint([object(), {"b", "a"}])


@pytest.mark.parametrize("value", [itertools.count(), iter([1]), Random(0)])
def test_fingerprint_notes_hidden_state(value):
    assert fingerprint([value, [value]]).hidden


def test_pct_reaches_three_preemptions_and_its_schedule_repeats_the_run():
    def run(choices):
        order = ["a"]
        for _ in range(6):
            actors = sorted("ab", key=lambda actor: actor != order[-1])
            order.append(actors[choices.pick(2, actors)])
        return order

    samples = [PriorityChoices(Random(seed), 6) for seed in range(20)]
    assert all(run(choices) == run(Choices(choices.schedule)) for choices in samples)
    assert max(len(choices.schedule) for choices in samples) >= 3
