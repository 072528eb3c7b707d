"""Python's functions and methods, in Python that is compiled like a model.

Each definition has the result of the original, or else raises, which is a miss. The functions without a body
are *intrinsics*, which the translator implements. A parameter that may get an iterator or a function must not
be assigned again; see values.py.
"""

import builtins
import copy
import dataclasses
import itertools
import typing
from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Any, Final

ABSENT: Final = object()
"""The default of a parameter that may be omitted."""


def run_helper(name: str, *arguments: Any) -> Any:
    """Call a helper of the engine that changes nothing. An argument `ABSENT` is the engine's."""


def run_change(name: str, *arguments: Any) -> Any:
    """Like `run_helper`, for one that may change a container."""


def expect(container: Any, cls: type) -> Any:
    """Return a container of this class. Any set will do for `set`."""


def take_container(items: Iterable[Any]) -> Any:
    """Return a container with the items, which may be the argument itself."""


def take_snapshot(items: Iterable[Any]) -> Any:
    """Return a sequence with the items in a definite order, for a function that takes them one by one."""


def watch(items: Iterator[Any]) -> Any:
    """Return an iterator over snapshots. It is a miss if a container changes while this is consumed."""


def expect_iterator(items: Iterator[Any]) -> Any:
    """Return an iterator, and refuse any other iterable."""


def list_keyed(items: Iterable[Any], key: Callable[[Any], Any] | None) -> Any:
    """Return the input of the helpers that sort."""


def add_all(target: Any, items: Iterable[Any], helper: str) -> None:
    """Add items with the helper "extend" or "update"."""


def take_all(items: Iterable[Any]) -> Any:
    """Like `take_snapshot`, but the order may remain open."""


def is_constant(value: object) -> Any:
    """Return whether a value is known when the code is translated."""


def replace_fields(record: Any, changes: dict[str, Any]) -> Any:
    """Return a record like this one, with some other fields."""


def wrap_counts(counts: dict[Any, int]) -> Any:
    """Return a `Counter` with these entries."""


# -- built-in functions


def _abs(number: int, /) -> int:
    return -number if number < 0 else +number


def _bool(value: object = False, /) -> bool:
    return not not value  # noqa: SIM208 - it defines `bool`


def _int(number: int = 0, /) -> Any:
    return run_helper("expect_integer", number)


def _divmod(a: int, b: int, /) -> tuple[int, int]:
    return +a // b, a % b


def _sum(items: Iterable[int], /, start: int = 0) -> Any:
    return run_helper("sum", take_container(items), start)


def _sorted(items: Iterable[Any], /, *, key: Any = None, reverse: bool = False) -> Any:
    return run_helper("sort", list_keyed(items, key), reverse)


def _select(is_max: int, first: Any, others: tuple[Any, ...], key: Any, default: Any) -> Any:
    if not others:
        return run_helper("select_extreme", list_keyed(first, key), is_max, default)
    if default is not ABSENT:
        raise TypeError
    if len(others) == 1 and key is None:
        return others[0] if (others[0] > first if is_max else others[0] < first) else first
    return run_helper("select_extreme", list_keyed([first, *others], key), is_max, ABSENT)


def _min(first: Any, /, *others: Any, key: Any = None, default: Any = ABSENT) -> Any:
    return _select(0, first, others, key, default)


def _max(first: Any, /, *others: Any, key: Any = None, default: Any = ABSENT) -> Any:
    return _select(1, first, others, key, default)


def _iter(items: Iterable[Any], /) -> Iterator[Any]:
    return (item for item in items)


def _next(items: Iterator[Any], default: Any = ABSENT, /) -> Any:
    for item in expect_iterator(items):
        return item
    if default is ABSENT:
        raise StopIteration
    return default


def _map(function: Any, items: Iterable[Any], /) -> Iterator[Any]:
    return (function(item) for item in items)


def _filter(test: Any, items: Iterable[Any], /) -> Iterator[Any]:
    return (item for item in items if (item if test is None else test(item)))


