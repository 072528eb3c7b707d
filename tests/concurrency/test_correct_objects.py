"""Correct objects raise no false alarm, however they are written, and a test undoes all its patches."""

from __future__ import annotations

import asyncio
import functools
import logging
import os
import queue
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import datetime
from importlib import import_module
from pathlib import Path
from types import MappingProxyType
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import settings

from concurrency.shared_objects import Cache, Connection
from dscheck import DscheckError
from dscheck.common.outcome import CheckFailed
from dscheck.testing import example, linearizable, serializable
from dscheck.testing.scheduling import scheduling_points, watchdog

FEW_EXAMPLES = settings(max_examples=8, derandomize=True, database=None)

LOCK, REENTRANT = threading.Lock(), threading.RLock()
SAME_LOCK, SAME_REENTRANT = LOCK, REENTRANT


def synchronized(function: Callable[..., Any]) -> Callable[..., Any]:
    lock = threading.Lock()

    @functools.wraps(function)
    def locked(*args: Any) -> Any:
        with lock:
            return function(*args)

    return locked


class Counters:
    """Uses locks created before the test: under two names, in a closure, and in `cached_property`."""

    lock = same_lock = threading.Lock()

    def __init__(self) -> None:
        self.numbers = dict.fromkeys("abcd", 0)

    def _next(self, name: str) -> int:
        self.numbers[name] += 1
        return self.numbers[name]

    def increment(self) -> int:
        with LOCK, REENTRANT, self.lock:
            return self._next("a")

    def increment_by_alias(self) -> int:
        with SAME_LOCK, SAME_REENTRANT, self.same_lock:
            return self._next("a")

    @property
    @synchronized
    def decorated(self) -> int:
        return self._next("b")

    @functools.cached_property
    def _size(self) -> int:
        return len(self.numbers)

    def size(self) -> int:
        return self._size


@dataclass
class Lease:
    connection: Connection
    number: int


class OpaqueResults:
    """Returns values that are equivalent across runs, although they do not compare equal."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._all = {name: Connection() for name in "abc"}
        self._count = 0

    def by_name(self) -> dict[str, Connection]:
        return dict(self._all)

    def in_a_set(self) -> set[Connection]:
        return set(self._all.values())

    def single(self) -> Connection:
        return self._all["b"]

    def lease(self) -> Lease:
        with self._lock:
            self._count += 1
            return Lease(self._all["c"], self._count)

    def mean(self) -> float:
        return float("nan")

    def callback(self) -> Callable[[], Connection]:
        return lambda: self.single()

    def method(self) -> Callable[[], Connection]:
        return self.single

    def array(self) -> np.ndarray[Any, Any]:
        return np.zeros(2)


class LongTimeout:
    """The lock is never held long enough for the timeout to expire."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._count = 0

    def next(self) -> int:
        if not self._lock.acquire(timeout=60):
            raise TimeoutError
        self._count += 1
        count = self._count
        time.sleep(1)
        self._lock.release()
        return count


class Exits:
    def leave(self) -> None:
        raise SystemExit(3)


class QueueWithTimeout:
    """`take` must not time out while an item is available."""

    def __init__(self) -> None:
        self._items: asyncio.Queue[int] = asyncio.Queue()

    async def put(self, item: int) -> None:
        await self._items.put(item)

    async def take(self) -> int | None:
        try:
            return await asyncio.wait_for(self._items.get(), 1)
        except TimeoutError:
            return None


class BackgroundTask:
    """Has a background task that never ends."""

    def __init__(self) -> None:
        self._requests: asyncio.Queue[asyncio.Future[int]] = asyncio.Queue()
        self._task = asyncio.get_running_loop().create_task(self._serve())

    async def _serve(self) -> None:
        number = 0
        while True:
            reply = await self._requests.get()
            reply.set_result(number := number + 1)

    async def number(self) -> int:
        reply = asyncio.get_running_loop().create_future()
        await self._requests.put(reply)
        return await reply


@pytest.mark.exhaustive
@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    "cls", [Counters, OpaqueResults, LongTimeout, Exits, QueueWithTimeout, BackgroundTask]
)
def test_correct_objects_raise_no_false_alarm(cls: type[Any]) -> None:
    linearizable(lambda: cls(), settings=FEW_EXAMPLES, allow_vacuous=cls is Exits)()  # all its calls raise


@pytest.mark.exhaustive
def test_opaque_objects_in_a_set_are_matched_with_later_results() -> None:
    @example([("in_a_set",), ("single",)], [("by_name",)])
    @linearizable(settings=FEW_EXAMPLES)
    def test() -> OpaqueResults:
        return OpaqueResults()

    test()


