"""Gives the catalogue's models the former names of their classes, functions and methods.

For example, `Raft.is_current` was renamed to `is_up_to_date`. The model's file has only the current name, and
`catalogue_names.json` lists the former one. When the module is imported, `add_aliases` binds that too, so a
user's code can still call `self.is_current(...)`.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any, Final

PACKAGE: Final = "dscheck.models."
_RENAMED: Final = "__dscheck_renamed__"
"""A class attribute: the current name of each renamed method, by its former name."""
ALIASES: Final = "__dscheck_aliases__"
"""A class attribute: the members that were added to the class for compatibility, by name."""
RESTORED: Final = "__dscheck_restored__"
"""A class attribute: the former name of each method whose name is restored, by its current name."""
_CLASS_NAMES: Final = "__dscheck_class_names__"
"""An attribute of a renamed class: its current and its former name."""


class RenamedProperty(str):
    """The name of a renamed property. It equals its other name too, for programs that compare results."""

    other: str

    @classmethod
    def of(cls, name: str, *, other: str) -> RenamedProperty:
        both = cls(name)
        both.other = other
        return both

    def __eq__(self, other: object) -> bool:
        return other in (str(self), self.other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__


@cache
def read_table() -> dict[str, dict[str, str]]:
    """Return the current names by model name and former name."""
    return dict(json.loads(Path(__file__).parents[1].joinpath("common", "former_names.json").read_bytes()))


def is_in_catalogue(definition: object) -> bool:
    return str(getattr(definition, "__module__", "")).startswith(PACKAGE)


def add_aliases(module: ModuleType) -> None:
    """Give a model's module and its classes their former names, also for what it imports from others."""
    namespace = vars(module)
    definitions = list(filter(is_in_catalogue, namespace.values()))
    renamed: dict[str, str] = {}
    for origin in [*(definition.__module__ for definition in definitions), module.__name__]:
        renamed |= read_table().get(origin.rpartition(".")[2], {})
    for former, current in renamed.items():
        if current in namespace and former not in namespace and not _is_notation(namespace[current]):
            namespace[former] = namespace[current]
            if isinstance(namespace[current], type):
                setattr(namespace[current], _CLASS_NAMES, (current, former))
    for cls in definitions:
        if isinstance(cls, type) and _RENAMED not in vars(cls):
            methods = {old: new for old, new in renamed.items() if new in vars(cls) and old not in vars(cls)}
            setattr(cls, _RENAMED, methods)
            alias_own_methods(cls)
            if broken := vars(cls).get("breaks"):
                type.__setattr__(cls, "breaks", with_former_name(broken, renamed))


def _is_notation(value: object) -> bool:
    """Return whether a global is a decorator such as `linearizable`, whose name a method may share.

    If a method of that name was renamed, the decorator must not get the method's former name.
    """
    return str(getattr(value, "__module__", "")).startswith("dscheck.checker.")


def alias_own_methods(cls: type) -> None:
    """Bind the former name in each class that defines the method, so that `super().former()` finds it."""
    restored = get_restored(cls)
    for former, current in list_renamed_methods(cls).items():
        if defines(cls, current) and former not in vars(cls) and current not in restored:
            set_alias(cls, former, vars(cls)[current])


def set_alias(cls: type, name: str, member: object) -> None:
    setattr(cls, name, member)
    if ALIASES not in vars(cls):
        setattr(cls, ALIASES, {})
    vars(cls)[ALIASES][name] = member


def defines(cls: type, name: str) -> bool:
    """Return whether a class itself has a member of this name that is not an alias.

    `ALIASES` has the object that was bound, so an alias that a patch has since replaced counts as a member.
    """
    members, aliases = vars(cls), vars(cls).get(ALIASES, {})
    return name in members and not (name in aliases and aliases[name] is members[name])


def user_defines(cls: type, name: str) -> bool:
    return any(defines(base, name) for base in cls.__mro__ if not is_in_catalogue(base))


def list_renamed_methods(cls: type) -> dict[str, str]:
    """Return the current names of the methods that a class has from the catalogue, by former name."""
    return {old: new for base in cls.__mro__ for old, new in vars(base).get(_RENAMED, {}).items()}


def get_restored(cls: type) -> Mapping[str, str]:
    restored: Mapping[str, str] = vars(cls).get(RESTORED, {})
    return restored


def iter_own_members(base: type, cls: type) -> Iterator[tuple[str, Any]]:
    """Iterate over what `base` defines, without aliases, and under the names that its subclass `cls` uses."""
    restored = get_restored(cls) if RESTORED in vars(cls) and is_in_catalogue(base) else {}
    aliases = vars(base).get(ALIASES, {})
    if not restored and not aliases:
        return iter(vars(base).items())
    return (
        (restored.get(name, name), member)
        for name, member in vars(base).items()
        if name not in aliases or defines(base, name)
    )


def with_former_name(name: str, renamed: Mapping[str, str]) -> str:
    for former, current in renamed.items():
        if current == name:
            return RenamedProperty.of(name, other=former)
    return name


def list_class_names(cls: type) -> tuple[str, ...]:
    """Return the name of a class, and its former name if it has one. A subclass does not inherit that."""
    names: tuple[str, ...] = getattr(cls, _CLASS_NAMES, ())
    return names if cls.__name__ in names else (cls.__name__,)
