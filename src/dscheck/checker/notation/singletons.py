"""The register of singletons: the constants that a state refers to, and never copies.

    LOADING = object()
    self.entries["k"] = LOADING           in one step
    self.entries["k"] is LOADING          in a later one; a copy would make this false

The codec has no model at hand, so the register is that of the process. An object is entered at most once, and
leaves for good if a step changes it. singleton_watch.py decides both.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from dscheck._engine import set_singleton


class Singleton(NamedTuple):
    value: Any
    name: str
    """The path by which it was found, such as ``ROLES['leader']``."""
    has_identity: bool
    """Whether it is compared and hashed by identity, and so can be a member of a set variable."""


class WithIdentity:
    """To the engine, the class of a singleton that `has_identity`."""


class WithoutIdentity:
    """To the engine, the class of any other singleton."""


_registered: dict[int, Singleton] = {}
_removed: dict[int, Singleton] = {}

find_singleton: Callable[[int], Singleton | None] = _registered.get
"""Takes the id of an object."""

changes: list[Singleton] = []
"""The entries and removals that may outdate the states of an existing model, in order."""


def register(value: Any, name: str) -> None:
    if id(value) in _registered or id(value) in _removed:
        return
    cls: Any = type(value)
    has_identity = cls.__eq__ is object.__eq__ and cls.__hash__ is object.__hash__
    _registered[id(value)] = singleton = Singleton(value, name, has_identity)
    set_singleton(value, WithIdentity if has_identity else WithoutIdentity)
    if not has_identity:  # any other is entered before a model stores it
        changes.append(singleton)


def unregister(value: Any) -> None:
    if (singleton := _registered.pop(id(value), None)) is not None:
        _removed[id(value)] = singleton
        set_singleton(value, None)
        changes.append(singleton)


def was_removed(value: object) -> bool:
    return id(value) in _removed
