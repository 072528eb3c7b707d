"""Methods run on a `PlainState`, without the engine."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from itertools import product
from typing import Any, Literal, NamedTuple

import pytest

from dscheck import Counter, Message, Model, Node, choose, counter, each, receive, var
from dscheck.checker.notation.values import key
from dscheck.checker.plain.containers import Unsupported
from dscheck.checker.plain.identity import is_identical
from dscheck.checker.plain.run import PlainRun


class VariablesOnly(PlainRun):
    def is_in_flight(self, _: Any) -> Any:
        raise NotImplementedError

    count_in_flight = list_in_flight = record = is_in_flight


class Ping(Message):
    number: object


class Peer(Node):
    term: int = var(1)
    seen: set[int] = var({16, 8, 0})
    log: list[int] = var([1])
    queue: deque[int] = var(deque())
    clock: dict[Peer, int] = var(each(0))
    acks: Counter = var(counter(2))


class Pair(Model):
    def setup(self) -> None:
        self.a, self.b = self.make(Peer, 2, "p")

    @receive
    def on_ping(self, p: Peer, m: Ping) -> None: ...


def list_writes(model: Pair, method: Callable[[], object]) -> dict[str, Any]:
    run = VariablesOnly(model)

    def perform() -> None:
        method()
        run.state.finish()

    run.call_installed(perform)
    return {str(place): value for place, value in run.state.written.items()}


def test_every_kind_of_write_is_logged() -> None:
    model = Pair()
    a, b = model.a, model.b

    def step() -> None:
        a.term += 1
        a.seen.discard(8)
        a.log, b.log = [*b.log, 2], a.log
        a.queue.appendleft(5)
        a.clock[b] = max(a.seen)
        b.acks += 1

    assert list_writes(model, step) == {
        "p1.term": 2,
        "p1.seen has 8": False,
        "p1.log": (1, 2),
        "p2.log": (1,),
        "p1.queue": deque([5]),
        "p1.clock[p2]": 16,
        "p2.acks": 3,
    }


def test_loaded_values_are_read_and_sets_stay_in_canonical_order() -> None:
    model = Pair()
    run, layout = VariablesOnly(model), model.layout
    assert run.call_installed(lambda: list(model.a.seen)) == [0, 8, 16]
    run.state.loader(layout.member_place(layout.collection(model.a, "seen"), 3))(True)
    run.state.loader(layout.place(model.a, "term"))(7)
    assert run.call_installed(lambda: (model.a.term, list(model.a.seen))) == (7, [0, 3, 8, 16])
    assert not run.state.written


def test_choices_follow_the_picks_and_messages_are_told_apart_by_type() -> None:
    model = Pair()
    run = VariablesOnly(model)
    run.picks = [2]

    def step() -> None:
        for number in (choose(range(-1, 2)), choose((True, False)), 1):
            model.a.send(model.b, Ping(number=number))

    run.call_installed(step)
    assert run.arities == [3, 2]
    assert [repr(message) for message in run.sent] == [f"Ping(number={n}) p1->p2" for n in (1, True, 1)]
    assert run.sent[0] is run.sent[2]


def test_an_assigned_global_is_restored() -> None:
    model, shared = Pair(), [9]

    def step() -> None:
        model.a.log = shared
        model.a.log.append(1)

    assert list_writes(model, step) == {"p1.log": (9, 1)}
    assert shared == [9]


def test_aliasing_is_unsupported_and_the_model_is_left_as_it_was() -> None:
    model = Pair()
    attributes = dict(vars(model.a))
    with pytest.raises(Unsupported):
        list_writes(model, lambda: setattr(model.a, "seen", model.b.seen))
    assert vars(model.a) == attributes


def test_keys_that_python_merges_are_unsupported() -> None:
    class Ambiguous(Pair):
        table: dict[Literal[1, True], int] = var(each(0))

    with pytest.raises(Unsupported):
        VariablesOnly(Ambiguous())


class Point(NamedTuple):
    x: object


@dataclass(frozen=True)
class Box:
    x: object


def list_similar_values() -> list[object]:
    """Return new objects, many of which are equal in Python."""
    atoms = [1, True, 1.0, 0.0, -0.0, float("nan"), 10**30, "1", b"1", None]
    wrappers: list[Callable[[Any], object]] = [lambda x: (x,), Point, Box, lambda x: frozenset([x, 5])]
    once = [wrap(atom) for wrap in [*wrappers, lambda x: Ping(number=x)] for atom in atoms]
    return [*atoms, *once, *(wrap(value) for wrap in wrappers for value in once[::10] + once[1::10])]


def test_identity_agrees_with_keys() -> None:
    for first, second in product(list_similar_values(), list_similar_values()):
        assert is_identical(first, second) is (key(first) == key(second)), (first, second)
