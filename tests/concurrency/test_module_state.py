"""First uses of what modules hold are undone between runs or listed, and stay after a pass."""

from __future__ import annotations

import threading
from collections import OrderedDict, deque, namedtuple
from functools import cache, cached_property
from types import SimpleNamespace
from weakref import WeakSet

import pytest

from concurrency.checks import assert_fails, assert_passes

pytestmark = pytest.mark.slow

PAIR = {"clients": 2, "calls": 1}
SEEN: set[str] = set()
UNITS: list[str] = []
LOCK = threading.Lock()
SETTINGS = HOLDER = None


class Tracker:
    def note(self, name: str) -> int:
        with LOCK:
            SEEN.add(name)
            if not UNITS:
                UNITS.extend(["m", "s"])
            return len(UNITS)


def test_what_calls_store_in_a_module_stays(monkeypatch):
    monkeypatch.setitem(globals(), "SEEN", set())
    monkeypatch.setitem(globals(), "UNITS", [])
    assert_passes(Tracker, **PAIR)
    assert {"a", "b"} <= SEEN
    assert UNITS == ["m", "s"]


class Plain:
    table = None


class Slotted:
    __slots__ = ("table",)

    def __init__(self):
        self.table = None


class Lookup:
    def find(self) -> int:
        if SETTINGS.inner.table is None:
            SETTINGS.inner.table = {}
            SETTINGS.inner.table["a"] = 1
        return SETTINGS.inner.table["a"]


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("create", [Plain, Slotted, lambda: SimpleNamespace(table=None)])
def test_first_use_inside_an_object_is_undone(create, monkeypatch):
    monkeypatch.setitem(globals(), "SETTINGS", SimpleNamespace(inner=create()))
    assert "raised KeyError" in assert_fails(Lookup, **PAIR)


class Lazy:
    @cached_property
    def load(self):
        UNITS.append("m")
        return bool


def load_units():
    UNITS.append("m")


def run_once(function):
    has_run = False

    def wrapper():
        nonlocal has_run
        if not has_run:
            has_run = True
            function()

    return wrapper


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("create", "is_listed"),
    [(Lazy, False), (lambda: run_once(load_units), False), (lambda: cache(load_units), True)],
)
def test_container_and_its_flag_are_undone_together(create, is_listed, monkeypatch):
    monkeypatch.setitem(globals(), "HOLDER", create())
    monkeypatch.setitem(globals(), "UNITS", [])

    class Units:
        def count(self, is_loaded: bool) -> int:
            with LOCK:
                if is_loaded:
                    getattr(HOLDER, "load", HOLDER)()
                return is_loaded and len(UNITS)

    assert ("the first use of HOLDER, UNITS" in assert_passes(Units, **PAIR)) == is_listed
    assert UNITS == ["m"]


FLAGS = {
    "event": (threading.Event, threading.Event.is_set, threading.Event.set),
    "ordered dict": (OrderedDict, bool, lambda flag: flag.update(done=True)),
    "nested list": (lambda: {"done": []}, lambda flag: flag["done"], lambda flag: flag["done"].append(1)),
    "weak set": (WeakSet, bool, lambda flag: flag.add(Plain)),
}


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", FLAGS)
def test_container_is_not_emptied_while_its_flag_stays(name, monkeypatch):
    create, is_set, set_flag = FLAGS[name]
    monkeypatch.setitem(globals(), "HOLDER", create())
    monkeypatch.setitem(globals(), "UNITS", [])

    class Units:
        def count(self, is_loaded: bool) -> int:
            with LOCK:
                if is_loaded and not is_set(HOLDER):
                    set_flag(HOLDER)
                    UNITS.append("m")
                return is_loaded and len(UNITS)

    assert_passes(Units, **PAIR)
    assert UNITS == ["m"]


class Stripes(list):
    pass


CONTAINERS = {
    "set": lambda lock: {lock},
    "frozenset": lambda lock: frozenset({lock}),
    "deque": lambda lock: deque([lock]),
    "subclass": lambda lock: Stripes([lock]),
    "named tuple": namedtuple("Locks", "first"),
    "ordered dict": lambda lock: OrderedDict(first=lock),
}


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("name", CONTAINERS)
def test_lock_in_a_container_is_scheduled(name, monkeypatch):
    lock = threading.Lock()
    monkeypatch.setitem(globals(), "HOLDER", CONTAINERS[name](lock))

    def find_lock():
        return next(iter(HOLDER.values() if isinstance(HOLDER, dict) else HOLDER))

    class Counter:
        def __init__(self):
            self._count = 0

        def next(self) -> int:
            with find_lock():
                self._count += 1
                return self._count

    assert_passes(Counter, 1, **PAIR)
    assert find_lock() is lock