class Dispenser:
    """Serializability may reorder the transactions of one client."""

    def __init__(self) -> None:
        self._items: deque[int] = deque([1, 2, 3])

    def take(self) -> int:
        return self._items.popleft()


@pytest.mark.exhaustive
def test_calls_of_one_client_are_tried_in_any_order() -> None:
    serializable(Dispenser, settings=FEW_EXAMPLES)()


class Locked:
    """A cancelled call may take effect after later calls."""

    def __init__(self) -> None:
        self._lock = asyncio.Lock()
        self._count = 0

    async def next(self) -> int:
        async with self._lock:
            await asyncio.sleep(1)
            self._count += 1
            return self._count


@pytest.mark.exhaustive
def test_a_cancelled_call_may_take_effect_after_others() -> None:
    linearizable(Locked, cancel=True, settings=FEW_EXAMPLES)()


class StartsThread:
    def __init__(self) -> None:
        self._threads = ThreadPoolExecutor(1)

    def work(self) -> int:
        return self._threads.submit(int).result()


HIDDEN = MappingProxyType({0: threading.Lock()})
"""A lock behind a read-only view, where it is not patched."""


class Stuck:
    def work(self) -> int:
        with HIDDEN[0]:
            return len(HIDDEN)


def test_stuck_client_is_reported_and_releases_its_locks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.testing.scheduling.watchdog.STUCK_TIMEOUT_SECONDS", 0.2)
    with (
        patch.object(watchdog, "RunTooLong", wraps=watchdog.RunTooLong) as stuck,
        pytest.raises(DscheckError, match="or a lock created before the test") as raised,
    ):
        linearizable(Stuck, settings=FEW_EXAMPLES)()
    assert "Abandoned" not in "".join(traceback.format_exception(raised.value))
    assert stuck.call_count == 1, "a program that is stuck is not shrunk"
    assert HIDDEN[0].acquire()
    HIDDEN[0].release()


INSTALLED = """
from threading import Lock

LOCK = Lock()

class Counter:
    number = 0

    def add(self) -> int:
        with LOCK:
            self.number += 1
            return self.number

class Unlocked(Counter):
    def add(self) -> int:
        self.number += 1  # \u2028 ends no line
        return self.number
"""


@pytest.mark.exhaustive
def test_an_installed_package_is_tested_like_any_other(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "installed_package.py").write_text(INSTALLED, "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(
        scheduling_points, "_LIBRARY_PREFIXES", (*scheduling_points._LIBRARY_PREFIXES, str(tmp_path))
    )
    monkeypatch.setattr("dscheck.testing.scheduling.watchdog.STUCK_TIMEOUT_SECONDS", 0.2)
    package = import_module("installed_package")
    linearizable(package.Counter, settings=FEW_EXAMPLES)()
    with pytest.raises(CheckFailed, match="ends no line"):
        linearizable(package.Unlocked, settings=FEW_EXAMPLES)()
    linearizable(queue.Queue, methods=["put_nowait", "qsize"], settings=FEW_EXAMPLES)()
    linearizable(Counters, settings=FEW_EXAMPLES)()


class Interrupted(Cache):
    def get(self, key: str) -> int | None:
        raise KeyboardInterrupt


class Imports:
    def load(self) -> str:
        import loaded_late  # type: ignore[import-not-found]

        return str(loaded_late.__name__)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("cls", [Cache, Interrupted, StartsThread, Imports])
def test_patches_are_undone(cls: type[Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "loaded_late.py").write_text(
        "from threading import Lock\nfrom time import sleep, time\n", "utf-8"
    )
    monkeypatch.syspath_prepend(tmp_path)
    names = [
        (threading, "Lock"),
        (threading, "RLock"),
        (time, "sleep"),
        (time, "time"),
        (threading.Thread, "start"),
        (threading.Thread, "join"),
        (os, "urandom"),
        (datetime, "now"),
        (logging.lastResort, "level"),
    ]
    before = [getattr(owner, name) for owner, name in names]
    try:
        linearizable(lambda: cls(), settings=FEW_EXAMPLES)()
    except AssertionError, DscheckError, KeyboardInterrupt:
        assert cls is not Imports
    assert [getattr(owner, name) for owner, name in names] == before
    assert type(REENTRANT) is type(threading.RLock())
    if late := sys.modules.pop("loaded_late", None):
        assert (late.Lock, late.sleep, late.time) == (threading.Lock, time.sleep, time.time)
