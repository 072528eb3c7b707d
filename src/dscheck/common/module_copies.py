"""Whether two modules that were made from one file are interchangeable.

A program may import `shop.model`, and then pass the file's path to dscheck. Two copies of its classes make
`is` and `isinstance` fail in silence, so dscheck prefers the program's module. But that module is out of date
if the file was edited, if an attribute was patched, or if the file reads a setting that has changed. All of
these show as a difference from a fresh copy. What cannot be compared counts as different.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from types import CellType, CodeType, FunctionType, MappingProxyType, ModuleType
from typing import Any, Final

_IGNORED: Final = frozenset(
    {
        *("__name__", "__package__", "__spec__", "__loader__", "__file__", "__cached__", "__builtins__"),
        *(
            "__module__",
            "__dict__",
            "__weakref__",
            "__slotnames__",
        ),
        *("_abc_impl", "__annotations_cache__", "__warningregistry__"),
    }
)
"""The attributes of modules and classes that depend on how they were imported, or that are caches."""
_ANNOTATIONS: Final = ("__annotations__", "__annotate__", "__annotate_func__")
_ATOMS: Final = (int, float, complex, str, bytes, CodeType)


def are_interchangeable(first: ModuleType, second: ModuleType) -> bool:
    comparison = _Comparison({first.__name__, second.__name__})
    try:
        return comparison.is_same(_list_attributes(vars(first)), _list_attributes(vars(second)))
    except Exception:  # an object that cannot be taken apart, such as a lock
        return False


class _Comparison:
    def __init__(self, module_names: set[str]) -> None:
        self._module_names = module_names
        self._visited: dict[tuple[int, int], object] = {}
        """The pairs that are equal, or being compared. Holding them keeps their ids valid."""

    def is_same(self, first: Any, second: Any) -> bool:
        if first is second or (id(first), id(second)) in self._visited:
            return True
        self._visited[id(first), id(second)] = first, second
        if not self.is_same(type(first), type(second)):
            return False
        if type(first) in _ATOMS:
            return bool(first == second)
        if type(first) in (list, tuple):
            return len(first) == len(second) and all(map(self.is_same, first, second))
        if isinstance(first, type) and not {first.__module__, second.__module__} <= self._module_names:
            return False
        if isinstance(first, FunctionType) and first.__globals__ is not second.__globals__:
            homes = {function.__globals__.get("__name__") for function in (first, second)}
            if not homes <= self._module_names:
                return False
        return self.is_same(_list_parts(first), _list_parts(second))


def _list_parts(value: Any) -> list[Any]:
    match value:
        case type():
            return [value.__qualname__, value.__bases__, _list_attributes(vars(value))]
        case FunctionType():
            annotations = getattr(value, "__annotate__", None) or value.__annotations__
            defaults = value.__defaults__, value.__kwdefaults__
            return [value.__code__, annotations, defaults, value.__closure__, vars(value)]
        case CellType():
            return [value.cell_contents]
        case property():
            return [value.fget, value.fset, value.fdel]
        case cached_property():
            return [value.func]
        case staticmethod() | classmethod():
            return [value.__func__]
    if type(value) in (dict, MappingProxyType):
        is_namespace = "__module__" in value  # since Python 3.14, annotations refer to that of their class
        return _list_attributes(value) if is_namespace else list(value.items())
    # This is how `copy` takes an object apart. The last two parts, if any, are iterators over its items.
    parts = value.__reduce_ex__(4)
    if isinstance(parts, str):
        raise TypeError("the object is copied by its name, which says nothing of its content")
    return [*parts[:3], *(list(items or ()) for items in parts[3:5]), getattr(value, "__dict__", None)]


def _list_attributes(namespace: Mapping[str, Any]) -> list[tuple[str, Any]]:
    # Python adds empty annotations to a class or module when they are first read.
    empty = {name for name in _ANNOTATIONS if not namespace.get(name)}
    return [(name, value) for name, value in namespace.items() if name not in _IGNORED and name not in empty]
