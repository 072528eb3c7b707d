"""Comparisons that always have the same result by mistake, such as `role == "laeder"`.

Many invariants say that some value is never reached, so a comparison with an unreached value is not enough
for a doubt. One of these must apply:

* The annotation excludes the value: `role` is a `Literal["leader", "follower"]`.
* The value is a string that no state holds, and that the model's files mention only in comparisons.
* An expression is compared with itself: `a.term == a.term`.
* A missing comma has joined two strings: `role in ("leader" "candidate")`.

The `subject` of a comparison is the operand whose possible values are examined, as `role` above.
"""

import ast
from collections.abc import Collection, Iterator
from contextlib import suppress
from enum import Enum
from functools import cached_property
from types import NoneType
from typing import TYPE_CHECKING, Any, Literal, get_args, get_origin

from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.source import SourceFile, list_files, read_model_file
from dscheck.checker.notation.values import format_value
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.networks import Queue
from dscheck.checker.search.lint.finite_types import (
    find_annotation,
    find_item_type,
    format_annotation,
    list_fields,
)
from dscheck.checker.search.lint.methods import UNKNOWN, Method, list_classes, quote
from dscheck.common.account import Doubt
from dscheck.common.annotations import list_alternatives
from dscheck.common.spelling import similar_names

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System

_EQUALITY = ast.Eq | ast.NotEq | ast.Is | ast.IsNot
_DISPLAY = ast.Tuple | ast.List | ast.Set
"""A collection that is written out, such as `("a", "b")`."""


class Comparisons:
    def __init__(self, system: System, misannotated: Collection[str], *, is_complete: bool) -> None:
        """`misannotated` has the variables and fields that had a value outside their annotation, which thus
        proves nothing. `is_complete` says whether the search has visited all reachable states."""
        self._system, self._misannotated, self._is_complete = system, misannotated, is_complete
        self._classes = list_classes(system.model)
        self._reported: set[tuple[Method, str]] = set()
        """The strings that have had a doubt in each method."""
        self._variables = {name for cls in self._classes for name in variables_of(cls)}

    def check(self, method: Method) -> Iterator[Doubt]:
        for left, operator, right in method.iter_comparisons():
            if _is_plain_read(left) and _is_plain_read(right) and ast.dump(left) == ast.dump(right):
                yield method.doubt("constant-comparison", left, f"{quote(left)} is compared with itself")
            elif isinstance(operator, _EQUALITY):
                for subject, other in ((left, right), (right, left)):
                    yield from self._check_operand(method, subject, method.infer(subject), other)
            elif isinstance(operator, ast.In | ast.NotIn) and isinstance(right, _DISPLAY):
                for other in right.elts:
                    yield from self._check_operand(method, left, method.infer(left), other)
            elif isinstance(operator, ast.In | ast.NotIn) and isinstance(right, ast.Constant):
                yield from self._check_substring(method, left, right)
            elif isinstance(operator, ast.In | ast.NotIn):
                # In `"laeder" in self.roles`, the subject is the collection, with the type of its items.
                item_type = find_item_type(method.infer(right))
                if item_type is not Any:
                    yield from self._check_operand(method, right, item_type, left)

        for node in method.syntax_nodes:
            match node:
                case ast.Call(func=ast.Attribute(attr="in_flight"), args=[cls], keywords=keywords):
                    yield from self._check_wanted_fields(method, method.find_global(cls), keywords)

    def _check_substring(self, method: Method, subject: ast.expr, text: ast.Constant) -> Iterator[Doubt]:
        """Check `role in "leadercandidate"`, which is what `role in ("leader" "candidate")` means.

        The sign of the mistake is that the text contains a string that some state holds. A single letter does
        not count, since `x in "abc"` may be on purpose.
        """
        is_variable = _find_attribute(subject) in self._variables
        if is_variable and any(len(word) > 1 and word in str(text.value) for word in self._reached):
            yield method.doubt(
                "constant-comparison",
                text,
                f"{quote(subject)} is looked for in the string {quote(text)}; add a comma",
            )

    def _check_wanted_fields(self, method: Method, cls: Any, keywords: list[ast.keyword]) -> Iterator[Doubt]:
        """Check the keywords of a call such as `in_flight(Vote, role="laeder")`."""
        if not isinstance(cls, type):
            return
        for keyword in keywords:
            annotation = find_annotation(cls, keyword.arg or "", type(method.model))
            value = method.find_global(keyword.value)
            if keyword.arg not in self._misannotated and _excludes(annotation, value):
                text = f"{quote(keyword)} asks for a value that {format_annotation(annotation)} excludes"
                yield method.doubt("constant-comparison", keyword.value, text)

    def _check_operand(
        self, method: Method, subject: ast.expr, annotation: Any, other: ast.expr
    ) -> Iterator[Doubt]:
        """Check a comparison of `other` with `subject` or its items, which have the type `annotation`."""
        name, value = _find_attribute(subject), method.find_global(other)
        if name in self._misannotated or (value is None and not name):
            return
        compared = f"{quote(subject)} is compared with {quote(other)}"
        if _excludes(annotation, value) or _has_other_class(annotation, other, method.infer(other)):
            # A mutant may assign the excluded value on purpose.
            if (name, ast.dump(other)) not in self._assigned:
                yield method.doubt(
                    "constant-comparison",
                    other,
                    f"{compared}, which {format_annotation(annotation)} excludes",
                )
        elif isinstance(other, ast.Constant) and type(value) is str and value:
            # The search shows only the strings in the state, so the subject must be a part of it. If its
            # annotation has a `Literal`, the test above has decided already.
            is_state = name in self._variables or self._is_field(method, subject)
            is_listed = any(get_origin(option) is Literal for option in list_alternatives(annotation))
            if not is_state or is_listed or (method, value) in self._reported:
                return
            if self._is_never_produced(value):
                self._reported.add((method, value))
                similar = similar_names(value, sorted(self._reached))
                hint = f"; did you mean {format_value(similar[0])}?" if similar else ""
                yield method.doubt(
                    "constant-comparison", other, f"{compared}, which no step of the model assigns{hint}"
                )

    def _is_field(self, method: Method, subject: ast.expr) -> bool:
        classes = method.list_owner_classes(subject) if isinstance(subject, ast.Attribute) else []
        return any(_find_attribute(subject) in list_fields(cls) for cls in classes)

    def _is_never_produced(self, text: str) -> bool:
        """Return whether no state holds a string, and the model seems to have no way to produce it."""
        if text in self._mentioned or text in self._reached:
            return False
        # After an incomplete search, a state that was not visited may hold the text, if the model computes
        # strings, as with an f-string. If all reached strings are mentioned, there is no sign that it does.
        return self._is_complete or self._reached <= self._mentioned

    @cached_property
    def _sources(self) -> list[SourceFile]:
        """The files that define the model's classes and their bases, apart from the notation's own."""
        bases = (base for cls in self._classes for base in cls.__mro__)
        own = (cls for cls in bases if not cls.__module__.startswith(("dscheck.checker.", "builtins")))
        return list(filter(None, map(read_model_file, {file for cls in own for file in list_files(cls)})))

    @cached_property
    def _assigned(self) -> set[tuple[str, str]]:
        """The attribute and the value (as `ast.dump`) of each assignment in the model's files."""
        nodes = (node for source in self._sources for node in ast.walk(source.tree))
        assignments = (node for node in nodes if isinstance(node, ast.Assign))
        pairs = ((_find_attribute(node.targets[0]), ast.dump(node.value)) for node in assignments)
        return {(name, value) for name, value in pairs if name}

    @cached_property
    def _mentioned(self) -> set[str]:
        """The strings that the model's parameters and files have outside comparisons, and their words."""
        strings = {text for source in self._sources for text in _iter_produced_strings(source.tree)}
        strings.update(_iter_strings(tuple(self._system.model.params.values()), set()))
        return strings | {word for text in strings for word in text.split()}

    @cached_property
    def _reached(self) -> set[str]:
        """The strings in all values, members and keys that the search has found."""
        slots, seen = self._system.encoding.slots.all(), set[int]()
        values = (value for slot in slots for value in (slot.place.key, *slot.cover_values().values()))
        return {text for value in values for text in _iter_strings(value, seen)}


