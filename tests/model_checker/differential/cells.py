"""The nodes and messages of generated models; they use every kind of variable."""

from __future__ import annotations

from collections import OrderedDict, deque
from typing import NewType

from dscheck import Counter, Message, Node, counter, durable, each, volatile

Digit = NewType("Digit", int)
"""Generated models use only the numbers 0, 1 and 2, to keep their state spaces small."""


class Cell(Node):
    """A node; half of what it holds survives a crash."""

    kept: int = durable(0)
    lost: int = volatile(1)
    row: dict[Cell, int] = volatile(each(0))
    ledger: dict[Digit, int] = durable(each(2))
    friends: set[Cell] = durable(set())
    marks: set[Digit] = volatile({Digit(1)})
    seen: set[tuple[str, int]] = volatile({("at first", 1)})
    notes: list[int] = durable([2, 0])
    queue: deque[tuple[str, int]] = volatile(deque([("first", 1)]))
    pending: bool = volatile(False)
    """Whether it has a pending operation."""
    acks: dict[Cell, Counter] = volatile(each(counter(0)))
    diary: dict[Digit, list[int]] = durable(each([1]))
    guests: dict[Cell, set[Digit]] = durable(each({Digit(1)}))
    rumours: dict[Digit, set[tuple[str, int]]] = volatile(
        {Digit(0): set(), Digit(1): {("old", 1)}, Digit(2): set()}
    )
    votes: dict[Cell, int] = volatile({})
    shelves: dict[int, list[int]] = volatile({1: [1]}, fixed_keys=False)
    recent: OrderedDict[int, int] = durable(OrderedDict({2: 0}))
    tally: Counter = volatile(counter(0))
    total: Counter = durable(counter(1))


class Ping(Message):
    """Has a handler of its own."""

    value: int


class Loud(Ping):
    """Handled as a Ping."""


class Pong(Message):
    """Has a handler of its own; its value is of another type than a Ping's, and equal to it."""

    value: bool


class Hint(Message, anonymous=True):
    """An anonymous message, which may be received in batches."""

    value: int


MESSAGES = (Ping, Loud, Pong, Hint)
