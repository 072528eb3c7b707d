"""The methods that a user wrote for a model and its nodes, as syntax trees with the types of expressions.

Take this handler:

    def on_vote(self, s: Server, m: Vote) -> None:
        require(s.role == Role.CANDIDATE)

`infer` gives the declared type of the expression `s.role`, by way of the annotation of `s`. `find_global`
gives the value of `Role.CANDIDATE`. Types come from annotations, and from a few calls of the notation, such
as `self.all(Server)`. `Any` stands for an unknown type, and `UNKNOWN` for an unknown value.
"""

import ast
import builtins
from collections.abc import Iterator
from enum import Enum
from functools import cached_property
from inspect import getattr_static, isfunction, ismodule, unwrap
from types import FunctionType, GenericAlias, NoneType
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.libraries import find_module, find_package
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.members import is_user_class
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.source import format_line, list_functions, read_model_file
from dscheck.checker.search.lint.finite_types import (
    evaluate,
    find_annotation,
    find_entry_type,
    find_item_type,
)
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.annotations import list_alternatives, read_annotations
from dscheck.common.syntax import NamedFunction

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

UNKNOWN: Final = object()
_MAX_QUOTE: Final = 60


def list_classes(model: Model) -> list[type]:
    """Return the class of a model, followed by those of its nodes, without their bases."""
    return list(dict.fromkeys(map(type, (model, *model.layout.nodes))))


def list_methods(model: Model) -> list[Method]:
    """Return the user's methods that no override replaces, and the helpers that these may call.

    Those without source are left out.
    """
    kinds = {unwrap(declared.function): declared.kind for declared in model.layout.declared}
    classes: dict[FunctionType, tuple[type, type]] = {}
    for cls in list_classes(model):
        for owner in filter(is_user_class, cls.__mro__):
            for function in list_functions(owner):
                if not _is_replaced(cls, function):
                    classes.setdefault(function, (cls, owner))
    if classes:  # a model of the catalogue has none
        classes |= {helper: (owner, owner) for helper, owner in _list_helpers(model, list(classes))}
    methods: dict[NamedFunction, Method] = {}
    for function, (cls, owner) in classes.items():
        source = read_model_file(function.__code__.co_filename)
        if source and (node := source.find_function(function.__code__)):
            methods.setdefault(node, Method(model, cls, owner, function, node, kinds.get(function, "")))
    return sorted(
        methods.values(), key=lambda method: (method.function.__code__.co_filename, method.node.lineno)
    )


def _list_helpers(model: Model, methods: list[FunctionType]) -> Iterator[tuple[FunctionType, type]]:
    """Yield the other functions that the user can edit, each with its class, or else that of the model."""
    code = model.layout.code
    owners = {function: cls for cls in code.list_classes(code.with_setup) for function in list_functions(cls)}
    bases = {base for cls in list_classes(model) for base in cls.__mro__}
    for function in code.list_called(*methods, by_lookup=False):
        module, owner = find_module(function), owners.get(function)
        is_editable = find_package(module) != "dscheck" and not code.libraries.is_third_party(module)
        is_method = owner is not None and (owner in bases or issubclass(owner, VariableOwner))
        if is_editable and not is_method:
            yield function, owner or type(model)


def _is_replaced(cls: type, function: FunctionType) -> bool:
    """Return whether `cls` removes an inherited method by setting it to None, or overrides it.

    An override that mentions the method's name is assumed to call it through `super()`, and so does not
    count.
    """
    member = getattr_static(cls, function.__name__, function)
    if not isfunction(member):
        return member is None
    return unwrap(member) is not function and function.__name__ not in unwrap(member).__code__.co_names


