"""`time.sleep` in a process. It looks like a pause, but no other step can happen during it.

An action is one step by definition, so a sleep there hides nothing.
"""

from __future__ import annotations

import ast
import time
from collections.abc import Iterator, Sequence
from inspect import unwrap
from itertools import chain, pairwise

from dscheck.checker.notation.find_globals import find_named_objects
from dscheck.checker.notation.model import Model
from dscheck.checker.search.lint.methods import Method, quote
from dscheck.checker.search.lint.targets import list_targets


def check_sleeps(model: Model, methods: Sequence[Method]) -> Iterator[str]:
    called = {
        unwrap(function)
        for process in model.layout.processes
        for function in find_named_objects(type(model)).list_called(process.declared.function)
    }
    for method in methods:
        if method.function not in called:
            continue
        for node in method.syntax_nodes:
            if isinstance(node, ast.Call) and _is_sleep(method, node) and not _is_beside_pause(method, node):
                yield method.warn(node, f"{quote(node)} lets no other step happen; {_advise(method)}")


def _is_sleep(method: Method, call: ast.Call) -> bool:
    return any(target is time.sleep for target in list_targets(method, call.func))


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
