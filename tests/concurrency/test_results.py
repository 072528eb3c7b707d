"""Objects without `__eq__` are compared wherever they are in a result, and any class may be involved."""

from __future__ import annotations

import itertools
import threading
from collections import deque
from dataclasses import dataclass
from types import SimpleNamespace

import pytest

from concurrency.checks import assert_fails, assert_passes
from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.objects.snapshots import take_snapshot

PAIR = {"clients": 2, "calls": 1}


class Ticket:
    def __init__(self, number):
        self.number = number


@dataclass
class Record:
    inner: object


class Comparable:
    def __init__(self, inner):
        self.inner = inner

    def __eq__(self, other):
        return self.inner == other.inner

    __hash__ = None


def nest(value):
    for _ in range(20):
        value = Ticket([value])
    return value


def close_cycle(value):
    items = [value]
    items.append(items)
    return items


WRAPPERS = {
    "list": lambda one: [one],
    "tuple_in_deque": lambda one: deque([(1, one)]),
    "set": lambda one: {one, Ticket(7)},
    "dict_value": lambda one: {"a": one},
    "dict_key": lambda one: {one: 1},
    "dataclass": Record,
    "namespace": lambda one: SimpleNamespace(inner=one),
    "custom_equality": Comparable,
    "dict_in_opaque": lambda one: Ticket({"a": one, 2: None}),
    "set_in_opaque": lambda one: Ticket({one}),
    "exception": ValueError,
    "deep": nest,
    "cycle": close_cycle,
    "many": lambda one: {**{key: Ticket(0) for key in range(500)}, -1: one},
    "many_alike": lambda one: {*(Ticket(0) for _ in range(15)), one},
}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", WRAPPERS)
def test_opaque_object_is_compared_at_any_depth(name):
    first, equal, other = (take_snapshot(WRAPPERS[name](Ticket(number))) for number in (0, 0, 1))
    assert are_equivalent([first], [equal])
    assert not are_equivalent([first], [other])


class Counter:
    def __init__(self):
        self._next = 0

    def take(self):
        self._next += 1
        return {"tickets": [Ticket(self._next)]}


@pytest.mark.slow
def test_wrong_object_in_a_container_is_reported_with_its_data():
    assert " number=1>]}" in assert_fails(Counter, **PAIR)


NUMBERS = itertools.count()


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", ["list", "set", "dict_value", "dict_key"])
def test_account_names_what_is_not_compared(name):
    class Kept:
        pass

    class Office:
        def __init__(self):
            self._lock, self._kept = threading.Lock(), Kept()

        def take(self):
            with self._lock:
                return self._kept, Record(Ticket(0.5)), WRAPPERS[name](Ticket(next(NUMBERS) % 9_973))

    account = assert_passes(Office, 1, **PAIR)
    assert "the data of Kept is right" in account
    assert "any value of Ticket.number is right" in account


class Incomparable(type):
    def __eq__(cls, other):
        return cls.size == other.size

    __hash__ = None


class Unit(metaclass=Incomparable):
    size = 1

    def __init__(self, number=0):
        self.number = number


DEFAULT = Unit()


class Units(metaclass=Incomparable):
    def __init__(self):
        self._next, self.unit, self.all = 0, DEFAULT, {"a": {DEFAULT}}

    def take(self) -> Unit:
        self._next += DEFAULT.size
        return Unit(self._next)


@pytest.mark.slow
def test_class_need_not_be_hashable_or_comparable():
    assert " number=" in assert_fails(Units, **PAIR)
