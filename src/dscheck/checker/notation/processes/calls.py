"""Remote calls: a process calls a method of another node, which runs as a step of its own.

    seen = yield from self.store.get("k")     one step runs the process up to the call,
                                              one runs `get` at the store,
                                              and one goes on with the result

With a budget for losses, the second step may instead lose the request, lose the reply, or delay the request.
The caller then gets a TimeoutError. A delayed request becomes a message, whose handler runs the method. So
may a request whose caller crashes before the second step, or cancels the call; see cancellation.py. For
calls without a reply, see one_way.py.

Arguments and results are copied, as they are on a network.
"""

import sys
from collections import Counter
from collections.abc import Awaitable, Callable, Generator
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import wraps
from inspect import (
    GEN_CREATED,
    getgeneratorstate,
    iscoroutinefunction,
    isfunction,
    isgenerator,
    isgeneratorfunction,
)
from types import FrameType
from typing import (
    Any,
    Concatenate,
    Final,
    NamedTuple,
    Protocol,
    Self,
    cast,
)

from dscheck._engine import NeedsTracking
from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.adapters import is_copied_by_value
from dscheck.checker.notation.codec import pack, unpack
from dscheck.checker.notation.marks import REMOTE, mark_of
from dscheck.checker.notation.messages import Message, format_route
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.run import current_run, require_run
from dscheck.checker.notation.source import format_line
from dscheck.checker.notation.values import format_value
from dscheck.common.errors import ModelError

_NO_REPLIES: Final = (
    AssertionError,
    AttributeError,
    NameError,
    TypeError,
    RecursionError,
    ModelError,
    NeedsTracking,
    MemoryError,
)
"""These exceptions of a remote method end its step. Most are mistakes, which a lost reply must not hide."""


type _Perform = Callable[[Node, Request], Generator[Any, Any, Any]]


class PendingCall[T](Awaitable[T], Protocol):
    """What a call of a @remote method gives a process, which writes `await` or `yield from` before it."""

    def __iter__(self) -> Generator[Any, Any, T]: ...


def remote[N: Node, **P, T](
    method: Callable[Concatenate[N, P], T],
) -> Callable[Concatenate[N, P], PendingCall[T]]:
    """Mark a method of a node that processes call over a network: ``value = await self.store.get("k")``.

    The method runs atomically, as a step of its own, and a `require` in it blocks the call. The caller gets a
    copy of its result or exception. With `budget("lose", 1)`, the caller may get a TimeoutError instead. The
    method has then run, or will never run, or runs at any later time.

    Outside a process, and inside another remote method of its node, it is an ordinary method.

    Raises:
        ModelError: The method is a generator, an `async def`, or has another mark.
    """
    return declare_remote(method, remote, perform_call)


def declare_remote(
    method: Callable[..., Any], decorator: Callable[..., Any], perform: _Perform
) -> Callable[..., Any]:
    """Wrap a method, so that a process which calls it runs the helper `perform` instead."""
    mark = f"@{decorator.__name__}"
    if not isfunction(method) or mark_of(method):
        raise ModelError(f"{mark}: write it right above `def name(self, ...)`, without @action or the like")
    if isgeneratorfunction(method) or iscoroutinefunction(method):
        raise ModelError(
            f"{method.__qualname__}: a {mark} method runs atomically; write it with `def` and without "
            "`yield`, and use require(...) to wait"
        )

    @wraps(method)
    def call_remotely(node: Any, /, *arguments: Any, **keywords: Any) -> Any:
        scope = get_scope()
        if scope is not None and not scope.is_in_method:
            request = Request(method.__name__, arguments, tuple(keywords.items()))
            return scope.make_call(node, request, perform, sys._getframe(1))
        with _OutermostMethod(node, method.__name__, is_remote=scope is not None):
            return method(node, *arguments, **keywords)

    vars(call_remotely)[REMOTE] = decorator
    return call_remotely


class _OutermostMethod:
    """A context manager around the body of a remote method. It notes the one that no other has called."""

    def __init__(self, node: Node, name: str, *, is_remote: bool) -> None:
        self.node, self.name, self._is_remote = node, name, is_remote
        self.operations: list[str] | None = [] if is_remote else None

    def __enter__(self) -> None:
        outer = _outermost.get()
        if outer is not None and outer.node is not self.node and self._is_remote:
            raise ModelError(
                f"{outer.node}.{outer.name}(...) calls {self.node}, but a @remote method is atomic, which "
                "would hide the races between two nodes; remove @remote, and write it as an `async def` that "
                "awaits each call"
            )
        self._token = _outermost.set(outer if outer is not None and outer.node is self.node else self)

    def __exit__(self, *_: object) -> None:
        _outermost.reset(self._token)


_outermost: Final = ContextVar[_OutermostMethod | None]("the outermost remote method", default=None)


def called_method() -> str | None:
    """In a @remote method, return its name, or that of the one of its node that has called it."""
    outermost = _outermost.get()
    return None if outermost is None else outermost.name


