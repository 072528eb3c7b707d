"""Builds and compiles syntax trees that stand in for a user's function.

A `Constant` of such a tree may be any object, so the code can call dscheck without a global name:

>>> [statement] = fill("TARGET = CALL(1, 2)", ast.parse("pass").body[0], TARGET="x", CALL=max)
>>> statement.targets[0].id, statement.value.func.value
('x', <built-in function max>)
"""

import ast
from collections.abc import Callable, Mapping
from copy import copy
from types import CodeType, EllipsisType, FunctionType, NoneType
from typing import Any, Final

from dscheck.common.syntax import Function, compile_module, get_future_flags

_LITERALS: Final = frozenset((NoneType, EllipsisType, bool, int, float, complex, str, bytes))
_PLACEHOLDER: Final = "<dscheck: constant {}>"
"""A string that stands for an object during compilation."""


def map_children[N: ast.AST](node: N, convert: Callable[[Any], Any]) -> N:
    """Return a copy of a node with its children converted. In a list, a child may become a list."""
    new = node.__new__(node.__class__)  # `copy` is slow
    vars(new).update(vars(node))
    for name, field in ast.iter_fields(node):
        if isinstance(field, ast.AST):
            setattr(new, name, convert(field))
        elif isinstance(field, list):
            parts = (convert(child) if isinstance(child, ast.AST) else child for child in field)
            setattr(new, name, [one for part in parts for one in (part if type(part) is list else [part])])
    return new


def fill(template: str, place: ast.stmt | ast.expr, /, **parts: object) -> list[ast.stmt]:
    """Parse some statements, which get the first line of `place`, and replace the names in `parts`.

    A string gives another name, a node itself, and a list its statements. Anything else becomes a constant.
    """

    def convert(node: Any) -> Any:
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Name):
            if isinstance(part := parts.get(node.value.id), list | ast.stmt):
                return part
        elif isinstance(node, ast.ExceptHandler):
            node.name = parts.get(node.name or "", node.name)  # type: ignore[assignment]
        elif isinstance(node, ast.Name) and node.id in parts:
            if isinstance(part := parts[node.id], ast.AST):
                return part
            constant: Any = part
            node = ast.Name(part, node.ctx) if isinstance(part, str) else ast.Constant(constant)
        if "lineno" in node._attributes:
            vars(node).update(lineno=place.lineno, end_lineno=place.lineno, col_offset=0, end_col_offset=0)
        return map_children(node, convert)

    return map_children(ast.parse(template), convert).body


def fill_expression(template: str, place: ast.expr, /, **parts: object) -> ast.expr:
    [statement] = fill(f"_ = {template}", place, **parts)
    assert isinstance(statement, ast.Assign)
    return statement.value


def replace_fields[N: ast.AST](node: N, **fields: object) -> N:
    vars(new := copy(node)).update(fields)
    return new


def redefine(function: ast.FunctionDef, parameters: ast.arguments, body: list[ast.stmt]) -> ast.FunctionDef:
    new = copy(function)
    new.args, new.body = parameters, body
    return new


def compile_function(function: Function, original: CodeType, class_name: str) -> CodeType:
    """Compile a definition as if it stood in the place of some code, and give it that code's names.

    Raises:
        SyntaxError, RecursionError: As `compile` does.
    """
    constants: dict[str, object] = {}

    def hide(node: Any) -> Any:
        if not isinstance(node, ast.Constant):
            return map_children(node, hide)
        if type(node.value) in _LITERALS:
            return node
        constants[name := _PLACEHOLDER.format(len(constants))] = node.value
        return ast.copy_location(ast.Constant(name), node)

    # In these scopes, it has the free variables of the original, and its private names have their class. The
    # name `_` mangles nothing.
    module: Any = ast.parse(
        f"class {class_name or '_'}:\n def outer({', '.join(original.co_freevars)}): pass"
    )
    module.body[0].body[0].body = [hide(_strip(function))]
    _module, _class, _outer, code, *_ = compile_module(
        module, original.co_filename, get_future_flags(original)
    )
    named = code.replace(co_name=original.co_name, co_qualname=original.co_qualname)
    return insert_constants(named, constants)


def _strip(function: Function) -> ast.stmt:
    """Leave out what the function object has already: its decorators, defaults and annotations."""

    def strip(parameter: ast.arg) -> ast.arg:
        return ast.copy_location(ast.arg(parameter.arg), parameter)

    new, old = copy(function), function.args
    new.args = ast.arguments(
        posonlyargs=list(map(strip, old.posonlyargs)),
        args=list(map(strip, old.args)),
        vararg=old.vararg and strip(old.vararg),
        kwonlyargs=list(map(strip, old.kwonlyargs)),
        kw_defaults=[None] * len(old.kwonlyargs),
        kwarg=old.kwarg and strip(old.kwarg),
        defaults=[],
    )
    if isinstance(new, ast.Lambda):
        return ast.copy_location(ast.Expr(new), new)
    # A decorator decides the first line, by which other threads may look for the function's source.
    decorators = [ast.copy_location(ast.Constant(None), first) for first in new.decorator_list[:1]]
    # With its own name, a recursive call would refer to the enclosing scope instead of the global one.
    vars(new).update(name="<function>", decorator_list=decorators, returns=None, type_params=[])
    return new


def insert_constants(code: CodeType, constants: Mapping[str, object]) -> CodeType:
    """Replace some strings among the constants of a function and of those in it."""

    def convert(constant: object) -> object:
        if isinstance(constant, CodeType):
            return insert_constants(constant, constants)
        if type(constant) is tuple:
            return tuple(map(convert, constant))
        return constants.get(constant, constant) if type(constant) is str else constant

    return code.replace(co_consts=tuple(map(convert, code.co_consts)))


def bind_code(code: CodeType, function: FunctionType) -> FunctionType:
    """Return a function with code from `compile_function`, and the globals and closure of the original."""
    cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
    return FunctionType(code, function.__globals__, closure=tuple(cells[name] for name in code.co_freevars))
