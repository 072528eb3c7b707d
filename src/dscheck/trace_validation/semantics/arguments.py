"""Finds the values of an action's parameter that a logged argument may mean.

    the parameter's type    logged     values
    Server                  "s2"       the node s2
    Server                  nothing    every server
    range(3)                "7"        none, so the step does not fit
    int                     "41"       41
    int                     nothing    LogError, because they cannot all be tried

So for a finite type the argument is looked up among the type's members, and for any other it is converted.
"""

import ast
import sys
from collections import deque
from collections.abc import Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import is_dataclass
from decimal import Decimal
from itertools import product
from math import isfinite
from types import UnionType
from typing import TYPE_CHECKING, Any, Final, Union, get_args, get_origin

from dscheck.checker.notation.codec import pack
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.quantifiers import CONTAINERS, DICTS, list_field_types, universe
from dscheck.common.annotations import strip_arguments, unwrap
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.semantics.matching import ATOMS, NUMBER, PARSE_ERRORS, describe, matches

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout

_MAX_CACHED: Final = 10_000
_MAX_EXACT_FLOAT: Final = 2**53
_MAX_SHOWN_MEMBERS: Final = 6


class Parameter:
    """A parameter of a step. `members` is None if its type is not finite."""

    def __init__(self, name: str, annotation: Any, members: Sequence[Any] | None, layout: Layout) -> None:
        self.name, self._annotation, self._members, self._layout = name, annotation, members, layout
        listed = () if members is None or isinstance(members, range) else members
        self.has_only_nodes = bool(listed) and all(isinstance(member, Node) for member in listed)
        self._cache: dict[tuple[type, Any], Sequence[Any]] = {}
        if {*map(type, listed)} in ({int}, {str}):  # each member matches itself, without a search
            self._cache = {(type(member), member): [member] for member in listed}

    def find(self, step: str, logged: Any, printed: str | None) -> Sequence[Any]:
        """Return the values that this parameter may have in a logged step.

        `logged` is the argument in the record, or `...` if there is none. In that case `printed`, its text in
        a label such as `vote(s1)`, is used. If both are missing, every value is possible.
        """
        if logged is ... and printed is not None:
            # Members are compared with the text itself, but a conversion needs the value that it denotes.
            logged = printed if self._members is not None else _parse_printed(printed)
        if self._members is None:
            return self._convert(step, logged)
        if logged is ...:
            # A range such as `range(2**64)` cannot be tried, so `_convert` raises the error for it. The test
            # uses a slice, because `len` of such a range overflows.
            is_huge = bool(self._members[sys.maxsize - 1 :])
            return self._convert(step, logged) if is_huge else self._members
        if isinstance(self._members, range) and not callable(logged):
            return _read_value(self._members, logged, self._layout)
        if type(logged) not in ATOMS:  # only None, bool, int and str are cached; others may be unhashable
            return [member for member in self._members if matches(member, logged)]
        if (values := self._cache.get((type(logged), logged))) is None:
            values = [member for member in self._members if matches(member, logged)]
            if len(self._cache) < _MAX_CACHED:
                self._cache[type(logged), logged] = values
        return values

    def describe_domain(self) -> str:
        members = self._members or ()
        if members[_MAX_SHOWN_MEMBERS:]:
            return ", ".join([*map(describe, members[:3]), "...", describe(members[-1])])
        return ", ".join(map(describe, members)) or "empty"

    def _convert(self, step: str, logged: Any) -> Sequence[Any]:
        if values := _read_value(self._annotation, logged, self._layout):
            return [pack(value, f"the argument {self.name} of {step}") for value in values]
        kind = unwrap(self._annotation)
        name = kind.__name__ if isinstance(kind, type) else str(kind)
        if logged is ... or callable(logged):
            raise LogError(
                f"the log does not give the argument {self.name} of {step}, and the values of {name} cannot "
                f'all be tried; log it in a field "{self.name}", or give the parameter a finite type, '
                "such as range(10)"
            )
        raise LogError(
            f"the argument {self.name} of {step} is {describe(logged)}, which is no {name}; "
            "convert it in a mapping, or change the parameter's type"
        )


def _read_value(annotation: Any, logged: Any, layout: Layout) -> list[Any]:
    """Return the values of a type that a logged value describes.

    The model's declaration has been validated by `is_plain_data`. The values are not frozen yet.
    """
    if annotation is type(logged) and annotation in (int, str):
        return [logged]
    if logged is ... or callable(logged):
        return []
    if (members := universe(annotation, layout)) is not None:
        return [member for member in members if matches(member, logged)]
    annotation = unwrap(annotation)
    if isinstance(annotation, range):
        return [number for number in _read_int(logged) if number in annotation]
    if get_origin(annotation) in (Union, UnionType):
        values = [value for part in get_args(annotation) for value in _read_value(part, logged, layout)]
        # Prefer a value that needs no conversion: for `int | str`, "41" stays a string.
        return [value for value in values if type(value) is type(logged)] or values
    if (get_origin(annotation) or annotation) in CONTAINERS:
        return _read_container(annotation, logged, layout)
    if annotation is Any or annotation is object:
        return [logged]
    if annotation is str:
        return [logged] if type(logged) is str else []
    if annotation in (int, float):
        return _read_int(logged) if annotation is int else _read_float(logged)
    is_instance = isinstance(logged, strip_arguments(annotation))
    return [logged] if is_instance else _read_object(annotation, logged, layout)