def note_operation(name: str) -> list[str]:
    """Record an operation of a service, and return those that the same call of a process has made so far."""
    outermost = _outermost.get()
    if outermost is None or outermost.operations is None:
        return []
    outermost.operations.append(name)
    return outermost.operations


def must_await[**P, T](helper: Callable[P, T]) -> Callable[P, T]:
    """Mark a generator that makes remote calls, so that a call without `await` or `yield from` is an error.

    An `async def` needs no mark, and gets a doubt instead.
    """

    @wraps(helper)
    def call_helper(*arguments: P.args, **keywords: P.kwargs) -> T:
        result = helper(*arguments, **keywords)
        if (scope := get_scope()) is not None and isgenerator(result):
            scope.note_call(result, f"{helper.__name__}(...)", sys._getframe(1))
        return result

    return call_helper


@dataclass(frozen=True)
class Caller:
    """The node of a process, from its last start until its next crash. A service keeps it as a connection."""

    node: Node | None
    """None for a process without a node, which never crashes."""
    crashes: int = 0
    """How often the node had crashed before."""

    @property
    def has_crashed(self) -> bool:
        """Whether the node has crashed since, even if it has restarted."""
        return _count_crashes(self.node) != self.crashes

    def __repr__(self) -> str:
        return f"{self.node} after crash {self.crashes}" if self.crashes else str(self.node)


def caller() -> Caller:
    """Return the `Caller` of the current process, or in a @remote method, of the process that has called it.

    Raises:
        ModelError: No process is running.
    """
    scope = get_scope()
    if scope is None:
        raise ModelError(
            "caller() is for the processes of a model with @remote methods, and for those methods"
        )
    if scope.late is not None:
        return scope.late.origin
    if scope.node and "crash" in scope.node.layout.budgets and not scope.node.layout.crash_counts:
        raise ModelError("caller() is used by code that the model does not name; import it by its name")
    return Caller(scope.node, _count_crashes(scope.node))


def _count_crashes(node: Node | None) -> int:
    place = None if node is None else node.layout.crash_counts.get(node)
    return 0 if place is None else int(require_run(place).read(place))


@dataclass(frozen=True)
class Request:
    method: str
    arguments: tuple[Any, ...]
    keywords: tuple[tuple[str, Any], ...]

    def __repr__(self) -> str:
        """A service may wrap `_receive` in a helper `receive`, which is the name that its users know."""
        keywords = (f"{name}={format_value(value)}" for name, value in self.keywords)
        return f"{self.method.lstrip('_')}({', '.join([*map(format_value, self.arguments), *keywords])})"


CANCELLATION: Final = "cancel"
"""The fault of a request whose call was cancelled. It has no budget."""


class LateRequest(Message):
    """A request whose caller has timed out, crashed or cancelled the call, or expects no reply."""

    _ignores_network_kind = True

    request: Request
    origin: Caller
    serial: tuple[str, int, int]
    """The fault, its remaining budget, and the number of equal requests that it has delayed before. So a
    network does not merge two equal requests. For a one-way request, the numbers are those of its
    predecessor and its own."""

    @property
    def is_cancelled(self) -> bool:
        return self.serial[0] == CANCELLATION

    def __repr__(self) -> str:
        return f"{self.request} {format_route(self.src, self.dst)}"


class AnonymousLateRequest(LateRequest, anonymous=True):
    """The late request of a process without a node."""


@dataclass(frozen=True)
class Fault:
    """An option of a call while the budget for losses lasts."""

    description: str

    def __repr__(self) -> str:
        return self.description


NO_FAULT: Final = Fault("no fault")
LOST_REQUEST: Final = Fault("the request is lost")
LOST_REPLY: Final = Fault("the reply is lost")
DELAY: Final = Fault("the request is delayed")


class Reply(NamedTuple):
    result: Any = None
    error: BaseException | None = None


class CallRecord(NamedTuple):
    """A call of a node's method, for a trace."""

    node: Node
    request: str
    reply: Reply | None
    """None if the method has not run."""
    fault: Fault | None
    """None unless the call is remote."""


recorded_calls: Final = ContextVar[list[CallRecord] | None]("the remote calls of a step", default=None)


@dataclass
class CallScope:
    """A context manager around a step in which remote calls are made or run."""

    node: Node | None
    """The node of the calling process."""
    late: LateRequest | None = None
    """The late request that the step runs."""
    is_in_method: bool = False
    run: object = field(default_factory=current_run)
    _calls: list[tuple[Generator[Any, Any, Any], str]] = field(default_factory=list)
    """The calls that the step has made, each with its description."""
    cancelled: list[tuple[Node, Request]] = field(default_factory=list)
    """The calls that the step has ended before their methods ran."""

    def __enter__(self) -> Self:
        self._token = _scope.set(self)
        return self

    def __exit__(self, _class: object, error: BaseException | None, _traceback: object) -> None:
        _scope.reset(self._token)
        dropped = [text for call, text in self._calls if getgeneratorstate(call) == GEN_CREATED]
        # Code that takes the call for its result may fail first, and complain of a generator.
        if dropped and (error is None or "generator" in str(error)):
            raise ModelError(
                f"{dropped[0]} never runs; write `await` right before it, or `yield from` in a generator"
            )

    def make_call(
        self, node: Any, request: Request, perform: _Perform, frame: FrameType
    ) -> Generator[Any, Any, Any]:
        """Return the helper of a call that this frame makes."""
        text = f"{node}.{request.method}(...)"
        if not isinstance(node, Node):
            raise ModelError(f"{type(node).__name__}.{request.method}: @remote is for the methods of a Node")
        call = perform(node, _copy(request, f"an argument of {text}"))
        self.note_call(call, text, frame)
        return call

    def note_call(self, call: Generator[Any, Any, Any], text: str, frame: FrameType) -> None:
        """A helper may return the call that it has made, and is then the one that the user has written."""
        self._calls = [(other, line) for other, line in self._calls if other is not call]
        self._calls.append((call, f"{text} ({format_line(frame.f_code.co_filename, frame.f_lineno)})"))


