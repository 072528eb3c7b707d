"""Describes each class to the engine, which takes its instances apart and builds them again.

>>> from queue import Queue
>>> [describe_class(cls).kind for cls in (dict, Queue, range)]
['dict', 'record', 'leaf']

Besides plain data, a state can hold *objects*: instances of any class whose state can be read, also with the
help of an adapter (adapters.py). Their code may depend on identity without using `is`, and they often refer
to each other. So a value with an object records which of its containers are one.
"""

import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from dataclasses import fields, is_dataclass
from enum import Enum, Flag
from types import BuiltinFunctionType, FunctionType, SimpleNamespace
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.adapters import Adapter, find_adapter, is_compared_by_identity
from dscheck.checker.notation.introspection import HasIdentity, inspect_type, is_internal, is_reserved
from dscheck.checker.notation.singletons import WithIdentity, WithoutIdentity
from dscheck.checker.notation.values import (
    NotAValue,
    is_global_function,
    is_immutable,
    is_unbound,
    is_valid_class,
)
from dscheck.common.user_frames import is_user_code


class Description(NamedTuple):
    """See `Class` in classes.rs."""

    kind: str
    described: type
    built: type
    fields: tuple[tuple[str, bool], ...] = ()
    has_dict: bool = False
    caches: tuple[str, ...] = ()
    has_own_caches: bool = False
    keeps_sharing: bool = False
    """Whether the instances are objects, and not plain data."""
    has_identity: bool = False
    is_weak: bool = False
    needs_children: bool = False
    adapter: Adapter | None = None
    find_leaf_class: Callable[[Any], type | None] | None = None


class _Leaf:
    """To the engine, the class of an immutable value whose class also has mutable instances."""


_KINDS: Final[dict[type, str]] = {
    **{cls: cls.__name__ for cls in (dict, list, set, tuple, frozenset, deque, defaultdict, OrderedDict)},
    **{cls: cls.__name__ for cls in (bytearray, SimpleNamespace)},
    Counter: "dict",
    _Leaf: "leaf",
    WithIdentity: "singleton",
    WithoutIdentity: "singleton",
}


class _FunctionClasses(dict[FunctionType, type | None]):
    """The leaf class of each function, which the codec needs for every frame. A hit runs no Python code."""

    def __missing__(self, function: FunctionType) -> type | None:
        if not is_global_function(function):
            return None
        if "<locals>" not in function.__code__.co_qualname:  # a decorator's result may lose its global name
            self[function] = HasIdentity
        return HasIdentity


_FINDERS: Final[dict[type, Callable[[Any], type | None]]] = {
    FunctionType: _FunctionClasses().__getitem__,
    BuiltinFunctionType: lambda function: HasIdentity if is_unbound(function) else None,
}
"""The `find_leaf_class` of the classes whose valid values are identified by their address."""

_descriptions: dict[int, Description] = {}
"""By the id of the class."""


def describe_class(cls: type) -> Description:
    if (description := _descriptions.get(id(cls))) is None:
        description = _descriptions[id(cls)] = _describe(cls)
    return description


def find_described(address: int) -> type | None:
    return _descriptions[address].described if address in _descriptions else None


def _describe(cls: Any) -> Description:
    if kind := _KINDS.get(builtin := getattr(cls, "_builtin_class", cls) if is_internal(cls) else cls):
        return Description(
            kind, cls, builtin, has_dict=cls is SimpleNamespace, has_identity=cls is WithIdentity
        )
    if any(base.__name__ == "MagicMixin" for base in cls.__mro__):  # examining a MagicMock creates more
        return Description("leaf", cls, cls)
    kind = _find_kind(cls)
    if kind.endswith("record"):
        return _describe_record(kind, cls, inspect_type(cls).caches)
    return (_describe_object(cls) if kind == "leaf" else None) or Description(kind, cls, cls)


def _find_kind(cls: Any) -> str:
    """Return the kind of a class of plain data, and "leaf" for any other."""
    info = inspect_type(cls)
    if (info.has_identity and cls not in _FINDERS) or (issubclass(cls, Enum) and not issubclass(cls, Flag)):
        return "identity"
    if info.is_trusted or info.is_opaque or issubclass(cls, NotAValue) or cls.__eq__ is object.__eq__:
        return "leaf"
    if info.content:
        is_named_tuple = issubclass(cls, tuple) and not (info.slots or info.dict_descriptor)
        return "tuple" if is_named_tuple and is_valid_class(cls) else "leaf"
    if getattr(vars(cls).get("__dataclass_params__"), "frozen", False):
        return "frozen record" if is_valid_class(cls) else "leaf"
    is_mutable = cls.__hash__ is None or (not is_valid_class(cls) and is_dataclass(cls))
    is_data = is_mutable and not _has_own_caches(info.caches) and (is_dataclass(cls) or not is_installed(cls))
    return "record" if is_data else "leaf"


def is_installed(cls: type) -> bool:
    file = getattr(sys.modules.get(cls.__module__), "__file__", None)
    return isinstance(file, str) and not is_user_code(file) and not is_internal(cls)


def _has_own_caches(caches: frozenset[str]) -> bool:
    return bool(caches - {"_key", "_packed"})


def _describe_record(kind: str, cls: Any, caches: frozenset[str]) -> Description:
    info = inspect_type(cls)
    slots = [name for name, _ in info.slots if name not in caches]
    declared = [field.name for field in fields(cls)] if is_dataclass(cls) and info.dict_descriptor else []
    return Description(
        kind,
        cls,
        cls,
        fields=tuple((sys.intern(name), name in slots) for name in dict.fromkeys([*declared, *slots])),
        has_dict=info.dict_descriptor is not None,
        caches=tuple(map(sys.intern, caches)),
        has_own_caches=_has_own_caches(caches),
        has_identity=kind == "record" and is_compared_by_identity(cls),
    )


def _describe_object(cls: Any) -> Description | None:
    """Return None if the instances are all immutable values, or all invalid."""
    info = inspect_type(cls)
    if is_reserved(cls) or (info.is_trusted and cls not in _FINDERS):
        return None
    if (adapter := find_adapter(cls)) is not None:
        description = Description(
            adapter.kind,
            cls,
            cls,
            fields=tuple((name, True) for name in adapter.fields),
            has_identity=adapter.has_identity,
            is_weak=adapter.is_weak,
            needs_children=adapter.needs_children,
            adapter=adapter,
        )
    elif info.is_opaque or info.content:
        return None
    else:  # what a `cached_property` has stored is part of the state, since it may be outdated
        description = _describe_record("record", cls, frozenset())
    find_leaf_class = _FINDERS.get(cls, _find_leaf_class) if is_valid_class(cls) else None
    return description._replace(keeps_sharing=True, find_leaf_class=find_leaf_class)


def _find_leaf_class(value: object) -> type | None:
    return _Leaf if is_immutable(value) else None


def is_object(value: object) -> bool:
    """Return whether something is a mutable object, and neither plain data nor an immutable value."""
    description = describe_class(type(value))
    return description.keeps_sharing and not (
        description.find_leaf_class and description.find_leaf_class(value)
    )


def is_record(value: object) -> bool:
    """Return whether something has parts, and is no built-in container."""
    description = describe_class(cls := type(value))
    is_plain = description.kind in ("record", "frozen record", "tuple") and not description.keeps_sharing
    return (is_plain and cls is not tuple) or is_object(value)
