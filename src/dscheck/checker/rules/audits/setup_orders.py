"""Finds the lines at which `setup` depends on the order of a set, as in `self.leader = candidates.pop()`."""

from collections.abc import Hashable
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.precision import requested_precision
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.values import format_value, sort_entries
from dscheck.checker.rules.audits.instrumenting import instrumenting
from dscheck.checker.rules.audits.set_iteration import SetOrders, Site, count_rotations, current_orders
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

_PICKS: Final = 6
"""These are all orders of three members."""


@capturing_prints()
def find_setup_dependences(model: Model) -> list[Site]:
    """Set the model up again with other orders, the same one for all sets, and compare its initial states."""
    with instrumenting(model.layout) as instrumentation:
        instrumentation.add(type(model).setup)
        expected = _set_up(model, first := SetOrders({}))
        for pick in range(1, min(max(map(count_rotations, first.counts.values()), default=0), _PICKS)):
            if _set_up(model, orders := SetOrders({}, default=pick)) != expected:
                sites = list(orders.sites)
                alone = [one for one in sites if _set_up(model, SetOrders({}, one, default=pick)) != expected]
                return (alone or sites) if _set_up(model, SetOrders({})) == expected else []
    return []


def _set_up(model: Model, orders: SetOrders) -> object:
    try:
        with requested_precision.set(model.layout.precision), current_orders.set(orders):
            other = type(model)(**model.params)
    except Exception as error:
        raise_if_out_of_memory(error)
        return type(error)
    return _describe_starts(other) if orders.counts else None


def _describe_starts(model: Model) -> set[Hashable]:
    """Each instance has its own nodes, so this uses their names."""
    starts: set[Hashable] = set()
    for start in model.layout.starts:
        values = ((str(place), sort_entries(format_value(value))) for place, value in start.values.items())
        if model.network == "fifo":  # only the order within each channel counts
            sent = list(map(format_value, sorted(start.sent, key=lambda one: (str(one.src), str(one.dst)))))
        else:
            sent = sorted(map(format_value, start.sent))
        starts.add((frozenset(values), tuple(sent)))
    return starts
