"""Decides whether the result of a call is only logged. A method may then read a clock:

    started = time.perf_counter()
    handle(request)
    log.debug("took %.3f s", time.perf_counter() - started)

The value is followed through arithmetic, formatting and the locals of one function.
"""

import ast
import logging
import sys
from functools import lru_cache
from inspect import getattr_static
from itertools import islice
from types import CodeType, FrameType
from typing import Final

from dscheck.common.syntax import find_definition

LOG_METHODS: Final = ("debug", "info", "warning", "error", "exception", "critical", "log")
_CONVERSIONS: Final = ("round", "int", "float", "str", "format", "isoformat", "strftime", "total_seconds")
_PASSING_ON: Final = (
    ast.BinOp | ast.JoinedStr | ast.FormattedValue | ast.Attribute | ast.Tuple | ast.Dict | ast.keyword
)


def is_only_logged(frame: FrameType) -> bool:
    """This is about the call that the frame is making."""
    statements = _find_receivers(frame.f_code, frame.f_lasti)
    return bool(statements) and all(_is_logging(call, frame) for call in statements)


@lru_cache(maxsize=256)
def _find_receivers(code: CodeType, offset: int) -> list[ast.Call]:
    """Return the statements, each a call, that get the result of a call; none if it has any other use."""
    if (found := find_definition(code)) is None:
        return []
    definition, _ = found
    parents = {child: node for node in ast.walk(definition) for child in ast.iter_child_nodes(node)}
    _, line, _, column = next(islice(code.co_positions(), offset // 2, None))
    calls = (node for node in parents if isinstance(node, ast.Call))
    pending: list[ast.AST] = [one for one in calls if (one.end_lineno, one.end_col_offset) == (line, column)]
    reads = [node for node in parents if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)]
    # A state may hold the locals of a paused function, and those of a closure.
    pauses = (ast.Yield, ast.YieldFrom, ast.Await, ast.AsyncFor, ast.AsyncWith)
    may_pause = any(isinstance(node, pauses) for node in parents)
    temporary = set() if may_pause else set(code.co_varnames) - set(code.co_cellvars)
    receivers = []
    while pending:
        match parent := parents[pending.pop()]:
            case ast.Call() if isinstance(parents[parent], ast.Expr):
                receivers.append(parent)
            case ast.Call(ast.Name(name) | ast.Attribute(_, name)) if name in _CONVERSIONS:
                pending.append(parent)
            case ast.Assign([ast.Name(name)]) if name in temporary:
                pending += [read for read in reads if read.id == name]
                reads = [read for read in reads if read.id != name]
            case _ if isinstance(parent, _PASSING_ON):
                pending.append(parent)
            case _:
                return []
    return receivers


def _is_logging(call: ast.Call, frame: FrameType) -> bool:
    match call.func:
        case ast.Attribute(ast.Call(function), name) if name in LOG_METHODS:
            return _look_up(function, frame) is logging.getLogger
        case ast.Attribute(owner, name) if name in LOG_METHODS:
            logger = _look_up(owner, frame)
            return logger is logging or isinstance(logger, logging.Logger | logging.LoggerAdapter)
    files = (keyword.value for keyword in call.keywords if keyword.arg in ("file", None))
    return _look_up(call.func, frame) is print and all(_look_up(file, frame) is sys.stderr for file in files)


def _look_up(node: ast.expr, frame: FrameType) -> object:
    """Return the value of a dotted name, without running any code; None if that is not possible."""
    match node:
        case ast.Name(name) if name in (*frame.f_code.co_varnames, *frame.f_code.co_freevars):
            return frame.f_locals.get(name)
        case ast.Name(name):
            return frame.f_globals.get(name, frame.f_builtins.get(name))
        case ast.Attribute(owner, name):
            return getattr_static(_look_up(owner, frame), name, None)
    return None
