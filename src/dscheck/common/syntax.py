"""The source of running code. All that examines or recompiles a user's file finds it here.

A file may have been edited since it was imported. `read_source` gives its text regardless, which will do for
lints and explanations. `find_source` and `find_definition` give only text that compiles to that very code.
"""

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

NamedFunction = ast.FunctionDef | ast.AsyncFunctionDef
Function = NamedFunction | ast.Lambda
Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp
_SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.ClassDef)


class Source:
    """A parsed file. Those from this module's functions are shared, and must not be changed."""

    def __init__(self, tree: ast.Module) -> None:
        self.tree = tree
        self._codes: dict[int, set[CodeType]] = {}
        self._nodes: dict[Function, list[ast.AST]] = {}

    @cached_property
    def parents(self) -> dict[ast.AST, ast.AST]:
        """The parent of each node, breadth first."""
        return {child: node for node in ast.walk(self.tree) for child in ast.iter_child_nodes(node)}

    @cached_property
    def functions(self) -> dict[tuple[str, int], list[Function]]:
        """The functions, by the name and first line of their code. Several lambdas may share these."""
        functions: dict[tuple[str, int], list[Function]] = {}
        for node in self._class_names:
            functions.setdefault(_locate_function(node), []).append(node)
        return functions

    @cached_property
    def _class_names(self) -> dict[Function, str]:
        """The class around each function, breadth first. `ast.walk` would take several times as long."""
        names: dict[Function, str] = {}
        pending: list[tuple[ast.AST, str]] = [(self.tree, "")]
        for node, class_name in pending:  # it grows
            if isinstance(node, Function):
                names[node] = class_name
            inner = node.name if isinstance(node, ast.ClassDef) else class_name
            for field in node._fields:
                if isinstance(value := getattr(node, field, None), list):
                    pending += [(child, inner) for child in value if isinstance(child, ast.AST)]
                elif isinstance(value, ast.AST) and value._fields:
                    pending.append((value, inner))
        return names

    def list_nodes(self, function: Function) -> list[ast.AST]:
        if function not in self._nodes:
            self._nodes[function] = list(ast.walk(function))
        return self._nodes[function]

    def ancestors(self, node: ast.AST) -> Iterator[ast.AST]:
        while node in self.parents:
            node = self.parents[node]
            yield node

    def find_function(self, code: CodeType) -> Function | None:
        """Return None if it has moved, or for lambdas that share a line if Python keeps no columns."""
        found = self.functions.get((code.co_name, code.co_firstlineno), [])
        if len(found) > 1:
            found = [node for node in found if isinstance(node, ast.Lambda) and _has_body(node, code)]
        return found[-1] if found else None

    def find_class_name(self, function: Function) -> str:
        return self._class_names[function]

    def compiles_to(self, code: CodeType) -> bool:
        if (flags := get_future_flags(code)) not in self._codes:
            try:
                self._codes[flags] = set(compile_module(self.tree, "", flags))
            except SyntaxError, ValueError, RecursionError:
                self._codes[flags] = set()
        return code in self._codes[flags]


def get_future_flags(code: CodeType) -> int:
    return code.co_flags & __future__.annotations.compiler_flag


def compile_module(tree: ast.Module, file: str, flags: int = 0) -> list[CodeType]:
    """Return its code, and that of all definitions in it."""
    with warnings.catch_warnings(action="ignore"):  # they were shown when the file was loaded
        return list(nested_codes(compile(tree, file, "exec", flags, dont_inherit=True)))


def parse_for_editing(text: str | bytes) -> ast.Module:
    """Return a new syntax tree. Raises SyntaxError."""
    with warnings.catch_warnings(action="ignore"):
        return ast.parse(text)


@lru_cache(maxsize=32)
def parse_text(text: str | bytes) -> ast.Module | None:
    """Return the syntax tree of a loaded file's text, which must not be changed; None if it is invalid."""
    try:
        return parse_for_editing(text)
    except SyntaxError, ValueError, RecursionError:
        return None


@lru_cache(maxsize=32)
def parse_source(text: str) -> Source | None:
    tree = parse_text(text) if text else None
    return None if tree is None else Source(tree)


def read_text(file: str, namespace: dict[str, Any] | None = None) -> str:
    """Return the cached text of a file or a notebook's cell. Its globals can locate a zipped file."""
    return "".join(linecache.getlines(file, namespace))


def read_source(file: str, namespace: dict[str, Any] | None = None) -> Source | None:
    return parse_source(read_text(file, namespace))


class _Generated(NamedTuple):
    source: Source
    code: CodeType
    """Holding the code keeps the ids in `_generated` valid."""
    original: CodeType | None


