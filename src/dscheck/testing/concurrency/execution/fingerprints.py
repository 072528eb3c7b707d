"""Fingerprints: flat copies of the state that clients share, which can be compared between runs.

A fingerprint has a *part* for each name of an attribute or global. After `self.count = 2` and `self.keys =
["a"]`, two of its parts are:

    "count": ((2, int),)
    "keys":  (("list", 3, None), (1, int), (None, NoneType), "a")

A string stands for itself, and another plain value is paired with its class. Any other object is a header
with its class name and the number of its contents, which follow breadth first. For a list these are its
length, its `maxlen` (None except for a deque) and its items. An object that is met again is given by the part
and position of its first occurrence. So after `self.a = self.b = []`, the part "b" is `(("a", 0),)`.

The search compares fingerprints to recognise equal states, and to find the parts that a call has changed. For
that, large values may be abridged. Showing that a loop spins needs the whole state, so it takes a *thorough*
fingerprint.

Taking a fingerprint must not run the code under test, which could change the state. So containers are read
through the methods of their built-in base classes.
"""

import asyncio
import builtins
import gc
import logging
import re
import sys
import threading
import weakref
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Hashable, Iterable, Mapping
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from functools import partial
from itertools import chain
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

from dscheck.common.new_builtins import DICT_TYPES
from dscheck.testing.scheduling.introspection import (
    TEST_TOOLS,
    cache_by_class,
    get_attributes,
    is_among,
)
from dscheck.testing.scheduling.patched_locks import PatchedLock
from dscheck.testing.scheduling.scheduling_points import TraceScope

_MAX_LENGTH: Final = 2_000
"""The limit on the items of all parts together."""
_MAX_PART_LENGTH: Final = 400
"""The limit on the items of one part, unless the fingerprint is thorough."""
_END_ITEMS: Final = 16
"""Unless a fingerprint is thorough, it has only this many items at each end of a container."""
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
_TRANSPARENT: Final[frozenset[type]] = frozenset(
    {object, *DICT_TYPES, OrderedDict, defaultdict, *_CONTAINERS}
)
"""The classes written in C whose whole state can be read."""
_STATELESS_MODULES: Final = frozenset(
    """
    abc asyncio bisect builtins collections contextlib copy dataclasses datetime enum functools heapq
    inspect itertools json logging math operator queue re threading time types typing
    """.split()  # noqa: SIM905 - one word a line would be long
)
"""The modules of the standard library whose functions change only what they are given."""
# The members of `sys` that code can use without changing any state.
_STATELESS_IN_SYS: Final = frozenset(
    {"__doc__", "__name__", "exc_info", "float_info", "is_finalizing", "maxsize", "platform", "version_info"}
)
_IMMUTABLE_TYPE: Final = 1 << 8
"""The flag of a class that is written in C."""
_TASK_LOCKS: Final = (asyncio.Lock, asyncio.Semaphore, asyncio.BoundedSemaphore)
_SEMAPHORES: Final = (threading.Semaphore, threading.BoundedSemaphore)
_MIXIN_MODULES: Final = frozenset({"abc", "typing", "collections.abc"})
"""The modules whose classes have no attributes of their own."""
UNNAMED: Final = ""
"""The name of the part that is in no attribute: the object's items, class or closure."""

Lock = tuple[str, int]
"""A lock, by the part that has it and its position among that part's locks."""


class Fingerprint(NamedTuple):
    parts: Mapping[str, tuple[Any, ...]]
    """The contents of the attributes and globals, by name. Traced code must name a part to reach it."""
    aliases: frozenset[tuple[str, str]]
    """Pairs (a, b) of names, where part a refers to an object whose contents are in part b."""
    held: frozenset[Lock]
    hidden: frozenset[str]
    """The parts with state that cannot be read, such as that of a generator or an object written in C."""
    is_complete: bool
    """Whether it is thorough, and shows all of the state."""

    @property
    def key(self) -> Hashable:
        return frozenset(self.parts.items()), self.held

    def list_numbers(self) -> set[float]:
        """Return the numbers in the state. Any of them may be a limit, such as a capacity."""
        # A number is a pair of its value, or the repr of a float, and its class.
        items = (item for part in self.parts.values() for item in part if type(item) is tuple)
        return {
            float(item[0]) for item in items if item[1] is float or (item[1] is int and abs(item[0]) < 1e9)
        }

    def list_differences(self, other: Fingerprint) -> set[str]:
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


