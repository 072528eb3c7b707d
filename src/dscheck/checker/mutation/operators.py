"""Mutation operators: the edits of one function's syntax tree.

    >>> function = ast.parse("def step(self): require(self.x < 2); self.x = 0").body[0]
    >>> for edit in list_edits(function):
    ...     print(edit.operator, edit.description)
    guard without `require(self.x < 2)`
    comparison `self.x >= 2` instead of `self.x < 2`
    bound `self.x <= 2` instead of `self.x < 2`
    assignment without `self.x = 0`

Assertions are not edited, since they state properties. Users list the mutants that may go undetected by their
descriptions, so these must stay as they are. Some edits call the `Switch` at run time.
"""

import ast
from collections.abc import Iterator
from copy import copy
from dataclasses import dataclass
from typing import Final

from dscheck.common.syntax import Function

SWITCH: Final = "\0switch"
"""A constant that stands for the `Switch` in generated code, until the code is compiled."""

_NEGATED: Final[dict[type, type[ast.cmpop]]] = {
    first: second
    for pair in (
        (ast.Eq, ast.NotEq),
        (ast.Lt, ast.GtE),
        (ast.Gt, ast.LtE),
        (ast.In, ast.NotIn),
        (ast.Is, ast.IsNot),
    )
    for first, second in (pair, pair[::-1])
}
_BOUNDARY: Final[dict[type, type[ast.cmpop]]] = {
    ast.Lt: ast.LtE,
    ast.LtE: ast.Lt,
    ast.Gt: ast.GtE,
    ast.GtE: ast.Gt,
}
"""The comparison that differs only if both sides are equal."""
_OBSERVERS: Final = ("invoke", "respond", "abandon", "fail", "print")
"""Calls that only report to a property or to the user."""
_SENDS: Final = ("send", "reply", "broadcast")
_EXITS: Final = (ast.Return, ast.Continue, ast.Break)


@dataclass(frozen=True)
class Edit:
    operator: str
    """guard, comparison, bound, assignment, send or call."""
    description: str
    node: ast.expr | ast.stmt
    replacement: ast.expr | ast.stmt
    subject: ast.expr | ast.stmt
    """The part of `node` that changes."""


def call_switch(method: str, *arguments: ast.expr) -> ast.Call:
    return ast.Call(ast.Attribute(ast.Constant(SWITCH), method, ast.Load()), list(arguments), [])


def list_edits(function: Function) -> list[Edit]:
    if isinstance(function, ast.Lambda):
        edits = [*_drop_result(function.body), *_visit(function.body)]
    else:
        edits = [edit for statement in function.body for edit in _visit(statement)]
    return sorted(edits, key=lambda edit: (edit.subject.lineno, edit.subject.col_offset))


def _visit(node: ast.AST) -> Iterator[Edit]:
    """Yield the edits of a node and of its parts, except in assertions, annotations and reporting calls."""
    if isinstance(node, ast.Assert | ast.Raise | ast.arguments | ast.pattern) or _is_assertion(node):
        return
    if isinstance(node, ast.Expr) and _called_name(node.value) in _OBSERVERS:
        return
    yield from _drop_guards(node)
    if isinstance(node, ast.stmt):
        yield from _drop_effects(node)
    if isinstance(node, ast.Compare):
        yield from _change_comparison(node)
    if isinstance(node, ast.expr):
        yield from _shift_by_one(node)
    skipped = getattr(node, "annotation", None), getattr(node, "returns", None)
    for child in ast.iter_child_nodes(node):
        if child not in skipped:
            yield from _visit(child)


def _is_assertion(node: ast.AST) -> bool:
    """Return whether it is `if ...: raise`, which states a property, like `assert`."""
    return isinstance(node, ast.If) and not node.orelse and isinstance(node.body[0], ast.Raise)


def _called_name(node: ast.AST) -> str:
    match node:
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(value=ast.Name(id="dscheck" | "ds"), attr=name)):
            return name
    return ""


