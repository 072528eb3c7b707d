"""Fingerprints of the state that clients share, which show whether a step or a call has changed it.

A fingerprint consists of *parts*. A part holds the contents of all attributes and globals with one name,
flattened into a tuple without addresses, so that it can be compared between runs.
"""

from __future__ import annotations

import asyncio
import builtins
import gc
import logging
import re
import sys
import threading
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Hashable, Iterable, Mapping
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from functools import partial
from itertools import chain, islice
from types import (
    BuiltinFunctionType,
    CellType,
    FunctionType,
    GetSetDescriptorType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    NoneType,
)
from typing import Any, Final, NamedTuple

from dscheck.testing.concurrency.objects.introspection import (
    TEST_TOOLS,
    cache_by_class,
    get_attributes,
    is_among,
)
from dscheck.testing.concurrency.scheduling.patched_locks import PatchedLock
from dscheck.testing.concurrency.scheduling.scheduling_points import OPAQUE_BUILTINS, TraceScope

_MAX_ITEMS: Final = 1_000
"""The size limit of a fingerprint. That of a larger state is incomplete."""
_ATOMS: Final = frozenset(
    {
        NoneType,
        bool,
        int,
        float,
        complex,
        str,
        bytes,
        range,
        date,
        datetime,
        timedelta,
        timezone,
        Decimal,
        re.Pattern,
    }
)
_CONTAINERS: Final = (list, tuple, deque, set, frozenset, bytearray)
_TRANSPARENT: Final = frozenset({object, dict, OrderedDict, defaultdict, *_CONTAINERS})
"""The classes written in C whose whole state can be read."""
_STATELESS_MODULES: Final = frozenset(
    """
    abc asyncio bisect builtins collections contextlib copy dataclasses datetime enum functools heapq
    inspect itertools json logging math operator queue re threading time types typing
    """.split()  # noqa: SIM905 - one word a line would be long
)
"""The modules of the standard library whose functions change only what they are given."""
_STATELESS_IN_SYS: Final = frozenset(
    {"__doc__", "__name__", "exc_info", "float_info", "is_finalizing", "maxsize", "platform", "version_info"}
)
_IMMUTABLE_TYPE: Final = 1 << 8
"""The flag of a class that is written in C."""
_TASK_LOCKS: Final = (asyncio.Lock, asyncio.Semaphore, asyncio.BoundedSemaphore)
_SEMAPHORES: Final = (threading.Semaphore, threading.BoundedSemaphore)
_MIXIN_MODULES: Final = frozenset({"abc", "typing", "collections.abc"})
"""The modules whose classes have no attributes of their own."""
OWN: Final = ""
"""The name of the part that is in no attribute: the object's items, class or closure."""

Lock = tuple[str, int]
"""A lock, by the part that has it and its position among that part's locks."""


class Fingerprint(NamedTuple):
    """The state of an object, and of the globals and class attributes that its code names."""

    parts: Mapping[str, tuple[object, ...]]
    """The contents of the attributes and globals, by name. Traced code must name a part to reach it."""
    aliases: frozenset[tuple[str, str]]
    """Pairs (a, b) of names, where part a refers to an object whose contents are in part b."""
    held: frozenset[Lock]
    is_complete: bool
    """False if some state may be hidden, such as in a file, a generator or an object written in C."""

    @property
    def key(self) -> Hashable:
        """A value that is equal for equal states."""
        return frozenset(self.parts.items()), self.held

    def list_differences(self, other: Fingerprint) -> set[str]:
        """Return the names of the parts that differ, apart from their locks."""
        return {name for name in {*self.parts, *other.parts} if self.parts.get(name) != other.parts.get(name)}


class Locks:
    """The locks that the fingerprints of one run have found. A semaphore is held if it has no permit."""

    def __init__(self) -> None:
        self._found: dict[int, tuple[Lock, Any]] = {}
        self._counts: Counter[str] = Counter()

    def add(self, part: str, lock: object) -> None:
        if id(lock) not in self._found:
            self._found[id(lock)] = (part, self._counts[part]), lock
            self._counts[part] += 1

    def list_held(self) -> frozenset[Lock]:
        return frozenset([name for name, lock in self._found.values() if _is_held(lock)])


