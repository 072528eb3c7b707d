"""Finds the code that might notice that it gets a proxy, and the variables that can reach such code."""

from __future__ import annotations

from functools import cached_property
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any, Final

from dscheck.checker.notation.bytecode import may_need_builtin_classes
from dscheck.checker.notation.code_index.bindings import NamedObjects
from dscheck.checker.notation.code_index.libraries import find_module, find_package
from dscheck.checker.notation.code_index.model_code import ModelCode
from dscheck.checker.notation.code_index.references import Kind
from dscheck.checker.notation.code_names import LOOKUPS, may_catch_rejection, may_inspect_proxy, used_names
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.type_calls import TypeSubstitutes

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


class ProxyUses:
    def __init__(self, code: ModelCode, named: NamedObjects) -> None:
        self._code, self._named = code, named
        self._functions = code.list_functions(code.with_setup)

    def find_type_substitutes(self) -> TypeSubstitutes:
        substitutes = TypeSubstitutes()
        for function in self._functions:
            substitutes.add_uses(function)
        for visit in self._code.with_setup.values():
            for kind, value, name, _, holder in self._code.references.list_from(visit.value):
                if kind is Kind.MEMBER or (kind is Kind.GLOBAL and name != "type"):
                    substitutes.add_member(holder, name, value)
                elif kind in (Kind.ITEM, Kind.ATTRIBUTE, Kind.HELD) and value is type:
                    substitutes.kept_in.add(visit.path.partition("[")[0])
        return substitutes

    @cached_property
    def exposed_names(self) -> frozenset[str] | None:
        """The names of the variables whose proxy might give a wrong result without an error; None for all."""
        has_library = any(map(self._uses_library, self._functions))
        exposing = {
            function
            for function in self._functions
            if may_inspect_proxy(function.__code__)
            or (has_library and may_catch_rejection(function.__code__))
            or id(function) in self._code.references.gaps
        }
        return self._find_given_names(exposing)

    @cached_property
    def escaping_names(self) -> frozenset[str] | None:
        """The variables that may reach code which is not known to accept proxies; None for all."""
        if self._code.gaps or any(self._is_unknown(binding.value) for binding in self._named.used):
            return None
        return self._find_given_names(set(filter(self._may_call_unknown, self._functions)))

    def _uses_library(self, function: FunctionType) -> bool:
        """Return whether a function may call code that accepts only built-in containers."""
        modules = (
            find_module(value)
            for value in self._code.list_named(function)
            if type(value) in (ModuleType, FunctionType, BuiltinFunctionType)
        )
        is_named = any(self._code.is_library(name) and find_package(name) != "dscheck" for name in modules)
        return is_named or may_need_builtin_classes(function.__code__)

    def _may_call_unknown(self, function: FunctionType) -> bool:
        if function.__code__.co_filename == "<string>" and function.__name__.startswith("__"):
            return False  # a generated method of a dataclass
        names = used_names(function.__code__)
        special = {name for name in names if name.startswith("__") or name in ("asdict", "astuple")}
        imports = self._code.references.imported.get(function, set())
        if special - _HARMLESS_SPECIAL or imports - _ACCEPT_PROXIES:
            return True
        return any(map(self._is_unknown, self._code.list_named(function)))

    def _is_unknown(self, value: Any) -> bool:
        module = find_module(value)
        return self._code.is_library(module) and find_package(module).lstrip("_") not in _ACCEPT_PROXIES

    def _find_given_names(self, exposing: set[FunctionType]) -> frozenset[str] | None:
        """A function gets a variable from its callers, or from what it or they call."""
        if not exposing:
            return frozenset()
        graph, unnamed = self._code.calls, self._code.unnamed
        names = {function: used_names(function.__code__) for function in self._functions}
        sought = {function.__name__ for function in exposing}
        if not all(map(mark_of, exposing)):  # `getattr` may give any helper
            sought |= LOOKUPS
        callers = graph.reach_backwards(sought)
        exposing |= {function for function, used in names.items() if not callers.isdisjoint(used)}
        called = {"setup"}.union(*names.values())
        for function in exposing:  # a library may call a method that the model's code never names
            if function in unnamed or not (function.__name__ in called or mark_of(function)):
                return None
        reached = graph.reach({name for function in exposing | unnamed for name in names[function]})
        return frozenset(reached) if LOOKUPS.isdisjoint(reached) else None
