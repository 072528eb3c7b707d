"""Keeps a user's subclass working when its base class in dscheck gains or renames a member.

Suppose that a user's workload has a method `key_table`, and a later release adds the attribute
`Workload.key_table`, a tuple. dscheck would then read the user's method. `separate_members` prevents that:
the user's code still gets its *own* member, the method, and dscheck's code gets the tuple. A member that is
meant for dscheck is an override.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Collection, Mapping
from functools import cached_property
from types import FunctionType, UnionType
from typing import Any, Final, NamedTuple

from dscheck._compat.bytecode import list_accesses
from dscheck.common.annotations import read_signature

_Kind = type | UnionType
"""The type that a member must have to count as an override."""

METHOD: Final = FunctionType
"""The kind of a method, for `separate_members`."""
_ABSENT: Final = ...
"""Stands for a member that does not exist, since None may be a member's value."""


def separate_members(
    cls: type,
    added: Mapping[str, _Kind],
    renamed: Mapping[str, str],
    *,
    optional: Collection[str] = (),
) -> None:
    """Keep a subclass's member from overriding, by accident, a name that a later release added to its base.

    A member counts as an override if it has the right type or signature, and the class does not also override
    the name that the new one replaces. Otherwise it is the subclass's own member. Call this in
    `__init_subclass__`.

    Args:
        added: the type of each new attribute, or METHOD.
        renamed: the current name by former name, for the new attributes that replace an older one.
        optional: methods that only dscheck has a reason to call. If the subclass calls such a method itself,
            the method counts as its own member.
    """
    if _is_in_dscheck(cls):
        return
    former_names = {current: former for former, current in renamed.items()}
    for name, kind in added.items():
        original = _find_original(cls, name)
        if kind is METHOD and original is _ABSENT:
            continue
        rule = _OverrideRule(cls, kind, original, is_optional=name in optional)
        own, override = rule.find_members(name, former_names.get(name, name))
        # An assignment such as `self.key_table = ...` in the user's methods also makes the name their own.
        if own is not _ABSENT or _uses_attribute(cls, name, is_store=True):
            type.__setattr__(cls, name, _Separated(name, own, override, kind))


def link_methods(cls: type, renamed: Mapping[str, str], *, optional: Collection[str] = ()) -> None:
    """Bind both names of each method to the same override, whichever name it was written with.

    Call it for a base class, and in its `__init_subclass__`. A member that only shares the current name is
    left to the subclass: see `separate_members`, which also explains `optional`.
    """
    separate_members(cls, dict.fromkeys(renamed.values(), METHOD), renamed, optional=optional)
    for former, current in renamed.items():
        if _find_original(cls, current) is not _ABSENT:
            _link_method(cls, former, current)


def _link_method(cls: type, former: str, current: str) -> None:
    for base in cls.__mro__:
        defined = [name for name in (current, former) if name in vars(base)]
        if isinstance(vars(base).get(current), _Separated):
            return
        if len(defined) == 1:
            setattr(cls, former if defined == [current] else current, vars(base)[defined[0]])
        if defined:
            return


