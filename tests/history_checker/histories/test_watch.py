"""`Recorder.watch` separates keys, values and options, recognises queues, and waits for awaitables."""

from __future__ import annotations

import asyncio
import queue
from concurrent.futures import Future

import pytest

from dscheck import Recorder, Specification, Verdict, verify
from dscheck.histories.writing import write
from dscheck.specifications.queue import PriorityQueue
from dscheck.specifications.specification import REFUSED


def list_calls(recorder):
    history = recorder.history
    operations = map(history.operation, range(len(history)))
    return [(one.function, one.key, one.argument, one.result) for one in operations]


class Store:
    def __init__(self):
        self._values = {}

    def set(self, name, value=None, ex=None, *, nx=False):
        if not nx or name not in self._values:
            self._values[name] = value

    def get(self, name, default=None):
        return self._values.get(name, default)

    def transfer(self, source, target, amount=1, timeout=None):
        pass


def test_options_are_not_values():
    recorder = Recorder()
    store = recorder.watch(Store())
    store.set("x", 1, 60)
    store.set(ex=5, value=2, name="y")
    store.get("x", default=9)
    store.transfer(target="b", source="a", amount=3, timeout=5)
    assert list_calls(recorder) == [
        *(("set", "x", 1, None), ("set", "y", 2, None), ("get", "x", None, 1)),
        ("transfer", None, ("a", "b", 3), None),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("parameter", ["text=''", "name", "name, timeout=1", "timeout=1, text=''"])
def test_the_only_value_of_a_write_is_kept_whatever_its_name(parameter):
    recorder, namespace = Recorder(), {}
    exec(f"def write({parameter}): pass", namespace)
    recorder.wrap(namespace["write"])(**{"text" if "text" in parameter else "name": "hi"})
    assert list_calls(recorder) == [("write", None, "hi", None)]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("function", "error", "no_effect", "outcome"),
    [
        ("get", KeyError, (), "ok"),
        ("get", LookupError, LookupError, "fail"),
        ("get", LookupError, (), "info"),
        ("get", IndexError, (), "info"),
        ("pop", IndexError, (), "ok"),
    ],
)
def test_only_some_errors_mean_that_a_read_found_nothing(function, error, no_effect, outcome):
    def read():
        raise error

    read.__name__, recorder = function, Recorder(no_effect=no_effect)
    with pytest.raises(error):
        recorder.wrap(read)()
    assert recorder.history.operation(0).outcome == outcome


def test_defaults_and_conditions_raise_no_false_alarm():
    recorder = Recorder()
    store = recorder.watch(Store())
    assert store.get("x", 0) == 0
    store.set("x", 0)
    store.set("x", 1, nx=True)
    assert store.get("x", 0) == store.get("x") == 0
    assert verify(recorder.history, model="kv")


def test_default_of_a_mapping_differs_from_an_equal_value():
    recorder = Recorder()
    values = recorder.watch({})
    assert values.get("x", 0) == 0
    values["x"] = 0
    assert values.get("x", 0) == 0
    assert [call[3] for call in list_calls(recorder)] == [None, None, 0]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("cls", "datatype"),
    [(queue.Queue, "queue"), (queue.LifoQueue, "stack"), (queue.PriorityQueue, "priority-queue")],
)
def test_queues_are_recognised(cls, datatype):
    recorder = Recorder()
    items = recorder.watch(cls(2))
    items.put(2, timeout=5)
    items.put_nowait(1)
    with pytest.raises(queue.Full):
        items.put(3, False)
    assert items.qsize() == len({items.get(timeout=5), items.get_nowait()})
    with pytest.raises(queue.Empty):
        items.get(False)
    model = PriorityQueue(largest_first=False) if cls is queue.PriorityQueue else None
    result = verify(recorder.history, model=model)
    assert (result.verdict, result.datatype) == (Verdict.HOLDS, datatype)


class Later:
    def __init__(self, coroutine):
        self._coroutine = coroutine

    def __await__(self):
        return self._coroutine.__await__()


@pytest.mark.slow
@pytest.mark.parametrize("wrap", [lambda coroutine: coroutine, asyncio.ensure_future, Later])
def test_awaitable_from_a_plain_function_completes_when_awaited(wrap):
    class Forgetful:
        def set(self, key, value):
            return wrap(asyncio.sleep(0))

        def get(self, key):
            return wrap(asyncio.sleep(0, 99))

    async def use(store):
        await store.set("x", 1)
        assert await store.get("x") == 99

    recorder = Recorder()
    asyncio.run(use(recorder.watch(Forgetful())))
    assert verify(recorder.history, model="kv").verdict is Verdict.VIOLATED


def test_future_completes_with_its_result():
    recorder, future = Recorder(), Future()

    def read():
        return future

    assert recorder.wrap(read)() is future
    future.set_result(4)
    assert list_calls(recorder) == [("read", None, None, 4)]


def test_size_of_a_queue_is_checked_only_by_a_specification_that_has_it():
    class Miscounts(queue.Queue):
        def qsize(self):
            return 7

    class Sized(Specification):
        name, functions = "sized", ("put", "get", "qsize")

        def initial(self):
            return 0

        def step(self, state, call):
            if call.function == "qsize":
                return state if call.returned(state) else REFUSED
            return state + (1 if call.function == "put" else -1)

    recorder = Recorder()
    items = recorder.watch(Miscounts())
    items.empty(), items.put(1), items.qsize(), items.put(2), items.get()
    assert verify(recorder.history, model=Sized()).verdict is Verdict.VIOLATED
    result = verify(recorder.history)
    assert result.verdict is Verdict.HOLDS
    assert "2 calls of empty, qsize (not in the data type)" in str(result)
    items.queue.append(items.queue[0]), items.get(), items.full(), items.get()
    assert verify(recorder.history).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_own_specification_of_a_queue_may_use_the_names_of_its_methods(tmp_path):
    class Mailbox(Specification):
        name, functions = "mailbox", ("put", "get")

        def initial(self):
            return ()

        def step(self, state, call):
            if call.function == "put":
                return (*state, call.argument)
            return state[1:] if state and call.returned(state[0]) else REFUSED

    recorder = Recorder()
    mailbox = recorder.watch(queue.Queue())
    mailbox.put(1)
    mailbox.get()
    assert verify(recorder.history, model=Mailbox()).verdict is Verdict.HOLDS
    write(recorder.history, file := tmp_path / "run.jsonl")
    assert verify(file, model=Mailbox(), disk=tmp_path).verdict is Verdict.HOLDS
