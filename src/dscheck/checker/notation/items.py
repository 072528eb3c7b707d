"""`Items`, the value of a list or deque variable, and the methods of these classes as functions of it.

>>> call, queue = MethodCall(list, "pop", (0,)), Items(("a", "b"))
>>> call.evaluate(queue), call.apply(queue)
('a', ['b'])
"""

from collections.abc import Hashable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final, NamedTuple

from dscheck._engine import Packed
from dscheck.checker.notation import values
from dscheck.checker.notation.introspection import ComparedByIdentity
from dscheck.checker.notation.values import CachedKey

NEEDS_OBJECTS: Final = ComparedByIdentity()
"""The result of a call on a list with packed items, which must be thawed for it."""


@dataclass(frozen=True)
class Items(CachedKey):
    items: tuple[Any, ...]

    @cached_property
    def _identities(self) -> tuple[Hashable, ...]:
        return tuple(map(values.key, self.items))

    @cached_property
    def _key(self) -> Hashable:
        return Items, self._identities

    def with_items(self, items: Iterable[Any]) -> Items:
        """Return new Items. For an item that is also in `self`, the identity is not computed again."""
        identities = dict(zip(map(id, self.items), self._identities, strict=True))
        after = Items(tuple(items))
        # This fills the cached property.
        vars(after)["_identities"] = tuple(
            identities.get(id(item)) or values.key(item) for item in after.items
        )
        return after

    def is_same(self, other: Items) -> bool:
        return self._identities == other._identities

    @cached_property
    def has_packed(self) -> bool:
        return Packed in map(type, self.items)

    def __getitem__(self, index: int) -> Any:
        return self.items[index]

    def __len__(self) -> int:
        return len(self.items)

    def __iter__(self) -> Iterator[Any]:
        return iter(self.items)

    def __repr__(self) -> str:
        return f"[{', '.join(map(values.format_value, self.items))}]"


EMPTY = Items(())


class Slice(NamedTuple):
    """The bounds of a slice, as a value."""

    start: Any
    stop: Any
    step: Any


class Raised(NamedTuple):
    """An exception that a list method raised, as a value."""

    error: type
    arguments: tuple[Hashable, ...]


class MethodCall:
    """A call of a built-in list method, as a function of the list's content."""

    def __init__(self, builtin_class: type[Any], name: str, arguments: tuple[Hashable, ...]) -> None:
        self.builtin_class, self.name = builtin_class, name
        self.arguments = [to_argument(argument, builtin_class) for argument in arguments]
        self.identity = (name, *map(values.key, arguments))
        """Equal for calls that are the same function of the content."""

    def evaluate(self, items: Items) -> Hashable:
        """Return the call's result or exception, as a value."""
        if items.has_packed and self.name != "__len__" and self.identity != _IS_NOT_EMPTY:
            return NEEDS_OBJECTS
        try:
            result = getattr(self.builtin_class(items), self.name)(*self.arguments)
            return Items(tuple(result)) if type(result) is self.builtin_class else result
        except Exception as error:
            return Raised(type(error), tuple(map(str, error.args)))

    def apply(self, items: Items) -> Items:
        """Return the content after the call. Exceptions are ignored: `evaluate` has reported them."""
        container = self.builtin_class(items)
        self.perform(container)
        return items.with_items(container)

    def perform(self, container: Any) -> None:
        with suppress(Exception):
            getattr(container, self.name)(*self.arguments)


_IS_NOT_EMPTY: Final = ("__ne__", values.key(EMPTY))


def to_argument(value: Any, builtin_class: type[Any]) -> Any:
    """Convert a value to the form that built-in methods take and return."""
    if type(value) is Slice:
        return slice(*value)
    return builtin_class(value) if isinstance(value, Items) else value
