"""A walk over everything outside the state that the methods of a model can reach.

It follows attributes of the model, its nodes and their classes, and from each function the globals that it
names, its closure and its defaults.  It does not enter the code of libraries.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dis import get_instructions, opmap
from enum import Enum
from functools import _lru_cache_wrapper, cached_property, partial
from inspect import unwrap
from random import SystemRandom
from types import BuiltinFunctionType, CodeType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any

from dscheck.checker.notation.anatomy import anatomy
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.variables import Variable, variables_of
from dscheck.checker.rules import randomness, snapshots
from dscheck.checker.rules.snapshots import Mutable

_MOST_OBJECTS = 20_000
_FREE = "free:"
_ATOMS = frozenset((type(None), bool, int, float, str, bytes, range))
_INTERNAL = frozenset(
    ("layout", "params", "mutants", "pinned", "caught", "_behaviour", "_model", "_abc_impl")
)
_SETTINGS = ("network", "breaks", "_is_anonymous")
_GENERATED = ("_abc_impl", "_fields", "_field_defaults", "_make", "_replace", "_asdict")
_HOLDERS = ("collections", "queue")
"""The modules of the standard library whose objects are data, unlike loggers, files and threads."""
_READERS = ("up", "in_flight", "getattr", "attrgetter", "choose", "send", "reply", "broadcast")
"""Names that lead to the state, besides those of variables."""


def _codes(code: CodeType) -> Iterator[CodeType]:
    """A code object, and those of the functions and comprehensions in it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _codes(constant)


def _names(code: CodeType) -> set[str]:
    """The globals and attributes that a function names, and its free variables with a mark."""
    return {name for each in _codes(code) for name in each.co_names} | {_FREE + n for n in code.co_freevars}


def _assigned(code: CodeType, operation: str) -> set[str]:
    """The names that a function assigns with STORE_GLOBAL, STORE_DEREF or IMPORT_NAME."""
    having = (each for each in _codes(code) if opmap[operation] in each.co_code[::2])
    return {line.argval for each in having for line in get_instructions(each) if line.opname == operation}


