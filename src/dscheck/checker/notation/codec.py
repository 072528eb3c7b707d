"""The codec between a model's objects and the immutable values of its states.

An object without containers is stored as it is. Any other becomes a `Packed`, and each method that reads it
gets built-in objects again:

>>> packed = pack({"b": [1], "a": {2}}, "an example")
>>> packed.thaw(), packed.thaw() is packed.thaw(), pack((1, "a"), "an example")
({'b': [1], 'a': {2}}, False, (1, 'a'))

The engine does the work (engine/src/python/values/). This module describes the classes to it.
"""

from __future__ import annotations

import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Hashable
from dataclasses import fields, is_dataclass
from enum import Enum, Flag
from types import SimpleNamespace
from typing import Any, Final, NamedTuple, NoReturn, Self

from dscheck._engine import InvalidValue, Packed, SortedSetBase, configure_codec, freeze
from dscheck.checker.notation.introspection import NodeCopy, Ranked, inspect_type
from dscheck.checker.notation.values import (
    NotAValue,
    find_problem,
    format_value,
    in_order,
    is_valid_class,
    key,
)
from dscheck.common.errors import ModelError

DICT_CLASSES: Final = (dict, defaultdict, Counter, OrderedDict)


def hide_dict(self: object) -> NoReturn:
    """The getter of `__dict__` in a subclass of a built-in container, since that has none."""
    raise AttributeError(f"'{self.__class__.__name__}' object has no attribute '__dict__'")


class SortedSet(SortedSetBase):
    """A thawed set. It iterates in canonical order, since that of a `set` differs between processes."""

    _order: tuple[Any, ...] = ()
    """Its possible members, or those that it had when it was thawed, in canonical order; or none."""
    __dict__ = property(hide_dict)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return set

    def pop(self) -> Any:
        if not self:
            return super().pop()
        self.remove(first := next(iter(self)))
        return first

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (list(self),)

    def __copy__(self) -> Self:
        return type(self)(self)

    def __repr__(self) -> str:
        return format_value({*self}) if self else "set()"


class HashOrderedSet(SortedSet):
    """A thawed set that differs from a plain one only by its class; see stand_ins.py."""

    __iter__, pop = set.__iter__, set.pop

    def __repr__(self) -> str:
        return f"{{{', '.join(map(repr, self))}}}" if self else "set()"


SortedSet.__name__ = HashOrderedSet.__name__ = "set"  # for Python's own error messages


class Proxy(NotAValue):
    """An object through which a tracked run accesses a container, such as a set variable."""

    builtin: Any
    """The `BorrowedContainer` that it stands for; None if the state has the content."""

    is_table = False

    def to_builtin(self) -> Any:
        """Return a built-in container with the same children."""
        raise NotImplementedError


def pack(value: Any, context: object, *, keeps_sharing: bool = False) -> Any:
    """Return the value that a state stores for an object. `context` begins the message of a ModelError."""
    try:
        return freeze(value, keeps_sharing=keeps_sharing)
    except InvalidValue as error:
        raise ModelError(f"{context}: {error}") from None


def pack_whole(value: Any) -> Any:
    """Like `pack`, but a container that occurs twice in the object is thawed as one object."""
    return freeze(value, keeps_sharing=True)


def unpack(value: Any) -> Any:
    return value.thaw() if type(value) is Packed else value


def copy_value(value: Any) -> Any:
    """Return a deep copy of an object, or the object itself if a state cannot hold it."""
    try:
        return unpack(freeze(value))
    except InvalidValue:
        return value


def is_packed(value: Any) -> bool:
    """Return whether a state can hold an object, and it has a container."""
    try:
        return type(freeze(value)) is Packed
    except InvalidValue:
        return False


def is_constant(value: object) -> bool:
    """Return whether an object is one of a model's read-only lists, dicts and sets."""
    return hasattr(type(value), "_builtin_class")


class _Description(NamedTuple):
    """How the engine takes the instances of a class apart. See `Class` in classes.rs."""

    kind: str
    built: type
    fields: list[tuple[str, bool]]
    has_dict: bool
    caches: list[str]
    has_own_caches: bool = False


_KINDS: Final[dict[type, str]] = {
    **{cls: cls.__name__ for cls in (dict, list, set, tuple, frozenset, deque, defaultdict, OrderedDict)},
    **{cls: cls.__name__ for cls in (bytearray, SimpleNamespace)},
    SortedSet: "set",
    HashOrderedSet: "set",
    Counter: "dict",
}


def _describe_class(cls: Any) -> _Description:
    if kind := _KINDS.get(builtin := getattr(cls, "_builtin_class", cls)):
        return _Description(kind, SortedSet if kind == "set" else builtin, [], cls is SimpleNamespace, [])
    kind, info = _find_kind(cls), inspect_type(cls)
    if not kind.endswith("record"):
        return _Description(kind, cls, [], False, [])
    slots = [name for name, _ in info.slots if name not in info.caches]
    declared = [field.name for field in fields(cls)] if is_dataclass(cls) and info.dict_descriptor else []
    names = [(sys.intern(name), name in slots) for name in dict.fromkeys([*declared, *slots])]
    caches = [*map(sys.intern, info.caches)]
    return _Description(kind, cls, names, info.dict_descriptor is not None, caches, _has_own_caches(cls))


def _has_own_caches(cls: Any) -> bool:
    return bool(inspect_type(cls).caches - {"_key", "_packed"})


def _find_kind(cls: Any) -> str:
    if issubclass(cls, Proxy | NodeCopy):
        return "proxy"
    if issubclass(cls, Ranked | type) or (issubclass(cls, Enum) and not issubclass(cls, Flag)):
        return "identity"
    info = inspect_type(cls)
    if info.is_trusted or info.is_opaque or issubclass(cls, NotAValue) or cls.__eq__ is object.__eq__:
        return "leaf"
    if info.content:
        is_named_tuple = issubclass(cls, tuple) and not (info.slots or info.dict_descriptor)
        return "tuple" if is_named_tuple and is_valid_class(cls) else "leaf"
    if getattr(vars(cls).get("__dataclass_params__"), "frozen", False):
        return "frozen record" if is_valid_class(cls) else "leaf"
    is_mutable = cls.__hash__ is None or (not is_valid_class(cls) and is_dataclass(cls))
    return "record" if is_mutable and not _has_own_caches(cls) else "leaf"


def _identify_leaf(value: object) -> Hashable:
    if problem := find_problem(value):
        if type(value).__hash__ is None and _has_own_caches(type(value)):
            name = type(value).__name__
            problem = f"{name} is mutable and has a cached_property, which may be outdated; write @property"
        raise InvalidValue(problem)
    return key(value)


def _resolve_proxy(proxy: Any) -> tuple[object, object]:
    """Return the object that identifies a proxy, and its content. A copy of a node stands for the node."""
    if isinstance(proxy, NodeCopy):
        return proxy._original, proxy._resolve()
    return proxy.builtin.container if proxy.builtin else proxy, proxy.to_builtin()


def _sort_members(members: SortedSet) -> list[Any]:
    listed = [member for member in members._order if member in members]
    return listed if len(listed) == len(members) else in_order({*members})


configure_codec(
    _describe_class, _identify_leaf, _resolve_proxy, _sort_members, [dict, list, SortedSet, tuple, set]
)
