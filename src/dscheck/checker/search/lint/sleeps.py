"""`time.sleep` in a process. It looks like a pause, but no other step can happen during it.

An action is one step by definition, so a sleep there hides nothing.
"""

from __future__ import annotations

import ast
import time
from collections.abc import Iterator, Sequence
from inspect import isfunction, unwrap
from itertools import chain, pairwise
from types import FunctionType
from typing import Any

from dscheck.checker.notation.model import Model
from dscheck.checker.search.lint.methods import Method, quote
from dscheck.checker.search.lint.targets import guess_targets
from dscheck.common.annotations import read_signature


def check_sleeps(model: Model, methods: Sequence[Method]) -> Iterator[str]:
    called = {
        unwrap(function)
        for process in model.layout.processes
        for function in model.layout.code.list_called(process.function, by_lookup=False)
    }
    for method in methods:
        if method.function not in called:
            continue
        for node in method.syntax_nodes:
            if not isinstance(node, ast.Call) or not _calls_sleep(method, node, methods):
                continue
            if not _is_beside_pause(method, node) and not _is_switched_off(method, node):
                yield method.warn(node, f"{quote(node)} lets no other step happen; {_advise(method)}")


def _calls_sleep(method: Method, call: ast.Call, methods: Sequence[Method]) -> bool:
    """Also true of a call that leaves a parameter such as `sleep=time.sleep` at its default."""
    return any(
        _is_sleep(target) or (isfunction(target) and _keeps_sleep(call, target))
        for target in guess_targets(method, call.func, methods)
    )


def _is_sleep(target: Any) -> bool:
    if isfunction(target) and target.__name__ == "<lambda>":  # it is no `Method`, so its names must do
        names = target.__code__.co_names
        values = map(target.__globals__.get, names)
        return any(value is time.sleep or (value is time and "sleep" in names) for value in values)
    return target is time.sleep


def _keeps_sleep(call: ast.Call, function: FunctionType) -> bool:
    keywords = [keyword.arg for keyword in call.keywords]
    if None in keywords or any(isinstance(argument, ast.Starred) for argument in call.args):
        return False
    defaults = (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
    if not any(map(_is_sleep, defaults)):
        return False
    parameters = [
        one for one in read_signature(function).parameters.values() if one.name not in ("self", "cls")
    ]
    return any(_is_sleep(one.default) and one.name not in keywords for one in parameters[len(call.args) :])


def _is_switched_off(method: Method, call: ast.Call) -> bool:
    """Return whether a call is under an `if` on a constant or a parameter that is false."""
    for node in method.syntax_nodes:
        if isinstance(node, ast.If) and any(call in ast.walk(statement) for statement in node.body):
            value = method.find_global(node.test)
            match node.test:
                case ast.Attribute(value=ast.Name("self"), attr=name) if issubclass(method.owner, Model):
                    value = vars(method.model).get(name)
            if isinstance(value, int | float) and not value:
                return True
    return False


def _is_beside_pause(method: Method, call: ast.Call) -> bool:
    """Return whether a `yield` comes directly before or after a call, so that no race is hidden."""
    for parent in ast.walk(method.node):
        if isinstance(parent, ast.Yield) and parent.value is call:
            return True
        blocks = (block for _, block in ast.iter_fields(parent) if isinstance(block, list))
        for pair in chain.from_iterable(map(pairwise, blocks)):
            values = [statement.value for statement in pair if isinstance(statement, ast.Expr)]
            if call in values and any(isinstance(value, ast.Yield) for value in values):
                return True
    return False


def _advise(method: Method) -> str:
    if isinstance(method.node, ast.AsyncFunctionDef):
        return "for a pause, write `await asyncio.sleep(...)`"
    if method.kind:
        return "for a pause, write `yield`"
    return f"for a pause, write `yield`, and call {method.node.name} with `yield from`"
