"""Deep equality by type and value: True differs from 1, and 1 from 1.0.

A store that returns 1 where True was written has changed the value, but Python's `==` would not notice.

>>> (1, 2) == (True, 2.0), same((1, 2), (True, 2.0))
(True, False)
"""

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import fields, is_dataclass
from typing import Any, Final

from dscheck._engine import have_same_key
from dscheck.common.new_builtins import FrozenDict

_CONTAINERS: Final = (tuple, frozenset, dict, FrozenDict)


def same(a: Any, b: Any) -> bool:
    """Return whether two values have the same type and are equal. All NaNs are equal.

    A frozendict counts as a dict: a history has only dicts, and a specification's state cannot.
    """
    if isinstance(a, _CONTAINERS) and isinstance(b, _CONTAINERS):
        # The engine is faster, but takes those two as different types.
        return have_same_key(a, b, typed_key) or (a == b and typed_key(a) == typed_key(b))
    return type(a) is type(b) and bool(a == b or (a != a and b != b))


def typed_key(value: Any) -> Hashable:
    """Return a key that is equal exactly for values that are the `same`. Dicts get a hashable key too."""
    cls: type = type(value)
    if cls is str or value is None:
        return value  # type: ignore[no-any-return]
    if cls is int:
        return (int, value)
    if cls is frozenset:
        return (frozenset, frozenset(map(typed_key, value)))
    if cls is dict or cls is FrozenDict:
        return (dict, frozenset((typed_key(key), typed_key(item)) for key, item in value.items()))
    if isinstance(value, tuple):
        return (cls, *map(typed_key, value))
    if is_dataclass(value):
        return (cls, *(typed_key(getattr(value, field.name)) for field in fields(value)))
    return (cls, "nan" if value != value else value)


def is_hashable(value: Any) -> bool:
    """Return whether the value can be a key of a dict, which a map or a list with a map cannot."""
    return all(map(is_hashable, value)) if isinstance(value, tuple) else isinstance(value, Hashable)


TypedMap = dict[Hashable, tuple[Any, Any]]
"""A map that keeps the keys 1, True and 1.0 apart: from `typed_key(key)` to (key, value)."""


def typed_map(pairs: Mapping[Any, Any] | Iterable[tuple[Any, Any]]) -> TypedMap:
    pairs = pairs.items() if isinstance(pairs, Mapping) else pairs
    return {typed_key(key): (key, value) for key, value in pairs}


def sort_canonically(values: Iterable[Any]) -> tuple[Any, ...]:
    """Sort values of any types deterministically; the result is the canonical form of a multiset."""
    return tuple(sorted(values, key=lambda value: (type(value).__name__, repr(value))))
