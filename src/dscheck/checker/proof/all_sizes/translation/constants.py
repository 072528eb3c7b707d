"""Converts Python's objects to symbolic values, and back."""

import inspect
from enum import Enum, EnumType, Flag
from types import BuiltinFunctionType, FunctionType, ModuleType, NoneType, UnionType
from typing import Any, Final, NewType

from dscheck.checker.notation.counters import Counter, CounterStart
from dscheck.checker.notation.tables import Each
from dscheck.checker.proof.all_sizes.logic.terms import BOOL, INT, Op, Term, constant
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    SEQUENCES,
    Collection,
    Record,
    Value,
    is_constant,
    make_listed,
    make_tuple,
)
from dscheck.checker.rules.compiler.objects import KINDS, is_plain_enum, list_fields
from dscheck.common.formatting import with_article

_CONTAINERS: Final = {"list": list, "set": set, "frozenset": frozenset}
_ATOMS: Final = (NoneType, str, FunctionType, BuiltinFunctionType, ModuleType, NewType, UnionType, object)
_MAX_ITEMS: Final = 200
_MAX_INT: Final = 2**24


def list_record_fields(cls: Any) -> tuple[str, ...] | None:
    """Return the fields of a class of immutable records without special methods; None for any other class."""
    if not isinstance(cls, type) or (fields := list_fields(cls)) is None:
        return None
    is_frozen = issubclass(cls, tuple) or vars(cls)["__dataclass_params__"].frozen
    return fields if is_frozen and not hasattr(cls, "__getattr__") else None


def lift(value: Any) -> Value:
    """Return the symbolic value of a constant. A container becomes a snapshot."""
    cls: Any = type(value)
    if cls is bool or (cls is int and abs(value) < _MAX_INT):
        return constant(value)
    if cls in _ATOMS or cls is type or (isinstance(value, type) and _is_plain_class(value)):
        return value
    if isinstance(value, Enum) and is_plain_enum(cls) and not isinstance(value, int | float | Flag):
        return value
    if cls is CounterStart:
        return Record(Counter, (constant(value.value),))
    if cls is Each:
        return Record(Each, (lift(value.value),))
    if (fields := list_record_fields(cls)) is not None:
        return Record(cls, tuple(lift(getattr(value, name)) for name in fields))
    kind = "range" if cls is range else KINDS.get(cls)
    if kind in ("tuple", "range", "dict", *_CONTAINERS) and len(value) <= _MAX_ITEMS:
        return _lift_container(kind, value)
    raise Unsupported(f"{with_article(cls.__name__)} object")


def _is_plain_class(cls: type) -> bool:
    """Return whether it is compared by identity, and true."""
    special = ("__eq__", "__hash__", "__bool__", "__len__", "__instancecheck__", "__subclasscheck__")
    bases = inspect.getmro(type(cls))
    metaclasses = [one for one in bases if one.__module__ not in ("builtins", "abc", "enum")]
    return not any(name in vars(one) for one in metaclasses for name in special)


def _lift_container(kind: str | None, value: Any) -> Value:
    if kind == "tuple":
        return make_tuple(*map(lift, value))
    if kind == "dict":
        return make_listed(dict, [make_tuple(lift(key), lift(one)) for key, one in value.items()])
    if kind == "range":
        return make_listed(range, map(lift, value))
    cls = _CONTAINERS[str(kind)]
    return make_listed(cls, map(lift, value if cls is list else sorted(value, key=repr)))


def lower(value: Value) -> Any:
    """Return the object that a value is in every state. A set or dict is refused, since it has no order."""
    match value:
        case Term(op=Op.CONSTANT) if value.sort in (INT, BOOL):
            return value.data
        case Record() if value.cls is tuple:
            return tuple(map(_lower_item, value.values))
        case Collection() if value.cls in (list, tuple) and value.is_definite:
            return value.cls(map(_lower_item, value.list_items()))
    if is_constant(value) and (isinstance(value, NoneType | str) or isinstance(type(value), EnumType)):
        return value
    if type(value) is Collection and value.cls not in SEQUENCES:
        raise Unsupported("this operation on a set or a dict")
    raise Unsupported("this operation on a value that depends on the state or on a free parameter")


def _lower_item(value: Value) -> Any:
    """A result that has the item would have a copy, which misses the later changes of a list."""
    if type(item := lower(value)) is list:
        raise Unsupported("this operation on nested lists")
    return item


def lower_count(value: Value) -> int:
    if type(count := lower(value)) is not int or count < 0:
        raise Unsupported(f"{count!r} as a number of items")
    return count
