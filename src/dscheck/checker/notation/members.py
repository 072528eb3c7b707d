"""The members and the subclasses of model, node and message classes, in order of definition.

The order of a model's variables and actions decides how states are numbered and which counterexample is found
first, so it must be the same in every process.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final, NoReturn

from dscheck._compat.catalogue import iter_own_members


class _Absent:
    def __get__(self, instance: object, owner: type) -> NoReturn:
        raise AttributeError(f"this revision of {owner.__name__} has no such attribute")


ABSENT: Final[Any] = _Absent()
"""As a class attribute: the class behaves as if its bases had never defined this name. A former revision of a
catalogue model hides the later members with it."""


def list_members(cls: type) -> list[tuple[type, str, Any]]:
    """Return (defining class, name, value) for each definition, inherited ones first, overridden too."""
    members: list[tuple[type, str, Any]] = []
    for base in reversed(cls.__mro__[:-1]):  # without `object`
        for name, value in iter_own_members(base, cls):
            if value is ABSENT:
                members = [member for member in members if member[1] != name]
            else:
                members.append((base, name, value))
    return members


def with_subclasses[T](roots: Iterable[type[T]]) -> list[type[T]]:
    """Return the classes and all their subclasses, each once, in breadth-first order."""
    classes = list(dict.fromkeys(roots))
    seen = set(classes)
    for cls in classes:  # the list is also the queue
        new = [subclass for subclass in cls.__subclasses__() if subclass not in seen]
        classes += new
        seen.update(new)
    return classes