class _OverrideRule(NamedTuple):
    cls: type
    kind: _Kind
    original: Any
    """The member that dscheck's base class defines, or _ABSENT."""
    is_optional: bool

    def find_members(self, name: str, former: str) -> tuple[Any, Any]:
        """Return (own member, override) for a name. Either may be _ABSENT.

        `former` is the name that `name` replaces, or `name` itself if there is none. Suppose that
        `fault(self, call)` was renamed to `validate_call`:

            the user's class defines            own member      override
            validate_call(self, call)           none            its validate_call
            fault(self, call)                   none            its fault
            validate_call(self)                 validate_call   the inherited method
            both, each with (self, call)        validate_call   its fault

        In the third row, the signature does not fit. In the last, the class already overrides the method
        under its former name, so its `validate_call` is presumably an unrelated helper. The loop goes from
        the class to its bases, and the nearest member of each kind wins.
        """
        own, overrides = list[Any](), list[Any]()
        for base in self.cls.__mro__:
            member, old = vars(base).get(name, _ABSENT), vars(base).get(former, _ABSENT)
            is_users = not _is_in_dscheck(base)
            # `link_methods` binds both names to one function, which is not a second definition.
            has_old = is_users and old is not _ABSENT and _unwrap(old) is not _unwrap(member)
            if isinstance(member, _Separated):  # this base has already been separated
                own, overrides = [*own, member.own], [*overrides, member.override]
                break
            is_override = member is not _ABSENT and (not is_users or self._accepts(member, name))
            if is_override and not (has_old and self._accepts(old, former)):
                overrides.append(member)
                break
            if member is not _ABSENT:
                own.append(member)
            if has_old:
                overrides.append(old)
        return next(iter(own), _ABSENT), next(iter(overrides), _ABSENT)

    def _accepts(self, member: Any, name: str) -> bool:
        if self.kind is not METHOD:
            # The type of a property's value is not known here, so a property is accepted.
            is_computed = isinstance(member, property | cached_property)
            return self.original is not _ABSENT and (is_computed or isinstance(member, self.kind))
        if self.is_optional and _uses_attribute(self.cls, name, is_store=False):
            return False
        # A plain method needs an instance, so it cannot replace one that may be called on the class.
        if isinstance(self.original, classmethod) and isinstance(member, FunctionType):
            return False
        parameters = read_signature(_unwrap(self.original)).parameters.values()
        count = sum(parameter.kind is parameter.POSITIONAL_OR_KEYWORD for parameter in parameters)
        # `count` includes `self` or `cls`, which a static method or another callable does not receive.
        is_bound = isinstance(member, FunctionType | classmethod)
        try:
            read_signature(getattr(member, "__func__", member)).bind(*range(count if is_bound else count - 1))
        except TypeError, ValueError:
            return False
        return True


class _Separated:
    """A descriptor for a name with two meanings: the user's code gets `own`, and dscheck's `override`.

    A value that is assigned on an instance hides the class's member, as usual. The instance's dict has the
    user's value under `name`, and dscheck's under `_dscheck_key`. If the user's code has neither a value
    nor a member, it gets dscheck's.
    """

    def __init__(self, name: str, own: Any, override: Any, kind: _Kind) -> None:
        self.name, self.own, self.override, self.kind = name, own, override, kind
        self._dscheck_key = f"_dscheck_{name}"

    def __get__(self, instance: object, owner: type) -> Any:
        values = getattr(instance, "__dict__", {})
        # Each candidate is a key in the instance's dict, and the class's member if that key is missing.
        candidates = [(self._dscheck_key, self.override)]
        if not is_called_by_dscheck():
            candidates.insert(0, (self.name, self.own))
        for key, member in candidates:
            if key in values:
                return values[key]
            if hasattr(member, "__get__"):
                return member.__get__(instance, owner)
            if member is not _ABSENT:
                return member
        raise AttributeError(self.name)

    def __set__(self, instance: object, value: object) -> None:
        if is_called_by_dscheck():
            vars(instance)[self._dscheck_key] = value
        elif hasattr(self.own, "__set__"):
            self.own.__set__(instance, value)
        else:
            vars(instance)[self.name] = value
            # A value of the right type, for a name that the class does not define, is meant for dscheck too.
            if self.own is _ABSENT and (
                callable(value) if self.kind is METHOD else isinstance(value, self.kind)
            ):
                vars(instance)[self._dscheck_key] = value


def _is_in_dscheck(cls: type) -> bool:
    return cls.__module__.startswith("dscheck.")


def _find_original(cls: type, name: str) -> Any:
    return next(
        (vars(base)[name] for base in cls.__mro__ if _is_in_dscheck(base) and name in vars(base)), _ABSENT
    )


def _unwrap(member: Any) -> Any:
    function = member.__func__ if isinstance(member, classmethod | staticmethod) else member
    return inspect.unwrap(function) if isinstance(function, FunctionType) else function


def _uses_attribute(cls: type, name: str, *, is_store: bool) -> bool:
    """Whether the user's methods, other than one of that name, assign an attribute, or else read it."""
    members = (item for base in cls.__mro__ if not _is_in_dscheck(base) for item in vars(base).items())
    functions = (_unwrap(member) for _, member in members)
    codes = [one.__code__ for one in functions if isinstance(one, FunctionType) and one.__name__ != name]
    return any(access.is_store == is_store for code in codes for access in list_accesses(code, {name}))


def is_called_by_dscheck() -> bool:
    """Whether the function that calls this was itself called by dscheck, rather than by a user's code."""
    return str(sys._getframe(2).f_globals.get("__name__")).startswith("dscheck.")