def take_fingerprint(
    instance: object, locks: Locks, scope: TraceScope, *, is_thorough: bool = False
) -> Fingerprint:
    """Return the current state. Only a thorough fingerprint has the modules and classes that code names."""
    trace = sys.gettrace()
    sys.settrace(None)  # an ordered dict calls the `__hash__` of its keys, which may be traced code
    try:
        walk = _Walk(scope, locks, is_thorough)
        walk.add_variables([(UNNAMED, instance)])
        for namespace in list(scope.namespaces.values()):
            walk.add_variables(walk.list_named(namespace))
        return Fingerprint(
            walk.parts,
            frozenset(walk.aliases),
            locks.list_held(),
            frozenset(walk.hidden),
            walk.is_complete and not walk.hidden,
        )
    finally:
        sys.settrace(trace)


class _Walk:
    def __init__(self, scope: TraceScope, locks: Locks, is_thorough: bool) -> None:
        self.parts: dict[str, tuple[object, ...]] = {}
        self.aliases: set[tuple[str, str]] = set()
        self.hidden: set[str] = set()
        self.is_complete = is_thorough and not scope.hides_state
        self._scope, self._locks, self._is_thorough = scope, locks, is_thorough
        self._seen: dict[int, tuple[tuple[str, int], object]] = {}
        """By id, each object's first occurrence (its part and position), and the object, to keep it alive."""
        self._name = UNNAMED
        self._remaining_length = _MAX_LENGTH

    def add_variables(self, variables: Iterable[tuple[str, object]]) -> None:
        """Add each (name, value) to the part of that name.

        An object of a fully traced class is split up: each of its attributes becomes a variable too, because
        the code must name an attribute to reach it. Only its class and its items stay in the current part.
        This is how the shared object, which starts as the part UNNAMED, yields the parts "count" and "keys".
        An object that is nested in a container is not split. Variables with the same name share one part.
        """
        pending = deque(variables)
        while pending and self._remaining_length > 0:
            self._name, value = pending.popleft()
            data = list(self.parts.get(self._name, ()))
            # The part may exist already. Its old length is given back here, and its new one is taken below.
            self._remaining_length += len(data)
            cls: Any = type(value)
            if id(value) not in self._seen and _is_fully_traced(cls):
                attributes = get_attributes(value)
                pending += attributes.items()
                self._seen[id(value)] = (self._name, len(data)), value
                self._add_values(data, [cls, *self._list_items(value)])
            else:
                self._add_values(data, [value])
            self.parts[self._name] = tuple(data)
            self._remaining_length -= len(data)
        self.is_complete &= not pending

    def list_named(self, namespace: Mapping[str, Any]) -> list[tuple[str, object]]:
        """Return the variables of a module or class that traced code mentions, unless they hold only code."""
        names, written = self._scope.used_names, self._scope.written_names
        return [
            (name, value)
            for name, value in list(namespace.items())
            if name in names and (name in written or not self._is_constant(value))
        ]

    def _add_values(self, data: list[object], values: Iterable[object]) -> None:
        pending = deque(values)
        while pending and len(data) < (_MAX_LENGTH if self._is_thorough else _MAX_PART_LENGTH):
            value = pending.popleft()
            cls = type(value)
            if cls is str:
                data.append(value)
            elif is_among(cls, _ATOMS):
                # The class distinguishes 1 from True. The repr makes NaN equal to itself, and 0.0 differ from
                # -0.0.
                data.append((repr(value) if is_among(cls, (float, Decimal)) else value, cls))
            elif id(value) in self._seen:
                occurrence = self._seen[id(value)][0]
                data.append(occurrence)
                self.aliases.add((self._name, occurrence[0]))
            else:
                self._seen[id(value)] = (self._name, len(data)), value
                contents = self._list_contents(value)
                data.append((cls.__name__, len(contents), None))
                pending += contents
        self.is_complete &= not pending

    def _list_contents(self, value: Any) -> list[object]:
        cls: Any = type(value)
        if is_among(cls, _TRANSPARENT):
            return self._list_items(value)
        if issubclass(cls, PatchedLock) or is_among(cls, _TASK_LOCKS) or is_among(cls, _SEMAPHORES):
            self._locks.add(self._name, value)
            return _list_lock_contents(value)
        # Loggers, event loops and type annotations do not count as shared state.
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
        if issubclass(cls, weakref.ref):
            return [weakref.ref.__call__(value)]
        if cls is partial:
            return [value.func, value.args, value.keywords]
        if cls is threading.Condition:  # its other attributes are methods of the lock
            return [value._lock, len(value._waiters)]
        if is_among(cls, (property, staticmethod, classmethod)):
            return [value.fget if cls is property else value.__func__]
        if str(cls.__module__).startswith("dscheck."):  # a patched clock, or an argument
            return []
        attributes = get_attributes(value)
        if issubclass(cls, asyncio.mixins._LoopBoundMixin):  # it is set when a task first waits
            attributes.pop("_loop", None)
        return [cls, *self._list_items(value), *chain.from_iterable(attributes.items())]

    def _list_items(self, value: Any) -> list[object]:
        """Return the length and items of a container; any other object counts as an empty one.

        If the object's class has state that cannot be read, the current part is added to `hidden`.
        """
        cls: Any = type(value)
        if not _is_transparent(cls):
            self.hidden.add(self._name)
        if mapping := next((base for base in (OrderedDict, *DICT_TYPES) if issubclass(cls, base)), None):
            pairs = mapping.items(value)
            return [len(pairs), *chain.from_iterable(self._abridge(list(pairs)))]
        base: Any = next((base for base in _CONTAINERS if issubclass(cls, base)), None)
        items = list(base.__iter__(value)) if base else []
        # A set has no order, so its plain values are sorted. Other items have no order that is the same in
        # all runs, since it depends on addresses. They are only counted, which makes the fingerprint
        # incomplete.
        if base in (set, frozenset):
            atoms = sorted((item for item in items if is_among(type(item), _ATOMS)), key=repr)
            self.is_complete &= len(atoms) == len(items)
            return [len(items), *self._abridge(atoms)]
        return [len(items), value.maxlen if base is deque else None, *self._abridge(items)]

    def _list_code_contents(self, value: Any) -> list[object]:
        """Return the variables that a module, class or function holds.

            a method written in C, such as `[].append`   its name, and the object that it is bound to
            other code of Python itself or of dscheck    only its name, since it is not traced
            another function                             its name, closure, defaults and attributes
            another module or class                      the variables that traced code names, and its bases

        In the second case, the fingerprint is complete only if that code keeps no state of its own.
        """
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

    def _is_constant(self, value: Any) -> bool:
        """Return whether a variable can be left out because it holds code and no data.

        A function can hold data in its closure, its defaults or its attributes. A module or a class can too,
        but only a thorough fingerprint looks into those.
        """
        if type(value) is FunctionType:
            return not (value.__closure__ or value.__defaults__ or vars(value))
        return not self._is_thorough and issubclass(
            type(value), type | ModuleType | property | BuiltinFunctionType
        )

    def _is_stateless(self, value: object, package: str) -> bool:
        if value is sys:
            return self._scope.used_names.keys() & vars(sys).keys() <= _STATELESS_IN_SYS
        # Through the module `builtins`, code could assign to the built-in names, which all modules share.
        return value is not builtins and (package in _STATELESS_MODULES or package == "dscheck")

    def _abridge(self, items: list[Any]) -> list[Any]:
        if self._is_thorough or len(items) <= 2 * _END_ITEMS:
            return items
        return items[:_END_ITEMS] + items[-_END_ITEMS:]