def _called_method(node: ast.AST) -> str:
    return node.func.attr if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) else ""


def _quote(node: ast.AST) -> str:
    return f"`{ast.unparse(node)}`"


# -- guards


def _drop_guards(node: ast.AST) -> Iterator[Edit]:
    """Yield the edits that make a condition constant, or drop one operand of `and` or `or`.

    An `if` without `else` is edited so that more code runs. An *exit* is `return`, `continue` or `break`.

        the block                  the condition becomes
        does not end with an exit  True, so that the block always runs
        is only an exit            False, so that the code after it always runs
        does work, and then exits  each of the two, in separate edits
    """
    match node:
        case ast.Call(args=[condition]) if _called_name(node) == "require":
            yield from _force(condition, True, f"without {_quote(node)}")
        case ast.If(test=test, body=body, orelse=[]):
            is_exit = len(body) == 1 and isinstance(body[0], _EXITS)
            if not is_exit:
                yield from _force(test, True, f"without `if {ast.unparse(test)}`")
            if isinstance(body[-1], _EXITS):
                yield from _force(test, False, f"{_quote(test)} is never true")
        case ast.If(test=test) | ast.IfExp(test=test):
            yield from _force(test, True, f"{_quote(test)} is always true")
            yield from _force(test, False, f"{_quote(test)} is never true")
        case ast.comprehension(ifs=filters):
            for test in filters:
                yield from _force(test, True, f"without `if {ast.unparse(test)}`")
        case ast.Return(value=ast.expr() as value):
            yield from _drop_result(value)
        case ast.BoolOp(op=op, values=operands):
            for operand in operands:
                rest = [other for other in operands if other is not operand]
                replacement = ast.BoolOp(op, rest) if len(rest) > 1 else rest[0]
                yield Edit("guard", f"without {_quote(operand)}", node, replacement, operand)


def _drop_result(value: ast.expr) -> Iterator[Edit]:
    match value:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()) | ast.BoolOp(op=ast.And()):
            is_condition = True
        case _:
            is_condition = _called_name(value) in ("all", "any") or _called_method(value) == "is_majority"
    if is_condition:
        yield from _force(value, True, f"{_quote(value)} is always true")


def _force(condition: ast.expr, value: bool, description: str) -> Iterator[Edit]:
    if isinstance(condition, ast.Constant):
        return
    replacement: ast.expr = ast.Constant(value)
    if any(isinstance(part, ast.NamedExpr) for part in ast.walk(condition)):  # `:=` must still be run
        both = ast.Tuple([condition, replacement], ast.Load())
        replacement = ast.Subscript(both, ast.Constant(1), ast.Load())  # (condition, value)[1]
    yield Edit("guard", description, condition, replacement, condition)


# -- comparisons and bounds


def _change_comparison(node: ast.Compare) -> Iterator[Edit]:
    for index, op in enumerate(node.ops):
        for operator, table in (("comparison", _NEGATED), ("bound", _BOUNDARY)):
            if type(op) in table:
                ops = [*node.ops[:index], table[type(op)](), *node.ops[index + 1 :]]
                yield _replace(operator, node, ast.Compare(node.left, ops, node.comparators))
    match node:
        case ast.Compare(left=left, ops=[op], comparators=[right]):
            is_left_count, is_right_count = (_called_name(side) in ("len", "sum") for side in (left, right))
            # Relax the bound by one: `x >= n` becomes `x >= n - 1`, and `x <= n` becomes `x <= n + 1`. For
            # `<` and `>`, `_BOUNDARY` has done that already. An equality with a count is treated as a
            # threshold that is reached one too early: `len(votes) == n` becomes `len(votes) == n - 1`, and `n
            # == len(votes)` becomes `n == len(votes) + 1`.
            if isinstance(op, ast.GtE) or (isinstance(op, ast.Eq) and is_left_count):
                yield _shift_right_side(node, -1)
            elif isinstance(op, ast.LtE) or (isinstance(op, ast.Eq) and is_right_count):
                yield _shift_right_side(node, 1)


