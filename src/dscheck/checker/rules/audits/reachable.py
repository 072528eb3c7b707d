"""Selects what to watch among the objects that a model's code can reach (notation/code_index/).

    LOG = []                           a shared mutable object, which `deposit` names

    class Bank(Model):
        def setup(self):
            self.ledger = Ledger()     an owned mutable object

        @action
        def deposit(self):
            LOG.append(time.time())    a clock, so `may_be_nondeterministic` is set

What only a function leads to is shared. An object that is reachable in both ways counts as owned.

To watch an object is to add a `Mutable` for it. That takes only shallow snapshots, so each nested object
needs its own. `count += 1` on a global is detected by the watch of that name. `LOG.append(1)` assigns
nothing, and is detected by the watch of the list.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Iterable
from enum import Enum
from functools import _lru_cache_wrapper, cached_property
from inspect import unwrap
from itertools import islice
from types import CodeType, FunctionType, ModuleType
from typing import Any

from dscheck.checker.notation.bytecode import list_bound_names, may_use_is
from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.contents import is_code, list_contents, walk_contents
from dscheck.checker.notation.code_index.libraries import find_module, is_standard
from dscheck.checker.notation.code_index.references import MAX_PARTS, Kind, Reference, refer_to_attributes
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.introspection import inspect_type
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import is_value
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.audits import randomness, snapshots
from dscheck.checker.rules.audits.snapshots import Mutable

_SETTINGS = ("network", "breaks", "_is_anonymous")
"""The class attributes that configure the notation, and so are not data of the user."""
_COPYING_MODULES = ("copy", "pickle", "_pickle", "marshal", "shelve")
"""The standard modules whose results show which containers are one object."""
_STATE_ACCESSORS = ("up", "in_flight", "getattr", "attrgetter", "choose", "send", "reply", "broadcast")
"""Names that access the state, besides those of variables."""


class Reachable:
    def __init__(self, model: Model) -> None:
        model.layout.update_code()
        self._code = code = model.layout.code
        self.mutables: list[Mutable] = []
        self.caches: list[tuple[Any, FunctionType]] = []
        """Each `cached_property` or `lru_cache` with its function."""
        self.may_be_nondeterministic = bool(code.gaps)
        functions, modules = code.list_functions(code.reached), code.list_modules()
        self._names = {name for function in functions for name in used_names(function.__code__)}
        self.may_compare_identity = (
            bool(code.gaps)
            or FunctionType in model.layout.singletons.classes  # its `==` does
            or not self._names.isdisjoint(("id", "is_", "is_not"))
            or any(may_use_is(function.__code__) for function in functions)
        )
        """Whether a function uses `id` or `is`, and so can distinguish equal objects. A test for None in a
        condition does not count."""
        self.may_notice_sharing = self.may_compare_identity or any(
            module in _COPYING_MODULES or code.libraries.is_third_party(module) for module in modules
        )
        """Also true if a library may treat a container differently if it occurs twice."""
        classes = {type(owner) for owner in (model, *model.layout.nodes)}
        self._state_names = {*_STATE_ACCESSORS, *(name for cls in classes for name in variables_of(cls))}
        self._watched_globals: set[tuple[int, str]] = set()
        owned = code.walk(code.roots, self._list_owned)
        for visit in owned.values():
            self._watch(visit.path, visit.value, is_owned=True)
        for address, visit in code.reached.items():
            if address not in owned:
                self._watch(visit.path, visit.value, is_owned=False)
        if "numpy.random" in modules or ("numpy" in modules and "random" in self._names):
            self._watch_numpy()

    def may_read(self, code: CodeType) -> bool:
        """Return whether a function names a part of the state, itself or through other functions."""
        return not self._state_names.isdisjoint(self._code.calls.reach(used_names(code)))

    def list_mutable_caches(self) -> list[str]:
        """Return the functions whose `lru_cache` has a mutable object. No snapshot precedes its changes."""
        return [
            function.__qualname__
            for cache, function in self.caches
            if not isinstance(cache, cached_property) and self._has_mutable_entry(cache)
        ]

    def _has_mutable_entry(self, cache: Any) -> bool:
        contents = (part for part in list_contents(cache) if part is not vars(cache))
        parts = islice(walk_contents(contents, lambda part: not is_code(part)), MAX_PARTS)
        return sum(map(self._is_mutable, parts)) > 1  # one is the cache's own dict

    def _is_mutable(self, value: Any) -> bool:
        if is_code(value) or issubclass(type(value), Model | Node):
            return False
        is_data = type(value) in (list, dict, set) or self._code.references.is_data(value)
        return is_data and not is_value(value)

    def _list_owned(self, value: Any) -> list[Reference]:
        """Unlike the index, this also follows the attributes of an installed package's object."""
        references = self._code.list_references(value)
        if not is_code(value) and not is_standard(find_module(type(value))):
            references = references + refer_to_attributes(value)
        return [one for one in references if one.kind in (Kind.MEMBER, Kind.ATTRIBUTE, Kind.ITEM)]

    def _watch(self, name: str, value: Any, *, is_owned: bool) -> None:
        cls, is_users = type(value), self._code.references.is_users(value)
        if randomness.is_source(value) or randomness.may_use_source(value, self._names):
            self.may_be_nondeterministic = True
            if not is_users:
                return
        if cls is FunctionType:
            self._watch_closure(value)
            if is_users:
                self._watch_function(value)
        elif issubclass(cls, cached_property | _lru_cache_wrapper):
            function = unwrap(value.func if isinstance(value, cached_property) else value)
            if isinstance(function, FunctionType) and self._code.references.is_users(function):
                self.caches.append((value, function))
        elif issubclass(cls, ModuleType):
            if is_users:
                self._watch_globals(vars(value), [one.name for one in self._code.list_references(value)])
        elif issubclass(cls, type):
            if is_users and not issubclass(value, Enum):
                self._watch_class(value, is_owned)
        elif not issubclass(cls, Enum) and value is not sys.modules:
            self._watch_data(name, value, is_owned)

    def _watch_function(self, function: FunctionType) -> None:
        """Watch the globals that it may assign, and note whether it may use a module's clock."""
        code, references = function.__code__, self._code.references
        self._watch_globals(function.__globals__, list_bound_names(code, "global"))
        modules = set(references.imported.get(function, ()))
        for value in self._code.list_named(function):
            if issubclass(type(value), ModuleType):
                modules.add(find_module(value))
                if references.is_users(value):
                    self._watch_globals(vars(value), list_bound_names(code, "attribute"))
        self.may_be_nondeterministic |= any(
            randomness.names_source_in_module(module, self._names) for module in modules
        )

    def _watch_closure(self, function: FunctionType) -> None:
        code = function.__code__
        if function.__closure__:
            rebound = list_bound_names(code, "nonlocal") & list_captured(function).keys()
            cells = zip(code.co_freevars, function.__closure__, strict=True)
            self.mutables += [snapshots.watch_cell(name, cell) for name, cell in cells if name in rebound]

    def _watch_globals(self, namespace: dict[str, Any], names: Iterable[str]) -> None:
        new = [name for name in sorted(names) if (id(namespace), name) not in self._watched_globals]
        self._watched_globals.update((id(namespace), name) for name in new)
        self.mutables += snapshots.watch_globals(namespace, new)

    def _watch_numpy(self) -> None:
        if numpy := sys.modules.get("numpy"):  # it imports `random` on first access
            self._watch_data("numpy.random", numpy.random.mtrand._rand, is_owned=False)

    def _watch_class(self, cls: type, is_owned: bool) -> None:
        # Methods, properties and variables have `__get__`; the other members are data. A class without data
        # has no value to replace, so it is only checked for added attributes.
        has_data = any(
            one.kind is Kind.MEMBER and one.name not in _SETTINGS and not hasattr(type(one.value), "__get__")
            for one in self._code.list_references(cls)
        )
        self.mutables.append(snapshots.watch_attributes(cls.__name__, cls, is_owned, only_grows=not has_data))

    def _watch_data(self, name: str, value: Any, is_owned: bool) -> None:
        cls: Any = type(value)
        if issubclass(cls, list | deque | set | dict):
            self.mutables.append(snapshots.watch_container(name, value, is_owned))
        elif mutable := snapshots.watch_opaque(name, value, is_owned):
            self.mutables.append(mutable)
            return
        is_data = self._code.references.is_data(value) or (is_owned and not is_standard(find_module(cls)))
        # An object with neither a `__dict__` nor `__slots__` has no attributes of its own.
        if is_data and (cls.__dictoffset__ or inspect_type(cls).slots):
            is_frozen = getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)
            only_grows = is_frozen or issubclass(cls, Model | Node)
            self.mutables.append(snapshots.watch_attributes(name, value, is_owned, only_grows))
