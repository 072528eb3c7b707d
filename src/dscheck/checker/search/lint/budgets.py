"""Budgets that no step uses, or that reach none of the model's own code.

The report would name faults that the search has never tried.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.presentation import is_service
from dscheck.common.account import Doubt, name_doubt

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.diagnostics.coverage import StateStore

_REASONS: Final = {
    "lose": "no message is sent, and no process calls a @remote method",
    "duplicate": "no message is received; to repeat a call, let its caller retry after a TimeoutError",
    "crash": "the model has no nodes",
    "partition": "the model has fewer than two nodes",
}
"""A budget for restarts is left out, since it is meant to be unused while that for crashes is 0."""


def find_unused_budgets(system: System, store: StateStore, scope: str) -> Iterator[Doubt]:
    """`scope` qualifies the doubt, if `store` has only some of the reachable states."""
    layout = system.model.layout
    faults = [fault for fault in _REASONS if layout.can_happen(fault)]
    codes = store.values() if faults else []
    for fault in faults:
        budget = layout.budgets[fault]
        if len(codes[system.encoding.slots[budget].number]) == 1:
            reason = f"no step uses the budget `{budget}`{scope or f': {_REASONS[fault]}'}"
            yield Doubt(reason, name=name_doubt("unused-budget", budget))
        elif fault == "crash" and layout.processes and _has_only_servers(layout):
            reason = (
                f"the budget `{budget}` crashes only services, since a process without a node never crashes"
            )
            remedy = "give the process a node as a parameter"
            yield Doubt(reason, remedy, name=name_doubt("unused-budget", budget))


def _has_only_servers(layout: Layout) -> bool:
    """Return whether every node is a service that others call.

    An `Informer` is a service too, but a client: its processes are the model's own, and crash with it.
    """
    return all(is_service(node) and node in layout.remote_nodes for node in layout.nodes)
