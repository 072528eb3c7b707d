"""Finds the code that might notice that it gets a proxy, and the variables that can reach such code."""

import ast
from collections import deque
from collections.abc import Sequence
from functools import cached_property
from types import FunctionType, MethodDescriptorType, ModuleType, WrapperDescriptorType
from typing import Any, Final

from dscheck.checker.notation.bytecode import may_catch, may_need_builtin_classes
from dscheck.checker.notation.code_index.flows import Flows
from dscheck.checker.notation.code_index.handlers import (
    are_handlers_explicit,
    get_name,
    is_inert,
    list_guarded,
    may_suppress_errors,
)
from dscheck.checker.notation.code_index.libraries import find_module, find_package, is_standard
from dscheck.checker.notation.code_index.model_code import ModelCode
from dscheck.checker.notation.code_index.references import Kind
from dscheck.checker.notation.code_names import (
    REJECTIONS,
    is_generated_method,
    may_catch_rejection,
    may_inspect_proxy,
    used_names,
)
from dscheck.checker.notation.type_calls import TypeSubstitutes
from dscheck.common.syntax import find_definition
from dscheck.common.user_frames import nested_codes

_NEVER_REJECT: Final = frozenset(
    {"dscheck", "builtins", "abc", "enum", "typing", "types", "dataclasses", "collections", "contextlib"}
    | {"itertools", "functools", "operator", "math", "numbers", "fractions", "statistics"}
    | {"asyncio", "logging"}
)
"""The packages that use an argument only through its methods, apart from `_CONVERTERS`."""
_ACCEPT_PROXIES: Final = _NEVER_REJECT | {"copy", "bisect", "heapq"}
"""The packages that treat a proxy as the real object, or else raise."""
_CONVERTERS: Final = frozenset(("asdict", "astuple"))
_FUNCTION_ATTRIBUTES: Final = frozenset(("__code__", "__closure__", "__defaults__", "__globals__"))
_CLASS_ATTRIBUTES: Final = frozenset(("__class__", "__name__", "__qualname__", "__dataclass_fields__"))
_HARMLESS_SPECIAL: Final = (
    _FUNCTION_ATTRIBUTES | _CLASS_ATTRIBUTES | {"__init__", "__post_init__", "__setattr__"}
)
_CONSTRUCTORS: Final = frozenset(("__new__", "__init__", "__post_init__"))
_EXITS: Final = frozenset(("__exit__", "__aexit__"))
_CALLED_BY_STATEMENTS: Final = _CONSTRUCTORS | _EXITS | {"__enter__", "__aenter__", "__call__", "__await__"}
"""The special methods that need a call, `await` or `with`."""


