"""Describes objects to the engine, and builds those of its values that are no built-in containers.

An object is *composite* if the engine knows all that it can do: a built-in container, or a *record*, which is
an instance of a dataclass or NamedTuple with the generated methods. Any other object is an atom.
"""

import inspect
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from dataclasses import MISSING, dataclass, fields, is_dataclass
from enum import Enum, Flag
from fractions import Fraction
from functools import cache
from itertools import chain
from types import FunctionType, MethodType, ModuleType, NoneType
from typing import Any, Final

from dscheck._engine import NodeBase, NotCompiled
from dscheck.checker.notation.classes import describe_class
from dscheck.checker.notation.codec import SortedSet
from dscheck.checker.notation.constants import ReadOnlyDict, ReadOnlyList, ReadOnlySet
from dscheck.checker.notation.introspection import NodeCopy, inspect_type
from dscheck.checker.notation.messages import refuse_assignment, unwrap_hash
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.singletons import find_singleton
from dscheck.checker.notation.values import is_immutable, key
from dscheck.checker.rules.compiler import code
from dscheck.checker.rules.compiler.code import NodeOp

KINDS: Final[dict[type, str]] = {
    **{cls: cls.__name__ for cls in (tuple, list, deque, dict, set, frozenset)},
    ReadOnlyList: "list",
    ReadOnlyDict: "dict",
    ReadOnlySet: "set",
    SortedSet: "set",
}
NUMBERS_AND_TEXTS: Final = frozenset((NoneType, bool, int, float, Fraction, str, bytes))
"""Classes whose operations are pure, and whose values are totally ordered if they are ordered at all."""

_NOT_GIVEN: Final = object()
_MAX_ITEMS: Final = 65_536
_MAX_INT: Final = 2**31 - 1
_COMPARISONS: Final = ("__lt__", "__le__", "__gt__", "__ge__")
_OPERATORS: Final = ("add", "sub", "mul", "mod", "or", "and", "xor")
_CHANGES_BEHAVIOUR: Final = (
    *("__eq__", "__ne__", "__hash__", "__bool__", "__len__", "__iter__", "__reversed__", "__contains__"),
    *("__getitem__", "__getattribute__", "__setattr__", "__call__", "__class__", "__copy__", "__deepcopy__"),
    *("__reduce__", "__reduce_ex__", "__getstate__", "__setstate__", "__new__", "__init__", "__del__"),
    *(f"__{side}{name}__" for name in _OPERATORS for side in ("", "r", "i")),
    *_COMPARISONS,
)
"""The methods of a record that the engine implements itself, or takes to be absent."""


@dataclass(frozen=True, slots=True)
class Atom:
    """See `Atom` in program.rs."""

    value: Any
    equality: str = "unknown"
    is_unique: bool = False
    is_storable: bool = False
    is_node: bool = False
    rank: int | None = None
    plain: int | str | None = None
    name: str = ""
    fields: Sequence[str] = ()
    is_ordered: bool = False
    is_frozen: bool = False
    is_tuple: bool = False


