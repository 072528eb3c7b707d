"""The codec between a model's objects and the immutable values of its states.

An object without containers is stored as it is. Any other becomes a `Packed`, and each method that reads it
gets built-in objects again:

>>> packed = pack({"b": [1], "a": {2}}, "an example")
>>> packed.thaw(), packed.thaw() is packed.thaw(), pack((1, "a"), "an example")
({'b': [1], 'a': {2}}, False, (1, 'a'))

The engine does the work (engine/bindings/src/values/). This module supplies its callbacks.
"""

from collections import Counter, OrderedDict, defaultdict
from collections.abc import Callable, Hashable
from typing import Any, Final, NoReturn, Self

from dscheck._engine import InvalidValue, Packed, SortedSetBase, configure_codec, freeze
from dscheck.checker.notation.classes import Description, describe_class, is_object
from dscheck.checker.notation.introspection import NodeCopy
from dscheck.checker.notation.object_graph import explain_invalid_attribute, sort_objects
from dscheck.checker.notation.values import NotAValue, find_problem, format_value, in_order, key, order_graph
from dscheck.common.errors import ModelError

DICT_CLASSES: Final = (dict, defaultdict, Counter, OrderedDict)


def hide_dict(self: object) -> NoReturn:
    """The getter of `__dict__` in a subclass of a built-in container, since that has none."""
    raise AttributeError(f"'{self.__class__.__name__}' object has no attribute '__dict__'")


class SortedSet(SortedSetBase):
    """A thawed set. It iterates in canonical order, since that of a `set` differs between processes."""

    _order: tuple[Any, ...] = ()
    """Its possible members, or those that it had when it was thawed, in canonical order; or none."""
    __dict__ = property(hide_dict)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return set

    def pop(self) -> Any:
        if not self:
            return super().pop()
        self.remove(first := next(iter(self)))
        return first

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (list(self),)

    def __copy__(self) -> Self:
        return type(self)(self)

    def __repr__(self) -> str:
        return format_value({*self}) if self else "set()"


class HashOrderedSet(SortedSet):
    """A thawed set that differs from a plain one only by its class; see stand_ins.py."""

    __iter__, pop = set.__iter__, set.pop

    def __repr__(self) -> str:
        return f"{{{', '.join(map(repr, self))}}}" if self else "set()"


SortedSet.__name__ = HashOrderedSet.__name__ = "set"  # for Python's own error messages


def _report_listing(name: str) -> Any:
    def method(self: WatchedDict, *arguments: Any) -> Any:
        self._on_listing()
        return getattr(dict, name)(self, *arguments)

    return method


class WatchedDict(dict[Any, Any]):
    """A thawed dict that reports each use of its order. CPython's copies of it go through `keys`."""

    __slots__ = ("_on_listing",)
    __class__ = property(lambda _: dict)
    __iter__, __reversed__, __repr__ = map(_report_listing, ("__iter__", "__reversed__", "__repr__"))
    keys, values, items, popitem = map(_report_listing, ("keys", "values", "items", "popitem"))

    def __init__(self, on_listing: Callable[[], object]) -> None:
        self._on_listing = on_listing

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (), None, None, iter(self.items())


class Proxy(NotAValue):
    """An object through which a tracked run accesses a container, such as a set variable."""

    builtin: Any
    """The `BorrowedContainer` that it stands for; None if the state has the content."""

    is_table = False

    def to_builtin(self) -> Any:
        """Return a built-in container with the same children."""
        raise NotImplementedError

    def require_real(self) -> None:
        """Raise CannotSplit if it is the proxy of a split value, whose real container is needed."""


def pack(value: Any, context: object, *, keeps_sharing: bool = False) -> Any:
    """Return the value that a state stores for an object. `context` begins the message of a ModelError."""
    try:
        return freeze(value, keeps_sharing=keeps_sharing)
    except InvalidValue as error:
        raise ModelError(f"{context}: {explain_invalid_attribute(value) or error}") from None


def pack_whole(value: Any) -> Any:
    """Like `pack`, but a container that occurs twice in the object is thawed as one object."""
    return freeze(value, keeps_sharing=True)


def unpack(value: Any) -> Any:
    return value.thaw() if type(value) is Packed else value


def copy_value(value: Any) -> Any:
    """Return a deep copy of an object, or the object itself if a state cannot hold it."""
    try:
        return unpack(freeze(value))
    except InvalidValue:
        return value


def is_packed(value: Any) -> bool:
    """Return whether a state can hold an object, and it has a container."""
    try:
        return type(freeze(value)) is Packed
    except InvalidValue:
        return False


def is_constant(value: object) -> bool:
    """Return whether an object is one of a model's read-only lists, dicts and sets."""
    return hasattr(type(value), "_builtin_class")


def _describe_class(cls: Any) -> Description:
    if issubclass(cls, Proxy | NodeCopy):
        return Description("proxy", cls, cls)
    if cls is WatchedDict:
        return describe_class(dict)
    description = describe_class(set if issubclass(cls, SortedSet) else cls)
    return description._replace(built=SortedSet) if description.built is set else description


def _identify_leaf(value: object) -> Hashable:
    if problem := find_problem(value):
        raise InvalidValue(problem)
    return key(value)


def _resolve_proxy(proxy: Any) -> tuple[object, object]:
    """Return the object that identifies a proxy, and its content. A copy of a node stands for the node."""
    if isinstance(proxy, NodeCopy):
        return proxy._original, proxy._resolve()
    return proxy.builtin.container if proxy.builtin else proxy, proxy.to_builtin()


def _sort_members(members: SortedSet) -> list[Any]:
    listed = [member for member in members._order if member in members]
    if len(listed) == len(members):
        return listed
    if not any(map(is_object, listed)):
        return in_order({*members})
    added = set.difference(members, listed)
    return sorted([*listed, *added], key=order_graph)  # objects may differ only in their identity


configure_codec(
    _describe_class,
    _identify_leaf,
    _resolve_proxy,
    _sort_members,
    sort_objects,
    [dict, list, SortedSet, tuple, set],
)

SPLIT: Final[Packed] = freeze([Proxy])
"""What a place holds instead of a value whose parts have slots of their own; see shapes.py."""
