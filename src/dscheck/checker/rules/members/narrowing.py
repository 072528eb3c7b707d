"""Rewrites an iterable so that it has only the elements that come from one member of a collection.

    self.sent                              narrow(self.sent)
    self.counts.items()                    narrow(self.counts, "items")
    self.sent - self.lost                  narrow_difference(self.sent, self.lost)
    [f(m) for m in X if g(m)], list(X)     the same with X narrowed; also `tuple`, `sorted`, `filter`, `map`
    self.pending(s)                        a call of a copy of `pending`, whose result is narrowed

Each of these forms distributes over the members, provided that the whole expression is pure.
"""

import ast
from collections.abc import Callable
from types import FunctionType, MethodType
from typing import Any

from dscheck.checker.rules.loop_helpers import as_comprehension
from dscheck.checker.rules.members.iterables import Sorter, narrow, narrow_difference
from dscheck.checker.rules.plain_forms import Simplifier
from dscheck.checker.rules.variants import Definition
from dscheck.common.generated_code import fill_expression, map_children, replace_fields


class Variants:
    """Gives the rewritten copy of a function or method; the original if `rewrite` has no body for it."""

    def __init__(self, rewrite: Callable[[Definition], list[ast.stmt] | None]) -> None:
        self._rewrite = rewrite
        self._copies: dict[FunctionType, FunctionType] = {}

    def __call__(self, callee: Any) -> Any:
        if type(callee) is MethodType:
            return MethodType(self(callee.__func__), callee.__self__)
        if type(callee) is not FunctionType:
            return callee
        if callee not in self._copies:
            definition = Definition.find(callee)
            body = self._rewrite(definition) if definition else None
            self._copies[callee] = definition.compile(body) if definition and body else callee
        return self._copies[callee]

    def redirect(self, call: ast.Call) -> ast.Call:
        return replace_fields(call, func=fill_expression("FIND(CALLEE)", call, FIND=self, CALLEE=call.func))


class Narrower:
    def __init__(self) -> None:
        self._helpers = Variants(self._narrow_results)

    def narrow(self, node: ast.expr, definition: Definition) -> ast.expr:
        """Narrow a pure expression of a function. Return that very node if it has no such form."""
        match node:
            case ast.Call(ast.Attribute(mapping, "keys" | "values" | "items" | "elements" as method), [], []):
                name = ast.copy_location(ast.Constant(method), node)
                return fill_expression("NARROW(DICT, NAME)", node, NARROW=narrow, DICT=mapping, NAME=name)
            case ast.Call(ast.Name(name)) if definition.is_builtin(name):
                return self._narrow_builtin(node, name, definition)
            case ast.Call():
                return _wrap(self._helpers.redirect(node))
            case ast.BinOp(left, ast.Sub(), right):
                return fill_expression("NARROW(A, B)", node, NARROW=narrow_difference, A=left, B=right)
            case ast.SetComp() if not _has_distinct_elements(node):
                return node
            case ast.ListComp() | ast.GeneratorExp() | ast.SetComp():
                first, *others = node.generators
                if (iterable := self.narrow(first.iter, definition)) is not first.iter:
                    return replace_fields(node, generators=[replace_fields(first, iter=iterable), *others])
            case ast.Name() | ast.Attribute() | ast.Subscript():
                return _wrap(node)
        return node

    def _narrow_builtin(self, call: ast.Call, name: str, definition: Definition) -> ast.expr:
        if name in ("filter", "map") and len(call.args) == 2:
            iterable = self.narrow(call.args[1], definition)
            return call if iterable is call.args[1] else replace_fields(call, args=[call.args[0], iterable])
        if len(call.args) != 1 or (iterable := self.narrow(call.args[0], definition)) is call.args[0]:
            return call
        if name == "sorted":
            return replace_fields(call, func=fill_expression("SORT", call, SORT=Sorter()), args=[iterable])
        if name in ("list", "tuple") or (
            name in ("set", "frozenset") and _has_distinct_elements(call.args[0])
        ):
            return replace_fields(call, args=[iterable])
        return call

    def _narrow_results(self, definition: Definition) -> list[ast.stmt]:
        def convert(node: ast.AST) -> ast.AST:
            if isinstance(node, ast.Return) and node.value:
                return replace_fields(node, value=self.narrow(node.value, definition))
            # A handler might catch an exception that only another member causes.
            is_kept = isinstance(node, ast.FunctionDef | ast.Try | ast.TryStar | ast.With)
            return node if is_kept else map_children(node, convert)

        plain: ast.FunctionDef = Simplifier(definition).convert(as_comprehension(definition.node))
        return map_children(plain, convert).body


def _wrap(node: ast.expr) -> ast.expr:
    return fill_expression("NARROW(VALUE)", node, NARROW=narrow, VALUE=node)


def _has_distinct_elements(node: ast.expr) -> bool:
    """Return whether the elements are the members themselves, so that a set of them merges none."""
    match node:
        case ast.SetComp(ast.Name(element), [ast.comprehension(ast.Name(target), iterable)]):
            return element == target and _has_distinct_elements(iterable)
        case ast.SetComp(
            ast.Name(element),
            [
                ast.comprehension(
                    ast.Tuple([ast.Name(name), ast.Name(value)]), ast.Call(ast.Attribute(attr="items"))
                )
            ],
        ):
            return element == name != value
    return isinstance(node, ast.Name | ast.Attribute | ast.Subscript)
