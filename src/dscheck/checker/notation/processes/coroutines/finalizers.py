"""Finds code that Python runs when it frees an object: `__del__`, and the `finally` of a generator.

A search copies objects in every step, and drops a local after its last use. So such code runs at other times
than in Python, and its effects are lost.
"""

import ast
import weakref
from collections.abc import Iterator
from functools import lru_cache
from inspect import isfunction
from types import CodeType, GeneratorType
from typing import Any, Final

from dscheck.checker.notation.processes.blocks import has_cleanup
from dscheck.checker.notation.processes.coroutines.turn import current_turn
from dscheck.checker.notation.processes.generators import Copyable, find_code, find_function
from dscheck.checker.notation.source import format_line
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.syntax import find_definition

_WITHOUT_EFFECT: Final = frozenset(
    (
        *("print", "warn", "_warn", "debug", "info", "warning", "error", "call_exception_handler"),
        *("getattr", "hasattr", "isinstance", "type", "len", "repr", "str", "format"),
    )
)
"""The functions and methods that a `__del__` calls if it only reports a leak."""
_PROBLEM: Final = "is not modelled, so its effects may be missed; release the object in `finally` or `with`"


@lru_cache(maxsize=1024)
def describe_finalizer(cls: type) -> Doubt | None:
    """Return a doubt if freeing an instance may have an effect."""
    if cls is weakref.finalize:
        return Doubt(f"weakref.finalize {_PROBLEM}", name=name_doubt("finalizer", "weakref"))
    method = getattr(cls, "__del__", None)
    if not isfunction(method):
        return None
    code = method.__code__
    definition, _ = find_definition(code) or (None, "")
    if definition is not None and not any(map(_may_have_effect, ast.walk(definition))):
        return None
    reason = f"{method.__qualname__} ({format_line(code.co_filename, code.co_firstlineno)}) {_PROBLEM}"
    return Doubt(reason, name=name_doubt("finalizer", cls.__name__))


def _may_have_effect(node: ast.AST) -> bool:
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
            return name not in _WITHOUT_EFFECT
        case ast.Attribute() | ast.Subscript():
            return not isinstance(node.ctx, ast.Load)
    return isinstance(node, ast.Call | ast.AugAssign | ast.With | ast.Global | ast.Nonlocal)


def check_loop(generator: Copyable) -> None:
    """Translated code calls this when a `for` loop with a pause begins."""
    reference, frame = generator
    for code in filter(_has_cleanup, [find_code(find_function(reference)), *_list_generators(frame)]):
        reason = (
            f"{code.co_name} ({format_line(code.co_filename, code.co_firstlineno)}) has a `finally` or "
            "`with` that is skipped if a loop with `await` ends early; define it with `async def`"
        )
        current_turn.get().processes.doubts.add(
            Doubt(reason, name=name_doubt("skipped-cleanup", code.co_name))
        )


def _list_generators(arguments: tuple[Any, ...]) -> Iterator[CodeType]:
    """Yield the code of each generator among the arguments of a function such as `enumerate` or `zip`."""
    for argument in arguments:
        if type(argument) is tuple:
            yield from _list_generators(argument)
        elif type(argument) is GeneratorType:
            yield argument.gi_code


@lru_cache(maxsize=1024)
def _has_cleanup(code: CodeType) -> bool:
    definition, _ = find_definition(code) or (None, "")
    return isinstance(definition, ast.FunctionDef) and has_cleanup(definition)
