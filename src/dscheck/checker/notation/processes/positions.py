"""The value of a process's variable, and its text in traces.

The text has the position, the next line, and the locals:

    at critical (line 33)
    at line 22 in acquire, called from line 31 [other=t2]
    waiting for Reply at line 40 [attempt=1]
    done
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from inspect import iscoroutinefunction, isgeneratorfunction
from pathlib import Path
from types import FunctionType, NoneType
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.adapters import DequeWatch
from dscheck.checker.notation.classes import is_object
from dscheck.checker.notation.introspection import Storable
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.blocks import HIDDEN
from dscheck.checker.notation.processes.calls import Request, perform_call
from dscheck.checker.notation.processes.generators import (
    Copyable,
    Frame,
    Reference,
    Watch,
    find_function,
    find_translation,
    identify_site,
)
from dscheck.checker.notation.processes.one_way import perform_one_way
from dscheck.checker.notation.processes.references import VariableReference
from dscheck.checker.notation.processes.translation import Saved, Site
from dscheck.checker.notation.source import format_line
from dscheck.checker.notation.values import format_value
from dscheck.common.annotations import list_alternatives, strip_arguments
from dscheck.common.user_frames import SERVICES, is_dscheck


class Position(NamedTuple):
    name: str | None
    may_step: bool = True
    """Whether the process can go on without a message."""
    awaited: tuple[Any, ...] = ()
    """Classes of messages. mypy would take `type[Message]` for unhashable."""


UNNAMED: Final = Position(None)
DONE: Final = Position("done", may_step=False)
_WAITS_FOR_JOBS: Final = (
    "Queue.receive",
    "Consumer.poll",
    "Informer.wait_for_change",
    "RedisLists.blpop",
    "RedisLists.brpop",
    "RedisLists.blmove",
    "RedisLists.brpoplpush",
)
_DEEP_RECURSION: Final = 10


def parse_position(yielded: Any) -> Position | None:
    """Return None unless it is a name, some classes of messages, or a pair of both."""
    is_pair = type(yielded) is tuple and len(yielded) == 2 and type(yielded[0]) is str
    if yielded is None or type(yielded) is str:
        return Position(yielded)
    name, awaited = yielded if is_pair else (None, yielded)
    try:
        alternatives = [strip_arguments(one) for one in list_alternatives(awaited)]
    except TypeError:
        return None
    classes = tuple(one for one in alternatives if one is not NoneType and one is not None)
    if not all(isinstance(one, type) and issubclass(one, Message) for one in classes):
        return None
    return Position(name, len(classes) < len(alternatives), classes)


class Local(NamedTuple):
    name: str
    value: Any
    is_users: bool
    """False for the progress of a loop, and the other values that Python would keep without a name."""
    is_parameter: bool = False

    @property
    def is_passed_object(self) -> bool:
        """Whether it is such as a store or a lock that the code was given, which its variable shows."""
        is_object_like = (
            is_object(self.value) or callable(self.value) or type(self.value) is VariableReference
        )
        return self.name == "self" or (is_object_like and (self.is_parameter or not self.is_users))

    @property
    def text(self) -> str:
        return format_value(self.value)

    def format(self) -> str:
        """Parentheses mark a value for which the user's code has no name."""
        return f"{self.name}={self.text}" if self.is_users else f"({self.name} {self.text})"


class Running(NamedTuple):
    """A process, or one of its tasks."""

    copyable: Copyable
    task: str = ""
    """Its name; empty for the outermost one."""
    position: Position = UNNAMED
    is_cancelled: bool = False
    awaits_future: bool = False
    awaits_tasks: bool = False


class Nested(Storable):
    """A local of one of dscheck's helpers that has the frames which that helper resumes."""

    has_tasks = False

    def list_running(self) -> Iterator[Running]:
        raise NotImplementedError


class Call(NamedTuple):
    function: Any
    site: Site
    frame: Frame
    is_process: bool


def is_shown(namespace: Mapping[str, Any]) -> bool:
    """Return whether traces show the lines of the module with these globals."""
    is_of_runtime = f"{namespace.get('__name__')}.".startswith(("asyncio.", "contextlib.", SERVICES))
    return not is_of_runtime and not is_dscheck(namespace.get("__file__") or "")


