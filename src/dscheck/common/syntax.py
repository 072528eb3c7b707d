"""The syntax of running code, from a file whose text compiles to that very code.

A file may have been edited since it was imported. Its functions then have no source here.
"""

from __future__ import annotations
import __future__

import ast
import inspect
import linecache
import warnings
from collections.abc import Iterable, Iterator
from functools import cached_property, lru_cache
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple

from dscheck.common.user_frames import nested_codes

Function = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda


class Source:
    def __init__(self, tree: ast.AST, code: CodeType) -> None:
        self.codes = set(nested_codes(code))
        self.parents = {child: node for node in ast.walk(tree) for child in ast.iter_child_nodes(node)}
        """The parent of each node, breadth first."""

    @cached_property
    def functions(self) -> dict[tuple[str, int], list[Function]]:
        """The functions, by the name and first line of their code. Several lambdas may share these."""
        functions: dict[tuple[str, int], list[Function]] = {}
        for node in self.parents:
            if isinstance(node, Function):
                functions.setdefault(_locate_function(node), []).append(node)
        return functions

    def ancestors(self, node: ast.AST) -> Iterator[ast.AST]:
        while node in self.parents:
            node = self.parents[node]
            yield node


@lru_cache(maxsize=32)
def parse_text(text: str | bytes) -> ast.Module | None:
    """Return the syntax tree of a loaded file's text, which must not be changed; None if it is invalid."""
    try:
        with warnings.catch_warnings(action="ignore"):  # they were shown when the file was loaded
            return ast.parse(text)
    except (SyntaxError, ValueError, RecursionError):
        return None


@lru_cache(maxsize=32)
def _parse(text: str, flags: int) -> Source | None:
    if (tree := parse_text(text)) is None:
        return None
    try:
        with warnings.catch_warnings(action="ignore"):  # they were shown when the file was loaded
            return Source(tree, compile(tree, "", "exec", flags, dont_inherit=True))
    except (SyntaxError, ValueError, RecursionError):
        return None


class _Generated(NamedTuple):
    source: Source
    """It also keeps the id of the code valid."""
    original: CodeType | None


_generated: Final[dict[int, _Generated]] = {}
"""By the id of each code that dscheck has compiled from a tree of its own."""


def register_definition(
    code: CodeType, function: Function, class_name: str, original: CodeType | None
) -> None:
    """Let `find_definition` find generated code. Give `original` if its statements are those of that code."""
    holder: Any = ast.parse(f"class {class_name}: pass").body[0] if class_name else ast.Module([], [])
    holder.body = [function]
    entry = _Generated(Source(holder, code), original)
    _generated.update(dict.fromkeys(map(id, nested_codes(code)), entry))


def is_generated(code: CodeType) -> bool:
    return id(code) in _generated


def find_source(code: CodeType, namespace: dict[str, Any] | None = None) -> Source | None:
    """Return the parsed file of some code. The module's globals, `namespace`, can locate a zipped file."""
    if (generated := _generated.get(id(code))) is not None:
        return generated.original and find_source(generated.original, namespace)
    flags = code.co_flags & __future__.annotations.compiler_flag
    for is_stale in (False, True):  # if the cached text does not match, read the file again
        if is_stale:
            linecache.checkcache(code.co_filename)
        source = _parse("".join(linecache.getlines(code.co_filename, namespace)), flags)
        if source is not None and code in source.codes:
            return source
    return None


def has_rewritten_assertions(code: CodeType) -> bool:
    """Return whether pytest has changed a function on import, so that it cannot be compared with its file."""
    return any("@pytest_ar" in nested.co_names for nested in nested_codes(code))


def _find_original(code: CodeType, namespace: dict[str, Any] | None = None) -> Source | None:
    if has_rewritten_assertions(code):  # its other statements keep their positions
        return _parse("".join(linecache.getlines(code.co_filename, namespace)), 0)
    return find_source(code, namespace)


def list_syntax(code: CodeType) -> list[ast.AST] | None:
    """Return all nodes of a function; None without source. Lambdas that begin on one line count as one."""
    if (source := _find_original(code)) is None:
        return None
    definitions = source.functions.get((code.co_name, code.co_firstlineno), [])
    return [node for definition in definitions for node in ast.walk(definition)] or None


def find_definition(code: CodeType) -> tuple[Function, str] | None:
    """Return a function's definition, and the name of the class around it or an empty one.

    Return None without source, or for lambdas that share a line if Python keeps no columns.
    """
    if (source := _generated[id(code)].source if is_generated(code) else _find_original(code)) is None:
        return None
    definitions = source.functions.get((code.co_name, code.co_firstlineno), [])
    if len(definitions) > 1:
        definitions = [node for node in definitions if isinstance(node, ast.Lambda) and _has_body(node, code)]
    if not definitions:
        return None
    classes = (node.name for node in source.ancestors(definitions[0]) if isinstance(node, ast.ClassDef))
    return definitions[0], next(classes, "")


def _has_body(function: ast.Lambda, code: CodeType) -> bool:
    """Return whether an instruction of the code stands for this whole body, as the one for its value does."""
    body = function.body
    return (body.lineno, body.end_lineno, body.col_offset, body.end_col_offset) in code.co_positions()


def is_definition_of(code: CodeType, node: ast.AST) -> bool:
    """Return whether a node is a function with the name and the first line of some code."""
    return isinstance(node, Function) and _locate_function(node) == (code.co_name, code.co_firstlineno)


def _locate_function(node: Function) -> tuple[str, int]:
    if isinstance(node, ast.Lambda):
        return "<lambda>", node.lineno
    return node.name, min(part.lineno for part in (node, *node.decorator_list))


def find_running_syntax(frame: FrameType) -> list[ast.AST] | None:
    """Return the expression or statement that a frame is executing, and then its ancestors.

    Return None without source, or if Python keeps no columns, as with `-X no_debug_ranges`.
    """
    source = _find_original(frame.f_code, frame.f_globals)
    span = inspect.getframeinfo(frame, context=0).positions
    if source is None or span is None or None in span:
        return None
    start, end = (span.lineno, span.col_offset), (span.end_lineno, span.end_col_offset)
    enclosing = [
        node
        for node in source.parents
        if isinstance(node, ast.expr | ast.stmt)
        and (node.lineno, node.col_offset) <= start
        and end <= (node.end_lineno, node.end_col_offset)
    ]
    return [enclosing[-1], *source.ancestors(enclosing[-1])] if enclosing else None


def list_bound_names(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """Yield the names that some statements or targets bind in their own scope."""
    for node in nodes:
        match node:
            case ast.Name(id=name, ctx=ast.Store() | ast.Del()):
                yield name
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
                yield name
            case ast.alias(name=name, asname=alias):
                yield alias or name.partition(".")[0]
            case ast.Lambda():
                yield from list_bound_names([node.args])
            case ast.comprehension():
                yield from list_bound_names([node.iter, *node.ifs])
            case (
                ast.ExceptHandler(name=str(name))
                | ast.MatchAs(name=str(name))
                | ast.MatchStar(name=str(name))
            ):
                yield name
                yield from list_bound_names(ast.iter_child_nodes(node))
            case ast.MatchMapping(rest=str(name)):
                yield name
                yield from list_bound_names(ast.iter_child_nodes(node))
            case _:
                yield from list_bound_names(ast.iter_child_nodes(node))


def list_parameters(function: Function) -> list[str]:
    """Return them in the order of `co_varnames`."""
    own = function.args
    return [one.arg for one in (*own.posonlyargs, *own.args, *own.kwonlyargs, own.vararg, own.kwarg) if one]
