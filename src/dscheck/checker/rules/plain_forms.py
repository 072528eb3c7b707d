"""Rewrites pure code into the forms that conjunctions/ and members/ take apart.

    all(map(lambda s: s.up, list(self.servers)))      all(s.up for s in self.servers)
    found = (... for ...); return all(found)          return all(... for ...)

If the new code is pure and raises nothing, the original has the same result. The new code may raise where the
original does not. So the caller must check its purity, and leave every exception to the original.
"""

import ast
import builtins
import functools
import itertools
import operator
from contextlib import suppress
from types import ModuleType
from typing import Any, Final

from dscheck.checker.rules.python_functions import MODULES, find_behavior, resolve_global
from dscheck.checker.rules.variants import Definition
from dscheck.common.generated_code import fill_expression, map_children, replace_fields
from dscheck.common.syntax import list_bound_names, list_parameters

_ITEM: Final = "_ITEM_"
_BOUND_TO_FRAME: Final = (ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await)


def simplify_body(definition: Definition) -> list[ast.stmt]:
    """Rewrite a predicate that has already run without an exception."""
    simplifier = Simplifier(definition)
    body = simplifier.remove_prelude(simplifier.remove_handlers(definition.node.body))
    function: ast.FunctionDef = simplifier.convert(replace_fields(definition.node, body=body))
    return function.body


class Simplifier:
    def __init__(self, definition: Definition) -> None:
        self._definition = definition
        nodes = list(ast.walk(definition.node))
        self._names = [node.id for node in nodes if isinstance(node, ast.Name)]
        self._bound = {node.arg for node in nodes if isinstance(node, ast.arg)}
        self._bound.update(name for node in nodes for name in list_bound_names([node]))

    def _resolve(self, node: ast.expr) -> Any:
        """Return the global that an expression names; None if it is no such expression."""
        return resolve_global(node, self._find_global)

    def _find_global(self, name: str) -> object:
        if name in self._bound or not self._definition.is_global(name):
            return None
        return self._definition.function.__globals__.get(name, vars(builtins).get(name))

    # -- statements

    def remove_handlers(self, body: list[ast.stmt]) -> list[ast.stmt]:
        """Unwrap a last statement whose handlers cannot make the result true."""
        match body:
            case [*earlier, ast.Try(inner, handlers, otherwise, final)] if all(
                _ends_in_failure(handler.body) for handler in handlers
            ) and all(map(self._is_unused_assignment, final)):
                return self.remove_handlers([*earlier, *inner, *otherwise])
            case [*earlier, ast.With([ast.withitem(ast.Call(manager, classes, []), None)], inner)] if (
                self._resolve(manager) is suppress and all(map(self._resolve, classes))
            ):
                return self.remove_handlers([*earlier, *inner])
        return body

    def _is_unused_assignment(self, statement: ast.stmt) -> bool:
        match statement:
            case ast.Assign([ast.Name(name)], ast.Constant()):
                return self._names.count(name) == 1
        return False

    def remove_prelude(self, body: list[ast.stmt]) -> list[ast.stmt]:
        """Remove the first statements if they can reach neither the state nor anything that the rest names.

        They do the same in each run, so they raise in none.
        """
        for count in reversed(range(1, len(body))):
            prelude, rest = body[:count], body[count:]
            if not self._is_closed(prelude):
                continue
            own = _list_names(prelude) | {*list_bound_names(prelude)}
            shared = {name for name in own & _list_names(rest) if not self._is_library(name)}
            captured = self._definition.function.__code__.co_freevars
            if not shared and own.isdisjoint([*list_parameters(self._definition.node), *captured]):
                return rest
        return body

    def _is_closed(self, block: list[ast.stmt]) -> bool:
        """Return whether a block uses only its own locals, and parts of Python that cannot find the model."""
        bound = {name for node in _walk(block) for name in list_bound_names([node])}
        for node in _walk(block):
            match node:
                case ast.Return() | ast.Global() | ast.Nonlocal():
                    return False
                case ast.Import(aliases) if not all(alias.name in MODULES for alias in aliases):
                    return False
                case ast.ImportFrom(module, _, level) if level or module not in MODULES:
                    return False
                case ast.Name(name) if name not in bound and not _is_known(self._resolve(node)):
                    return False
        return True

    def _is_library(self, name: str) -> bool:
        return self._definition.is_builtin(name) or type(self._resolve(ast.Name(name))) is ModuleType

    def _inline_locals(self, block: list[Any]) -> list[Any]:
        """Move a value to its only use, if the next statement evaluates that first."""
        result: list[Any] = []
        for statement in block:
            match result[-1:]:
                case [ast.Assign([ast.Name(name)], value)] if self._names.count(name) == 2:
                    if (inlined := self._replace_first(statement, name, value)) is not None:
                        result[-1] = inlined
                        continue
            result.append(statement)
        return result

    def _replace_first(self, node: Any, name: str, value: ast.expr) -> Any:
        """Return None unless the node begins by reading this name."""
        match node:
            case ast.Name(found):
                return value if found == name else None
            case ast.Return(first) | ast.Assign(_, first):
                inner = self._replace_first(first, name, value)
                return inner and replace_fields(node, value=inner)
            case ast.For(_, first):
                inner = self._replace_first(first, name, value)
                return inner and replace_fields(node, iter=inner)
            case ast.Call(function, [first, *others]) if self._resolve(function) is not None:
                inner = self._replace_first(first, name, value)
                return inner and replace_fields(node, args=[inner, *others])
        return None

    # -- expressions

    def convert(self, node: Any) -> Any:
        """Rewrite a statement or an expression."""
        if isinstance(node, ast.Try | ast.With):  # it could catch an exception that the original lacks
            return node
        if isinstance(node, ast.FunctionDef | ast.For | ast.If):
            node = replace_fields(node, body=self._inline_locals(node.body))
        node = map_children(node, self.convert)
        match node:
            case ast.Call():
                return self._convert_call(node)
            case ast.For(_, iterable):
                return replace_fields(node, iter=self._unwrap(iterable))
            case ast.comprehension(_, iterable):
                return replace_fields(node, iter=self._unwrap(iterable))
            case ast.GeneratorExp() | ast.ListComp() | ast.SetComp():
                first, *others = node.generators
                return replace_fields(node, generators=[_merge_selection(first, others), *others])
        return node

    def _unwrap(self, iterable: ast.expr) -> ast.expr:
        """Remove the calls that make no difference to a loop."""
        match iterable:
            case ast.Call(function, [inner, *bounds], []) if not isinstance(inner, ast.Starred):
                callee, is_whole = self._resolve(function), [*map(ast.unparse, bounds)] == ["None"]
                if (callee is itertools.islice and is_whole) or (
                    callee in (iter, itertools.chain) and not bounds
                ):
                    return self._unwrap(inner)
                if callee in (list, tuple) and not bounds and _is_stored(inner):
                    return inner
        return iterable

    def _convert_call(self, call: ast.Call) -> ast.expr:
        if call.keywords or any(isinstance(argument, ast.Starred) for argument in call.args):
            return call
        match call:
            case ast.Call(ast.Call(maker, [function, *first], []), rest) if (
                self._resolve(maker) is functools.partial
            ):
                if not isinstance(function, ast.Starred):
                    return replace_fields(call, func=function, args=[*first, *rest])
            case ast.Call(function, [applied, items]) if parts := self._open_function(applied):
                name, result = parts
                templates = {
                    id(map): "(RESULT for NAME in ITEMS)",
                    id(filter): "(NAME for NAME in ITEMS if RESULT)",
                    id(itertools.filterfalse): "(NAME for NAME in ITEMS if not RESULT)",
                }
                if template := templates.get(id(self._resolve(function))):
                    return fill_expression(
                        template, call, NAME=name, RESULT=result, ITEMS=self._unwrap(items)
                    )
        return call

    def _open_function(self, node: ast.expr) -> tuple[str, ast.expr] | None:
        """Return the parameter and the result of a function with one parameter."""
        match node:
            case ast.Lambda(ast.arguments([], [parameter], None, [], [], None, []), result):
                if not any(isinstance(part, _BOUND_TO_FRAME) for part in ast.walk(result)):
                    return parameter.arg, result
            case ast.Call(maker, [ast.Constant(str(name))], []) if (
                self._resolve(maker) is operator.attrgetter
            ):
                if name.isidentifier() and not name.startswith("__"):
                    return _ITEM, ast.copy_location(
                        ast.Attribute(fill_expression(_ITEM, node), name, ast.Load()), node
                    )
        return None