_generated: Final[dict[int, _Generated]] = {}
"""By the id of each code that dscheck has compiled from a tree of its own."""


def register_definition(
    code: CodeType, function: Function, class_name: str, original: CodeType | None
) -> None:
    """Let `find_definition` find generated code. Give `original` if its statements are those of that code."""
    holder: Any = ast.parse(f"class {class_name}: pass").body[0] if class_name else ast.Module([], [])
    holder.body = [function]
    entry = _Generated(Source(ast.Module([holder], [])), code, original)
    _generated.update(dict.fromkeys(map(id, nested_codes(code)), entry))


def is_generated(code: CodeType) -> bool:
    return id(code) in _generated


def find_source(code: CodeType, namespace: dict[str, Any] | None = None) -> Source | None:
    """Return the parsed file of some code, if it still compiles to that."""
    if (generated := _generated.get(id(code))) is not None:
        return generated.original and find_source(generated.original, namespace)
    for is_stale in (False, True):  # if the cached text does not match, read the file again
        if is_stale:
            linecache.checkcache(code.co_filename)
        source = read_source(code.co_filename, namespace)
        if source is not None and source.compiles_to(code):
            return source
    return None


def has_rewritten_assertions(code: CodeType) -> bool:
    """Return whether pytest has changed a function on import, so that it cannot be compared with its file."""
    return any("@pytest_ar" in nested.co_names for nested in nested_codes(code))


def _find_original(code: CodeType, namespace: dict[str, Any] | None = None) -> Source | None:
    if has_rewritten_assertions(code):  # its other statements keep their positions
        return read_source(code.co_filename, namespace)
    return find_source(code, namespace)


def list_syntax(code: CodeType) -> list[ast.AST] | None:
    """Return all nodes of a function; None without source. Lambdas that begin on one line count as one."""
    if (source := _find_original(code)) is None:
        return None
    definitions = source.functions.get((code.co_name, code.co_firstlineno), [])
    return [node for definition in definitions for node in source.list_nodes(definition)] or None


def find_definition(code: CodeType) -> tuple[Function, str] | None:
    """Return a function's definition, and the name of the class around it or an empty one.

    Return None without source, or for lambdas that share a line if Python keeps no columns.
    """
    if (source := _generated[id(code)].source if is_generated(code) else _find_original(code)) is None:
        return None
    definition = source.find_function(code)
    return None if definition is None else (definition, source.find_class_name(definition))


def _has_body(function: ast.Lambda, code: CodeType) -> bool:
    """Return whether this body encloses all instructions of the code. That of an outer lambda does too."""
    body, whole = function.body, (function.lineno, function.col_offset)
    # Instructions that the compiler adds have no position, the end column 0, or that of the whole lambda.
    starts = {(line, column) for line, _, column, end in code.co_positions() if line and end} - {whole}
    first, end = (body.lineno, body.col_offset), (body.end_lineno, body.end_col_offset)
    return bool(starts) and all(first <= start < end for start in starts)


def is_definition_of(code: CodeType, node: ast.AST) -> bool:
    """Return whether a node is a function with the name and the first line of some code."""
    return isinstance(node, Function) and _locate_function(node) == (code.co_name, code.co_firstlineno)


def _locate_function(node: Function) -> tuple[str, int]:
    if isinstance(node, ast.Lambda):
        return "<lambda>", node.lineno
    return node.name, first_line(node)


def first_line(node: ast.ClassDef | NamedFunction) -> int:
    """Return the first line of a definition, including its decorators, as `co_firstlineno` does."""
    return min(part.lineno for part in (node, *node.decorator_list))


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
            case ast.Name() | ast.Constant() | ast.expr_context():  # a shortcut for the most frequent nodes
                pass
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


def walk_scope(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Yield the nodes outside of nested functions and classes."""
    for node in nodes:
        yield node
        if not isinstance(node, _SCOPES):
            yield from walk_scope(ast.iter_child_nodes(node))


def walk_unrepeated(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Yield the nodes that are evaluated at most once when these are."""
    for node in nodes:
        yield node
        if isinstance(node, Comprehension):
            yield from walk_unrepeated([node.generators[0].iter])
        elif isinstance(node, ast.For):
            yield from walk_unrepeated([node.iter])
        elif not isinstance(node, (ast.AsyncFor, ast.While, *_SCOPES)):
            yield from walk_unrepeated(ast.iter_child_nodes(node))


def list_parameters(function: Function) -> list[str]:
    """Return them in the order of `co_varnames`."""
    own = function.args
    return [one.arg for one in (*own.posonlyargs, *own.args, *own.kwonlyargs, own.vararg, own.kwarg) if one]