def _read_object(annotation: Any, logged: Any, layout: Layout) -> list[Any]:
    cls = strip_arguments(annotation)
    if is_dataclass(cls) or hasattr(cls, "_fields"):
        types = list_field_types(annotation)
        if not isinstance(logged, Mapping) or not logged.keys() <= types.keys():
            return []
        values = product(*(_read_value(types[name], value, layout) for name, value in logged.items()))
        with suppress(TypeError):  # a field is missing
            return [cls(**dict(zip(logged, combination, strict=True))) for combination in values]
    elif cls is Decimal and type(logged) in (int, float):
        return [Decimal(repr(logged))]
    elif type(logged) is str:
        with suppress(ValueError, TypeError, ArithmeticError):
            return [logged.encode() if cls is bytes else getattr(cls, "fromisoformat", cls)(logged)]
    return []


def _read_container(annotation: Any, logged: Any, layout: Layout) -> list[Any]:
    """Return the containers of a type such as `tuple[int, ...]` that a value describes.

    Each item may have several values, so the result has every combination. For `tuple[Server, int]`, the list
    ["s1", "7"] gives only (s1, 7), whereas [..., 7] gives nothing, since an item must be given.
    """
    container = get_origin(annotation) or annotation
    parts = get_args(annotation) or (Any, Any if container in DICTS else ...)
    if type(logged) is str:  # a CSV log, for example, has a container as text, such as "(1, 2)"
        logged = _parse_printed(logged)
    if container in DICTS:
        logged = {} if logged == [] else logged  # `_parse_printed` reads "{}" as an empty set, or []
        if not isinstance(logged, Mapping):
            return []
        key_type, value_type = (*parts, int)[:2]  # `Counter[str]` has only one
        pairs = [
            product(_read_value(key_type, name, layout), _read_value(value_type, value, layout))
            for name, value in logged.items()
        ]
        return [container(dict(items)) for items in product(*pairs)]
    is_set = container in (set, frozenset)
    if not (isinstance(logged, list | tuple | deque) or (isinstance(logged, Set) and is_set)):
        return []
    if container is not tuple or parts[-1] is ...:
        parts = parts[:1] * len(logged)  # `list[T]` and `tuple[T, ...]` have one type for all items
    if len(parts) != len(logged):
        return []
    items = [_read_value(part, item, layout) for part, item in zip(parts, logged, strict=True)]
    with suppress(TypeError):  # a set cannot hold a list
        return [container(combination) for combination in product(*items)]
    return []


def _read_int(logged: Any) -> list[int]:
    if type(logged) is float:  # a float beyond 2**53 may be the result of rounding another integer
        return [int(logged)] if logged.is_integer() and abs(logged) <= _MAX_EXACT_FLOAT else []
    if type(logged) is str and NUMBER.fullmatch(logged):
        number = Decimal(logged)
        return [int(number)] if number == number.to_integral_value() else []
    return [logged] if type(logged) is int else []


def _read_float(logged: Any) -> list[float]:
    if type(logged) in (int, float) or (type(logged) is str and NUMBER.fullmatch(logged)):
        with suppress(OverflowError):
            return [float(logged)] if isfinite(float(logged)) else []
    return []


def parse_label(label: str) -> list[str | None]:
    """Return each argument in a label as a trace prints it; None for one that is no plain value.

    >>> parse_label("put(s1, 'k', Entry(1))")
    ['s1', "'k'", None]
    """
    with suppress(*PARSE_ERRORS):
        if isinstance(call := ast.parse(label.strip(), mode="eval").body, ast.Call):
            return [ast.unparse(argument) if _is_plain(argument) else None for argument in call.args]
    return []


def _is_plain(node: ast.expr) -> bool:
    if isinstance(node, ast.Tuple | ast.Set):
        return all(map(_is_plain, node.elts))
    if isinstance(node, ast.Dict):  # traces print the empty set as {}, which Python parses as a dict
        return not node.keys
    return isinstance(node.operand if isinstance(node, ast.UnaryOp) else node, ast.Constant | ast.Name)


def _parse_printed(text: str) -> Any:
    """Return the value of a literal, with names as strings and tuples and sets as lists; else the text."""
    try:
        return _evaluate(ast.parse(text, mode="eval").body)
    except PARSE_ERRORS:
        return text


def _evaluate(node: ast.expr) -> Any:
    if isinstance(node, ast.Tuple | ast.Set | ast.List):
        return [_evaluate(item) for item in node.elts]
    if isinstance(node, ast.Dict) and not node.keys:
        return []
    return node.id if isinstance(node, ast.Name) else ast.literal_eval(node)
