"""`watch` records `with` on locks, and takes the data type from the classes that it knows."""

from __future__ import annotations

import asyncio
import queue
import threading
from collections import Counter, OrderedDict, defaultdict, deque

import pytest

from dscheck import Recorder, Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.specifications.specification import REFUSED, Specification


@pytest.mark.sampled(2)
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


@pytest.mark.sampled(2)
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


@pytest.mark.sampled(2)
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


@pytest.mark.sampled(10)
@pytest.mark.parametrize("cls", [dict, OrderedDict, Counter])
@pytest.mark.parametrize(("actual", "verdict"), [(1, Verdict.HOLDS), (5, Verdict.VIOLATED)])
def test_mapping_has_its_entries(cls, actual, verdict):
    target = cls(a=1, b=2)
    with Recorder() as recorder:
        first, second = recorder.watch(target), recorder.watch(target)
        target["a"] = actual
        first["b"] += second["a"]
        assert first["b"]
    assert verify(recorder.history).verdict is verdict


@pytest.mark.sampled(14)
@pytest.mark.parametrize("create", [Counter, lambda: defaultdict(int)])
@pytest.mark.parametrize("model", [None, "kv:initial=0"])
@pytest.mark.parametrize("is_lost", [False, True])
def test_missing_key_has_the_default(create, model, is_lost):
    with Recorder() as recorder:
        counts = recorder.watch(target := create())
        counts["a"] += 1
        if is_lost:
            target.clear()
        counts["a"] += counts["b"] + 1
    assert verify(recorder.history, model=model).verdict is (Verdict.VIOLATED if is_lost else Verdict.HOLDS)


def test_own_specification_gets_no_writes_of_the_entries():
    class Constant(Specification):
        functions = ("get",)

        def initial(self):
            return 1

        def step(self, state, call):
            return state if call.returned(state) else REFUSED

    with Recorder() as recorder:
        assert recorder.watch({"a": 1})["a"] == 1
    assert verify(recorder.history, model=Constant(), allow_vacuous=True)


@pytest.mark.sampled(6)
@pytest.mark.parametrize("cls", [list, deque])
@pytest.mark.parametrize("is_reversed", [False, True])
def test_sequence_is_a_deque(cls, is_reversed):
    with Recorder() as recorder:
        items = recorder.watch(target := cls([1, 2]))
        items.append(3)
        if is_reversed:
            target.reverse()
        items.pop(0) if cls is list else items.popleft()
        items.pop()
    assert verify(recorder.history).verdict is (Verdict.VIOLATED if is_reversed else Verdict.HOLDS)


def test_functions_of_a_deque_can_still_be_renamed():
    with Recorder() as recorder:
        items = recorder.watch(deque())
        items.append(1)
        items.popleft()
    assert verify(recorder.history, functions="append=enqueue,popleft=dequeue").datatype == "queue"


def test_items_of_an_indexed_list_are_unknown():
    with Recorder() as recorder:
        items = recorder.watch([1, 2])
        items[0] = items[-1]
    assert verify(recorder.history).verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(
    ("target", "method", "arguments"),
    [({0: 1}, "setdefault", (0, 2)), ([1, 2, 3], "pop", (1,)), ([], "reverse", ())],
)
def test_unchecked_method_is_named(target, method, arguments):
    with Recorder() as recorder:
        getattr(recorder.watch(target), method)(*arguments)
    with pytest.raises(DscheckError, match=f"has calls of {method}.*your own Specification"):
        verify(recorder.history)


@pytest.mark.parametrize(("miscount", "verdict"), [(0, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_a_call_without_a_key_may_count_the_calls_on_all_keys(miscount, verdict):
    class Registry(list):
        def put(self, name, number):
            self.append((name, number))

        def size(self):
            return len(self) + miscount

    class Names(Specification):
        name, functions = "names", ("put", "size")

        def initial(self):
            return 0

        def step(self, state, call):
            if call.function == "size":
                return state if call.returned(state) else REFUSED
            return state + 1

    recorder = Recorder()
    names = recorder.watch(Registry())
    names.put("a", 1), names.put("b", 2), names.size()
    assert verify(recorder.history, model=Names()).verdict is verdict
