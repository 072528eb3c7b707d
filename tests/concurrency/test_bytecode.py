"""No verdict of a concurrency test depends on recognising bytecode."""

from __future__ import annotations

import dis
import threading
from pathlib import Path

import pytest
from hypothesis import settings

from concurrency.checks import assert_fails, assert_passes
from concurrency.shared_objects import BUGGY_AND_FIXED, Desk
from dscheck import testing
from dscheck.common import interpreter
from dscheck.common.outcome import CheckFailed
from dscheck.testing.scheduling import bytecode
from dscheck.testing.scheduling.outlines import build_outline

PAIR = {"clients": 2, "calls": 1}
UNKNOWN = "does not know this Python's bytecode"


def rename_opcodes(monkeypatch, is_renamed):
    def get_instructions(code, real=dis.get_instructions):
        for item in real(code):
            yield item._replace(opname=f"{item.opname}_2") if is_renamed(item.opname) else item

    monkeypatch.setattr(dis, "get_instructions", get_instructions)


@pytest.fixture(params=["untested version", "all renamed", "stores renamed"])
def withheld(request, monkeypatch):
    """With "stores renamed", the functions that only read are still recognised."""
    if request.param == "untested version":
        monkeypatch.setattr(interpreter, "is_bytecode_known", lambda: False)
    else:
        rename_opcodes(monkeypatch, lambda name: request.param == "all renamed" or name == "STORE_ATTR")


class Registry:
    """Its race shows only in its attribute."""

    def __init__(self):
        self.names, self._lock = [], threading.Lock()

    def register(self):
        if "a" not in self.names:
            with self._lock:
                self.names.append("a")


class LockedRegistry(Registry):
    def register(self):
        with self._lock:
            if "a" not in self.names:
                self.names.append("a")


def test_race_shows_in_an_attribute_if_no_method_returns_a_value():
    assert "names() returned ['a', 'a']" in assert_fails(Registry)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.usefixtures("withheld")
def test_verdicts_are_the_same_and_the_account_names_the_slower_search():
    assert "names() returned ['a', 'a']" in assert_fails(Registry)
    assert UNKNOWN in assert_passes(LockedRegistry, 1, **PAIR)


class Range:
    def __init__(self):
        self._low = self._high = 0

    def move(self):
        self._low = self._high = 1

    def get(self):
        return self._low - self._high


class Sender:
    def __init__(self):
        self.sent = 0

    def send(self):
        self.sent += 1
        return True


class Tally:
    def __init__(self):
        self.counts = {"a": 0}

    def send(self):
        self.counts["a"] += 1
        return True


class Ring:
    def __init__(self):
        self._items = {0: 0}

    def add(self):
        self._items[len(self._items)] = 0
        return True

    def __iter__(self):
        yield from self._items


SETTINGS = None


class Lazy:
    def get(self):
        global SETTINGS
        if SETTINGS is None:
            SETTINGS = {}
            SETTINGS["size"] = 1
        return SETTINGS["size"]


@pytest.mark.slow
@pytest.mark.sampled(ci=8)
@pytest.mark.usefixtures("withheld")
@pytest.mark.parametrize(
    ("cls", "symptom"),
    [
        (Range, "get() returned"),
        (Sender, "sent() returned 1 after all calls"),
        (Tally, "} after all calls"),
        (Ring, "raised RuntimeError"),
        (Lazy, "raised KeyError"),
    ],
)
def test_race_is_found(cls, symptom):
    assert symptom in assert_fails(cls, **PAIR)


@pytest.mark.exhaustive
@pytest.mark.parametrize(("buggy", "fixed"), BUGGY_AND_FIXED)
def test_bugs_are_found_and_their_fixes_pass(buggy, fixed, monkeypatch):
    monkeypatch.setattr(interpreter, "is_bytecode_known", lambda: False)
    with pytest.raises(CheckFailed, match="is not linearizable"):
        testing.linearizable(buggy, settings=settings(max_examples=200), cancel=buggy is Desk)()
    assert_passes(fixed, cancel=buggy is Desk)


