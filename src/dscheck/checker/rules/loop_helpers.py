"""Rewrites a helper whose loop only selects or maps elements, since the analyses know only comprehensions.

>>> source = '''
... def list_votes(self, term):
...     for m in self.sent:
...         if m.term != term:
...             continue
...         yield m.voter
... '''
>>> print(ast.unparse(as_comprehension(ast.parse(source).body[0])))
def list_votes(self, term):
    return (m.voter for m in self.sent if not m.term != term)

A loop that appends to a new list becomes a list comprehension. A generator expression evaluates its first
iterable at once, unlike a generator function. So the caller must know that nothing changes before it is used.
"""

import ast
from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from typing import Final

from dscheck.common.generated_code import fill, replace_fields
from dscheck.common.syntax import list_bound_names, list_parameters

_DEPEND_ON_FRAME: Final = frozenset(("super", "locals", "vars", "dir", "eval", "exec"))
_NOT_MOVED: Final = (ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await)

_FindElement = Callable[[ast.expr], ast.expr | None]


@lru_cache(maxsize=1024)
def as_comprehension(function: ast.FunctionDef) -> ast.FunctionDef:
    """Return that very node if it has another form."""
    before: list[ast.stmt] = []
    result: ast.GeneratorExp | ast.ListComp | None = None
    match function.body[ast.get_docstring(function) is not None :]:
        case [ast.Expr(ast.YieldFrom(ast.GeneratorExp() as generator))]:
            result = generator
        case [ast.Expr(ast.YieldFrom(iterable)) as statement]:
            [loop] = fill("for _ITEM_ in ITEMS: yield _ITEM_", statement, ITEMS=iterable)
            return _or_original(replace_fields(function, body=[loop]), function)
        case [ast.For() as loop]:
            if parts := _convert_loop(loop, _find_yielded):
                result = ast.copy_location(ast.GeneratorExp(*parts), loop)
        case [
            *before,
            ast.Assign([ast.Name(name)], ast.List([])) | ast.AnnAssign(ast.Name(name), _, ast.List([])),
            ast.For() as loop,
            ast.Return(ast.Name(returned)),
        ] if name == returned and _list_names([function]).count(name) == 3:
            if parts := _convert_loop(loop, partial(_find_appended, name)):
                result = ast.copy_location(ast.ListComp(*parts), loop)
    if result is None or not _is_movable(result, {*list_parameters(function), *_list_names(before)}):
        return function
    return replace_fields(function, body=[*before, ast.copy_location(ast.Return(result), result)])


def _or_original(variant: ast.FunctionDef, original: ast.FunctionDef) -> ast.FunctionDef:
    rewritten = as_comprehension(variant)
    return original if rewritten is variant else rewritten


def _find_yielded(node: ast.expr) -> ast.expr | None:
    return node.value if isinstance(node, ast.Yield) else None


def _find_appended(name: str, node: ast.expr) -> ast.expr | None:
    match node:
        case ast.Call(ast.Attribute(ast.Name(owner), "append"), [item], []) if owner == name:
            return None if isinstance(item, ast.Starred) else item
    return None


def _convert_loop(
    loop: ast.For, find_element: _FindElement
) -> tuple[ast.expr, list[ast.comprehension]] | None:
    """Return the element and the clauses."""
    clauses: list[ast.comprehension] = []
    statements: list[ast.stmt] = [loop]
    while True:
        match statements:
            case [ast.For(target, iterable, body, [])]:
                clauses.append(ast.comprehension(target, iterable, [], 0))
                statements = body
            case [ast.If(test, [ast.Continue()], []), *rest]:
                clauses[-1].ifs.append(ast.copy_location(ast.UnaryOp(ast.Not(), test), test))
                statements = rest
            case [ast.If(test, body, [])]:
                clauses[-1].ifs.append(test)
                statements = body
            case [ast.Assign([target], value), *rest]:
                single = ast.copy_location(ast.Tuple([value], ast.Load()), value)
                clauses.append(ast.comprehension(target, single, [], 0))
                statements = rest
            case [ast.Expr(last)] if element := find_element(last):
                return element, clauses
            case _:
                return None


def _is_movable(comprehension: ast.GeneratorExp | ast.ListComp, outer_names: set[str]) -> bool:
    """Return whether its parts mean the same in its own scope, where each name is used after its clause."""
    has_special_name = not _DEPEND_ON_FRAME.isdisjoint(_list_names([comprehension]))
    if has_special_name or any(isinstance(node, _NOT_MOVED) for node in ast.walk(comprehension)):
        return False
    used = set(outer_names)
    for clause in comprehension.generators:
        used.update(_list_names([clause.iter]))
        has_only_names = not any(
            isinstance(one, ast.Attribute | ast.Subscript) for one in ast.walk(clause.target)
        )
        if not has_only_names or not used.isdisjoint(list_bound_names([clause.target])):
            return False
        used.update(_list_names([clause]))
    return True


def _list_names(nodes: Sequence[ast.AST]) -> list[str]:
    return [inner.id for node in nodes for inner in ast.walk(node) if isinstance(inner, ast.Name)]
