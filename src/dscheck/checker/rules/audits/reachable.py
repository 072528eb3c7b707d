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

import sys
from collections import deque
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import _lru_cache_wrapper, cached_property
from inspect import unwrap
from types import CodeType, FunctionType, ModuleType
from typing import Any

from dscheck.checker.notation import randomness
from dscheck.checker.notation.bytecode import list_bound_names, may_read_global, may_use_is
from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.contents import is_code
from dscheck.checker.notation.code_index.libraries import find_module, is_standard
from dscheck.checker.notation.code_index.references import Kind, Reference, References, refer_to_attributes
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.introspection import inspect_type
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import is_value
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.audits import snapshots
from dscheck.checker.rules.audits.operands import Operands, find_syntax
from dscheck.checker.rules.audits.snapshots import Mutable
from dscheck.common.user_frames import is_service_file

_SETTINGS = ("network", "breaks", "_is_anonymous")
"""The class attributes that configure the notation, and so are not data of the user."""
_COPYING_MODULES = ("copy", "pickle", "_pickle", "marshal", "shelve")
"""The standard modules whose results show which containers are one object."""
_STATE_ACCESSORS = ("up", "in_flight", "getattr", "attrgetter", "choose", "send", "reply", "broadcast")
"""Names that access the state, besides those of variables."""
_DATACLASS_METHODS = "__create_fn__."
"""The prefix of the methods that `dataclass` generates. Their results depend on no record's identity."""


