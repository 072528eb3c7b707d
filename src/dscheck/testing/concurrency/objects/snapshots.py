"""Snapshots of results: immutable copies that can be compared although each run has its own objects.

The snapshot of a value is a pair of its class name and its contents, so that True differs from 1:

>>> take_snapshot([1, True])
('builtins.list', (('builtins.int', 1), ('builtins.bool', True)))

The snapshot of an opaque object has its identity and its public data. These are all forms:

    value                        snapshot
    2                            ("builtins.int", 2)
    a list or a dataclass        (class name, tuple of the snapshots of its items or attributes)
    a set or a dict              (class name, frozenset of those of its members or (key, value) pairs)
    an attribute                 Field("Receipt.number", snapshot)
    an object with own __eq__    (class name, CustomValue(object))
    an opaque object             Opaque(object, (class name, items, *fields))
    a part of its data           Opaque(Anonymous(), snapshot)
    an id in its data            Opaque(Anonymous(), Renamed("Receipt.id", snapshot))
    data that cannot be read     Opaque(Anonymous()), a *wildcard*: it matches any anonymous snapshot
"""

from collections import deque
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, fields, is_dataclass
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from functools import cached_property, partial
from itertools import islice
from math import isnan
from pathlib import PurePath
from textwrap import shorten
from types import NoneType, SimpleNamespace
from typing import Any, Final, NamedTuple
from uuid import UUID
from weakref import ReferenceType

from dscheck.common.lexicon.members import ID_WORDS
from dscheck.common.new_builtins import DICT_TYPES
from dscheck.testing.concurrency.objects.object_graph import iter_parts
from dscheck.testing.concurrency.objects.operations import LAST
from dscheck.testing.scheduling.introspection import (
    get_attributes,
    is_among,
    is_subclass,
    is_under_test,
)

_ATOMS: Final = (NoneType, bool, int, str, bytes, range)
_IMMUTABLE: Final = (
    int,
    float,
    complex,
    str,
    bytes,
    Decimal,
    Fraction,
    date,
    time,
    timedelta,
    UUID,
    PurePath,
)
_COLLECTIONS: Final[tuple[Any, ...]] = (list, tuple, deque, set, frozenset)
UNREADABLE: Final = "unreadable"
"""Takes the place of the class name if reading a result has raised an exception."""
_MAX_DEPTH: Final = 80
_MAX_DESCRIBED: Final = 20
"""The text of a result shows the data of this many opaque objects."""


@dataclass(frozen=True, eq=False)
class Opaque:
    value: object
    contents: Any = None
    """A snapshot of its public data. None matches anything."""


@dataclass(frozen=True, eq=False)
class Renamed:
    """A plain value that is compared up to a renaming: the ids 1, 2, 1 match 2, 1, 2, but not 1, 1, 1."""

    group: Hashable
    value: Any
    is_random: bool = False
    """Whether the values follow no order, so that even a race is unlikely to repeat one."""


class Anonymous:
    """Takes the place of the object in an `Opaque` whose identity does not matter."""


def _build_wildcard() -> Opaque:
    return Opaque(Anonymous())


def _build_anonymous(contents: Any) -> Opaque:
    return Opaque(Anonymous(), contents)


class Field(NamedTuple):
    name: str
    """Such as `Statistics.waits`."""
    value: Any


@dataclass(frozen=True, eq=False)
class CustomValue:
    value: object

    def __eq__(self, other: object) -> bool:
        with suppress(Exception):
            return isinstance(other, CustomValue) and bool(self.value == other.value)
        return False

    def __hash__(self) -> int:
        return 0


def take_snapshot(value: Any) -> Any:
    return ResultReader(None).read(value)


def read_public_fields(value: object) -> Opaque | None:
    if not _list_data(value):
        return None
    return _build_anonymous(ResultReader(None)._read_parts(value, type(value).__name__))


