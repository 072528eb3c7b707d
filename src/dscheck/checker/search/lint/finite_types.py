"""Tests of a value against the finite parts of an annotation: a Literal, an enum, bool or a class of nodes.

    >>> allows = FiniteTypes(model=object).build_test(list[Literal["up", "down"]])
    >>> allows(["up", "up"]), allows(["up", "dwon"])
    (True, False)

Containers and records (dataclasses and named tuples) are checked for their finite parts. Other types have no
test:

    >>> print(FiniteTypes(model=object).build_test(list[int]))
    None

The functions that take annotations apart return `Any` for whatever is unknown. `model` is the model's class,
which helps to resolve names.
"""

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import partial
from types import NoneType
from typing import Any, Final, Literal, Union, get_args, get_origin

from dscheck.checker.notation.annotations import annotation_of, resolve
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.nodes import Node
from dscheck.common.annotations import is_alias, list_alternatives, list_layers, strip_arguments, unwrap

Test = Callable[[Any], bool]
_MAX_DEPTH: Final = 20
"""How deep an annotation is followed, since type aliases and records can be recursive."""


def find_annotation(cls: type, name: str, model: type) -> Any:
    annotation = annotation_of(cls, name)
    return Any if annotation is None else evaluate(*annotation, model)


def evaluate(annotation: Any, owner: type, model: type) -> Any:
    """Evaluate an annotation of the class `owner`. A search does not depend on it, so an invalid one is no
    error."""
    try:
        return resolve(annotation, owner, "", model)
    except Exception:
        return Any


def find_item_type(annotation: Any) -> Any:
    """Return the type of the items of a set, a list or a `tuple[T, ...]`, or of the keys of a dict."""
    annotation = unwrap(annotation)
    origin, arguments = get_origin(annotation), get_args(annotation)
    if not (arguments and isinstance(origin, type) and issubclass(origin, Collection)):
        return Any
    return arguments[0] if origin is not tuple or arguments[1:] == (...,) else Any


def find_entry_type(annotation: Any) -> Any:
    """Return the type of `x[...]`, for a dict or a sequence."""
    annotation = unwrap(annotation)
    origin, arguments = get_origin(annotation), get_args(annotation)
    if isinstance(origin, type) and issubclass(origin, Mapping):
        return arguments[1] if len(arguments) == 2 else Any
    return find_item_type(annotation)


def format_annotation(annotation: Any, outer: tuple[Any, ...] = ()) -> str:
    """Format an annotation without modules. Aliases are expanded, except for those in `outer`, of which the
    annotation is a part."""
    for layer in list_layers(annotation):
        if is_alias(layer):
            if strip_arguments(layer) in outer:
                break
            outer = (*outer, strip_arguments(layer))
    annotation, format_part = layer, partial(format_annotation, outer=outer)
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Union:
        return " | ".join(map(format_part, arguments))
    if origin is Literal:
        values = (str(value) if isinstance(value, Enum) else repr(value) for value in arguments)
        return f"Literal[{', '.join(values)}]"
    if origin is not None:
        return f"{format_part(origin)}[{', '.join(map(format_part, arguments))}]"
    if annotation is NoneType or annotation is ...:
        return "..." if annotation is ... else "None"
    return getattr(annotation, "__name__", None) or re.sub(r"\b\w++\.", "", str(annotation))


class FiniteTypes:
    def __init__(self, model: type) -> None:
        self._model = model
        self._records: dict[type, Test | None] = {}

    def build_test(self, annotation: Any, depth: int = 0) -> Test | None:
        """Return a test of whether the annotation allows a value; None if it has no finite part."""
        alternatives = list_alternatives(annotation)
        if depth > _MAX_DEPTH:
            return None
        if len(alternatives) > 1:
            return self._build_union_test(alternatives, depth)
        annotation = alternatives[0]
        if get_origin(annotation) is Literal:
            allowed = [(type(literal), literal) for literal in get_args(annotation)]  # since True == 1
            return lambda value: (type(value), value) in allowed
        if get_origin(annotation) is not None:
            return self._build_container_test(annotation, depth)
        if not isinstance(annotation, type):
            return None
        if annotation is bool:
            return lambda value: type(value).__name__ in ("bool", "bool_")  # also NumPy's
        if issubclass(annotation, Enum | Node):
            return lambda value: isinstance(value, annotation)
        if annotation not in self._records:
            self._records[annotation] = None  # ends the recursion if a field has this class too
            self._records[annotation] = self._build_record_test(annotation, depth)
        return self._records[annotation]

    def _build_union_test(self, alternatives: list[Any], depth: int) -> Test | None:
        """Return a test that accepts a value if it has the class of an alternative, and passes its test.

        The class is needed because an alternative without a test would otherwise accept everything: with
        `Literal["up"] | None`, the string "dwon" would pass as None.
        """
        tests = [self.build_test(alternative, depth + 1) for alternative in alternatives]
        if not any(tests):
            return None
        return lambda value: any(
            _has_class(value, alternative) and (test is None or test(value))
            for alternative, test in zip(alternatives, tests, strict=True)
        )

    def _build_container_test(self, annotation: Any, depth: int) -> Test | None:
        """Return a test of a container's items, of a dict's keys, or of each position of a `tuple[A, B]`.

        A value of another shape passes, here and in the test of a record: only the finite parts are checked.
        """
        if (item_type := find_item_type(annotation)) is not Any:
            test = self.build_test(item_type, depth + 1)
            return None if test is None else _build_items_test(test)
        parts = get_args(annotation) if get_origin(annotation) is tuple else ()
        tests = [self.build_test(part, depth + 1) for part in parts]
        if not any(tests):
            return None
        return lambda value: (
            not isinstance(value, tuple)
            or all(test is None or test(part) for test, part in zip(tests, value, strict=False))
        )

    def _build_record_test(self, cls: type, depth: int) -> Test | None:
        tests = {
            name: test
            for name in list_fields(cls)
            if (test := self.build_test(find_annotation(cls, name, self._model), depth + 1))
        }
        if not tests:
            return None

        def test_fields(value: Any) -> bool:
            if type(value) is cls:
                for name, test in tests.items():
                    if not test(getattr(value, name)):
                        return False
            return True

        return test_fields


def _build_items_test(test: Test) -> Test:
    """Return a test of all items of a container. An item that many lists share is tested only once."""
    valid: dict[int, Any] = {}  # by id; holding the items keeps their ids from being reused

    def test_items(value: Any) -> bool:
        if type(value) is Items:  # the stored form of a list
            value = value.items
        elif not _is_container(value):
            return True
        for item in value:
            if id(item) not in valid:
                if not test(unpack(item)):
                    return False
                valid[id(item)] = item
        return True

    return test_items


def list_fields(cls: type) -> list[str]:
    return [field.name for field in fields(cls)] if is_dataclass(cls) else list(getattr(cls, "_fields", ()))


def _is_container(value: Any) -> bool:
    return isinstance(value, Iterable) and not isinstance(value, str | bytes)


def _has_class(value: Any, annotation: Any) -> bool:
    """Return whether a value may have the outer class of an annotation.

    A state stores containers in immutable forms, so any container counts as any other.
    """
    cls = get_origin(annotation) or annotation
    if annotation is Any or not isinstance(cls, type):
        return True
    if get_origin(annotation) is not None and issubclass(cls, Collection):
        return _is_container(value)
    try:
        return isinstance(value, int | float if cls is float else cls)
    except TypeError:  # a protocol or a TypedDict
        return True
