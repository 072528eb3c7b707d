"""Iteration, setters, operators, results without `__eq__`, final values and first uses are checked."""

from __future__ import annotations

import ast
import itertools
import re
import threading
import time

import pytest

from concurrency.checks import assert_fails, assert_passes

pytestmark = pytest.mark.slow

TABLE = None
IS_REGISTERED = False
CREATED = []


class Names:
    def __init__(self):
        self._lock, self._names = threading.Lock(), {"z": 0}

    def add(self, name: str) -> int:
        with self._lock:
            self._names[name] = 0
            return len(self._names)


class LiveNames(Names):
    def __iter__(self):
        with self._lock:
            return iter(self._names)


class CopiedNames(Names):
    def __iter__(self):
        yield from list(self._names)


class InheritedNames(LiveNames):
    pass


@pytest.mark.exhaustive
def test_iteration_must_not_raise():
    report = assert_fails(LiveNames, first=[[("__iter__.run",)], [("add", "a")]])
    assert "for _ in obj raised RuntimeError" in report
    assert "self._names[name] = 0  (reads _names, writes _names)" in report
    assert "an iteration may yield any items" in assert_passes(CopiedNames)
    assert "__iter__ (it is inherited" in assert_passes(InheritedNames, strict=True)
    assert_passes(LiveNames, exclude=["__iter__"])
    assert_passes(LiveNames, methods=["add"])


class Window:
    def __init__(self):
        self._low, self._high = 5, 15

    @property
    def width(self) -> int:
        return self._high - self._low

    @width.setter
    def width(self, value: int) -> None:
        self._low = 0
        self._high = value


class Total:
    def __init__(self):
        self._total = 0

    def __iadd__(self, amount: int):
        self._total += amount
        return self

    def get(self) -> int:
        return self._total


def test_setters_and_operators_are_called():
    assert "obj.width = " in assert_fails(Window, first=[[("width.setter", 1)], [("width",)]])
    assert "__iadd__(1)" in assert_fails(Total, first=[[("__iadd__", 1), ("get",)]] * 2)


class Document:
    ids = itertools.count()

    def __init__(self, words, parser):
        self.words, self.parser, self.lock = words, parser, threading.Lock()
        self.id, self.made, self.address = next(self.ids), time.process_time(), id(self)


class Parser:
    def __init__(self):
        self._words = []

    def parse(self, text: str) -> Document:
        self._words = []
        self._words.append(text)
        return Document(list(self._words), self)


class LocalParser(Parser):
    def parse(self, text: str) -> Document:
        self._words.append(text)
        return Document([text], self)


@pytest.mark.exhaustive
def test_results_are_compared_by_their_data():
    report = assert_fails(Parser)
    assert re.search(r"parse\('a'\) returned <Document \S+ words=\['a', 'a'\]", report)
    assert "self._words = []  (writes _words)" in report
    assert_passes(LocalParser)


class Sender:
    def __init__(self):
        self.sent = 0

    def send(self) -> int:
        self.sent += 1
        return 1


class Statistics:
    def __init__(self):
        self._lock, self.hits, self.active, self.busiest = threading.Lock(), 0, 0, 0

    def send(self) -> int:
        self.hits += 1
        with self._lock:
            self.active += 1
            self.busiest = max(self.busiest, self.active)
        with self._lock:
            self.active -= 1
        return 1


@pytest.mark.exhaustive
def test_lost_update_of_a_public_number_is_found():
    assert "sent() returned 1 after all calls" in assert_fails(Sender)
    assert_passes(Sender, exclude=["sent"])
    entry = "hits() is too low by 1 when send overlaps send"
    assert entry in assert_fails(Statistics)
    assert "accepted outcome" in assert_passes(Statistics, 1, calls=1, clients=2, accept=entry)


class Lookup:
    def find(self, name: str) -> int:
        global TABLE
        if TABLE is None:
            TABLE = {}
            TABLE["a"], TABLE["b"] = 1, 2
        return TABLE[name]


def test_first_use_is_repeated_and_undone():
    report = assert_fails(Lookup)
    assert "raised KeyError" in report
    assert ", in find" in report
    assert report.count("-- find('a') begins") == 2
    assert "-- find('a') raised KeyError" in report
    assert TABLE is None


def test_first_use_that_cannot_be_repeated_is_kept(monkeypatch):
    monkeypatch.setitem(globals(), "IS_REGISTERED", False)
    free_slots = ["only"]

    class Plugin(Names):
        def use(self) -> int:
            global IS_REGISTERED
            if not IS_REGISTERED:
                free_slots.pop()
                IS_REGISTERED = True
            return 1

    assert "the first use of IS_REGISTERED" in assert_passes(Plugin)
    assert IS_REGISTERED


class Unreadable(list):
    def __iter__(self):
        raise KeyError


class Exporter(Sender):
    def export(self, _: object):
        self.send()
        return Unreadable()


def test_report_blames_no_call_for_its_result_and_is_valid_python():
    report = assert_fails(Exporter, first=[[("export", object())]] * 2)
    assert "returned an Unreadable (reading it raised KeyError())" in report
    ast.parse(report.rpartition("@")[2].partition("\n")[0])


def test_what_the_test_stores_is_kept():
    def create():
        CREATED.append(names := Names())
        return names

    assert_passes(create, methods=["add"])
    assert len(CREATED) > 1


class Ledger:
    def __init__(self):
        self.names, self.text, self.counts, self.events = [], "", {}, []

    def rebind(self, name: str) -> int:
        self.names = [*self.names, name]
        return 1

    def write(self, name: str) -> int:
        self.text += name
        return 1

    def count(self, name: str) -> int:
        self.counts[name] = self.counts.get(name, 0) + 1
        return 1

    def log(self, name: str) -> int:
        self.events += [f"begin {name}"]
        self.events += [f"end {name}"]
        self.counts.setdefault("log", []).append(name)
        self.counts.setdefault("log", []).append("end")
        return 1


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(("method", "name"), [("rebind", "names"), ("write", "text"), ("count", "counts")])
def test_lost_update_of_public_data_is_found(method, name):
    others = {"rebind", "write", "count", "log"} - {method}
    report = assert_fails(Ledger, exclude=sorted(others), clients=2, calls=1)
    assert f"{name}() returned" in report


@pytest.mark.exhaustive
def test_order_of_a_public_log_is_free():
    assert_passes(Ledger, exclude=["rebind", "write", "count"], clients=2, calls=1, schedules=100)


@pytest.mark.exhaustive
def test_public_memo_table_may_be_filled_twice():
    class Memo:
        def __init__(self):
            self.entries, self._stamps = {}, itertools.count()

        def get(self, name: str) -> str:
            if name not in self.entries:
                self.entries[name] = name.upper(), next(self._stamps)
            return self.entries[name][0]

    assert_passes(Memo, clients=2, calls=1, schedules=100)


def test_account_shows_the_mistake_in_a_method_that_always_raises():
    class Misspelt(Names):
        def show(self):
            return nmaes  # noqa: F821

    assert "always raised NameError: name 'nmaes' is not defined" in assert_passes(
        Misspelt, allow_vacuous=True
    )
