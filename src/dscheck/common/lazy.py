"""Modules and entries of registries that are imported at their first use, to keep start-up fast."""

from collections.abc import Iterator, Mapping, MutableMapping
from importlib import import_module
from types import ModuleType
from typing import Any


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
            self.__module = import_module(self.__name)
        return getattr(self.__module, attribute)


class LazyInstances[Entry](MutableMapping[str, Entry]):
    """A registry whose entries are written as `module:Class`, and instantiated at their first lookup.

    >>> containers = LazyInstances({"queue": "collections:deque"})
    >>> list(containers), containers["queue"]
    (['queue'], deque([]))
    """

    def __init__(self, classes: Mapping[str, str]) -> None:
        self._entries: dict[str, str | Entry] = dict(classes)

    def __getitem__(self, name: str) -> Entry:
        entry = self._entries[name]
        if not isinstance(entry, str):
            return entry
        module, _, class_name = entry.partition(":")
        instance: Entry = getattr(import_module(module), class_name)()
        self._entries[name] = instance
        return instance

    def __setitem__(self, name: str, entry: Entry) -> None:
        self._entries[name] = entry

    def __delitem__(self, name: str) -> None:
        del self._entries[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._entries)

    def __len__(self) -> int:
        return len(self._entries)
