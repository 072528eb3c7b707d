"""Code that has no effect: a result that is dropped, or a method that has no decorator and is never called.

s.term == m.term             instead of an assignment, or of require(...)
s.votes.union({m.src})       the result is not assigned
Vote(term=s.term)            the message is not sent
term = m.term                instead of s.term = ...
self.acquire(me)             a generator, without `yield from`
def timeout(self): ...       @action is missing
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterator, Sequence
from inspect import getattr_static, iscoroutinefunction, isfunction, isgeneratorfunction
from typing import Final

from dscheck.checker.notation.formula_building import is_formula
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.source import read_model_file
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.search.lint.methods import Method, list_classes, quote
from dscheck.checker.search.lint.truth import is_boolean, is_method

_PURE_METHODS: Final = ("union", "intersection", "difference", "symmetric_difference", "_replace")
"""Methods of sets and named tuples that return a new value, and change nothing."""
_REFLECTION: Final = frozenset(("getattr", "methodcaller", "attrgetter"))
"""With one of these, a model may call any method by a computed name."""
_COLLECTIONS: Final = (ast.Tuple, ast.List, ast.ListComp, ast.GeneratorExp)
_NEVER_ITERATING: Final = (
    ast.Expr,
    ast.If,
    ast.While,
    ast.Assert,
    ast.Match,
    ast.BoolOp,
    ast.UnaryOp,
    ast.Compare,
)


def check_statements(method: Method) -> Iterator[str]:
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
            case ast.Expr(value=value) if advice := _advise_on_dropped(method, value):
                yield method.warn(node, f"{quote(value)} has no effect; {advice}")
            case ast.Assign(targets=[ast.Name(id=name)]) if name in variables and name not in read:
                advice = "write the variable's node, or `self`, before it"
                yield method.warn(node, f"`{name} = ...` sets a local name that is never read; {advice}")


def check_generators(method: Method) -> Iterator[str]:
    """Yield a warning for each generator that never runs. As a condition, it is always true."""
    if isinstance(method.node, ast.AsyncFunctionDef):  # its calls are watched as it runs
        return
    parents = {child: node for node in method.syntax_nodes for child in ast.iter_child_nodes(node)}

    def may_run(node: ast.AST, names: frozenset[str] = frozenset(), is_listed: bool = False) -> bool:
        match parent := parents.get(node):
            case (
                ast.Assign(targets=[ast.Name(id=name)])
                | ast.AnnAssign(target=ast.Name(id=name))
                | ast.NamedExpr(target=ast.Name(id=name))
            ):
                uses = (
                    one
                    for one in parents
                    if isinstance(one, ast.Name) and one.id == name and isinstance(one.ctx, ast.Load)
                )
                is_used = name not in names and any(may_run(use, names | {name}, is_listed) for use in uses)
                return is_used or (isinstance(parent, ast.NamedExpr) and may_run(parent, names, is_listed))
            case ast.IfExp():
                return node is not parent.test and may_run(parent, names, is_listed)
            case ast.For() | ast.comprehension():
                return node is parent.iter
            case ast.Call(func=ast.Name("all" | "any")):  # these test the items of a list of generators
                return not isinstance(node, _COLLECTIONS)
            case ast.Compare(ops=[ast.In() | ast.NotIn()]):
                return node is not parent.left
            case _ if isinstance(parent, _COLLECTIONS):
                return may_run(parent, names, True)
            case ast.BinOp() | ast.Subscript():  # only a list of generators supports these
                return is_listed
        return not isinstance(parent, _NEVER_ITERATING)

    for node in method.syntax_nodes:
        if isinstance(node, ast.Call) and (kind := _find_kind(method, node.func)) and not may_run(node):
            yield method.warn(
                node, f"{quote(node)} is a {kind} that never runs; write `yield from` before it"
            )


def _find_kind(method: Method, function: ast.expr) -> str:
    """Return "generator" or "coroutine" if a call certainly gives one; otherwise nothing."""
    candidates = [method.find_global(function)]
    if isinstance(function, ast.Attribute) and not isfunction(candidates[0]):
        classes = method.list_owner_classes(function) or list_classes(method.model)
        candidates = list(filter(None, (getattr_static(cls, function.attr, None) for cls in classes)))
    tests = {"generator": isgeneratorfunction, "coroutine": iscoroutinefunction}
    return next((kind for kind, test in tests.items() if candidates and all(map(test, candidates))), "")


def _advise_on_dropped(method: Method, value: ast.expr) -> str:
    """Return the probable fix for an expression that is used as a statement; empty if it may be right."""
    match value:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()):
            return "write require(...) or `return` for a condition, and `=` for an assignment"
        case ast.BinOp(left=ast.Attribute() as variable):
            return f"assign the result to {quote(variable)}"
        case ast.Call(func=ast.Attribute(attr=name) as function) if name in _PURE_METHODS:
            # A method of the model or a node that merely has the same name may have an effect.
            is_own = any(name in vars(cls) for cls in list_classes(method.model))
            return "" if is_own else f"assign the result to {quote(function.value)}"
        case ast.Call(func=function):
            cls = method.find_global(function)
            return "pass it to send(...)" if isinstance(cls, type) and issubclass(cls, Message) else ""
        case ast.Attribute(attr="clear" | "pop" | "popleft" | "sort" | "reverse"):
            return "add () to call it"
    return "add () to call it" if is_method(method, value) else ""


def check_unused_methods(methods: Sequence[Method]) -> Iterator[str]:
    """Yield a warning for each unused method that looks like a step, a property or an override."""
    files = {method.function.__code__.co_filename for method in methods}
    if methods:  # an application's coroutine may get the model, and call its methods
        files.update(methods[0].model.layout.processes.list_files())
    # A method counts as used if its name is used anywhere in the model's files.
    used = {name for source in filter(None, map(read_model_file, files)) for name in source.used_names}
    nodes = (node for method in methods for node in method.syntax_nodes)
    if any(isinstance(node, ast.Name) and node.id in _REFLECTION for node in nodes):
        return
    for method in methods:
        name = method.node.name
        if method.kind or name in used or name.startswith("_") or method.node.decorator_list:
            continue
        inherited = {
            other
            for base in method.cls.__mro__
            for other, member in vars(base).items()
            if base is not method.owner and isfunction(member)
        }
        # An override may be called by a base class, from another file.
        if name not in inherited and (advice := _advise_on_unused(method, inherited)):
            yield method.warn(method.node, f"it is neither marked nor called; {advice}")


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
