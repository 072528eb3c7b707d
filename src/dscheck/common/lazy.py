"""Modules and entries of registries that are imported at their first use, to keep start-up fast."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, MutableMapping
from importlib import import_module
from types import ModuleType
from typing import Any, TypeVar

_Entry = TypeVar("_Entry")


def load_module(name: str) -> ModuleType:
    """Import a module during a check, where Ctrl-C or a limit may interrupt the import."""
    try:
        return import_module(name)
    except RuntimeError as error:
        # Python 3.11 wraps whatever is raised in `__set_name__`, while it creates a class.
        if isinstance(error.__cause__, KeyboardInterrupt | MemoryError):
            raise error.__cause__ from None
        raise


class LazyModule:
    """A module that is imported when one of its attributes is first read.

    It stands beside a real import, which type checkers and the tests of layers see:

        if TYPE_CHECKING:
            from dscheck.consistency.isolation import bank
        else:
            bank = LazyModule("dscheck.consistency.isolation.bank")

    `importlib.util.LazyLoader` would not do: any scan of `sys.modules` loads its modules, and an interrupt
    leaves them incomplete.
    """

    __slots__ = ("__module", "__name")

    def __init__(self, name: str) -> None:
        self.__name = name
        self.__module: ModuleType | None = None

    def __getattr__(self, attribute: str) -> Any:
        if attribute.startswith("__"):  # `inspect` and `copy` probe any object for such names
            raise AttributeError(attribute)
        if self.__module is None:
            self.__module = load_module(self.__name)
        return getattr(self.__module, attribute)


class LazyInstances(MutableMapping[str, _Entry]):
    """A registry whose entries are written as `module:Class`, and instantiated at their first lookup.

    >>> containers = LazyInstances({"queue": "collections:deque"})
    >>> list(containers), containers["queue"]
    (['queue'], deque([]))
    """

    def __init__(self, classes: Mapping[str, str]) -> None:
        self._entries: dict[str, str | _Entry] = dict(classes)

    def __getitem__(self, name: str) -> _Entry:
        entry = self._entries[name]
        if not isinstance(entry, str):
            return entry
        module, _, class_name = entry.partition(":")
        instance: _Entry = getattr(load_module(module), class_name)()
        self._entries[name] = instance
        return instance

    def __setitem__(self, name: str, entry: _Entry) -> None:
        self._entries[name] = entry

    def __delitem__(self, name: str) -> None:
        del self._entries[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._entries)

    def __len__(self) -> int:
        return len(self._entries)
