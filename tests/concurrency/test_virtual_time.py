"""One virtual clock serves all code, polling ends, and the event loop keeps asyncio's guarantees."""

from __future__ import annotations

import asyncio
import threading
import time
from dataclasses import dataclass, field
from datetime import UTC, date, datetime

import pytest

from concurrency.checks import assert_fails, assert_passes

pytestmark = pytest.mark.slow


@dataclass
class Clocks:
    seen: set
    created: datetime = field(default_factory=datetime.now)
    timer = time.monotonic

    def _read(self, *, clock=time.time):
        return datetime.now(UTC).timestamp(), clock(), self.timer(), time.perf_counter_ns() / 1e9

    def __post_init__(self):
        self._start, self._day = self._read(), date.today()

    def _note(self):
        self.seen |= {round(now - start) for now, start in zip(self._read(), self._start, strict=True)}
        return type(self.created) is datetime and self.created.timestamp() == self._start[0] < time.time()


class ThreadClocks(Clocks):
    def wait(self) -> bool:
        time.sleep(7 * 86400)
        return self._note() and date.today() > self._day


class TaskClocks(Clocks):
    async def wait(self) -> bool:
        await asyncio.sleep(7 * 86400)
        assert asyncio.get_running_loop().time() == time.monotonic()
        return self._note() and date.today() > self._day


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("cls", [ThreadClocks, TaskClocks])
def test_all_clocks_agree(cls):
    seen, results = set(), set()

    class Observed(cls):
        def _note(self):
            results.add(super()._note())

    assert_passes(lambda: Observed(seen), 1, schedules=2, allow_vacuous=True)
    assert results == {True}
    assert seen
    assert {seconds % 100 for seconds in seen} == {0}  # the sleeps, and the pauses between calls


class Bucket:
    """Refills under the lock, but takes outside of it."""

    def __init__(self):
        self._lock, self._tokens, self._last = threading.Lock(), 1.0, time.monotonic()

    def allow(self) -> bool:
        with self._lock:
            now = time.monotonic()
            self._tokens, self._last = min(1.0, self._tokens + (now - self._last) * 0.1), now
        if self._tokens < 1:
            return False
        self._tokens -= 1
        return True


def test_racy_token_bucket_fails():
    assert "allow() returned False" in assert_fails(Bucket)


class PollingLock:
    def __init__(self):
        self._lock = threading.Lock()

    def acquire(self) -> None:
        while not self._lock.acquire(blocking=False):
            time.sleep(0.05)

    def locked(self) -> bool:
        return self._lock.locked()


class PatientPoller:
    """The holder is slow, and the deadline is sufficient unless the poller oversleeps."""

    def __init__(self):
        self._lock = threading.Lock()

    def work(self) -> bool:
        deadline = time.monotonic() + 100
        while not self._lock.acquire(blocking=False):
            time.sleep(0.2)
            if time.monotonic() > deadline:
                return False
        time.sleep(10)
        self._lock.release()
        return True


class Spinner:
    def __init__(self):
        self._is_busy = False

    async def work(self) -> str:
        while self._is_busy:
            await asyncio.sleep(0)
        self._is_busy = True
        await asyncio.sleep(1)
        self._is_busy = False
        return "done"


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("cls", [PollingLock, PatientPoller, Spinner])
def test_polling_ends_without_a_false_alarm(cls):
    assert_passes(cls, 2, schedules=3, clients=2, calls=1)


@pytest.mark.exhaustive
def test_race_after_many_sleeps_is_found():
    class Late(Bucket):
        def allow(self) -> bool:
            for _ in range(60):
                time.sleep(0)
            return super().allow()

    assert_fails(Late, clients=2, calls=1)


class Journal:
    """Relies on the order of callbacks."""

    def __init__(self):
        self._lines = []

    async def write(self) -> int:
        loop, size = asyncio.get_running_loop(), []
        done = loop.create_future()
        loop.call_soon(self._lines.append, 0)
        loop.call_soon(lambda: size.append(len(self._lines)))
        loop.call_soon(done.set_result, None)
        await done
        return size[0]


class Poller:
    async def poll(self) -> str:
        try:
            async with asyncio.timeout(1):
                await asyncio.sleep(2)
        except TimeoutError:
            return "nothing yet"


class Rewrapper:
    async def wait(self) -> int:
        try:
            return await asyncio.sleep(1, 0)
        except asyncio.CancelledError:
            raise asyncio.CancelledError("another message") from None


@pytest.mark.exhaustive
@pytest.mark.parametrize(("cls", "cancel"), [(Journal, False), (Poller, True), (Rewrapper, True)])
def test_guarantees_of_asyncio_are_kept(cls, cancel):
    assert_passes(cls, cancel=cancel)


class SingleFlight:
    """Cancelling one caller cancels the shared task, and so the other callers."""

    def __init__(self):
        self._task = None

    async def get(self) -> int:
        self._task = self._task or asyncio.ensure_future(asyncio.sleep(1, 7))
        return await self._task


@pytest.mark.exhaustive
def test_cancellation_of_another_client_is_a_violation():
    assert "get() raised CancelledError" in assert_fails(SingleFlight, cancel=True)


class Alarm:
    async def wait(self) -> bool:
        future = asyncio.get_running_loop().create_future()

        def ring():
            future.set_result(True)

        def on_timeout():
            future.cancel()

        future.get_loop().call_later(1, ring)
        timeout = future.get_loop().call_later(2, on_timeout)
        try:
            return await asyncio.wait_for(future, 3)
        finally:
            timeout.cancel()


def test_account_states_the_guesses_about_timers():
    account = assert_passes(Alarm, 1, clients=2, calls=1, schedules=3)
    assert "<locals>.on_timeout is a timeout (it is named like one)" in account
    assert "<locals>.ring expires only when no task can run" in account
    assert account.count("the timer that calls") == 2