def take_fingerprint(instance: object, locks: Locks, scope: TraceScope) -> Fingerprint:
    """Return the current state, without the addresses of objects."""
    trace = sys.gettrace()
    sys.settrace(None)  # an ordered dict calls the `__hash__` of its keys
    try:
        walk = _Walk(scope, locks)
        walk.add_variables([(OWN, instance)])
        for namespace in list(scope.namespaces.values()):
            walk.add_variables(walk.list_named(namespace))
        return Fingerprint(walk.parts, frozenset(walk.aliases), locks.list_held(), walk.is_complete)
    finally:
        sys.settrace(trace)


class _Walk:
    """A breadth-first traversal of each variable, which lists values and numbers the other objects."""

    def __init__(self, scope: TraceScope, locks: Locks) -> None:
        self.parts: dict[str, tuple[object, ...]] = {}
        self.aliases: set[tuple[str, str]] = set()
        opaque = scope.used_names.keys() & OPAQUE_BUILTINS  # such as `path.open`, or the object's own `open`
        self.is_complete = not scope.hides_state and opaque <= scope.function_names
        self._scope, self._locks = scope, locks
        self._seen: dict[int, tuple[tuple[str, int], object]] = {}
        """The place of each object: the name of its part, and its position there."""
        self._name = OWN
        self._room = _MAX_ITEMS

    def add_variables(self, variables: Iterable[tuple[str, object]]) -> None:
        """Add each variable to the part of its name. Attributes of traced objects count as variables too."""
        pending = deque(variables)
        while pending and self._room > 0:
            self._name, value = pending.popleft()
            data = list(self.parts.get(self._name, ()))
            self._room += len(data)
            cls: Any = type(value)
            if id(value) not in self._seen and _has_named_attributes(cls):
                attributes = get_attributes(value)
                pending += attributes.items()
                self._seen[id(value)] = (self._name, len(data)), value
                self.is_complete &= _is_transparent(cls)
                self._add_values(data, [cls, *self._list_items(value)])
            else:
                self._add_values(data, [value])
            self.parts[self._name] = tuple(data)
            self._room -= len(data)
        self.is_complete &= not pending

    def list_named(self, namespace: Mapping[str, Any]) -> list[tuple[str, object]]:
        """Return the variables of a module or class that traced code mentions, but no constant functions."""
        names, written = self._scope.used_names, self._scope.written_names
        return [
            (name, value)
            for name, value in list(namespace.items())
            if name in names and (name in written or not _is_plain_function(value))
        ]

    def _add_values(self, data: list[object], values: Iterable[object]) -> None:
        pending = deque(values)
        while pending:
            value = pending.popleft()
            cls = type(value)
            if cls is str:
                data.append(value)
            elif is_among(cls, _ATOMS):
                data.append((repr(value) if is_among(cls, (float, Decimal)) else value, cls))
            elif id(value) in self._seen:
                place = self._seen[id(value)][0]
                data.append(place)
                self.aliases.add((self._name, place[0]))
            elif len(data) + len(pending) > self._room:
                self.is_complete = False
                return
            else:
                self._seen[id(value)] = (self._name, len(data)), value
                contents = self._list_contents(value)
                data.append((cls.__name__, len(contents), None))
                self.is_complete &= len(contents) <= _MAX_ITEMS
                pending += contents[:_MAX_ITEMS]

    def _list_contents(self, value: Any) -> list[object]:
        cls: Any = type(value)
        if is_among(cls, _TRANSPARENT):
            return self._list_items(value)
        if issubclass(cls, PatchedLock) or is_among(cls, _TASK_LOCKS) or is_among(cls, _SEMAPHORES):
            self._locks.add(self._name, value)
            return _list_lock_contents(value)
        if issubclass(cls, logging.Logger | asyncio.AbstractEventLoop) or cls.__module__ == "typing":
            return []
        if issubclass(cls, Enum):
            return [value._name_ or value._value_]
        if issubclass(cls, type | ModuleType | FunctionType | BuiltinFunctionType):
            return self._list_code_contents(value)
        if is_among(cls, (MethodType, CellType)):
            return gc.get_referents(value)
        if is_among(cls, (MemberDescriptorType, GetSetDescriptorType)):  # the values are in the instances
            return []
        if cls is partial:
            return [value.func, value.args, value.keywords]
        if cls is threading.Condition:  # its other attributes are methods of the lock
            return [value._lock, len(value._waiters)]
        if is_among(cls, (property, staticmethod, classmethod)):
            return [value.fget if cls is property else value.__func__]
        if str(cls.__module__).startswith("dscheck."):  # a patched clock, or an argument
            return []
        self.is_complete &= _is_transparent(cls)
        attributes = get_attributes(value)
        if issubclass(cls, asyncio.mixins._LoopBoundMixin):  # it is set when a task first waits
            attributes.pop("_loop", None)
        return [cls, *self._list_items(value), *chain.from_iterable(attributes.items())]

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
        if all(is_among(type(item), _ATOMS) for item in items):
            return sorted(items, key=repr)
        self.is_complete = False  # the order depends on addresses
        return [len(items)]

    def _list_code_contents(self, value: Any) -> list[object]:
        """Return the variables that a module, class or function holds."""
        cls = type(value)
        is_builtin = issubclass(cls, BuiltinFunctionType)  # a method such as `Pattern.match` has a subclass
        if is_builtin and not issubclass(type(value.__self__), ModuleType | NoneType):
            return [value.__name__, value.__self__]
        module = vars(value).get("__name__") if issubclass(cls, ModuleType) else value.__module__
        package = str(module).partition(".")[0].lstrip("_")
        if package in sys.stdlib_module_names or package == "dscheck" or is_builtin:
            self.is_complete &= self._is_stateless(value, package)
            return [str(module) if issubclass(cls, ModuleType) else value.__name__]
        if cls is FunctionType:
            return [value.__qualname__, value.__closure__, value.__defaults__, *vars(value).values()]
        bases = value.__bases__ if issubclass(cls, type) else ()
        return [*chain.from_iterable(self.list_named(vars(value))), *bases]

    def _is_stateless(self, value: object, package: str) -> bool:
        """Return whether untraced code, as far as it is used, changes only what it is given."""
        names = self._scope.used_names.keys()
        if value is sys:
            return names & vars(sys).keys() <= _STATELESS_IN_SYS
        if value is builtins:
            return names.isdisjoint(OPAQUE_BUILTINS)
        return package in _STATELESS_MODULES or package == "dscheck"


