"""Read-only, hashable forms of dicts, lists and sets, for the arguments and results of client operations.

A sequential specification may keep an argument in its state, which must be immutable:

>>> argument = to_hashable({"b": [1], "a": 2}, "an example")
>>> argument == {"a": 2, "b": [1]}, argument in {argument}
(True, True)
"""

from collections import deque
from collections.abc import Hashable
from typing import Any, Self

from dscheck.checker.notation.codec import pack, unpack
from dscheck.checker.notation.constants import ReadOnlyDict, ReadOnlyList, ReadOnlySet
from dscheck.checker.notation.introspection import FrozenContainer, rebuild
from dscheck.checker.notation.values import check_value, in_order, is_value


class _Hashable(FrozenContainer):
    @classmethod
    def _create(cls, content: Any) -> Self:
        return cls(content)  # type: ignore[call-arg]

    def __hash__(self) -> int:
        return hash(self._content())


class HashableDict(_Hashable, ReadOnlyDict):  # type: ignore[misc]
    def _content(self) -> Hashable:
        return tuple((name, self[name]) for name in in_order(set(self)))


class HashableList(_Hashable, ReadOnlyList):  # type: ignore[misc]
    def _content(self) -> Hashable:
        return tuple(self)


class HashableSet(_Hashable, ReadOnlySet):  # type: ignore[misc]
    def _content(self) -> Hashable:
        return frozenset(self)


def to_hashable(value: Any, context: object) -> Any:
    """Return a copy of an object with hashable containers; raise ModelError if that is not immutable."""
    if not is_value(value):
        value = rebuild(unpack(pack(value, context)), _convert)
        check_value(value, context)
    return value


def _convert(part: Any) -> Any:
    if isinstance(part, dict):
        return HashableDict({name: rebuild(part[name], _convert) for name in in_order(set(part))})
    if isinstance(part, list | deque):
        return HashableList([rebuild(item, _convert) for item in part])
    return HashableSet(part) if isinstance(part, set) else part
