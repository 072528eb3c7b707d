"""`watch` records `with` on locks, and takes the data type from the classes that it knows."""

from __future__ import annotations

import asyncio
import queue
import threading

import pytest

from dscheck import Recorder, Verdict, verify


@pytest.mark.parametrize(
    ("create", "depth"), [(threading.Lock, 1), (threading.RLock, 2), (lambda: threading.Semaphore(2), 2)]
)
def test_with_is_recorded(create, depth):
    def enter(lock, depth):
        with lock:
            if depth > 1:
                enter(lock, depth - 1)

    with Recorder() as recorder:
        lock = recorder.watch(create())
        enter(lock, depth)
        enter(lock, depth)
    assert len(recorder.history) == 4 * depth
    assert verify(recorder.history)


def test_async_with_is_recorded():
    async def use(slots):
        async with slots, slots:
            assert slots.locked()

    with Recorder() as recorder:
        asyncio.run(use(recorder.watch(asyncio.Semaphore(2))))
    assert verify(recorder.history)


@pytest.mark.parametrize(("extra", "verdict"), [(0, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_semaphore_has_its_size(extra, verdict):
    with Recorder() as recorder:
        target = threading.Semaphore(2)
        slots = recorder.watch(target)
        target._value += extra
        for _ in range(3):
            slots.acquire(blocking=False)
        slots.release(2)
        slots.acquire()
        slots.acquire(timeout=1)
    assert verify(recorder.history).verdict is verdict


@pytest.mark.parametrize("cls", [queue.Queue, queue.LifoQueue, queue.PriorityQueue])
def test_queue_has_its_order_and_contents(cls):
    target = cls()
    target.put(2)
    target.put(4)
    with Recorder() as recorder:
        items = recorder.watch(target)
        items.put(3)
        items.put(1)
        for _ in range(4):
            items.get()
    assert verify(recorder.history)


def test_set_has_its_contents():
    with Recorder() as recorder:
        items = recorder.watch({1})
        items.add(2)
        assert [item in items for item in (1, 2, 3)] == [True, True, False]
    assert verify(recorder.history)
