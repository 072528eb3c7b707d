"""Correct code that waits raises no false alarm, and bugs around a wait are still found."""

from __future__ import annotations

import _thread
import asyncio
import queue
import re
import threading
import time
import typing
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import nullcontext

import pytest

from concurrency.checks import assert_fails, assert_passes
from dscheck.testing.concurrency.objects.members import find_members

pytestmark = pytest.mark.slow


class Gate:
    """`announce` wakes the callers that are waiting at that moment."""

    def __init__(self):
        self._changed, self._round = threading.Condition(), 0

    def wait(self) -> bool:
        with self._changed:
            seen = self._round
            return self._changed.wait_for(lambda: self._round > seen, timeout=5)

    def announce(self) -> None:
        with self._changed:
            self._round += 1
            self._changed.notify_all()


STRIPES = {"locks": [threading.Lock()]}


class Striped:
    def __init__(self):
        self._lock, self._values = _thread.allocate_lock(), [0, 0]

    def first(self) -> int:
        with self._lock:
            self._values[0] += 1
            return self._values[0]

    def second(self) -> int:
        with STRIPES["locks"][0]:
            self._values[1] += 1
            return self._values[1]


CORRECT = {
    "gate": (Gate, {"first": [[("wait",)], [("wait",)], [("announce",)]]}),
    "locks in containers and from _thread": (Striped, {}),
    "barrier": (lambda: threading.Barrier(2), {"methods": ["wait", "reset", "abort"]}),
    "event": (threading.Event, {"exclude": ["isSet"]}),
    "queue": (lambda: queue.Queue(1), {"methods": ["put", "get", "join", "task_done"]}),
    "future": (Future, {"methods": ["cancel", "done", "set_result", "result"]}),
    "lock": (lambda: threading.Lock(), {"first": [[("acquire",), ("acquire",)], [("release",)]]}),
    "reentrant lock": (lambda: threading.RLock(), {"first": [[("acquire",)], [("acquire",)]]}),
    "condition": (
        threading.Condition,
        {
            "methods": ["acquire", "release", "wait", "notify"],
            "first": [[("acquire",), ("wait",)], [("acquire",), ("notify",), ("release",)]],
        },
    ),
    "semaphore": (threading.Semaphore, {}),
    "bounded semaphore": (threading.BoundedSemaphore, {}),
    "asyncio semaphore": (
        lambda: asyncio.Semaphore(1),
        {"cancel": True, "first": [[("acquire",), ("locked",)], [("__enter__",), ("locked",)]]},
    ),
}
ASYNCIO_CLASSES = {
    "Lock": (),
    "Condition": (),
    "Semaphore": (1,),
    "BoundedSemaphore": (1,),
    "Event": (),
    "Barrier": (2,),
    "Queue": (1,),
    "LifoQueue": (1,),
    "PriorityQueue": (1,),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("cancel", [False, True])
@pytest.mark.parametrize("name", ASYNCIO_CLASSES)
def test_class_of_asyncio_passes(name, cancel):
    async def create():
        return getattr(asyncio, name)(*ASYNCIO_CLASSES[name])

    first = [[("wait",)], [("__enter__",)]] if name == "Condition" else ()
    accept = ["never-returned:wait"] if name == "Condition" else []  # it needs the lock, and then blocks
    assert_passes(create, 10, first, cancel=cancel, seconds=1, accept=accept)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", CORRECT)
def test_correct_waiting_passes(name):
    create, options = CORRECT[name]
    assert_passes(create, 6, schedules=30, **options)


class NoRecheck:
    """Two waiters pass for one permit."""

    def __init__(self):
        self._changed, self._permits = threading.Condition(), 0

    def take(self) -> bool:
        with self._changed:
            if not self._permits:
                self._changed.wait()
            self._permits -= 1
            return True

    def give(self) -> None:
        with self._changed:
            self._permits += 1
            self._changed.notify_all()


class NoNotify(NoRecheck):
    def give(self) -> None:
        with self._changed:
            self._permits += 1


class NarrowedLock:
    def __init__(self):
        self._lock, self._count = threading.Lock(), 0

    def next(self) -> int:
        with self._lock:
            count = self._count
        self._pause()
        with self._lock:
            self._count = count + 1
        return count

    def _pause(self):
        time.sleep(1)


class PausesOnEvent(NarrowedLock):
    def _pause(self):
        threading.Event().wait(1)


class LeakyHandover:
    """A waiter that is cancelled after it got the slot never gives it back."""

    def __init__(self):
        self._is_free, self._waiters = True, []

    async def work(self) -> bool:
        if not self._is_free:
            self._waiters.append(turn := asyncio.get_running_loop().create_future())
            await turn
        self._is_free = False
        try:
            await asyncio.sleep(0)
        finally:
            self._waiters = [one for one in self._waiters if not one.done()]
            self._is_free = not self._waiters
            if self._waiters:
                self._waiters[0].set_result(None)
        return True


FAULTY = {
    NoRecheck: {"first": [[("take",)], [("take",)], [("give",)]]},
    NoNotify: {"first": [[("take",)], [("give",)]]},
    NarrowedLock: {},
    PausesOnEvent: {},
    LeakyHandover: {"cancel": True, "first": [[("work",)], [("work",), ("work",)]]},
}


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("cls", FAULTY)
def test_bug_around_a_wait_is_found(cls):
    assert "is not linearizable" in assert_fails(cls, **FAULTY[cls])


class TimedHandover:
    """Unless `is_fixed`, a waiter that times out just as it gets the slot never gives it back."""

    def __init__(self, is_fixed):
        self._lock, self._is_free, self._waiters, self._is_fixed = threading.Lock(), True, [], is_fixed

    def _acquire(self):
        with self._lock:
            if self._is_free:
                self._is_free = False
                return True
            self._waiters.append(turn := threading.Event())
        if turn.wait(timeout=1):
            return True
        with self._lock:
            if turn not in self._waiters:
                return self._is_fixed
            self._waiters.remove(turn)
        return False

    def use(self) -> bool:
        if not self._acquire():
            return False
        time.sleep(0.1)
        with self._lock:
            self._is_free = not self._waiters
            if self._waiters:
                self._waiters.pop(0).set()
        return True


@pytest.mark.exhaustive
def test_timeout_beside_a_handover():
    options = {"first": [[("use",)], [("use",), ("use",)]], "clients": 2, "calls": 2}
    assert "A timeout expired" in assert_fails(lambda: TimedHandover(False), **options)
    assert_passes(lambda: TimedHandover(True), schedules=100, **options)


class ThreadReporter:
    def __init__(self):
        self._counts = {"start": 1}
        threading.Thread(target=self._report).start()

    def _report(self):
        for _ in self._counts:
            pass

    def mark(self, name: str) -> bool:
        self._counts[name] = 1
        return True


class TaskReporter:
    def __init__(self):
        self._counts = {"start": 1}

    async def _report(self):
        for _ in self._counts:
            await asyncio.sleep(0)

    async def mark(self, name: str) -> bool:
        self._counts[name] = 1
        self._task = asyncio.create_task(self._report())
        await asyncio.sleep(0)
        return True


@pytest.mark.exhaustive
@pytest.mark.parametrize("cls", [ThreadReporter, TaskReporter])
def test_own_work_that_dies_in_a_race_is_a_failure(cls):
    assert re.search("of the object end(s|ed) with RuntimeError", assert_fails(cls))


class IgnoresTimeout:
    """Unless it has a `fallback`, a caller that gets no lock goes on without it."""

    def __init__(self, fallback=None):
        self._lock, self._count, self._fallback = threading.Lock(), 0, fallback

    def next(self) -> int:
        has_lock = self._lock.acquire(timeout=1)
        if not has_lock and self._fallback is not None:
            return self._fallback
        self._count = count = self._count + 1
        if has_lock:
            self._lock.release()
        return count


def test_call_that_goes_on_after_a_timeout_is_found():
    assert "but it went on" in assert_fails(IgnoresTimeout, clients=2, calls=1)
    assert_passes(lambda: IgnoresTimeout(fallback=1), schedules=100, clients=2, calls=1)


def test_simple_queue_is_atomic():
    first = [[("put", 0)], [("get_nowait",)], [("empty",)]]
    assert_passes(lambda: queue.SimpleQueue(), first=first, schedules=100, calls=1)


@pytest.mark.parametrize("cls", [threading.Condition, asyncio.Condition])
def test_clients_acquire_a_condition(cls):
    assert {"acquire", "release", "wait"} <= find_members(cls()).keys()


def test_future_of_asyncio_is_awaited():
    first = [[("__await__",)], [("set_result", 1), ("result",), ("exception",)], [("cancel",)]]
    assert "it always raised" not in assert_passes(lambda: asyncio.Future(), first=first)


class Promise:
    def __init__(self, is_correct):
        self._is_set, self._is_correct = asyncio.Event(), is_correct

    def __await__(self):
        yield from self._is_set.wait().__await__()
        return self._value

    async def resolve(self) -> None:
        if self._is_correct:
            self._value = 1
        self._is_set.set()
        await asyncio.sleep(0)
        self._value = 1


def test_awaitable_is_the_object():
    assert "await obj raised AttributeError" in assert_fails(lambda: Promise(False))
    assert_passes(lambda: Promise(True))


def test_awaitable_that_gives_the_object_is_awaited_first():
    class Connecting:
        def __await__(self):
            return asyncio.sleep(0, NarrowedLock()).__await__()

    assert "NarrowedLock is not linearizable" in assert_fails(Connecting)


def test_function_that_returns_a_bare_awaitable_is_generated():
    class Runner:
        async def run(self, first: Callable[..., Awaitable], second: Callable[..., typing.Coroutine]) -> int:
            return await first() + await second()

    assert "always raised" not in assert_passes(Runner, calls=1)


class Rendezvous:
    """One caller alone blocks forever, but two do only if an arrival is lost."""

    def __init__(self, lock):
        self._lock, self._arrivals, self._met = lock, 0, threading.Event()

    def arrive(self):
        with self._lock:
            self._arrivals += 1
        if self._arrivals >= 2:
            self._met.set()
        return self._met.wait()


class TaskRendezvous:
    def __init__(self, lock):
        self._lock, self._arrivals, self._met = lock, 0, asyncio.Event()

    async def arrive(self):
        async with self._lock:
            earlier = self._arrivals
            await asyncio.sleep(0)
            self._arrivals = earlier + 1
        if earlier:
            self._met.set()
        return await self._met.wait()


@pytest.mark.exhaustive
@pytest.mark.parametrize(("cls", "module"), [(Rendezvous, threading), (TaskRendezvous, asyncio)])
def test_calls_that_should_release_each_other_must_not_all_block(cls, module):
    report = assert_fails(lambda: cls(nullcontext()), clients=2, calls=1)
    assert report.partition("Interleaving")[0].count("arrive() blocks forever") == 2
    assert "one of them ends" in report
    assert_passes(lambda: cls(module.Lock()), schedules=100)


class Relay:
    """Both methods wait for the next `take_over`, so they block together in only one order."""

    def __init__(self):
        self._changed = threading.Condition()

    def watch(self):
        with self._changed:
            return self._changed.wait()

    def take_over(self):
        with self._changed:
            self._changed.notify_all()
            return self._changed.wait()


def test_calls_may_block_together_in_any_order():
    assert_passes(Relay, first=[[("watch",)], [("take_over",)]], schedules=100)
