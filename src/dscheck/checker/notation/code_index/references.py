"""What one function, class, module or object refers to.

    def send(self, retries=DEFAULTS):        DEFAULT   retries
        LOG.append(shop.wire.encode(self))   GLOBAL    LOG, shop.wire.encode
                                             MODULE    shop, shop.wire

Names are not resolved: any name in a function may be a global, or a member of any module that it names. If
code passes a module on or stores it, as in `getattr(wire, name)`, it refers to all of the module's members.
"""

import gc
import importlib
import sys
import threading
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from enum import Enum, auto
from functools import _lru_cache_wrapper, cached_property, partial
from itertools import filterfalse, islice
from types import (
    BuiltinFunctionType,
    FunctionType,
    MappingProxyType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.bytecode import list_passed_paths, may_read_global
from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.contents import LEAVES, list_code_in, walk_contents
from dscheck.checker.notation.code_index.imports import list_imports, list_requested_modules
from dscheck.checker.notation.code_index.libraries import Libraries, find_module, find_package
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.introspection import inspect_type
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.variables import Variable
from dscheck.common.annotations import list_attributes
from dscheck.common.new_builtins import FrozenDict

MAX_PARTS: Final = 20_000
"""The most items and attributes that one walk follows. Code and globals do not count."""
_MAX_CONTENTS: Final = 1_000
"""The most parts of a library's object that are searched for the user's."""
_INTERNAL: Final = frozenset(
    (
        "layout",
        "params",
        "mutants",
        "pinned",
        "caught",
        "_behaviour",
        "_model",
        "_setup_run",
        "_plain_writers",
    )
)
"""The attributes that dscheck gives to models and nodes."""
_GENERATED: Final = frozenset(("_abc_impl", "_fields", "_field_defaults", "_make", "_replace", "_asdict"))
"""The attributes that `abc` and `namedtuple` add to a class."""
_DATA_MODULES: Final = ("collections", "queue", "asyncio.locks", "asyncio.queues")
"""The standard modules whose objects are data, unlike loggers, files and threads."""
DESCRIPTORS: Final = (property, staticmethod, classmethod)
_WRAPPERS: Final = (*DESCRIPTORS, partial, MethodType, MethodWrapperType, MappingProxyType)
_SEQUENCES: Final = (list, deque, set, tuple, frozenset)


class Kind(Enum):
    GLOBAL = auto()
    """A global of a function's module, or of another one."""
    MODULE = auto()
    """A module of which a function only takes members by name. Those are references of their own."""
    CAPTURED = auto()
    DEFAULT = auto()
    MEMBER = auto()
    """Of a class."""
    ATTRIBUTE = auto()
    ITEM = auto()
    HELD = auto()
    """What an object holds in another way, such as the function in a decorator, or the key of a dict."""
    CLASS = auto()
    """The class of an object, or a base of a class."""
    STORED = auto()
    """Code in a value of the state."""


class Reference(NamedTuple):
    kind: Kind
    value: Any
    name: str = ""
    label: str = ""
    """What messages call the value, such as `wire.LOG`; empty if that depends on the path to it."""
    holder: Any = None
    """The namespace of a global, the class of a member, or the function of a default or a closure."""

    def extend(self, path: str) -> str:
        """Return the path to the value, given that to the object which refers to it."""
        if self.kind is Kind.ATTRIBUTE:
            return f"{path}.{self.name}"
        return f"{path}[...]" if self.kind is Kind.ITEM else self.label or path


def refer_to_class(cls: type) -> Reference:
    return Reference(Kind.CLASS, cls, label=cls.__name__)


class References:
    def __init__(self, libraries: Libraries) -> None:
        self._libraries = libraries
        self._known: dict[int, tuple[object, list[Reference]]] = {}
        """By the id of each object. Holding it keeps the id valid."""
        self.gaps: dict[int, str] = {}
        """By the id of an object: the code that it may refer to besides."""
        self.imported: defaultdict[FunctionType, set[str]] = defaultdict(set)
        """The modules that each function imports, whether or not they are loaded."""

    def list_from(self, value: Any) -> list[Reference]:
        if id(value) not in self._known:
            self._known[id(value)] = value, list(self._find(value))
        return self._known[id(value)][1]

    def is_users(self, value: Any) -> bool:
        return not self._libraries.is_library(find_module(value))

    def is_data(self, value: Any) -> bool:
        """Return whether the attributes of an object are followed."""
        cls = type(value)
        return cls is SimpleNamespace or self.is_users(cls) or find_module(cls) in _DATA_MODULES

    def _find(self, value: Any) -> Iterable[Reference]:
        cls = type(value)
        if cls is FunctionType:
            own = self._from_function(value) if self.is_users(value) else _from_library_function(value)
            return [*own, *_from_mark(value)]
        if issubclass(cls, type):
            return _from_class(value) if self.is_users(value) else ()
        if issubclass(cls, ModuleType):
            return _from_namespace(vars(value), f"{value.__name__}.") if self.is_users(value) else ()
        if issubclass(cls, Variable):
            return () if value.is_hidden else refer_to_stored([value.declared_as, *value.records])
        return () if value is sys.modules else self._from_object(value)

    # -- functions

    def _from_function(self, function: FunctionType) -> Iterator[Reference]:
        named = [
            found for one in _list_variables(function) for found in self._follow(one, one.name, function)
        ]
        named += self._from_imports(function)
        yield from named
        yield from self._from_computed_names(function, [reference.value for reference in named])
        if vars(function).keys() - {"_dscheck_mark", "__wrapped__"}:  # it has attributes of the user's
            yield Reference(Kind.HELD, vars(function), label=function.__qualname__)

    def _follow(self, first: Reference, local: str, function: FunctionType) -> Iterator[Reference]:
        """Yield a reference and, if it is to a module, those to the members that the function may take."""
        pending, seen = deque([(local, first)]), set()
        while pending:
            path, reference = pending.popleft()
            if not issubclass(type(module := reference.value), ModuleType):
                yield reference
                continue
            names = used_names(function.__code__)
            passed: set[str] | None = set()
            if self.is_users(module):
                names, passed = names | {"__getattr__"}, list_passed_paths(function.__code__)
            yield reference if passed is None or path in passed else reference._replace(kind=Kind.MODULE)
            # Modules may import each other, so a second path is followed only if the code really has it.
            if module not in seen or any(one.startswith(f"{path}.") for one in passed or ()):
                seen.add(module)
                prefix = reference.label if reference.kind is Kind.GLOBAL else path
                pending += [
                    (f"{path}.{member}", _refer_to_global(vars(module), member, f"{prefix}."))
                    for member in sorted(names & vars(module).keys())
                ]

    def _from_imports(self, function: FunctionType) -> Iterator[Reference]:
        for name, local, member in list_imports(function):
            self.imported[function].add(name)
            if (module := sys.modules.get(name)) is None:
                continue
            if local is None:
                yield Reference(Kind.HELD, module, label=name)
            elif member is None:
                yield from self._follow(Reference(Kind.HELD, module, label=name), local, function)
            else:
                for taken in sorted({member, "__getattr__"} & vars(module).keys()):
                    reference = _refer_to_global(vars(module), taken, f"{name}.")
                    yield from self._follow(reference, local, function)
                    if local != taken and type(reference.value) is FunctionType:  # so it is unnamed
                        yield Reference(Kind.HELD, reference.value, local)

    def _from_computed_names(self, function: FunctionType, named: list[Any]) -> Iterator[Reference]:
        code, namespace = function.__code__, function.__globals__
        used = [
            name
            for name in ("globals", "eval", "exec", "__import__")
            if name in used_names(code) and name not in namespace and may_read_global(code, name)
        ]
        if evaluators := [name for name in used if name in ("eval", "exec")]:
            self.gaps[id(function)] = f"the code that {function.__qualname__} passes to {evaluators[0]}"
            if self._libraries.is_third_party(find_module(function)):  # its globals lead to the whole package
                return
        if evaluators or "globals" in used:
            yield Reference(Kind.HELD, sys.modules.get(find_module(function)))
            # The namespace need not be that of a loaded module.
            yield from (one._replace(kind=Kind.HELD, name="") for one in _from_namespace(namespace, ""))
        if "__import__" in used or any(one is importlib.import_module or one is sys.modules for one in named):
            if (requested := list_requested_modules(function)) is None:
                self.gaps[id(function)] = (
                    f"the modules that {function.__qualname__} imports by computed names"
                )
                requested = _guess_modules(function, named)
            self.imported[function].update(requested)
            yield from (Reference(Kind.HELD, sys.modules.get(name), label=name) for name in requested)

    # -- other objects

    def _from_object(self, value: Any) -> Iterator[Reference]:
        cls = type(value)
        is_data = self.is_data(value)
        if (parts := _from_standard_object(value)) is not None:
            yield from parts
        elif not is_data:
            yield from self._from_library_object(value)
        if is_data and not issubclass(cls, Enum):
            yield from refer_to_attributes(value)
        if is_data and self.is_users(cls):
            yield refer_to_class(cls)

    def _from_library_object(self, value: Any) -> Iterator[Reference]:
        """Yield the user's functions and objects in it, such as the callbacks in a registry."""
        parts = list(islice(walk_contents([value], lambda part: not self.is_users(part)), _MAX_CONTENTS))
        # An installed package is an assumption anyway.
        if len(parts) == _MAX_CONTENTS and find_package(find_module(value)) in sys.stdlib_module_names:
            self.gaps[id(value)] = f"the code in a large {type(value).__name__}"
        yield from _hold(part for part in parts if part is type or self.is_users(part))


def _list_variables(function: FunctionType) -> Iterator[Reference]:
    code, namespace = function.__code__, function.__globals__
    for name in sorted(used_names(code) & namespace.keys()):
        if name.isidentifier():  # pytest adds others when it rewrites an assertion
            yield _refer_to_global(namespace, name, "")
    positional = reversed(code.co_varnames[: code.co_argcount])
    defaults = dict(zip(positional, reversed(function.__defaults__ or ()), strict=False))
    for name, value in (defaults | (function.__kwdefaults__ or {})).items():
        yield Reference(Kind.DEFAULT, value, name, f"a default argument of {function.__qualname__}", function)
    for name, value in list_captured(function).items():
        yield Reference(Kind.CAPTURED, value, name, name, function)


def _from_library_function(function: FunctionType) -> Iterator[Reference]:
    """A decorator keeps the user's function in its closure, and perhaps a cache."""
    for name, value in list_captured(function).items():
        yield Reference(Kind.HELD, value, label=name)
    yield from _hold([vars(function).get("__wrapped__")])


def _from_mark(function: FunctionType) -> list[Reference]:
    """Return the code in the arguments of its decorator, such as the premise of a @leads_to."""
    mark = mark_of(function)
    return refer_to_stored(mark.options.values()) if mark else []


def _guess_modules(function: FunctionType, named: list[Any]) -> list[str]:
    """Return the loaded modules of the packages that a function's strings begin with, as in f"shop.{x}"."""
    strings = [one for one in (*function.__code__.co_consts, *named) if type(one) is str]
    packages = set(map(find_package, strings))
    return sorted(name for name in list(sys.modules) if find_package(name) in packages)


def _refer_to_global(namespace: dict[str, Any], name: str, prefix: str) -> Reference:
    return Reference(Kind.GLOBAL, namespace.get(name), name, prefix + name, namespace)


def _from_namespace(namespace: dict[str, Any], prefix: str) -> Iterator[Reference]:
    for name in sorted(namespace):
        if name == "__getattr__" or (name.isidentifier() and not name.startswith("__")):
            yield _refer_to_global(namespace, name, prefix)


def _from_class(cls: type) -> Iterator[Reference]:
    yield from map(refer_to_class, cls.__bases__)
    if type(cls) is not type:
        yield refer_to_class(type(cls))
    is_enum, is_owner = issubclass(cls, Enum), issubclass(cls, VariableOwner)
    for name, member in list_attributes(cls):
        if name in _GENERATED or (is_owner and name in _INTERNAL):
            continue
        # Python keeps its own data under names such as `__doc__` and `_member_map_`.
        is_special = name.startswith("__") or (is_enum and name.endswith("_"))
        if not is_special or issubclass(type(member), (FunctionType, _lru_cache_wrapper, *DESCRIPTORS)):
            yield Reference(Kind.MEMBER, member, name, f"{cls.__name__}.{name}", cls)
    if issubclass(cls, Enum):
        yield from _hold(cls.__members__.values())


def _from_standard_object(value: Any) -> Iterable[Reference] | None:
    """Return the parts of a container, or of a wrapper of functions; None for any other object."""
    cls = type(value)
    if issubclass(cls, dict | FrozenDict):
        base: Any = dict if issubclass(cls, dict) else FrozenDict
        factories = [value.default_factory] if issubclass(cls, defaultdict) else []
        return [*_refer_to_parts(Kind.ITEM, base.values(value)), *_hold([*base.keys(value), *factories])]
    if issubclass(cls, _SEQUENCES):
        base = next(base for base in _SEQUENCES if issubclass(cls, base))
        return _refer_to_parts(Kind.ITEM, base.__iter__(value))
    if issubclass(cls, _WRAPPERS):
        return _hold(gc.get_referents(value))
    if issubclass(cls, cached_property):
        return _hold([value.func])
    if cls is _lru_cache_wrapper:
        return _hold([value.__wrapped__])
    if cls is BuiltinFunctionType:
        return [] if isinstance(value.__self__, ModuleType) else _hold([value.__self__])
    if cls is threading.local:
        return _hold([vars(value)])
    if issubclass(cls, Enum):
        return _hold(vars(value).values())
    if find_module(cls) in ("builtins", "itertools") and cls.__name__ not in ("generator", "frame"):
        # An iterator or a view may be over a mutable container, or call a function.
        return _refer_to_parts(Kind.ITEM, gc.get_referents(value)) if hasattr(cls, "__iter__") else None
    return None


def refer_to_attributes(value: Any) -> list[Reference]:
    """Return a reference to each attribute, without calling `__getattr__`: `value` may be a lazy proxy."""
    cls: Any = type(value)
    attributes: dict[str, Any] = {}
    with suppress(Exception):  # it has no `__dict__`, or a property of that name
        attributes.update(object.__getattribute__(value, "__dict__"))
    for slot, _ in inspect_type(cls).slots:
        with suppress(AttributeError):
            attributes[slot] = object.__getattribute__(value, slot)
    skipped = _INTERNAL if issubclass(cls, VariableOwner) else ()
    return [
        Reference(Kind.ATTRIBUTE, part, str(name))
        for name, part in attributes.items()
        if name not in skipped and type(part) not in LEAVES
    ]


def refer_to_stored(values: Iterable[Any]) -> list[Reference]:
    return [Reference(Kind.STORED, code, label=code.__name__) for code in list_code_in(values)]


def _hold(parts: Iterable[Any]) -> list[Reference]:
    return _refer_to_parts(Kind.HELD, parts)


def _refer_to_parts(kind: Kind, parts: Iterable[Any]) -> list[Reference]:
    # The tuple is made in one step, so no other thread can change a container during the iteration.
    distinct: dict[int, Reference] = {}
    for part in filterfalse(_is_flat, tuple(parts)):
        distinct[id(part)] = Reference(kind, part)
        if len(distinct) > MAX_PARTS:
            break
    return list(distinct.values())


def _is_flat(value: Any) -> bool:
    return type(value) in LEAVES or (type(value) is tuple and LEAVES.issuperset(map(type, value)))
