"""Finds the blocks in which a function may hide the error with which a library rejects a proxy.

>>> def count_blocks(handler):
...     return len(list_guarded(ast.parse(f"try: f(x)\\n{handler}")))
>>> [count_blocks(one) for one in ("except TypeError: pass", "except KeyError: pass", "except: raise")]
[1, 0, 0]
"""

import ast
from typing import Final

from dscheck.checker.notation.code_names import REJECTIONS
from dscheck.common.syntax import Function

INERT_BUILTINS: Final = frozenset(("abs", "bool", "float", "hash", "int", "isinstance", "len", "repr", "str"))
"""These call only special methods of their arguments, and consume no iterator."""
_JUMPS: Final = (ast.Return, ast.Break, ast.Continue, ast.Yield, ast.YieldFrom, ast.Await)
_INERT_STATEMENTS: Final = (ast.Expr, ast.Assign, ast.Return, ast.Pass, ast.If)
_INERT_OPERANDS: Final = (ast.Name, ast.Constant, ast.Attribute, ast.Subscript, ast.expr_context)
_INERT_OPERATIONS: Final = (ast.IfExp, ast.BoolOp, ast.UnaryOp, ast.BinOp, ast.Compare)
_INERT_OPERATORS: Final = (ast.boolop, ast.unaryop, ast.operator)
_INERT_COMPARISONS: Final = (ast.Eq, ast.NotEq, ast.Lt, ast.LtE, ast.Gt, ast.GtE, ast.Is, ast.IsNot)
_INERT_NODES: Final = (
    _INERT_STATEMENTS + _INERT_OPERANDS + _INERT_OPERATIONS + _INERT_OPERATORS + _INERT_COMPARISONS
)


def list_guarded(definition: ast.AST) -> list[list[ast.stmt]]:
    """Return the bodies of its `try` and `with suppress(...)` statements that may hide a rejection."""
    blocks: list[list[ast.stmt]] = []
    for node in ast.walk(definition):
        match node:
            case ast.Try() | ast.TryStar() if any(map(_has_jump, node.finalbody)):  # it drops any exception
                blocks.append([node])
            case ast.Try() | ast.TryStar() if any(map(_may_hide_rejection, node.handlers)):
                blocks.append(node.body)
            case ast.With() if any("suppress" in _list_names(item) for item in node.items):
                if any(not REJECTIONS.isdisjoint(_list_names(item)) for item in node.items):
                    blocks.append(node.body)
    return blocks


def are_handlers_explicit(definition: ast.AST) -> bool:
    """Return whether it names the classes of rejections only where `list_guarded` looks, or to raise them."""
    headers: list[ast.AST | None] = []
    for node in ast.walk(definition):
        match node:
            case ast.ExceptHandler(type=header) | ast.Raise(exc=header) | ast.withitem(context_expr=header):
                headers.append(header)
    explicit = {part for header in headers if header for part in ast.walk(header)}
    return all(node in explicit for node in ast.walk(definition) if get_name(node) in REJECTIONS)


def may_suppress_errors(definition: Function) -> bool:
    """Return whether an `__exit__` method may return a true value, which drops the error of its block."""
    if isinstance(definition, ast.Lambda):
        results: list[ast.expr | None] = [definition.body]
    else:
        results = [node.value for node in ast.walk(definition) if isinstance(node, ast.Return)]
    return any(one and (not isinstance(one, ast.Constant) or one.value) for one in results)


def is_inert(block: list[ast.stmt], shadowed: set[str]) -> bool:
    """Return whether a block runs no other code than special methods, properties and `INERT_BUILTINS`."""
    for node in (node for statement in block for node in ast.walk(statement)):
        if isinstance(node, ast.Call):
            if not (isinstance(node.func, ast.Name) and node.func.id in INERT_BUILTINS - shadowed):
                return False
        elif not isinstance(node, _INERT_NODES):
            return False
    return True


def _has_jump(statement: ast.stmt) -> bool:
    return any(isinstance(node, _JUMPS) for node in ast.walk(statement))


def _may_hide_rejection(handler: ast.ExceptHandler) -> bool:
    if handler.type is not None and REJECTIONS.isdisjoint(_list_names(handler.type)):
        return False
    *earlier, last = handler.body
    is_raised_again = isinstance(last, ast.Raise) and last.exc is None
    # A call such as `require` may end the step without an error, and so may a jump.
    return not is_raised_again or any(
        isinstance(node, (*_JUMPS, ast.Raise, ast.Call))
        for statement in earlier
        for node in ast.walk(statement)
    )


def _list_names(tree: ast.AST) -> set[str]:
    return set(map(get_name, ast.walk(tree)))


def get_name(node: ast.AST) -> str:
    """Return the name of a variable or attribute; an empty one for any other node."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
    return ""
