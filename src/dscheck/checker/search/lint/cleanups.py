"""A generator whose `finally` a process skips.

    for row in self.locked_rows():     Python closes the generator after the `break`, which runs its `finally`
        yield
        break

A loop with a pause keeps only a copy of the generator's frame, and drops that. Coroutines get their doubt
as they run (notation/processes/coroutines/finalizers.py).
"""

import ast
from collections.abc import Iterator, Sequence
from inspect import isgeneratorfunction

from dscheck.checker.notation.processes.blocks import has_cleanup, has_yield
from dscheck.checker.search.lint.methods import Method, quote
from dscheck.checker.search.lint.targets import guess_targets
from dscheck.common.account import Doubt


def check_cleanups(methods: Sequence[Method]) -> Iterator[Doubt]:
    generators = [method for method in methods if isgeneratorfunction(method.function)]
    with_cleanup = {id(method.function) for method in generators if has_cleanup(method.node)}
    for method in generators:
        for call in _list_abandoned_calls(method):
            if not with_cleanup.isdisjoint(map(id, guess_targets(method, call.func, methods))):
                yield method.doubt(
                    "skipped-cleanup",
                    call,
                    f"{quote(call)} has a `finally` or `with` that is skipped if this loop ends early; "
                    "move that around the loop",
                )


def _list_abandoned_calls(method: Method) -> Iterator[ast.Call]:
    """Yield the calls in the iterable of each loop that pauses, and may end before its last item."""
    may_catch = any(isinstance(node, ast.ExceptHandler) for node in method.syntax_nodes)
    for loop in method.syntax_nodes:
        if not (isinstance(loop, ast.For) and has_yield(loop)):
            continue
        if may_catch or any(isinstance(node, ast.Break | ast.Return | ast.Raise) for node in ast.walk(loop)):
            yield from (node for node in ast.walk(loop.iter) if isinstance(node, ast.Call))
