"""The values to show below a false condition: its operands, and what they were computed from.

    len(s.log) + 1 > limit               len(s.log), s.log, limit
    sum(s.up for s in servers) > 1       the sum, s1.up, s2.up
    self.total() == 17                   self.total(), and the variables of `self` in its `return`

An operand is left out if it was skipped by `and`, `or` or `if`, if it raises, or if it has a side effect.
"""

import ast
import copy
import inspect
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from itertools import islice
from types import ModuleType, UnionType
from typing import Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.network import InFlight
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import format_value
from dscheck.checker.traces.scope import Scope
from dscheck.common.errors import ControlFlow
from dscheck.common.new_builtins import DICT_TYPES

MAX_LISTED_VALUES: Final = 12
_MAX_LISTED_ENTRIES: Final = 8
"""The size up to which a dict, the messages in flight or the terms of a comprehension are shown in full."""
UNEXPLAINED: Final = (Exception, ControlFlow)
"""What an explanation ignores. It is optional, so nothing in the model may make it fail."""

Comprehension = ast.GeneratorExp | ast.ListComp | ast.SetComp | ast.DictComp
_Operand = tuple[ast.expr, str]


def list_values(scope: Scope, condition: ast.expr, depth: int) -> dict[str, str]:
    """Return the formatted operands by their text. `depth` limits the helpers and variables to look into."""
    tested = condition
    while isinstance(tested, ast.UnaryOp) and isinstance(tested.op, ast.Not):
        tested = tested.operand
    for reach in range(depth, -1, -1):
        values = {}
        for node, shown in _find_operands(scope, condition, reach):
            is_implied = node is tested and isinstance(node, ast.Call) and shown in ("True", "False")
            if not is_implied and (text := scope.format(node)) != shown:
                values[text] = shown
        if len(values) <= MAX_LISTED_VALUES:
            break
    return values


def list_inputs(scope: Scope, node: ast.expr) -> dict[str, str]:
    """Return the operands of an operation that has raised, and so has no value itself."""
    operands = (found for part in _list_parts(node) for found in _find_operands(scope, part, 0))
    return {scope.format(part): shown for part, shown in operands if scope.format(part) != shown}


def _find_operands(scope: Scope, node: ast.expr, depth: int) -> Iterator[_Operand]:
    with suppress(*UNEXPLAINED):
        yield from _decompose(scope, node, depth)


def _decompose(scope: Scope, node: ast.expr, depth: int) -> Iterator[_Operand]:
    if _is_literal(node):
        return
    parts: list[ast.expr] = []
    match node:
        case ast.Lambda() | ast.Slice():
            return
        case ast.BoolOp():
            for part in node.values:
                yield from _find_operands(scope, part, depth)
                if bool(scope.evaluate(part)) == isinstance(node.op, ast.Or):
                    return
        case ast.IfExp():
            parts = [node.test, node.body if scope.evaluate(node.test) else node.orelse]
        case ast.Compare(left=key, ops=[ast.In() | ast.NotIn()], comparators=[container]) if _is_large_dict(
            scope.evaluate(container)
        ):
            yield from _find_operands(scope, key, depth)
            entry = dict(scope.evaluate(container)).get(scope.evaluate(key))
            yield ast.Call(ast.Attribute(container, "get"), [key], []), format_operand(entry)
        case ast.Compare() | ast.UnaryOp() | ast.Tuple() | ast.Starred():
            parts = _list_parts(node)
        case ast.NamedExpr():
            yield from _show(scope, node.target)
            parts = [node.value]
        case ast.BinOp():
            if not (_is_literal(node.left) or _is_literal(node.right)):
                yield from _show(scope, node)
            parts = _list_terms(node)
        case ast.GeneratorExp() | ast.ListComp() | ast.SetComp() | ast.DictComp():
            yield from _show(scope, node)
            yield from _find_loop_operands(scope, node)
        case ast.Call(func=ast.Attribute(value=mapping, attr="keys" | "values" | "items"), args=[]):
            parts = [mapping]
        case ast.Call():
            yield from _find_call_operands(scope, node, depth)
        case _:
            yield from _show(scope, node)
            yield from _find_origin(scope, node, depth)
    for part in parts:
        yield from _find_operands(scope, part, depth)


