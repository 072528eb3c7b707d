"""The classes, functions and constants that the generated models and the edge cases use."""

from __future__ import annotations

import functools
import logging
import operator
from dataclasses import dataclass, field, replace
from enum import Enum, IntEnum, StrEnum
from typing import NamedTuple

from dscheck import Message, Node, choose, var, volatile


class Color(Enum):
    RED = 2
    GREEN = 0
    BLUE = 1
    CRIMSON = RED

    def is_warm(self):
        return self is Color.RED


class Level(IntEnum):
    HIGH = 2
    NONE = 0
    LOW = 1


class Word(StrEnum):
    B = "b"
    A = "a"
    EMPTY = ""


class Point(NamedTuple):
    x: int
    y: int = 1

    def flip(self):
        return Point(self.y, self.x)

    @property
    def total(self):
        return self.x + self.y


class Span(NamedTuple):
    x: int
    y: int


@dataclass(frozen=True, order=True)
class Rank:
    major: int
    minor: int = 0

    def promote(self, by=1):
        return replace(self, major=self.major + by)

    @property
    def is_first(self):
        return self.major <= 0

    @classmethod
    def of(cls, number):
        return cls(number // 2, number % 2)

    @staticmethod
    def weigh(major, minor=2):
        return major * 3 - minor


@dataclass(frozen=True, order=True)
class HighRank(Rank):
    def promote(self, by=2):
        return super().promote(by + 1)


@dataclass
class Box:
    count: int = 0
    items: list[int] = field(default_factory=list)

    def put(self, item):
        self.count += 1
        push(self.items, item)
        return self.count

    @property
    def size(self):
        return len(self.items)


@dataclass(order=True)
class Interval:
    low: int
    high: int
    width: int = 0

    def __post_init__(self):
        if self.low > self.high:
            self.low, self.high = self.high, self.low
        self.width = self.high - self.low


class Member(Node):
    FACTOR = 2

    def weigh(self, extra=0):
        return self.number * self.FACTOR + extra


class Cell(Member):
    """`setup` gives each cell the constant `number`."""

    FACTOR = 3
    term: int = var(0)
    journal: list[int] = volatile([])
    heard: set[Cell] = volatile(set())

    def weigh(self, extra=1):
        return super().weigh(extra) + self.term

    def advance(self):
        self.term = (self.term + 1) % 3
        return self.term

    @property
    def is_fresh(self):
        return not self.journal


class Ping(Message):
    value: int
    items: tuple[int, ...] = ()


class LoudPing(Ping):
    volume: int = 1


class Pong(Message, anonymous=True):
    entries: list[int]


LIMIT = 3
PRIMES = (2, 3, 5, 7)
STEPS = [1, -1, 0, 1]
ODD = frozenset({-1, 1, 3})
EVEN = {0, 2, 8}
NAMES = {2: "b", 0: "", 1: "a"}
GRID = ([1, 2], [], [0])
ORIGIN = Point(0, 0)


def note(log, value):
    """Record the order of evaluation."""
    log.append(value)
    return value


def push(items, item):
    """Append to a short list only, so that a loop that pushes to its own source ends."""
    if len(items) < 6:
        items.append(item)
    return item


def take(items, default):
    return items.pop() if items else default


def pick(items, index, default):
    if -len(items) <= index < len(items):
        return items[index]
    return default


def find(items, test, default):
    for item in items:
        if test(item):
            return item
    return default


def iter_above(items, limit):
    for item in items:
        if item <= limit:
            continue
        yield item


def iter_sums(firsts, seconds):
    for first in firsts:
        for second in seconds:
            total = first + second
            if total:
                yield total


def iter_quotients(items):
    yield from (6 // item for item in items)


def iter_items(box):
    for item in box.items:
        yield item + box.count


def iter_last_row(rows):
    """It takes the row only when its first item is requested."""
    for item in take(rows, []):
        yield item + 1


def iter_chosen(rows):
    for item in choose(rows):
        yield item + 1


def mix(a, b=2, /, c=3, *rest, d=5):
    return a - 2 * b + 3 * c - len(rest) * sum(rest) + 7 * d


def gather(*items):
    return items


def gcd(a, b):
    return abs(a) if b == 0 else gcd(b, a % b)


def make_adder(amount):
    def add(number):
        return number + amount

    return add


LOGGER = logging.getLogger("edges")
FIRST, COORDINATES = operator.itemgetter(0), operator.attrgetter("x", "y")
AT_LEAST_ONE = functools.partial(max, 1, key=abs)


@functools.cache
def square(number):
    return number * number


@functools.cache
def list_up_to(count):
    return list(range(count))


def iter_runs(items):
    """Yield each item that differs from the one before it, up to a 0."""
    last = None
    for item in items:
        if item == 0:
            return
        if item != last:
            yield item
        last = item


def iter_both(first, second):
    yield from first
    yield from second


def iter_growing(items):
    so_far = []
    for item in items:
        so_far.append(item)
        yield so_far


def label(first, second):
    return f"{first}:{second!r:>3}"


def describe(*values):
    """Add the order of a dict's keys, which a state does not otherwise keep."""
    return [(value, list(value)) if isinstance(value, dict) else value for value in values]


def pick_cyclic(values, index):
    return values[index % len(values)]
