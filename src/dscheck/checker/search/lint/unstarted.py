"""Generators and coroutines that never run. As a condition, one is always true.

    self.acquire(me)       a generator, without `yield from`
    self.wallet.pay()      a coroutine, without `await`

A search sees those that an `async def` drops, and the coroutines that other functions drop. Python does not
report an unused generator, and `prove` and compiled steps run no Python, so the source is read too.
"""

import ast
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from inspect import iscoroutinefunction, isfunction, isgeneratorfunction
from typing import Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.source import format_line
from dscheck.checker.search.lint.methods import Method, quote
from dscheck.checker.search.lint.targets import guess_targets
from dscheck.checker.search.lint.unawaited import list_unawaited
from dscheck.common.account import Doubt, name_doubt

_ADVICE: Final = {
    "generator": "write `yield from` before it, in a @process or its helper",
    "coroutine": "write `await` before it, in an `async def` that is a @process or its helper",
    "context manager": "write `with` before it",
}
_MANAGER_CODE: Final = contextmanager(iter).__code__
"""All functions with that decorator share it."""
_COLLECTIONS: Final = (ast.Tuple, ast.List, ast.ListComp, ast.GeneratorExp)
_NEVER_ITERATING: Final = (
    ast.Expr,
    ast.If,
    ast.While,
    ast.Assert,
    ast.Match,
    ast.UnaryOp,
    ast.Compare,
)


def check_unstarted(model: Model, methods: Sequence[Method]) -> Iterator[Doubt]:
    yield from sorted(model.layout.processes.doubts, key=str)
    reported: set[tuple[str, int]] = set()
    for method in methods:
        for call, kind in _find_unstarted_calls(method, methods):
            lines = range(call.lineno, (call.end_lineno or call.lineno) + 1)
            reported.update((method.function.__code__.co_filename, line) for line in lines)
            can_delegate = isgeneratorfunction(method.function) and kind != "context manager"
            advice = "write `yield from` before it" if can_delegate else _ADVICE[kind]
            yield method.doubt("never-runs", call, f"{quote(call)} is a {kind} that never runs; {advice}")
    for file, line, caller, callee in list_unawaited():
        if (file, line) not in reported:
            place = f"{caller} ({format_line(file, line)})"
            reason = f"{place}: this call of {callee} never runs; {_ADVICE['coroutine']}"
            yield Doubt(reason, name=name_doubt("never-runs", caller))


def _find_unstarted_calls(method: Method, methods: Sequence[Method]) -> Iterator[tuple[ast.Call, str]]:
    if isinstance(method.node, ast.AsyncFunctionDef):  # its calls are watched as it runs
        return
    parents = {child: node for node in method.syntax_nodes for child in ast.iter_child_nodes(node)}

    def may_run(node: ast.AST, names: frozenset[str] = frozenset(), is_listed: bool = False) -> bool:
        match parent := parents.get(node):
            case (
                ast.Assign(targets=[ast.Name(id=name)])
                | ast.AnnAssign(target=ast.Name(id=name))
                | ast.NamedExpr(target=ast.Name(id=name))
            ):
                uses = (
                    one
                    for one in parents
                    if isinstance(one, ast.Name) and one.id == name and isinstance(one.ctx, ast.Load)
                )
                is_used = name not in names and any(may_run(use, names | {name}, is_listed) for use in uses)
                return is_used or (isinstance(parent, ast.NamedExpr) and may_run(parent, names, is_listed))
            case ast.IfExp():
                return node is not parent.test and may_run(parent, names, is_listed)
            case ast.BoolOp(op=operator, values=[*_, last]):
                is_result = node is last or isinstance(operator, ast.Or)
                return is_result and may_run(parent, names, is_listed)
            case ast.For() | ast.comprehension():
                return node is parent.iter
            case ast.Call(func=ast.Name("all" | "any")):  # these test the items of a list of generators
                return not isinstance(node, _COLLECTIONS)
            case ast.Compare(ops=[ast.In() | ast.NotIn()]):
                return node is not parent.left
            case _ if isinstance(parent, _COLLECTIONS):
                return may_run(parent, names, True)
            case ast.BinOp() | ast.Subscript():  # only a list of generators supports these
                return is_listed
        return not isinstance(parent, _NEVER_ITERATING)

    for node in method.syntax_nodes:
        if isinstance(node, ast.Call) and not may_run(node) and (kind := _classify(method, node, methods)):
            yield node, kind


def _classify(method: Method, call: ast.Call, methods: Sequence[Method]) -> str:
    """Return the key in `_ADVICE` of what a call gives; nothing if it may give anything else."""
    kinds = {_classify_target(target, methods) for target in guess_targets(method, call.func, methods)}
    return min(kinds) if kinds and all(kinds) else ""


def _classify_target(target: Any, methods: Sequence[Method]) -> str:
    if iscoroutinefunction(target) or isinstance(target, ast.AsyncFunctionDef):
        return "coroutine"
    if isgeneratorfunction(target) or (isinstance(target, ast.FunctionDef) and _has_yield(target)):
        return "generator"
    if isfunction(target) and target.__code__ is _MANAGER_CODE:
        return "context manager"
    for method in methods:
        if method.function is target:
            match [node.value for node in method.syntax_nodes if isinstance(node, ast.Return)]:
                case [ast.Call() as call]:  # it passes on the result of another function
                    kind = _classify(method, call, [other for other in methods if other is not method])
                    return "" if kind == "coroutine" else kind  # the search reports that one
    return ""


def _has_yield(node: ast.AST) -> bool:
    """One in an inner function does not count."""
    return any(
        isinstance(child, ast.Yield | ast.YieldFrom) or _has_yield(child)
        for child in ast.iter_child_nodes(node)
        if not isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda)
    )
