"""Walks the objects that one object refers to, as the codec sees them, and names each by its path.

>>> [path for path, _ in walk([("jobs", {"a": [(1,)], "b": 2})])]
['jobs', "jobs['a']", "jobs['a'][0]"]
"""

from array import array
from collections import defaultdict, deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import suppress
from io import IOBase
from itertools import chain, count, islice
from random import Random
from typing import Any, Final

from dscheck._engine import Heap, Sharing, list_children
from dscheck.checker.notation.classes import describe_class, is_object, is_record
from dscheck.checker.notation.introspection import is_internal
from dscheck.checker.notation.singletons import find_singleton
from dscheck.checker.notation.values import SCALARS, find_problem, format_value, is_value, order_graph
from dscheck.common.formatting import with_article

MAX_OBJECTS: Final = 50_000
"""The most objects that one walk visits."""

_ANY_MEMBER: Final = "{*}"
_WITH_KEYS: Final = {"dict": 0, "OrderedDict": 0, "defaultdict": 1}
"""The number of children between the fields and the first key."""
_WITH_NAMES: Final = ("record", "frozen record", "SimpleNamespace")

_STAND_IN: Final = "assign None to it, or a small class that imitates it"
_ADVICE: Final[dict[type, str]] = {
    Random: "pass a small class whose methods call choose(...), so that all outcomes are tried",
    array: "store a list",
    count: "count in an int",
    IOBase: "pass an io.BytesIO, or a small class that imitates it",
    Generator: "store the list of calls that the object has received, and build it again in each step",
    Iterator: "store a list, and a position in it",
}


def list_steps(value: Any) -> list[tuple[str, Any]]:
    """Return the children of an object that are no scalars, each with the suffix of its path."""
    children, description = list_children(value), describe_class(type(value))
    if SCALARS.issuperset(map(type, children)):
        return []
    kind, names = description.kind, [name for name, _ in description.fields]
    steps = [(f".{name}", child) for name, child in zip(names, children, strict=False)]
    rest = children[len(names) :]
    if kind in _WITH_NAMES:
        steps += [(f".{name}", child) for name, child in zip(rest[::2], rest[1::2], strict=True)]
    elif kind in _WITH_KEYS:
        steps += [(".default_factory", child) for child in rest[: _WITH_KEYS[kind]]]
        for name, child in zip(rest[_WITH_KEYS[kind] :: 2], rest[_WITH_KEYS[kind] + 1 :: 2], strict=True):
            steps.append((_ANY_MEMBER, name))
            if type(child) not in SCALARS:
                steps.append((f"[{format_value(name)}]", child))
    elif issubclass(type(value), set | frozenset):
        steps += [(_ANY_MEMBER, member) for member in rest]
    else:
        steps += [(f"[{index}]", item) for index, item in enumerate(rest, -(kind == "deque"))]
    return [(step, child) for step, child in steps if type(child) not in SCALARS]


def walk(
    roots: Iterable[tuple[str, Any]], is_entered: Callable[[Any], bool] = lambda _: True
) -> Iterator[tuple[str, Any]]:
    """Yield each object that is no scalar once, with a shortest path. The earlier roots come first."""

    def visit() -> Iterator[tuple[str, Any]]:
        seen: dict[int, object] = {}
        pending = deque(root for root in roots if type(root[1]) not in SCALARS)
        while pending:
            path, value = pending.popleft()
            if id(value) not in seen:
                seen[id(value)] = value
                yield path, value
                with suppress(Exception):  # a global may be a lazy proxy that fails when it is examined
                    if is_entered(value):
                        pending += [(path + step, child) for step, child in list_steps(value)]

    return islice(visit(), MAX_OBJECTS)


def walk_state(value: object) -> Iterator[tuple[str, Any]]:
    """Like `walk`, for what a state stores of an object: without the contents of singletons."""
    return walk([("", value)], lambda part: find_singleton(id(part)) is None)


def sort_objects(objects: Sequence[Any], root: object) -> list[int]:
    """Return the indexes of a set's members, or a dict's keys, in an order that does not depend on addresses.

    Equal objects are ordered by the other paths that lead to them from `root`, the whole value.
    """
    keys = list(map(order_graph, objects))
    paths: defaultdict[int, list[str]] = defaultdict(list)
    if any(keys.count(one) > 1 for one in keys):
        for path, holder in walk_state(root):
            for step, child in list_steps(holder):
                paths[id(child)].append(path + step)

    def list_paths(member: Any, known: Iterable[str] = ()) -> list[str]:
        """A state does not keep the identity of a tuple, but that of the objects in it."""
        own = sorted([*paths[id(member)], *set(known).difference(paths[id(member)])])
        if not isinstance(member, tuple):
            return own
        parts = (list_paths(part, [path + step for path in own]) for step, part in list_steps(member))
        return list(chain.from_iterable(parts))

    return sorted(range(len(keys)), key=lambda index: (keys[index], list_paths(objects[index])))


def explain_invalid_attribute(value: object) -> str | None:
    """If a state cannot hold an object because of an attribute, name that, and the way around it."""
    holders: dict[str, object] = {}
    for path, part in walk_state(value):
        cls: Any = type(part)
        if is_record(part):
            holders[path] = part
        elif describe_class(cls).kind == "leaf" and not _is_storable(part):
            outer = [start for start in holders if path.startswith((f"{start}.", f"{start}[", f"{start}{{"))]
            if not outer:
                return None
            attribute = f"{type(holders[outer[0]]).__name__}{path.removeprefix(outer[0])}"
            if is_internal(cls) or hasattr(cls, "item"):
                return f"in `{attribute}`, {find_problem(part)}"
            advice = next((text for base, text in _ADVICE.items() if issubclass(cls, base)), _STAND_IN)
            return f"`{attribute}` is {with_article(cls.__name__)}, whose state cannot be read; {advice}"
    return None


def _is_storable(leaf: Any) -> bool:
    """`describe_class` has no kind for proxies, and for dscheck's own subclass of `set`."""
    return is_value(leaf) or is_object(leaf) or hasattr(leaf, "to_builtin") or isinstance(leaf, set)


def take_snapshot(containers: Iterable[Any]) -> Heap:
    heap = Heap(sharing := Sharing())
    site = sharing.root("")
    for container in containers:
        heap.adopt(container, site)
    return heap
