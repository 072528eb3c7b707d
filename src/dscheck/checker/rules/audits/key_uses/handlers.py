"""Executes `try` and `with`.

An exception that ends the search may come in any iteration of a loop. If code goes on after it, that code may
see how far the loop has got. So the order of a loop is observed if the loop is in the body, and may raise an
exception that is handled. Code that only cleans up, and then lets the exception pass, changes nothing.
"""

import ast
from collections.abc import Callable, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from types import FunctionType
from typing import Final

from dscheck.checker.notation.run import Disabled
from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions
from dscheck.checker.rules.audits.key_uses.loops import Attempt, Exit, Loop
from dscheck.checker.rules.audits.key_uses.summaries import (
    NONE,
    Code,
    Part,
    Summary,
    Unknown,
    UnknownUseError,
    Value,
    only,
    unite,
)
from dscheck.checker.rules.audits.key_uses.syntax import find_bound, list_body
from dscheck.checker.rules.audits.operands import find_syntax
from dscheck.common.syntax import walk_scope

_ANY: Final = (BaseException,)
_JUMPS: Final = (ast.Return, ast.Break, ast.Continue)
MANAGER_FUNCTION: Final = contextmanager(lambda: iter(())).__code__
"""All functions with the decorator @contextmanager share this code."""


class GeneratorManager:
    """The class of a summary for the result of a @contextmanager. Its source is the generator."""


def call_manager_function(code: Expressions, function: FunctionType, call: Call) -> Value:
    """Call a function with the decorator @contextmanager, if its generator handles no exception."""
    wrapped = vars(function)["__wrapped__"]
    definition = find_syntax(wrapped.__code__) if type(wrapped) is FunctionType else None
    nodes = list(walk_scope(list_body(definition))) if definition else []
    if not nodes or any(
        isinstance(node, (ast.ExceptHandler, ast.With, ast.YieldFrom, *_JUMPS)) for node in nodes
    ):
        raise UnknownUseError
    manager = code.heap.create(call.site, GeneratorManager)
    code.heap.add(manager, Part.SOURCE, code.call(code.heap.stored.summarize([wrapped]), call))
    return only(manager) | code.heap.fail(RuntimeError)


def execute_try(code: Expressions, node: ast.Try) -> None:
    if not node.finalbody:
        _execute_handled(code, node)
        return
    attempt = _attempt(code, partial(_execute_handled, code, node))
    known = dict(code.scope.current)
    code.forget(find_bound(node))
    _clean_up(code, attempt, _ANY, partial(code.execute_all, node.finalbody), node.finalbody)
    code.scope.current = {name: known[name] for name in known.keys() - find_bound(*node.finalbody)}


def _execute_handled(code: Expressions, node: ast.Try) -> None:
    named = [_find_classes(code, code.evaluate(one.type)) if one.type else _ANY for one in node.handlers]
    before = dict(code.scope.current)
    caught = tuple(cls for classes in named for cls in classes or ())
    attempt = _attempt(code, partial(code.execute_all, node.body), caught)
    completed = code.scope.current

    def complete() -> None:
        code.scope.current = completed
        code.execute_all(node.orelse)

    code.scope.current = before
    code.forget(find_bound(*node.body))
    handlers = zip(node.handlers, named, strict=True)
    code.branch(
        [complete, *(partial(_handle, code, attempt, one, classes or _ANY) for one, classes in handlers)]
    )


def _handle(
    code: Expressions, attempt: Attempt, handler: ast.ExceptHandler, classes: tuple[type, ...]
) -> None:
    if handler.name:
        code.assign(ast.Name(handler.name), _create_exception(code, attempt, handler))
    if isinstance(handler.body[-1], ast.Raise):
        _clean_up(code, attempt, classes, partial(code.execute_all, handler.body), handler.body)
    else:
        code.heap.observed |= attempt.list_interrupted(classes)
        code.execute_all(handler.body)
    if Disabled in attempt.loops and issubclass(Disabled, classes):  # the handler may raise it again
        code.heap.fail(Disabled)


def _create_exception(code: Expressions, attempt: Attempt, site: ast.AST) -> Value:
    """What it may refer to escapes only if the code examines it."""
    exception = code.heap.create(site, Unknown, BaseException)
    code.heap.add(exception, Part.SOURCE, attempt.list_held())
    return only(exception)


