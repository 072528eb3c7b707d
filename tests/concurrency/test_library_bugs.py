"""Concurrency bugs that other projects have fixed: the release before the fix fails, the next one passes.

DSCHECK_LIBRARIES has a folder for each line of library_releases.txt. `.ci/full` installs them.
"""

from __future__ import annotations

import asyncio
import os
import sys
import threading
from importlib import import_module
from pathlib import Path

import pytest

from concurrency.checks import assert_fails, assert_passes

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore")]


class Guarded:
    """aiorwlock admitted a reader beside a writer, and lost the lock when a waiter was cancelled."""

    def __init__(self, library):
        self._lock, self._count = library.RWLock(), 0

    async def write(self) -> int:
        async with self._lock.writer_lock:
            count = self._count
            await asyncio.sleep(0)
            self._count = count + 1
            return count

    async def read(self) -> bool:
        async with self._lock.reader_lock:
            count = self._count
            await asyncio.sleep(0)
            return count == self._count


def create_squares(library):
    """async_lru mishandled an entry that was evicted while it was being computed."""

    @library.alru_cache(maxsize=1, ttl=60)
    async def square(number: int) -> int:
        await asyncio.sleep(1)
        return number * number

    return square


def create_sessions(library):
    """cachetools returned different values for one key."""

    class Sessions:
        def __init__(self):
            self._cache, self._lock = library.LRUCache(4), threading.RLock()

        @library.cachedmethod(lambda self: self._cache, lock=lambda self: self._lock)
        def session(self, name: str):
            return object()

    return Sessions()


def create_pool(library):
    """redis created more connections than the limit."""

    class Offline(library.Connection):
        def connect(self):
            pass

        def can_read(self, timeout=0):
            return False

    return library.ConnectionPool(connection_class=Offline, max_connections=1)


class EchoWriter:
    """A stream writer whose reader gets the last word of each request."""

    def __init__(self):
        self.reader = asyncio.StreamReader()

    def writelines(self, parts):
        key = b"".join(parts).split(b"\r\n")[-2]
        asyncio.get_running_loop().call_later(0.01, self.reader.feed_data, b"$1\r\n" + key + b"\r\n")

    def close(self):
        pass

    async def drain(self):
        pass

    wait_closed = drain


def create_client(library):
    """redis gave the reply to a cancelled request to the next one."""
    library = import_module(f"{library.__name__}.asyncio")

    class Echo(library.Connection):
        async def _connect(self):
            self._writer = EchoWriter()
            self._reader = self._writer.reader

    return library.Redis(connection_pool=library.ConnectionPool(connection_class=Echo))


class FunctionAdapter:
    def __init__(self, function):
        self._function = function

    async def get(self, key: int):
        return await self._function(key)


class PoolAdapter:
    def __init__(self, pool):
        self._pool = pool

    def take(self) -> None:
        self._pool.get_connection("GET")


BUGS = {
    "reader and writer": ("aiorwlock", "1.1.0", "1.2.0", Guarded, {}),
    "cancelled waiter": ("aiorwlock", "1.5.0", "1.5.1", Guarded, {"cancel": True}),
    "eviction": ("async_lru", "2.0.2", "2.0.3", create_squares, {"methods": ["__call__"]}),
    "eviction, adapter": (
        "async_lru",
        "2.0.2",
        "2.0.3",
        lambda one: FunctionAdapter(create_squares(one)),
        {},
    ),
    "two values": ("cachetools", "4.1.1", "4.2.0", create_sessions, {}),
    "pool": ("redis", "3.3.11", "3.4.0", create_pool, {"methods": ["get_connection"]}),
    "pool, adapter": ("redis", "3.3.11", "3.4.0", lambda one: PoolAdapter(create_pool(one)), {}),
    "reply": (
        "redis",
        "4.5.1",
        "4.5.5",
        lambda one: FunctionAdapter(create_client(one).get),
        {"cancel": True, "first": [[("get", 0), ("get", 1)]]},
    ),
}


@pytest.fixture
def load(monkeypatch):
    """Yield a function that imports one release, which is forgotten after the test."""
    folder = os.environ.get("DSCHECK_LIBRARIES") or pytest.skip("DSCHECK_LIBRARIES is not set")

    def import_release(name, version):
        path = Path(folder, f"{name}=={version}")
        assert path.is_dir()
        for module in [module for module in sys.modules if module.partition(".")[0] == name]:
            monkeypatch.delitem(sys.modules, module)
        monkeypatch.syspath_prepend(path)
        return import_module(name)

    yield import_release
    for name, module in list(sys.modules.items()):
        if str(getattr(module, "__file__", "")).startswith(folder):
            del sys.modules[name]


@pytest.mark.exhaustive
@pytest.mark.parametrize("bug", BUGS)
def test_faulty_release_fails(bug, load):
    name, faulty, _, create, options = BUGS[bug]
    library = load(name, faulty)
    report = assert_fails(lambda: create(library), **options)
    assert f" {name}" in report.partition("Interleaving")[2]
    assert len(report.splitlines()) <= 40


@pytest.mark.exhaustive
@pytest.mark.parametrize("bug", BUGS)
def test_fixed_release_passes(bug, load):
    name, _, fixed, create, options = BUGS[bug]
    library = load(name, fixed)
    assert_passes(lambda: create(library), 8, schedules=30, **options)
