"""Reference equality of values, based on the pickle protocol and independent of the notation's `key`."""

from __future__ import annotations

import copyreg
from collections import OrderedDict, deque
from collections.abc import Hashable
from dataclasses import fields
from enum import Enum
from struct import Struct
from types import BuiltinFunctionType, EllipsisType, FunctionType, ModuleType, NotImplementedType
from typing import Any

from dscheck._engine import Packed
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node

PLAIN = (type(None), bool, int, str, bytes)
NAMES = (Node, Enum, type, FunctionType, ModuleType, EllipsisType, NotImplementedType)


def identity(value: Any) -> Hashable:
    """Return a key that is equal exactly for indistinguishable values."""
    cls = type(value)
    if cls in PLAIN:
        return cls, value
    if cls in (float, complex):
        return cls, repr(value)
    if cls in (tuple, list, Items):
        return cls, tuple(map(identity, value))
    if cls is Packed:
        return identity(value.thaw())
    if cls is frozenset:
        return cls, frozenset(map(identity, value))
    if isinstance(value, set):
        return set, frozenset(map(identity, value))
    if cls is deque:
        return cls, value.maxlen, identity(list(value))
    if isinstance(value, OrderedDict):
        return cls, identity(list(value.items()))
    if isinstance(value, dict):
        return cls, identity(getattr(value, "default_factory", None)), frozenset(map(identity, value.items()))
    if cls is BuiltinFunctionType:
        return cls, value.__qualname__
    if cls is Struct:
        return cls, value.format
    if isinstance(value, NAMES):
        return cls, id(value)
    if isinstance(value, Message):
        return cls, tuple(identity(getattr(value, field.name)) for field in fields(value))
    reduced = copyreg.dispatch_table[cls](value) if cls in copyreg.dispatch_table else value.__reduce_ex__(4)
    return cls, tuple(map(identity, reduced))
