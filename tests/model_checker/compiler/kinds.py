"""The types of generated expressions, and the matching of a template's pattern with one.

Besides Python's own classes, there are types that only say how a value may be used:

    seq[T], map[K, T], anyset[H]    a sequence, mapping or set that must not be changed, such as a constant
    iter[T]                         an iterable whose order is defined
    bag[T]                          any iterable, also a plain set
    once[T]                         an iterator
    fn[T, U]                        a function from T to U
    small, index, step              an int from -2 to 4; the same or None; the same without 0

In a pattern, T and U stand for any type of values, H for a hashable one, and K for a hashable, ordered one.
"""

from __future__ import annotations

import ast
from functools import cache
from typing import NamedTuple


class Kind(NamedTuple):
    name: str
    arguments: tuple[Kind, ...] = ()


@cache
def parse_kind(text: str) -> Kind:
    def convert(node: ast.expr) -> Kind:
        if isinstance(node, ast.Name):
            return Kind(node.id)
        arguments = node.slice.elts if isinstance(node.slice, ast.Tuple) else [node.slice]
        return Kind(node.value.id, tuple(map(convert, arguments)))

    return convert(ast.parse(text.strip(), mode="eval").body)


def parse_kinds(text: str) -> list[Kind]:
    return [parse_kind(word) for word in text.split()]


KEYS = parse_kinds("int " * 10 + "bool str str pair[int,int] tuple[int] Point Rank Level Cell")
HASHABLE = KEYS + parse_kinds("Color optional frozenset[int]")
VALUES = HASHABLE + parse_kinds("list[int] list[int] list[int] set[int] dict[int,int] deque[int] Box")
DOMAINS = {"K": KEYS, "H": HASHABLE, "T": VALUES, "U": VALUES}
"""What to draw for each type variable. A repeated type is more likely."""

ORDERED_ATOMS = {"int", "bool", "str", "Point", "Rank", "Level", "Cell"}
MUTABLE = {"list", "deque", "set", "dict", "Box"}
USES = {"seq", "map", "anyset", "iter", "bag", "once", "fn", "small", "index", "step"}


def is_ordered(kind: Kind) -> bool:
    if kind.name in ("pair", "tuple"):
        return all(map(is_ordered, kind.arguments))
    return kind.name in ORDERED_ATOMS


def is_immutable(kind: Kind) -> bool:
    return kind.name not in MUTABLE | USES and all(map(is_immutable, kind.arguments))


def fits(variable: str, kind: Kind) -> bool:
    if variable == "K":
        return is_ordered(kind)
    return is_immutable(kind) if variable == "H" else kind.name not in USES


def match(pattern: Kind, kind: Kind, bindings: dict[str, Kind]) -> bool:
    """Return whether the type fits the pattern, and add the values of its type variables to `bindings`."""
    if pattern.name in DOMAINS:
        return fits(pattern.name, kind) and bindings.setdefault(pattern.name, kind) == kind
    parts = zip(pattern.arguments, kind.arguments, strict=True)
    return pattern.name == kind.name and all(match(part, actual, bindings) for part, actual in parts)


def write_snapshot(kind: Kind, value: str) -> str:
    """Return an expression that shows all of a value, with the order of its keys, and shares nothing with it.

    A search in which variables share a container has no direct runs, and so no compiled ones.
    """
    if is_immutable(kind) or kind.name in ("small", "index", "step"):
        return value
    if kind.name == "fn":
        return "None"
    if kind.name == "Box":
        return f"deepcopy({value})"
    if kind.name == "pair":
        first, second = kind.arguments
        return f"({write_snapshot(first, f'{value}[0]')}, {write_snapshot(second, f'{value}[1]')})"
    item = write_snapshot(kind.arguments[-1], "item")
    if kind.name in ("dict", "map"):
        return f"[(key, {item}) for key, item in {value}.items()]"
    if kind.name == "anyset":
        return f"frozenset({value})"
    if kind.name in MUTABLE and item == "item":
        return f"{value}.copy()"
    return f"[{item} for item in {value}]"
