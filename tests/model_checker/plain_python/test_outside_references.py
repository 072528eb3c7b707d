"""Containers that a cache or a message refers to, and functions that distinguish a proxy from one."""

from __future__ import annotations

import pickle
from collections import Counter
from dataclasses import asdict, dataclass
from functools import cached_property
from types import SimpleNamespace

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    explore,
    follow,
    receive,
    require,
    var,
)

both_kinds_of_runs = pytest.mark.parametrize("direct", ["off", "on"])


@dataclass(frozen=True)
class Cart:
    prices: list[int]

    @cached_property
    def total(self) -> int:
        return sum(self.prices)


def test_a_cached_property_must_not_become_outdated():
    class Shop(Model):
        cart: Cart = var(Cart([1]))
        paid: int = var(0)

        @action
        def pay(self) -> None:
            self.paid = self.cart.total

        @always
        def is_cheap(self) -> bool:
            return self.cart.total == 1

    class ChangedShop(Shop):
        @action
        def add(self) -> None:
            self.cart.prices.append(0)

    assert explore(Shop()).verdict is Verdict.HOLDS
    with pytest.raises(ModelError, match=r"ChangedShop.cart has a cached_property, and \S+prices is changed"):
        explore(ChangedShop(), depth=2)


class Rows(Message):
    rows: list[list[int]]


class Replica(Node):
    rows: list[list[int]] = var([])


@pytest.mark.sampled(2)
@both_kinds_of_runs
def test_a_message_keeps_the_sharing_within_it(direct):
    class Transfer(Model):
        is_sent: bool = var(False)

        def setup(self) -> None:
            self.make(Replica, 1, "r")

        @action
        def send(self, replica: Replica, is_shared: bool) -> None:
            require(not self.is_sent)
            self.is_sent = True
            replica.send(replica, Rows(rows=[[]] * 2 if is_shared else [[], []]))

        @receive
        def store(self, replica: Replica, message: Rows) -> None:
            message.rows[0].append(1)
            replica.rows = message.rows

        @always
        def second_is_empty(self, replica: Replica) -> bool:
            return not (replica.rows and replica.rows[1])

    assert explore(Transfer(), direct=direct).trace.steps[0].label == "send(r1, True)"


@dataclass
class Snapshot:
    content: object


TESTS = {
    "asdict of a list": lambda m: asdict(Snapshot(m.log)) == {"content": [1]},
    "asdict of a dict": lambda m: list(asdict(Snapshot(m.index))["content"]) == ["z", "a"],
    "pickle": lambda m: pickle.loads(pickle.dumps(m.log)) == [1],
    "frozenset": lambda m: isinstance(frozenset() | m.seen, frozenset),
}


@pytest.mark.slow
@both_kinds_of_runs
@pytest.mark.parametrize("name", TESTS)
def test_library_functions_get_what_they_get_in_python(name, direct):
    test = TESTS[name]

    class Store(Model):
        log: list[int] = var([])
        index: dict[str, int] = var({})
        seen: set[int] = var({1})

        @action
        def fill(self) -> None:
            self.log, self.index = [1], {"z": 0, "a": 0}

        @always
        def is_as_in_python(self) -> bool:
            return not self.log or test(self)

    assert explore(Store(), direct=direct).verdict is Verdict.HOLDS


@pytest.mark.slow
@both_kinds_of_runs
def test_a_namespace_and_a_bytearray_are_containers(direct):
    class Disk(Model):
        head: SimpleNamespace = var(SimpleNamespace(position=0, page=bytearray(2)))
        saved: bytearray | None = var(None)

        @action
        def save(self) -> None:
            require(self.head.position == 1)
            self.saved = self.head.page

        @action
        def write(self) -> None:
            require(self.head.position < 2)
            self.head.page[self.head.position] = 7
            self.head.position += 1

        @always
        def saved_is_old(self) -> bool:
            return self.saved in (None, b"\7\0")

    steps = explore(Disk(), direct=direct).trace.steps
    assert [step.label for step in steps] == ["write()", "save()", "write()"]


def test_a_logged_argument_may_be_a_counter():
    class Stock(Model):
        most: str = var("")

        @action
        def count(self, items: Counter[str]) -> None:
            ((self.most, _),) = items.most_common(1)

    record = {"action": "count", "items": {"tea": 1, "jam": 2}}
    verdicts = [follow(Stock(), [record | {"most": most}]).verdict for most in ("jam", "tea")]
    assert verdicts == [Verdict.HOLDS, Verdict.VIOLATED]