class ProxyUses:
    def __init__(self, code: ModelCode) -> None:
        self._code = code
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
        if any(map(self._evaluates_code, self._exposing)):
            return None  # the evaluated code can name any variable
        return self._flows.find_names(self._exposing) if self._exposing else frozenset()

    def find_exposure(self, name: str) -> tuple[FunctionType, Sequence[ast.AST] | None] | None:
        """Return an entry of `_exposing` because of which a variable is among the `exposed_names`."""
        for function, guarded in self._exposing.items():
            if self._evaluates_code(function) or self._can_reach(name, function, guarded):
                return function, guarded
        return None

    def find_escape(self, name: str) -> FunctionType | None:
        """Return a function because of which a variable is among the `escaping_names`."""
        functions = filter(self._may_call_unknown, self._functions)
        return next((function for function in functions if self._can_reach(name, function, None)), None)

    def _can_reach(self, name: str, function: FunctionType, statements: Sequence[ast.AST] | None) -> bool:
        names = self._flows.find_names({function: statements})
        return names is None or name in names

    def _evaluates_code(self, function: FunctionType) -> bool:
        has_gap = id(function) in self._code.references.gaps and id(function) in self._code.reached
        return has_gap and bool({"eval", "exec"} & used_names(function.__code__))

    @cached_property
    def _exposing(self) -> dict[FunctionType, Sequence[ast.AST] | None]:
        """The functions that might notice a proxy, each with the statements that might; None for all."""
        targets: dict[FunctionType, Sequence[ast.AST] | None] = {}
        for function in self._functions:
            if self._may_notice_anywhere(function):
                targets[function] = None
            elif self._may_catch_rejection(function) and self._has_rejecting_library:
                guarded = self._list_guarded_statements(function)
                if guarded != []:
                    targets[function] = guarded
            if self._uses_installed_package(function):  # it may test `type(x)`, as a serializer does
                unknown, known = self._list_unknown_nodes(function), targets.get(function, [])
                targets[function] = None if unknown is None or known is None else [*known, *unknown]
        return targets

    def _may_notice_anywhere(self, function: FunctionType) -> bool:
        if id(function) in self._code.references.gaps or may_inspect_proxy(function.__code__):
            return True
        return self._may_suppress_errors(function) and self._has_rejecting_library

    @cached_property
    def escaping_names(self) -> frozenset[str] | None:
        """The variables that may reach code which is not known to accept proxies; None for all."""
        if self._code.gaps:
            return None
        targets = {
            function: self._list_unknown_nodes(function)
            for function in self._functions
            if self._may_call_unknown(function)
        }
        return self._flows.find_names(targets) if targets else frozenset()

    @cached_property
    def _flows(self) -> Flows:
        return Flows(self._code)

    # -- handlers that may hide a rejection

    def _may_catch_rejection(self, function: FunctionType) -> bool:
        return may_catch_rejection(function.__code__) or self._catches_by_alias(function)

    def _may_suppress_errors(self, function: FunctionType) -> bool:
        if self._code.with_setup[id(function)].name not in _EXITS and function.__name__ not in _EXITS:
            return False
        found = find_definition(function.__code__)
        return found is None or may_suppress_errors(found[0])

    def _catches_by_alias(self, function: FunctionType) -> bool:
        """Return whether it may have `except ERRORS`, with a constant such as `(OSError, TypeError)`."""
        references = self._code.references.list_from(function)
        aliases = {one.name for one in references if _has_rejection(one.value)} - REJECTIONS
        return bool(aliases) and may_catch(function.__code__, frozenset(aliases))

    def _list_guarded_statements(self, function: FunctionType) -> list[ast.stmt] | None:
        """Return the statements in which the function may hide a rejection; None for all."""
        found = find_definition(function.__code__)
        if found is None or not are_handlers_explicit(found[0]) or self._catches_by_alias(function):
            return None
        shadowed = {*function.__globals__, *_list_locals(function)}
        blocks = [block for block in list_guarded(found[0]) if self._may_get_variable(block, function)]
        risky = [
            block for block in blocks if not is_inert(block, shadowed) or self._may_reject_implicitly(block)
        ]
        return [statement for block in risky for statement in block]

    def _may_get_variable(self, block: list[ast.stmt], function: FunctionType) -> bool:
        """Return False if a block names only standard modules, as in `heapq.heapify([2, 1])`."""
        own = _list_locals(function)
        for node in (node for statement in block for node in ast.walk(statement)):
            if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load):
                value = None if node.id in own else function.__globals__.get(node.id)
                if type(value) is not ModuleType or not _is_python_module(value):
                    return True
            elif isinstance(
                node, ast.Yield | ast.YieldFrom | ast.Await | ast.AugAssign | ast.Import | ast.ImportFrom
            ):
                return True
        return False

    def _may_reject_implicitly(self, block: list[ast.stmt]) -> bool:
        """Return whether a special method, or a property that the block names, may call such a library."""
        has_item = any(isinstance(node, ast.Subscript) for one in block for node in ast.walk(one))
        if has_item and any("defaultdict" in used_names(one.__code__) for one in self._functions):
            return True  # its factory may be any function
        names = {node.attr for one in block for node in ast.walk(one) if isinstance(node, ast.Attribute)}
        for function in self._functions:
            name = self._code.with_setup[id(function)].name
            if name.startswith("__") and name not in _CALLED_BY_STATEMENTS:
                names.add(name)
        reached = self._code.calls.reach(names)
        return any(self._code.with_setup[id(function)].name in reached for function in self._rejecting)

    @cached_property
    def _has_rejecting_library(self) -> bool:
        """Such code may also be in a constant, as in `partial(heapq.heappush, ...)`."""
        values = (reference.value for reference in self._code.iter_references(self._code.with_setup))
        return bool(self._rejecting) or any(
            callable(value) and self._is_from_other_package(value, _NEVER_REJECT) for value in values
        )

    @cached_property
    def _rejecting(self) -> list[FunctionType]:
        """The functions that may call code which accepts only built-in containers."""
        return [
            function
            for function in self._functions
            if self._uses_other_package(function, _NEVER_REJECT)
            or may_need_builtin_classes(function.__code__)
        ]

    # -- libraries

    def _may_call_unknown(self, function: FunctionType) -> bool:
        if is_generated_method(function):
            return False
        special = {name for name in used_names(function.__code__) if name.startswith("__")}
        return bool(special - _HARMLESS_SPECIAL) or self._uses_other_package(function, _ACCEPT_PROXIES)

    def _list_unknown_nodes(self, function: FunctionType) -> list[ast.AST] | None:
        """Return the places at which a function names such code; None if they are not known."""
        found, references = find_definition(function.__code__), self._code.references.list_from(function)
        if found is None or function in self._code.references.imported:
            return None
        names = {one.name for one in references if self._is_from_other_package(one.value, _ACCEPT_PROXIES)}
        for name in used_names(function.__code__) - _HARMLESS_SPECIAL:
            values = self._code.list_by_name(name)
            is_special = name.startswith("__") or name in _CONVERTERS
            if is_special or any(self._is_from_other_package(one, _ACCEPT_PROXIES) for one in values):
                names.add(name)
        nodes = [node for node in ast.walk(found[0]) if get_name(node) in names]
        # A name may also be private to a class, or that of a default argument that the body does not use.
        return nodes if {*map(get_name, nodes)} == names else None

    def _uses_other_package(self, function: FunctionType, packages: frozenset[str]) -> bool:
        """Return whether a function may use a library besides these, also through a constant."""
        names = used_names(function.__code__)
        imported = self._code.references.imported.get(function, set())
        if not names.isdisjoint(_CONVERTERS) or set(map(find_package, imported)) - packages:
            return True
        values = self._code.list_named(function)
        values += [value for name in names for value in self._code.list_by_name(name)]
        return any(self._is_from_other_package(value, packages) for value in values)

    def _uses_installed_package(self, function: FunctionType) -> bool:
        if not self._installed:
            return False
        modules = {*self._code.references.imported.get(function, ())}
        modules.update(map(find_module, self._code.list_named(function)))
        for name in used_names(function.__code__):
            modules.update(map(find_module, self._code.list_by_name(name)))
        return not self._installed.isdisjoint(modules)

    @cached_property
    def _installed(self) -> set[str]:
        return self._code.list_unexamined_modules()

    def _is_from_other_package(self, value: Any, packages: frozenset[str]) -> bool:
        if type(value) in (MethodDescriptorType, WrapperDescriptorType):  # such as `list.sort`
            return value.__objclass__ in (list, dict, set, deque)
        module = find_module(value)
        return self._code.is_library(module) and find_package(module).lstrip("_") not in packages


def _has_rejection(value: Any) -> bool:
    classes = value if type(value) is tuple else (value,)
    return any(type(cls) is type and cls.__name__ in REJECTIONS for cls in classes)


def _list_locals(function: FunctionType) -> set[str]:
    codes = nested_codes(function.__code__)
    return {name for code in codes for name in (*code.co_varnames, *code.co_cellvars, *code.co_freevars)}


def _is_python_module(module: ModuleType) -> bool:
    """`sys` leads to the frames, and so to all locals."""
    return is_standard(module.__name__) and find_package(module.__name__) not in ("dscheck", "sys")
