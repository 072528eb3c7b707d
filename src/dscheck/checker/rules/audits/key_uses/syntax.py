"""What the syntax of a function shows about its locals."""

import ast
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Any

from dscheck.common.syntax import Function, list_bound_names, list_parameters, walk_scope, walk_unrepeated


@lru_cache(maxsize=4096)
def find_bound(*nodes: ast.AST) -> frozenset[str]:
    return frozenset(list_bound_names(nodes))


def list_body(definition: Function) -> Sequence[ast.AST]:
    return definition.body if isinstance(definition.body, list) else [definition.body]


@lru_cache(maxsize=1024)
def find_locals(definition: Function) -> frozenset[str]:
    body = list_body(definition)
    declarations = (node for node in walk_scope(body) if isinstance(node, ast.Global | ast.Nonlocal))
    outer = {name for node in declarations for name in node.names}
    return find_bound(*body).union(list_parameters(definition)) - outer


@lru_cache(maxsize=1024)
def count_yields(definition: Function) -> int:
    return sum(isinstance(node, ast.Yield | ast.YieldFrom) for node in walk_scope(list_body(definition)))


@lru_cache(maxsize=1024)
def find_read_once(definition: Function) -> frozenset[ast.expr | str]:
    """Return the targets of assignments, and the parameters, whose value is read at most once."""
    nodes = list(ast.walk(definition))
    loads = _count_loads(nodes)
    loads.update(list_bound_names(node.target for node in nodes if isinstance(node, ast.AugAssign)))
    in_body = _count_loads(walk_unrepeated(list_body(definition)))
    found: set[ast.expr | str] = {
        name for name in list_parameters(definition) if in_body[name] == loads[name] < 2
    }
    blocks = (block for node in nodes for _, block in ast.iter_fields(node) if isinstance(block, list))
    for block in blocks:
        for position, statement in enumerate(block):
            match statement:
                case ast.Assign([ast.Name(name) as target]) | ast.AnnAssign(ast.Name(name) as target):
                    if (
                        loads[name] < 2
                        and loads[name] == _count_loads(walk_unrepeated(block[position + 1 :]))[name]
                    ):
                        found.add(target)
    return frozenset(found)


def _count_loads(nodes: Iterable[ast.AST]) -> Counter[str]:
    return Counter(node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load))


def list_unconditional_assignments(part: ast.expr, test: ast.expr) -> Iterator[ast.NamedExpr]:
    """Yield each `:=` that runs whenever a part of a test does, if no other assigns its name."""
    match part:
        case ast.NamedExpr(ast.Name(name)) if list(list_bound_names([test])).count(name) == 1:
            yield part
        case ast.UnaryOp(_, operand):
            yield from list_unconditional_assignments(operand, test)
        case ast.Compare(left, _, [right, *_]):
            yield from list_unconditional_assignments(left, test)
            yield from list_unconditional_assignments(right, test)


@lru_cache(maxsize=4096)
def merge_assignments(*statements: ast.stmt) -> list[ast.stmt]:
    """Merge an assignment with the next statement, where that shows how the value is used.

    xs = [...]; xs.sort()      xs = sorted([...])
    ok = all(...); return ok   return (ok := all(...))
    """
    merged: list[ast.stmt] = []
    for statement in statements:
        match merged[-1:], statement:
            case (
                [ast.Assign([ast.Name(name) as target], ast.ListComp() | ast.List() as items)],
                ast.Expr(ast.Call(ast.Attribute(ast.Name(owner), "sort"), [], keywords)),
            ) if name == owner and _count_loads(ast.walk(statement))[name] == 1:
                function: Any = sorted
                merged[-1] = ast.Assign([target], ast.Call(ast.Constant(function), [items], keywords))
            case [ast.Assign([ast.Name(name) as target], value)], ast.Return(ast.Name(result)) if (
                name == result
            ):
                if isinstance(value, ast.Constant):
                    merged.append(ast.copy_location(ast.Return(value), statement))
                else:
                    merged[-1] = ast.copy_location(ast.Return(ast.NamedExpr(target, value)), statement)
            case _:
                merged.append(statement)
    return merged


def list_decisive(test: ast.expr, wanted: bool) -> Iterator[tuple[ast.expr, bool]]:
    """Yield the parts that must have a truth value, once they are evaluated, if the test is to have one."""
    match test:
        case ast.UnaryOp(ast.Not(), operand):
            yield from list_decisive(operand, not wanted)
        case ast.NamedExpr(_, value):
            yield from list_decisive(value, wanted)
        case ast.BoolOp(operator, operands):
            for operand in operands if isinstance(operator, ast.And) == wanted else operands[-1:]:
                yield from list_decisive(operand, wanted)
        case _:
            yield test, wanted