def _find_classes(code: Expressions, value: Value) -> tuple[type, ...] | None:
    """Return the classes that an `except` surely names; None if they are not known."""
    if len(value) != 1:
        return None
    [summary] = value
    if summary.cls is Code and type(summary.constant) is type:
        return (summary.constant,)
    if summary.cls is not tuple or summary.length is None:
        return None
    parts = [_find_classes(code, code.heap.get(summary, position)) for position in range(summary.length)]
    return None if None in parts else tuple(cls for part in parts for cls in part or ())


def _attempt(code: Expressions, execute: Callable[[], None], caught: tuple[type, ...] = ()) -> Attempt:
    code.heap.attempts.append(attempt := Attempt(len(code.heap.loops), caught))
    execute()
    code.heap.attempts.pop()
    return attempt


def _clean_up(
    code: Expressions,
    attempt: Attempt,
    classes: tuple[type, ...],
    execute: Callable[[], object],
    statements: Sequence[ast.stmt] = (),
) -> None:
    """Execute code that runs after one of these exceptions, and that lets it pass if it reaches its end."""
    heap = code.heap
    with heap.running(Loop()) as recorded:
        execute()
    jumps = any(isinstance(node, _JUMPS) for node in walk_scope(statements))
    if jumps or recorded.exits - {Exit.FAILURE} or (recorded.exits and heap.attempts):
        heap.observed |= attempt.list_interrupted(classes)
    elif recorded.exits and issubclass(Disabled, classes):  # a step that is not enabled may now fail
        heap.observed |= attempt.list_interrupted((Disabled,))


def execute_with(code: Expressions, items: Sequence[ast.withitem], body: list[ast.stmt]) -> None:
    if not items:
        code.execute_all(body)
        return
    item, *inner = items
    managers = code.evaluate(item.context_expr)
    entered = unite(_enter(code, manager, item) for manager in managers)
    if item.optional_vars:
        code.assign(item.optional_vars, entered)
    before = dict(code.scope.current)
    suppressed = [_find_classes(code, code.heap.get(one)) for one in managers if one.cls is suppress]
    caught = suppressed[0] if len(managers) == len(suppressed) == 1 else ()
    attempt = _attempt(code, partial(execute_with, code, inner, body), caught or ())
    completed, code.scope.current = code.scope.current, before
    code.forget(find_bound(*inner, *body))
    handled = [_leave(code, manager, attempt, item) for manager in managers]
    for classes in handled:
        code.heap.observed |= attempt.list_interrupted(classes)
    if not any(handled):
        code.scope.current = completed


def _enter(code: Expressions, manager: Summary, item: ast.withitem) -> Value:
    if manager.cls is suppress:
        return NONE
    if manager.cls is nullcontext:
        return code.heap.get(manager)
    if manager.cls is GeneratorManager:
        return code.heap.iterate(code.heap.get(manager, Part.SOURCE))
    return _call_special(code, manager, "__enter__", Call(item))


def _leave(code: Expressions, manager: Summary, attempt: Attempt, item: ast.withitem) -> tuple[type, ...]:
    """Return the exceptions that the manager may handle."""
    heap = code.heap
    if manager.cls is suppress:
        return _find_classes(code, heap.get(manager)) or _ANY
    if manager.cls is nullcontext:
        return ()
    if manager.cls is GeneratorManager:
        _clean_up(code, attempt, _ANY, partial(heap.iterate, heap.get(manager, Part.SOURCE)))
        return ()
    results: list[Value] = []
    exception = _create_exception(code, attempt, item) | NONE
    call = Call((item, "__exit__"), [exception] * 3)
    _clean_up(code, attempt, _ANY, lambda: results.append(_call_special(code, manager, "__exit__", call)))
    return () if unite(results) <= NONE else _ANY


def _call_special(code: Expressions, manager: Summary, name: str, call: Call) -> Value:
    method = code.heap.stored.list_members(manager.cls).get(name)
    if type(method) is not FunctionType:
        return code.heap.escape(only(manager) | call.given)
    return code.call(code.bind(manager, method, call.site), call)
