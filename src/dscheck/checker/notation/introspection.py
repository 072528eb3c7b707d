"""Reads all that an object holds without running any user's code, and copies it with changed parts.

Two states are equal only if no model can distinguish their values, and a class's own `==` may ignore
attributes. So values.py compares the parts that `inspect_type` finds:

>>> @dataclass(frozen=True)
... class Entry:
...     term: int
>>> inspect_type(Entry).parts(Entry(2))
[('term', 2)]
>>> rebuild((Entry(2), 7), lambda part: part + 1 if type(part) is int else part)
(Entry(term=3), 8)

A Python class keeps everything in attributes, in a dict or in slots. An extension class (C, Rust, Cython) may
also keep *opaque* data, which cannot be read. That shows in its instance size, which is larger than its
attributes need.

An object's *parts* are its attributes and its *content*, which is whatever else it holds: the items of a
tuple, or the text of a string. A *record* is an object that has only attributes, such as a frozen dataclass.

The base classes of nodes, their copies and hashable containers are defined here, so that values.py can
recognise them without importing their modules.
"""

from collections.abc import Callable, Container, Hashable
from dataclasses import dataclass
from enum import Enum, Flag
from functools import cache, cached_property
from operator import attrgetter, is_
from types import (
    BuiltinFunctionType,
    EllipsisType,
    FunctionType,
    GetSetDescriptorType,
    MemberDescriptorType,
    MethodDescriptorType,
    ModuleType,
    NotImplementedType,
    WrapperDescriptorType,
)
from typing import Any, Self

from dscheck._engine import Packed, freeze
from dscheck.checker.notation.singletons import find_singleton
from dscheck.common.new_builtins import FrozenDict, Sentinel
from dscheck.common.user_frames import is_model_module


class HasIdentity:
    """An object that equals only itself, and that a state refers to without reading it."""


class ComparedByIdentity(HasIdentity):
    """An object that equals only itself. A copy of a value that contains it does not copy it."""

    def __copy__(self) -> Self:
        return self

    def __deepcopy__(self, _: object) -> Self:
        return self


class Storable:
    """An object of dscheck's that a state holds as it does the user's objects. Traces show its `repr`."""


class Ranked(ComparedByIdentity):
    """An object, such as a node, that is ordered by its number instead of its name."""

    _rank: int


class FrozenContainer:
    """A read-only, hashable dict, list or set."""

    def _content(self) -> Hashable:
        """Return everything that distinguishes it from others of its class, as a plain value."""
        raise NotImplementedError

    @classmethod
    def _create(cls, content: Any) -> Self:
        """Return the container with this `_content`."""
        raise NotImplementedError


class NodeCopy:
    """The first base class of the copies of a node, which a model's code may make. They equal that node."""

    _original: Ranked

    def __init_subclass__(cls) -> None:
        """Skip the checks of a node class, which the original class has passed."""

    def _resolve(self) -> Ranked:
        """Return the node, which a state stores instead of this copy."""
        raise NotImplementedError

    def __eq__(self, other: object) -> bool:
        return self._original is (other._original if isinstance(other, NodeCopy) else other)

    def __ne__(self, other: object) -> bool:
        return not self.__eq__(other)

    def __hash__(self) -> int:
        return hash(self._original)


_IDENTITY_CLASSES = (
    HasIdentity,
    type,
    ModuleType,
    FunctionType,
    BuiltinFunctionType,
    MethodDescriptorType,
    WrapperDescriptorType,
    EllipsisType,
    NotImplementedType,
    Sentinel,
)
"""Classes with one instance for each value."""
_ZONE_INFO = "zoneinfo.ZoneInfo"
"""Another such class. It is matched by name, to avoid importing it."""

_BUILTIN_READERS: dict[type, Callable[[Any], Hashable]] = {
    tuple: lambda value: tuple(tuple.__iter__(value)),
    frozenset: lambda value: frozenset(frozenset.__iter__(value)),
    FrozenDict: lambda value: tuple(FrozenDict.items(value)),  # a model can observe their order
    int: int.__int__,
    str: str.__str__,
    bytes: lambda value: bytes.__getitem__(value, slice(None)),
    float: float.__repr__,  # nan is not equal to itself, and 0.0 is equal to -0.0
    complex: complex.__repr__,
}
"""Readers for the content of built-in classes.

They call the built-in class's own methods, so they also work on a subclass that overrides these.
"""