class Objects:
    def __init__(self) -> None:
        self._first: dict[Hashable, Any] = {}
        """One object for each number or text that is an atom."""

    def describe(self, value: Any) -> tuple[str | type, Sequence[Any]] | Atom:
        """Return the kind or class of a composite object with its items, or else its atom."""
        cls: Any = type(value)
        if find_singleton(id(value)):
            return self.describe_atom(value)
        if cls in KINDS and len(value) <= _MAX_ITEMS and getattr(value, "maxlen", None) is None:
            return KINDS[cls], [*chain(*value.items())] if isinstance(value, dict) else [*_iterate(value)]
        if cls is range and max(map(abs, bounds := (value.start, value.stop, value.step))) <= _MAX_INT:
            return "range", bounds
        if cls is MethodType:
            return "method", (value.__func__, value.__self__)
        if (names := list_fields(cls)) is not None and _has_only(value, names):
            return cls, [getattr(value, name) for name in names]
        return self.describe_atom(value)

    def describe_atom(self, value: Any) -> Atom:
        cls: Any = type(value)
        if cls in NUMBERS_AND_TEXTS and value == value:  # NaN is not
            return Atom(self._first.setdefault(key(value), value), "callout", is_storable=True)
        if isinstance(value, Enum) and not isinstance(value, Flag):
            return _describe_member(value)
        if issubclass(cls, NodeCopy) or not is_compared_by_identity(cls):
            return Atom(value)
        is_value = inspect_type(cls).has_identity and is_immutable(value)
        is_storable = is_value and not (find_singleton(id(value)) or isinstance(value, Model | ModuleType))
        if isinstance(value, Node):
            is_plain = all(getattr(cls, name) is getattr(NodeBase, name) for name in _COMPARISONS)
            return Atom(value, "identity", True, True, True, value._rank) if is_plain else Atom(value)
        if not isinstance(value, type):
            return Atom(value, "identity", is_unique=True, is_storable=is_storable)
        names, options = list_fields(value), getattr(value, "__dataclass_params__", None)
        return Atom(
            value,
            "identity",
            is_unique=True,
            is_storable=is_storable,
            name=f"{value.__module__}.{value.__qualname__}",
            fields=names or (),
            is_ordered=bool(options and options.order),
            is_frozen=bool(options and options.frozen),
            is_tuple=issubclass(value, tuple),
        )


def _iterate(container: Any) -> Any:
    return set.__iter__(container) if isinstance(container, set) else container  # without sorting it


@cache
def is_compared_by_identity(cls: Any) -> bool:
    """Return whether the instances equal only themselves, and are true."""
    base = NodeBase if issubclass(cls, Node) else object
    has_truth = hasattr(cls, "__len__") or hasattr(cls, "__bool__")
    is_plain = all(
        inspect.getattr_static(cls, name) is vars(base)[name] for name in ("__eq__", "__ne__", "__hash__")
    )
    return is_plain and (issubclass(cls, type(Enum)) or not has_truth)


def _describe_member(member: Enum) -> Atom:
    cls = type(member)
    if not is_plain_enum(cls):
        return Atom(member, is_unique=True)
    rank = list(cls.__members__).index(member.name)
    if not isinstance(member, int | str):
        return Atom(member, "identity", is_unique=True, is_storable=True, rank=rank)
    plain = int.__int__(member) if isinstance(member, int) else str.__str__(member)
    return Atom(member, "callout", is_unique=True, is_storable=True, rank=rank, plain=plain)


@cache
def is_plain_enum(cls: type[Enum]) -> bool:
    """Return whether no special method of an enum is the user's."""
    bases = [base for base in cls.__mro__ if base.__module__ != "enum" and base not in (int, str, object)]
    methods = ((name, one) for base in bases for name, one in vars(base).items() if type(one) is FunctionType)
    has_own = any(name.startswith(("__", "_missing_")) and one.__module__ != "enum" for name, one in methods)
    return not has_own and all(isinstance(base, type(Enum)) for base in bases)


@cache
def list_fields(cls: Any) -> tuple[str, ...] | None:
    """Return the fields of a class of records; None for any other class."""
    is_named_tuple = issubclass(cls, tuple) and "_fields" in vars(cls) and cls.__bases__ == (tuple,)
    if not (is_named_tuple or "__dataclass_params__" in vars(cls)):
        return None
    description = describe_class(cls)
    if description.kind not in ("tuple", "record", "frozen record") or description.has_own_caches:
        return None
    if description.keeps_sharing or type(cls).__call__ is not type.__call__ or inspect.isabstract(cls):
        return None
    if is_named_tuple:
        return None if (vars(cls).keys() - {"__new__"}) & {*_CHANGES_BEHAVIOUR} else tuple(cls._fields)
    options, names = cls.__dataclass_params__, tuple(field.name for field in fields(cls))
    generated = {"__init__", "__eq__", "__hash__", *(_COMPARISONS if options.order else ())}
    generated |= {"__setattr__", "__getstate__", "__setstate__"} if options.frozen else set()
    for name in _CHANGES_BEHAVIOUR:
        owner = next((base for base in cls.__mro__[:-1] if name in vars(base)), None)
        if owner is not None and vars(owner)[name] is refuse_assignment:
            continue
        if owner is not None and not (owner is cls and name in generated and _is_generated(vars(cls)[name])):
            return None
    is_plain = all(field.init and field.compare and field.hash is None for field in fields(cls))
    has_descriptor = any(hasattr(type(inspect.getattr_static(cls, name, None)), "__get__") for name in names)
    is_whole = options.eq and options.init and tuple(_list_parameters(cls)) == tuple(sorted(names))
    return names if is_plain and is_whole and (not has_descriptor or "__slots__" in vars(cls)) else None


