"""The threads, timers, executors and tasks that an object starts are scheduled with its clients."""

from __future__ import annotations

import _thread
import asyncio
import multiprocessing
import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from concurrency.checks import assert_fails, assert_passes
from dscheck.common.outcome import CheckFailed
from dscheck.testing import example, linearizable

SHARED_EXECUTOR = ThreadPoolExecutor(1)


class Pooled:
    def __init__(self, executor):
        self._executor, self._count = executor, 0

    def _increment(self):
        self._count += 1
        return self._count

    def next(self) -> int:
        return self._executor.submit(self._increment).result()


@pytest.mark.exhaustive
def test_race_between_workers_is_found():
    assert "thread 2" in assert_fails(
        lambda: Pooled(ThreadPoolExecutor(2)), clients=2, calls=1, schedules=1000
    )


class Worker:
    """Counts later, in its own thread, which sequential calls can observe too."""

    def __init__(self):
        self._jobs, self._count = queue.Queue(), 0
        threading.Thread(target=self._work, daemon=True).start()

    def _work(self):
        while True:
            amount = self._jobs.get()
            self._count += amount

    def add(self) -> None:
        self._jobs.put(1)

    def count(self) -> int:
        return self._count


class TaskWorker:
    def __init__(self):
        self._count, self._tasks = 0, []

    async def _work(self):
        await asyncio.sleep(0)
        self._count += 1

    async def add(self) -> None:
        self._tasks.append(asyncio.create_task(self._work()))

    async def count(self) -> int:
        return self._count


class Ticker:
    def __init__(self):
        self._count = 0
        self._task = asyncio.create_task(self._tick())

    async def _tick(self):
        while True:
            await asyncio.sleep(60)

    async def next(self) -> int:
        self._count += 1
        return self._count


class OwnLoop:
    """Runs an event loop in a thread."""

    def __init__(self):
        self._loop, self._count = asyncio.new_event_loop(), 0
        threading.Thread(target=self._loop.run_forever, daemon=True).start()

    async def _next(self):
        await asyncio.sleep(1)
        self._count += 1
        return self._count

    def next(self) -> int:
        return asyncio.run_coroutine_threadsafe(self._next(), self._loop).result()


class Flusher:
    """Moves pending items in a timer. Without the lock, it drops one that arrives meanwhile."""

    def __init__(self, lock):
        self._lock, self._flush_lock = threading.Lock(), lock
        self._pending = self._stored = 0
        threading.Timer(5, self._flush).start()

    def _flush(self):
        with self._lock if self._flush_lock else threading.Lock():
            self._stored += self._pending
            self._pending = 0

    def add(self) -> int:
        with self._lock:
            self._pending += 1
            return self._stored + self._pending


@pytest.mark.slow
def test_race_with_a_timer_is_found():
    with pytest.raises(CheckFailed, match="thread 1 "):
        example([("add",), ("add",)])(linearizable(lambda: Flusher(False), schedules=1000))()


CORRECT = {
    "executor": lambda: Pooled(ThreadPoolExecutor(1)),
    "executor of a module": lambda: Pooled(SHARED_EXECUTOR),
    "thread": Worker,
    "tasks": TaskWorker,
    "periodic task": Ticker,
    "event loop": OwnLoop,
    "timer": lambda: Flusher(True),
}


@pytest.mark.slow
@pytest.mark.sampled(ci=12)
@pytest.mark.parametrize("name", CORRECT)
def test_own_work_raises_no_false_alarm(name):
    assert_passes(CORRECT[name], 6, clients=2, calls=2)


class Mixed:
    """Its lock shows that threads share it, but the coroutine does not take the lock."""

    def __init__(self):
        self._lock, self._count = threading.Lock(), 0

    def next(self) -> int:
        with self._lock:
            return self._increment()

    async def next_async(self) -> int:
        return self._increment()

    def _increment(self):
        count = self._count
        self._count = count + 1
        return count


@pytest.mark.slow
def test_race_between_a_thread_and_the_event_loop_is_found():
    assert "next_async() returned" in assert_fails(Mixed, clients=2, calls=1)


@pytest.mark.slow
def test_error_in_an_own_thread_fails_the_test():
    def create():
        threading.Thread(target=lambda: time.sleep(1 / 0)).start()
        return Worker()

    assert "a thread or task of the object ends with ZeroDivisionError" in assert_fails(create)


class Tally:
    def __init__(self, lock):
        self._lock, self._count = lock, 0

    def add(self) -> int:
        with self._lock:
            self._count += 1
            return self._count


class StartsBareThread(Tally):
    def add(self) -> int:
        done = threading.Event()
        _thread.start_new_thread(done.set, ())
        done.wait()
        return super().add()


def create_after_own_loop():
    asyncio.run(asyncio.sleep(1))
    lock = threading.Lock()
    assert isinstance(lock, _thread.LockType)
    return Tally(lock)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    "make",
    [
        lambda: Tally(multiprocessing.Lock()),
        lambda: Tally(multiprocessing.RLock()),
        lambda: StartsBareThread(threading.Lock()),
        create_after_own_loop,
    ],
)
def test_less_common_primitives_are_scheduled(make):
    assert "blocked" not in assert_passes(make, 1, clients=2, calls=1)


class Tickets:
    last = 0

    def take(self) -> int:
        ticket = self.last + 1
        self.last = ticket
        return ticket


def create_tickets_after_own_loop():
    asyncio.run(asyncio.sleep(1))
    return Tickets()


@pytest.mark.sampled(2)
@pytest.mark.parametrize("make", [Tickets, create_tickets_after_own_loop])
def test_test_may_be_called_from_a_running_task(make):
    async def cell():
        task = asyncio.current_task()
        report = assert_fails(make, first=[[("take",)], [("take",)]])
        await asyncio.sleep(0)
        assert asyncio.current_task() is task
        return report

    assert "take() returned 1" in asyncio.run(cell())
