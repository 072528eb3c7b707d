"""Finds the inner functions of a generator that would miss a later assignment.

    votes = 0
    def has_quorum(): return votes > 1
    yield
    votes += 1

After the `yield`, the frame would have one copy of `votes`, and the function another. That is harmless if the
variable is never assigned again, or if the function is used only within the step that defines it.

The source does not show whether a callee keeps a lambda. So a lambda is marked, and refused only if a state
would hold it. A remote call gets a copy of its arguments, and so may keep one.
"""

import ast
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from dscheck.checker.notation.adapters import EXPIRES
from dscheck.checker.notation.processes.blocks import has_yield, walk_scope
from dscheck.checker.notation.processes.liveness import list_captured_names
from dscheck.common.generated_code import fill_expression, map_children
from dscheck.common.syntax import list_bound_names, list_parameters

Inner = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda | ast.ClassDef
_LOOPS = (ast.For, ast.AsyncFor, ast.While)


def find_stale_captures(function: ast.FunctionDef, saved: Collection[str]) -> Iterator[tuple[Inner, str]]:
    """Yield each such function with the variable. `saved` are the locals that some frame has."""
    nodes = [node for statement in function.body for node in walk_scope(statement)]
    everywhere = list(ast.walk(function))
    assignments = Counter([*list_parameters(function), *list_bound_names(function.body)])
    changing = {name for name, count in assignments.items() if count > 1}
    changing.update(list_bound_names(node for node in nodes if isinstance(node, _LOOPS)))
    changing.update(name for node in everywhere if isinstance(node, ast.Nonlocal) for name in node.names)
    dropped = {part for node in nodes if isinstance(node, ast.Call) for part in _list_dropped(node)}
    named = {node.value: node.targets for node in nodes if isinstance(node, ast.Assign)}
    for inner in (node for node in nodes if isinstance(node, Inner)):
        name = getattr(inner, "name", None)
        if isinstance(inner, ast.Lambda) and len(named.get(inner, ())) == 1:
            name = getattr(named[inner][0], "id", None)
        uses = (one for one in everywhere if isinstance(one, ast.Name) and one.id == name)
        is_only_called = all(one in dropped or isinstance(one.ctx, ast.Store) for one in uses)
        is_generator = isinstance(inner, ast.AsyncFunctionDef) or (
            isinstance(inner.body, list) and any(map(has_yield, inner.body))
        )
        if inner in dropped or (name and name not in saved and is_only_called and not is_generator):
            continue
        later = [one for one in function.body if (one.end_lineno or 0) >= inner.lineno and one is not inner]
        for variable in sorted(list_captured_names(inner) & assignments.keys()):
            if variable in changing or variable in list_bound_names(later):
                yield inner, variable


def mark_expiring(function: ast.FunctionDef, errors: Mapping[ast.AST, str]) -> ast.FunctionDef:
    """Return a copy of a definition, in which these lambdas raise their errors when they are stored."""

    def convert(node: Any) -> Any:
        new = map_children(node, convert)
        if node not in errors:
            return new
        error = ast.copy_location(ast.Constant(errors[node]), node)
        return fill_expression("EXPIRE(LAMBDA, ERROR)", node, EXPIRE=_expire, LAMBDA=new, ERROR=error)

    return map_children(function, convert)


def _expire(function: Callable[..., Any], error: str) -> Callable[..., Any]:
    vars(function)[EXPIRES] = error
    return function


def _list_dropped(call: ast.Call) -> Iterator[ast.expr]:
    """Yield the parts of a call that may be functions, but that it does not keep."""
    yield call.func
    yield from (keyword.value for keyword in call.keywords if keyword.arg == "key")
    if getattr(call.func, "id", None) in ("map", "filter", "reduce"):  # no state can hold their iterators
        yield from call.args[:1]
