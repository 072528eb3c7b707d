"""The globals and constants that a model's code names, for global_objects.py and singleton_watch.py.

Their labels become part of a `Precision`, which checkpoints store. So keep them, and their order.
"""

import sys
from collections.abc import Iterator, Mapping
from functools import cached_property
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.libraries import find_package
from dscheck.checker.notation.code_index.model_code import ModelCode, Visits, list_defined_classes
from dscheck.checker.notation.code_index.references import DESCRIPTORS, Kind, Reference
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.values import SCALARS
from dscheck.common.annotations import list_attributes


class Binding(NamedTuple):
    """A name for an object that is neither a function nor a class."""

    label: str
    value: Any
    name: str | None = None
    """None for a default argument, or a variable of an enclosing function."""
    cls: type | None = None
    """The class, if it is a class attribute."""


class NamedObjects:
    def __init__(self, code: ModelCode) -> None:
        self._code = code
        found = filter(None, map(self._bind, code.iter_references(code.with_classes)))
        self._all = list({(binding.label, id(binding.value)): binding for binding in found}.values())
        self.used = [one for one in self._all if one.name is None or code.may_use(one.name)]
        """The bindings that steps and properties may use."""

    def _bind(self, reference: Reference) -> Binding | None:
        kind, value, name, label, holder = reference
        cls = type(value)
        if cls in SCALARS or cls is FunctionType or cls in DESCRIPTORS or issubclass(cls, type):
            return None
        if kind in (Kind.GLOBAL, Kind.MODULE):
            return Binding(label, value, name)
        if kind is Kind.MEMBER:
            return Binding(label, value, name, holder)
        if kind in (Kind.DEFAULT, Kind.CAPTURED) and id(holder) in self._constant_objects:
            return Binding(f"{holder.__name__}({name})" if kind is Kind.DEFAULT else name, value)
        return None

    @cached_property
    def _constant_objects(self) -> Visits:
        """What exists before `setup` runs, and is no value of a variable. Other closures are not constant."""
        code = self._code

        def follow(value: Any) -> list[Reference]:
            references = () if issubclass(type(value), VariableOwner) else code.references.list_from(value)
            return [reference for reference in references if reference.kind is not Kind.STORED]

        roots = [
            one for one in code.iter_references(code.with_setup) if one.kind in (Kind.GLOBAL, Kind.MEMBER)
        ]
        return code.walk(roots, follow)

    def list_constants(self) -> Iterator[tuple[str, Any]]:
        """Yield more than `used`: also what only `setup` or a declaration may use, and closures."""
        code = self._code
        yield from ((binding.label, binding.value) for binding in self._all)
        functions = code.list_functions(code.with_setup)
        for function in functions:
            if id(function) in self._constant_objects:
                yield from list_captured(function).items()
                yield function.__qualname__, function
        names = {name for function in functions for name in used_names(function.__code__)}
        packages = (sys.modules.get(find_package(module.__name__)) for module in code.state_modules)
        modules = [*map(sys.modules.get, code.model_modules), *code.state_modules, *packages]
        namespaces = [*map(vars, filter(None, modules)), *(function.__globals__ for function in functions)]
        for namespace in {id(one): one for one in namespaces}.values():
            module = str(namespace.get("__name__"))
            if find_package(module) != "dscheck" or not code.is_library(module):
                yield from _list_globals(namespace, names)
        for reference in code.iter_references(code.with_setup):
            if reference.kind is Kind.GLOBAL:
                yield reference.label, reference.value


def _list_globals(namespace: Mapping[str, Any], names: set[str]) -> Iterator[tuple[str, Any]]:
    """Yield the globals of a module, the members of its classes, and the `names` of its modules."""
    for name, value in list(namespace.items()):
        if type(value) is ModuleType:
            yield from ((f"{name}.{used}", vars(value)[used]) for used in sorted(names & vars(value).keys()))
        elif not name.startswith("__"):
            yield name, value
    for cls in list_defined_classes(namespace):
        members = (item for item in list_attributes(cls) if not item[0].startswith("__"))
        yield from ((f"{cls.__name__}.{name}", value) for name, value in members)
