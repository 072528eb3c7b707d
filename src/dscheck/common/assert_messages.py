"""Recognises an `assert` whose message was meant as a second condition, which Python never checks.

>>> print(explain_message_condition(ast.parse("assert sold >= 0, stock >= 0").body[0]))
`stock >= 0` is the message of this assert, so it is not checked; join the conditions with `and`
>>> print(explain_message_condition(ast.parse("assert ok, error or 'no reply'").body[0]))
None
"""

import ast
from typing import Final

from dscheck.common.formatting import shorten

_PREDICATES: Final = frozenset({"all", "any", "bool", "callable", "hasattr", "isinstance", "issubclass"})
_PREDICATE_METHODS: Final = frozenset({"endswith", "isdisjoint", "issubset", "issuperset", "startswith"})
_PREDICATE_PREFIXES: Final = ("is_", "has_")


def explain_message_condition(node: ast.AST) -> str | None:
    """Return the fault and its fix if `node` is an `assert` whose message is a condition."""
    if not (isinstance(node, ast.Assert) and node.msg and _is_condition(node.msg)):
        return None
    message = shorten(ast.unparse(node.msg), 100)
    return f"`{message}` is the message of this assert, so it is not checked; join the conditions with `and`"


def _is_condition(node: ast.expr) -> bool:
    match node:
        case ast.Compare() | ast.UnaryOp(ast.Not()):
            return True
        case ast.BoolOp(values=operands):
            # `reply and reply.text` is a message, and so is `count > 1 and "several"`.
            return any(map(_is_condition, operands)) and not any(map(_is_text, operands))
        case ast.IfExp(body=first, orelse=second):
            return _is_condition(first) or _is_condition(second)
        case ast.Tuple(items):
            return bool(items) and all(map(_is_condition, items))
        case ast.Call(ast.Name(name)):
            return name in _PREDICATES or name.lstrip("_").startswith(_PREDICATE_PREFIXES)
        case ast.Call(ast.Attribute(attr=name)):
            return name in _PREDICATE_METHODS or name.lstrip("_").startswith(_PREDICATE_PREFIXES)
    return False


def _is_text(node: ast.expr) -> bool:
    match node:
        case ast.JoinedStr() | ast.Constant(str()):
            return True
        case ast.BoolOp(values=operands):
            return any(map(_is_text, operands))
    return False