class ResultReader:
    """Reads one result.

    Args:
        instance: The object under test. Opaque objects that it still refers to are not read, because other
            calls may be changing them.
    """

    def __init__(self, instance: object) -> None:
        self.uncompared: set[str] = set()
        self.ids: set[str] = set()
        self._instance = instance
        self._opaque: dict[int, object] = {}
        """The opaque objects so far, by id. Each is read only once."""
        self._path: list[int] = []
        """The ids of the values that are being read, outermost first."""

    @cached_property
    def _shared(self) -> set[int]:
        return set(map(id, iter_parts(self._instance)))

    def read(self, value: Any) -> Any:
        name = name_class(value)
        if is_among(type(value), _ATOMS):
            return name, value
        if isinstance(value, float):
            return name, "nan" if isnan(value) else value  # NaN is not equal to itself
        if id(value) in self._path:
            return name, f"cycle to level {self._path.index(id(value))}"
        snapshot = self._descend(value, type(value).__name__, partial(self._read_value, value, name))
        return snapshot or _build_wildcard()

    def describe(self, value: object) -> str:
        """Return the text of a value that has been read, with the data of the opaque objects in it."""
        text = represent(value)
        for part in islice(self._opaque.values(), _MAX_DESCRIBED):
            if (original := represent(part)).endswith(">"):
                data = () if id(part) in self._shared else _list_data(part)
                shown = "".join(f" {name}={shorten(represent(item), 200)}" for name, item in data)
                head = f"<{type(part).__name__} {id(part):#x}" if " at 0x" in original else original[:-1]
                text = text.replace(original, f"{head}{shown}>")
        return text

    def _descend(self, value: object, label: str, read: Callable[[], Any]) -> Any:
        """Return the result of `read`, or None if the value is nested too deeply."""
        if len(self._path) == _MAX_DEPTH:
            self.uncompared.add(label)
            return None
        self._path.append(id(value))
        try:
            return read()
        finally:
            self._path.pop()

    def _read_value(self, value: Any, name: str) -> Any:
        cls = type(value)
        if is_subclass(cls, Mapping):
            return name, frozenset((self.read(key), self.read(item)) for key, item in value.items())
        if is_subclass(cls, Set):
            return name, frozenset(map(self.read, value))
        if issubclass(cls, tuple) and hasattr(cls, "_asdict") and hasattr(cls, "_field_defaults"):
            return name, self._read_fields(value, value._fields)
        if is_subclass(cls, Sequence) and not issubclass(cls, str | bytes):
            return name, tuple(map(self.read, value))
        if is_dataclass(cls) and _defines_equality(cls):
            return name, self._read_fields(value, [field.name for field in fields(value) if field.compare])
        if cls is SimpleNamespace:
            return name, self._read_fields(value, sorted(vars(value)))
        # A function or class may be created again in each call, so only its name is compared.
        if callable(value) and hasattr(value, "__qualname__"):
            return name, value.__qualname__
        if issubclass(cls, ReferenceType):
            return name, self.read(value())
        if hasattr(cls, "tolist"):  # an array, whose == is elementwise
            return name, self.read(value.tolist())
        if issubclass(cls, Enum):
            return name, value._name_ or self.read(value._value_)
        if not _defines_equality(cls):
            return Opaque(value, self._read_data(value, cls.__name__).contents)
        return self._read_custom_value(value, name)

    def _read_fields(self, value: object, names: Iterable[str]) -> tuple[Field, ...]:
        owner = type(value).__name__
        return tuple(Field(f"{owner}.{name}", self.read(getattr(value, name))) for name in names)

    def _read_custom_value(self, value: object, name: str) -> Any:
        """Use a class's own `__eq__`, unless that compares opaque objects, which differ in every run.

        A `Lease` whose `__eq__` compares its connection would never equal the lease of another run. So it is
        compared by its public data instead. `inner` only collects the opaque objects in the attributes of a
        class under test.
        """
        inner = ResultReader(self._instance)
        inner._path = self._path
        if is_under_test(type(value)):
            for item in get_attributes(value).values():
                with suppress(Exception):
                    inner.read(item)
        with suppress(Exception):
            # The second argument of `deepcopy` gives the copy of each id. So the copy has new objects in
            # place of the opaque ones, and differs from the value if `==` compares them.
            if inner._opaque and deepcopy(value, {key: object() for key in inner._opaque}) != value:
                return _build_anonymous(self._read_parts(value, type(value).__name__))
        # An unhashable value may be changed later, so it is copied.
        return name, CustomValue(value if is_subclass(type(value), Hashable) else deepcopy(value))

    def _read_data(self, value: Any, label: str) -> Opaque:
        """Return the snapshot of an opaque object or of something in it, without its identity.

        Objects that the object under test still holds are not compared. Their `label` is added to
        `uncompared`.
        """
        cls = type(value)
        if _is_immutable(cls):
            return _build_anonymous(self.read(value))
        # The value has been read already, or contains itself. The last entry of the path is left out, because
        # `read` has put the value itself there if it is the outermost opaque object.
        if id(value) in self._opaque or id(value) in self._path[:-1]:
            return _build_wildcard()
        if not _defines_equality(cls):
            self._opaque[id(value)] = value
        # A shared object may be changing, except for a tuple.
        if cls is not tuple and id(value) in self._shared:
            self.uncompared.add(label)
            return _build_wildcard()
        return _build_anonymous(self._descend(value, label, partial(self._read_parts, value, label)))

    def _read_parts(self, value: Any, label: str) -> Any:
        cls, read = type(value), partial(self._read_data, label=label)
        items: Any = None
        if mapping := next((base for base in DICT_TYPES if issubclass(cls, base)), None):
            items = frozenset(self._read_entry(label, *entry) for entry in mapping.items(value))
        elif issubclass(cls, BaseException):
            items = read(value.args)
        elif base := next((base for base in _COLLECTIONS if issubclass(cls, base)), None):
            items = (frozenset if base in (set, frozenset) else tuple)(map(read, base.__iter__(value)))
        data = sorted(_list_data(value), key=lambda item: item[0])
        # Nothing could be read, so the report should say that the value was not compared. A bare `object()`
        # and `LAST` have no data to miss.
        if items is None and not data and value is not LAST and cls is not object:
            self.uncompared.add(label)
        named = (
            Field(f"{cls.__name__}.{name}", self._read_named(cls.__name__, name, item)) for name, item in data
        )
        return name_class(value), items, *named

    def _read_entry(self, label: str, key: Any, value: Any) -> tuple[Any, Opaque]:
        key_snapshot = self._read_data(key, label)
        item = self._read_named(label, key, value) if type(key) is str else self._read_data(value, label)
        if is_among(type(key), _ATOMS) and key_snapshot.contents:
            return key_snapshot.contents, item  # with a plain key, `equivalence` can find its partner
        return key_snapshot, item

    def _read_named(self, owner: str, name: str, value: Any) -> Opaque:
        label = f"{owner}.{name}"
        snapshot = self._read_data(value, label)
        # Overlapping calls may take their ids in another order than they take effect, which no sequential run
        # shows.
        if ID_WORDS.isdisjoint(name.lower().split("_")) or value is None or not _is_immutable(type(value)):
            return snapshot
        self.ids.add(label)
        return _build_anonymous(Renamed(label, snapshot.contents))


def _list_data(value: object) -> list[tuple[str, Any]]:
    """Return the public attributes of an object.

    `_size` counts as public if the class has a property `size`. Classes of the standard library and of test
    tools give none, except for `SimpleNamespace`.
    """
    cls = type(value)
    attributes = get_attributes(value) if is_under_test(cls) or cls is SimpleNamespace else {}
    return [
        (name, attributes[name])
        for name in attributes
        if name[0] != "_" or isinstance(getattr(cls, name[1:], None), property)
    ]


def _is_immutable(cls: type) -> bool:
    if is_among(cls, _ATOMS) or issubclass(cls, Enum):
        return True
    return any(base is known for base in cls.__mro__ for known in _IMMUTABLE) and not is_under_test(cls)


def represent(value: object) -> str:
    with suppress(Exception):
        return repr(value)
    return object.__repr__(value)


def name_class(value: object) -> str:
    """Return the name of a value's class. The class itself is new in every run if the test defines it."""
    return f"{type(value).__module__}.{type(value).__qualname__}"


def _defines_equality(cls: type) -> bool:
    return any("__eq__" in vars(base) for base in cls.__mro__[:-1])