def _reversed(items: Any, /) -> Any:
    count, container = len(items), take_container(items)
    if isinstance(container, (set, frozenset)):
        raise TypeError
    pool = take_snapshot(container)
    return watch(pool[position] for position in range(count - 1, -1, -1))


def _zip(first: Iterable[Any], second: Iterable[Any], third: Any = ABSENT, /, *, strict: bool = False) -> Any:
    a, b = take_snapshot(first), take_snapshot(second)
    c = a if third is ABSENT else take_snapshot(third)
    if strict and not len(a) == len(b) == len(c):
        raise ValueError
    count = min(min(len(a), len(b)), len(c))
    return watch((a[at], b[at]) if third is ABSENT else (a[at], b[at], c[at]) for at in range(count))


def _fromkeys(keys: Iterable[Any], value: Any = None, /) -> dict[Any, Any]:
    return {key: value for key in keys}  # noqa: C420 - it defines `dict.fromkeys`


def _replace(record: Any, /, **changes: Any) -> Any:
    if isinstance(record, tuple):
        raise TypeError
    return replace_fields(record, changes)


def _copy(container: Any, /) -> Any:
    return run_helper("copy", container)


def _counter(items: Iterable[Any] = (), /) -> Any:
    if isinstance(taken := take_all(items), dict):
        raise NotImplementedError
    pool = list(taken)
    return wrap_counts({item: pool.count(item) for item in pool})


def _cast(_: object, value: Any, /) -> Any:
    return value


# -- itertools


def _chain(first: Iterable[Any], second: Iterable[Any] = (), third: Iterable[Any] = (), /) -> Any:
    return watch(item for item in [*take_all(first), *take_all(second), *take_all(third)])


def _chain_from_iterable(parts: Iterable[Iterable[Any]], /) -> Iterator[Any]:
    return (item for part in parts for item in part)


def _pairwise(items: Iterable[Any], /) -> Any:
    pool = take_snapshot(items)
    return watch((pool[position - 1], pool[position]) for position in range(1, len(pool)))


def _product(first: Iterable[Any], second: Any = ABSENT, third: Any = ABSENT, /, *, repeat: int = 1) -> Any:
    a = list(first)
    if second is ABSENT and repeat == 2:
        return ((x, y) for x in a for y in a)
    if second is ABSENT or repeat != 1:
        raise NotImplementedError
    b = list(second)
    if third is ABSENT:
        return ((x, y) for x in a for y in b)
    c = list(third)
    return ((x, y, z) for x in a for y in b for z in c)


def _select_positions(count: int, length: int, is_ascending: bool) -> list[tuple[int, ...]]:
    if length < 0:
        raise ValueError
    selections: list[tuple[int, ...]] = [()]
    for _ in range(length):
        selections = [
            (*earlier, position)
            for earlier in selections
            for position in range(earlier[-1] + 1 if is_ascending and earlier else 0, count)
            if position not in earlier
        ]
    return selections


def _combinations(items: Iterable[Any], r: int) -> Iterator[Any]:
    pool = take_snapshot(list(items))
    if is_constant(r) and r == 2:
        return ((pool[i], pool[j]) for i in range(len(pool)) for j in range(i + 1, len(pool)))
    return (tuple([pool[at] for at in one]) for one in _select_positions(len(pool), r, True))


def _permutations(items: Iterable[Any], r: int | None = None) -> Iterator[Any]:
    pool = take_snapshot(list(items))
    selections = _select_positions(len(pool), len(pool) if r is None else r, False)
    return (tuple([pool[at] for at in one]) for one in selections)


_FUNCTIONS: Final[dict[Any, Any]] = {
    builtins.abs: _abs,
    builtins.bool: _bool,
    builtins.divmod: _divmod,
    builtins.filter: _filter,
    builtins.int: _int,
    builtins.iter: _iter,
    builtins.map: _map,
    builtins.max: _max,
    builtins.min: _min,
    builtins.next: _next,
    builtins.reversed: _reversed,
    builtins.sorted: _sorted,
    builtins.sum: _sum,
    builtins.zip: _zip,
    copy.copy: _copy,
    Counter: _counter,
    dataclasses.replace: _replace,
    dict.fromkeys: _fromkeys,
    itertools.chain: _chain,
    itertools.chain.from_iterable: _chain_from_iterable,
    itertools.combinations: _combinations,
    itertools.pairwise: _pairwise,
    itertools.permutations: _permutations,
    itertools.product: _product,
    typing.cast: _cast,
}