class Reachable:
    """The mutable objects, caches and sources of randomness that a model can reach after setup."""

    def __init__(self, model: Model) -> None:
        self.mutables: list[Mutable] = []
        self.caches: list[tuple[Any, FunctionType]] = []
        """Each `cached_property` or `lru_cache` with its function."""
        self.may_draw = False
        """Whether a source of random numbers or a clock is among them."""
        self._owners = (model, *model.layout.nodes)
        classes = dict.fromkeys(base for owner in self._owners for base in type(owner).__mro__)
        self._modules = {cls.__module__ for cls in classes if cls not in (*Model.__mro__, *Node.__mro__)}
        self._state_names = {*_READERS, *(name for cls in classes for name in variables_of(cls))}
        self._mentions: dict[str, set[str]] = {}
        self._setup_only = self._only_for_setup(type(model))
        self._seen: dict[int, Any] = {}
        self._bound: set[tuple[int, str]] = set()
        self._owned: deque[tuple[str, Any]] = deque((str(owner), owner) for owner in self._owners)
        self._owned += [(cls.__name__, cls) for cls in classes]
        self._shared: deque[tuple[str, Any]] = deque(model.params.items())
        self._seen.update((id(value), value) for value in model.params.values())
        self._walk(self._owned, is_owned=True)
        for value in model.params.values():  # these belong to the caller
            self._seen.pop(id(value), None)
        self._walk(self._shared, is_owned=False)

    def may_read(self, code: CodeType) -> bool:
        """Whether a function names a variable, itself or through the functions that it names."""
        return not self._state_names.isdisjoint(self._closure(_names(code)))

    def _closure(self, names: Iterable[str]) -> set[str]:
        found, todo = set(names), list(names)
        while todo:
            new = self._mentions.get(todo.pop(), set()) - found
            found |= new
            todo += new
        return found

    def _only_for_setup(self, cls: type[Model]) -> dict[str, list[FunctionType]]:
        """`setup` and the methods that it calls; they are walked only if another function names them."""
        methods: dict[str, list[FunctionType]] = {}
        for base in cls.__mro__[: cls.__mro__.index(Model)]:
            for name, member in vars(base).items():
                if isinstance(function := getattr(member, "__func__", member), FunctionType):
                    methods.setdefault(name, []).append(function)
        found, todo = {}, ["setup"]
        while todo:
            if (name := todo.pop()) in methods:
                found[name] = methods.pop(name)
                todo += [used for function in found[name] for used in _names(function.__code__)]
        return {name: functions for name, functions in found.items() if not any(map(mark_of, functions))}

    def _is_library(self, module: Any) -> bool:
        if module in self._modules or not isinstance(module, str):
            return False
        package = module.partition(".")[0]
        if package == "dscheck":
            return not module.startswith("dscheck.models")
        file = getattr(sys.modules.get(module), "__file__", None) or ""
        return package in sys.stdlib_module_names or "-packages" in file

    def _walk(self, queue: deque[tuple[str, Any]], is_owned: bool) -> None:
        while queue and len(self._seen) < _MOST_OBJECTS:
            name, value = queue.popleft()
            if type(value) in _ATOMS or id(value) in self._seen:
                continue
            self._seen[id(value)] = value
            if randomness.is_source(value):
                self.may_draw = True
                self._shared.append((name, getattr(value, "__self__", None)))
            elif (called := self._callable(name, value)) is not None:
                self._shared += called
            else:
                queue += self._data(name, value, is_owned)

    def _callable(self, name: str, value: Any) -> list[tuple[str, Any]] | None:
        """What a function or a wrapper of one refers to; None for other objects."""
        kind = type(value)
        if kind is FunctionType:
            return list(self._function(name, value))
        if issubclass(kind, cached_property | _lru_cache_wrapper):
            function = value.func if isinstance(value, cached_property) else value.__wrapped__
            if isinstance(inner := unwrap(function), FunctionType) and not self._is_library(inner.__module__):
                self.caches.append((value, inner))
            return [(name, function)]
        if issubclass(kind, property | staticmethod | classmethod | partial | MethodType):
            return [(name, part) for part in gc.get_referents(value)]
        return [(name, value.__self__)] if kind is BuiltinFunctionType else None

    def _function(self, name: str, function: FunctionType) -> Iterator[tuple[str, Any]]:
        code, namespace = function.__code__, function.__globals__
        rebound = _assigned(code, "STORE_DEREF") if code.co_freevars else ()
        known = {}
        for free, variable in zip(code.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # not bound
                known[free] = variable.cell_contents
                if free in rebound:
                    self.mutables.append(snapshots.cell(free, variable))
        if self._is_library(namespace.get("__name__")):
            yield from known.items()
            return
        names = _names(code)
        for method in sorted(names & self._setup_only.keys()):  # not only for setup after all
            yield from ((method, member) for member in self._setup_only[method])
        for alias in (function.__name__, name.rpartition(".")[2], _FREE + name):
            self._mentions.setdefault(alias, set()).update(names)
        for default in (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()):
            yield f"a default argument of {function.__qualname__}", default
        if vars(function).keys() - {"_dscheck_mark", "__wrapped__"}:
            yield function.__qualname__, vars(function)
        self._bind(namespace, _assigned(code, "STORE_GLOBAL"))
        imported = _assigned(code, "IMPORT_NAME")
        self.may_draw |= any(randomness.is_in_module(module, names) for module in imported)
        known = {used: namespace[used] for used in names if used in namespace} | known
        known |= {module: sys.modules.get(module) for module in imported}
        for used, value in sorted(known.items()):
            self.may_draw |= randomness.is_named(value, names)
            if isinstance(value, ModuleType):
                yield from self._module(value, names)
            else:
                yield used, value

    def _module(self, module: ModuleType, names: set[str]) -> Iterator[tuple[str, Any]]:
        """The members of a module that a function may mean."""
        if module.__name__ == "numpy" and "random" in names:
            yield "numpy.random", module.random.mtrand._rand  # the attribute imports it
        elif module.__name__ == "numpy.random":
            yield "numpy.random", module.mtrand._rand
        elif not self._is_library(module.__name__):
            used = sorted(names & vars(module).keys())
            self._bind(vars(module), [name for name in used if not callable(vars(module)[name])])
            yield from ((f"{module.__name__}.{name}", vars(module)[name]) for name in used)

    def _bind(self, namespace: dict[str, Any], names: Iterable[str]) -> None:
        new = [name for name in sorted(names) if (id(namespace), name) not in self._bound]
        self._bound.update((id(namespace), name) for name in new)
        self.mutables += snapshots.bindings(namespace, new)

    def _data(self, name: str, value: Any, is_owned: bool) -> Iterator[tuple[str, Any]]:
        """Watch an object if it is mutable, and yield its parts."""
        kind = type(value)
        if issubclass(kind, type):
            yield from self._class(value, is_owned)
            return
        if issubclass(kind, Enum | ModuleType | Variable | SystemRandom):
            return
        if issubclass(kind, list | deque | set | dict):
            self.mutables.append(snapshots.container(name, value, is_owned))
        if issubclass(kind, dict):
            yield from ((f"{name}[...]", part) for part in dict.values(value) if type(part) not in _ATOMS)
        elif issubclass(kind, list | deque | set | tuple | frozenset):
            yield from ((f"{name}[...]", part) for part in value if type(part) not in _ATOMS)
        elif mutable := snapshots.opaque(name, value, is_owned):
            self.mutables.append(mutable)
            if kind.__module__ in ("builtins", "itertools") and kind.__name__ != "generator":
                yield from ((name, part) for part in gc.get_referents(value))
            return
        package = str(kind.__module__).partition(".")[0]
        is_foreign_data = is_owned and package not in sys.stdlib_module_names and package != "dscheck"
        if not self._is_library(kind.__module__):
            yield from self._object(name, value, is_owned)
            self._shared.append((kind.__name__, kind))
        elif kind is SimpleNamespace or is_foreign_data or (is_owned and package in _HOLDERS):
            yield from self._object(name, value, is_owned)

    def _object(self, name: str, value: Any, is_owned: bool) -> Iterator[tuple[str, Any]]:
        kind: Any = type(value)
        if not kind.__dictoffset__ and not anatomy(kind).slots:
            return
        is_owner = issubclass(kind, Model | Node)
        is_frozen = getattr(getattr(kind, "__dataclass_params__", None), "frozen", False)
        mutable = snapshots.attributes(name, value, is_owned, only_grows=is_owner or is_frozen)
        self.mutables.append(mutable)
        parts = mutable.read().items()
        yield from ((f"{name}.{key}", part) for key, part in parts if not (is_owner and key in _INTERNAL))

    def _class(self, cls: type, is_owned: bool) -> Iterator[tuple[str, Any]]:
        if self._is_library(cls.__module__):
            return
        is_model = issubclass(cls, Model)
        skipped = {*_INTERNAL, *self._setup_only} if is_model else _GENERATED
        members = {
            name: member
            for name, member in vars(cls).items()
            if name not in skipped and (not name.startswith("__") or isinstance(member, FunctionType))
        }
        if issubclass(cls, Enum):
            members = {name: member for name, member in members.items() if not name.endswith("_")}
        else:
            plain = [name for name, member in members.items() if not hasattr(type(member), "__get__")]
            has_data = any(name not in _SETTINGS for name in plain)
            self.mutables.append(snapshots.attributes(cls.__name__, cls, is_owned, only_grows=not has_data))
        yield from ((f"{cls.__name__}.{name}", member) for name, member in members.items())
        self._shared += [(base.__name__, base) for base in cls.__bases__]
