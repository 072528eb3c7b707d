"""Concurrency bugs are found and explained, and fixed objects raise no false alarm."""

from __future__ import annotations

import asyncio
import os
import queue
import random
import re
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import Any

import pytest
from hypothesis import settings
from hypothesis import strategies as st

from concurrency.shared_objects import BUGGY_AND_FIXED, Cache, Desk
from dscheck import DscheckError
from dscheck.common.outcome import CheckFailed
from dscheck.testing import example, linearizable, serializable
from support.sampling import scale_count

MANY_EXAMPLES = settings(max_examples=200, derandomize=True, database=None)
"""Enough to find every bug in this file."""
SOME_EXAMPLES = settings(max_examples=scale_count(12), derandomize=True, database=None)


def get_failure_report(make: Callable[[], Any], **options: Any) -> str:
    """Test an object that must fail, and return the report."""
    test = linearizable(make, **{"settings": MANY_EXAMPLES, **options})
    with pytest.raises(CheckFailed) as raised:
        test()
    assert "<h1>" in raised.value.outcome.to_html()
    return str(raised.value)


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("cls", [broken for broken, _ in BUGGY_AND_FIXED])
def test_bug_is_found(cls: type[Any]) -> None:
    report = get_failure_report(lambda: cls(), cancel=cls is Desk)
    assert report.startswith(f"{cls.__name__} is not linearizable")
    assert "shared_objects.py:" in report  # the interleaving names the source lines


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("cls", [fixed for _, fixed in BUGGY_AND_FIXED])
def test_fixed_objects_raise_no_false_alarm(cls: type[Any]) -> None:
    linearizable(lambda: cls(), settings=SOME_EXAMPLES, cancel=issubclass(cls, Desk))()


@pytest.mark.slow
def test_report_shows_the_interleaving() -> None:
    report = get_failure_report(Cache, methods=["add"], arguments={"key": st.just("a"), "value": st.just(1)})
    lines = (
        re.sub(r"(?s)\* With the GIL.*?\n\n|\n\n(The search found|`pytest -v`).*", "", report)
        .replace("d*)", "d)")
        .splitlines()
    )
    assert [re.sub(r"^ *(client \d)? *(\S+\.py:\d+)? *", "", line) for line in lines] == [
        "Cache is not linearizable: no sequential order of the calls gives these results.",
        "add('a', 1) returned True",
        "add('a', 1) returned True",
        "",
        "Interleaving:",
        "-- add('a', 1) begins",
        "if key in self.items:  (reads items)",
        "self.items[key] = value  (reads items)",
        "-- add('a', 1) begins",
        "if key in self.items:  (reads items)",
        "self.items[key] = value  (reads items, writes items)",
        "return True",
        "-- add('a', 1) returned True",
        "self.items[key] = value  (resumed)  (writes items)",
        "return True",
        "-- add('a', 1) returned True",
        "",
        "Sequential orders, each up to its first result that differs:",
        "add('a', 1) returned True, then add('a', 1) returned False",
        "",
        "To run this program first every time, add this decorator to the test:",
        "@example([('add', 'a', 1)], [('add', 'a', 1)])",
    ]


@pytest.mark.slow
def test_an_example_is_tried_first() -> None:
    @example([("add", "a", 7)], [("add", "a", 8)])
    @linearizable(settings=SOME_EXAMPLES)
    def test() -> Cache:
        return Cache()

    with pytest.raises(CheckFailed, match=r"add\('a', 7\) returned True"):
        test()


@pytest.mark.slow
def test_outdated_example_is_rejected() -> None:
    test = example([("put", "a", 7)], [("add", "a", 8)])(linearizable(Cache, settings=SOME_EXAMPLES))
    with pytest.raises(DscheckError, match="Cache has no put: the @example is out of date"):
        test()


class Counter:
    """Its methods return nothing, so clients also read its attribute."""

    def __init__(self) -> None:
        self.value = 0

    def increment(self) -> None:
        self.value += 1


@pytest.mark.slow
def test_a_lost_update_is_found_within_a_line() -> None:
    assert "value() returned 1" in get_failure_report(Counter)


class Bank:
    """A withdrawal from either account is allowed only while the combined balance is at least 2."""

    def __init__(self) -> None:
        self.checking = self.savings = 1

    def withdraw_checking(self) -> bool:
        if self.checking + self.savings < 2:
            return False
        self.checking -= 1
        return True

    def withdraw_savings(self) -> bool:
        if self.checking + self.savings < 2:
            return False
        self.savings -= 1
        return True


@pytest.mark.slow
def test_write_skew_is_not_serializable() -> None:
    with pytest.raises(CheckFailed, match="Bank is not serializable"):
        serializable(Bank, settings=MANY_EXAMPLES)()


class Replica:
    """Each client reads its own cached value until it calls `refresh`."""

    def __init__(self) -> None:
        self._value: int | None = None
        self._seen = threading.local()

    def write(self, value: int) -> None:
        self._value = self._seen.value = value

    def read(self) -> int | None:
        return getattr(self._seen, "value", None)

    def refresh(self) -> None:
        self._seen.value = self._value


@pytest.mark.exhaustive
def test_specification_finds_a_bug_in_sequential_behaviour() -> None:
    methods = ["write", "read"]
    linearizable(Replica, methods=methods, settings=SOME_EXAMPLES)()
    assert "Replica is not linearizable" in get_failure_report(Replica, methods=methods, spec="register")


LOCK = threading.Lock()
"""A lock that is created before the test."""


