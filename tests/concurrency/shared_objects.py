"""Concurrent objects with common bugs, each with a fixed version."""

from __future__ import annotations

import asyncio
from collections import OrderedDict, deque
from collections.abc import Callable
from threading import Condition, Lock
from typing import Any


class Cache:
    """Check-then-act race: two clients can both find a key absent and add it."""

    def __init__(self) -> None:
        self.items: dict[str, int] = {}

    def get(self, key: str) -> int | None:
        return self.items.get(key)

    def add(self, key: str, value: int) -> bool:
        if key in self.items:
            return False
        self.items[key] = value
        return True


class LockedCache(Cache):
    def __init__(self) -> None:
        super().__init__()
        self._lock = Lock()

    def add(self, key: str, value: int) -> bool:
        with self._lock:
            return super().add(key, value)


class BoundedQueue:
    """Lost wake-up: `notify` may wake a thread that cannot proceed, while one that could sleeps forever."""

    _notify: Callable[[Condition], None] = Condition.notify

    def __init__(self) -> None:
        self._items: deque[int] = deque()
        self._changed = Condition()

    def put(self, item: int) -> None:
        with self._changed:
            while len(self._items) == 1:
                self._changed.wait()
            self._items.append(item)
            type(self)._notify(self._changed)

    def take(self) -> int:
        with self._changed:
            while not self._items:
                self._changed.wait()
            item = self._items.popleft()
            type(self)._notify(self._changed)
            return item


class NotifyAllQueue(BoundedQueue):
    _notify = Condition.notify_all


class Connection:
    """An object that is compared by identity."""


class Pool:
    """Two clients can acquire the same connection."""

    def __init__(self) -> None:
        self._free = [Connection(), Connection()]

    def acquire(self) -> Connection | None:
        if not self._free:
            return None
        connection = self._free[0]
        self._free = self._free[1:]
        return connection

    def release(self, connection: Connection) -> None:
        self._free = [*self._free, connection]


class LockedPool(Pool):
    def __init__(self) -> None:
        super().__init__()
        self._lock = Lock()

    def acquire(self) -> Connection | None:
        with self._lock:
            return super().acquire()

    def release(self, connection: Connection) -> None:
        with self._lock:
            super().release(connection)


class LruCache:
    """Another client can evict a key between the membership test and `move_to_end`."""

    def __init__(self) -> None:
        self._items: OrderedDict[int, str] = OrderedDict()

    def get(self, key: int) -> str | None:
        if key not in self._items:
            return None
        self._items.move_to_end(key)
        return self._items[key]

    def put(self, key: int, value: str) -> None:
        self._items[key] = value
        if len(self._items) > 1:
            self._items.popitem(last=False)


class LockedLruCache(LruCache):
    def __init__(self) -> None:
        super().__init__()
        self._lock = Lock()

    def get(self, key: int) -> str | None:
        with self._lock:
            return super().get(key)

    def put(self, key: int, value: str) -> None:
        with self._lock:
            super().put(key, value)


class Tickets:
    """A flag used as a lock, with an `await` between testing and setting it."""

    def __init__(self) -> None:
        self._last = 0
        self._is_busy = False

    async def draw(self) -> int:
        while self._is_busy:
            await asyncio.sleep(0.01)
        await asyncio.sleep(0)  # simulates a permission check in a database
        self._is_busy = True
        last = self._last
        await asyncio.sleep(0)  # simulates a database write
        self._last = last + 1
        self._is_busy = False
        return last + 1


class LockedTickets:
    def __init__(self) -> None:
        self._last = 0
        self._lock = asyncio.Lock()

    async def draw(self) -> int:
        async with self._lock:
            last = self._last
            await asyncio.sleep(0)
            self._last = last + 1
            return last + 1


class Desk:
    """A client that is cancelled while working never releases the semaphore."""

    def __init__(self) -> None:
        self._free = asyncio.Semaphore(1)

    async def work(self) -> str:
        await self._free.acquire()
        await asyncio.sleep(1)
        self._free.release()
        return "done"


class CancelSafeDesk(Desk):
    async def work(self) -> str:
        async with self._free:
            await asyncio.sleep(1)
            return "done"


BUGGY_AND_FIXED: list[tuple[type[Any], type[Any]]] = [
    (Cache, LockedCache),
    (BoundedQueue, NotifyAllQueue),
    (Pool, LockedPool),
    (LruCache, LockedLruCache),
    (Tickets, LockedTickets),
    (Desk, CancelSafeDesk),
]
