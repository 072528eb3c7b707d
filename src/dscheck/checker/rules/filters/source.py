"""Finds the loop that a frame is executing in its source text, and the test that an element must pass.

An element that fails the test has no effect, so the loop can skip it without reading it from the state:

    loop                                                test
    [m for m in self.sent if m.term == 2]               m.term == 2
    any(m.granted for m in self.sent)                   m.granted
    all(m.granted for m in self.sent)                   not m.granted
    for m in self.sent: if m.term == 2: ...             m.term == 2
    for m in self.sent: if m.term < 2: continue; ...    not m.term < 2

Python would still assign such an element to the loop's target, here `m`. So it can be skipped only if nothing
reads `m` afterwards, such as a lambda or a statement after the loop. Much of this module checks that, and
returns an empty list of tests, which rejects nothing, if skipping is not safe.

The text is trusted only if it compiles to the code that is running.
"""

import ast
import builtins
from collections.abc import Iterable
from inspect import CO_OPTIMIZED
from types import CodeType, FrameType
from typing import Final, NamedTuple

from dscheck.checker.notation.bytecode import Span
from dscheck.checker.rules.filters.conditions import Condition
from dscheck.checker.rules.python_functions import find_behavior, list_iterated, resolve_global
from dscheck.common.syntax import Comprehension, Source, find_source
from dscheck.common.user_frames import nested_codes

_BUILTINS: Final = dict(vars(builtins))
_INTROSPECTION: Final = frozenset(("locals", "vars", "eval", "exec", "dir"))
"""Functions that can read a local variable without naming it."""
_FUNCTIONS = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
_Loop = ast.For | ast.comprehension


def list_local_names(code: CodeType) -> frozenset[str]:
    return frozenset((*code.co_varnames, *code.co_cellvars, *code.co_freevars))


class _OuterNames(NamedTuple):
    """What the names in a frame stand for, unless they are local."""

    frame: FrameType
    local: set[str]

    def find(self, name: str) -> object:
        return None if name in self.local else self.frame.f_globals.get(name, self.frame.f_builtins.get(name))

    def is_builtin(self, name: str) -> bool:
        return name not in self.frame.f_globals and self.find(name) is _BUILTINS[name]


def find_condition(frame: FrameType, span: Span) -> Condition | None:
    code = frame.f_code
    # The test's names must be simply local or global. That is not so in the body of a module or class, which
    # lacks CO_OPTIMIZED, or if one name is both a local variable and one of an enclosing function.
    if not code.co_flags & CO_OPTIMIZED or {*code.co_varnames} & {*code.co_freevars}:
        return None
    if (source := find_source(code, frame.f_globals)) is None:
        return None
    loop = next(
        (node for node in source.parents if isinstance(node, _Loop) and _span(node.target) == span), None
    )
    if loop is None or not _is_simple_target(loop.target):
        return None
    outer = _OuterNames(frame, {name for inner in nested_codes(code) for name in list_local_names(inner)})
    try:
        if isinstance(loop, ast.For):
            tests = _list_statement_tests(source, loop, outer)
        else:
            tests = _list_comprehension_tests(source, loop, frame, outer)
        condition = Condition(loop.target, ast.BoolOp(ast.And(), tests), outer.is_builtin)
    except RecursionError:
        return None
    return condition if condition.can_reject else None


def _list_comprehension_tests(
    source: Source, loop: ast.comprehension, frame: FrameType, outer: _OuterNames
) -> list[ast.expr]:
    whole = source.parents[loop]
    assert isinstance(whole, Comprehension)
    names, position = _list_names([loop.target]), whole.generators.index(loop)
    # All clauses of a comprehension share one scope, except for its first iterable. So an earlier clause, or
    # this clause's own iterable, may read the `m` that the previous round of an outer loop left behind: `[...
    # for s in servers if s.ready or m.ok for m in s.inbox if m.term == 2]`. Then nothing is skipped.
    earlier = [part for other in whole.generators[:position] for part in (other.target, *other.ifs)]
    earlier += [other.iter for other in whole.generators[1 : position + 1]]
    if names & _list_names(earlier) or _is_captured(source, whole, names, outer):
        return []
    # In the innermost loop, the element expression may be a further test: a false element does not affect
    # `any` or a `sum` of Booleans, and a true one does not affect `all`.
    if not isinstance(whole, ast.GeneratorExp | ast.ListComp) or loop is not whole.generators[-1]:
        return loop.ifs
    consumer = _find_consumer(source, whole, outer)
    # Since Python 3.12, a list comprehension runs in the frame of the function around it, whose names
    # `is_builtin` has checked. Any other comprehension has its own frame, so that function is checked here.
    is_inlined = isinstance(whole, ast.ListComp) and frame.f_code.co_name != "<listcomp>"
    if not is_inlined and not _is_called_by_parent(source, frame, consumer):
        return loop.ifs
    if consumer == "any" or (consumer == "sum" and _is_zero_or_one(whole.elt)):
        return [*loop.ifs, whole.elt]
    return [*loop.ifs, ast.UnaryOp(ast.Not(), whole.elt)] if consumer == "all" else loop.ifs


