"""`ModelCode`: all that a model's class, its nodes and its initial values refer to.

The references are followed in three stages, and an object belongs to the first that reaches it:

    reached        what steps and properties can reach
    with_classes   also the classes that only set-up names, or that share a module with an object of the
                   state, since steps may get their instances from the state
    with_setup     also the rest of what `setup` reaches. That has run before the search, and may use random
                   numbers, for example.
"""

import sys
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.code_index.contents import LEAVES, is_code, list_annotated_enums
from dscheck.checker.notation.code_index.imports import ImportWatch, load_modules
from dscheck.checker.notation.code_index.libraries import Libraries, find_module, find_package, is_standard
from dscheck.checker.notation.code_index.references import (
    DESCRIPTORS,
    MAX_PARTS,
    Kind,
    Reference,
    References,
    refer_to_class,
    refer_to_stored,
)
from dscheck.checker.notation.code_names import LOOKUPS, CallGraph, find_setup_methods, used_names
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.precision import Precision
from dscheck.common.formatting import join_first

if TYPE_CHECKING:
    from logging import Logger

_PARTS: Final = (Kind.ITEM, Kind.ATTRIBUTE, Kind.HELD)
_TOO_MANY_PARTS: Final = f"the objects beyond the first {MAX_PARTS:,} that the code reaches"


class Visit(NamedTuple):
    value: Any
    path: str
    """The first by which it was reached, such as `wire.CODECS[...]`."""
    name: str
    """The last name on that path."""


Visits = dict[int, Visit]
"""By the id of each object, in breadth-first order."""