class Method:
    """A method or helper. `cls` is the class of its `self`, and `owner` the one that defines it."""

    def __init__(
        self, model: Model, cls: type, owner: type, function: FunctionType, node: NamedFunction, kind: str
    ) -> None:
        self.model, self.cls, self.owner, self.function, self.node = model, cls, owner, function, node
        self.kind = kind
        """Its decorator, such as "action" or "always"; empty for a helper."""
        self.syntax_nodes = [inner for statement in node.body for inner in ast.walk(statement)]
        self._types: dict[str, Any] = {}

    def locate(self, node: ast.expr | ast.stmt | ast.pattern, text: str) -> str:
        return f"{self.node.name} ({format_line(self.function.__code__.co_filename, node.lineno)}): {text}"

    def doubt(self, kind: str, node: ast.expr | ast.stmt | ast.pattern, text: str) -> Doubt:
        """Return a doubt about a line of the method, with the name `kind:method`."""
        return Doubt(self.locate(node, text), name=name_doubt(kind, self.node.name))

    def find_global(self, node: ast.expr) -> Any:
        """Return the value of a literal, a global name, or a member of an enum or module; else UNKNOWN."""
        match node:
            case ast.Constant(value=value):
                return value
            case ast.Name(id=name) if name not in self._bindings:
                if name in self.function.__code__.co_freevars:
                    return list_captured(self.function).get(name, UNKNOWN)
                return self.function.__globals__.get(name, getattr(builtins, name, UNKNOWN))
            case ast.Attribute(value=inner, attr=name):
                owner = self.find_global(inner)
                if isinstance(owner, type) and issubclass(owner, Enum):
                    return owner.__members__.get(name, UNKNOWN)
                return vars(owner).get(name, UNKNOWN) if ismodule(owner) else UNKNOWN
        return UNKNOWN

    def list_owner_classes(self, node: ast.Attribute) -> list[type]:
        """Return the classes that the object before the dot may have; an empty list if they are unknown.

        For `Server | None`, only `Server` counts, since `None` has no variables. A declared class is replaced
        by those of its subclasses that the model has objects of, because the attribute may be declared only
        there.
        """
        alternatives = [
            alternative
            for alternative in list_alternatives(self.infer(node.value))
            if alternative is not NoneType
        ]
        if not all(isinstance(alternative, type) and alternative is not Any for alternative in alternatives):
            return []
        present = list_classes(self.model)
        classes: list[type] = []
        for declared in alternatives:
            subclasses = [cls for cls in present if declared in cls.__mro__]
            classes += subclasses or [declared]
        return classes

    def infer(self, node: ast.expr) -> Any:
        match node:
            case ast.Name(id=name):
                return self._infer_name(name)
            case ast.Attribute(attr=name):
                return _common_type([self._infer_member(cls, name) for cls in self.list_owner_classes(node)])
            case ast.Subscript(value=inner, slice=ast.Slice()):
                return _find_slice_type(self.infer(inner))
            case ast.Subscript(value=inner):
                return find_entry_type(self.infer(inner))
            case ast.Call(
                func=ast.Attribute(value=ast.Name("self"), attr="all" | "in_flight"), args=[argument]
            ):
                cls = self.find_global(argument)
                return GenericAlias(list, cls) if isinstance(cls, type) else Any
            case ast.Call(func=ast.Attribute(value=inner, attr="values"), args=[]):
                return GenericAlias(list, find_entry_type(self.infer(inner)))
            case ast.Call(func=ast.Name("choose"), args=[options]):
                return find_item_type(self.infer(options))
        return Any

    def _infer_member(self, cls: type, name: str) -> Any:
        """Return the type of an attribute.

        Attributes in which `setup` has stored nodes, such as `self.servers` or a node's `peers`, need no
        annotation. So their type comes from the actual nodes.
        """
        if issubclass(cls, Node) and name == "peers":
            peers = (peer for node in self.model.all(cls) for peer in node.peers)
            return GenericAlias(list, _common_type(list(map(type, peers))))
        value = vars(self.model).get(name) if cls is type(self.model) else None
        if isinstance(value, Node):
            return type(value)
        if isinstance(value, list | tuple) and value and all(isinstance(item, Node) for item in value):
            return GenericAlias(list, _common_type(list(map(type, value))))
        return find_annotation(cls, name, type(self.model))

    def _infer_name(self, name: str) -> Any:
        if name not in self._types:
            self._types[name] = Any  # ends the recursion for `x = x.next`
            self._types[name] = _common_type(
                [self._infer_binding(binding) for binding in self._bindings.get(name, ())]
            )
        return self._types[name]

    def _infer_binding(self, binding: ast.AST) -> Any:
        match binding:
            case ast.For(iter=items) | ast.comprehension(iter=items):
                return find_item_type(self.infer(items))
            case ast.Assign(value=value):
                return self.infer(value)
            case ast.arg(arg="self") if binding in self.node.args.args[:1]:
                # Several classes of nodes may inherit the method, but a model has only one class.
                return self.owner if issubclass(self.owner, Node) else self.cls
            case ast.arg(arg=name) if binding in self.node.args.args:
                return evaluate(read_annotations(self.function).get(name, Any), self.owner, type(self.model))
        return Any

    @cached_property
    def _bindings(self) -> dict[str, list[ast.AST]]:
        """For each local name, the syntax nodes that bind it.

        For `x = ...` and `for x in ...`, that is the whole assignment or loop, from which the type follows.
        For a parameter, it is the parameter. In any other case, such as `x, y = ...`, it is the name alone,
        and the type is unknown.
        """
        statements: dict[ast.AST, ast.AST] = {}
        bindings: dict[str, list[ast.AST]] = {}
        for node in (*ast.walk(self.node.args), *self.syntax_nodes):  # a statement comes before its target
            match node:
                case ast.For(target=target) | ast.comprehension(target=target) | ast.Assign(targets=[target]):
                    statements[target] = node
                case (
                    ast.Name(id=name, ctx=ast.Store())
                    | ast.arg(arg=name)
                    | ast.FunctionDef(name=name)
                    | ast.MatchAs(name=str(name))
                ):
                    bindings.setdefault(name, []).append(statements.get(node, node))
        return bindings

    def iter_comparisons(self) -> Iterator[tuple[ast.expr, ast.cmpop, ast.expr]]:
        """Yield each comparison of two operands, also those of a `match` statement."""
        for node in self.syntax_nodes:
            if isinstance(node, ast.Compare):
                yield from zip([node.left, *node.comparators], node.ops, node.comparators, strict=False)
            elif isinstance(node, ast.Match):
                for case in node.cases:
                    pattern = case.pattern
                    for option in pattern.patterns if isinstance(pattern, ast.MatchOr) else [pattern]:
                        if isinstance(option, ast.MatchValue):
                            yield node.subject, ast.Eq(), option.value


def _find_slice_type(hint: Any) -> Any:
    """Return the type of a slice. It is that of the whole only if this allows any length, as a list does."""
    origin = get_origin(hint) or hint
    has_any_length = origin in (list, str, bytes) or (origin is tuple and get_args(hint)[1:] == (...,))
    return hint if has_any_length else Any


def _common_type(types: list[Any]) -> Any:
    return types[0] if types and all(other == types[0] for other in types) else Any


def quote(node: ast.AST) -> str:
    text = ast.unparse(node)
    return f"`{text}`" if len(text) <= _MAX_QUOTE else f"`{text[: _MAX_QUOTE - 3]}...`"