def _is_called_by_parent(source: Source, frame: FrameType, consumer: str) -> bool:
    """Return whether a comprehension's elements really go to the built-in function `consumer`.

    `frame` is the comprehension's own frame, which does not show whether the function around it has a local
    variable named `any`, for example. So the calling frame must run that function, match the source text, and
    have no local variable with the consumer's name.
    """
    if frame.f_back is None:
        return False
    parent = frame.f_back.f_code
    return (
        source.compiles_to(parent)
        and any(constant is frame.f_code for constant in parent.co_consts)
        and bool(parent.co_flags & CO_OPTIMIZED)
        and consumer not in list_local_names(parent)
    )


def _list_statement_tests(source: Source, loop: ast.For, outer: _OuterNames) -> list[ast.expr]:
    names = _list_names([loop.target])
    function = next(node for node in source.ancestors(loop) if isinstance(node, _FUNCTIONS))
    for node in ast.walk(function):
        if isinstance(node, ast.Global | ast.Nonlocal) and names.intersection(node.names):
            return []
        if isinstance(node, ast.Name) and node.id in names and not _is_loop_local(source, node, loop):
            return []
    if _is_captured(source, function, names, outer):
        return []
    tests: list[ast.expr] = []
    body = loop.body
    while True:
        match body:
            case [ast.If(test=test, body=[ast.Continue()], orelse=[]), *rest]:
                tests.append(ast.UnaryOp(ast.Not(), test))
                body = rest
            case [ast.If(test=test, body=inner, orelse=[])]:
                tests.append(test)
                body = inner
            case _:
                return tests


def _is_loop_local(source: Source, name: ast.Name, loop: ast.For) -> bool:
    """Return whether this use of a name cannot see a value that `loop` left behind.

    The nearest construct around the use that binds the name decides. For a `loop` with the target `m`:

        the use of m is in                                        result
        the target or body of `loop`                              True: it sees the current element
        the target or body of another `for m`                     True: that loop has assigned `m` again
        ... if that loop is around `loop`                         False: `loop` may have assigned `m` since
        the iterable or the `else` of a `for m`                   False: that loop may not have assigned `m`
        a comprehension that binds m, but not its first iterable  True: that is another variable
        none of these                                             False
    """
    child: ast.AST = name
    for node in source.ancestors(name):
        if isinstance(node, ast.For) and name.id in _list_names([node.target]):
            is_inside = child is node.target or child in node.body
            return is_inside and node not in source.ancestors(loop)
        if isinstance(node, Comprehension):
            first = node.generators[0].iter
            is_bound = name.id in _list_names(other.target for other in node.generators)
            if is_bound and name not in ast.walk(first):
                return True
        child = node
    return False


def _is_captured(source: Source, scope: ast.AST, names: set[str], outer: _OuterNames) -> bool:
    """Return whether something in `scope` may read the names after their iteration has ended.

    A nested function, class or generator that mentions a name may run later, as `lambda: m.term` does. Two
    cases are safe: a generator that is used up at once, and a lambda or generator whose own variable has the
    name.
    """
    for node in ast.walk(scope):
        if isinstance(node, ast.Name) and node.id in _INTROSPECTION:
            return True
        if node is scope or not isinstance(node, _FUNCTIONS | ast.ClassDef | ast.GeneratorExp):
            continue
        if isinstance(node, ast.GeneratorExp) and _is_used_up(source, node, outer):
            continue
        if (names - _list_own_names(node)) & _list_names([node]):
            return True
    return False


def _list_own_names(node: ast.AST) -> set[str]:
    match node:
        case ast.Lambda(parameters):
            return {argument.arg for argument in parameters.args}
        case ast.GeneratorExp(_, clauses):  # its first iterable is evaluated at once
            return _list_names(clause.target for clause in clauses)
    return set()


def _is_used_up(source: Source, iterator: ast.expr, outer: _OuterNames) -> bool:
    """Return whether an iterator goes to a function of Python that does not keep it, or to a `*`."""
    match source.parents[iterator]:
        case ast.Call(function) as call if behavior := find_behavior(resolve_global(function, outer.find)):
            if behavior.is_pure and not behavior.has_iterators and iterator in list_iterated(call, behavior):
                return not behavior.is_lazy or _is_used_up(source, call, outer)
        case ast.Call(ast.Attribute(ast.Constant(str()), "join")) | ast.Starred():
            return True
    return False


def _find_consumer(source: Source, generator: ast.expr, outer: _OuterNames) -> str:
    """Return the name of the built-in function whose only positional argument it is, or an empty text."""
    match source.parents[generator]:
        case ast.Call(ast.Name(name), [first]) if first is generator and name in _BUILTINS:
            return name if outer.is_builtin(name) else ""
    return ""


def _is_zero_or_one(node: ast.expr) -> bool:
    """Return whether the expression is a Boolean or `1 if ... else 0`, which adds nothing when it is false.

    Other false values cannot be skipped in a sum: None raises an error, and 0.0 changes the sum's type.
    """
    match node:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()):
            return True
        case ast.BoolOp():
            return all(map(_is_zero_or_one, node.values))
        case ast.IfExp(body=ast.Constant(value=int(1)), orelse=ast.Constant(value=int(0))):
            return True
    return False


def _is_simple_target(target: ast.expr) -> bool:
    if isinstance(target, ast.Tuple | ast.List):
        return all(map(_is_simple_target, target.elts))
    return isinstance(target, ast.Name) and not target.id.startswith("__")


def _list_names(nodes: Iterable[ast.AST]) -> set[str]:
    return {name.id for node in nodes for name in ast.walk(node) if isinstance(name, ast.Name)}


def _span(node: ast.expr) -> Span:
    return node.lineno, node.end_lineno, node.col_offset, node.end_col_offset
