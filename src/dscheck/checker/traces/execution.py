"""Finds what a step of a process did: the statements that ran, and the methods of other nodes that it called.

The step is run again under a trace function.
"""

import ast
import linecache
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from inspect import getargvalues, getattr_static
from itertools import islice, takewhile
from pathlib import Path
from types import CodeType, FrameType, FunctionType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.codec import copy_value, unpack
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.processes.calls import NO_FAULT, CallRecord, Reply, Request, recorded_calls
from dscheck.checker.notation.processes.positions import Call, Stack, is_shown
from dscheck.checker.notation.run import running
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.traces.operands import UNEXPLAINED
from dscheck.checker.traces.trace import SourceLine, TraceCall
from dscheck.common.syntax import is_generated, read_source

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System

Line = tuple[str, int]
"""A file and the number of a line in it."""

_MAX_STATEMENT_LENGTH: Final = 100


class Execution(NamedTuple):
    source: tuple[SourceLine, ...] = ()
    calls: tuple[TraceCall, ...] = ()


def trace_step(
    system: System, instance: Instance, states: tuple[State, State], picks: Sequence[int]
) -> Execution:
    """`states` are those before and after the step. The result is empty for a step of no process."""
    processes = instance.processes
    if not processes:
        return Execution()
    tracer = _Tracer(processes, next((one for one in instance.args if isinstance(one, Node)), None))
    run, previous = TrackedRun(system.encoding, observe_state(states[0]), picks), sys.gettrace()
    with (
        suppress(*UNEXPLAINED),
        capturing_prints(),
        recorded_calls.set(tracer.calls),
        system.model.layout.lock,
        running(run),
    ):
        sys.settrace(tracer.enter)
        try:
            instance.perform(run)
        finally:
            sys.settrace(previous)
    before, after = _list_moved_stacks(system, processes, states)
    # An earlier step has shown the line of a helper that goes on, and that of a remote call which returns.
    in_remote_call = [stack for stack in before if stack.is_in_remote_call]
    repeated = (_list_callers(before) & _list_callers(after)) | _list_callers(in_remote_call)
    lines = [line for line in tracer.lines if line not in repeated]
    if any(call.fault is not None for call in tracer.calls):
        answered = {stack.running.task for stack in after if not stack.request}
        callers = (stack for stack in before if stack.request and stack.running.task in answered)
        lines = [_locate(call) for stack in callers for call in stack.shown_calls[-1:]]
    statements = (_describe_statement(line, processes[0].function.__code__.co_filename) for line in lines)
    return Execution(tuple(dict.fromkeys(filter(None, statements))), tuple(map(_describe_call, tracer.calls)))


def _list_moved_stacks(
    system: System, processes: Sequence[Process], states: Sequence[State]
) -> tuple[list[Stack], list[Stack]]:
    """Return the tasks of the instance that has taken the step, before and after it."""
    before, after = [], []
    for place, process in system.model.layout.processes.places.items():
        old, new = (system.view(state).value(place) for state in states)
        if process in processes and old != new:
            before += unpack(old).list_stacks()
            after += unpack(new).list_stacks()
    return before, after


def _list_callers(stacks: Iterable[Stack]) -> set[Line]:
    return {_locate(call) for stack in stacks for call in stack.shown_calls if call.site.helper}


def _locate(call: Call) -> Line:
    return call.function.__code__.co_filename, call.site.pause_line


