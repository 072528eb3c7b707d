"""If the budget covers only a part of the enumeration, that part has the likely races."""

from __future__ import annotations

import itertools
import threading

import pytest
from hypothesis import Phase, settings

from dscheck.common.outcome import CheckFailed
from dscheck.testing import linearizable

pytestmark = pytest.mark.slow


def get_report(make, seconds):
    one_program = settings(max_examples=1, phases=[Phase.generate])
    with pytest.raises(CheckFailed) as raised:
        linearizable(make, settings=one_program, schedules=10_000, seconds=seconds)()
    return str(raised.value)


class HiddenState:
    """The counter is written in C, so any call may lead to a new state."""

    def __init__(self):
        self._lock, self._ids, self._level = threading.Lock(), itertools.count(), 0

    def compare(self, low, middle, high):
        return low <= middle <= high

    check = validate = compare

    def rise(self):
        with self._lock:
            self._level += 1
            if self._level == 3:
                self._level = 0

    def level(self):
        return self._level


def test_states_that_look_new_come_first():
    assert "level() returned 3" in get_report(HiddenState, seconds=2)


class LatestOnly:
    """While `put` replaces the entry, a reader finds neither the old key nor the new one."""

    def __init__(self):
        self._lock, self._items, self._lookups = threading.Lock(), {}, 0

    def put(self, key, value):
        with self._lock:
            if key not in self._items:
                self._items.clear()
            self._items[key] = value

    def get(self, key):
        self._lookups += 1
        return self._items.get(key)


def test_two_reads_of_a_partial_update_come_early():
    assert "[('get', 0), ('get', 1)])" in get_report(LatestOnly, seconds=0.7)


class Blinker:
    """`is_valid` reads the level too, but only `level` shows the race."""

    def __init__(self):
        self._level = 0

    def blink(self):
        self._level = 1
        self._level = 0

    def is_valid(self):
        return self._level < 2

    def level(self):
        return self._level


def test_report_omits_a_read_that_the_race_does_not_need():
    assert "is_valid" not in get_report(Blinker, seconds=2)


class MovesToEnd(dict):
    """`size` takes the lock, but has counted by then."""

    def __init__(self):
        self._lock, self._ids = threading.Lock(), itertools.count()

    def put(self, key, value):
        with self._lock:
            if key in self:
                del self[key]
            self[key] = value

    def size(self):
        count = len(self)
        with self._lock:
            return count


def test_read_before_the_lock_conflicts_with_a_write_under_it():
    assert "size() returned 0" in get_report(MovesToEnd, seconds=0.3)