def _is_known(value: object) -> bool:
    """Any other global may lead to a node, or may be assigned by a step."""
    if type(value) is ModuleType:
        return value.__name__ in MODULES
    is_error = type(value) is type and issubclass(value, Exception)
    return is_error or find_behavior(value) is not None


def _merge_selection(clause: ast.comprehension, later: list[ast.comprehension]) -> ast.comprehension:
    """Rewrite `for m in (m for m in X if test)`, unless a later clause binds a name of the test."""
    match clause:
        case ast.comprehension(
            ast.Name(outer), ast.GeneratorExp(ast.Name(item), [ast.comprehension(ast.Name(name)) as inner])
        ) if outer == item == name and _list_names(inner.ifs).isdisjoint(
            _list_names([one.target for one in later])
        ):
            # The filter of neither loop applies: it is derived from the source, where they are separate.
            target = ast.copy_location(ast.Name(name, ast.Store()), fill_expression(name, inner.target))
            return replace_fields(inner, target=target, ifs=[*inner.ifs, *clause.ifs])
    return clause


def _is_stored(node: ast.expr) -> bool:
    """Return whether listing the items of a value runs no code that a shorter loop would skip."""
    match node:
        case ast.Call(ast.Attribute(_, "keys" | "values" | "items"), [], []):
            return True
    return isinstance(node, ast.Name | ast.Attribute | ast.Subscript)


def _ends_in_failure(block: list[ast.stmt]) -> bool:
    match block[-1]:
        case ast.Raise() | ast.Return(ast.Constant(False)):
            return True
    return False


def _walk(nodes: list[Any]) -> list[ast.AST]:
    return [inner for node in nodes for inner in ast.walk(node)]


def _list_names(nodes: list[Any]) -> set[str]:
    return {node.id for node in _walk(nodes) if isinstance(node, ast.Name)}
