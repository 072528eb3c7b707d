"""Where a model with processes may end, if it has no @ends: each process is done, down or idle.

A process is *idle* if it waits for its next request, at the top of a `while True` that it never leaves:

    while True:                  while True:                    while True:
        m = yield Request            job = await queue.get()        require(self.jobs)
        ...                          ...                            job = self.jobs.pop()

Any other wait may be a mistake, also one for a lock or an event at the top of such a loop. This test needs
only one state, so it decides deadlocks. For stuck processes, search/lint/idleness.py also uses the graph.
"""

import ast
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from types import CodeType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.blocks import has_yield, walk_scope
from dscheck.checker.notation.processes.generators import find_code
from dscheck.checker.notation.processes.instances import Arguments, Process
from dscheck.checker.notation.processes.liveness import list_free_names
from dscheck.checker.notation.processes.positions import Paused, Stack
from dscheck.common.syntax import find_definition, list_parameters

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

_DONE: Final = frozenset(["done"])
_LOGGING: Final = ("warning", "warn", "error", "exception", "critical")
_TAKING: Final = frozenset(("pop", "popleft", "popitem", "remove", "discard"))
_PUTTING: Final = frozenset(("add", "append", "appendleft"))


def list_servers(model: Model) -> list[Process]:
    """Return the processes that may be idle. The search by names may miss the code of a coroutine."""
    return [
        process
        for process in model.layout.processes
        if process.is_coroutine
        or any(_list_endless_loops(find_code(one)) for one in model.layout.code.list_called(process.function))
    ]


def is_down_or_idle(model: Model, process: Process, arguments: Arguments, is_server: bool) -> bool:
    if not all(argument.up for argument in arguments if isinstance(argument, Node)):
        return True
    if not is_server:
        return False
    if process.observe(model, arguments, "awaits a request", _awaits_request):
        return True
    return _has_job(model, process, arguments) is False


def waits_despite_job(model: Model, process: Process, arguments: Arguments) -> bool:
    """Return whether a worker is at the guard for its queue, and that is not empty."""
    return _has_job(model, process, arguments) is True


def _has_job(model: Model, process: Process, arguments: Arguments) -> bool | None:
    """Return None unless it is at a guard that waits for a queue."""
    for line, get_queue in _list_queues(find_code(process.function)):
        if process.observe(model, arguments, "line", _find_own_line) == line:
            try:
                return bool(get_queue(*(arguments if process.is_of_node else (model, *arguments))))
            except AttributeError, LookupError, TypeError:  # the guard may test first whether it exists
                return None
    return None


def make_end_test(model: Model, servers: Sequence[Process]) -> Callable[[Model], bool]:
    places = model.layout.processes.places
    instances = tuple((process, place.arguments, process in servers) for place, process in places.items())

    def processes_are_done(model: Model) -> bool:
        return all(
            process.is_at(model, arguments, _DONE) or is_down_or_idle(model, process, arguments, is_server)
            for process, arguments, is_server in instances
        )

    return processes_are_done


def some_process_is_done(model: Model) -> bool:
    """Servers without any client wait for each other, as in a ring that has lost its token."""
    places = model.layout.processes.places
    return any(process.is_at(model, place.arguments, _DONE) for place, process in places.items())


def has_guarded_queue(process: Process) -> bool:
    return bool(_list_queues(find_code(process.function)))


def workers_are_done(model: Model) -> bool:
    """A guard that seems to wait for a job may wait for a lost resource, so it stays a deadlock."""
    return all(
        process.is_at(model, place.arguments, _DONE)
        or is_down_or_idle(model, process, place.arguments, is_server=False)
        for place, process in model.layout.processes.places.items()
        if has_guarded_queue(process)
    )


def _awaits_request(paused: Paused) -> bool:
    return all(stack.running.awaits_tasks or is_idle(stack) for stack in paused.list_stacks())


def is_idle(stack: Stack) -> bool:
    """Return whether a task waits for its next request. It may do so as the first thing in a helper."""
    if not stack.running.position.awaited and not stack.awaits_job:
        return False
    for call in reversed(stack.shown_calls):
        code = find_code(call.function)
        if any(_begins_with(loop.body, call.site.pause_line) for loop in _list_endless_loops(code)):
            return True
        if not _begins_with(_find_body(code), call.site.pause_line):
            break
    return False


class Loop(NamedTuple):
    is_endless: bool
    is_last: bool
    """Whether no code of its task follows it."""


