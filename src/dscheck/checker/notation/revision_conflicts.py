"""Detects a user's subclass of a catalogue model that was written for a former revision of that model.

Suppose that revision 2 of Raft adds the property `follower_commits`, and that `class Mine(Raft)` already has
a helper method of that name. `find_conflict` reports that, and `Model` then instantiates the class with
revision 1. This is a heuristic, based on signatures and on the names that the subclass's bytecode uses.
"""

from __future__ import annotations

from collections.abc import Iterable
from inspect import isfunction
from typing import Any, NamedTuple

from dscheck._compat.catalogue import (
    get_restored,
    is_in_catalogue,
    list_renamed_methods,
)
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.member_code import find_code, iter_names
from dscheck.checker.notation.members import list_members
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.revisions import (
    is_user_class,
    list_applied_changes,
    may_fall_back,
)


class _Addition(NamedTuple):
    cls: type
    base: type
    name: str


def find_conflict(model: type, nodes: Iterable[type]) -> str:
    """Return the reason why a user's subclass seems written for a former revision; empty if it does not.

    `nodes` are the classes of its nodes, which may be subclasses of the catalogue's too.
    """
    if not may_fall_back(model) or not (changes := list_applied_changes(model)):
        return ""
    classes = dict.fromkeys([model, *nodes])
    catalogue_bases = [(cls, base) for cls in classes for base in cls.__mro__ if is_in_catalogue(base)]
    additions = [
        _Addition(cls, base, name)
        for cls, base in catalogue_bases
        for applied in changes
        for name in applied.list_new_names(base)
    ]
    user_members = [member for cls in classes for member in _list_user_members(cls)]
    used = {name for _, _, value in user_members for name in iter_names(value)}
    defined = {name for _, name, _ in user_members}
    new_names = {addition.name for addition in additions}
    new_names |= {  # a new method may have been renamed since
        old for cls in classes for old, new in list_renamed_methods(cls).items() if new in new_names
    }
    # A subclass that refers to a new member without defining it was written for the current revision.
    if new_names & (used - defined):
        return ""
    for addition in additions:
        if clash := _find_clash(addition, used):
            return clash
    # A subclass that sets its own network would override that part of a correction. So it counts as written
    # for the former revision, unless it defines one of the new members.
    had_other_network = any(
        "network" in vars(mixin)
        for _, base in catalogue_bases
        for applied in changes
        for mixin in applied.list_mixins(base)
    )
    if had_other_network and "network" in defined and new_names.isdisjoint(defined):
        return (
            "it sets the network, which the correction replaced; to get both, base it on at_revision(..., 2)"
        )
    return ""


def _list_user_members(cls: type) -> list[tuple[type, str, Any]]:
    return [(owner, name, value) for owner, name, value in list_members(cls) if is_user_class(owner)]


def _find_clash(addition: _Addition, used: set[str]) -> str:
    """Describe a user's member that has the name of an addition by coincidence; empty if there is none.

    `used` are the names that the user's methods refer to.
    """
    cls, base, new_name = addition
    for owner, name, value in _list_user_members(cls):
        if name != get_restored(cls).get(new_name, new_name):
            continue
        # In `class Mine(Raft, Helpers)`, an addition to Raft would hide the user's member of Helpers.
        is_hidden = cls.__mro__.index(owner) > cls.__mro__.index(base)
        if is_hidden or _conflicts(value, vars(base)[new_name], is_used=name in used):
            return f"both define `{name}`, so rename {owner.__name__}.{name}"
    return ""


def _conflicts(own: Any, added: Any, *, is_used: bool) -> bool:
    """Return whether a subclass's member `own` has the name of the member `added` by coincidence.

    `is_used` is whether the user's methods refer to that name. The first row that applies decides:

        added               own                                        conflict
        a fault's budget    None, or a budget for the same fault       no
        a fault's budget    anything else                              yes
        a marked method     a marked method, or no function            no: it replaces or removes `added`
        anything            of another type, or not a method           yes
        a method            has another number of parameters           yes
        a method            is used by the subclass, without `super`   yes: it is the user's own helper
        a method            anything else                              no: it is an override
    """
    if isinstance(added, FaultBudget):
        return own is not None and not (isinstance(own, FaultBudget) and own.fault == added.fault)
    # The catalogue's code does not call a marked method, so any replacement for it is harmless.
    if mark_of(added) and (mark_of(own) or not isfunction(own)):
        return False
    code, added_code = find_code(own), find_code(added)
    if type(own) is not type(added) or code is None or added_code is None:
        return True
    # A helper is called by the subclass itself, and an override by the catalogue or the checker.
    return code.co_argcount != added_code.co_argcount or (is_used and "super" not in code.co_names)
