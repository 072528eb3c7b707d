"""The enumeration finds races whose conflicts are hard to see, within a small budget."""

from __future__ import annotations

import asyncio
import operator
import threading
from collections import deque

import pytest
from hypothesis import Phase, settings

from dscheck.common.outcome import CheckFailed
from dscheck.testing import LAST, linearizable

pytestmark = pytest.mark.slow

ONE_PROGRAM = {"settings": settings(max_examples=1, phases=[Phase.generate]), "schedules": 3000, "seconds": 2}
"""Leaves all finding to the enumeration."""


class TruthTest:
    """The test for emptiness reads the deque, although it calls nothing."""

    def __init__(self):
        self._items = deque([1])

    def victim(self):
        return self._items[0] if self._items else None

    def other(self):
        self._items.clear()


class EqualReplacement:
    """`other` replaces an empty list by an equal one."""

    def __init__(self):
        self._items = []

    def victim(self):
        self._items.append(1)

    def other(self):
        taken, self._items = self._items, []
        return len(taken)


class Alias:
    def __init__(self):
        self._items = {0: 1}
        self._remove = self._items.clear
        self._view = [self._items]

    def victim(self):
        return self._view[0][0] if 0 in self._view[0] else None

    def other(self):
        self._remove()


class Reflection:
    def __init__(self):
        self._low = self._high = 0

    def victim(self):
        self._low = 1
        self._high = 1

    def other(self):
        return operator.attrgetter("_low", "_high")(self)


class Nested:
    def __init__(self):
        self._inner = TruthTest()

    def victim(self):
        return self._inner.victim()

    def other(self):
        self._inner.other()


class ReadsBeforeLock:
    """`other` waits for the lock, but has seen the flag by then."""

    def __init__(self):
        self._lock, self._is_busy = threading.Lock(), False

    def victim(self):
        with self._lock:
            self._is_busy = True
            self._is_busy = False

    def other(self):
        was_busy = self._is_busy
        with self._lock:
            return was_busy


class FairLock:
    """Only a task that already waits for the lock gets between the two critical sections."""

    def __init__(self):
        self._lock, self._count = asyncio.Lock(), 0

    async def victim(self):
        async with self._lock:
            await asyncio.sleep(0)
            self._count += 1
        async with self._lock:
            self._count -= 1

    async def other(self):
        async with self._lock:
            return self._count


class TwoFields:
    """The reader sees the second write without the first only if both come between its reads."""

    def __init__(self):
        self._first = self._second = 0

    def victim(self):
        return self._first, self._second

    def other(self):
        self._first = 1

    def later(self):
        self._second = 1


class TwoFieldsOfTasks(TwoFields):
    async def victim(self):
        first = self._first
        await asyncio.sleep(0)
        return first, self._second


class TwoReads(TwoFields):
    """Only two reads in a row show that the writes of `victim` are separate."""

    def victim(self):
        self._first = 1
        self._second = 1

    def other(self):
        return self._first

    def later(self):
        return self._second


class Ticket:
    pass


class Desk:
    """`victim` raises if a ticket is taken and returned between its reads."""

    def __init__(self):
        self._lock, self._out, self._returned = threading.Lock(), 0, 0

    def victim(self):
        assert self._out >= self._returned

    def other(self) -> Ticket:
        with self._lock:
            self._out += 1
        return Ticket()

    def give_back(self, ticket: Ticket):
        with self._lock:
            self._returned += 1


@pytest.mark.sampled(ci=9)
@pytest.mark.parametrize(
    "cls",
    [
        *(TruthTest, EqualReplacement, Alias, Reflection, Nested),
        *(ReadsBeforeLock, FairLock, TwoFields, TwoFieldsOfTasks, TwoReads),
    ],
)
def test_race_is_not_skipped(cls):
    with pytest.raises(CheckFailed, match=r"@example\(\[\('victim',\).*\[\('other',\)"):
        linearizable(cls, **ONE_PROGRAM)()


def test_second_client_passes_its_result_during_a_preemption():
    returned_twice = "victim() raises AssertionError at `assert self._out >= self._returned`"
    with pytest.raises(CheckFailed) as raised:
        linearizable(Desk, accept=returned_twice, **ONE_PROGRAM)()
    assert f"[('victim',)], [('other',), ('give_back', {LAST!r})]" in str(raised.value)


class Gate:
    def __init__(self):
        self._changed, self._round = threading.Condition(), 0

    def wait_for_next(self):
        with self._changed:
            seen = self._round
            return self._changed.wait_for(lambda: self._round > seen, timeout=5)

    def announce(self):
        with self._changed:
            self._round += 1
            self._changed.notify_all()


def test_second_call_may_have_choices_of_its_own(capsys):
    linearizable(Gate, **ONE_PROGRAM)()
    assert "3 of 3 pairs of methods" in capsys.readouterr().out


def build_wide_class(lock, is_racy):
    """Return a class of tasks with eight counters, in which each method checks a flag before the lock."""

    def build_method(name, is_locked):
        body = f"old = self.{name}; await asyncio.sleep(0); self.{name} = old + 1; return old"
        lines = ["async with self._lock:", f"    {body}"] if is_locked else [body]
        names = {"asyncio": asyncio, "__name__": __name__}
        exec("\n    ".join(["async def method(self):", "assert self._is_open", *lines]), names)
        return names["method"]

    def initialize(self):
        vars(self).update({f"_count{n}": 0 for n in range(8)}, _lock=lock(), _is_open=True)

    methods = {f"next{n}": build_method(f"_count{n}", not is_racy or n < 7) for n in range(8)}
    return type("Wide", (), {"__init__": lambda self: initialize(self), **methods})


@pytest.mark.exhaustive
@pytest.mark.parametrize("lock", [asyncio.Lock, asyncio.Semaphore])
def test_locked_tasks_are_covered_with_few_runs(lock, capsys):
    linearizable(build_wide_class(lock, is_racy=False), **ONE_PROGRAM)()
    assert "36 of 36 pairs of methods" in capsys.readouterr().out
    with pytest.raises(CheckFailed, match=r"@example\(\[\('next7',\)\], \[\('next7',\)\]\)"):
        linearizable(build_wide_class(lock, is_racy=True), **ONE_PROGRAM)()