def list_loops(stack: Stack) -> Iterator[Loop]:
    """Yield the `while` loops that a task is in, the outermost first."""
    is_last = True
    for call in stack.shown_calls:
        statements = _find_body(find_code(call.function))
        line = call.site.pause_line if call.site.helper else call.site.line
        while inner := next((one for one in statements if one.lineno <= line <= (one.end_lineno or 0)), None):
            is_last = is_last and inner is statements[-1] and not isinstance(inner, ast.For | ast.AsyncFor)
            if isinstance(inner, ast.While):
                yield Loop(_is_endless(inner), is_last)
            statements = _find_block(inner, line)


def _find_block(statement: ast.stmt, line: int) -> list[ast.stmt]:
    """Return the statements around a line in the body or the `else` of a compound statement."""
    body: list[ast.stmt] = getattr(statement, "body", [])
    return body if body and line <= (body[-1].end_lineno or 0) else getattr(statement, "orelse", [])


def is_in_loop(paused: Paused) -> bool:
    """Return whether a task is in a function that has a `while`, and so may poll."""
    calls = (call for stack in paused.list_stacks() for call in stack.shown_calls)
    nodes = (
        node for call in calls for one in _find_body(find_code(call.function)) for node in walk_scope(one)
    )
    return any(isinstance(node, ast.While) for node in nodes)


def _is_endless(loop: ast.While) -> bool:
    return isinstance(loop.test, ast.Constant) and not any(map(_may_leave, loop.body))


def _find_own_line(paused: Paused) -> int:
    """Return 0 if it is done, or in a helper."""
    calls = [call for stack in paused.list_stacks() for call in stack.shown_calls]
    return calls[0].site.line if len(calls) == 1 else 0


def _find_body(code: CodeType) -> list[ast.stmt]:
    function, _ = find_definition(code) or (None, "")
    return function.body if isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef) else []


@lru_cache(maxsize=1024)
def _list_endless_loops(code: CodeType) -> list[ast.While]:
    nodes = (node for statement in _find_body(code) for node in walk_scope(statement))
    return [node for node in nodes if isinstance(node, ast.While) and _is_endless(node)]


def _may_leave(node: ast.AST) -> bool:
    if isinstance(node, ast.For | ast.AsyncFor | ast.While):
        return any(isinstance(part, ast.Return) for part in walk_scope(node))
    if isinstance(node, ast.ExceptHandler) and node.type and "CancelledError" in ast.unparse(node.type):
        return False
    return isinstance(node, ast.Break | ast.Return) or any(map(_may_leave, ast.iter_child_nodes(node)))


def _is_logging(callee: ast.expr) -> bool:
    """Return whether it is `print`, a method of a logger, or a wrapper such as `log_info`."""
    name = ast.unparse(callee)
    return name.rpartition(".")[2] in _LOGGING or name.endswith(("print", "debug", "info"))


def _begins_with(statements: Sequence[ast.stmt], line: int) -> bool:
    """Return whether the statement in this line comes before any pause or call, except for logging."""
    for statement in statements:
        if statement.lineno <= line <= (statement.end_lineno or 0):
            if isinstance(statement, ast.Try | ast.With):
                return _begins_with(statement.body, line)
            return statement.lineno == line or not hasattr(statement, "body")
        calls = (node.func for node in ast.walk(statement) if isinstance(node, ast.Call))
        if has_yield(statement) or any(not _is_logging(call) for call in calls):
            break
    return False


@lru_cache(maxsize=1024)
def _list_queues(code: CodeType) -> list[tuple[int, Callable[..., Any]]]:
    """Return the line of each guard that waits for a queue, with a function of the arguments that gets it."""
    function, _ = find_definition(code) or (None, "")
    names = list_parameters(function) if function else []
    return [
        (line, eval(f"lambda {', '.join(names)}: {ast.unparse(queue)}", {}))
        for loop in _list_endless_loops(code)
        for line, queue in _list_awaited_queues(loop)
        if list_free_names(queue) <= set(names)
    ]


def _list_awaited_queues(loop: ast.While) -> Iterator[tuple[int, ast.expr]]:
    """A container into which the loop also puts something may be a pool of resources, and does not count."""
    steps = (one for one in loop.body if not (isinstance(one, ast.Expr) and isinstance(one.value, ast.Yield)))
    match first := next(steps, None):
        case (
            ast.Expr(ast.Call(ast.Name("require"), [condition]))
            | ast.Assign(value=ast.Call(ast.Name("choose"), [condition]))
        ):
            uses = [node for node in ast.walk(loop) if isinstance(node, ast.Attribute)]
            for part in (part for part in ast.walk(condition) if isinstance(part, ast.expr)):
                methods = {use.attr for use in uses if ast.dump(use.value) == ast.dump(part)}
                if methods & _TAKING and not methods & _PUTTING:
                    yield first.lineno, part