class ModelCode:
    def __init__(self, owners: Sequence[Any], values: Iterable[Any], precision: Precision) -> None:
        """`owners` are the model and its nodes. `values` are those that `setup` has given to variables."""
        load_modules(precision.imports)
        self.model_class = owners[0].__class__
        bases = dict.fromkeys(base for owner in owners for base in type(owner).__mro__)
        classes: list[Any] = [cls for cls in bases if not is_standard(cls.__module__)]
        self.model_modules = sorted({cls.__module__ for cls in classes})
        self.state_modules = [sys.modules[name] for name in sorted(precision.modules) if name in sys.modules]
        self.libraries = Libraries(self.model_modules, precision.modules)
        self.is_library = self.libraries.is_library
        self.references = References(self.libraries)
        self._setup_methods = find_setup_methods(self.model_class)
        self._has_too_many_parts = False

        self.roots = [Reference(Kind.HELD, owner, label=str(owner)) for owner in owners]
        self.roots += map(refer_to_class, classes)
        enums = (enum for cls in classes for enum in list_annotated_enums(cls, self.model_class))
        self._stored = refer_to_stored(chain(values, enums))
        self.reached = self._complete([*self.roots, *self._stored], {})
        if self.gaps:  # a step has imported these, perhaps by a computed name
            late = [Reference(Kind.HELD, sys.modules.get(name)) for name in sorted(precision.imports)]
            self.reached = self._complete(late, self.reached)

        of_setup = self._complete(self._refer_to_setup(self._setup_methods), self.reached)
        others = [visit.value for visit in of_setup.values() if issubclass(type(visit.value), type)]
        for module in self.state_modules:
            others += [
                cls for cls in list_defined_classes(vars(module)) if not issubclass(cls, VariableOwner)
            ]
        self.with_classes = self._complete(map(refer_to_class, others), self.reached)
        self.with_setup = self.with_classes | of_setup

        self.functions = self.list_functions(self.with_classes)
        """The user's functions that steps and properties may run."""
        self._names = {name for function in self.functions for name in used_names(function.__code__)}
        if self.references.imported or self.references.gaps:
            ImportWatch.install()

    # -- the walk

    def walk(
        self,
        roots: Iterable[Reference],
        follow: Callable[[Any], Iterable[Reference]],
        known: Visits | None = None,
    ) -> Visits:
        """Return the `known` visits, and those of what the roots lead to by the references from `follow`."""
        visits, parts = dict(known or {}), 0
        pending = deque((root, Visit(None, "", "")) for root in roots)
        while pending:
            reference, source = pending.popleft()
            value = reference.value
            if id(value) in visits or type(value) in LEAVES or reference.kind is Kind.MODULE:
                continue
            if reference.kind in _PARTS and not is_code(value):
                parts += 1
                if parts > MAX_PARTS:
                    self._has_too_many_parts = True
                    continue
            visit = Visit(value, reference.extend(source.path), reference.name or source.name)
            visits[id(value)] = visit
            references = list(follow(value))
            self._has_too_many_parts |= len(references) > MAX_PARTS  # the list may be cut off
            pending += [(further, visit) for further in references]
        return visits

    def list_references(self, value: Any) -> list[Reference]:
        """A method that `setup` calls belongs to the functions that name it, and not to its class."""
        references = self.references.list_from(value)
        if type(value) is FunctionType and self.references.is_users(value):
            names = used_names(value.__code__)
            if not LOOKUPS.isdisjoint(names):
                names |= self._setup_methods.keys() - {"setup"}
            return references + self._refer_to_setup(sorted(names & self._setup_methods.keys()))
        if any(value is base for base in self.model_class.__mro__):
            return [reference for reference in references if reference.name not in self._setup_methods]
        return references

    def _refer_to_setup(self, names: Iterable[str]) -> list[Reference]:
        return [
            Reference(Kind.HELD, method, name, name) for name in names for method in self._setup_methods[name]
        ]

    def _complete(self, roots: Iterable[Reference], known: Visits) -> Visits:
        visits = self.walk(roots, self.list_references, known)
        if len(visits) == len(known):
            return visits
        if any("__subclasses__" in used_names(one.__code__) for one in self.list_functions(visits)):
            bases = (cls for cls in self.list_classes(visits) if not issubclass(cls, VariableOwner))
            if new := [cls for base in bases for cls in type.__subclasses__(base) if id(cls) not in visits]:
                return self._complete(map(refer_to_class, new), visits)
        return visits

    # -- what it has found

    def list_functions(self, visits: Visits) -> list[FunctionType]:
        """Return the user's functions among some visits."""
        values = (visit.value for visit in visits.values())
        return [one for one in values if type(one) is FunctionType and self.references.is_users(one)]

    def list_classes(self, visits: Visits) -> list[type]:
        values = (visit.value for visit in visits.values())
        return [one for one in values if issubclass(type(one), type) and self.references.is_users(one)]

    def iter_references(self, visits: Visits) -> Iterator[Reference]:
        return chain.from_iterable(self.references.list_from(visit.value) for visit in visits.values())

    def list_named(self, function: FunctionType) -> list[Any]:
        """Return the globals, members of modules, enclosing variables and defaults that a function names."""
        return [one.value for one in self.references.list_from(function) if one.kind is not Kind.STORED]

    def list_by_name(self, name: str) -> list[Any]:
        """Return what `x.name` may be, for any class, module or object outside the state."""
        return self._by_name.get(name, [])

    @cached_property
    def _by_name(self) -> dict[str, list[Any]]:
        found: defaultdict[str, dict[int, Any]] = defaultdict(dict)
        for reference in self.iter_references(self.with_classes):
            is_own_global = reference.kind is Kind.GLOBAL and reference.label == reference.name
            if reference.kind in (Kind.GLOBAL, Kind.MEMBER, Kind.ATTRIBUTE) and not is_own_global:
                found[reference.name][id(reference.value)] = reference.value
        return {name: list(values.values()) for name, values in found.items()}

    def may_use(self, name: str) -> bool:
        """Return whether steps or properties may use a global or an attribute of this name."""
        return name in self._names or not LOOKUPS.isdisjoint(self._names)

    # -- calls

    @cached_property
    def calls(self) -> CallGraph:
        graph = CallGraph()
        for function in self.list_functions(self.with_setup):
            graph.add(function, self.with_setup[id(function)].name)
        return graph

    @cached_property
    def unnamed(self) -> set[FunctionType]:
        """The user's unnamed functions. `setup` may store any of its helpers, so these count too."""
        found = {id(reference.value) for reference in self._stored}
        found |= self.with_setup.keys() - self.with_classes.keys()
        found -= {id(method) for methods in self._setup_methods.values() for method in methods}
        for value, _, name in self.with_setup.values():
            for reference in self.references.list_from(value):
                if type(function := reference.value) is FunctionType:
                    used = name if type(value) in DESCRIPTORS else reference.name
                    is_passed = reference.kind in (Kind.CAPTURED, Kind.DEFAULT) or type(value) is ModuleType
                    if is_passed or used != function.__name__ or used.startswith("__"):
                        found.add(id(function))
        return {function for function in self.list_functions(self.with_setup) if id(function) in found}

    def list_called(self, *functions: FunctionType, by_lookup: bool = True) -> list[FunctionType]:
        """Return some functions, and those that they may call. `by_lookup` adds calls by `getattr`."""
        names = {name for one in (*functions, *self.unnamed) for name in used_names(one.__code__)}
        reached = self.calls.reach(names)
        may_call_any = by_lookup and not LOOKUPS.isdisjoint(reached)
        called = (
            one
            for one in self.list_functions(self.with_setup)
            if one in self.unnamed or CallGraph.is_named(one, reached) or (may_call_any and not mark_of(one))
        )
        return list(dict.fromkeys([*functions, *called]))

    # -- what it may lack

    @property
    def gaps(self) -> list[str]:
        """Describes the code that steps and properties may run, but that is not in the index."""
        gaps = {text for address, text in self.references.gaps.items() if address in self.reached}
        return sorted(gaps | {_TOO_MANY_PARTS} if self._has_too_many_parts else gaps)

    @cached_property
    def has_own_logging(self) -> bool:
        """Whether a logger may run the user's code: a handler or the like, or a replaced method."""
        if (logging := sys.modules.get("logging")) is None:
            return False
        names = {cls.__module__ for cls in self.list_classes(self.with_classes)} & sys.modules.keys()
        namespaces = [vars(sys.modules[name]) for name in names if not self.is_library(name)]
        bases = (logging.Filterer, logging.Filter, logging.Formatter)
        if any(issubclass(cls, bases) for one in namespaces for cls in list_defined_classes(one)):
            return True
        holders = (*namespaces, logging.root.manager.loggerDict)
        values = (value for one in holders for value in one.values())
        loggers = [logging.root, *(value for value in values if issubclass(type(value), logging.Logger))]
        if any(callable(value) for logger in loggers for value in vars(logger).values()):
            return True
        parts = [logging.getLogRecordFactory(), *chain.from_iterable(map(_list_logging_parts, loggers))]
        return not all(self.is_library(find_module(part)) for part in parts)

    def list_modules(self) -> set[str]:
        """Return the modules of all that steps and properties can reach, or may import."""
        references = (*self._stored, *self.iter_references(self.reached))
        imported = (self.references.imported.get(one, ()) for one in self.list_functions(self.reached))
        return {find_module(reference.value) for reference in references}.union(*imported)

    def list_unexamined_modules(self) -> set[str]:
        """Return those of them that are from installed packages, and not in the index."""
        return set(filter(self.is_library, filter(self.libraries.is_third_party, self.list_modules())))

    def list_assumptions(self) -> Iterator[str]:
        packages = sorted(set(map(find_package, self.list_unexamined_modules())))
        if unexamined := [*self.gaps, *(f"the package {name}" for name in packages)]:
            yield f"no hidden state in {join_first(unexamined)} (not examined)"


def list_defined_classes(namespace: Mapping[str, Any]) -> list[type]:
    """Return the classes that a module defines."""
    classes = (value for value in list(namespace.values()) if issubclass(type(value), type))
    return [cls for cls in classes if cls.__module__ == namespace.get("__name__")]


def _list_logging_parts(logger: Logger) -> Iterator[object]:
    """Yield the objects whose code a logger runs. Other modules than the model's may have installed them."""
    yield from (logger, *logger.filters)
    for handler in logger.handlers:
        yield from (handler, *handler.filters, handler.formatter, getattr(handler, "stream", None))
