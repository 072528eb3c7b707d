"""Conditions that are always true because of their form, such as a method that is not called.

    self.is_ready and s.up                     the method is not called
    s.role == "leader" or "candidate"          a string is tested
    s.up and (t.up for t in s.peers)           a generator, without all(...) or any(...)

`require` and the result of a property reject such a value at run time, but do not see it inside an
expression. So `check_conditions` looks for it in the source.
"""

import ast
from collections.abc import Iterator
from enum import Enum
from inspect import getattr_static, isfunction

from dscheck.checker.notation.properties import LIVENESS, SAFETY
from dscheck.checker.search.lint.methods import Method, list_classes, quote
from dscheck.checker.search.lint.targets import list_targets
from dscheck.common.account import Doubt
from dscheck.common.annotations import read_annotations


def check_conditions(method: Method) -> Iterator[Doubt]:
    for condition in dict.fromkeys(_iter_conditions(method)):
        if reason := _explain_truth(method, condition):
            yield method.doubt("always-true", condition, f"{quote(condition)} is always true: {reason}")
    # Find `s.size == 0` where `size` is a method. A comparison with None may test an optional callback.
    for left, _, right in method.iter_comparisons():
        for operand, other in ((left, right), (right, left)):
            is_data = isinstance(other, ast.Constant) and other.value is not None
            if is_data and is_method(method, operand):
                yield method.doubt(
                    "constant-comparison", operand, f"{quote(operand)} is compared, but not called; add ()"
                )
    if method.kind in (*SAFETY, *LIVENESS):
        yield from _check_loops(method)


def _check_loops(method: Method) -> Iterator[Doubt]:
    """Find a loop in a property that ends with `return condition`, and so tests only one item.

    With a `continue` in it, the loop may be a deliberate search for the first matching item.
    """
    for node in method.syntax_nodes:
        match node:
            case ast.For(body=[*_, ast.Return(value=ast.expr() as value) as last]):
                is_condition = is_boolean(value) or isinstance(method.find_global(value), bool)
                if is_condition and not any(isinstance(inner, ast.Continue) for inner in ast.walk(node)):
                    yield method.doubt(
                        "first-item", last, "the loop returns at its first item; write all(...) or any(...)"
                    )


def _iter_conditions(method: Method) -> Iterator[ast.expr]:
    """Yield the expressions of which only the truth matters."""
    for node in method.syntax_nodes:
        match node:
            case (
                ast.If(test=test)
                | ast.IfExp(test=test)
                | ast.Assert(test=test)
                | ast.UnaryOp(ast.Not(), test)
            ):
                yield from _split_operands(test)
            # The last operand may be used as a value, as in `name or "none"`, so it is left out here.
            case ast.BoolOp(values=[*tests, _]) | ast.comprehension(ifs=tests):
                yield from (part for test in tests for part in _split_operands(test))
            # If the result is taken for a condition, the last operand is tested too.
            case ast.Return(value=ast.BoolOp() as test) if method.kind or _returns_bool(method):
                yield from _split_operands(test)
            case ast.Call(func=ast.Name("bool" | "require"), args=[test]):
                yield from _split_operands(test)
            case ast.Call(
                func=ast.Name("all" | "any"), args=[ast.GeneratorExp(elt=test) | ast.ListComp(elt=test)]
            ):
                yield from _split_operands(test)


def _returns_bool(method: Method) -> bool:
    return isinstance(method.node.returns, ast.Name) and method.node.returns.id == "bool"


def _split_operands(test: ast.expr) -> Iterator[ast.expr]:
    if isinstance(test, ast.BoolOp):
        for operand in test.values:
            yield from _split_operands(operand)
    else:
        yield test


def _explain_truth(method: Method, condition: ast.expr) -> str:
    """Return why a condition cannot be false, with the fix; empty if it can."""
    match condition:
        case ast.GeneratorExp():
            return "it is a generator; write all(...) or any(...) around it"
        case ast.ListComp(elt=item, generators=loops) | ast.SetComp(elt=item, generators=loops):
            # `[t.up for t in peers]` is true whenever there are peers, which is hardly meant. But `[t for t
            # in peers if t.up]` is a sensible test for a match, and a second loop may filter too. A list of
            # conditions is reported in any case, since their values are ignored.
            is_unfiltered = len(loops) == 1 and not loops[0].ifs and not _has_default(method, condition)
            if is_unfiltered or is_boolean(item) or method.infer(item) is bool:
                return "unless it is empty; write all(...) or any(...) around it"
        case ast.Tuple(elts=[first, *_]) | ast.List(elts=[first, *_]) if is_boolean(first):
            return "it is a collection; join conditions with `and` or `or`"
        case ast.Lambda():
            return "it is a function; write its body instead"
        case ast.Call(func=ast.Name() as function) if method.find_global(function) in (map, filter):
            return "it is an iterator; write all(...) or any(...) around it"
        case ast.Constant(value=str(text)) if text:
            return "it is a string; compare something with it"
        case ast.Attribute() if isinstance(value := method.find_global(condition), Enum) and value:
            return "it is a constant; compare something with it"
    if is_method(method, condition) and not _is_called(method, condition):
        return "it is not called; add ()"
    return ""


def _has_default(method: Method, value: ast.expr) -> bool:
    """Return whether an expression may be used for its value, as in `[...] or default`."""
    choices = (
        node for node in method.syntax_nodes if isinstance(node, ast.BoolOp) and isinstance(node.op, ast.Or)
    )
    return any(value in node.values[:-1] for node in choices)


def is_boolean(node: ast.expr) -> bool:
    """Return whether an expression is evidently a condition."""
    match node:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()) | ast.Call(func=ast.Name("all" | "any")):
            return True
        case ast.BoolOp(values=operands):
            return any(map(is_boolean, operands))
    return False


def is_method(method: Method, node: ast.expr) -> bool:
    if not isinstance(node, ast.Attribute):
        return isinstance(node, ast.Name) and isfunction(method.find_global(node))
    owners = (method.model, *method.model.layout.nodes)
    if any(node.attr in vars(owner) for owner in owners):  # an instance attribute hides a method
        return False
    members = list_targets(method, node)
    if not members and not method.list_owner_classes(node) and isinstance(node.value, ast.Name):
        # The type of `x` in `x.name` is unknown. Assume that it is one of the model's nodes, unless a class
        # in the module, such as a message, has a field of that name. The first class is the model's.
        _, *node_classes = list_classes(method.model)
        members = [getattr_static(cls, node.attr) for cls in node_classes if hasattr(cls, node.attr)]
        if _is_field_name(method, node.attr):
            return False
    return bool(members) and all(map(isfunction, members))


def _is_field_name(method: Method, name: str) -> bool:
    classes = (value for value in method.function.__globals__.values() if isinstance(value, type))
    return any(name in read_annotations(cls) for cls in classes)


def _is_called(method: Method, function: ast.expr) -> bool:
    """Return whether a function is tested and then called, as in `if self.hook: self.hook()`."""
    text = ast.dump(function)
    tests = (node for node in method.syntax_nodes if isinstance(node, ast.If | ast.IfExp | ast.BoolOp))
    around = (inner for test in tests if function in ast.walk(test) for inner in ast.walk(test))
    return any(isinstance(node, ast.Call) and ast.dump(node.func) == text for node in around)
