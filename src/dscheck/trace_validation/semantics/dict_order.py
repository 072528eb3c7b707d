"""The audit of methods that depend on the order of a dict's keys, along a log.

A step finds the keys sorted, where the logged program may have had the order of insertion. So some runs of
each method are repeated with other orders, and must come out the same.
"""

from __future__ import annotations

from collections.abc import Callable

from dscheck.checker.notation.key_order import (
    OTHER_ORDERS,
    OrderSampler,
    describe_order_dependence,
    reordered_dicts,
)
from dscheck.checker.notation.run import Run


class DictOrderAudit(OrderSampler):
    """Collects the methods whose outcome changes with the order."""

    def __init__(self) -> None:
        super().__init__()
        self.warnings: dict[str, str] = {}
        """By method."""
        self.checks_all = False
        self.has_unchecked_runs = False
        self._is_checking = False

    def check(self, method: str, run: Run, find_outcome: Callable[[], object], *, is_decisive: bool) -> None:
        """Compare the outcomes in other orders, after a run has got several keys in sorted order.

        A decisive run is one that may be reported as the mismatch. It is checked even beyond the sample.
        """
        if self._is_checking or method in self.warnings:
            return
        if not (self.count_run(run) or is_decisive or self.checks_all):
            self.has_unchecked_runs = True
            return
        self._is_checking = True
        try:
            outcome = _find_outcome_or_error(find_outcome)
            for order in OTHER_ORDERS:
                with reordered_dicts(order):
                    if _find_outcome_or_error(find_outcome) != outcome:
                        self.warnings[method] = describe_order_dependence(method, run.sorted_dicts)
                        return
        finally:
            self._is_checking = False


def _find_outcome_or_error(find_outcome: Callable[[], object]) -> object:
    try:
        return find_outcome()
    except Exception as error:
        return type(error)