class Latch:
    """Without the detection of spinning, `wait` would run until the test gives up."""

    def __init__(self):
        self._is_open = False

    def open(self):
        self._is_open = True

    def wait(self):
        while not self._is_open:
            pass
        return True


@pytest.mark.exhaustive
@pytest.mark.usefixtures("withheld")
def test_loop_that_spins_counts_as_blocked():
    assert "no violation found" in assert_passes(Latch, 1, schedules=3, **PAIR)


def without_source(source):
    names = {"__name__": __name__}
    exec(source, names)
    return names["method"]


class Delegating(Registry):
    def register(self):
        return super().register()


class LockedDelegating(LockedRegistry):
    def register(self):
        return super().register()


@pytest.mark.exhaustive
def test_calls_show_that_no_method_returns_a_value():
    assert "names() returned ['a', 'a']" in assert_fails(Delegating, seconds=0.3)
    assert "of 3 pairs" in assert_passes(LockedDelegating, 1, **PAIR)
    assert "no call returned a value" in assert_passes(Delegating, 1, exclude=["names"], **PAIR)


@pytest.mark.exhaustive
@pytest.mark.usefixtures("withheld")
def test_race_is_found_in_code_without_a_source():
    register = without_source("def method(self):\n self.names = self.names + ['a']")
    report = assert_fails(type("Generated", (Registry,), {"register": register}), seconds=0.3, verbose=True)
    assert "names() returned" in report
    assert "code without a source file" in report


@pytest.mark.slow
def test_instruction_with_a_large_argument_is_a_scheduling_point():
    unused = ", ".join(f"self.a{number}" for number in range(260))
    take = without_source(
        f"def method(self):\n if not self: {unused}\n n = self._n\n self._n = m = not n\n return m"
    )
    assert "take() returned True" in assert_fails(type("Toggle", (), {"_n": False, "take": take}), **PAIR)


def conditional(self, found):
    return self.value if found else None


def explicit_none(self):
    with self.lock:
        self.items[:] = []
        self.order.sort(reverse=True)
        return None  # noqa: RET501


def refuses(self):
    raise TypeError


def checks(self):
    import os  # noqa: F401

    try:
        assert self.count
    finally:
        self.count -= 1
        self.rows[0][1] += 1


def summarize(function):
    outline = build_outline(function.__code__)
    attributes = {*outline.reads.values()} & {"value", "lock", "items", "order", "count", "rows"}
    names = attributes, outline.writes, [*outline.mutations.values()]
    return names, outline.returns_value, outline.only_raises, outline.raises, outline.hides_state


@pytest.mark.parametrize(
    ("function", "returns_value", "mutations"),
    [(conditional, True, []), (explicit_none, False, ["items", "order"]), (refuses, False, [])],
)
def test_outline_is_the_same_on_every_version(function, returns_value, mutations):
    outline = build_outline(function.__code__)
    assert (outline.returns_value, [*outline.mutations.values()]) == (returns_value, mutations)


@pytest.mark.parametrize("function", [conditional, explicit_none, refuses, checks])
def test_syntax_tree_gives_the_same_outline(function, monkeypatch):
    expected = summarize(function)
    monkeypatch.setattr(interpreter, "is_bytecode_known", lambda: False)
    assert summarize(function) == expected
    assert not build_outline(function.__code__).keeping_gil


@pytest.mark.slow
def test_one_module_reads_bytecode():
    opcodes = {name for name in interpreter.KNOWN_OPCODES.split() if "_" in name}
    readers = set()
    for path in Path(testing.__file__).parent.rglob("*.py"):
        source = path.read_text()
        if "import dis\n" in source or "from dis " in source or any(name in source for name in opcodes):
            readers.add(path)
    assert readers == {Path(bytecode.__file__)}