_PATHS = [f"{pure}{system}Path" for pure in ("Pure", "") for system in ("Posix", "Windows")]
_ADDRESSES = [f"IPv{version}{suffix}" for version in "46" for suffix in ("Address", "Network", "Interface")]
_IDENTIFIED_BY_REPR = (
    "builtins.range",
    "decimal.Decimal",
    "fractions.Fraction",
    "datetime.date",
    "datetime.timedelta",
    "datetime.timezone",
    "operator.attrgetter",
    "operator.itemgetter",
    *(f"ipaddress.{name}" for name in _ADDRESSES),
    *(f"{module}.{name}" for module in ("pathlib", "pathlib._local") for name in _PATHS),
)
_LIBRARY_READERS: dict[str, Callable[[Any], Hashable]] = {
    **dict.fromkeys(_IDENTIFIED_BY_REPR, repr),
    **dict.fromkeys(
        ("datetime.datetime", "datetime.time"),
        lambda moment: (repr(moment.replace(tzinfo=None)), moment.tzinfo),
    ),
    "re.Pattern": lambda pattern: (pattern.pattern, pattern.flags),
    "_struct.Struct": lambda struct: struct.format,
    # `Box[int](1)` stores `Box[int]` in the new object.
    **dict.fromkeys(
        ("typing._GenericAlias", "types.GenericAlias"), lambda alias: (alias.__origin__, repr(alias))
    ),
}
"""Readers for immutable library classes whose attributes do not show their content."""

_LOGGER = "logging.Logger"
"""Logging cannot affect a model, so a logger is only its name."""

_CACHED_HASHES = ("_attrs_cached_hash", "__msgspec_cached_hash__")
"""Slots in which attrs and msgspec cache the hash."""

_POINTER_BYTES = tuple.__itemsize__


@dataclass(frozen=True, slots=True)
class TypeInfo:
    is_trusted: bool = False
    """Whether instances are known to be valid values, so that the class needs no further check."""
    has_identity: bool = False
    is_opaque: bool = False
    """Whether instances may hold data that cannot be read."""
    content: Callable[[Any], Hashable] | None = None
    """Returns an instance's content other than attributes, as plain values."""
    slots: tuple[tuple[str, Any], ...] = ()
    dict_descriptor: Any = None
    caches: frozenset[str] = frozenset()
    """Attributes that only cache derived data."""

    def attributes(self, value: object) -> list[tuple[str, Any]]:
        """Return all attributes of an object, including those that its ``==`` ignores."""
        pairs = []
        for name, slot in self.slots:
            try:
                pairs.append((name, slot.__get__(value)))
            except AttributeError:  # never assigned
                continue
        if self.dict_descriptor is not None:
            pairs += sorted(self.dict_descriptor.__get__(value).items())
        return [pair for pair in pairs if pair[0] not in self.caches] if self.caches else pairs

    def parts(self, value: object) -> list[tuple[str, Any]]:
        """Return an object's content (under the empty name) and its attributes."""
        content = [("", self.content(value))] if self.content else []
        return content + self.attributes(value)


@cache
def inspect_type(cls: Any) -> TypeInfo:
    name = f"{cls.__module__}.{cls.__qualname__}"
    if issubclass(cls, _IDENTITY_CLASSES) or name == _ZONE_INFO:
        return TypeInfo(is_trusted=True, has_identity=True)
    if issubclass(cls, Enum):
        return TypeInfo(
            is_trusted=True, content=_read_flag_bits if issubclass(cls, Flag) else _read_enum_name
        )
    if issubclass(cls, FrozenContainer):
        return TypeInfo(is_trusted=True, content=cls._content)
    if name in _LIBRARY_READERS:
        return TypeInfo(is_trusted=True, content=_LIBRARY_READERS[name])
    if any(f"{base.__module__}.{base.__qualname__}" == _LOGGER for base in cls.__mro__):
        return TypeInfo(is_trusted=True, content=attrgetter("name"))
    return inspect_attributes(cls, [object, *_BUILTIN_READERS])


def inspect_attributes(cls: Any, readable: Container[type]) -> TypeInfo:
    """Inspect a class, whose bases among the `readable` ones are not opaque."""
    # An instance is read through the descriptors of the bases, which bypass a user's `__getattribute__`.
    # A nonzero `__dictoffset__` means that instances have a dict. Without the standard descriptor of
    # `__dict__`, that dict cannot be read safely, so the class is opaque.
    bases = [base for base in cls.__mro__ if base not in readable]
    dicts = (vars(base).get("__dict__") for base in cls.__mro__)
    dict_descriptor = next(
        (descriptor for descriptor in dicts if isinstance(descriptor, GetSetDescriptorType)), None
    )
    has_unreadable_dict = dict_descriptor is None and cls.__dictoffset__ != 0
    return TypeInfo(
        is_opaque=any(map(_has_opaque_data, bases)) or has_unreadable_dict,
        content=next((_BUILTIN_READERS[base] for base in cls.__mro__ if base in _BUILTIN_READERS), None),
        slots=tuple(slot for base in bases for slot in _declared_slots(base)),
        dict_descriptor=dict_descriptor,
        caches=frozenset(name for base in bases for name in vars(base) if _is_cache(base, name)),
    )


@cache
def is_internal(cls: type) -> bool:
    """Return whether a class is part of dscheck, or derived from such a class. Its models are no part."""
    modules = (str(base.__module__) for base in cls.__mro__)
    return any(module.partition(".")[0] == "dscheck" and not is_model_module(module) for module in modules)


