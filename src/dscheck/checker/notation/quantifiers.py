"""The values that an annotation stands for, over which a parameter or the keys of a table range.

An action such as `vote(self, s: Server)` is tried with each value of its parameter's annotation. With the
servers s1 and s2:

    Server | None             s1, s2, None
    tuple[Server, bool]       (s1, False), (s1, True), (s2, False), (s2, True)
    Ballot                    the values that `setup` gave with self.domain(Ballot, ...)
    range(2)                  0, 1
    frozenset[Server]         {}, {s1}, {s2}, {s1, s2}
    int                       cannot be listed

`universe` lists the values of nodes, enums, bool, Literal, declared domains, and their unions and tuples.
`enumerate_range` also handles ranges and subsets. A parameter whose type cannot be listed gets its values
from a log, so the type must be plain data (`is_plain_data`).
"""

from collections import Counter, OrderedDict, deque
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum, Flag
from itertools import combinations, product
from types import NoneType, UnionType
from typing import (
    TYPE_CHECKING,
    Any,
    Final,
    Literal,
    Union,
    get_args,
    get_origin,
)

from dscheck.checker.notation import values
from dscheck.checker.notation.nodes import Node
from dscheck.common.annotations import list_layers, read_types, strip_arguments, unwrap
from dscheck.common.new_builtins import FrozenDict, Sentinel

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout

DICTS: Final = (dict, OrderedDict, Counter, FrozenDict)
CONTAINERS: Final = (tuple, list, deque, set, frozenset, *DICTS)

_MAX_POWERSET_ELEMENTS = 12
"""The size of the largest set whose subsets a parameter may range over."""


def enumerate_range(annotation: Any, layout: Layout, outer: tuple[Any, ...] = ()) -> tuple[Any, ...] | None:
    """List the values of a parameter or table key: a universe, a `range`, or subsets or tuples of these.

    Return None if they cannot be listed.

    This is separate from `universe` because of variables that are sets. If the type of their members has a
    universe, the state has a flag for each possible member from the start. For `set[frozenset[Server]]`, that
    would be a flag for every subset of the servers. Without a universe, only the members that occur get one.
    """
    if (members := universe(annotation, layout)) is not None:
        return members
    annotation = unwrap(annotation)
    if isinstance(annotation, range):
        return tuple(annotation)
    if annotation in outer:
        return None
    origin = get_origin(annotation)
    parts = [enumerate_range(argument, layout, (*outer, annotation)) for argument in get_args(annotation)]
    listed = [part for part in parts if part is not None]
    if not parts or len(listed) < len(parts):
        return None
    if origin is frozenset and len(elements := listed[0]) <= _MAX_POWERSET_ELEMENTS:
        sizes = range(len(elements) + 1)
        return tuple(frozenset(subset) for size in sizes for subset in combinations(elements, size))
    return tuple(product(*listed)) if origin is tuple else None


def universe(annotation: Any, layout: Layout, outer: tuple[Any, ...] = ()) -> tuple[Any, ...] | None:
    """Return every value of a type, in an order that is the same in every process; None if it is not finite.

    Ranges and sets give None too; see `enumerate_range`. `outer` has the types of which this one is a part,
    since an alias can be recursive.
    """
    layers = list_layers(annotation)
    for layer in layers:
        with suppress(KeyError, TypeError):  # an annotation need not be hashable
            return layout.domains[layer]
    annotation = layers[-1]
    if isinstance(annotation, Sentinel):  # it is its own type, like None
        return (annotation,)
    if isinstance(annotation, type):
        return _class_universe(annotation, layout)
    if get_origin(annotation) is None or annotation in outer:
        return None
    return _generic_universe(annotation, layout, outer)


def _class_universe(cls: type, layout: Layout) -> tuple[Any, ...] | None:
    if issubclass(cls, Node):
        return tuple(layout.all(cls))
    if issubclass(cls, Flag):  # every combination of its members
        all_bits = sum(flag.value for flag in cls)
        return tuple(cls(bits) for bits in range(all_bits + 1) if bits & all_bits == bits)
    if issubclass(cls, Enum):
        return tuple(cls)
    return {bool: (False, True), NoneType: (None,)}.get(cls)


def _generic_universe(annotation: Any, layout: Layout, outer: tuple[Any, ...]) -> tuple[Any, ...] | None:
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Literal:
        return arguments
    if isinstance(origin, type) and issubclass(origin, Node):  # such as `Store[int]`
        return _class_universe(origin, layout)
    parts = [universe(argument, layout, (*outer, annotation)) for argument in arguments]
    finite_parts = [part for part in parts if part is not None]
    if len(finite_parts) < len(parts):
        return None
    if origin in (Union, UnionType):  # without duplicates; unlike `==`, `key` keeps 1 and True apart
        return tuple({values.key(value): value for part in finite_parts for value in part}.values())
    return tuple(product(*finite_parts)) if origin is tuple and arguments else None


def is_plain_data(annotation: Any, layout: Layout, outer: tuple[Any, ...] = ()) -> bool:
    """Return whether a log can give the values of a type: whether it is finite, or a state can hold them.

    `outer` has the types whose parts are being examined.
    """
    if universe(annotation, layout) is not None:
        return True
    annotation = unwrap(annotation)
    if isinstance(annotation, range) or annotation in outer:
        return True
    cls, outer = get_origin(annotation) or annotation, (*outer, annotation)
    if cls in (Union, UnionType, *CONTAINERS):
        return all(
            part in (..., Any, object) or is_plain_data(part, layout, outer) for part in get_args(annotation)
        )
    if not isinstance(cls, type):
        return False
    if is_dataclass(cls) or hasattr(cls, "_fields"):
        parts = list_field_types(annotation).values()
        return all(part is Any or is_plain_data(part, layout, outer) for part in parts)
    return annotation in (int, float, str, bytes) or (cls is annotation and values.is_valid_class(cls))


def list_field_types(record: Any) -> dict[str, Any]:
    """Return the type of each field of a dataclass or NamedTuple; `Any` where it is not known."""
    cls, types = strip_arguments(record), read_types(record)
    names = [field.name for field in fields(cls) if field.init] if is_dataclass(cls) else cls._fields
    return {name: types.get(name, Any) for name in names}


def suggest_finite_type(annotation: Any) -> str:
    if isinstance(annotation, tuple | list | set | frozenset):
        listed = ", ".join(map(values.format_value, values.in_order(annotation)))
        return f"{values.format_value(annotation)} is not a type; write Literal[{listed}]"
    if getattr(get_origin(annotation) or annotation, "__name__", "") in ("set", "frozenset", "Set"):
        return (
            f"to range over subsets, write frozenset[T], where T has at most {_MAX_POWERSET_ELEMENTS} "
            "values: a class of nodes, an enum, bool, Literal[...], range(...) or a domain"
        )
    name = getattr(annotation, "__name__", str(annotation))
    type_name = name.capitalize() if name.isidentifier() else "Ballot"
    return (
        f"`{name}` is not a finite type; write a class of nodes, an enum, bool or Literal[...], or declare "
        f'a domain: {type_name} = NewType("{type_name}", int), with self.domain({type_name}, range(3)) in '
        "setup"
    )