def _find_call_operands(scope: Scope, call: ast.Call, depth: int) -> Iterator[_Operand]:
    own = list(_show(scope, call))
    parts = _list_parts(call)
    if isinstance(call.func, ast.Attribute):
        receiver = scope.evaluate(call.func.value)
        if (
            own
            and not isinstance(receiver, Model | ModuleType | super)
            and own[0][1] not in ("True", "False")
        ):
            parts = []  # `log.get(key)` and `log.count(entry)` need no more than their value
    operands = [found for part in parts for found in _find_operands(scope, part, depth)]
    if not (len(operands) == 1 and own and own[0][1] == operands[0][1]):  # as for `list(log)`
        yield from own
    yield from operands
    yield from _find_origin(scope, call, depth)


def _find_origin(scope: Scope, node: ast.expr, depth: int) -> Iterator[_Operand]:
    """Yield the operands from which a local variable, a helper or a property has computed its value."""
    if not depth:
        return
    if isinstance(node, ast.Name):
        value = scope.evaluate(node)
        is_computed = isinstance(value, int | float | Collection) and not isinstance(value, str)
        if is_computed and (definition := scope.find_definition(node.id)):
            yield from _find_inputs(scope, definition, depth - 1)
    elif (inner := scope.enter(node)) and (returned := find_returned(inner)):
        for part, shown in _find_inputs(inner, returned, depth - 1):
            # The text is shown among the caller's, so its names must mean the same there.
            names = (name.id for name in ast.walk(part) if isinstance(name, ast.Name))
            if all(inner.names.get(name) is scope.names.get(name) for name in names):
                yield _substitute(part, {}), shown


def _find_inputs(scope: Scope, node: ast.expr, depth: int) -> Iterator[_Operand]:
    """Yield the operands of an expression whose own value is already shown."""
    is_variable = isinstance(node, ast.Attribute | ast.Subscript)
    return (found for found in _find_operands(scope, node, depth) if is_variable or found[0] is not node)


def _find_loop_operands(scope: Scope, loop: Comprehension) -> Iterator[_Operand]:
    """Yield the operands for each element, such as `s1.up`, if nodes or scalars name them; else the range."""
    *outer, last = loop.generators
    terms = [loop.key, loop.value] if isinstance(loop, ast.DictComp) else [loop.elt]
    body = ast.BoolOp(ast.And(), [*last.ifs, ast.Tuple(terms)])
    unfiltered = ast.comprehension(last.target, last.iter, [], 0)
    elements = list_bindings(scope, [*outer, unfiltered], _MAX_LISTED_ENTRIES + 1)
    operands: dict[str, _Operand] = {}
    needs_range = not 0 < len(elements) <= _MAX_LISTED_ENTRIES
    if not needs_range:
        for bound in elements:
            names = {name: _spell(scope, value) for name, value in bound.items()}
            for part, shown in _find_operands(scope.with_names(bound), body, 0):
                used = {name.id for name in ast.walk(part) if isinstance(name, ast.Name)} & bound.keys()
                if used and (isinstance(part, ast.Name) or not all(names[name] for name in used)):
                    needs_range |= not (isinstance(part, ast.Name) and isinstance(bound[part.id], Node))
                else:
                    named = _substitute(part, {name: names[name] for name in used}) if used else part
                    operands[ast.unparse(named)] = named, shown
    if needs_range or not operands or len(operands) > _MAX_LISTED_ENTRIES:
        yield from _find_operands(scope, loop.generators[0].iter, 0)
    if len(operands) <= _MAX_LISTED_ENTRIES:
        yield from operands.values()


