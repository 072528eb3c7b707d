"""A copy of a node that is stored or sent becomes the node itself. So it cannot serve as a snapshot."""

from __future__ import annotations

import ast
from collections.abc import Collection
from typing import TYPE_CHECKING

from dscheck.checker.notation.variables import variables_of
from dscheck.checker.search.lint.methods import Method, list_classes, list_methods, quote
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


def reject_reads_of_stored_copies(model: Model, holders: Collection[str]) -> None:
    """Raise ModelError if a method reads a node's variable through one of the holders of copies.

    A holder is a variable, as `Class.name`, or a class of messages.
    """
    variables = {name for cls in list_classes(model)[1:] for name in variables_of(cls)}
    for method in list_methods(model) if holders else ():
        aliases = _find_aliases(method, holders)
        for node in method.nodes:
            if not isinstance(node, ast.Attribute) or node.attr not in variables:
                continue
            if _is_held(method, node.value, holders, aliases):
                problem = f"{quote(node)} reads a stored copy of a node, which would change with the node"
                raise ModelError(method.warn(node, f"{problem}; store the values that you need instead"))


def _find_aliases(method: Method, holders: Collection[str]) -> set[str]:
    """Return the local names that are assigned from a holder, or that loop over one."""
    aliases: set[str] = set()
    for node in method.nodes:
        match node:
            case (
                ast.Assign(targets=[target], value=source)
                | ast.For(target=target, iter=source)
                | ast.comprehension(target=target, iter=source)
            ) if isinstance(target, ast.Name) and _is_held(method, source, holders, aliases):
                aliases.add(target.id)
    return aliases


def _is_held(method: Method, node: ast.expr, holders: Collection[str], aliases: Collection[str]) -> bool:
    """Return whether an expression is a holder, or a part of its value."""
    match node:
        case ast.Name(id=name):
            return name in aliases
        case ast.Subscript(value=inner) | ast.Call(func=ast.Attribute(value=inner)):
            return _is_held(method, inner, holders, aliases)
        case ast.Attribute(value=inner, attr=name):
            owners = [cls.__name__ for cls in method.list_owner_classes(node)]
            is_field = name not in ("src", "dst") and any(owner in holders for owner in owners)
            is_variable = any(holder.endswith(f".{name}") for holder in holders)
            return is_field or is_variable or _is_held(method, inner, holders, aliases)
    return False
