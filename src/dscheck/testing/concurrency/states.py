"""Fingerprints of the state that clients share, which show whether a step or a call has changed it."""

from __future__ import annotations

import asyncio
import gc
import logging
import sys
import threading
from collections import OrderedDict, defaultdict, deque
from collections.abc import Iterable
from functools import lru_cache, partial
from itertools import islice
from types import BuiltinFunctionType, CellType, FunctionType, MethodType, ModuleType, NoneType
from typing import Any, Final, NamedTuple

from dscheck.testing.concurrency.introspection import get_attributes
from dscheck.testing.concurrency.patched_locks import PatchedLock
from dscheck.testing.concurrency.scheduling_points import TraceScope

_MAX_ITEMS: Final = 1_000
_ATOMS: Final = frozenset({NoneType, bool, int, float, complex, str, bytes, range})
_CONTAINERS: Final = (list, tuple, deque, set, frozenset, bytearray)
_TRANSPARENT: Final = frozenset({object, dict, OrderedDict, defaultdict, *_CONTAINERS})
"""The classes written in C whose whole state can be read."""
_STATELESS_MODULES: Final = frozenset(
    {
        *("builtins", "abc", "typing", "collections", "functools", "itertools", "operator", "contextlib"),
        *("math", "heapq", "bisect", "copy", "dataclasses", "enum", "json", "re", "time", "datetime"),
        *("threading", "queue", "asyncio", "logging"),
    }
)
"""The modules of the standard library whose functions change only what they are given."""
_OPEN_NAMES: Final = frozenset({"open", "eval", "exec", "globals", "__import__"})
_IMMUTABLE_TYPE: Final = 1 << 8
"""The flag of a class that is written in C."""


class Fingerprint(NamedTuple):
    """The state of an object, and of the globals and class attributes that its code names."""

    data: tuple[object, ...]
    held: frozenset[int]
    """The numbers of the thread locks that are held."""
    is_complete: bool
    """False if some state may be hidden, such as in a file, a generator or an object written in C."""


def take_fingerprint(instance: object, locks: list[object], scope: TraceScope) -> Fingerprint:
    """Return the current state, without the addresses of objects.

    `locks` numbers the locks of one run by their positions, and is extended with those that are new.
    """
    trace = sys.gettrace()
    sys.settrace(None)  # an ordered dict calls the `__hash__` of its keys
    try:
        walk = _Walk(scope, locks)
        walk.add_all([instance])
        for names in list(scope.namespaces.values()):
            walk.add_names(names)
        return Fingerprint(tuple(walk.data), frozenset(walk.held), walk.is_complete)
    finally:
        sys.settrace(trace)


class _Walk:
    """A breadth-first traversal that lists values, and numbers the other objects."""

    def __init__(self, scope: TraceScope, locks: list[object]) -> None:
        self.data: list[object] = []
        self.held: list[int] = []
        self.is_complete = not scope.imports and _OPEN_NAMES.isdisjoint(scope.used_names)
        self._names = scope.used_names
        self._seen: dict[int, tuple[int, object]] = {}
        self._locks = locks

    def add_names(self, namespace: Any) -> None:
        """Add the variables of a module that traced code mentions."""
        self.add_all(self._list_named(namespace))

    def add_all(self, values: Iterable[object]) -> None:
        pending, data = deque(values), self.data
        while pending:
            value = pending.popleft()
            cls = type(value)
            if cls is str:
                data.append(value)
            elif cls in _ATOMS:
                data.append((repr(value) if cls is float else value, cls))
            elif id(value) in self._seen:
                data.append(self._seen[id(value)][0])
            elif len(data) + len(pending) > _MAX_ITEMS:
                self.is_complete = False
                return
            else:
                self._seen[id(value)] = len(self._seen), value
                parts = self._list_parts(value)
                data.append((cls.__name__, len(parts)))
                self.is_complete &= len(parts) <= _MAX_ITEMS
                pending += parts[:_MAX_ITEMS]

    def _list_named(self, namespace: Any) -> list[object]:
        return [part for name in self._names if name in namespace for part in (name, namespace[name])]

    def _list_parts(self, value: Any) -> list[object]:
        cls: Any = type(value)
        if issubclass(cls, PatchedLock):
            if value not in self._locks:
                self._locks.append(value)
            if not value._is_free():
                self.held.append(self._locks.index(value))
            return []
        if issubclass(cls, logging.Logger | asyncio.AbstractEventLoop):
            return []
        if issubclass(cls, type | ModuleType | FunctionType | BuiltinFunctionType):
            return self._list_code_parts(value)
        if cls in (MethodType, CellType):
            return gc.get_referents(value)
        if cls is partial:
            return [value.func, value.args, value.keywords]
        if cls is threading.Condition:  # its other attributes are methods of the lock
            return [value._lock, len(value._waiters)]
        if cls in (property, staticmethod, classmethod):
            return [value.fget if cls is property else value.__func__]
        if str(cls.__module__).startswith("dscheck."):  # a patched clock, or an argument
            return []
        self.is_complete &= _is_transparent(cls)
        if cls in _TRANSPARENT:
            return self._list_items(value)
        attributes = [part for pair in get_attributes(value).items() for part in pair]
        return [cls, *self._list_items(value), *attributes]

    def _list_items(self, value: Any) -> list[object]:
        cls = type(value)
        if issubclass(cls, dict):
            pairs = OrderedDict.items(value) if issubclass(cls, OrderedDict) else dict.items(value)
            factory = (
                [object.__getattribute__(value, "default_factory")] if issubclass(cls, defaultdict) else []
            )
            return [*factory, *(part for pair in islice(pairs, _MAX_ITEMS) for part in pair)]
        base: Any = next((base for base in _CONTAINERS if issubclass(cls, base)), None)
        items = list(islice(base.__iter__(value), _MAX_ITEMS + 1)) if base else []
        if base not in (set, frozenset):
            return items
        if all(type(item) in _ATOMS for item in items):
            return sorted(items, key=repr)
        self.is_complete = False  # the order depends on addresses
        return [len(items)]

    def _list_code_parts(self, value: Any) -> list[object]:
        """Return the variables that a module, class or function holds."""
        cls = type(value)
        if cls is BuiltinFunctionType and not issubclass(type(value.__self__), ModuleType | NoneType):
            return [value.__name__, value.__self__]
        module = vars(value).get("__name__") if issubclass(cls, ModuleType) else value.__module__
        package = str(module).partition(".")[0].lstrip("_")
        if package in sys.stdlib_module_names or package == "dscheck" or cls is BuiltinFunctionType:
            self.is_complete &= package in _STATELESS_MODULES or package == "dscheck"
            return [str(module) if issubclass(cls, ModuleType) else value.__name__]
        if cls is FunctionType:
            return [value.__qualname__, value.__closure__, value.__defaults__, *vars(value).values()]
        return [*self._list_named(vars(value)), *(value.__bases__ if issubclass(cls, type) else ())]


@lru_cache(maxsize=256)
def _is_transparent(cls: type) -> bool:
    """Return whether the items and attributes of an instance are all of its state."""
    return all(
        base in _TRANSPARENT
        or base.__module__ == "typing"
        or not (base.__flags__ & _IMMUTABLE_TYPE or type(vars(base).get("__new__")) is BuiltinFunctionType)
        for base in cls.__mro__
    )