def _is_held(lock: Any) -> bool:
    if isinstance(lock, PatchedLock):
        return not lock._is_free()
    return bool(lock.locked() if isinstance(lock, asyncio.Lock) else lock._value == 0)


def _list_lock_contents(lock: Any) -> list[object]:
    if isinstance(lock, PatchedLock):
        return []
    # `held` shows only whether a semaphore has a permit, so the permits beyond the first are added here. The
    # second item stands for the clients that are waiting.
    spare_permits = max(getattr(lock, "_value", 0) - 1, 0)
    return [spare_permits, lock._cond if is_among(type(lock), _SEMAPHORES) else len(lock._waiters or ())]


@cache_by_class
def _is_fully_traced(cls: type) -> bool:
    """Return whether all code of a class is traced, so that each access to an attribute shows its name."""
    modules = [str(base.__module__) for base in cls.__mro__ if not is_among(base, _TRANSPARENT)]
    packages = {module.partition(".")[0] for module in modules if module not in _MIXIN_MODULES}
    return bool(packages) and packages.isdisjoint({*sys.stdlib_module_names, *TEST_TOOLS})


@cache_by_class
def _is_transparent(cls: type) -> bool:
    """Return whether the items and attributes of an instance are all of its state.

    That is so unless a base class is written in C, and so may have fields that Python cannot read. Such a
    class has the flag `_IMMUTABLE_TYPE` or a built-in `__new__`.
    """
    return all(
        is_among(base, _TRANSPARENT)
        or base.__module__ == "typing"
        or not (base.__flags__ & _IMMUTABLE_TYPE or type(vars(base).get("__new__")) is BuiltinFunctionType)
        for base in cls.__mro__
    )
