"""Decides whether a subclass's member overrides a renamed catalogue method, or only shares its new name.

`Raft.is_current` was renamed to `is_up_to_date`. A member `is_up_to_date` of a user's subclass is a
*namesake*. It is an override if it was written after the rename, and unrelated if it was written before. In
the second case the *former* name is *restored*: the catalogue's method is `is_current` in that subclass.

The decision is a heuristic, based on signatures and on the names that the subclass's bytecode uses.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum, auto
from functools import partialmethod
from inspect import getattr_static, isfunction
from typing import Any

from dscheck._compat.catalogue import (
    defines,
    get_restored,
    is_in_catalogue,
    list_renamed_methods,
)
from dscheck._compat.restored_names import accesses_self
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.member_code import iter_names
from dscheck.checker.notation.revisions import (
    is_user_class,
)
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.annotations import read_signature


class _Namesake(Enum):
    """What a subclass's member is, if it has the new name of a renamed method."""

    OVERRIDE = auto()
    UNRELATED = auto()
    """It was written before the rename, for another purpose."""
    UNCLEAR = auto()
    """It may be either. It counts as an override, with a doubt."""


def is_unrelated(cls: type, name: str) -> bool:
    return _classify_namesake(cls, name) is _Namesake.UNRELATED


def describe_namesakes(cls: type) -> Iterator[Doubt]:
    for former, current in list_renamed_methods(cls).items():
        namesake = _classify_namesake(cls, current)
        if namesake is _Namesake.UNCLEAR:
            yield Doubt(
                f"{cls.__name__}.{current} overrides the catalogue's method, which was called {former} up to "
                "0.2.0; if that is intended, mark it with typing's @override, and otherwise rename it",
                name=name_doubt("namesake", current),
            )
        elif namesake and current in get_restored(cls) and isfunction(getattr_static(cls, current)):
            yield Doubt(
                f"{cls.__name__}.{current} does not override the catalogue's method, which is called "
                f"{former} here; to override that, mark it with typing's @override, and otherwise rename it",
                name=name_doubt("namesake", current),
            )


def _classify_namesake(cls: type, name: str) -> _Namesake | None:
    """Classify the user's member `name`, which is the current name of a renamed method; None if it has none.

    The tests look for evidence of an override or of an unrelated member, the strongest first.
    """
    # A class that assigns `self.NAME` uses the name for data, and not for a method.
    if accesses_self(cls, {name}, is_store=True):
        return _Namesake.UNRELATED
    owner = next((base for base in cls.__mro__ if is_user_class(base) and defines(base, name)), None)
    if owner is None:
        return None
    own = vars(owner)[name]
    original = next(vars(base)[name] for base in cls.__mro__ if is_in_catalogue(base) and name in vars(base))
    calls_super = {"super", name} <= set(iter_names(own))
    if own is None or getattr(own, "__override__", False) or calls_super:  # None removes the method
        return _Namesake.OVERRIDE
    if own_mark := mark_of(own):
        inherited = (mark_of(vars(base).get(name)) for base in cls.__mro__ if is_in_catalogue(base))
        has_same_kind = any(mark and mark.kind == own_mark.kind for mark in inherited)
        # A marked method can override only an action or handler of the same kind. A property counts as
        # unrelated, so that both it and the catalogue's are checked: dropping one could hide a violation.
        if not has_same_kind or own_mark.kind not in ("action", "receive"):
            return _Namesake.UNRELATED
    if not _can_replace(own, original):
        return _Namesake.UNRELATED
    # An unmarked method that the user's code never calls would be useless, unless it is an override.
    if not own_mark and name not in _iter_user_names(cls):
        return _Namesake.OVERRIDE
    # A class that uses any former name was written before the rename.
    former_names = list_renamed_methods(cls).keys()
    has_former_override = any(defines(base, former) for base in cls.__mro__ for former in former_names)
    if has_former_override or accesses_self(cls, former_names, is_store=False):
        return _Namesake.UNRELATED
    return _Namesake.UNCLEAR


def _can_replace(own: Any, original: Any) -> bool:
    # A Python property is read as an attribute, so anything but a function can replace it. A method needs a
    # callable that accepts the same number of arguments.
    if not isfunction(original):
        return not isfunction(own)
    if not (isfunction(own) or isinstance(own, staticmethod | classmethod)):
        return callable(own) or isinstance(own, partialmethod)
    arguments = original.__code__.co_argcount
    if isinstance(own, staticmethod):
        arguments -= 1
    function = own if isfunction(own) else own.__func__
    try:
        read_signature(function).bind(*range(arguments))
    except TypeError:
        return False
    return True


def _iter_user_names(cls: type) -> Iterator[str]:
    for base in filter(is_user_class, cls.__mro__):
        for member in vars(base).values():
            yield from iter_names(member)