def is_reserved(cls: type) -> bool:
    """Return whether a class is internal, and the codec must not take its instances apart as objects."""
    return is_internal(cls) and not issubclass(cls, Storable)


def is_rebuilt(value: object) -> bool:
    """Return whether `rebuild` takes a value apart: a tuple, frozenset, frozendict or record."""
    cls: Any = type(value)
    return _is_rebuilt_class(cls) and find_singleton(id(value)) is None


@cache
def _is_rebuilt_class(cls: Any) -> bool:
    info = inspect_type(cls)
    # A trusted class is treated as a whole, and an opaque one cannot be copied. If a class has no `==` of its
    # own, a copy would not equal the original.
    if info.is_trusted or info.is_opaque or cls.__eq__ is object.__eq__:
        return False
    # This attribute marks a `NotAValue`.
    if hasattr(cls, "_invalid_reason"):
        return False
    return issubclass(cls, tuple | frozenset | FrozenDict) or (
        info.content is None and bool(info.slots or info.dict_descriptor)
    )


def rebuild(value: Any, replace: Callable[[Any], Any], *, copies_all: bool = False) -> Any:
    """Apply a function to all parts of a value, innermost first, and then to the value.

    A container or record is copied if one of its parts is replaced, or if `copies_all` is set.
    """
    cls: Any = type(value)
    if issubclass(cls, FrozenContainer):
        before = value._content()
        content = rebuild(before, replace, copies_all=copies_all)
        return replace(value if content is before else value._create(content))
    if cls is Packed:
        thawed = value.thaw_with(lambda part: rebuild(part, replace, copies_all=copies_all))
        return freeze(thawed, keeps_sharing=True)
    if not is_rebuilt(value):
        return replace(value)
    info = inspect_type(cls)
    items: list[Any] = list(info.content(value)) if info.content else []  # type: ignore[call-overload]
    attributes = dict(info.attributes(value))
    old = [*items, *attributes.values()]
    new = [rebuild(part, replace, copies_all=copies_all) for part in old]
    if not copies_all and all(map(is_, old, new)):
        return replace(value)
    # `new` has the items, followed by the attributes. The copy is made without the class's own `__new__`,
    # `__init__` and `__setattr__`, which may take other arguments, or forbid assignment.
    base: Any = next(base for base in (tuple, frozenset, FrozenDict, object) if issubclass(cls, base))
    copied = base.__new__(cls, new[: len(items)]) if info.content else base.__new__(cls)
    for name, part in zip(attributes, new[len(items) :], strict=True):
        object.__setattr__(copied, name, part)
    return replace(copied)


def _read_enum_name(value: Any) -> Hashable:
    return value._name_  # type: ignore[no-any-return]


def _read_flag_bits(value: Any) -> Hashable:
    return value._value_  # type: ignore[no-any-return]


def _is_cache(cls: type, name: str) -> bool:
    return isinstance(vars(cls)[name], cached_property) or name in _CACHED_HASHES


def _declared_slots(cls: type) -> list[tuple[str, Any]]:
    declared = vars(cls).get("__slots__", ())
    private = f"_{cls.__name__.lstrip('_')}"  # Python's prefix for a name such as __x
    names = {
        f"{private}{name}" if name.startswith("__") and not name.endswith("__") else name
        for name in ((declared,) if isinstance(declared, str) else declared)
    }
    return [(name, slot) for name, slot in _member_descriptors(cls) if name in names]


def _member_descriptors(cls: type) -> list[tuple[str, Any]]:
    return [(name, value) for name, value in vars(cls).items() if isinstance(value, MemberDescriptorType)]


def _has_opaque_data(cls: type) -> bool:
    """Return whether a class adds more to the instances of its base than its declared attributes need.

    A class written in Python adds one pointer for each of its slots. It adds one more for the dict and one
    for weak references, if it introduces these and they are stored inside the instance. So with
    `__slots__ = ("a", "b")`, instances are 16 bytes larger on a 64-bit machine. Three things reveal C data:
    another growth in size, another size of the items (for objects of variable length, such as tuples), and
    member descriptors that `__slots__` does not declare.
    """
    base, slots = cls.__base__, _declared_slots(cls)
    assert base is not None, "only object has no base"
    # Newer Python versions store dicts and weak references before the object, at negative offsets.
    # The exception is an offset of minus one pointer: the dict then follows the items of, say, a tuple.
    is_dict_inside = cls.__dictoffset__ == -_POINTER_BYTES or 0 < cls.__dictoffset__ < cls.__basicsize__
    pointers = len(slots)  # the number that this class should add to an instance of its base
    if is_dict_inside and not base.__dictoffset__:
        pointers += 1
    if cls.__weakrefoffset__ > 0 and not base.__weakrefoffset__:
        pointers += 1
    return (
        cls.__basicsize__ - base.__basicsize__ != pointers * _POINTER_BYTES
        or cls.__itemsize__ != base.__itemsize__
        or len(_member_descriptors(cls)) > len(slots)
    )
