"""Finds the services that an expression in the model's source may stand for.

    def count(database):              the parameter has no annotation,
        return database.rows("t")
    count(self.db)                    but this call shows that it is the service in `self.db`

It follows a value back through assignments, loops, arguments, results and containers, until it reaches an
attribute in which `setup` has stored a service, or an expression whose class is known. A container stands for
all services in it, and a consumer for its log. What a service returns stands for none.
"""

import ast
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final, get_args

from dscheck.checker.notation.actions import choose
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.presentation import is_service
from dscheck.checker.search.lint.methods import Method

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

type _Source = tuple[Method, ast.expr]
_SELECTORS: Final = (choose, enumerate, iter, list, max, min, next, reversed, sorted, tuple, zip)
"""The functions whose result has items of their arguments."""


class ServiceReferences:
    def __init__(self, model: Model, methods: Sequence[Method]) -> None:
        self._holders = (model, *model.layout.nodes)
        self.services = list(filter(is_service, model.layout.nodes))
        self._methods = methods

    def select_owners(
        self, method: Method, attribute: ast.Attribute, candidates: Sequence[Node]
    ) -> list[Node]:
        """Return those of some services that may stand before the dot."""
        if not candidates:
            return []
        found = self._find(method, attribute.value, set())
        classes = method.list_owner_classes(attribute)
        if any(issubclass(cls, VariableOwner) for cls in classes):
            candidates = [service for service in candidates if type(service) in classes]
        return [service for service in candidates if service in found]

    def _find(self, method: Method, node: ast.expr, seen: set[ast.expr]) -> list[Node]:
        if node in seen:
            return []
        seen.add(node)
        found = _list_services(method.find_global(node))
        if isinstance(node, ast.Attribute):
            found += [one for holder in self._holders for one in _list_services(vars(holder).get(node.attr))]
        for source in self._list_sources(method, node):
            found += self._find(*source, seen)
        return found or self._select_by_type(method.infer(node))

    def _select_by_type(self, hint: Any) -> list[Node]:
        classes = tuple(
            one for one in (hint, *get_args(hint)) if isinstance(one, type) and issubclass(one, Node)
        )
        return [service for service in self.services if isinstance(service, classes)]

    def _list_sources(self, method: Method, node: ast.expr) -> Iterator[_Source]:
        """Yield the expressions from which this one may get its value."""
        match node:
            case ast.Name(id=name):
                yield from _list_assigned(method, ast.Name, name)
                yield from self._list_arguments(method, name)
            case ast.Attribute(attr=name):
                for other in self._methods:
                    yield from _list_assigned(other, ast.Attribute, name)
                yield from self._list_results(name)  # of a property
            case ast.Call(func=ast.Attribute(value=owner, attr="subscribe" | "get" | "values" | "items")):
                yield method, owner
            case ast.Call(func=function, args=arguments):
                yield from self._list_results(_get_last_name(function))
                if any(method.find_global(function) is selector for selector in _SELECTORS):
                    yield from ((method, argument) for argument in arguments)
            case ast.Await(ast.Call(func=function)) | ast.YieldFrom(ast.Call(func=function)):
                yield from self._list_results(_get_last_name(function))
            case ast.Subscript(value=inner) | ast.NamedExpr(value=inner):
                yield method, inner
            case ast.IfExp(body=first, orelse=second):
                yield from ((method, first), (method, second))
            case ast.Tuple(parts) | ast.List(parts) | ast.BoolOp(values=parts) | ast.Dict(values=parts):
                yield from ((method, part) for part in parts)

    def _list_arguments(self, method: Method, name: str) -> Iterator[_Source]:
        """Yield what the calls of a method pass for a parameter."""
        declared = method.node.args
        positional = [one.arg for one in (*declared.posonlyargs, *declared.args) if one.arg != "self"]
        if name not in (*positional, *(one.arg for one in declared.kwonlyargs)):
            return
        callee = method.owner.__name__ if method.node.name == "__init__" else method.node.name
        for other in self._methods:
            for call in other.syntax_nodes:
                if isinstance(call, ast.Call) and _get_last_name(call.func) == callee:
                    passed = [*zip(positional, call.args, strict=False)]
                    passed += [(one.arg or "", one.value) for one in call.keywords]
                    yield from ((other, value) for parameter, value in passed if parameter == name)

    def _list_results(self, name: str) -> Iterator[_Source]:
        for method in self._find_methods(name):
            returns = (one for one in method.syntax_nodes if isinstance(one, ast.Return))
            yield from ((method, one.value) for one in returns if one.value is not None)

    def _find_methods(self, name: str) -> list[Method]:
        return [method for method in self._methods if method.node.name == name]


def _list_assigned(method: Method, kind: type[ast.Name | ast.Attribute], name: str) -> Iterator[_Source]:
    """Yield the values that a method assigns to a local or an attribute, alone or with others."""
    pairs: list[tuple[ast.expr, ast.expr]] = []
    for node in method.syntax_nodes:
        if isinstance(node, ast.Assign):
            pairs += [(target, node.value) for target in node.targets]
        elif isinstance(node, ast.AnnAssign | ast.NamedExpr) and node.value is not None:
            pairs.append((node.target, node.value))
        elif isinstance(node, ast.comprehension | ast.For):
            pairs.append((node.target, node.iter))
    for target, value in pairs:
        yield from ((method, part) for part in _select_parts(target, value, kind, name))


def _select_parts(target: ast.expr, value: ast.expr, kind: type, name: str) -> Iterator[ast.expr]:
    """Yield the parts of a value that an assignment stores under a name."""
    if isinstance(target, ast.Tuple | ast.List):
        parts = [value] * len(target.elts)
        if isinstance(value, ast.Tuple) and len(value.elts) == len(parts):
            parts = value.elts
        for inner, part in zip(target.elts, parts, strict=True):
            yield from _select_parts(inner, part, kind, name)
    elif type(target) is kind and _get_last_name(target) == name:
        yield value


def _get_last_name(node: ast.expr) -> str:
    """Return the last name of `a` or `a.b`."""
    return node.id if isinstance(node, ast.Name) else node.attr if isinstance(node, ast.Attribute) else ""


def _list_services(value: object) -> list[Node]:
    """Return a service, or those in a container."""
    items = (
        value.values() if isinstance(value, dict) else value if isinstance(value, list | tuple) else [value]
    )
    return list(filter(is_service, items))
