"""The leaves of a pattern that match more than one value."""

import re
from collections.abc import Hashable
from dataclasses import dataclass
from decimal import Decimal
from typing import Final

from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.comparison.times import read_time
from dscheck.testing.handlers.comparison.values import Bag, Value, format_leaf, mask_text
from dscheck.testing.handlers.databases.base import TimeToLive

INTEGER_TEXT: Final = r"-?[0-9]{1,40}"
_INTEGER: Final = re.compile(INTEGER_TEXT)
_PUNCTUATION: Final = str.maketrans("", "", "-_+/=")
_EXPIRY_SLACK_SECONDS: Final = 2
"""Code rounds a time to live to seconds, and that of a restored key also runs between two runs."""


@dataclass(frozen=True)
class Hole:
    field: str
    example: Value
    """The value in the base."""

    def __str__(self) -> str:
        return "*"


@dataclass(frozen=True)
class Wildcard(Hole):
    """A duration, or a random value that may well repeat."""

    is_typed: bool = False
    """Whether it matches only values of the example's type."""
    time: Time | Expiry | None = None
    """If the example is a time, the hole for those that equal it but for the passing of the clock."""

    def equals_example(self, value: Value, run: Outcome) -> bool:
        return self.time.matches(value, run) if self.time else value == self.example


@dataclass(frozen=True)
class Variable(Hole):
    """An id or a token. In one domain, variables match the same value exactly if they have the same name."""

    domain: Hashable
    name: Value
    is_integer: bool


@dataclass(frozen=True)
class PossibleId(Hole):
    """A number that equals a new id of these tables, which cannot skip ids. That may be a coincidence.

    Either all such numbers in a field are ids of one table, or all are constants.
    """

    tables: tuple[str, ...]
    position: int = 0
    """How many numbers precede it in a text. Each position counts as a field of its own."""
    is_named: bool = False
    """Whether the field is named like a reference, as `order_id` is, so that this is no mere guess."""

    def __str__(self) -> str:
        return str(self.example)


@dataclass(frozen=True)
class Time(Hole):
    """A constant time, or a reading of the clock plus an offset that is between these bounds."""

    min_offset: float
    max_offset: float

    def matches(self, value: Value, run: Outcome) -> bool:
        if value == self.example:
            return True
        seconds = read_time(value, run.start)
        return seconds is not None and run.start + self.min_offset < seconds < run.end + self.max_offset

    def __str__(self) -> str:
        return str(self.example)


@dataclass(frozen=True)
class Expiry(Hole):
    """A time to live, which the code has set either as a duration or as a time."""

    example: TimeToLive
    base_start: float
    base_end: float

    def matches(self, value: Value, run: Outcome) -> bool:
        if not isinstance(value, TimeToLive):
            return False
        tolerance = find_expiry_tolerance(self.base_end - self.base_start, run)
        difference = value - self.example
        return min(abs(difference), abs(difference + run.end - self.base_end)) < tolerance

    def __str__(self) -> str:
        return str(self.example)


@dataclass(frozen=True)
class Template(Hole):
    """Text with holes, each of which is a group of the regular expression."""

    parts: tuple[Value, ...]
    regex: re.Pattern[str]

    def __str__(self) -> str:
        return repr("".join(map(str, self.parts)))


@dataclass(frozen=True)
class Superset(Hole):
    """A bag whose size is random. It has at least these members."""

    members: Bag


def find_expiry_tolerance(base_seconds: float, run: Outcome) -> float:
    """Return by how much a time to live may differ between a run and a base of this length."""
    return base_seconds + (run.end - run.start) + _EXPIRY_SLACK_SECONDS


def read_integer(value: Value) -> int | None:
    if isinstance(value, int):
        return value
    if isinstance(value, str | Decimal) and _INTEGER.fullmatch(str(value)):
        return int(value)
    return None


def normalize_token(value: Value) -> Value:
    """Drop punctuation: a UUID has two spellings, and a template may have taken a token's padding."""
    return value.translate(_PUNCTUATION) if isinstance(value, str) else value


def name_key(key: Value) -> str:
    """Return the name that a key, or its pattern, has in a field."""
    if isinstance(key, Template):
        return "".join("*" if isinstance(part, Hole) else mask_text(str(part)) for part in key.parts)
    if isinstance(key, Hole | tuple | bytes):
        return "*"
    return mask_text(key if isinstance(key, str) else format_leaf(key))