_scope: Final = ContextVar[CallScope | None]("the scope of remote calls", default=None)


def get_scope() -> CallScope | None:
    scope = _scope.get()
    return scope if scope is not None and scope.run is current_run() else None


def _copy[T](value: T, context: str) -> T:
    with is_copied_by_value.set(True):
        return cast(T, unpack(pack(value, context, keeps_sharing=True)))


class Execution:
    """A context manager around the run of a remote method. It keeps an exception that is a reply."""

    def __init__(self, late: LateRequest | None = None) -> None:
        scope = get_scope()
        self._scope = CallScope(scope.node if scope else None, late, is_in_method=True)
        self.error: Exception | None = None

    def __enter__(self) -> Self:
        self._scope.__enter__()
        return self

    def __exit__(self, error_class: object, error: BaseException | None, traceback: object) -> bool:
        self._scope.__exit__(error_class, error, traceback)
        if isinstance(error, Exception) and not isinstance(error, _NO_REPLIES):
            self.error = error
        return self.error is not None


def perform_call(node: Node, request: Request) -> Generator[Any, Any, Any]:
    """The helper that a process runs for a call."""
    try:
        yield
    except BaseException:  # a CancelledError, or the GeneratorExit of `close`
        _note_cancelled(node, request)
        raise
    text, fault, reply = repr(request), _choose_fault(node), None
    if fault == DELAY:
        scope = get_scope()
        assert scope is not None
        send_late(scope.node, node, request, "lose")
    elif fault != LOST_REQUEST:
        result = None
        with Execution() as execution:  # the method is called here, where the audit of sets finds it
            result = getattr(node, request.method)(*request.arguments, **dict(request.keywords))
        reply = _copy(Reply(result, execution.error), f"the result of {node}.{request.method}(...)")
    if (records := recorded_calls.get()) is not None:
        records.append(CallRecord(node, text, _copy(reply, text), fault))
    if reply is None or fault != NO_FAULT:
        reply = Reply(error=TimeoutError(f"{node}.{request.method}(...) got no reply"))
    yield
    if reply.error is not None:
        raise reply.error
    return reply.result


def _note_cancelled(node: Node, request: Request) -> None:
    if (scope := get_scope()) is not None:
        scope.cancelled.append((node, request))


def _choose_fault(node: Node) -> Fault:
    """Spend the budget for the fault. A method runs only while the node is up and reachable."""
    run, layout, fault = require_run(node), node.layout, NO_FAULT
    budget = layout.budgets.get("lose")
    if budget is not None and (remaining := run.read(budget)) > 0:
        fault = choose((NO_FAULT, LOST_REQUEST, LOST_REPLY, DELAY))
        if fault != NO_FAULT:
            run.write(budget, remaining - 1)
    if fault in (NO_FAULT, LOST_REPLY):
        require(node.up)
        scope = get_scope()
        if scope and scope.node and layout.partition and (side := run.read(layout.partition)) is not None:
            require((scope.node in side) == (node in side))
    return fault


def send_late(client: Node | None, node: Node, request: Request, fault: str, earlier: int = 0) -> None:
    remaining = 0 if fault == CANCELLATION else require_run(node).read(node.layout.budgets[fault])
    send_request(Caller(client, _count_crashes(client)), node, request, (fault, remaining, earlier))


def send_request(origin: Caller, node: Node, request: Request, serial: tuple[str, int, int]) -> None:
    """Put a request into the network. A node may have a remote method that is also named `send`."""
    if origin.node is None:
        Node.send(node, node, AnonymousLateRequest(request=request, origin=origin, serial=serial))
    else:
        Node.send(origin.node, node, LateRequest(request=request, origin=origin, serial=serial))


def abandon_requests(client: Node) -> None:
    """Lose or delay each request of a node that is crashing, unless it has run, or is to that node itself."""
    delayed = Counter[str]()
    for node, request in client.layout.processes.list_requests(client):
        if node is not client and choose((LOST_REQUEST, DELAY)) == DELAY:
            send_late(client, node, request, "crash", delayed[f"{node}.{request}"])
            delayed[f"{node}.{request}"] += 1