@dataclass
class Waits:
    """Uses every kind of blocking primitive."""

    lock: threading.Lock = field(default_factory=threading.Lock)
    items: queue.Queue[int] = field(default_factory=queue.Queue)
    simple: queue.SimpleQueue[int] = field(default_factory=queue.SimpleQueue)
    ready: threading.Event = field(default_factory=threading.Event)

    def give(self, item: int) -> None:
        with LOCK, self.lock:
            self.items.put(item)
            self.simple.put(item)
            self.ready.set()
            time.sleep(3600)

    def take(self) -> int:
        self.ready.wait()
        with LOCK:
            return self.items.get(timeout=3600)

    def take_simple(self) -> int:
        return self.simple.get()


@pytest.mark.slow
def test_sleeps_and_timeouts_take_no_real_time() -> None:
    """Otherwise this would take an hour."""
    linearizable(Waits, settings=SOME_EXAMPLES, arguments={"item": st.integers(0, 1)})()
    assert type(threading.Lock()) is type(LOCK)
    assert time.sleep.__module__ == "time"


@dataclass
class LongLockTimeout:
    """The timeout is an hour, and the lock is held for a second."""

    lock: threading.Lock = field(default_factory=threading.Lock)
    value: int = 0

    def add(self) -> int:
        assert self.lock.acquire(timeout=3600)
        try:
            time.sleep(1)
            self.value += 1
            return self.value
        finally:
            self.lock.release()


class LongTaskTimeout:
    """The timeout is a minute, and the work takes a second."""

    async def work(self) -> str:
        async with asyncio.timeout(60):
            await asyncio.sleep(1)
            return "done"


class Limiter:
    """Allows one request per second."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.last = -10.0

    def allow(self) -> bool:
        with self.lock:
            now = time.monotonic()
            if now - self.last < 1:
                return False
            self.last = now
            return True

    def work(self) -> None:
        time.sleep(0.6)


@pytest.mark.exhaustive
@pytest.mark.parametrize("cls", [LongLockTimeout, LongTaskTimeout, Limiter])
def test_virtual_time_causes_no_false_alarm(cls: type[Any]) -> None:
    """No timeout expires while other clients can run, and clients can sleep concurrently."""
    linearizable(lambda: cls(), settings=SOME_EXAMPLES)()


class Expiring:
    """Two clients can both delete the same expired entry."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._items = {"a": clock() + 1}

    def get(self) -> bool:
        if self._items.get("a", inf) < self._clock():
            del self._items["a"]
        return "a" in self._items

    def nap(self) -> None:
        time.sleep(2)


@pytest.mark.slow
def test_clock_in_a_default_argument_is_patched() -> None:
    assert "get() raised KeyError('a')" in get_failure_report(Expiring)


class Deadlock:
    """Takes two locks in opposite orders."""

    def __init__(self) -> None:
        self.first, self.second = threading.RLock(), threading.Lock()

    def forward(self) -> int:
        with self.first, self.second:
            return 1

    def backward(self) -> int:
        with self.second, self.first:
            return 2


def test_deadlock_is_reported() -> None:
    assert "blocks forever" in get_failure_report(Deadlock)


class UsesRandomness:
    def number(self) -> int:
        return random.Random().getrandbits(64)


class SharesClassState:
    seen: list[int] = [0]  # noqa: RUF012 - this is the bug

    def see(self, item: int) -> list[int]:
        self.seen.append(item)
        return list(self.seen)


class NeedsSequence:
    def put(self, items):  # type: ignore[no-untyped-def]
        return len(items)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("make", "options", "text"),
    [
        (UsesRandomness, {}, "no result could be compared"),
        (SharesClassState, {}, "is not deterministic"),
        (NeedsSequence, {}, "put raised TypeError.*annotate the parameters"),
        (dict, {}, "has no public methods written in Python"),
        (Cache, {"methods": ["set"]}, "Cache has no set; it has get, add"),
    ],
)
def test_untestable_object_is_an_error(make: Any, options: Any, text: str) -> None:
    with pytest.raises(DscheckError, match=text):
        linearizable(lambda: make(), settings=SOME_EXAMPLES, **options)()


def test_unknown_option_is_rejected() -> None:
    with pytest.raises(TypeError, match="there is no option clinets; there are spec"):
        linearizable(Cache, clinets=3)  # type: ignore[call-arg]


TEST = """
import asyncio, pytest, threading
from dscheck.testing import linearizable

class Counter:
    def __init__(self, start): self.value = start
    async def next(self) -> int:
        self.value, value = self.value + 1, self.value
        await asyncio.sleep(0)
        return self.value

@pytest.fixture
def start(): return 5

@linearizable
async def test_counter(start): return Counter(start)

@linearizable(seconds=0.2, exclude=["wait", "isSet"], allow_vacuous=True)
def test_event(): return threading.Event()
"""


@pytest.mark.exhaustive
def test_fixtures_reach_the_test_and_pages_are_written(tmp_path: Path) -> None:
    """This must also work under pytest-xdist."""
    (tmp_path / "test_counter.py").write_text(TEST, "utf-8")
    plugins = ["-p", "xdist", "-p", "dscheck.testing.plugin", "-p", "no:cacheprovider"]
    ran = subprocess.run(
        [sys.executable, "-m", "pytest", *plugins, "-n1", "--dscheck-pages=pages"],
        cwd=tmp_path,
        # otherwise an installed dscheck would load the plugin twice
        env={**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert "Counter is not linearizable" in ran.stdout
    assert "page written to pages" in ran.stdout
    assert "await asyncio.sleep(0)  (resumed)" in next(tmp_path.glob("pages/*.html")).read_text("utf-8")
    assert "test_counter.py::test_event: Event: no violation found\n  left out  method wait" in ran.stdout
