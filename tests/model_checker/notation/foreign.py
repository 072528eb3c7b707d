"""Standard-library objects and instances of unusual classes: valid values, and invalid ones.

Each entry is a factory that returns different objects for 0 and 1.
"""

from __future__ import annotations

import ast
import asyncio
import collections
import contextvars
import ctypes
import datetime as dt
import decimal
import email.headerregistry
import enum
import fractions
import functools
import hashlib
import inspect
import io
import ipaddress
import itertools
import math
import operator
import os
import pathlib
import queue
import random
import re
import selectors
import sqlite3
import statistics
import string
import struct
import sys
import time
import tokenize
import types
import urllib.parse
import uuid
import weakref
import zipfile
import zoneinfo
from array import array
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Generic, NamedTuple, TypeVar

Make = Callable[[int], object]
T = TypeVar("T")


class Pair(NamedTuple):
    left: Any
    right: Any = None


@dataclass(frozen=True)
class Record:
    part: Any

    @functools.cached_property
    def doubled(self) -> Any:
        return self.part * 2


@dataclass(frozen=True, slots=True)
class Slotted:
    part: Any


@dataclass(frozen=True, slots=True)
class SlottedSubclass(Slotted):
    more: int = 0


@dataclass(frozen=True)
class Box(Generic[T]):
    part: T


@dataclass(frozen=True)
class HiddenField:
    """Its field is excluded from repr and comparison."""

    part: int = field(repr=False, compare=False)


class Odd(enum.Enum):
    """An enum with invalid member values and a broken ``==``."""

    A = re.compile("a")
    B = operator.itemgetter(1)

    def __eq__(self, other: object) -> bool:
        return True

    def __hash__(self) -> int:
        return 1


class Rights(enum.Flag):
    READ = 1
    WRITE = 2


class MisleadingStr(str):
    """Its repr and ``==`` ignore its content."""

    def __repr__(self) -> str:
        return "word"

    __str__ = __repr__

    def __eq__(self, other: object) -> bool:
        return True

    __hash__ = str.__hash__


class MisleadingInt(int):
    __slots__ = ()

    def __int__(self) -> int:
        return 0

    __index__ = __int__


class MisleadingTuple(tuple[Any, ...]):
    """Looks empty."""

    __slots__ = ()

    def __iter__(self) -> Any:
        return iter(())

    def __len__(self) -> int:
        return 0


class Guarded:
    """Stores its content in a private slot, behind a misleading property."""

    __slots__ = ("__part",)

    def __init__(self, part: object) -> None:
        object.__setattr__(self, "_Guarded__part", part)

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(name)

    @property
    def part(self) -> int:
        return 0

    def __eq__(self, other: object) -> bool:
        return True

    def __hash__(self) -> int:
        return 0


def with_zone(name: str) -> dt.datetime:
    return dt.datetime(2026, 12, 24, tzinfo=zoneinfo.ZoneInfo(name))