def _is_plain_read(node: ast.expr) -> bool:
    is_read = isinstance(node, ast.Name | ast.Attribute | ast.Subscript)
    return is_read and not any(isinstance(inner, ast.Call) for inner in ast.walk(node))


def _find_attribute(node: ast.expr) -> str:
    """Return the attribute that an expression reads, or of which it reads an entry. A slice is no entry."""
    while isinstance(node, ast.Subscript) and not isinstance(node.slice, ast.Slice):
        node = node.value
    return node.attr if isinstance(node, ast.Attribute) else ""


def _excludes(annotation: Any, value: Any) -> bool:
    """Return whether an annotation allows only certain values, of which none equals a constant."""
    if value is UNKNOWN or not isinstance(value, Enum | str | int | NoneType):
        return False
    return all(_excludes_constant(alternative, value) for alternative in list_alternatives(annotation))


def _excludes_constant(annotation: Any, value: Any) -> bool:
    """As `_excludes`, for one alternative of a union. A `Node` equals no constant."""
    if get_origin(annotation) is Literal:
        return value not in get_args(annotation)
    if annotation in (bool, NoneType):
        return value not in ((False, True) if annotation is bool else (None,))
    if not isinstance(annotation, type):
        return False
    if issubclass(annotation, Enum) and not isinstance(value, annotation):
        with suppress(ValueError):
            return bool(annotation(value) != value)  # the members of a StrEnum equal strings
        return True
    return issubclass(annotation, Node)


def _has_other_class(annotation: Any, other: ast.expr, other_type: Any) -> bool:
    """Return whether a `Node` is compared with a string, or a set with a list, a tuple or a dict (`{}`)."""
    if get_origin(annotation) in (set, frozenset):
        return isinstance(other, ast.List | ast.Tuple | ast.Dict)
    classes = [cls for cls in list_alternatives(annotation) if cls is not NoneType]
    are_nodes = all(isinstance(cls, type) and issubclass(cls, Node) for cls in classes)
    return are_nodes and other_type is str


def _iter_produced_strings(tree: ast.Module) -> Iterator[str]:
    """Yield the string literals of a file that are neither compared nor docstrings."""
    skipped: set[ast.AST] = set()
    for node in ast.walk(tree):  # a node comes before its parts
        match node:
            case ast.Compare(left=left, comparators=others):
                for operand in (left, *others):
                    skipped.update(operand.elts if isinstance(operand, _DISPLAY) else [operand])
            case ast.MatchValue(value=inner) | ast.Expr(value=inner):
                skipped.add(inner)
            case ast.Constant(value=str(text)) if node not in skipped:
                yield text


def _iter_strings(value: Any, seen: set[int]) -> Iterator[str]:
    if isinstance(value, str):
        yield str.__str__(value)
    elif isinstance(value, Queue):  # a channel of a FIFO network; only its next message is examined
        yield from _iter_strings(value.head, seen)
    elif not isinstance(value, int) and id(value) not in seen:
        seen.add(id(value))
        is_container = isinstance(value, tuple | frozenset | list | set)
        parts = value if is_container else [getattr(value, name) for name in list_fields(type(value))]
        for part in parts:
            yield from _iter_strings(part, seen)