class _Tracer:
    def __init__(self, processes: Sequence[Process], actor: Node | None) -> None:
        self._codes, self._actor = {process.function.__code__ for process in processes}, actor
        self.lines: dict[Line, None] = {}
        """The lines of the process and of its helpers that may pause, in the order of their first runs."""
        self.calls: list[CallRecord] = []
        self._error: BaseException | None = None
        """The exception that is leaving the method in `_callee`."""
        self._callee: tuple[Node, str] | None = None

    def enter(self, frame: FrameType, _event: str, _argument: object) -> Any:
        if self._callee is not None or not is_shown(frame.f_globals):
            return None
        if is_generated(frame.f_code) or frame.f_code in self._codes:
            return self._note_line
        self._callee = self._find_callee(frame)
        return None if self._callee is None else self._note_reply

    def _note_line(self, frame: FrameType, event: str, _argument: object) -> Any:
        if event == "line" and _has_written_code(frame.f_code, frame.f_lasti):
            self.lines[frame.f_code.co_filename, frame.f_lineno] = None
        return self._note_line

    def _find_callee(self, frame: FrameType) -> tuple[Node, str] | None:
        """Return the node and the request, if the user's code calls a public method of another node."""
        names, star, double_star, values = getargvalues(frame)
        node, name = values.get(names[0]) if names else None, frame.f_code.co_name
        if not isinstance(node, Node) or node is self._actor or name.startswith("_"):
            return None
        is_method = type(getattr_static(type(node), name, None)) is FunctionType
        if not is_method or frame.f_back is None or not is_shown(frame.f_back.f_globals):
            return None
        count = frame.f_code.co_argcount
        arguments = (*(values[one] for one in names[1:count]), *values.get(star or "", ()))
        keywords = {one: values[one] for one in names[count:]} | values.get(double_star or "", {})
        return node, repr(Request(name, copy_value(arguments), copy_value(tuple(keywords.items()))))

    def _note_reply(self, _frame: FrameType, event: str, argument: Any) -> Any:
        if event == "return" and self._callee is not None:
            self.calls.append(CallRecord(*self._callee, Reply(copy_value(argument), self._error), None))
            self._callee = None
        self._error = argument[1] if event == "exception" else None
        return self._note_reply


def _has_written_code(code: CodeType, offset: int) -> bool:
    """Return whether the user wrote any instruction in the rest of a line. Others end in column 0."""
    first, *others = islice(code.co_positions(), offset // 2, None)
    in_line = takewhile(lambda position: position[0] == first[0], others)
    return any(end_column != 0 for *_, end_column in (first, *in_line))


def _describe_statement(line: Line, own_file: str) -> SourceLine | None:
    """Return the statement in a line, or the header of a compound one; None if it does nothing."""
    file, number = line
    statement = _index_statements(file, tuple(linecache.getlines(file))).get(number)
    if statement is None or _is_empty(statement):
        return None
    parts = (
        _list_header(statement) if hasattr(statement, "body") or hasattr(statement, "cases") else [statement]
    )
    last = max((part.end_lineno or 0 for part in parts), default=statement.lineno)
    text = " ".join(linecache.getline(file, one).strip() for one in range(statement.lineno, last + 1))
    if len(text) > _MAX_STATEMENT_LENGTH:
        text = text[: _MAX_STATEMENT_LENGTH - 1] + "…"
    place = f"line {statement.lineno}" if file == own_file else f"{Path(file).name}:{statement.lineno}"
    return SourceLine(place, text, (file, statement.lineno))


@lru_cache(maxsize=32)
def _index_statements(file: str, _text: tuple[str, ...]) -> dict[int, ast.stmt | ast.ExceptHandler]:
    """Return the innermost statement of each line. The text is in the key, since it may be edited."""
    source = read_source(file)
    statements = (
        node for node in (source.parents if source else ()) if isinstance(node, ast.stmt | ast.ExceptHandler)
    )
    return {line: node for node in statements for line in range(node.lineno, (node.end_lineno or 0) + 1)}


def _list_header(statement: ast.AST) -> Iterator[ast.expr]:
    for child in ast.iter_child_nodes(statement):
        if isinstance(child, ast.expr):
            yield child
        elif isinstance(child, ast.withitem):
            yield from _list_header(child)


def _is_empty(statement: ast.AST) -> bool:
    match statement:
        case ast.Expr(value=ast.Yield() | ast.Constant()) | ast.While(test=ast.Constant()):
            return True
    return isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.Try | ast.Pass)


def _describe_call(record: CallRecord) -> TraceCall:
    node, request, reply, fault = record
    result = error = ""
    if reply is not None and reply.error is not None:
        error = format_value(reply.error)
    elif reply is not None and reply.result is not None:
        result = format_value(reply.result)
    lost = "" if fault in (None, NO_FAULT) else repr(fault)
    return TraceCall(node.name, request, result, error, lost, is_remote=fault is not None)
