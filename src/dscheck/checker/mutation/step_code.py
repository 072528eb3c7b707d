"""Discovery of the user's functions that the actions and handlers of a model may call.

These are the functions to mutate. If an action calls `s.become_leader()`, every method of that name in the
model's classes is included, and in turn whatever those mention. Calls are resolved by name, without running
anything, so the result does not depend on the model's size. It may include too much; a mutant in code that
never runs is reported as unchanged.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from functools import _lru_cache_wrapper, cached_property, partial
from inspect import unwrap
from types import FunctionType, ModuleType
from typing import Any, Final

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.member_code import iter_names
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.common.new_builtins import FrozenDict
from dscheck.common.user_frames import is_dscheck, is_user_code
from dscheck.specifications.specification import Specification

_OPERATORS: Final = tuple(
    f"__{name}__"
    for name in ("lt", "le", "gt", "ge", "add", "sub", "or", "and", "contains", "getitem", "call", "bool")
)
"""Special methods that code calls without naming them."""


def _file_of(module: object) -> str:
    return getattr(sys.modules.get(str(module)), "__file__", None) or ""


class StepCode:
    """The functions that steps may call, without properties, `setup` and libraries.

    The search keeps a set of names and a list of classes, and visits each member of those classes that has
    one of the names. For an action `timeout` that calls `s.become_leader()`, which uses `Log(...).last()`:

        visited                 adds the names    adds the classes
        (at the start)          timeout           the model, Server
        timeout                 become_leader     Log, which is a global of its module
        Server.become_leader    Log, last
        Log.last
    """

    def __init__(self, model: Model) -> None:
        self.functions: list[FunctionType] = []
        self.cached: list[Any] = []
        """The helpers with `@cache` or `@cached_property`, which are not mutated.

        A property that calls such a helper would get the mutated results from the shared cache.
        """
        cls = type(model)
        self._owners = list(dict.fromkeys([cls, *map(type, model.layout.nodes)]))
        self._modules = {
            base.__module__
            for owner in self._owners
            for base in owner.__mro__[:-1]
            if not ((file := _file_of(base.__module__)) and is_dscheck(file))
        }
        """The modules that define these classes and their bases, apart from dscheck's own modules."""
        self._classes = list(self._owners)
        """The owners, and the user's other classes that the functions found so far can see."""
        self._names: dict[str, None] = dict.fromkeys(_OPERATORS)
        self._seen: dict[int, object] = {}
        """The visited objects by id. Keeping them alive prevents the reuse of an id."""
        declared = declared_in(cls)
        steps = [method for method in declared if method.kind in ("action", "receive")]
        self._excluded = {"setup", *(method.name for method in declared if method not in steps)}
        """The model's methods that are skipped even if a step mentions their name."""
        self._names.update(dict.fromkeys(method.name for method in steps))
        size = -1
        while size < len(self._seen):  # a new function brings new names, so repeat up to a fixed point
            size = len(self._seen)
            for owner in list(self._classes):
                self._visit_members(owner)

    def _is_own(self, module: object) -> bool:
        return module in self._modules or (bool(file := _file_of(module)) and is_user_code(file))

    def _visit_members(self, owner: type) -> None:
        """Visit the members of a class whose names are mentioned; all of them if the code uses `getattr`."""
        bases = [base for base in owner.__mro__ if self._is_own(base.__module__)]
        names = dict.fromkeys(name for base in bases for name in vars(base))
        for name in names:
            is_named = name in self._names or ("getattr" in self._names and not name.startswith("__"))
            if not is_named or (owner is self._owners[0] and name in self._excluded):
                continue
            # Visit the definitions from the most derived one on. An overridden one is reached through
            # a call such as `super().timeout()`, in which the override mentions its own name.
            for base in (base for base in bases if name in vars(base)):
                member = vars(base)[name]
                self._visit(member)
                function = getattr(member, "fget", None) or getattr(member, "__func__", member)
                function = unwrap(function) if isinstance(function, FunctionType) else None
                if not (isinstance(function, FunctionType) and name in iter_names(function)):
                    break  # it does not call the method that it overrides

    def _visit(self, value: object) -> None:
        if id(value) in self._seen:
            return
        self._seen[id(value)] = value
        parts: list[Any] = []
        match value:
            case FunctionType():
                parts = list(self._visit_function(value))
            case property():
                parts = [value.fget, value.fset]
            case staticmethod() | classmethod():
                parts = [value.__func__]
            case partial():
                parts = [value.func, *value.args]
            case cached_property() | _lru_cache_wrapper():
                function = value.func if isinstance(value, cached_property) else value.__wrapped__
                if self._is_own(function.__module__):
                    self.cached.append(value)
            case type():
                self._add_class(value)
            case dict() | FrozenDict():
                parts = list(value.values())
            case tuple() | list():
                parts = list(value)
        for part in parts:
            self._visit(part)

    def _add_class(self, cls: type) -> None:
        """Add a helper class of the user, such as that of a message or a log entry.

        The classes of the model and of the nodes that it uses are listed from the start. A `Specification`
        belongs to a property, which is not mutated.
        """
        is_value_class = not issubclass(cls, Model | Node | Specification)
        if is_value_class and cls not in self._classes and self._is_own(cls.__module__):
            self._classes.append(cls)

    def _visit_function(self, function: FunctionType) -> Iterator[object]:
        # The closure is followed even in a library's function: a decorator keeps the user's function there.
        yield from list_captured(function).values()
        namespace = function.__globals__
        if not self._is_own(namespace.get("__name__")):
            return
        is_generated = function.__name__.startswith("__") and function.__code__.co_filename.startswith("<")
        if not is_generated:  # a method that `dataclass` generates has no source file to mutate
            self.functions.append(function)
        names = list(iter_names(function))
        self._names.update(dict.fromkeys(names))
        # A function can call a method of an object without naming its class, so all global classes count.
        yield from (value for value in namespace.values() if isinstance(value, type))
        for value in (namespace[name] for name in names if name in namespace):
            if isinstance(value, ModuleType) and self._is_own(value.__name__):
                # as in `helpers.majority(...)`, which mentions both names
                yield from (vars(value)[name] for name in names if name in vars(value))
            yield value
