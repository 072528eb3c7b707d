"""Actions that return from a failed guard instead of raising `Disabled`.

Most direct runs fail a guard, and the exception costs as much as a typical condition. So the action is
compiled again from its source, with each statement ``require(x)`` as::

    if (condition := x) is False:
        return FailedGuard(...)
    elif condition is not True:
        require(condition)

A condition that is no bool still goes to `require`, which rejects mistakes such as a generator.

The action is rewritten only if its source, compiled as it is, gives the action's code. That shows that the
file has not been edited since it was loaded.
"""

from __future__ import annotations

import ast
import warnings
from collections.abc import Callable
from copy import copy
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any, Final

from dscheck.checker.notation.actions import require
from dscheck.checker.notation.bytecode import locate_strings
from dscheck.checker.notation.source import SourceFile, first_line, read_source
from dscheck.common.user_frames import nested_codes

_CONDITION: Final = "<condition>"
"""The name of the new local variable, which no source can use."""
_PLACEHOLDER: Final = "<dscheck: failed guard>"
"""The prefix of the strings that stand for `FailedGuard` objects during compilation."""


class FailedGuard(int):
    """The result of a disabled action: the bytecode offset at which it has returned."""


def return_from_guards(action: Callable[..., Any]) -> Callable[..., Any]:
    if not isinstance(action, FunctionType) or action.__globals__.get("require") is not require:
        return action
    code = action.__code__
    # A local or enclosing variable named `require` would hide dscheck's function.
    is_hidden = "require" in (*code.co_varnames, *code.co_cellvars, *code.co_freevars)
    if is_hidden or (source := read_source(code.co_filename)) is None:
        return action
    if (rewritten := _rewrite(source, code)) is None:
        return action
    function = FunctionType(rewritten, action.__globals__, None, action.__defaults__, action.__closure__)
    function.__kwdefaults__ = action.__kwdefaults__
    return function


@lru_cache(maxsize=256)
def _rewrite(source: SourceFile, code: CodeType) -> CodeType | None:
    node = source.find_function(code)
    if node is None or _compile(source, node, node.body) != code:
        return None
    rewritten = _compile(source, node, _rewrite_block(node.body))
    # The new code gets the action's closure, so it must have the same free variables.
    if rewritten is None or rewritten.co_freevars != code.co_freevars:
        return None
    # The offsets are known only after compiling, so each guard returns a unique string, replaced here.
    if (offsets := locate_strings(rewritten)) is None:
        return None
    guards = {text: FailedGuard(offset) for text, offset in offsets.items() if text.startswith(_PLACEHOLDER)}
    return rewritten.replace(
        co_consts=tuple(
            guards.get(constant, constant) if type(constant) is str else constant
            for constant in rewritten.co_consts
        )
    )


def _compile(source: SourceFile, node: ast.FunctionDef, body: list[ast.stmt]) -> CodeType | None:
    """Compile a function with another body; None if that is not possible.

    The enclosing scopes decide whether a name is local, free or global, so they are compiled with it.
    `source.definitions` maps each function or class to the scope that it is defined in.
    """
    current: Any = copy(node)
    current.body = body
    original: Any = node
    while not isinstance(original, ast.Module):
        scope = source.definitions[original]
        if original not in scope.body:  # it is defined in a branch or a loop
            return None
        # An enclosing function is kept whole, since its variables may be free in this one. Of the module and
        # of classes, only the imports can change the function's code.
        keeps_all = isinstance(scope, ast.FunctionDef)
        outer = copy(scope)
        outer.body = [
            current if statement is original else statement
            for statement in scope.body
            if keeps_all or statement is original or isinstance(statement, ast.Import | ast.ImportFrom)
        ]
        original, current = scope, outer
    try:
        with warnings.catch_warnings(action="ignore"):  # they were shown when the model was loaded
            module = compile(current, source.name, "exec", dont_inherit=True)
    except (SyntaxError, RecursionError):
        return None
    position = node.name, first_line(node)
    return next(
        (code for code in nested_codes(module) if (code.co_name, code.co_firstlineno) == position), None
    )


def _rewrite_block(block: list[ast.stmt]) -> list[ast.stmt]:
    """Return the statements with their guards rewritten.

    Guards inside `try` and `with` stay as they are, because a handler or `__exit__` may observe `Disabled`.
    """
    return list(map(_rewrite_statement, block))


def _rewrite_statement(statement: ast.stmt) -> ast.stmt:
    match statement:
        case ast.Expr(ast.Call(ast.Name("require") as function, [condition], [])):
            if not isinstance(condition, ast.Starred):
                return _build_guard(statement, function, condition)
        case ast.If() | ast.For() | ast.While():
            rewritten = copy(statement)
            rewritten.body, rewritten.orelse = (
                _rewrite_block(statement.body),
                _rewrite_block(statement.orelse),
            )
            return rewritten
    return statement


def _build_guard(statement: ast.stmt, function: ast.Name, condition: ast.expr) -> ast.stmt:
    """Return the statement of the module's docstring, for ``require(condition)``."""
    stored = ast.NamedExpr(ast.Name(_CONDITION, ast.Store()), condition)
    loaded = ast.Name(_CONDITION, ast.Load())
    failure = ast.Return(ast.Constant(f"{_PLACEHOLDER} {statement.lineno}:{statement.col_offset}"))
    call = ast.Expr(ast.Call(function, [loaded], []))
    otherwise = ast.If(ast.Compare(loaded, [ast.IsNot()], [ast.Constant(True)]), [call], [])
    guard = ast.If(ast.Compare(stored, [ast.Is()], [ast.Constant(False)]), [failure], [otherwise])
    return ast.fix_missing_locations(ast.copy_location(guard, statement))
