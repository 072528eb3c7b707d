"""Finds the names and the classes of messages that the `yield`s of a process and its helpers may have.

If some `yield` has a computed value, every string and class that their code names counts.
"""

import ast
import inspect
from collections.abc import Iterator
from types import FunctionType
from typing import Any, NamedTuple

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.model_code import ModelCode
from dscheck.checker.notation.processes.positions import Position, parse_position
from dscheck.checker.notation.source import format_line
from dscheck.common.syntax import list_syntax
from dscheck.common.user_frames import nested_codes


class Yields(NamedTuple):
    names: frozenset[str]
    waiting_names: frozenset[str]
    """The names of the `yield`s at which the process can only take a message."""
    awaited: tuple[type[Any], ...]
    may_step: bool
    """False only if none of them can go on without a message."""
    computed: tuple[str, ...]
    """The files and lines of those whose value is not a valid constant."""


def find_yields(function: FunctionType, code: ModelCode) -> Yields:
    functions = code.list_called(function, by_lookup=_has_helper(function))
    located = [pair for one in functions for pair in _list_positions(one)]
    found = [position for _, position in located]
    if None in found:
        found += [parse_position(value) for one in functions for value in _list_named_values(one, code)]
        found.append(Position(None))
    positions = [position for position in found if position is not None]
    names = frozenset(position.name for position in positions if position.name is not None)
    return Yields(
        names,
        names.difference(position.name for position in positions if position.may_step),
        tuple(dict.fromkeys(cls for position in positions for cls in position.awaited)),
        any(position.may_step for position in positions) or _has_helper(function),
        tuple(place for place, position in located if position is None),
    )


def _has_helper(function: FunctionType) -> bool:
    """The search by names may miss a helper, such as one of an installed package."""
    return any(isinstance(node, ast.YieldFrom) for node in list_syntax(function.__code__) or ())


def evaluate_position(value: ast.expr | None, function: FunctionType) -> Position | None:
    """Return the position that a `yield` of this function gives; None unless it is constant and valid."""
    if value is None:
        return Position(None)
    local = {
        name for code in nested_codes(function.__code__) for name in (*code.co_varnames, *code.co_cellvars)
    }
    if any(isinstance(part, ast.Call) or getattr(part, "id", None) in local for part in ast.walk(value)):
        return None
    try:
        return parse_position(eval(ast.unparse(value), function.__globals__, list_captured(function)))
    except Exception:  # the step that gets there reports it
        return None


def _list_positions(function: FunctionType) -> Iterator[tuple[str, Position | None]]:
    if any(code.co_flags & inspect.CO_GENERATOR for code in nested_codes(function.__code__)):
        for node in list_syntax(function.__code__) or ():
            if isinstance(node, ast.Yield):
                place = format_line(function.__code__.co_filename, node.lineno)
                yield place, evaluate_position(node.value, function)


def _list_named_values(function: FunctionType, code: ModelCode) -> Iterator[object]:
    values = code.list_named(function)
    values += [constant for nested in nested_codes(function.__code__) for constant in nested.co_consts]
    for value in values:  # it grows
        if type(value) in (tuple, list, frozenset):
            values += value
        else:
            yield value
