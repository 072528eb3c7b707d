"""The classes, scopes and names in a model's files, for code that examines a model without running it."""

import ast
import linecache
import sys
from collections import Counter
from collections.abc import Iterator
from functools import cached_property, lru_cache
from inspect import isfunction, unwrap
from pathlib import Path
from types import CodeType, FunctionType

from dscheck.common.annotations import list_attributes
from dscheck.common.syntax import NamedFunction, Source, read_source

Scope = ast.Module | ast.ClassDef | NamedFunction


class SourceFile:
    """A parsed file, or cell of a notebook."""

    def __init__(self, name: str, source: Source) -> None:
        self.name, self.tree, self._source = name, source.tree, source
        self.definitions = dict(_iter_definitions(source.tree, source.tree))
        """Each class and function, with the scope that it is defined in."""
        self._names: dict[Scope, frozenset[str]] = {}

    def find_function(self, code: CodeType) -> NamedFunction | None:
        """Return the definition of a function of this file; None for a lambda, or if it has moved."""
        function = self._source.find_function(code)
        return None if isinstance(function, ast.Lambda) else function

    def find_class(self, cls: type) -> ast.ClassDef | None:
        """Return the definition of a class, by a method of its body or else by its qualified name.

        A file may define several classes with one name, so a method is tried first: its line number
        identifies the definition. The method must have been written in this class, and not assigned from
        elsewhere.
        """
        prefix = f"{cls.__qualname__}."
        for function in list_functions(cls):
            if function.__qualname__.startswith(prefix) and function.__code__.co_filename == self.name:
                node = self.find_function(function.__code__)
                scope = node and self.definitions[node]
                return scope if isinstance(scope, ast.ClassDef) else None
        classes = (node for node in self.definitions if isinstance(node, ast.ClassDef))
        return next((node for node in classes if self._qualify(node) == cls.__qualname__), None)

    def _qualify(self, node: ast.ClassDef | NamedFunction) -> str:
        scope = self.definitions[node]
        if isinstance(scope, ast.Module):
            return node.name
        separator = "." if isinstance(scope, ast.ClassDef) else ".<locals>."
        return self._qualify(scope) + separator + node.name

    @cached_property
    def decorated_functions(self) -> list[tuple[NamedFunction, ast.Module | NamedFunction]]:
        """The functions that have a decorator and are no methods, each with its scope."""
        return [
            (node, scope)
            for node, scope in self.definitions.items()
            if isinstance(node, NamedFunction) and node.decorator_list and not isinstance(scope, ast.ClassDef)
        ]

    def find_names_in(self, scope: Scope) -> frozenset[str]:
        """Return the names that a scope refers to, and its strings, but no attributes."""
        if scope not in self._names:
            self._names[scope] = frozenset(iter_used_names(scope, attributes=False))
        return self._names[scope]

    @cached_property
    def used_names(self) -> frozenset[str]:
        """The names and attributes that the file refers to, and its strings, as in `getattr(s, "term")`.

        `super().name` in the method `name` does not count, since it runs only if that method does.
        """
        counts = Counter(iter_used_names(self.tree, attributes=True))
        if "super" not in counts:
            return frozenset(counts)
        for function in (one for one in self.definitions if isinstance(one, NamedFunction)):
            for node in ast.walk(function):
                match node:
                    case ast.Attribute(value=ast.Call(func=ast.Name("super")), attr=function.name):
                        counts[function.name] -= 1
        return frozenset(+counts)


def _iter_definitions(node: ast.AST, scope: Scope) -> Iterator[tuple[ast.ClassDef | NamedFunction, Scope]]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.ClassDef | NamedFunction):
            yield child, scope
            yield from _iter_definitions(child, child)
        elif not isinstance(child, ast.expr):
            yield from _iter_definitions(child, scope)


def iter_used_names(scope: ast.AST, *, attributes: bool) -> Iterator[str]:
    for node in ast.walk(scope):
        match node:
            case ast.Name(id=name) | ast.Constant(value=str(name)):
                yield name
            case ast.Attribute(attr=name) if attributes:
                yield name


def format_line(file: str, line: int) -> str:
    return f"{Path(file).name}, line {line}"


_index_source = lru_cache(maxsize=32)(SourceFile)


def read_model_file(name: str) -> SourceFile | None:
    """Return None if its text is not available, as at a prompt."""
    linecache.checkcache(name)
    source = read_source(name)
    return None if source is None else _index_source(name, source)


def list_functions(cls: type) -> list[FunctionType]:
    """Return the undecorated functions in the namespace of a class, with those of its properties."""
    functions = []
    for _, member in list_attributes(cls):
        function = member.fget if isinstance(member, property) else member
        if isinstance(function, FunctionType | staticmethod | classmethod):
            functions.append(unwrap(function))  # type: ignore[arg-type]
    return list(filter(isfunction, functions))


def list_files(cls: type) -> list[str]:
    own = getattr(sys.modules.get(cls.__module__), "__file__", None)
    names = [own, *(function.__code__.co_filename for function in list_functions(cls))]
    return list(dict.fromkeys(filter(None, names)))
