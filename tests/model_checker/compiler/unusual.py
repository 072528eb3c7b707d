"""Classes and constants that resemble those which the engine imitates, but behave differently."""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import InitVar, dataclass, field
from enum import Enum, Flag
from functools import wraps
from typing import NamedTuple

from dscheck import Node


class Vector(NamedTuple):
    x: int
    y: int = 0

    def __add__(self, other):
        return Vector(self.x + other[0], self.y + other[1])

    def __bool__(self):
        return self.x > 0


class Tally(NamedTuple):
    count: int
    index: int = 0


class Clamped(Tally):
    def __new__(cls, count, index=0):
        return super().__new__(cls, max(count, 0), index)


@dataclass(frozen=True)
class Backwards:
    number: int

    def __lt__(self, other):
        return self.number > other.number

    def __len__(self):
        return abs(self.number)


@dataclass(eq=False)
class Handle:
    number: int


@dataclass(frozen=True, kw_only=True, slots=True)
class Named:
    first: int = 0
    second: int = 1


@dataclass(frozen=True)
class Absolute:
    number: int

    def __post_init__(self):
        object.__setattr__(self, "number", abs(self.number))


@dataclass
class Scaled:
    number: int
    factor: InitVar[int] = 2

    def __post_init__(self, factor):
        self.number *= factor


@dataclass
class Capped:
    number: int

    def __setattr__(self, name, value):
        super().__setattr__(name, min(value, 1))


@dataclass(init=False)
class Swapped:
    first: int
    second: int

    def __init__(self, first, second):
        self.first, self.second = second, first


@dataclass(frozen=True)
class Parity:
    number: int

    def __eq__(self, other):
        return isinstance(other, Parity) and (self.number - other.number) % 2 == 0

    def __hash__(self):
        return self.number % 2


@dataclass(frozen=True)
class Tagged:
    key: int
    tag: str = field(default="", compare=False)


@dataclass
class Doubled:
    number: int

    def __post_init__(self):
        self.double = 2 * self.number

    @property
    def broken(self):
        return self.missing


@dataclass(frozen=True)
class Lenient:
    number: int

    def __getattr__(self, name):
        if name.startswith("_"):
            raise AttributeError(name)
        return self.number


@dataclass(frozen=True)
class Intercepting:
    number: int

    def __getattribute__(self, name):
        return super().__getattribute__("number" if name == "alias" else name)


class Switch(Enum):
    OFF = 0
    ON = 1

    def __bool__(self):
        return bool(self.value)

    def __lt__(self, other):
        return self.value > other.value


class Access(Flag):
    NONE = 0
    READ = 1
    WRITE = 2


class Idle(Node):
    def __len__(self):
        return 0

    def __lt__(self, other):
        return self.name > other.name


class Nothing:
    def __bool__(self):
        return False


def doubled(function):
    @wraps(function)
    def wrapper(number):
        return 2 * function(number)

    return wrapper


@doubled
def increment(number):
    return number + 1


NAN = float("nan")
MISSING = object()
NOTHING = Nothing()
RECENT = deque([1, 2], maxlen=2)
COUNTS = Counter({1: 2})
DEFAULTS = defaultdict(int, {1: 2})
ORDERED = OrderedDict({2: 0, 1: 0})
FUNCTIONS = (lambda number: number + 1, lambda number: number - 1)
