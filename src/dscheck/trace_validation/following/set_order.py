"""Tests whether a log is refuted only because the model iterates over a set in one order.

The implementation may have elected `next(iter(alive))` with another hash seed. So the log is followed again
with other orders, the same one for all sets. If that gets further, the log is not refuted.
"""

from typing import Final

from dscheck.checker.notation.source import format_line
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.rules.audits.instrumenting import instrumenting
from dscheck.checker.rules.audits.set_iteration import SetOrders, Site, current_orders
from dscheck.checker.rules.audits.set_uses import SetUses
from dscheck.checker.rules.audits.surroundings import Surroundings
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_with_and
from dscheck.common.limits import Budget
from dscheck.trace_validation.following.attempt import Attempt
from dscheck.trace_validation.inputs.events import Restart

_MAX_ORDERS: Final = 6
_MAX_SITES: Final = 6
"""With more lines that iterate over a set, they are not tried one by one."""


def find_open_set_order(attempt: Attempt, budget: Budget) -> str:
    """Return where another order of a set lets the log fit further, or "". Raises KeyboardInterrupt."""
    model = attempt.model
    owners = (model, *model.layout.nodes)
    functions = [declared.function for declared in model.layout.declared]
    initial = [(name, one.initial) for owner in owners for name, one in variables_of(type(owner)).items()]
    uses = SetUses(model, initial)
    if not uses.may_show_order(functions, (), is_step=True):
        return ""
    with Surroundings(model).preserve(), instrumenting(model.layout) as instrumentation:
        for root in (*owners, *functions):
            instrumentation.add(root)
        sites = _find_sites(attempt, budget)
    return join_with_and(format_line(*site) for site in sorted(sites)) if sites else ""


def _find_sites(attempt: Attempt, budget: Budget) -> list[Site]:
    def gets_further(orders: SetOrders) -> bool:
        try:
            with current_orders.set(orders):
                other = Attempt(attempt.model, attempt.request, budget).run()
        except DscheckError, Restart:
            return False
        if other.was_interrupted:
            raise KeyboardInterrupt(other.stop)
        return other.fits or other.furthest > attempt.furthest

    # The search had the hash order for a built-in set, so the canonical one, 0, is another one too.
    for pick in (1, 0, *range(2, _MAX_ORDERS)):
        orders = SetOrders({}, default=pick)
        if gets_further(orders):
            sites = list(orders.sites)
            if not 1 < len(sites) <= _MAX_SITES:
                return sites
            return [site for site in sites if gets_further(SetOrders({}, site, default=pick))] or sites
        if not orders.counts:
            break
    return []
