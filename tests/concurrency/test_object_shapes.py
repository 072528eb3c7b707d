"""Objects are tested however they are wrapped, installed or called, and what is left out is named."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import functools
import logging
import sys
import threading
import uuid
from collections import UserDict
from collections.abc import AsyncIterator
from dataclasses import dataclass
from importlib import import_module
from itertools import chain, count, repeat
from random import Random

import pytest

from concurrency.checks import assert_fails, assert_passes
from concurrency.shared_objects import Cache, Desk, LockedCache
from dscheck import DscheckError
from dscheck.common.outcome import CheckFailed
from dscheck.testing import Keywords, example, linearizable
from dscheck.testing.concurrency import trials
from dscheck.testing.scheduling import budget, scheduling_points

TALLY = """
import contextlib, threading

LOCK = threading.Lock()

class Racy:
    guard = contextlib.nullcontext

    def __init__(self):
        self._count = 0

    def next(self):
        with self.guard():
            count = self._count
            self._count = count + 1
            return count

class Locked(Racy):
    def guard(self):
        return LOCK
"""


def in_subclass(base):
    return type("Subclass", (base,), {})


def in_adapter(base):
    class Adapter:
        def __init__(self):
            self._parts = {"inner": [base()]}

        def next(self):
            return self._parts["inner"][0].next()

    return Adapter


def in_closure(base):
    class Closure:
        def __init__(self):
            inner = base()
            self._call = lambda: inner.next()

        def next(self):
            return self._call()

    return Closure


def in_descriptor(base):
    class Decorator:
        def __init__(self, function):
            self._function = function

        def __get__(self, instance, owner):
            return self._function if instance is None else functools.partial(self._function, instance)

    return type("Decorated", (base,), {"next": Decorator(lambda self: base.next(self))})


def in_executor(base):
    class Threaded:
        def __init__(self):
            self._inner = base()

        def next(self):
            results = []
            thread = threading.Thread(target=lambda: results.append(self._inner.next()))
            thread.start()
            thread.join()
            return results[0]

    return Threaded


def as_callable(inner):
    return type("Callable", (), {"__call__": lambda self: inner.next()})()


def as_function(inner):
    return lambda: inner.next()


def as_context_manager(inner):
    return type("Manager", (), {"__enter__": lambda self: inner.next(), "__exit__": lambda *_: None})()


def as_context_method(inner):
    class Holder:
        @contextlib.contextmanager
        def hold(self):
            yield inner.next()

    return Holder()


def as_keyword_method(inner):
    class Keyworded:
        def take(self, *, amount: int):
            return inner.next()

    return Keyworded()


def as_mixed(inner):
    class Mixed:
        def take(self):
            return inner.next()

        async def aclose(self):
            await asyncio.sleep(0)

    return Mixed()


def as_async_context(inner):
    class Holder:
        @contextlib.asynccontextmanager
        async def hold(self):
            yield await asyncio.to_thread(inner.next)

    return Holder()


def as_hidden_coroutine(inner):
    return type("Hidden", (), {"take": lambda self: asyncio.to_thread(inner.next)})()


WRAPPERS = [in_subclass, in_adapter, in_closure, in_descriptor, in_executor]
FACES = [
    *(as_callable, as_function, as_context_manager, as_context_method, as_keyword_method),
    *(as_mixed, as_async_context, as_hidden_coroutine, lambda inner: inner),
]


@pytest.fixture
def tally(tmp_path, monkeypatch):
    """A module in a folder that counts as one of installed packages."""
    (tmp_path / "tally.py").write_text(TALLY, "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    prefixes = (*scheduling_points._LIBRARY_PREFIXES, str(tmp_path))
    monkeypatch.setattr(scheduling_points, "_LIBRARY_PREFIXES", prefixes)
    yield import_module("tally")
    del sys.modules["tally"]


def disguise(cls, seed):
    random = Random(seed)
    for wrap in random.choices(WRAPPERS, k=random.randint(0, 3)):
        cls = wrap(cls)
    return lambda: FACES[seed % len(FACES)](cls())


@pytest.mark.slow
@pytest.mark.sampled(ci=46)
@pytest.mark.parametrize("seed", range(27))
def test_disguised_race_is_found(tally, seed):
    assert "tally.py:" in assert_fails(disguise(tally.Racy, seed))


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("seed", range(18))
def test_disguised_correct_object_passes(tally, seed):
    assert_passes(disguise(tally.Locked, seed), 1, schedules=5)


class Defaults:
    def __init__(self):
        self._values = UserDict()

    def get(self):
        return self._values.setdefault("key", object())


@pytest.mark.slow
def test_standard_class_of_an_attribute_is_traced():
    assert "collections/__init__.py:" in assert_fails(Defaults)


class Copier:
    """`copy.copy` reads a list item by item if it is of a subclass."""

    def __init__(self, cls):
        self._pair = cls([0, 0])

    def write(self):
        self._pair[:] = [1, 1]

    def read(self):
        return copy.copy(self._pair)


@pytest.mark.slow
def test_trace_adds_a_module_of_the_standard_library():
    pair = type("Pair", (list,), {})
    assert "copy.py:" in assert_fails(lambda: Copier(pair), trace=["copy"])


@pytest.mark.slow
@pytest.mark.parametrize("error", [TypeError("typo"), pytest.skip.Exception("missing"), SystemExit(2)])
def test_exception_in_the_test_comes_out_as_itself(error):
    def create():
        raise error

    with pytest.raises(type(error)) as raised:
        assert_passes(create)
    assert raised.value is error


@pytest.mark.slow
def test_shared_state_is_refused():
    shared = Cache()
    with pytest.raises(DscheckError, match="returned the same Cache twice"):
        assert_passes(lambda: shared)
    with pytest.raises(DscheckError, match=r"not deterministic.*a fixture is shared"):
        assert_passes(lambda: lambda: shared.add("a", 1))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "error", "text"),
    [
        ({"exclude": ["put"]}, DscheckError, "Cache has no put; it has get, add"),
        ({"exclude": ["get", "add"]}, DscheckError, "leaves no method"),
        ({"exclude": "get"}, TypeError, r"write exclude=\['get'\]"),
        ({"trace": ["no_such_module"]}, DscheckError, "'no_such_module', which cannot be imported"),
        ({"seconds": 0}, TypeError, "positive number"),
    ],
)
def test_invalid_option_is_rejected(options, error, text):
    with pytest.raises(error, match=text):
        assert_passes(Cache, **options)


@dataclass
class Item:
    name: str


class Shop(LockedCache):
    def __init__(self):
        super().__init__()
        self._name = uuid.uuid4().hex

    def __repr__(self):
        return self._name.upper()

    @property
    def name(self):
        return self._name

    def order(self, item: Item) -> str:
        logging.getLogger("shop").warning("order from %r", self)
        return item.name + uuid.uuid4().hex

    def stream(self, items: AsyncIterator[int]):
        return items

    def total(self, prices):
        return sum(prices)

    def clear(self):
        raise AssertionError


@pytest.mark.slow
def test_account_names_what_was_left_out(caplog):
    with pytest.raises(DscheckError) as caught:
        assert_passes(Shop, exclude=["clear"], schedules=5)
    assert str(caught.value).endswith('accept=["always-raised:total", "never-called:stream"]')
    accept = ["always-raised:total", "never-called:stream"]
    account = assert_passes(Shop, exclude=["clear"], schedules=5, accept=accept)
    for text in [
        "method total (it always raised TypeError: 'int' object is not iterable)",
        "method stream (its arguments cannot be generated",
        "any value of name() is right if the same calls share it",
        "method clear (excluded)",
        "overlapping pairs",
    ]:
        assert text in account
    assert "order" not in account
    assert not caplog.records


@pytest.mark.exhaustive
def test_budget_ends_the_search():
    account = assert_passes(LockedCache, 10**6, seconds=0.2)
    assert "the search ended at its budget of 0.2 s" in account
    assert account == assert_passes(LockedCache, 10**6, seconds=0.2)


class LongCalls:
    def __init__(self):
        self._lock = threading.Lock()
        self._total = 0

    def add(self):
        with self._lock:
            for _ in range(100):
                self._total += 1
            return self._total


@pytest.mark.slow
def test_long_calls_get_enough_schedules_for_a_verdict():
    assert "no violation found" in assert_passes(LongCalls, 50, schedules=100, seconds=0.3)


@pytest.mark.slow
def test_account_says_if_a_clock_ended_the_search(monkeypatch):
    monkeypatch.setattr(budget, "process_time", count(step=0.1).__next__)
    assert "a clock ended the slow search" in assert_passes(LockedCache, 10**6, seconds=30)
    with pytest.raises(DscheckError, match=r"leaves nothing out: .*a clock ended the slow search"):
        assert_passes(LockedCache, 10**6, seconds=30, strict=True)


@pytest.mark.slow
def test_a_default_budget_is_counted_on_a_slow_machine(monkeypatch):
    def summarize(cpu_seconds):
        monkeypatch.setattr(budget, "process_time", chain([0], repeat(cpu_seconds)).__next__)
        test = linearizable(lambda: LockedCache())
        test()
        return vars(test)["dscheck_summary"]

    monkeypatch.setattr(trials, "_DEFAULT_SECONDS", 0.3)
    assert summarize(55) == summarize(0)


@pytest.mark.slow
def test_keywords_in_an_example():
    class Bucket(Cache):
        def take(self, *, key: str):
            return self.add(key, 1)

    calls = [("take", Keywords(key="z"))]
    with pytest.raises(CheckFailed, match=r"take\(key='z'\) returned True") as raised:
        example(calls, calls)(linearizable(Bucket))()
    assert "@example([('take', Keywords(key='z'))]" in str(raised.value)


class Turnstile:
    """Admits two tasks if both arrive while it is free."""

    def __init__(self):
        self._free = asyncio.Event()
        self._free.set()

    async def __aenter__(self):
        await self._free.wait()
        await asyncio.sleep(0)
        self._free.clear()

    async def __aexit__(self, *_):
        self._free.set()


def test_two_holders_of_a_lock_are_found():
    assert "with obj entered, then with obj blocks forever" in assert_fails(Turnstile)
    assert_passes(asyncio.Lock, methods=["__enter__", "locked"], cancel=True)


def test_cancellation_is_shown_on_the_terminal_and_the_page():
    with pytest.raises(CheckFailed) as raised:
        assert_passes(Desk, cancel=True)
    assert "await asyncio.sleep(1)  (cancelled here)" in str(raised.value)
    assert "await asyncio.sleep(1)  (cancelled here)" in raised.value.outcome.to_html()