def _shift_right_side(node: ast.Compare, amount: int) -> Edit:
    """Add `amount` to the right side. The description shows `+ 1` or `- 1`, but the code calls `shift`."""
    [right] = node.comparators
    shown = ast.BinOp(right, ast.Add() if amount > 0 else ast.Sub(), ast.Constant(1))
    shifted = ast.Compare(node.left, node.ops, [call_switch("shift", right, ast.Constant(amount))])
    description = f"{_quote(ast.Compare(node.left, node.ops, [shown]))} instead of {_quote(node)}"
    return Edit("bound", description, node, shifted, node)


def _shift_by_one(node: ast.expr) -> Iterator[Edit]:
    """Yield off-by-one errors: `x` for `x + 1` or `x - 1`, and a majority with one member too few."""
    match node:
        case ast.BinOp(left=left, op=ast.Add() | ast.Sub(), right=ast.Constant(value=1)):
            yield _replace("bound", node, left)
        case ast.BinOp(left=ast.Constant(value=1), op=ast.Add(), right=right):
            yield _replace("bound", node, right)
        case ast.Call(args=[some, *others]) if _called_method(node) == "is_majority":
            relaxed = ast.Call(node.func, [call_switch("add_member", some), *others], node.keywords)
            yield Edit("bound", f"one fewer suffices for {_quote(node)}", node, relaxed, node)


def _replace(operator: str, node: ast.expr, replacement: ast.expr) -> Edit:
    return Edit(operator, f"{_quote(replacement)} instead of {_quote(node)}", node, replacement, node)


# -- effects


def _drop_effects(node: ast.stmt) -> Iterator[Edit]:
    match node:
        case ast.Expr(value=ast.Call() as call) if _called_name(call) != "require":
            operator = "send" if _called_method(call) in _SENDS else "call"
            yield Edit(operator, f"without {_quote(node)}", node, ast.Pass(), node)
        case ast.Expr(value=ast.Await(value=ast.Call() as call) | ast.YieldFrom(value=ast.Call() as call)):
            if "sleep" not in (_called_name(call), _called_method(call)):  # like `yield`, it only ends a step
                yield Edit("call", f"without {_quote(node)}", node, ast.Pass(), node)
        case ast.AugAssign() | ast.Delete() | ast.AnnAssign(target=ast.Attribute(), value=ast.expr()):
            yield Edit("assignment", f"without {_quote(node)}", node, ast.Pass(), node)
        case ast.Assign():
            yield from _drop_targets(node)


def _drop_targets(node: ast.Assign) -> Iterator[Edit]:
    """Drop the assignment to each attribute or item; locals stay, or later lines would fail."""
    for position, target in enumerate(node.targets):
        parts = target.elts if isinstance(target, ast.Tuple | ast.List) else [target]
        for index, part in enumerate(parts):
            if not isinstance(part, ast.Attribute | ast.Subscript):
                continue
            # The value is still computed, and is assigned to an attribute of the switch instead.
            discarded: ast.expr = ast.Attribute(ast.Constant(SWITCH), "discarded", ast.Store())
            description = f"without {_quote(ast.copy_location(ast.Assign([part], node.value), node))}"
            if part is not target:  # one of several, as in `a.x, a.y = 1, 2`
                discarded = ast.Tuple([*parts[:index], discarded, *parts[index + 1 :]], ast.Store())
                values = node.value.elts if isinstance(node.value, ast.Tuple) else []
                description = (
                    f"without `{ast.unparse(part)} = {ast.unparse(values[index])}`"
                    if len(values) == len(parts)
                    else f"without the assignment to {_quote(part)}"
                )
            replacement = copy(node)
            replacement.targets = [*node.targets[:position], discarded, *node.targets[position + 1 :]]
            yield Edit("assignment", description, node, replacement, node if part is target else part)
