"""Describe the conditions of a temporal formula by their source text and the values of their operands.

If `j` is the model's node j1, then `lambda: j.done` is described as `j1.done`, and its values may be
(("j1.done", "False"),).
"""

import ast
import inspect
import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.nodes import Node
from dscheck.checker.traces.explain import Explainer, explain
from dscheck.checker.traces.finding import Bindings, Reason
from dscheck.checker.traces.operands import MAX_LISTED_VALUES, UNEXPLAINED
from dscheck.checker.traces.scope import Scope
from dscheck.common.annotations import read_signature
from dscheck.common.syntax import read_source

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
    source = read_source(function.__code__.co_filename, function.__globals__)
    definition = source and source.find_function(function.__code__)
    return ast.unparse(definition.body) if isinstance(definition, ast.Lambda) else None