class Stack(NamedTuple):
    running: Running
    calls: tuple[Call, ...]
    """The outermost first."""

    @property
    def shown_calls(self) -> list[Call]:
        return [call for call in self.calls if is_shown(call.function.__globals__)]

    @property
    def primitive(self) -> str:
        """The method of asyncio in which it waits, such as `Lock.acquire`; or empty."""
        functions = (call.function for call in self.calls if call.function.__name__[0] != "_")
        return next((one.__qualname__ for one in functions if str(one.__module__).startswith("asyncio.")), "")

    @property
    def is_in_remote_call(self) -> bool:
        return self.calls[-1].function in (perform_call, perform_one_way)

    @property
    def pending_request(self) -> tuple[Node, Request] | None:
        """The remote call that it has made, and that has not run yet."""
        call = self.calls[-1]
        values = dict(zip(call.site.names, call.frame[1:], strict=False))
        if not self.is_in_remote_call or "request" not in values:
            return None
        return values["node"], values["request"]

    @property
    def request(self) -> str:
        """The text of that call, or empty."""
        return ".".join(map(str, self.pending_request or ()))

    @property
    def awaits_job(self) -> bool:
        """Whether it takes an item from a queue of asyncio, or from a service."""
        functions = [call.function for call in self.calls]
        if self.pending_request is not None:
            node, request = self.pending_request
            functions.append(getattr(type(node), request.method))
        of_services = {one.__qualname__ for one in functions if str(one.__module__).startswith(SERVICES)}
        return self.primitive == "Queue.get" or not of_services.isdisjoint(_WAITS_FOR_JOBS)

    def identify(self) -> tuple[str, ...]:
        reference, frame = self.running.copyable
        is_process = self.calls[0].is_process and frame is self.calls[0].frame
        if is_process and not isgeneratorfunction(self.calls[0].function):
            return ()
        return identify_site(reference, frame, is_process)

    def locate(self, process: FunctionType) -> str:
        lines = [_format_call(call, process) for call in reversed(self.shown_calls)]
        line = ", called from ".join(lines[:2]) + "".join(f", from {one}" for one in lines[2:])
        name, may_step, awaited = self.running.position
        text = f"at {line or self.calls[0].function.__name__}" if name is None else f"at {name} ({line})"
        if self.running.is_cancelled:
            text = f"cancelled {text}"
        elif awaited:
            options = [cls.__name__ for cls in awaited]
            if may_step:
                options.append("None")
            text = f"waiting for {' | '.join(options)} {text}"
        elif self.request:
            text = f"calling {self.request} {text}"
        elif self.primitive:
            text = f"waiting in {self.primitive} {text}"
        return f"{self.running.task} {text}".lstrip()

    def list_locals(self) -> dict[tuple[int, str], Local]:
        return {
            (depth, key): local
            for depth, call in enumerate(self.shown_calls)
            for key, local in _list_values(call)
        }


