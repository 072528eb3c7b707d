"""The requests of cancelled calls, which are lost or arrive at any later time.

    async with asyncio.timeout(1):       if this expires before `add` has run, the step in which the
        await self.store.add(1)          call ends either loses its request, or sends it as a message

That choice is the last of its step, and its first option is the loss. So the picks of a saved trace that
lacks it keep their meaning.

No budget is spent, so an endless loop could cancel infinitely many calls. Hence only `max_late_requests` of
their requests are in flight at once, and a search that reaches this limit lists it as an assumption.

A model gets the handler of these messages only once a search has seen a cancellation; see precision.py.
"""

from itertools import count
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.actions import choose
from dscheck.checker.notation.network import InFlight
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.notation.processes.calls import (
    CANCELLATION,
    Fault,
    LateRequest,
    Request,
    get_scope,
    send_late,
)
from dscheck.checker.notation.values import sort_entries
from dscheck.common.errors import ModelError
from dscheck.common.formatting import plural

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.nodes import Node

_DEFAULT_MAX_LATE_REQUESTS: Final = 3


def abandon_cancelled(client: Node | None, node: Node, request: Request) -> None:
    """Lose or delay the request of a call that the current step has cancelled."""
    # A service names the methods whose requests it delays itself.
    if request.method in getattr(type(node), "_delays_when_cancelled", ()):
        return
    layout, text = node.layout, f"{node}.{request}"
    if not layout.precision.cancels_calls:
        raise NeedsPrecision(f"a process cancels the call {text}", Precision(cancels_calls=True))
    late, limit = _list_in_flight(), read_limit(layout)
    if len(late) >= limit:
        calls = plural(limit, "cancelled call")
        layout.processes.assumptions.add(
            f"at most {calls} in flight at once (set max_late_requests on the model)"
        )
        return
    delay = Fault(f"to delay the cancelled request {text}")
    if choose((Fault(f"to lose the cancelled request {text}"), delay)) == delay:
        send_late(client, node, request, CANCELLATION, _find_free_number(client, node, request, late))


def is_running_cancelled() -> bool:
    """In a @remote method, return whether it runs late, for a call that was cancelled."""
    scope = get_scope()
    return scope is not None and scope.late is not None and scope.late.is_cancelled


def is_in_cancelled_request(node: Node, argument: object) -> bool:
    """Return whether a cancelled call of a node has this argument, and its request may still arrive."""
    scope = get_scope()
    calls = list(scope.cancelled) if scope else []
    if node.layout.precision.cancels_calls:
        calls += [(message.dst, message.request) for message in _list_in_flight()]
    return any(callee is node and argument in request.arguments for callee, request in calls)


def _list_in_flight() -> list[LateRequest]:
    return [one for one in InFlight(LateRequest, {}) if isinstance(one, LateRequest) and one.is_cancelled]


def _find_free_number(client: Node | None, node: Node, request: Request, late: list[LateRequest]) -> int:
    """Requests are compared by their text, since `==` may compare their arguments by identity."""
    text = sort_entries(repr(request))
    used = {
        message.serial[2]
        for message in late
        if message.src is client and message.dst is node and sort_entries(repr(message.request)) == text
    }
    return next(number for number in count() if number not in used)


def read_limit(layout: Layout) -> int:
    limit = getattr(layout.model, "max_late_requests", _DEFAULT_MAX_LATE_REQUESTS)
    if not isinstance(limit, int) or limit < 0:
        raise ModelError(
            f"{type(layout.model).__name__}.max_late_requests is {limit!r}, but calls use this name for the "
            "number of cancelled requests that may be on their way; write an int that is at least 0"
        )
    return limit
