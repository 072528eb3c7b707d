"""Describe the conditions of a temporal formula by their source text and the values of their operands.

If `j` is the model's node j1, then `lambda: j.done` is described as `j1.done`, and its values may be
(("j1.done", "False"),).
"""

from __future__ import annotations

import ast
import inspect
import linecache
import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import lru_cache
from typing import Any

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.nodes import Node
from dscheck.checker.traces.explain import Explainer, explain
from dscheck.checker.traces.finding import Bindings, Reason
from dscheck.checker.traces.operands import MAX_LISTED_VALUES, UNEXPLAINED
from dscheck.checker.traces.scope import Scope
from dscheck.common.annotations import read_signature

_VARIABLE_OR_STRING = re.compile(r"""(?<![\w.])\w+\b(?!=[^=])|"[^"]*"|'[^']*'""")
"""A name that is no attribute and no keyword argument. Strings match as a whole, so their words do not."""


def describe_condition(function: Callable[[], Any]) -> str:
    """Return the body of a lambda, in which nodes have their names, or else the name of a function."""
    if (body := _find_lambda_body(function)) is not None:
        return _name_nodes(function, body)
    name = getattr(function, "__name__", type(function).__name__)
    return f"the lambda in line {function.__code__.co_firstlineno}" if name == "<lambda>" else name


def list_condition_values(function: Callable[[], Any], *, value: bool) -> Bindings:
    """Return the operands that give a condition this value in the state that the model currently reads."""
    reasons: Iterable[Reason] = ()
    with suppress(*UNEXPLAINED):
        if (source := _find_lambda_body(function)) is not None:
            body = ast.parse(source, mode="eval").body
            scope = Scope(source, {**function.__globals__, **_list_captured_and_defaults(function)})
            # Only the values are shown, so they must not come from a helper's own variables.
            reasons = list(Explainer(scope, depth=0).explain(body, value))
        elif not value:
            reasons = explain(function, depth=0)
    # An operand that is itself a node would be listed as `j1 = j1`, so the last line drops such pairs.
    values = {_name_nodes(function, text): shown for reason in reasons for text, shown in reason.values}
    return tuple((text, shown) for text, shown in values.items() if text != shown)[:MAX_LISTED_VALUES]


def _list_captured_and_defaults(function: Callable[[], Any]) -> dict[str, Any]:
    parameters = read_signature(function).parameters if inspect.isfunction(function) else {}
    return list_captured(function) | {name: parameter.default for name, parameter in parameters.items()}


def _name_nodes(function: Callable[[], Any], text: str) -> str:
    """Replace the variables that are bound to nodes in a part of a function: `j.done` becomes `j1.done`."""
    nodes = {
        name: node.name
        for name, node in _list_captured_and_defaults(function).items()
        if isinstance(node, Node)
    }
    return _VARIABLE_OR_STRING.sub(lambda match: nodes.get(match[0], match[0]), text)


def _find_lambda_body(function: Callable[[], Any]) -> str | None:
    """Return the body of a lambda on one line; None for other functions, or without source code."""
    if not inspect.isfunction(function) or function.__name__ != "<lambda>":
        return None
    code = function.__code__
    source = "".join(linecache.getlines(code.co_filename, function.__globals__))
    # A line may have several lambdas. This one is the innermost that encloses all its instructions.
    # Instructions that the compiler adds have no position, or the end column 0, and are skipped.
    starts = [(line, column) for line, _, column, end in code.co_positions() if line and end]
    enclosing = [
        syntax
        for syntax in _list_lambdas(source)
        if syntax.lineno == code.co_firstlineno
        and all(
            (syntax.lineno, syntax.col_offset) <= at < (syntax.end_lineno, syntax.end_col_offset)
            for at in starts
        )
    ]
    return ast.unparse(enclosing[-1].body) if enclosing and starts else None


@lru_cache(maxsize=1)
def _list_lambdas(source: str) -> list[ast.Lambda]:
    """Return the lambdas of a file, outer ones first."""
    try:
        return [syntax for syntax in ast.walk(ast.parse(source)) if isinstance(syntax, ast.Lambda)]
    except SyntaxError:  # the file has changed
        return []
