"""Finds the globals that a model's code names, for global_objects.py.

The walk starts at the methods of the model's class, and follows the functions, classes and modules that they
name, as far as these are the user's. A package whose objects are in the state counts as the user's too.
Names are not resolved further, so it may find too much.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Iterator, Mapping
from functools import cached_property, lru_cache
from itertools import chain
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any, Final, NamedTuple

from dscheck._engine import VariableBase
from dscheck.checker.notation.bytecode import list_bound_names, may_need_builtin_classes
from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_names import (
    CallGraph,
    find_setup_methods,
    may_catch_rejection,
    may_inspect_proxy,
    used_names,
)
from dscheck.checker.notation.introspection import HasIdentity
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.type_calls import TypeSubstitutes
from dscheck.checker.notation.values import SCALARS
from dscheck.common.annotations import list_attributes
from dscheck.common.user_frames import is_user_code

_LOOKUPS: Final = frozenset(("getattr", "attrgetter", "vars", "__dict__"))
"""Code that uses one of these can reach an attribute without naming it."""
_ACCEPT_PROXIES: Final = frozenset(
    (
        *("dscheck", "builtins", "abc", "enum", "typing", "dataclasses", "collections", "copy", "contextlib"),
        *("itertools", "functools", "operator", "math", "fractions", "bisect", "heapq", "asyncio", "logging"),
    )
)
"""The packages that treat a proxy as the real object, or else raise."""
_HARMLESS_SPECIAL: Final = frozenset(
    ("__init__", "__post_init__", "__class__", "__name__", "__qualname__", "__setattr__")
)
_MAX_OBJECTS: Final = 1_000
"""The most objects of one global that are searched for functions."""


class Binding(NamedTuple):
    """A name for an object that is neither a function, a class nor a module."""

    label: str
    name: str | None
    """None for a default argument, or a variable of an enclosing function."""
    namespace: Mapping[Any, Any]
    cls: type | None = None
    """The class, if it is a class attribute."""


class NamedObjects:
    def __init__(self, model_class: type, modules: frozenset[str] = frozenset()) -> None:
        """`modules` are those of `Precision`."""
        self.type_substitutes = TypeSubstitutes()
        self._functions: list[FunctionType] = []
        self._calls = CallGraph()
        self._unnamed: set[FunctionType] = set()
        """Those that code can call without using their name, as through an operator, an alias or a dict."""
        self._names: set[str] = set()
        self._bindings: list[Binding] = []
        # The modules that define the model count as the user's even in an installed package.
        self._modules = {cls.__module__ for cls in model_class.__mro__ if not _is_built_in(cls)}
        self._of_state = [sys.modules[name] for name in sorted(modules) if name in sys.modules]
        self.packages = {find_package(name) for name in modules if self.is_third_party(name)}
        self._namespaces: dict[int, Mapping[str, Any]] = {}
        """The globals of the functions that were found."""
        self._setup_methods = find_setup_methods(model_class)
        self._seen: set[object] = {model_class}
        self._pending: deque[Any] = deque(self._seen)
        for module in self._of_state:
            for defined in _list_classes(vars(module)):
                if not issubclass(defined, HasIdentity):  # another model, or its nodes
                    self._add_code(defined)
        self._walk()
        # Of what only set-up names, the classes matter: steps get their instances from the state.
        for function in chain.from_iterable(self._setup_methods.values()):
            self._search_functions(function, function.__name__)
            for name in sorted(used_names(function.__code__)):
                if isinstance(cls := function.__globals__.get(name), type):
                    self._add_code(cls)
            for cls in list_captured(function).values():
                if isinstance(cls, type):
                    self._add_code(cls)
        self._walk()

    @cached_property
    def exposed_names(self) -> frozenset[str] | None:
        """The names of the variables whose proxy might give a wrong result without an error; None for all."""
        has_library = any(map(self._uses_library, self._functions))
        exposing = {
            function
            for function in self._functions
            if may_inspect_proxy(function.__code__)
            or (has_library and may_catch_rejection(function.__code__))
        }
        return self._find_given_names(exposing)

    @cached_property
    def escaping_names(self) -> frozenset[str] | None:
        """The variables that may reach code which is not known to accept proxies; None for all."""
        if any(self._is_unknown(value) for _, value in self.list_bindings()):
            return None
        return self._find_given_names(set(filter(self._may_call_unknown, self._functions)))

    def _may_call_unknown(self, function: FunctionType) -> bool:
        if function.__code__.co_filename == "<string>" and function.__name__.startswith("__"):
            return False  # a generated method of a dataclass
        names = used_names(function.__code__)
        special = {name for name in names if name.startswith("__") or name in ("asdict", "astuple")}
        named = [
            *map(function.__globals__.get, names),
            *list_captured(function).values(),
            *(function.__defaults__ or ()),
        ]
        imports = list_bound_names(function.__code__, "module")
        return bool(special - _HARMLESS_SPECIAL or imports - _ACCEPT_PROXIES) or any(
            map(self._is_unknown, named)
        )

    def _is_unknown(self, value: Any) -> bool:
        value = value.__func__ if type(value) is MethodType else value
        definition = (
            value if issubclass(type(value), type | FunctionType | BuiltinFunctionType) else type(value)
        )
        module = value.__name__ if type(value) is ModuleType else definition.__module__
        return not self._is_users(module) and find_package(str(module)).lstrip("_") not in _ACCEPT_PROXIES

    def _find_given_names(self, exposing: set[FunctionType]) -> frozenset[str] | None:
        """A function gets a variable from its callers, or from what it or they call."""
        if not exposing:
            return frozenset()
        graph, names = self._calls, {function: used_names(function.__code__) for function in self._functions}
        sought = {function.__name__ for function in exposing}
        exposing |= {function for function, used in names.items() if not sought.isdisjoint(graph.reach(used))}
        called = {"setup"}.union(*names.values())
        for function in exposing:  # a library may call a method that the model's code never names
            if function in self._unnamed or not (function.__name__ in called or mark_of(function)):
                return None
        reached = graph.reach(
            {name for function in exposing | self._unnamed for name in names.get(function, ())}
        )
        return frozenset(reached) if _LOOKUPS.isdisjoint(reached) else None

    def list_called(self, function: FunctionType) -> list[FunctionType]:
        """Return a function, and those that it may call."""
        reached = self._calls.reach(
            {name for one in (function, *self._unnamed) for name in used_names(one.__code__)}
        )
        named = (one for one in self._functions if one in self._unnamed or CallGraph.is_named(one, reached))
        return list(dict.fromkeys([function, *named]))

    def may_use(self, name: str) -> bool:
        """Return whether steps or properties may use a global or an attribute of this name."""
        return name in self._names or not _LOOKUPS.isdisjoint(self._names)

    def list_bindings(self) -> list[tuple[Binding, Any]]:
        return [
            (binding, binding.namespace.get(binding.name))
            for binding in self._bindings
            if binding.name is None or self.may_use(binding.name)
        ]

    def list_constants(self) -> Iterator[tuple[str, Any]]:
        """Yield more than `list_bindings`: also what only `setup` or a declaration may use, and closures."""
        yield from ((binding.label, binding.namespace.get(binding.name)) for binding in self._bindings)
        named = [function for function in self._functions if function in self._seen]  # not those in variables
        for function in [*named, *chain.from_iterable(self._setup_methods.values())]:
            yield from list_captured(function).items()
            yield function.__qualname__, function
        names = self._names.union(*(used_names(function.__code__) for function in self._functions))
        packages = (sys.modules.get(find_package(module.__name__)) for module in self._of_state)
        modules = [*map(sys.modules.get, sorted(self._modules)), *self._of_state, *packages]
        namespaces = {id(vars(module)): vars(module) for module in modules if module} | self._namespaces
        for namespace in namespaces.values():
            if find_package(str(namespace.get("__name__"))) == "dscheck" and not self._is_users(
                namespace["__name__"]
            ):
                continue
            for name, value in list(namespace.items()):
                if type(value) is ModuleType:
                    yield from (
                        (f"{name}.{used}", vars(value)[used]) for used in sorted(names & vars(value).keys())
                    )
                elif not name.startswith("__"):
                    yield name, value
            for cls in _list_classes(namespace):
                members = (item for item in list_attributes(cls) if not item[0].startswith("__"))
                yield from ((f"{cls.__name__}.{name}", value) for name, value in members)

    def is_third_party(self, module: str) -> bool:
        """Return whether a module is from an installed package, other than dscheck and that of the model."""
        package, file = find_package(module), getattr(sys.modules.get(module), "__file__", None)
        is_known = package in (*sys.stdlib_module_names, "dscheck", *map(find_package, self._modules))
        return not is_known and isinstance(file, str) and not is_user_code(file)

    def _is_users(self, module: Any) -> bool:
        if not isinstance(module, str) or module in self._modules or find_package(module) in self.packages:
            return isinstance(module, str)
        file = getattr(sys.modules.get(module), "__file__", None)
        return isinstance(file, str) and is_user_code(file)

    def _walk(self) -> None:
        while self._pending:
            if isinstance(code := self._pending.popleft(), FunctionType):
                self._visit_function(code)
            elif self._is_users(code.__module__):
                self._visit_class(code)

    def _visit_class(self, cls: type) -> None:
        for base in cls.__bases__:
            self._add_code(base)
        for name, member in list_attributes(cls):
            self.type_substitutes.add_member(cls, name, member)
            if issubclass(type(member), VariableBase):
                for record in member.records:
                    self._add_code(type(record))
            is_in_setup = any(member is method for method in self._setup_methods.get(name, ()))
            if not is_in_setup and (not name.startswith("__") or type(member) is FunctionType):
                self._add(Binding(f"{cls.__name__}.{name}", name, vars(cls), cls))

    def _visit_function(self, function: FunctionType) -> None:
        closure, code = list_captured(function), function.__code__
        if not self._is_users(function.__globals__.get("__name__")):
            for value in closure.values():  # a library's decorator keeps the user's function there
                if type(value) is FunctionType:
                    self._add_code(value)
                    self._unnamed.add(value)
            return
        self._names |= (names := used_names(code))
        self._note_container_uses(function)
        for name in sorted(names):
            for method in self._setup_methods.get(name, ()):
                self._add_code(method)
            value = function.__globals__.get(name)
            if type(value) is ModuleType and self._is_users(value.__name__):
                for used in sorted(names & vars(value).keys()):
                    self.type_substitutes.add_member(vars(value), used, vars(value)[used])
                    self._add(Binding(f"{name}.{used}", used, vars(value)))
            elif value is not None:
                self._add(Binding(name, name, function.__globals__))
        positional = reversed(code.co_varnames[: code.co_argcount])
        defaults = dict(zip(positional, reversed(function.__defaults__ or ()), strict=False))
        for name, value in (defaults | (function.__kwdefaults__ or {})).items():
            self._add(Binding(f"{function.__name__}({name})", None, {None: value}))
        for name, value in closure.items():
            self._add(Binding(name, None, {None: value}))

    def _add(self, binding: Binding) -> None:
        cls = type(value := binding.namespace[binding.name])
        if cls is FunctionType or issubclass(cls, type):
            self._add_code(value)
            self._note_name(value, binding.name)
        elif cls in (property, staticmethod, classmethod):
            self.type_substitutes.add_contents(binding.label, gc.get_referents(value))
            for function in gc.get_referents(value):
                if type(function) is FunctionType:
                    self._add_code(function)
                    self._note_name(function, binding.name)
        elif cls not in SCALARS and (identity := (binding.label, id(value))) not in self._seen:
            self._seen.add(identity)
            self._bindings.append(binding)
            self._search_functions(value, binding.label)

    def _note_name(self, code: FunctionType | type, name: str | None) -> None:
        if isinstance(code, FunctionType) and (name != code.__name__ or code.__name__.startswith("__")):
            self._unnamed.add(code)

    def _search_functions(self, start: object, label: str) -> None:
        """Note the uses of containers in functions that the walk leaves out: in objects, and of set-up."""
        todo, seen = deque([start]), {id(start)}
        while todo and len(seen) < _MAX_OBJECTS:
            if type(value := todo.popleft()) is FunctionType:
                parts = list(list_captured(value).values())
                if self._is_users(value.__globals__.get("__name__")):
                    self._note_container_uses(value)
                    self._note_name(value, label if value is start else None)
                    parts += map(value.__globals__.get, used_names(value.__code__))
            else:
                parts = [] if issubclass(type(value), type | ModuleType) else gc.get_referents(value)
                self.type_substitutes.add_contents(label, parts)
            new = {id(part): part for part in parts if gc.is_tracked(part) and id(part) not in seen}
            seen |= new.keys()
            todo += new.values()

    def _note_container_uses(self, function: FunctionType) -> None:
        self.type_substitutes.add_uses(function)
        self._functions.append(function)
        self._calls.add(function, function.__name__, used_names(function.__code__))
        self._namespaces[id(function.__globals__)] = function.__globals__

    def _uses_library(self, function: FunctionType) -> bool:
        """Return whether a function may call code that accepts only built-in containers."""
        named = [
            *map(function.__globals__.get, used_names(function.__code__)),
            *list_captured(function).values(),
        ]
        modules = (
            value.__name__ if type(value) is ModuleType else value.__module__ or ""
            for value in named
            if type(value) in (ModuleType, FunctionType, BuiltinFunctionType)
        )
        is_named = any(not self._is_users(name) and name.partition(".")[0] != "dscheck" for name in modules)
        return is_named or may_need_builtin_classes(function.__code__)

    def _add_code(self, code: FunctionType | type) -> None:
        if code not in self._seen:
            self._seen.add(code)
            self._pending.append(code)


_find_cached = lru_cache(maxsize=16)(NamedObjects)


def find_named_objects(model_class: type, modules: frozenset[str] = frozenset()) -> NamedObjects:
    return _find_cached(model_class, modules)


def find_package(module: str) -> str:
    return module.partition(".")[0]


def _list_classes(namespace: Mapping[str, Any]) -> list[type]:
    """Return the classes that a module defines."""
    classes = (value for value in list(namespace.values()) if issubclass(type(value), type))
    return [cls for cls in classes if cls.__module__ == namespace.get("__name__")]


def _is_built_in(cls: type) -> bool:
    return cls.__module__ == "builtins" or cls.__module__.startswith("dscheck.checker.")
