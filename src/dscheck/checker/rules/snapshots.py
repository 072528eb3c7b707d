"""Snapshots of mutable objects outside the state: one shallow copy for each object."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from operator import length_hint
from random import Random
from types import CellType, GeneratorType
from typing import Any

from dscheck.checker.notation.anatomy import anatomy


@dataclass(frozen=True)
class Mutable:
    """An object that a run might change."""

    name: str
    """The path to it, such as ``Bank.account``."""
    read: Callable[[], Any]
    """Returns a shallow copy of its content."""
    write: Callable[[Any], None] | None = None
    """Puts such a copy back; None where that is impossible, as for an iterator."""
    is_owned: bool = False
    """Whether it belongs to the model, a node or one of their classes, and so is fixed after setup."""
    only_grows: bool = False
    """Whether a change can only add to it, so that one comparison at the end is enough."""
    is_random: bool = False


def is_same(one: Any, other: Any) -> bool:
    """Whether two copies have the same content; what cannot be compared was replaced."""
    try:
        return bool(one == other)
    except Exception:
        return False


def is_filled_in(old: Any, new: Any) -> bool:
    """Whether a change only adds keys or attributes, or replaces None, as a memo or a defaultdict does."""
    return isinstance(old, dict) and all(
        key in new and (value is None or is_same([value], [new[key]])) for key, value in old.items()
    )


def container(name: str, value: Any, is_owned: bool) -> Mutable:
    """A list, deque, set or dict, or an object of a subclass."""
    kind: Any = next(kind for kind in (list, deque, set, dict) if isinstance(value, kind))
    if kind is dict:
        return Mutable(name, partial(_copy_dict, value), partial(_refill_dict, value), is_owned)

    def write(content: Any) -> None:
        kind.clear(value)
        (kind.update if kind is set else kind.extend)(value, content)

    return Mutable(name, partial(set if kind is set else list, value), write, is_owned)


def _copy_dict(value: Any) -> dict[Any, Any]:
    if type(value) is dict:
        return value.copy()
    return dict(tuple(dict.items(value)))  # the tuple is made at once, while no other thread runs


def _refill_dict(value: Any, content: dict[Any, Any]) -> None:
    for key in [key for key in value if key not in content]:
        del value[key]
    for key, entry in content.items():
        value[key] = entry


def attributes(name: str, value: Any, is_owned: bool, only_grows: bool) -> Mutable:
    """The attributes of an object or a class."""
    kind: Any = type(value)
    slots = () if isinstance(value, type) else [slot for slot, _ in anatomy(kind).slots]
    base: Any = type if isinstance(value, type) else object

    def read() -> dict[str, Any]:
        found: dict[str, Any] = getattr(value, "__dict__", {}).copy()
        for lazy in ("__slotnames__", "__annotations__"):  # Python adds these to classes
            found.pop(lazy, None)
        if slots:
            found |= {slot: getattr(value, slot) for slot in slots if hasattr(value, slot)}
        return found

    def write(content: dict[str, Any]) -> None:
        now = read()
        for key in now.keys() - content.keys():
            base.__delattr__(value, key)
        for key, entry in content.items():
            if key not in now or now[key] is not entry:
                base.__setattr__(value, key, entry)

    return Mutable(name, read, write, is_owned, only_grows)


def bindings(namespace: dict[str, Any], names: Collection[str]) -> Iterator[Mutable]:
    """The globals of a module that have these names."""

    def read(name: str) -> list[Any]:
        return [namespace[name]] if name in namespace else []

    def write(name: str, content: list[Any]) -> None:
        if content:
            namespace[name] = content[0]
        else:
            namespace.pop(name, None)

    return (Mutable(name, partial(read, name), partial(write, name)) for name in names)


def cell(name: str, variable: CellType) -> Mutable:
    """A variable of an enclosing function, which must be bound."""
    return Mutable(
        name, lambda: [variable.cell_contents], lambda old: setattr(variable, "cell_contents", *old)
    )


def opaque(name: str, value: Any, is_owned: bool) -> Mutable | None:
    """A random generator, an iterator or an array; None for any other object."""
    kind = type(value)
    if isinstance(value, Random):
        return Mutable(name, partial(Random.getstate, value), is_random=True)
    if kind.__module__.startswith("numpy.random") and hasattr(kind, "random"):
        state = getattr(value, "get_state", lambda: value.bit_generator.state)
        return Mutable(name, lambda: _listed(state()), is_random=True, only_grows=True)
    if isinstance(value, GeneratorType):
        return Mutable(name, partial(_position, value), is_owned=is_owned)
    if isinstance(value, Iterator) and kind.__module__ in ("builtins", "itertools"):
        is_count = kind.__name__ == "count"
        return Mutable(name, partial(repr if is_count else length_hint, value), is_owned=is_owned)
    if kind.__name__ in ("bytearray", "array", "ndarray"):
        with suppress(TypeError, ValueError):  # it has no buffer
            memoryview(value)
            return Mutable(name, lambda: memoryview(value).tobytes(), is_owned=is_owned)
    return None


def _position(generator: GeneratorType[Any, Any, Any]) -> Any:
    frame = generator.gi_frame
    return frame and (frame.f_lasti, dict(frame.f_locals))


def _listed(state: Any) -> Any:
    """The state of a numpy generator, with lists for arrays so that it can be compared."""
    if isinstance(state, dict | tuple):
        return [_listed(part) for part in (state.values() if isinstance(state, dict) else state)]
    return state.tolist() if hasattr(state, "tolist") else state