VALUES: dict[str, Make] = {
    "float": lambda n: float(n),
    "zero": lambda n: (0.0, -0.0)[n],
    "not a number": lambda n: (math.nan, math.inf)[n],
    "complex": lambda n: complex(0, n),
    "zero of two kinds": lambda n: (complex(0.0, 0.0), complex(0.0, -0.0))[n],
    "number as number": lambda n: (1, True)[n],
    "large": lambda n: 10**5000 + n,
    "bytes": lambda n: bytes([n]),
    "range": lambda n: range(n, 0),
    "ellipsis": lambda n: (..., NotImplemented)[n],
    "class": lambda n: (int, bool)[n],
    "function": lambda n: (with_zone, make_row)[n],
    "built-in function": lambda n: (len, print)[n],
    "Decimal": lambda n: (decimal.Decimal("1.0"), decimal.Decimal("1.00"))[n],
    "Fraction": lambda n: fractions.Fraction(n, 3),
    "date": lambda n: dt.date(2026, 12, 24 + n),
    "time": lambda n: dt.time(1, fold=n),
    "datetime": lambda n: dt.datetime(2026, 12, 24, fold=n),
    "datetime with an offset": lambda n: dt.datetime(
        2026, 12, 24, n, tzinfo=dt.timezone(dt.timedelta(hours=n))
    ),
    "datetime with a zone": lambda n: with_zone(("Europe/Paris", "Europe/Berlin")[n]),
    "timedelta": lambda n: dt.timedelta(microseconds=n),
    "timezone": lambda n: dt.timezone(dt.timedelta(0), "AB"[n]),
    "ZoneInfo": lambda n: zoneinfo.ZoneInfo(("Europe/Paris", "Europe/Berlin")[n]),
    "UUID": lambda n: uuid.UUID(int=5, is_safe=(uuid.SafeUUID.safe, uuid.SafeUUID.unsafe)[n]),
    "IPv4Address": lambda n: ipaddress.ip_address(f"10.0.0.{n}"),
    "IPv6Address": lambda n: ipaddress.ip_address(f"fe80::1%{n}"),
    "IPv4Network": lambda n: ipaddress.ip_network(f"10.0.0.0/{24 + n}"),
    "IPv6Network": lambda n: ipaddress.ip_network(f"2001:db8::/{48 + n}"),
    "IPv4Interface": lambda n: ipaddress.ip_interface(f"10.0.0.1/{24 + n}"),
    "PurePosixPath": lambda n: pathlib.PurePosixPath(f"a/{n}"),
    "PureWindowsPath": lambda n: pathlib.PureWindowsPath(f"a/{n}"),
    "Path": lambda n: pathlib.Path(f"a/{n}"),
    "Pattern": lambda n: re.compile("a" * 300 + "ab"[n]),
    "flags of a Pattern": lambda n: re.compile("a", (re.ASCII, re.IGNORECASE)[n]),
    "Pattern of bytes": lambda n: re.compile((b"a", "a")[n]),
    "enum": lambda n: (Odd.A, Odd.B)[n],
    "flags": lambda n: (Rights.READ, Rights.READ | Rights.WRITE)[n],
    "enum of the library": lambda n: (re.ASCII, re.MULTILINE)[n],
    "member of a list": lambda n: list(inspect._ParameterKind)[n],
    "ParseResult": lambda n: urllib.parse.urlparse(f"http://a/{n}"),
    "namedtuple": lambda n: inspect.Attribute("a", "b", int, n),
    "named tuple of a Pattern": lambda n: Pair(re.compile("ab"[n])),
    "record of a Pattern": lambda n: Record(re.compile("ab"[n])),
    "record in slots": lambda n: Slotted(re.compile("ab"[n])),
    "subclass with slots": lambda n: SlottedSubclass(0, n),
    "generic record": lambda n: Box[int](n),
    "silent record": lambda n: HiddenField(n),
    "set of Patterns": lambda n: frozenset([re.compile("ab"[n])]),
    "str that looks alike": lambda n: MisleadingStr("ab"[n]),
    "int that looks alike": lambda n: MisleadingInt(n),
    "tuple that looks empty": lambda n: MisleadingTuple((n,)),
    "hidden slot": Guarded,
    "itemgetter": operator.itemgetter,
    "attrgetter": lambda n: operator.attrgetter("ab"[n]),
    "unbound built-in method": lambda n: (str.upper, str.lower)[n],
    "generic alias": lambda n: (list[int], list[str])[n],
    "Struct": lambda n: struct.Struct("bh"[n]),
    "module": lambda n: (os, re)[n],
    "record of a getter": lambda n: Record(operator.itemgetter(n)),
}


def make_row(n: int) -> sqlite3.Row:
    connection = sqlite3.connect(":memory:")
    connection.row_factory = sqlite3.Row
    try:
        return connection.execute(f"select {n} as a").fetchone()  # type: ignore[no-any-return]
    finally:
        connection.close()


class Holiday(dt.date):
    """A subclass of date, whose content is opaque."""


class Step:
    def take(self) -> None: ...


def closure(n: int) -> Callable[[], int]:
    return lambda: n


def make_generator(n: int) -> Any:
    yield n


