"""Code that has no effect: a result that is dropped, or a method that has no decorator and is never called.

s.term == m.term             instead of an assignment, or of require(...)
s.votes.union({m.src})       the result is not assigned
Vote(term=s.term)            the message is not sent
term = m.term                instead of s.term = ...
order.save                   the method is not called
def timeout(self): ...       @action is missing
def may_vot(self): ...       in a subclass, instead of the override `may_vote`
"""

import ast
from collections.abc import Collection, Iterator, Sequence
from inspect import iscoroutinefunction, isfunction, isgeneratorfunction
from typing import Final

from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.formula_building import is_formula
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.source import read_model_file
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.search.lint.methods import Method, list_classes, quote
from dscheck.checker.search.lint.targets import are_functions, guess_targets
from dscheck.checker.search.lint.truth import is_boolean
from dscheck.common.account import Doubt
from dscheck.common.migration import describe_rename

_PURE_METHODS: Final = ("union", "intersection", "difference", "symmetric_difference", "_replace")
"""Methods of sets and named tuples that return a new value, and change nothing."""
_REFLECTION: Final = frozenset(("getattr", "methodcaller", "attrgetter"))
"""With one of these, a model may call any method by a computed name."""
_PLAIN_DECORATORS: Final = frozenset(
    ("override", "final", "property", "cached_property", "staticmethod", "classmethod", "cache", "lru_cache")
)
"""Any other decorator may register a method, to call it later."""


def check_statements(method: Method, methods: Sequence[Method]) -> Iterator[Doubt]:
    variables = {name for cls in list_classes(method.model) for name in variables_of(cls)}
    read = {
        node.id
        for node in method.syntax_nodes
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)
    }
    # A global or nonlocal name may be read elsewhere.
    read.update(
        name
        for node in method.syntax_nodes
        if isinstance(node, ast.Global | ast.Nonlocal)
        for name in node.names
    )
    for node in method.syntax_nodes:
        match node:
            case ast.Expr(value=value) if advice := _advise_on_dropped(method, value, methods):
                yield method.doubt("no-effect", node, f"{quote(value)} has no effect; {advice}")
            case ast.Assign(targets=[ast.Name(id=name)]) if name in variables and name not in read:
                advice = "write the variable's node, or `self`, before it"
                yield method.doubt(
                    "no-effect", node, f"`{name} = ...` sets a local name that is never read; {advice}"
                )


def _advise_on_dropped(method: Method, value: ast.expr, methods: Sequence[Method]) -> str:
    """Return the probable fix for an expression that is used as a statement; empty if it may be right."""
    match value:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()):
            return "write require(...) or `return` for a condition, and `=` for an assignment"
        case ast.BinOp(left=ast.Attribute() as variable):
            return f"assign the result to {quote(variable)}"
        case ast.Call(func=ast.Attribute(attr=name) as function) if name in _PURE_METHODS:
            # A method of the user's that merely has the same name may have an effect.
            is_own = bool(method.model.layout.code.list_by_name(name))
            return "" if is_own else f"assign the result to {quote(function.value)}"
        case ast.Call(func=function):
            cls = method.find_global(function)
            return "pass it to send(...)" if isinstance(cls, type) and issubclass(cls, Message) else ""
        case ast.Attribute(attr="clear" | "pop" | "popleft" | "sort" | "reverse"):
            return "add () to call it"
        case ast.Attribute() | ast.Name() if not _is_probe(method, value):
            return "add () to call it" if are_functions(guess_targets(method, value, methods)) else ""
    return ""


def _is_probe(method: Method, value: ast.expr) -> bool:
    """Return whether a statement tests that an attribute exists, by catching AttributeError."""
    for node in method.syntax_nodes:
        match node:
            case ast.Try(body=[ast.Expr(value=tried), *_], handlers=handlers) if tried is value:
                return any(one.type and method.find_global(one.type) is AttributeError for one in handlers)
    return False


def check_unused_methods(methods: Sequence[Method]) -> Iterator[Doubt]:
    """Yield a doubt for each unused method that is in a subclass, or looks like a step or property."""
    methods = [method for method in methods if issubclass(method.cls, VariableOwner)]
    files = {method.function.__code__.co_filename for method in methods}
    if methods:  # an application's coroutine may get the model, and call its methods
        files.update(methods[0].model.layout.processes.list_files())
    # A method counts as used if its name is used anywhere in the model's files.
    used = {name for source in filter(None, map(read_model_file, files)) for name in source.used_names}
    nodes = (node for method in methods for node in method.syntax_nodes)
    if any(isinstance(node, ast.Name) and node.id in _REFLECTION for node in nodes):
        return
    for method in methods:
        name, bases = method.node.name, [base for base in method.cls.__mro__ if base is not method.owner]
        # An override may be called by a base class, from another file. A former name has its own doubt.
        if method.kind or name in used or any(name in vars(base) for base in bases):
            continue
        if describe_rename(method.cls, name):
            continue
        inherited = {other for base in bases for other, member in vars(base).items() if isfunction(member)}
        if _may_be_meant_as_override(method):
            fix = _advise_on_unused(method, inherited) or "it overrides nothing, so rename or remove it"
        elif name.startswith("_") or method.node.decorator_list:
            continue
        else:
            fix = _advise_on_unused(method, inherited)
        if fix:
            yield method.doubt("unused-method", method.node, f"it is neither marked nor called; {fix}")


def _may_be_meant_as_override(method: Method) -> bool:
    """Return whether a method's class extends a model or a kind of node, and only its name can call it."""
    order, name = method.cls.__mro__, method.node.name
    later = order[order.index(method.owner) + 1 :] if method.owner in order else ()
    extends = any(issubclass(base, Model | Node) and base not in (Model, Node) for base in later)
    is_hook = name.startswith("_") and name.endswith("_")  # such as `__str__` or `_repr_html_`
    decorators = {ast.unparse(one).partition("(")[0].rpartition(".")[2] for one in method.node.decorator_list}
    is_own_name = name in vars(method.owner)  # and not `alias = function`
    return extends and is_own_name and not is_hook and decorators <= _PLAIN_DECORATORS


def _advise_on_unused(method: Method, inherited: Collection[str]) -> str:
    """Return the probable fix for an unused method; empty if it looks like a plain helper."""
    from difflib import get_close_matches

    if similar := get_close_matches(method.node.name, sorted(inherited), n=1, cutoff=0.8):
        return f"should it override `{similar[0]}`?"
    # Only a method of the model, with a type for each parameter, can be a step or a property.
    is_annotated = all(parameter.annotation for parameter in method.node.args.args[1:])
    if method.cls is not type(method.model) or not is_annotated:
        return ""
    # A guard or an assignment suggests a step, and a returned temporal formula or condition a property.
    for node in method.syntax_nodes:
        match node:
            case ast.Call(func=ast.Name("require")) | ast.Attribute(ctx=ast.Store()):
                may_pause = isgeneratorfunction(method.function) or iscoroutinefunction(method.function)
                return "is @process missing?" if may_pause else "is @action or @receive missing?"
            case ast.Return(value=ast.expr() as value) if is_formula(value):
                return "is @temporal missing?"
            case ast.Return(value=ast.expr() as value) if is_boolean(value):
                return "is @always or another decorator missing?"
    return ""
