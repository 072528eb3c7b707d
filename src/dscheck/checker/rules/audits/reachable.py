"""A walk over everything outside the state that the methods of a model can reach.

    LOG = []                           a shared mutable object, which `deposit` names

    class Bank(Model):
        def setup(self):
            self.ledger = Ledger()     an owned mutable object

        @action
        def deposit(self):
            LOG.append(time.time())    a clock, so `may_be_nondeterministic` is set

The walk follows the attributes of the model, its nodes and their classes. From each function, it follows the
globals that its code names, its closure and its defaults. It does not enter the code of libraries,
which are the standard library, installed packages, and dscheck itself apart from its catalogue of models.

What only a function or a parameter of the model leads to is shared. The owned objects are walked first, so an
object that is reachable in both ways counts as owned, unless it is the value of a parameter.

To watch an object is to add a `Mutable` for it. That takes only shallow snapshots, so each nested object
needs its own.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from enum import Enum
from functools import _lru_cache_wrapper, cached_property, partial
from inspect import unwrap
from operator import itemgetter
from random import SystemRandom
from types import BuiltinFunctionType, CodeType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any

from dscheck.checker.notation.bytecode import list_bound_names, may_use_is
from dscheck.checker.notation.code_names import CallGraph, find_setup_methods, reach_modules, used_names
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.find_globals import find_named_objects, find_package
from dscheck.checker.notation.introspection import inspect_type
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.layout import Layout
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.object_graph import walk
from dscheck.checker.notation.variables import Variable, variables_of
from dscheck.checker.rules.audits import randomness, snapshots
from dscheck.checker.rules.audits.snapshots import Mutable
from dscheck.common.annotations import list_attributes
from dscheck.common.new_builtins import FrozenDict

_Named = tuple[str, Any]
"""An object, with the name by which messages refer to it."""

_MAX_OBJECTS = 20_000
_IMMUTABLE_LEAVES = frozenset((type(None), bool, int, float, str, bytes, range))
_INTERNAL = frozenset(
    ("layout", "params", "mutants", "pinned", "caught", "_behaviour", "_model", "_abc_impl")
)
"""The attributes that dscheck or Python itself gives to models and nodes; they are not followed."""
_SETTINGS = ("network", "breaks", "_is_anonymous")
"""The class attributes that configure the notation, and so are not data of the user."""
_GENERATED = ("_abc_impl", "_fields", "_field_defaults", "_make", "_replace", "_asdict")
"""The attributes that `abc` and `namedtuple` add to a class."""
_DATA_MODULES = ("collections", "queue")
"""The modules of the standard library whose objects are data, unlike loggers, files and threads."""
_ASYNCIO_DATA = ("asyncio.locks", "asyncio.queues")
"""A process changes their objects from step to step, wherever these are."""
_COPYING_MODULES = ("copy", "pickle", "_pickle", "marshal", "shelve")
"""The standard modules whose results show which containers are one object."""
_STATE_ACCESSORS = ("up", "in_flight", "getattr", "attrgetter", "choose", "send", "reply", "broadcast")
"""Names that access the state, besides those of variables."""


class Reachable:
    def __init__(self, model: Model) -> None:
        self.mutables: list[Mutable] = []
        self.caches: list[tuple[Any, FunctionType]] = []
        """Each `cached_property` or `lru_cache` with its function."""
        self.may_be_nondeterministic = False
        self.may_compare_identity = False
        """Whether a function uses `id` or `is`, and so can distinguish equal objects. A test for None in a
        condition does not count."""
        self.uses_identity_in_library = False
        """Whether it reaches a library that may treat a container differently if it occurs twice."""
        owners = (model, *model.layout.nodes)
        classes = dict.fromkeys(base for owner in owners for base in type(owner).__mro__)
        self._modules = {cls.__module__ for cls in classes if cls not in (*Model.__mro__, *Node.__mro__)}
        """The modules that define the model and its nodes. They never count as libraries."""
        self._packages = find_named_objects(type(model), model.layout.precision.modules).packages
        """Nor do the packages whose objects are in the state."""
        self._state_names = {*_STATE_ACCESSORS, *(name for cls in classes for name in variables_of(cls))}
        self._calls = CallGraph()
        self._setup_only = find_setup_methods(type(model))
        """These are walked only if another function names them too."""
        self._seen: dict[int, Any] = {}
        """The visited objects by id. Holding them keeps the ids valid."""
        self._watched_globals: set[tuple[int, str]] = set()
        self._shared: deque[_Named] = deque(model.params.items())
        self._shared += _list_stored_code(model.layout)
        self.may_compare_identity |= FunctionType in model.layout.singletons.classes  # its `==` does
        owned: deque[_Named] = deque((str(owner), owner) for owner in owners)
        owned += [(cls.__name__, cls) for cls in classes]
        self._walk_owned(owned, model.params.values())
        self._walk(self._shared, is_owned=False)

    @property
    def may_notice_sharing(self) -> bool:
        return self.may_compare_identity or self.uses_identity_in_library

    def may_read(self, code: CodeType) -> bool:
        """Return whether a function names a part of the state, itself or through other functions."""
        return not self._state_names.isdisjoint(self._calls.reach(used_names(code)))

    def _is_library(self, module: Any) -> bool:
        if not isinstance(module, str) or module in self._modules or find_package(module) in self._packages:
            return False
        package = module.partition(".")[0]
        if package == "dscheck":
            return not module.startswith("dscheck.models")
        file = getattr(sys.modules.get(module), "__file__", None) or ""
        return package in sys.stdlib_module_names or "-packages" in file

    def _walk_owned(self, owned: deque[_Named], parameters: Collection[Any]) -> None:
        """Walk the owned objects, without the values of parameters, which belong to the caller."""
        self._seen.update((id(value), value) for value in parameters)
        self._walk(owned, is_owned=True)
        for value in parameters:
            self._seen.pop(id(value), None)

    def _walk(self, queue: deque[_Named], is_owned: bool) -> None:
        """Visit the objects in a queue, breadth first. What a function refers to is shared."""
        while queue and len(self._seen) < _MAX_OBJECTS:
            name, value = queue.popleft()
            if type(value) in _IMMUTABLE_LEAVES or id(value) in self._seen:
                continue
            self._seen[id(value)] = value
            self._note_library(value)
            if randomness.is_source(value):
                self.may_be_nondeterministic = True
                # If the source is a bound method, its object is visited too.
                self._shared.append((name, getattr(value, "__self__", None)))
            elif (referents := self._visit_callable(name, value)) is not None:
                self._shared += referents
            else:
                queue += self._visit_data(name, value, is_owned)

    def _note_library(self, value: Any) -> None:
        module = _find_module(value)
        is_installed = "-packages" in (getattr(sys.modules.get(module), "__file__", None) or "")
        self.uses_identity_in_library |= is_installed or module in _COPYING_MODULES

    def _visit_callable(self, name: str, value: Any) -> list[_Named] | None:
        cls = type(value)
        if cls is FunctionType:
            return list(self._visit_function(name, value))
        if issubclass(cls, cached_property | _lru_cache_wrapper):
            function = value.func if isinstance(value, cached_property) else value.__wrapped__
            if isinstance(inner := unwrap(function), FunctionType) and not self._is_library(inner.__module__):
                self.caches.append((value, inner))
            return [(name, function)]
        if issubclass(cls, property | staticmethod | classmethod | partial | MethodType):
            return [(name, part) for part in gc.get_referents(value)]
        return [(name, value.__self__)] if cls is BuiltinFunctionType else None

    def _visit_function(self, name: str, function: FunctionType) -> Iterator[_Named]:
        """Note what a function may do, and yield the objects that it refers to, with their names.

            the function has          what is watched                 what is yielded
            a free variable           its cell, if it is assigned     its value
            a global                  the global, if it is assigned   its value
            a default argument        nothing                         its value
            `config.limit`            that global of the module       its value

        So `count += 1` on a global is detected by the watch of the global. `LOG.append(1)` assigns nothing,
        and is detected because the yielded list is visited and watched in turn.
        """
        code, namespace = function.__code__, function.__globals__
        closure = self._watch_closure(function)
        if self._is_library(namespace.get("__name__")):
            yield from closure.items()  # a library's decorator keeps the user's function there
            return
        names, imported = used_names(code), list_bound_names(code, "module")
        self._note_abilities(code, names, imported)
        self._calls.add(function, name, names)
        for method in sorted(names & self._setup_only.keys()):  # also used outside of setup
            yield from ((method, member) for member in self._setup_only[method])
        for default in (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()):
            yield f"a default argument of {function.__qualname__}", default
        if vars(function).keys() - {"_dscheck_mark", "__wrapped__"}:  # it has attributes of the user's
            yield function.__qualname__, vars(function)
        self._watch_globals(namespace, list_bound_names(code, "global"))
        referents = {used: namespace[used] for used in names if used in namespace} | closure
        modules = [(module, sys.modules.get(module)) for module in imported]
        for used, value in sorted([*referents.items(), *modules], key=lambda named: named[0]):
            self.may_be_nondeterministic |= randomness.may_use_source(value, names)
            for module in reach_modules([value], names):
                yield from self._visit_module(module, names)
            if not isinstance(value, ModuleType):
                yield used, value

    def _watch_closure(self, function: FunctionType) -> dict[str, Any]:
        code = function.__code__
        rebound = list_bound_names(code, "nonlocal") if code.co_freevars else ()
        values = {}
        for free, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # not bound
                values[free] = cell.cell_contents
                if free in rebound:
                    self.mutables.append(snapshots.watch_cell(free, cell))
        return values

    def _note_abilities(self, code: CodeType, names: set[str], imported: set[str]) -> None:
        self.may_compare_identity |= may_use_is(code) or not names.isdisjoint(("id", "is_", "is_not"))
        self.uses_identity_in_library |= not imported.isdisjoint(_COPYING_MODULES)
        self.may_be_nondeterministic |= any(
            randomness.names_source_in_module(module, names) for module in imported
        )

    def _visit_module(self, module: ModuleType, names: set[str]) -> Iterator[_Named]:
        """Yield the members of a module that a function may use, given the `names` in its code.

        Of a library, only NumPy's global random generator, `mtrand._rand`, is yielded.
        """
        self._note_library(module)
        if module.__name__ == "numpy" and "random" in names:
            yield "numpy.random", module.random.mtrand._rand  # NumPy imports `random` on first access
        elif module.__name__ == "numpy.random":
            yield "numpy.random", module.mtrand._rand
        elif not self._is_library(module.__name__):
            used = sorted(names & vars(module).keys())
            self._watch_globals(vars(module), [name for name in used if not callable(vars(module)[name])])
            yield from ((f"{module.__name__}.{name}", vars(module)[name]) for name in used)

    def _watch_globals(self, namespace: dict[str, Any], names: Iterable[str]) -> None:
        new = [name for name in sorted(names) if (id(namespace), name) not in self._watched_globals]
        self._watched_globals.update((id(namespace), name) for name in new)
        self.mutables += snapshots.watch_globals(namespace, new)

    def _visit_data(self, name: str, value: Any, is_owned: bool) -> Iterator[_Named]:
        cls = type(value)
        if issubclass(cls, type):
            yield from self._visit_class(value, is_owned)
            return
        # These are not watched as data. A `Variable` is the declaration of a part of the state, and
        # `SystemRandom` has no state to compare.
        if issubclass(cls, Enum | ModuleType | Variable | SystemRandom):
            return
        if issubclass(cls, list | deque | set | dict):
            self.mutables.append(snapshots.watch_container(name, value, is_owned))
        if issubclass(cls, dict):
            yield from (
                (f"{name}[...]", part) for part in dict.values(value) if type(part) not in _IMMUTABLE_LEAVES
            )
        elif issubclass(cls, list | deque | set | tuple | frozenset | FrozenDict):
            parts = FrozenDict.values(value) if issubclass(cls, FrozenDict) else value
            yield from ((f"{name}[...]", part) for part in parts if type(part) not in _IMMUTABLE_LEAVES)
        elif mutable := snapshots.watch_opaque(name, value, is_owned):
            self.mutables.append(mutable)
            # A built-in iterator may be over a mutable container, or call a function.
            if cls.__module__ in ("builtins", "itertools") and cls.__name__ != "generator":
                yield from ((name, part) for part in gc.get_referents(value))
            return
        # Attributes are followed if the class is the user's, or is always data. For other classes of
        # libraries, the object must be owned, and be from an installed package or one of `_DATA_MODULES`.
        package = str(cls.__module__).partition(".")[0]
        is_always_data = cls is SimpleNamespace or cls.__module__ in _ASYNCIO_DATA
        is_foreign_data = is_owned and package not in sys.stdlib_module_names and package != "dscheck"
        if not self._is_library(cls.__module__):
            yield from self._visit_object(name, value, is_owned)
            self._shared.append((cls.__name__, cls))
        elif is_always_data or is_foreign_data or (is_owned and package in _DATA_MODULES):
            yield from self._visit_object(name, value, is_owned)

    def _visit_object(self, name: str, value: Any, is_owned: bool) -> Iterator[_Named]:
        cls: Any = type(value)
        # An object with neither a `__dict__` nor `__slots__` has no attributes of its own.
        if not cls.__dictoffset__ and not inspect_type(cls).slots:
            return
        is_owner = issubclass(cls, Model | Node)
        is_frozen = getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)
        mutable = snapshots.watch_attributes(name, value, is_owned, only_grows=is_owner or is_frozen)
        self.mutables.append(mutable)
        parts = mutable.read().items()
        yield from ((f"{name}.{key}", part) for key, part in parts if not (is_owner and key in _INTERNAL))

    def _visit_class(self, cls: type, is_owned: bool) -> Iterator[_Named]:
        if self._is_library(cls.__module__):
            return
        is_model = issubclass(cls, Model)
        skipped = {*_INTERNAL, *self._setup_only} if is_model else _GENERATED
        members = {
            name: member
            for name, member in list_attributes(cls)
            if name not in skipped and (not name.startswith("__") or isinstance(member, FunctionType))
        }
        if issubclass(cls, Enum):
            # Names such as `_member_map_` are the internals of `enum`.
            members = {name: member for name, member in members.items() if not name.endswith("_")}
        else:
            # Methods, properties and variables have `__get__`; the other members are data. A class without
            # data has no value to replace, so it is only checked for added attributes.
            data = [name for name, member in members.items() if not hasattr(type(member), "__get__")]
            has_data = any(name not in _SETTINGS for name in data)
            self.mutables.append(
                snapshots.watch_attributes(cls.__name__, cls, is_owned, only_grows=not has_data)
            )
        yield from ((f"{cls.__name__}.{name}", member) for name, member in members.items())
        self._shared += [(base.__name__, base) for base in cls.__bases__]


def _list_stored_code(layout: Layout) -> Iterator[_Named]:
    """Yield the classes of the records in the initial states, and the functions and modules in these."""
    if not layout.singletons.classes:
        return
    yield from sorted(((cls.__name__, cls) for cls in layout.singletons.classes), key=itemgetter(0))
    initial = {place: layout.default(place) for place in layout.places} | layout.starts[0].values
    for name, part in walk((str(place), _thaw(value)) for place, value in initial.items()):
        if type(part) in (FunctionType, BuiltinFunctionType, ModuleType):
            yield name, part


def _thaw(value: Any) -> Any:
    return [*map(_thaw, value)] if type(value) in (Items, tuple) else unpack(value)


def _find_module(value: Any) -> str:
    """Return the name of the module that defines something, or its class; empty for dscheck's own."""
    cls = type(value)
    if issubclass(cls, ModuleType):
        module = value.__name__
    else:
        is_named = issubclass(cls, FunctionType | BuiltinFunctionType | type)
        module = getattr(value if is_named else cls, "__module__", None)
    return module if isinstance(module, str) and find_package(module) != "dscheck" else ""