def _list_parameters(cls: Any) -> list[str]:
    method = cls.__init__.__code__
    return sorted(method.co_varnames[1 : method.co_argcount + method.co_kwonlyargcount])


def _is_generated(method: Any) -> bool:
    method = unwrap_hash(method)
    if method is None or getattr(method, "__module__", "") == "dataclasses":
        return True
    return isinstance(method, FunctionType) and method.__code__.co_filename == "<string>"


def _has_only(record: Any, names: tuple[str, ...]) -> bool:
    """Return whether a record has all its fields and no other attribute; a mutable one in their order."""
    if not hasattr(record, "__dict__"):
        return all(hasattr(record, name) for name in names)
    cls: Any = record.__class__
    found = tuple(name for name in vars(record) if name not in inspect_type(cls).caches)
    is_sealed = vars(record).get("_packed") is not None
    return not is_sealed and ({*found} == {*names} if cls.__dataclass_params__.frozen else found == names)


def build(kind: Any, items: list[Any]) -> Any:
    """Return the object for a composite value, without running a record's constructor."""
    if isinstance(kind, str):
        builders: dict[str, Callable[..., Any]] = {"range": range, "method": MethodType, "iterator": iter}
        return deque(items) if kind == "deque" else builders[kind](*items)
    names = list_fields(kind) or ()
    if issubclass(kind, tuple):
        return tuple.__new__(kind, items)
    record: Any = object.__new__(kind)
    for name, item in zip(names, items, strict=True):
        object.__setattr__(record, name, item)
    return record


def lower_constructor(cls: Any) -> code.Function:
    """Return the function that a call of a record's class amounts to."""
    names = list_fields(cls)
    if names is None:
        if is_dataclass(cls) or hasattr(cls, "_fields"):
            raise NotCompiled(f"{cls.__name__} has a special method or an option that is not compiled")
        raise NotCompiled(f"it calls {cls.__name__}, which is not compiled")
    if not is_dataclass(cls):
        defaults = dict(zip(reversed(names), reversed(cls.__new__.__defaults__ or ()), strict=False))
        body = code.Node(
            NodeOp.RECORD, [code.Node(NodeOp.LOCAL, (), 1 + index) for index in range(len(names))], cls
        )
        return code.Function(names, 0, len(names), defaults, 1 + len(names), code.Node(NodeOp.RETURN, [body]))
    parameters = [field.name for field in sorted(fields(cls), key=lambda field: bool(field.kw_only))]
    defaults, values = {}, []
    for field in fields(cls):
        value = code.Node(NodeOp.LOCAL, (), 1 + parameters.index(field.name))
        if field.default_factory is not MISSING:
            defaults[field.name] = _NOT_GIVEN
            is_missing = code.Node(NodeOp.IS, [value, code.constant(_NOT_GIVEN)])
            value = code.Node(NodeOp.IF, [is_missing, code.call(field.default_factory), value])
        elif field.default is not MISSING:
            defaults[field.name] = field.default
        values.append(value)
    record, kept = code.Node(NodeOp.RECORD, values, cls), code.Node(NodeOp.LOCAL, (), 1 + len(names))
    body = code.Node(NodeOp.RETURN, [record])
    if hasattr(cls, "__post_init__"):
        finish = code.Node(NodeOp.ASSIGN, [code.Node(NodeOp.CALL_METHOD, [kept], "__post_init__")])
        body = code.Node(
            NodeOp.BLOCK, [code.Node(NodeOp.ASSIGN, [record, kept]), finish, code.Node(NodeOp.RETURN, [kept])]
        )
    positional = sum(not field.kw_only for field in fields(cls))
    return code.Function(parameters, 0, positional, defaults, 2 + len(names), body)
