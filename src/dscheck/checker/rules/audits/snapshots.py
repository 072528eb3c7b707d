"""Snapshots of the mutable objects outside the state, to detect and undo a model's changes to them.

Each `watch_` function returns a `Mutable`, which takes and restores shallow copies of one kind of object:

>>> log = ["started"]
>>> watched = watch_container("log", log, is_owned=False)
>>> snapshot = watched.read()
>>> log.append("voted")
>>> is_same(snapshot, watched.read())
False
>>> watched.write(snapshot)
>>> log
['started']

A shallow copy is enough, because reachable.py watches each nested object separately.
"""

from collections import deque
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from contextvars import ContextVar
from functools import partial
from operator import length_hint
from random import Random
from types import CellType, GeneratorType
from typing import Any, NamedTuple

from dscheck.checker.notation.introspection import inspect_type


class Mutable(NamedTuple):
    name: str
    """The path to it, such as ``Bank.account``."""
    read: Callable[[], Any]
    """Returns a shallow copy of its content."""
    write: Callable[[Any], None] | None = None
    """Restores such a copy; None if that is impossible, as for an iterator."""
    is_owned: bool = False
    """Whether it belongs to the model, a node or one of their classes.

    After the model's `setup`, a change to such an object is an error, unless `is_filled_in` accepts it.
    """
    only_grows: bool = False
    """Whether a change is not expected to be undone, so that one comparison after the search is enough.

    Examples are a new attribute of a frozen object, and a draw from a NumPy generator.
    """
    is_random: bool = False
    subject: Any = None
    """The object; None for a global or the variable of an enclosing function."""
    has_attributes: bool = False
    """Whether its snapshot is a dict of its attributes."""


def is_same(first: Any, second: Any) -> bool:
    """Compare two snapshots; treat those that cannot be compared as different."""
    try:
        return bool(first == second)
    except Exception:
        return False


def is_filled_in(old: Any, new: Any) -> bool:
    """Return whether a change only adds keys or attributes, or replaces None, as filling a cache does."""
    # Inside a list, an object equals itself whatever its own `==` does, as for nan or an array.
    return isinstance(old, dict) and all(
        key in new and (value is None or is_same([value], [new[key]])) for key, value in old.items()
    )


def watch_container(name: str, value: Any, is_owned: bool) -> Mutable:
    cls: Any = next(cls for cls in (list, deque, set, dict) if isinstance(value, cls))
    if cls is dict:
        return Mutable(name, partial(_copy_dict, value), partial(_refill_dict, value), is_owned)

    def write(content: Any) -> None:
        cls.clear(value)
        (cls.update if cls is set else cls.extend)(value, content)

    return Mutable(name, partial(set if cls is set else list, value), write, is_owned)


def _copy_dict(value: Any) -> dict[Any, Any]:
    if type(value) is dict:
        return value.copy()
    # `dict.items` bypasses the methods of the subclass. The tuple is made in one step, so no other thread can
    # change the dict during the iteration.
    return dict(tuple(dict.items(value)))


def _refill_dict(value: Any, content: dict[Any, Any]) -> None:
    for key in [key for key in value if key not in content]:
        del value[key]
    for key, entry in content.items():
        value[key] = entry


def watch_attributes(name: str, value: Any, is_owned: bool, only_grows: bool) -> Mutable:
    cls: Any = type(value)
    slots = () if isinstance(value, type) else [slot for slot, _ in inspect_type(cls).slots]
    # `write` uses the methods of `base`, to bypass a `__setattr__` such as that of a frozen dataclass.
    base: Any = type if isinstance(value, type) else object

    def read() -> dict[str, Any]:
        snapshot: dict[str, Any] = getattr(value, "__dict__", {}).copy()
        # Python itself adds these on demand.
        for lazy in ("__slotnames__", "__annotations__", "__annotations_cache__", "__annotate_func__"):
            snapshot.pop(lazy, None)
        if slots:
            snapshot |= {slot: getattr(value, slot) for slot in slots if hasattr(value, slot)}
        return snapshot

    def write(content: dict[str, Any]) -> None:
        current = read()
        for key in current.keys() - content.keys():
            base.__delattr__(value, key)
        for key, entry in content.items():
            if key not in current or current[key] is not entry:
                base.__setattr__(value, key, entry)

    return Mutable(name, read, write, is_owned, only_grows, subject=value, has_attributes=True)


def watch_globals(namespace: dict[str, Any], names: Collection[str]) -> Iterator[Mutable]:
    """Return a Mutable for each of the named globals. Its snapshot is `[value]`, or `[]` while undefined."""

    def read(name: str) -> list[Any]:
        return [namespace[name]] if name in namespace else []

    def write(name: str, content: list[Any]) -> None:
        if content:
            namespace[name] = content[0]
        else:
            namespace.pop(name, None)

    return (Mutable(name, partial(read, name), partial(write, name)) for name in names)


def watch_cell(name: str, variable: CellType) -> Mutable:
    return Mutable(
        name, lambda: [variable.cell_contents], lambda old: setattr(variable, "cell_contents", *old)
    )


def watch_opaque(name: str, value: Any, is_owned: bool) -> Mutable | None:
    cls = type(value)
    if isinstance(value, Random):
        return Mutable(name, partial(Random.getstate, value), is_random=True)
    if cls.__module__.startswith("numpy.random") and hasattr(cls, "random"):
        state = getattr(value, "get_state", lambda: value.bit_generator.state)
        return Mutable(name, lambda: _to_lists(state()), is_random=True, only_grows=True)
    if cls is ContextVar:
        return _watch_context_variable(name, value)
    if isinstance(value, GeneratorType):
        return Mutable(name, partial(_position, value), is_owned=is_owned)
    if isinstance(value, Iterator) and cls.__module__ in ("builtins", "itertools"):
        # An iterator's progress shows in the number of remaining items. `itertools.count` has no end, but its
        # repr has the next number.
        is_count = cls.__name__ == "count"
        return Mutable(name, partial(repr if is_count else length_hint, value), is_owned=is_owned)
    if cls.__name__ in ("bytearray", "array", "ndarray"):
        with suppress(TypeError, ValueError):  # it has no buffer
            memoryview(value)
            return Mutable(name, lambda: memoryview(value).tobytes(), is_owned=is_owned)
    return None


def _watch_context_variable(name: str, variable: ContextVar[Any]) -> Mutable:
    def read() -> list[Any]:
        try:
            return [variable.get()]
        except LookupError:
            return []

    def write(content: list[Any]) -> None:
        if content:  # only the code that has set it can remove its value
            variable.set(content[0])

    return Mutable(name, read, write)


def _position(generator: GeneratorType[Any, Any, Any]) -> Any:
    frame = generator.gi_frame
    return frame and (frame.f_lasti, dict(frame.f_locals))


def _to_lists(state: Any) -> Any:
    """Convert the state of a NumPy generator to lists, so that it can be compared."""
    if isinstance(state, dict | tuple):
        return [_to_lists(part) for part in (state.values() if isinstance(state, dict) else state)]
    return state.tolist() if hasattr(state, "tolist") else state
