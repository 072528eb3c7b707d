"""Keeps a user's subclass working that was written before a method of a catalogue model was renamed.

`Raft.is_current` was renamed to `is_up_to_date`. A subclass may override `is_current`, but Raft's own code
calls `is_up_to_date`, and would miss the override. So the former name is restored in such a subclass. It is
also restored if the subclass uses the name `is_up_to_date` for something else.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Set
from inspect import getattr_static, isfunction
from typing import Any

from dscheck._compat.bytecode import Access, list_accesses
from dscheck._compat.catalogue import (
    ALIASES,
    PACKAGE,
    RESTORED,
    alias_own_methods,
    defines,
    get_restored,
    list_renamed_methods,
    set_alias,
    user_defines,
)


def restore_names(cls: type, is_unrelated: Callable[[type, str], bool]) -> None:
    """Restore the former method names that a model class, and each of its bases, needs.

    The bases are handled first. For the example of the module, a class is in one of these cases:

        the user's code                                 effect
        neither of the cases below                      `is_current` is an alias of `is_up_to_date`
        overrides `is_current`                          `is_up_to_date` is bound to that override
        defines both names, has an unrelated            `_get_attribute` gives `is_current` to the catalogue's
          `is_up_to_date`, or sets `self.is_current`    code, and leaves the user's lookups unchanged

    `is_unrelated(cls, name)` says whether a user's member has the current name only by coincidence. Call this
    again before a class is instantiated, because a test may have patched a method, or undone a patch.
    """
    for base in reversed(cls.__mro__):
        restored: dict[str, str] = {}
        for former, current in list_renamed_methods(base).items():
            is_overridden = any(defines(ancestor, former) for ancestor in base.__mro__)
            if not is_overridden:
                _remove_forwarding(base, former, current)
            is_taken = is_unrelated(base, current) or (is_overridden and user_defines(base, current))
            if is_taken or accesses_self(base, {former}, is_store=True):
                # The user's code needs the current name for itself, or assigns to the former one at run time.
                # So each lookup must decide, by its caller, which member is meant.
                restored[current] = former
                set_alias(base, "__getattribute__", _get_attribute)
            elif is_overridden:
                restored[current] = former
                if getattr_static(base, current) is not getattr_static(base, former):
                    set_alias(base, current, getattr_static(base, former))
        if restored != get_restored(base):
            setattr(base, RESTORED, restored)
        alias_own_methods(base)


def _remove_forwarding(cls: type, former: str, current: str) -> None:
    """Undo an earlier binding of the current name to an override of the former one.

    Suppose that a test patches `Raft.is_current`. `restore_names` then binds `Raft.is_up_to_date` to the
    patch, which replaces the real method. But `ALIASES` still has that method under `is_current`, so it can
    be put back once the patch is undone. A class that only inherited the method just loses the binding.
    """
    aliases = vars(cls).get(ALIASES, {})
    if current in aliases and not defines(cls, current):
        del aliases[current]
        if former in aliases:  # the class had the method itself, and the override was a patch
            setattr(cls, current, aliases[former])
        else:
            delattr(cls, current)


def accesses_self(cls: type, names: Set[str], *, is_store: bool) -> bool:
    bases = (base for base in cls.__mro__ if not base.__module__.startswith("dscheck."))
    codes = (member.__code__ for base in bases for member in vars(base).values() if isfunction(member))
    return any(Access(is_store, is_on_self=True) in list_accesses(code, names) for code in codes)


def _get_attribute(owner: object, name: str) -> Any:
    """Give the catalogue's code the member with the restored name, and other callers the one they named."""
    former = get_restored(type(owner)).get(name)
    if former and str(sys._getframe(1).f_globals.get("__name__")).startswith(PACKAGE):
        name = former
    return object.__getattribute__(owner, name)
