"""`time.sleep` in a process. It looks like a pause, but no other step can happen during it.

The search records the lines at which a process has slept (notation/randomness.py). An action is one step
by definition, so a sleep there hides nothing.
"""

import ast
import time
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain, pairwise
from pathlib import Path
from typing import TYPE_CHECKING

from dscheck.checker.notation.source import format_line
from dscheck.checker.search.lint.methods import Method
from dscheck.common.account import Doubt, name_doubt

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System


def check_sleeps(system: System, methods: Sequence[Method]) -> Iterator[Doubt]:
    if system.surroundings is None or not system.model.layout.processes:
        return
    for file, line in sorted(system.surroundings.sleeps.union(_find_partial_sleeps(system, methods))):
        in_file = (method for method in methods if method.function.__code__.co_filename == file)
        method = next((method for method in in_file if _has_line(method.node, line)), None)
        if method is None or not _is_beside_pause(method, line):
            reason = f"{format_line(file, line)}: `time.sleep` lets no other step happen"
            name = name_doubt("sleep", method.node.name if method else Path(file).stem)
            yield Doubt(reason, _advise(method), name=name)


def _find_partial_sleeps(system: System, methods: Sequence[Method]) -> Iterator[tuple[str, int]]:
    """Python reports no call that a `partial` makes, so these come from the source."""
    layout = system.model.layout
    called = layout.code.list_called(*(process.function for process in layout.processes), by_lookup=False)
    for method in methods:
        for call in (node for node in method.syntax_nodes if isinstance(node, ast.Call)):
            callee = method.find_global(call.func)
            if type(callee) is partial and callee.func is time.sleep and method.function in called:
                yield method.function.__code__.co_filename, call.lineno


def _has_line(node: ast.stmt | ast.expr, line: int) -> bool:
    return node.lineno <= line <= (node.end_lineno or node.lineno)


def _is_beside_pause(method: Method, line: int) -> bool:
    """Return whether a `yield` comes directly before or after a line, so that no race is hidden."""
    for parent in ast.walk(method.node):
        if isinstance(parent, ast.Yield) and _has_line(parent, line):
            return True
        blocks = (block for _, block in ast.iter_fields(parent) if isinstance(block, list))
        for pair in chain.from_iterable(map(pairwise, blocks)):
            values = [statement.value for statement in pair if isinstance(statement, ast.Expr)]
            has_pause = any(isinstance(value, ast.Yield) for value in values)
            if has_pause and any(_has_line(value, line) for value in values):
                return True
    return False


def _advise(method: Method | None) -> str:
    if method is not None and isinstance(method.node, ast.AsyncFunctionDef):
        return "for a pause, write `await asyncio.sleep(...)`"
    if method is None or method.kind:
        return "for a pause, write `yield`"
    return f"for a pause, write `yield`, and call {method.node.name} with `yield from`"
