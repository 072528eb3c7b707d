"""What a user's subclass inherits from a revised catalogue model: new properties, and conflicting names."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import Enum, auto
from functools import partialmethod
from inspect import getattr_static, isfunction, signature
from types import CodeType
from typing import Any

from dscheck._compat.catalogue import (
    accesses_self,
    defines,
    get_restored,
    is_in_catalogue,
    list_renamed_methods,
)
from dscheck.checker.notation.marks import declared_in, mark_of
from dscheck.checker.notation.members import list_members
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.properties import LIVENESS, SAFETY
from dscheck.checker.notation.revisions import (
    is_user_class,
    list_applied_changes,
    may_fall_back,
)


def _as_named_in(model: type, names: Iterable[str]) -> set[str]:
    """Return the names that a subclass has for these methods of the catalogue."""
    return {get_restored(model).get(name, name) for name in names}


def list_new_properties(model: type) -> list[str]:
    """Return the properties that a revision after the first added, unless a subclass has its own."""
    changes = [one.change for one in list_applied_changes(model)]
    added = _as_named_in(model, (name for change in changes for name in change.new_properties))
    return [one.name for one in declared_in(model) if one.name in added and is_in_catalogue(one.owner)]


def list_advisory_properties(model: type) -> list[str]:
    """Return the new properties that a user's subclass inherits, and need not satisfy.

    If it has a weaker specification, these are all of them: it is a mutant for an original property, or has
    removed one other than a goal.
    """
    if is_in_catalogue(model) or not (inherited := list_new_properties(model)):
        return []
    changes = [one.change for one in list_applied_changes(model)]
    added = _as_named_in(model, (name for change in changes for name in change.new_properties))
    kinds = {
        name: mark.kind
        for owner, name, value in list_members(model)
        if is_in_catalogue(owner) and (mark := mark_of(value)) and name not in added
    }
    removed = kinds.keys() - {one.name for one in declared_in(model)}
    has_removed = any(kinds[name] in (*SAFETY, *LIVENESS, "ends") for name in removed)
    is_weaker = has_removed or vars(model).get("breaks") in (*kinds, "deadlock")
    advisory = _as_named_in(model, (name for change in changes for name in change.advisory.split()))
    breaks = getattr(model, "breaks", None)
    return [name for name in inherited if name != breaks and (is_weaker or name in advisory)]


def find_conflict(model: type, nodes: Iterable[type]) -> str:
    """Return the reason why a user's subclass seems written for a former revision; empty if it does not."""
    if not may_fall_back(model) or not (changes := list_applied_changes(model)):
        return ""
    classes = dict.fromkeys([model, *nodes])
    bases = [(cls, base) for cls in classes for base in cls.__mro__ if is_in_catalogue(base)]
    added = [(cls, base, name) for cls, base in bases for one in changes for name in one.list_new_names(base)]
    own = {cls: [member for member in list_members(cls) if is_user_class(member[0])] for cls in classes}
    members = [member for of_class in own.values() for member in of_class]
    used = {name for _, _, value in members for name in _iter_names(value)}
    defined = {name for _, name, _ in members}
    new_names = {name for _, _, name in added}
    new_names |= {
        old for cls in classes for old, new in list_renamed_methods(cls).items() if new in new_names
    }
    if new_names & (used - defined):  # it uses new members, so it was written for this revision
        return ""
    for cls, base, new_name in added:
        for owner, name, value in own[cls]:
            is_hidden = cls.__mro__.index(owner) > cls.__mro__.index(base)
            if name != get_restored(cls).get(new_name, new_name):
                continue
            if is_hidden or _conflicts(value, vars(base)[new_name], is_used=name in used):
                return f"both define `{name}`, so rename {owner.__name__}.{name}"
    mixins = (mixin for _, base in bases for one in changes for mixin in one.list_mixins(base))
    has_other_network = any("network" in vars(mixin) for mixin in mixins)
    if has_other_network and "network" in defined and new_names.isdisjoint(defined):
        return (
            "it sets the network, which the correction replaced; to get both, base it on at_revision(..., 2)"
        )
    return ""


def _conflicts(own: Any, added: Any, *, is_used: bool) -> bool:
    """Return whether a subclass's member is neither an override of the added one nor a replacement."""
    if isinstance(added, FaultBudget):
        return own is not None and not (isinstance(own, FaultBudget) and own.fault == added.fault)
    if mark_of(added) and (mark_of(own) or not isfunction(own)):  # the catalogue does not call these
        return False
    code, added_code = _find_code(own), _find_code(added)
    if type(own) is not type(added) or code is None or added_code is None:
        return True
    # A helper is called by the subclass itself, and an override by the catalogue or the checker.
    return code.co_argcount != added_code.co_argcount or (is_used and "super" not in code.co_names)


