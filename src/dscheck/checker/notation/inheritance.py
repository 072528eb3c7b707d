"""What a user's subclass inherits from a revised catalogue model: new properties, and conflicting names."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dis import get_instructions
from functools import partialmethod
from inspect import isfunction, signature
from itertools import pairwise
from types import CodeType, FunctionType
from typing import Any

from dscheck._compat.aliases import uses_attribute
from dscheck._compat.catalogue import defines, get_restored, is_in_catalogue, list_renamed_methods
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


def is_unrelated(cls: type, name: str) -> bool:
    """Return whether a subclass uses a renamed method's new name for something that is no override."""
    members = [item for base in filter(is_user_class, cls.__mro__) for item in vars(base).items()]
    if not members:
        return False
    used = {used_name for _, member in members for used_name in _iter_names(member)}
    if name in used and uses_attribute(cls, name, "STORE_ATTR"):
        return True
    owners = [base for base in cls.__mro__ if defines(base, name)]
    own = next((vars(base)[name] for base in owners if is_user_class(base)), None)
    original = next(vars(base)[name] for base in reversed(owners) if is_in_catalogue(base))
    if own is None or "super" in _iter_names(own):  # it removes or extends the method
        return False
    if isinstance(original, property):
        return isfunction(own)
    if not isfunction(own):
        return not (callable(own) or isinstance(own, classmethod | partialmethod))
    own_mark, original_mark = mark_of(own), mark_of(original)
    if own_mark and (original_mark is None or own_mark.kind != original_mark.kind):
        return True
    if not own_mark and name not in used:  # only the catalogue or the checker can call it
        return False
    if not own_mark and isfunction(original) and not _takes_same_arguments(own, original):
        return True
    # It could be an override, unless the subclass was written before the rename.
    of_self = {attribute for _, member in members for attribute in _iter_attributes_of_self(member)}
    return any(
        former in of_self or any(defines(base, former) for base in cls.__mro__)
        for former in list_renamed_methods(cls)
    )


def _iter_attributes_of_self(member: object) -> Iterator[str]:
    """Yield each name that a method's own body reads as `self.name`."""
    if code := _find_code(member):
        for first, second in pairwise(get_instructions(code)):
            if first.argval == "self" and second.opname in ("LOAD_ATTR", "LOAD_METHOD"):
                yield second.argval


def _takes_same_arguments(own: FunctionType, original: FunctionType) -> bool:
    try:
        signature(own).bind(*range(original.__code__.co_argcount))
    except TypeError:
        return False
    return True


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
