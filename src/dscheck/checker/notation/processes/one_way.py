"""One-way calls, which get no reply: the request becomes a message, and its caller goes on at once.

    await self.metrics.count("a")     one step sends the request,
    await self.metrics.count("b")     and `late_request` steps run both methods later, in this order

The requests of one caller to one node form a *lane*, as on a connection. A node may split it by defining

    def _find_lane(self, request: Request) -> object

Each request has a number, and that of the one before it in its lane. After a crash of the caller, a lane may
lose any number of its last requests, which were still in the caller's buffer.

So that an endless loop has finitely many states, free numbers are reused, and a call waits while its caller
has `max_late_requests` on their way to the node. A search that reaches this limit lists it as an assumption.
"""

from collections.abc import Callable, Generator
from itertools import count
from typing import TYPE_CHECKING, Any, Concatenate, Final

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.marks import REMOTE, list_remote_methods
from dscheck.checker.notation.network import InFlight
from dscheck.checker.notation.processes.calls import (
    Caller,
    Fault,
    LateRequest,
    PendingCall,
    Request,
    caller,
    declare_remote,
    get_scope,
    send_request,
)
from dscheck.checker.notation.processes.cancellation import read_limit
from dscheck.checker.notation.run import require_run
from dscheck.common.formatting import plural

if TYPE_CHECKING:
    from dscheck.checker.notation.nodes import Node

ONE_WAY: Final = "one-way"
"""Stands for the fault in the `serial` of a one-way request."""
_NO_PREDECESSOR: Final = -1
_ARRIVES: Final = Fault("that it arrives")
_IS_LOST: Final = Fault("that its caller's crash has lost it")


def one_way[N: Node, **P](
    method: Callable[Concatenate[N, P], None],
) -> Callable[Concatenate[N, P], PendingCall[None]]:
    """Like `@remote`, for a request that gets no reply: ``await self.metrics.count("orders")``.

    The call returns before the method runs. The requests of one caller run in order, and a crash of the
    caller may lose the last ones. With `budget("lose", 1)`, a request may be lost without an error. The
    caller may also get a TimeoutError, whether or not the request arrives.
    """
    return declare_remote(method, one_way, perform_one_way)


def has_one_way_methods(node: Node) -> bool:
    return any(vars(method)[REMOTE] is one_way for method in list_remote_methods(type(node)))


def perform_one_way(node: Node, request: Request) -> Generator[Any, Any]:
    """The helper that a process runs for such a call. A pause before it would only equal a lost request."""
    error = _transmit(node, request)
    yield
    if error:
        raise TimeoutError(error)


def list_one_way(node: Node) -> list[LateRequest]:
    """Return the one-way requests that are on their way to a node."""
    if node._model.in_setup:  # there a call runs at once
        return []
    late = InFlight(LateRequest, {})  # a selection by `dst` would rule out symmetry
    return [
        one for one in late if isinstance(one, LateRequest) and one.dst is node and one.serial[0] == ONE_WAY
    ]


def list_unfinished(node: Node) -> list[Request]:
    """Return the one-way requests of the current caller that are on their way to a node."""
    if get_scope() is None:
        return []
    return [one.request for one in _list_from(node, caller())]


def arrives(message: LateRequest) -> bool:
    """Return whether a request runs now, or is lost. Block if it can do neither yet."""
    if message.serial[0] != ONE_WAY:
        return True
    lane = _list_lane(message.dst, message.origin, message.request)
    _, predecessor, number = message.serial
    is_first = all(one.serial[2] != predecessor for one in lane)
    is_last = all(one.serial[1] != number for one in lane)
    if not (is_last and message.origin.has_crashed):
        require(is_first)
        return True
    return choose((_ARRIVES, _IS_LOST) if is_first else (_IS_LOST,)) == _ARRIVES


def _transmit(node: Node, request: Request) -> str:
    """Send or lose the request, and return the message of the caller's TimeoutError, if it gets one."""
    text, origin = f"{node}.{request}", caller()
    _wait_for_room(node, origin)
    intact = Fault(f"to send {text}")
    unnoticed = Fault(f"to lose {text}, without an error")
    failed = Fault(f"to lose {text}, with an error")
    doubtful = Fault(f"to send {text}, with an error")
    run, budget, fault = require_run(node), node.layout.budgets.get("lose"), intact
    if budget is not None and (remaining := run.read(budget)) > 0:
        fault = choose((intact, unnoticed, failed, doubtful))
        if fault != intact:
            run.write(budget, remaining - 1)
    if fault in (intact, doubtful):
        serial = ONE_WAY, *_extend_lane(_list_lane(node, origin, request), _list_from(node, origin))
        send_request(origin, node, request, serial)
    return f"the connection for {node}.{request.method}(...) failed" if fault in (failed, doubtful) else ""


def _wait_for_room(node: Node, origin: Caller) -> None:
    limit = max(read_limit(node.layout), 1)
    is_full = len(_list_from(node, origin)) >= limit
    if is_full:
        node.layout.processes.assumptions.add(
            f"at most {plural(limit, 'one-way request')} of a caller in flight at once "
            "(set max_late_requests on the model)"
        )
    require(not is_full)


def _extend_lane(lane: list[LateRequest], used: list[LateRequest]) -> tuple[int, int]:
    """Return the number of the lane's last request, and one that no request in `used` mentions."""
    predecessors = {one.serial[1] for one in lane}
    last = [one.serial[2] for one in lane if one.serial[2] not in predecessors]
    taken = {number for one in used for number in one.serial[1:]}
    return last[0] if last else _NO_PREDECESSOR, next(number for number in count() if number not in taken)


def _list_from(node: Node, origin: Caller) -> list[LateRequest]:
    return [one for one in list_one_way(node) if one.origin == origin]


def _list_lane(node: Node, origin: Caller, request: Request) -> list[LateRequest]:
    find_lane = getattr(node, "_find_lane", lambda _: None)
    return [one for one in _list_from(node, origin) if find_lane(one.request) == find_lane(request)]