def _is_held(lock: Any) -> bool:
    if isinstance(lock, PatchedLock):
        return not lock._is_free()
    return bool(lock.locked() if isinstance(lock, asyncio.Lock) else lock._value == 0)


def _list_lock_contents(lock: Any) -> list[object]:
    """Return the state of a lock, apart from whether it is held."""
    if isinstance(lock, PatchedLock):
        return []
    spare_permits = max(getattr(lock, "_value", 0) - 1, 0)
    return [spare_permits, lock._cond if is_among(type(lock), _SEMAPHORES) else len(lock._waiters or ())]


def _is_plain_function(value: Any) -> bool:
    return type(value) is FunctionType and not (value.__closure__ or value.__defaults__ or vars(value))


@cache_by_class
def _has_named_attributes(cls: type) -> bool:
    """Return whether all code of a class is traced, so that each access to an attribute shows its name."""
    modules = [str(base.__module__) for base in cls.__mro__ if not is_among(base, _TRANSPARENT)]
    packages = {module.partition(".")[0] for module in modules if module not in _MIXIN_MODULES}
    return bool(packages) and packages.isdisjoint({*sys.stdlib_module_names, *TEST_TOOLS})


@cache_by_class
def _is_transparent(cls: type) -> bool:
    """Return whether the items and attributes of an instance are all of its state."""
    return all(
        is_among(base, _TRANSPARENT)
        or base.__module__ == "typing"
        or not (base.__flags__ & _IMMUTABLE_TYPE or type(vars(base).get("__new__")) is BuiltinFunctionType)
        for base in cls.__mro__
    )
