"""Finds the functions that an expression in a method stands for, such as `order.save` or `nap`.

    from time import sleep as nap      `nap` is `time.sleep`
    order = Order(hall)                `order.save` is `Order.save`
    order = make_order()               `order.save` is unknown; the guess is every method named `save`

A *target* is a value, or the definition of an inner function. A class also stands for its instances.
"""

import ast
import sys
from collections import deque
from collections.abc import Sequence
from functools import partial
from inspect import getattr_static, isdatadescriptor
from types import BuiltinFunctionType, FunctionType, MethodDescriptorType, MethodType
from typing import Any, Final

from dscheck.checker.notation.variables import Variable
from dscheck.checker.search.lint.methods import UNKNOWN, Method, list_classes

_COMMON_CLASSES: Final = (list, dict, set, deque, str)
"""An object of an unknown class may always be one of these."""


def list_targets(method: Method, node: ast.expr, outer: frozenset[str] = frozenset()) -> list[Any]:
    """Return all that an expression may be; nothing if that is unknown.

    `outer` has the local names that are being resolved, which ends the recursion for `x = x.next`.
    """
    targets = []
    match node:
        case ast.Name(id=name) if name not in outer:
            targets = _list_local_targets(method, name, outer | {name}) or [method.find_global(node)]
        case ast.Attribute(value=ast.Name("self"), attr=name) if _is_set_by_setup(method, node):
            targets = [vars(method.model)[name]]
        case ast.Attribute(value=inner, attr=name):
            owners = method.list_owner_classes(node) or list_targets(method, inner, outer)
            targets = [_find_member(owner, name) for owner in owners]
        case ast.Call(func=function):
            callees = list_targets(method, function, outer)
            targets = [callee if isinstance(callee, type) else UNKNOWN for callee in callees]
        case ast.IfExp(body=first, orelse=second):
            for branch in (first, second):
                targets += list_targets(method, branch, outer) or [UNKNOWN]
    return [] if any(target is UNKNOWN for target in targets) else list(map(_unbind, targets))


def guess_targets(method: Method, node: ast.expr, methods: Sequence[Method]) -> list[Any]:
    """As `list_targets`, but assume that an unknown object has one of the classes of `methods`."""
    if (targets := list_targets(method, node)) or not isinstance(node, ast.Attribute):
        return targets
    if method.list_owner_classes(node):  # the class is known, so the attribute is one of the instance
        return []
    classes = {*list_classes(method.model), *(other.owner for other in methods), *_COMMON_CLASSES}
    members = (getattr_static(cls, node.attr, None) for cls in classes)
    return [_unbind(member) for member in members if member is not None]


def are_functions(targets: Sequence[Any]) -> bool:
    kinds = (FunctionType, BuiltinFunctionType, MethodDescriptorType, ast.FunctionDef, ast.AsyncFunctionDef)
    return bool(targets) and all(isinstance(target, kinds) for target in targets)


def _find_member(owner: Any, name: str) -> Any:
    """A variable without an annotation is assumed to keep the class of its initial value."""
    if isinstance(owner, Variable):
        owner = type(owner.declared_as)
    return UNKNOWN if isdatadescriptor(owner) else getattr_static(owner, name, UNKNOWN)


def _is_set_by_setup(method: Method, node: ast.Attribute) -> bool:
    return method.infer(node.value) is type(method.model) and node.attr in vars(method.model)


def _list_local_targets(method: Method, name: str, outer: frozenset[str]) -> list[Any]:
    """Return a target, or UNKNOWN, for each place in a method that binds a name."""
    values: dict[ast.expr, ast.expr] = {}
    targets: list[Any] = []
    for node in (*ast.walk(method.node.args), *method.syntax_nodes):  # a statement comes before its parts
        match node:
            case (
                ast.Assign(targets=[left], value=value)
                | ast.AnnAssign(target=left, value=ast.expr() as value)
            ):
                values[left] = value
            case ast.Name(ctx=ast.Store()) if node.id == name:
                assigned = list_targets(method, values[node], outer) if node in values else []
                targets += assigned or [UNKNOWN]
            case ast.arg(arg=bound) | ast.MatchAs(name=bound) if bound == name:
                targets.append(UNKNOWN)
            case ast.FunctionDef() | ast.AsyncFunctionDef() if node.name == name:
                targets.append(UNKNOWN if node.decorator_list else node)
            case ast.Import() | ast.ImportFrom():
                aliases = (alias for alias in node.names if (alias.asname or alias.name) == name)
                targets += (_find_imported(node, alias.name) for alias in aliases)
    return targets


def _find_imported(statement: ast.Import | ast.ImportFrom, name: str) -> Any:
    if isinstance(statement, ast.Import):
        return sys.modules.get(name, UNKNOWN)
    if statement.level or statement.module not in sys.modules:
        return UNKNOWN
    return getattr_static(sys.modules[statement.module], name, UNKNOWN)


def _unbind(target: Any) -> Any:
    if isinstance(target, staticmethod | classmethod | MethodType):
        return target.__func__
    if isinstance(target, partial):
        return target.func
    return target