@dataclass(eq=False, frozen=True)
class IdentityRecord:
    part: int


class Named:
    """A hashable but mutable class."""

    def __init__(self, name: object) -> None:
        self.name = name

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Named) and self.name == other.name

    def __hash__(self) -> int:
        return hash(self.name)


class WithSetattr(Named):
    """Overrides `__setattr__`, but still accepts assignments."""

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)


class HiddenList(Guarded):
    """Stores a list in a private slot."""

    __slots__ = ()

    def __init__(self, part: object) -> None:
        super().__init__([part])


REFUSED: dict[str, Make] = {
    "Row": make_row,
    "struct_time": lambda n: time.gmtime(n),
    "stat_result": lambda n: os.stat_result([n] * 19),
    "version_info": lambda n: sys.version_info,
    "date subclass": lambda n: Holiday(2026, 12, 24 + n),
    "partial": lambda n: functools.partial(print, n),
    "methodcaller": lambda n: operator.methodcaller("a", n),
    "closure": closure,
    "bound method": lambda n: Step().take,
    "bound built-in method": lambda n: "ab"[n].upper,
    "cached function": lambda n: functools.cache(with_zone),
    "union": lambda n: (int | str, int | None)[n],
    "code": lambda n: (with_zone.__code__, make_row.__code__)[n],
    "cell": types.CellType,
    "weak reference": lambda n: weakref.ref(Odd),
    "memoryview": lambda n: memoryview(bytes([n])),
    "mappingproxy": lambda n: types.MappingProxyType({n: n}),
    "ChainMap": lambda n: collections.ChainMap({n: n}),
    "Counter": lambda n: collections.Counter([n]),
    "OrderedDict": lambda n: collections.OrderedDict({n: n}),
    "deque": lambda n: collections.deque([n]),
    "UserString": lambda n: collections.UserString("ab"[n]),
    "array": lambda n: array("b", [n]),
    "iterator": lambda n: iter((n,)),
    "generator": make_generator,
    "count": itertools.count,
    "zip": lambda n: zip((n,), (n,), strict=True),
    "hash object": lambda n: hashlib.sha256(bytes([n])),
    "SimpleNamespace": lambda n: types.SimpleNamespace(n=n),
    "exception": ValueError,
    "object": lambda n: object(),
    "slice": lambda n: slice(n),
    "property": lambda n: property(with_zone),
    "staticmethod": lambda n: staticmethod(with_zone),
    "match": lambda n: re.match(".", "ab"[n]),
    "context variable": lambda n: contextvars.ContextVar("ab"[n]),
    "c_int": ctypes.c_int,
    "Random": random.Random,
    "StringIO": lambda n: io.StringIO("ab"[n]),
    "NormalDist": lambda n: statistics.NormalDist(n),
    "Template": lambda n: string.Template("ab"[n]),
    "Queue": queue.Queue,
    "Lock": lambda n: asyncio.Lock(),
    "syntax tree": lambda n: ast.parse(str(n)),
    "Signature": lambda n: inspect.signature((with_zone, make_row)[n]),
    "Parameter": lambda n: inspect.Parameter("ab"[n], inspect.Parameter.POSITIONAL_ONLY),
    "Address": lambda n: email.headerregistry.Address("ab"[n]),
    "ZipInfo": lambda n: zipfile.ZipInfo("ab"[n]),
    "selector key": lambda n: selectors.SelectorKey(io.StringIO(), n, n, None),
    "type variable": lambda n: TypeVar("T"),  # type: ignore[misc]
    "compared by identity": IdentityRecord,
    "assignable": Named,
    "assignable through __setattr__": WithSetattr,
    "hidden list": HiddenList,
    "named tuple of a method": lambda n: Pair("ab"[n].upper),
    "datetime with a custom zone": lambda n: dt.datetime(2026, 12, 24, tzinfo=Zone()),
    "token": lambda n: tokenize.TokenInfo(1, "a", (1, n), (1, 1), {"a": 1}),  # type: ignore[arg-type]
}


class Zone(dt.tzinfo):
    """A time zone that is compared by identity."""
