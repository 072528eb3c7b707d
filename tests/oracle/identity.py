"""Reference equality of values, based on the pickle protocol and independent of the notation's `key`."""

from __future__ import annotations

import copyreg
from collections import OrderedDict
from collections.abc import Hashable
from dataclasses import fields
from enum import Enum
from types import BuiltinFunctionType, EllipsisType, FunctionType, NotImplementedType
from typing import Any

from dscheck.checker.notation.frozen import Frozen, FrozenMapping
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.sequences import Items

PLAIN = (type(None), bool, int, str, bytes)
NAMES = (Node, Enum, type, FunctionType, EllipsisType, NotImplementedType)


def identity(value: Any) -> Hashable:
    """Return a key that is equal exactly for indistinguishable values."""
    cls = type(value)
    if cls in PLAIN:
        return cls, value
    if cls in (float, complex):
        return cls, repr(value)
    if cls in (tuple, list, Items):
        return cls, tuple(map(identity, value))
    if cls is frozenset:
        return cls, frozenset(map(identity, value))
    if isinstance(value, OrderedDict):
        return cls, identity(list(value.items()))
    if isinstance(value, FrozenMapping):
        return cls, identity(getattr(value, "default_factory", None)), identity(frozenset(value.items()))
    if isinstance(value, Frozen):
        content = frozenset(value) if isinstance(value, set) else list(value)
        return cls, getattr(value, "maxlen", None), identity(content)
    if cls is dict:
        return cls, frozenset((name, identity(part)) for name, part in value.items())
    if cls is BuiltinFunctionType:
        return cls, value.__qualname__
    if isinstance(value, NAMES):
        return cls, id(value)
    if isinstance(value, Message):
        return cls, tuple(identity(getattr(value, field.name)) for field in fields(value))
    reduced = copyreg.dispatch_table[cls](value) if cls in copyreg.dispatch_table else value.__reduce_ex__(4)
    return cls, tuple(map(identity, reduced))
