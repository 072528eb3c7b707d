"""The types of generated values. A *shape* lists the kinds of containers from the outside in.

    ("list", "dict", "set")     [{"a": {0, 1}}]
    ("frozen", "ring", "int")   Sealed(0, deque([1], maxlen=2))

A value only ever holds values of a shorter shape, so it cannot contain itself or grow deeper.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import is_dataclass
from random import Random
from typing import Any

Shape = tuple[str, ...]

INT: Shape = ("int",)
KEYS = ('"a"', '"b"')

SEQUENCES = {"list", "deque", "ring"}
MAPPINGS = {"dict", "defaultdict", "ordered", "counter"}
"""The dicts whose keys may change. Those of a "table" are always `KEYS`."""
PAIRS = {
    "record": ('["n"]', '["part"]'),
    "tuple": ("[0]", "[1]"),
    "named": (".n", ".part"),
    "mutable": (".n", ".part"),
    "frozen": (".n", ".part"),
}
"""The kinds with a number and a part, and how to select these."""
IMMUTABLE = {"int", "tuple", "named", "frozen", "optional"}
DICTS = {*MAPPINGS, "table", "record"}
JSON_KINDS = {*DICTS, "int", "list", "tuple", "named", "optional"}
CONTAINERS = sorted({*SEQUENCES, *MAPPINGS, *PAIRS, "table", "optional"} - {"counter"})

CLASSES = {
    "named": "class Pair(NamedTuple):\n    n: int\n    part: object",
    "mutable": "@dataclass\nclass Box:\n    n: int\n    part: object",
    "frozen": "@dataclass(frozen=True)\nclass Sealed:\n    n: int\n    part: object",
}

_FACTORIES = {"int", "set", "list", "dict", "deque"}
_ANNOTATIONS = {
    "int": "int",
    "set": "set[int]",
    "counter": "Counter[str]",
    "list": "list[{}]",
    "deque": "deque[{}]",
    "ring": "deque[{}]",
    "dict": "dict[str, {}]",
    "defaultdict": "defaultdict[str, {}]",
    "ordered": "OrderedDict[str, {}]",
    "table": "dict[Key, {}]",
    "record": "dict",
    "tuple": "tuple[int, {}]",
    "named": "Pair",
    "mutable": "Box",
    "frozen": "Sealed",
    "optional": "{} | None",
}


def wrap_shape(kind: str, inner: Shape) -> Shape:
    """Return the shape of a container of this kind, or of a dict if that kind cannot hold the inner shape."""
    if kind == "defaultdict" and inner[0] not in _FACTORIES:
        kind = "dict"
    if kind == "optional" and inner[0] in ("optional", "table", "record"):
        kind = "dict"
    return kind, *inner


def list_parts(shape: Shape) -> list[Shape]:
    """Return the shape, and those of everything in it."""
    return [shape[start:] for start in range(len(shape))]


def write_annotation(shape: Shape) -> str:
    return _ANNOTATIONS[shape[0]].format(write_annotation(shape[1:]) if shape[1:] else "")


def write_new(rng: Random, shape: Shape) -> str:
    """Return an expression that builds a random value, without sharing."""
    if shape == INT:
        return str(rng.randrange(2))
    if shape == ("set",):
        return rng.choice(["set()", "{0}", "{1}"])
    count = 2 if shape[0] == "table" else 1 if shape[0] in PAIRS else rng.choice([0, 1, 1, 2])
    return write_container(rng, shape, [write_new(rng, shape[1:]) for _ in range(count)])


def write_container(rng: Random, shape: Shape, items: list[str]) -> str:
    """Return an expression for a container of these items. A table needs two, and a pair uses the first."""
    kind = shape[0]
    if kind == "optional":
        return items[0] if items else "None"
    if kind in SEQUENCES:
        form = {"list": "[{}]", "deque": "deque([{}])", "ring": "deque([{}], maxlen=2)"}[kind]
        return form.format(", ".join(items))
    if kind == "record":
        return rng.choice(['{{"n": 0, "part": {}}}', '{{"part": {}, "n": 0}}']).format(items[0])
    if kind in PAIRS:
        name = {"tuple": "", "named": "Pair", "mutable": "Box", "frozen": "Sealed"}[kind]
        return f"{name}(0, {items[0]})"
    entries = ", ".join(f"{key}: {item}" for key, item in zip(rng.sample(KEYS, 2), items, strict=False))
    if kind == "defaultdict":
        return f"defaultdict({shape[1]}, {{{entries}}})"
    return {"ordered": "OrderedDict({})", "counter": "Counter({})"}.get(kind, "{}").format(f"{{{entries}}}")


def write_value(value: Any) -> str:
    """Return an expression that equals the value."""
    if isinstance(value, set):
        return f"set({sorted(value)})"
    if isinstance(value, dict):
        entries = "{" + ", ".join(f"{key!r}: {write_value(item)}" for key, item in value.items()) + "}"
        assert type(value) in (dict, defaultdict, Counter, OrderedDict)
        return f"{type(value).__name__}({entries})" if isinstance(value, Counter | OrderedDict) else entries
    if is_dataclass(value) or hasattr(value, "_fields"):
        return f"{type(value).__name__}({value.n}, {write_value(value.part)})"
    if isinstance(value, list | deque | tuple):
        items = ", ".join(map(write_value, value))
        if isinstance(value, tuple):
            return f"({items},)" if len(value) == 1 else f"({items})"
        return f"deque([{items}])" if isinstance(value, deque) else f"[{items}]"
    return repr(value)