def find_definition(function: Any) -> Any:
    """Return what is compiled for a function: its definition here, or else itself."""
    return _FUNCTIONS.get(function, function) if isinstance(function, Hashable) else function


class Methods:
    """The methods of the built-in classes. Each helper checks the class of its object."""

    def add(self: Any, member: Any, /) -> None:
        run_change("add", self, member)

    def append(self: Any, item: Any, /) -> None:
        run_change("append", self, item)

    def appendleft(self: Any, item: Any, /) -> None:
        run_change("insert", expect(self, deque), 0, item)

    def clear(self: Any, /) -> None:
        run_change("clear", self)

    def copy(self: Any, /) -> Any:
        return run_helper("copy", self)

    def count(self: Any, item: Any, /) -> Any:
        return run_helper("count", self, item)

    def discard(self: Any, member: Any, /) -> None:
        run_change("discard", self, member)

    def extend(self: Any, items: Iterable[Any], /) -> None:
        add_all(self, items, "extend")

    def get(self: Any, key: Any, default: Any = None, /) -> Any:
        return run_helper("get", self, key, default)

    def index(self: Any, item: Any, /) -> Any:
        return run_helper("index", self, item)

    def insert(self: Any, index: int, item: Any, /) -> None:
        run_change("insert", self, index, item)

    def pop(self: Any, index: Any = ABSENT, default: Any = ABSENT, /) -> Any:
        return run_change("pop", self, index, default)

    def popleft(self: Any, /) -> Any:
        return run_change("delete_item", expect(self, deque), 0)

    def remove(self: Any, item: Any, /) -> None:
        run_change("remove", self, item)

    def reverse(self: Any, /) -> None:
        run_change("reverse", self)

    def setdefault(self: Any, key: Any, default: Any = None, /) -> Any:
        if key not in expect(self, dict):
            self[key] = default
        return self[key]

    def sort(self: Any, /, *, key: Any = None, reverse: bool = False) -> None:
        run_change("replace_items", self, sorted(expect(self, list), key=key, reverse=reverse))

    def update(self: Any, items: Any = ABSENT, /, **named: Any) -> None:
        if items is not ABSENT:
            add_all(self, items, "update")
        if items is ABSENT or named:
            add_all(expect(self, dict), {**named}, "update")

    def _replace(self: Any, /, **changes: Any) -> Any:
        return replace_fields(expect(self, tuple), changes)

    # -- strings

    def startswith(self: Any, prefix: str, /) -> Any:
        return run_helper("has_affix", self, prefix, 0)

    def endswith(self: Any, suffix: str, /) -> Any:
        return run_helper("has_affix", self, suffix, 1)

    # -- sets

    def difference(self: Any, other: Iterable[Any], /) -> Any:
        return expect(self, set) - set(other)

    def difference_update(self: Any, other: Iterable[Any], /) -> None:
        remaining = expect(self, set)
        run_change("expect_changeable", remaining, 1)
        remaining -= set(take_all(other))

    def intersection(self: Any, other: Iterable[Any], /) -> Any:
        return expect(self, set) & set(take_all(other))

    def isdisjoint(self: Any, other: Iterable[Any], /) -> bool:
        members = expect(self, set)
        return not any(item in members for item in other)

    def issubset(self: Any, other: Iterable[Any], /) -> Any:
        return expect(self, set) <= set(take_all(other))

    def issuperset(self: Any, other: Iterable[Any], /) -> Any:
        return expect(self, set) >= set(take_all(other))

    def union(self: Any, others: Iterable[Iterable[Any]], /) -> Any:
        """The translator passes all arguments as one."""
        return expect(self, set) | {member for other in others for member in other}