@dataclass(frozen=True)
class Paused:
    position: Position
    reference: Reference
    frame: Frame | None
    """None once the process is done. That of a coroutine has one value: the helper that runs its tasks."""

    def __repr__(self) -> str:
        texts = []
        for stack in self.list_stacks():
            values = [one.format() for one in stack.list_locals().values() if not one.is_passed_object]
            texts.append(f"{self.locate(stack)} [{', '.join(values)}]" if values else self.locate(stack))
        return "; ".join(texts) or "done"

    def locate(self, stack: Stack) -> str:
        return stack.locate(find_function(self.reference))

    def describe_step(self, before: Paused, arguments: Collection[str]) -> str:
        """Return the position, and the changed locals. A helper's copies of `arguments` are left out."""
        earlier, stacks = {stack.running.task: stack for stack in before.list_stacks()}, self.list_stacks()
        texts = []
        for stack in stacks:
            previous = earlier.pop(stack.running.task, None)
            old = {key: local.text for key, local in previous.list_locals().items()} if previous else {}
            changed = [
                f"{local.name} = {local.text}"
                for key, local in stack.list_locals().items()
                if local.is_users and not local.is_passed_object and old.get(key) != local.text
                if not (local.is_parameter and local.text in arguments)
            ]
            if changed or previous is None or self.locate(previous) != self.locate(stack):
                texts += [self.locate(stack), *changed]
        texts += [f"{task or 'task 0'} has ended" for task in earlier]
        return "; ".join(texts or [self.locate(stacks[0])]) if stacks else "done"

    def list_stacks(self) -> list[Stack]:
        """Return one for a generator, or one for each task."""
        if self.frame is None:
            return []
        is_coroutine = iscoroutinefunction(find_function(self.reference)) and len(self.frame) > 1
        copyable = self.frame[1] if is_coroutine else (self.reference, self.frame)
        start = Stack(Running(copyable, position=self.position), ())
        return list(_extend(start, copyable, is_process=not is_coroutine))

    def explain_recursion(self, process: object) -> str:
        """Given that no state can hold it, return the error if deep recursion is the cause."""
        calls = Counter(call.function.__code__ for stack in self.list_stacks() for call in stack.shown_calls)
        code = max(calls, key=calls.__getitem__, default=None)
        if code is None or calls[code] < _DEEP_RECURSION:
            return ""
        return (
            f"{process} is inside {calls[code]} calls of {code.co_name} "
            f"({format_line(code.co_filename, code.co_firstlineno)}), more than a state can hold; write a "
            "loop, or bound the recursion"
        )

    def list_lines(self) -> list[tuple[str, int]]:
        """Return the file and the line of the next statement of each task."""
        calls = (call for stack in self.list_stacks() for call in stack.shown_calls[-1:])
        return [(call.function.__code__.co_filename, call.site.line) for call in calls]


def _extend(stack: Stack, copyable: Copyable, *, is_process: bool = False) -> Iterator[Stack]:
    """Add a call, and those that are running inside it."""
    call = _find_call(copyable, is_process=is_process)
    stack = stack._replace(calls=(*stack.calls, call))
    nested = next((value for value in call.frame if isinstance(value, Nested)), None)
    if call.site.helper is not None:
        yield from _extend(stack, call.frame[1 + call.site.names.index(call.site.helper)])
    elif nested is None or is_shown(call.function.__globals__):
        yield stack
    else:
        for running in nested.list_running():
            callers = () if running.task else stack.calls
            yield from _extend(Stack(running, callers) if nested.has_tasks else stack, running.copyable)


def _find_call(copyable: Copyable, *, is_process: bool) -> Call:
    reference, frame = copyable
    function = find_function(reference)
    if is_process and not isgeneratorfunction(function):
        return Call(function, Site(function.__code__.co_firstlineno + 1, ()), frame, is_process)
    return Call(function, find_translation(function, is_process).sites[frame[0]], frame, is_process)


def _format_call(call: Call, process: FunctionType) -> str:
    code, line = call.function.__code__, call.site.line
    if call.function is process:
        return f"line {line}"
    is_beside = code.co_filename == process.__code__.co_filename
    return (
        f"line {line} in {code.co_name}"
        if is_beside
        else f"{Path(code.co_filename).name}:{line} in {code.co_name}"
    )


def _list_values(call: Call) -> Iterator[tuple[str, Local]]:
    for name, value in zip(call.site.names, call.frame[1:], strict=False):
        if name == call.site.helper or type(value) in (Saved, Watch, DequeWatch):
            continue
        translation = find_translation(call.function, call.is_process)
        if not name.startswith(HIDDEN):
            yield name, Local(name, value, is_users=True, is_parameter=name in translation.sites[0].names)
        elif name in translation.generators and value[0] is not None:
            inner = _find_call(value, is_process=False)
            if is_shown(inner.function.__globals__):
                yield name, Local(f"{inner.function.__name__}.line", inner.site.line, is_users=False)
            inner = inner._replace(site=inner.site._replace(helper=None))  # so that this is listed too
            for key, local in _list_values(inner):
                yield f"{name}.{key}", local._replace(is_users=False)
        elif value is not None:
            yield (
                name,
                Local("pending", value[1] if name in translation.generators else value, is_users=False),
            )