class Reachable:
    def __init__(self, model: Model) -> None:
        model.layout.update_code()
        self._code = code = model.layout.code
        self.mutables: list[Mutable] = []
        self.caches: list[tuple[Any, FunctionType]] = []
        """Each `cached_property` or `lru_cache` with its function."""
        self.may_be_nondeterministic = randomness.names_source(code, code.reached)
        functions, modules = code.list_functions(code.reached), code.list_modules()
        self._names = {name for function in functions for name in used_names(function.__code__)}
        self._layout = model.layout
        self._may_compare_indirectly = (
            bool(code.gaps)
            or FunctionType in model.layout.singletons.classes  # its `==` does
            or not self._names.isdisjoint(("id", "is_", "is_not"))
        )
        self._comparing = [function for function in functions if may_use_is(function.__code__)]
        self.may_compare_identity = self._may_compare_indirectly or bool(self._comparing)
        """Whether a function uses `id` or `is`, and so can distinguish equal objects. A test for None in a
        condition does not count."""
        self.may_notice_sharing = self.may_compare_identity or any(
            module in _COPYING_MODULES or code.libraries.is_third_party(module) for module in modules
        )
        """Also true if a library may treat a container differently if it occurs twice."""
        classes = {type(owner) for owner in (model, *model.layout.nodes)}
        self._state_names = {*_STATE_ACCESSORS, *(name for cls in classes for name in variables_of(cls))}
        self._cached_names: dict[int, str] = {}
        """By the id of each part of a cached result: the last attribute on its path, or else the function."""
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

    def may_compare_records(self, method: object = None) -> bool:
        """As `may_compare_identity`, but it reads the source, to leave out nodes and None.

        If `method` is one of the model's functions, only what that may call counts.
        """
        comparing = self._comparing
        if comparing and method in self._code.functions:
            called = self._code.list_called(method)
            comparing = [function for function in comparing if function in called]
        return self._may_compare_indirectly or any(map(self._compares_records, comparing))

    def has_open_is(self, method: object = None) -> bool:
        """As `may_compare_records`, if a line of the user's shows it."""
        comparing = (one for one in self._list_own(method) if one in self._comparing)
        return any(map(self._compares_records, comparing)) or self.may_call_id(method)

    def may_call_id(self, method: object = None) -> bool:
        codes = (function.__code__ for function in self._list_own(method))
        return any("id" in used_names(code) and may_read_global(code, "id") for code in codes)

    def _list_own(self, method: object) -> list[FunctionType]:
        """Return the functions that a method may call, or else all, apart from those of services."""
        code = self._code
        called = code.list_called(method) if method in code.functions else code.list_functions(code.reached)
        return [function for function in called if not is_service_file(function.__code__.co_filename)]

    def _compares_records(self, function: FunctionType) -> bool:
        if function.__code__.co_qualname.startswith(_DATACLASS_METHODS):
            return False
        definition = find_syntax(function.__code__)
        return definition is None or Operands(function, definition, self._layout).may_compare_records()

    def watch_deeply(self, name: str, root: Any) -> list[Mutable]:
        """Return a `Mutable` for each part of an object that the index lacks, the outermost first."""
        references = References(self._code.libraries)

        def is_new(value: Any) -> bool:
            is_data = not is_code(value) and not issubclass(type(value), Model | Node | Enum)
            return id(value) not in self._code.reached and (is_data or type(value) is FunctionType)

        def follow(value: Any) -> list[Reference]:
            parts = references.list_from(value)
            return [one for one in parts if one.kind is not Kind.GLOBAL and is_new(one.value)]

        if not is_new(root) or (not callable(root) and is_value(root)):
            return []
        visits = self._code.walk([Reference(Kind.HELD, root)], follow)
        for visit in visits.values():
            self._cached_names[id(visit.value)] = visit.name or name.rpartition(" ")[2].rpartition(".")[2]
        return [mutable for visit in visits.values() for mutable in self.watch_object(name, visit.value)]

    def list_names(self, mutable: Mutable, first: Any, last: Any) -> set[str]:
        """Return the variables and attributes through which code may read what has changed in an object."""
        if mutable.subject is None:
            return {mutable.name}
        if mutable.has_attributes:
            return {key for key in first | last if not snapshots.is_same([first.get(key)], [last.get(key)])}
        code, address = self._code, id(mutable.subject)
        names = {one.name for one in code.iter_references(code.reached) if one.value is mutable.subject}
        names.add(
            code.reached[address].name if address in code.reached else self._cached_names.get(address, "")
        )
        return names - {""}

    def watch_object(self, name: str, value: Any) -> list[Mutable]:
        """As `watch_deeply`, without its parts."""
        if type(value) is FunctionType:
            return _watch_closure(value)
        return list(self._watch_data(name, value, is_owned=False))

    def _list_owned(self, value: Any) -> list[Reference]:
        """Unlike the index, this also follows the attributes of an installed package's object."""
        references = self._code.list_references(value)
        if not is_code(value) and not is_standard(find_module(type(value))):
            references = references + refer_to_attributes(value)
        return [one for one in references if one.kind in (Kind.MEMBER, Kind.ATTRIBUTE, Kind.ITEM)]

    def _watch(self, name: str, value: Any, *, is_owned: bool) -> None:
        cls, is_users = type(value), self._code.references.is_users(value)
        if not is_users and (randomness.is_source(value) or randomness.may_use_source(value, self._names)):
            return
        if cls is FunctionType:
            self.mutables += _watch_closure(value)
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
            self.mutables += self._watch_data(name, value, is_owned)

    def _watch_function(self, function: FunctionType) -> None:
        """Watch the globals that it may assign."""
        code = function.__code__
        self._watch_globals(function.__globals__, list_bound_names(code, "global"))
        for value in self._code.list_named(function):
            if issubclass(type(value), ModuleType) and self._code.references.is_users(value):
                self._watch_globals(vars(value), list_bound_names(code, "attribute"))

    def _watch_globals(self, namespace: dict[str, Any], names: Iterable[str]) -> None:
        new = [name for name in sorted(names) if (id(namespace), name) not in self._watched_globals]
        self._watched_globals.update((id(namespace), name) for name in new)
        self.mutables += snapshots.watch_globals(namespace, new)

    def _watch_numpy(self) -> None:
        if numpy := sys.modules.get("numpy"):  # it imports `random` on first access
            self.mutables += self._watch_data("numpy.random", numpy.random.mtrand._rand, is_owned=False)

    def _watch_class(self, cls: type, is_owned: bool) -> None:
        # Methods, properties and variables have `__get__`; the other members are data. A class without data
        # has no value to replace, so it is only checked for added attributes.
        has_data = any(
            one.kind is Kind.MEMBER and one.name not in _SETTINGS and not hasattr(type(one.value), "__get__")
            for one in self._code.list_references(cls)
        )
        self.mutables.append(snapshots.watch_attributes(cls.__name__, cls, is_owned, only_grows=not has_data))

    def _watch_data(self, name: str, value: Any, is_owned: bool) -> Iterator[Mutable]:
        cls: Any = type(value)
        if issubclass(cls, list | deque | set | dict):
            yield snapshots.watch_container(name, value, is_owned)._replace(subject=value)
        elif mutable := snapshots.watch_opaque(name, value, is_owned):
            yield mutable._replace(subject=value)
            return
        is_data = self._code.references.is_data(value) or (is_owned and not is_standard(find_module(cls)))
        # An object with neither a `__dict__` nor `__slots__` has no attributes of its own.
        if is_data and (cls.__dictoffset__ or inspect_type(cls).slots):
            is_frozen = getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)
            only_grows = is_frozen or issubclass(cls, Model | Node)
            yield snapshots.watch_attributes(name, value, is_owned, only_grows)


def _watch_closure(function: FunctionType) -> list[Mutable]:
    if not function.__closure__:
        return []
    code = function.__code__
    rebound = list_bound_names(code, "nonlocal") & list_captured(function).keys()
    cells = zip(code.co_freevars, function.__closure__, strict=True)
    return [snapshots.watch_cell(name, cell) for name, cell in cells if name in rebound]
