"""Discovery of the user's functions that the actions and handlers of a model may call.

These are the functions to mutate. If an action calls `s.become_leader()`, every method of that name in the
model's classes is included, and in turn whatever those mention. Calls are resolved by name, without running
anything, so the result does not depend on the model's size. It may include too much; a mutant in code that
never runs is reported as unchanged.
"""

from functools import _lru_cache_wrapper, cached_property
from inspect import unwrap
from types import FunctionType
from typing import Any, Final

from dscheck.checker.notation.code_index.libraries import find_module
from dscheck.checker.notation.code_index.references import Kind
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.member_code import iter_names
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.common.user_frames import SERVICES
from dscheck.specifications.specification import Specification

_STEPS: Final = ("action", "receive")
_OPERATORS: Final = tuple(
    f"__{name}__"
    for name in ("lt", "le", "gt", "ge", "add", "sub", "or", "and", "contains", "getitem", "call", "bool")
)
"""Special methods that code calls without naming them."""


class StepCode:
    """The functions that steps may call, without properties, `setup`, libraries and dscheck's services.

    The search keeps a set of names, and visits each member of the user's classes that has one of them. For
    an action `timeout` that calls `s.become_leader()`, which uses `Log(...).last()`:

        visited                 adds the names
        (at the start)          timeout
        timeout                 become_leader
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
        self._code = code = model.layout.code
        # A `Specification` belongs to a property, which is not mutated.
        others = code.list_classes(code.with_classes)
        classes = [
            *self._owners,
            *(one for one in others if not issubclass(one, Model | Node | Specification)),
        ]
        self._names: dict[str, None] = dict.fromkeys(_OPERATORS)
        self._seen: dict[int, object] = {}
        """The visited objects by id. Keeping them alive prevents the reuse of an id."""
        steps = [method for method in model.layout.declared if method.kind in _STEPS]
        self._excluded = {"setup", *(method.name for method in declared_in(cls) if method.kind not in _STEPS)}
        """The model's methods that are skipped even if a step mentions their name."""
        self._names.update(dict.fromkeys(method.attribute for method in steps))
        size = -1
        while size < len(self._seen):  # a new function brings new names, so repeat up to a fixed point
            size = len(self._seen)
            for owner in classes:
                self._visit_members(owner)

    def _is_own(self, module: str) -> bool:
        return not (self._code.is_library(module) or self._code.libraries.is_third_party(module))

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

    def _visit(self, start: object) -> None:
        """Add the functions that an object leads to. The members of a class are visited by their names."""
        pending = [start]
        while pending:
            if id(value := pending.pop()) in self._seen or issubclass(type(value), type | Model | Node):
                continue
            self._seen[id(value)] = value
            if isinstance(value, cached_property | _lru_cache_wrapper):
                function = value.func if isinstance(value, cached_property) else value.__wrapped__
                if self._is_own(function.__module__):
                    self.cached.append(value)
                continue
            if type(value) is FunctionType and self._is_own(find_module(value)):
                self._add_function(value)
            references = self._code.references.list_from(value)
            pending += [one.value for one in references if one.kind not in (Kind.MODULE, Kind.STORED)]

    def _add_function(self, function: FunctionType) -> None:
        is_generated = function.__name__.startswith("__") and function.__code__.co_filename.startswith("<")
        # A method that `dataclass` generates has no source file to mutate. The code of a service still
        # contributes its names, since it may call methods that the user has overridden.
        if not (is_generated or find_module(function).startswith(SERVICES)):
            self.functions.append(function)
        self._names.update(dict.fromkeys(iter_names(function)))
