"""The handler that runs a request whose caller no longer waits for it, or never has."""

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.actions import require
from dscheck.checker.notation.marks import Declared, list_remote_methods
from dscheck.checker.notation.network import InFlight
from dscheck.checker.notation.node_methods import generate_function
from dscheck.checker.notation.processes.calls import Execution, LateRequest
from dscheck.checker.notation.processes.one_way import arrives

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout


def _execute_late(message: LateRequest) -> Execution:
    """Of equal cancelled requests, the one with the highest number runs first, which saves states."""
    if message.is_cancelled:
        fault, remaining, number = message.serial
        require(replace(message, serial=(fault, remaining, number + 1)) not in InFlight(type(message), {}))
    return Execution(message)


_LATE_HANDLER: Final = """
def late_request(model, node, message):
    request = message.request
    if ARRIVES(message):
        with EXECUTION(message):
            getattr(node, request.method)(*request.arguments, **dict(request.keywords))
"""


def declare_late_handler(layout: Layout) -> Declared:
    """Return the handler of late requests. The analyses of the model's code take it for the user's."""
    cls = type(layout.remote_nodes[0])
    function = generate_function(
        _LATE_HANDLER, list_remote_methods(cls)[0], ARRIVES=arrives, EXECUTION=_execute_late
    )
    return Declared("receive", function.__name__, function, {"fair": True, "is_late_request": True}, cls)