def _iter_user_names(cls: type) -> Iterator[str]:
    """Yield the attribute names and global names that the user's methods of a class use."""
    for base in filter(is_user_class, cls.__mro__):
        for member in vars(base).values():
            yield from _iter_names(member)


class _Namesake(Enum):
    """What a subclass's member is, if it has the new name of a renamed method."""

    OVERRIDE = auto()
    UNRELATED = auto()
    """It was written before the rename, for another purpose."""
    UNCLEAR = auto()
    """It may be either. It counts as an override, with a warning."""


def _classify_namesake(cls: type, name: str) -> _Namesake | None:
    """Classify the user's member of this name. Return None if there is none."""
    if accesses_self(cls, {name}, "STORE_ATTR"):
        return _Namesake.UNRELATED
    owner = next((base for base in cls.__mro__ if is_user_class(base) and defines(base, name)), None)
    if owner is None:
        return None
    own = vars(owner)[name]
    original = next(vars(base)[name] for base in cls.__mro__ if is_in_catalogue(base) and name in vars(base))
    if own is None or getattr(own, "__override__", False) or {"super", name} <= set(_iter_names(own)):
        return _Namesake.OVERRIDE
    if own_mark := mark_of(own):
        inherited = (mark_of(vars(base).get(name)) for base in cls.__mro__ if is_in_catalogue(base))
        has_same_kind = any(mark and mark.kind == own_mark.kind for mark in inherited)
        # If in doubt, both properties are checked: to drop one could hide a violation.
        if not has_same_kind or own_mark.kind not in ("action", "receive"):
            return _Namesake.UNRELATED
    if not _can_replace(own, original):
        return _Namesake.UNRELATED
    if not own_mark and name not in _iter_user_names(cls):  # only the catalogue or the checker can call it
        return _Namesake.OVERRIDE
    former_names = list_renamed_methods(cls).keys()
    has_former_override = any(defines(base, former) for base in cls.__mro__ for former in former_names)
    if has_former_override or accesses_self(cls, former_names, "LOAD_ATTR", "LOAD_METHOD"):
        return _Namesake.UNRELATED
    return _Namesake.UNCLEAR


def _can_replace(own: Any, original: Any) -> bool:
    """Return whether a member can be used wherever the catalogue uses its method or Python property."""
    if not isfunction(original):
        return not isfunction(own)
    if not (isfunction(own) or isinstance(own, staticmethod | classmethod)):
        return callable(own) or isinstance(own, partialmethod)
    arguments = original.__code__.co_argcount
    if isinstance(own, staticmethod):
        arguments -= 1
    function = own if isfunction(own) else own.__func__
    try:
        signature(function).bind(*range(arguments))
    except TypeError:
        return False
    return True


def is_unrelated(cls: type, name: str) -> bool:
    """Return whether a subclass uses a renamed method's new name for something that is no override."""
    return _classify_namesake(cls, name) is _Namesake.UNRELATED


def describe_namesakes(cls: type) -> Iterator[str]:
    """Yield a warning for each method of a subclass that may or may not be meant as an override."""
    for former, current in list_renamed_methods(cls).items():
        namesake = _classify_namesake(cls, current)
        if namesake is _Namesake.UNCLEAR:
            yield (
                f"{cls.__name__}.{current} overrides the catalogue's method, which was called {former} up to "
                "0.2.0; if that is intended, mark it with typing's @override, and otherwise rename it"
            )
        elif namesake and current in get_restored(cls) and isfunction(getattr_static(cls, current)):
            yield (
                f"{cls.__name__}.{current} does not override the catalogue's method, which is called "
                f"{former} here; to override that, mark it with typing's @override, and otherwise rename it"
            )


def _find_code(member: object) -> CodeType | None:
    function = member.fget if isinstance(member, property) else member
    return function.__code__ if isfunction(function) else None


def _iter_names(member: object) -> Iterator[str]:
    """Yield the attribute names and global names that a method uses."""
    code = member if isinstance(member, CodeType) else _find_code(member)
    if code is not None:
        yield from code.co_names
        for constant in code.co_consts:
            yield from _iter_names(constant)


def explain_violation(model: type, name: str) -> str:
    """Return a note if a user's subclass may violate a property only because the catalogue has changed."""
    changes = list_applied_changes(model) if may_fall_back(model) else []
    if not changes or name == getattr(model, "breaks", None):
        return ""
    base = changes[0].model
    if name in list_new_properties(model):
        return (
            f"{name} is newer than revision 1 of the catalogue's {base}; if it does not apply to "
            f"this subclass, write `{name} = None` there"
        )
    if corrections := "; ".join(one.change.correction for one in changes if one.change.correction):
        return (
            f"the catalogue's {base} was corrected ({corrections}); if this subclass was written for "
            "revision 1, base it on dscheck.models.at_revision(..., 1)"
        )
    return ""