def list_bindings(scope: Scope, clauses: list[ast.comprehension], limit: int) -> list[dict[str, Any]]:
    """Return the values of the loop variables in the first iterations of a loop, which may have no end."""
    parts = (part for clause in clauses for part in ast.walk(clause.target))
    targets = [part.id for part in parts if isinstance(part, ast.Name)]
    variables = ast.Dict([ast.Constant(name) for name in targets], [ast.Name(name) for name in targets])
    first = ast.Call(ast.Name("__islice"), [ast.GeneratorExp(variables, clauses), ast.Constant(limit)], [])
    return list(scope.with_names({"__islice": islice}).evaluate(ast.List([ast.Starred(first)])))


def _spell(scope: Scope, value: object) -> str:
    """Return the text that stands for a node or a scalar in an expression; empty for other values."""
    if isinstance(value, Node):
        return value.name if scope.names.get(value.name, value) is value else ""
    return repr(value) if type(value) in (int, str, bool) else ""


def _substitute(node: ast.expr, texts: Mapping[str, str]) -> ast.expr:
    """Return a synthetic copy of an expression, with variables replaced by texts."""
    result = copy.deepcopy(node)
    for part in ast.walk(result):
        if isinstance(part, ast.Name):
            part.id = texts.get(part.id, part.id)
        vars(part).pop("lineno", None)
    return result


def find_returned(scope: Scope) -> ast.expr | None:
    """Return the expression that a function has returned; None if `finally` or `with` ran after it."""
    function = scope.function
    if function is None or isinstance(function, ast.Lambda):
        return function and function.body
    spanning = list_spanning(function, scope.line)
    returns = [node.value for node in spanning if isinstance(node, ast.Return)]
    return returns[0] if len(returns) == 1 and not has_clean_up(spanning) else None


def list_spanning(tree: ast.AST, line: int) -> list[ast.stmt]:
    """Return the statements that span a line, the outermost first."""
    spanning, nodes = [], [tree]
    for node in nodes:  # breadth first; the list grows
        if isinstance(node, ast.stmt):
            if not node.lineno <= line <= (node.end_lineno or node.lineno):
                continue
            spanning.append(node)
        nodes += (child for child in ast.iter_child_nodes(node) if not isinstance(child, ast.expr))
    return spanning


def has_clean_up(statements: list[ast.stmt]) -> bool:
    """Return whether leaving these statements runs code, which may have changed the variables since."""
    return any(isinstance(node, ast.With) or getattr(node, "finalbody", None) for node in statements)


def _list_parts(node: ast.expr) -> list[ast.expr]:
    if isinstance(node, ast.Call):
        receiver = [node.func.value] if isinstance(node.func, ast.Attribute) else []
        return [*receiver, *node.args, *(keyword.value for keyword in node.keywords)]
    return [child for child in ast.iter_child_nodes(node) if isinstance(child, ast.expr)]


def _list_terms(node: ast.expr) -> list[ast.expr]:
    return [*_list_terms(node.left), *_list_terms(node.right)] if isinstance(node, ast.BinOp) else [node]


def _show(scope: Scope, node: ast.expr) -> Iterator[_Operand]:
    """Yield an expression with its value, unless that explains nothing, as a function or the model."""
    value = scope.evaluate(node)
    if isinstance(value, type):  # a variable that holds a class has another name
        is_mute = scope.format(node).rpartition(".")[2] == value.__name__
    else:
        mute = (UnionType, Iterator, Model, ModuleType, range, super)
        is_mute = inspect.isroutine(value) or isinstance(value, mute)
    if not is_mute:
        yield node, format_operand(value)


def format_operand(value: Any) -> str:
    """Format a value. A class is shown by its name, and a view of the network by its messages."""
    if isinstance(value, type):
        return value.__name__
    if isinstance(value, InFlight):
        is_large = len(value) > _MAX_LISTED_ENTRIES
        return f"{len(value)} messages" if is_large else format_value(frozenset(value))
    return format_value(dict(value) if isinstance(value, DICT_TYPES) else value)


def _is_large_dict(value: object) -> bool:
    return isinstance(value, DICT_TYPES) and len(value) > _MAX_LISTED_ENTRIES


def _is_literal(node: ast.expr) -> bool:
    try:
        ast.literal_eval(node)
    except ValueError, TypeError:
        return False
    return True
