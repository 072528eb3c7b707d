"""The audit after a search, which tests whether the model depends on more than its state.

The search reuses each footprint in other states. `Auditor` repeats some method runs in five ways:

    as they were                           another outcome raises HiddenState
    with other objects for equal values    finds methods that apply `is`
    with real objects for proxies          raises NeedsPrecision if a library treats them differently
    with dicts in other orders             raises NeedsPrecision if a method depends on the order of keys
    with sets in other orders              finds the lines that depend on the order of a set

They share one allowance of work with the warnings and the second search (rules/audits/allowance.py).
"""

from __future__ import annotations

from contextlib import suppress
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from dscheck._engine import Report, Search
from dscheck.checker.notation.precision import CannotSplit, NeedsPrecision, Precision
from dscheck.checker.rules import phases
from dscheck.checker.rules.audits.allowance import Allowance
from dscheck.checker.rules.audits.identity_search import IDENTITY_ADVICE, IdentitySearch
from dscheck.checker.rules.audits.repeated_orders import Scope, StoredStates
from dscheck.checker.rules.audits.set_dependences import warn_of_order
from dscheck.checker.rules.audits.set_order import StoredSearch, audit_set_order
from dscheck.checker.rules.system import System
from dscheck.checker.search.forecast import estimate_work
from dscheck.checker.search.lint.mistakes import are_mistakes_skipped
from dscheck.checker.search.request import Request
from dscheck.common.errors import HiddenState, ModelError
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck.checker.search.result import Result
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.common.account import Account


AUDIT_SAMPLE_SIZE: Final = 200
"""Footprints that `audit="sample"` runs again. This takes a few milliseconds."""
_MAX_REPEATED_STATES: Final = 10_000
"""With `audit="sample"`, a larger search is not repeated only to watch the results of a cache."""
is_mutating: ContextVar[bool] = ContextVar("the search is one of `mutate`", default=False)
"""If so, nothing is split, and `is` is audited after direct runs even with `audit="none"`."""


class Auditor:
    """Audits one search. If a limit interrupts it, the attributes have what it has found until then."""

    def __init__(
        self, request: Request, budget: Budget, allowance: Allowance, *, has_checkpoint: bool
    ) -> None:
        self._request, self._budget, self._has_checkpoint = request, budget, has_checkpoint
        self._allowance = allowance
        self.footprints = 0
        """The number of footprints that were run again."""
        self.is_complete = False
        self.identity_warnings: list[str] = []
        self.needs_tracked_runs = False
        """Whether the search must be repeated with `direct="off"`."""
        self.identity_method = ""
        """The method whose `is` has caused that, if any."""

    def grant_allowance(self, system: System, report: Report | SymbolicReport) -> None:
        """Limit the audits and warnings by the work of the search, unless the user has asked for more."""
        if self._request.strict or self._request.audit == "all":
            return
        in_engine = estimate_work(system, report).total if isinstance(report, Report) else 0.0
        self._allowance.earn(max(in_engine, system.estimate_python_work()))
        for audited in filter(None, (system, system.spec)):
            audited.allowance = self._allowance

    def run(self, system: System, report: Report | SymbolicReport, search: Search | None) -> None:
        """`search` has the states of an explicit search, if it keeps them."""
        audit = self._request.audit
        scope: Scope = "reachable"
        stored = None
        if search is not None and isinstance(report, Report):
            expanded = {"exhausted": sum(report.stored), "depth": sum(report.stored[:-1])}.get(report.stop)
            depth = len(report.stored) - 1 if report.stop == "depth" else None
            scope = StoredStates(sum(report.stored), search.state, expanded, depth, search)
            stored = StoredSearch(search, scope.size, has_successors=not self._request.cluster)
        mode = "strict" if self._request.strict and audit == "sample" else audit
        try:
            system.start_precision_audit(report.trace, report.states, self._budget, mode, scope)
            if self._request.walks is not None:  # no second search follows
                system.finish_precision_audit()
        except KeyboardInterrupt:  # the verdict lists what is untested as an assumption
            return
        if audit == "none":
            if is_mutating.get() and _has_run_directly(system):
                self._audit_identity(system, report)
            self.is_complete = True
            return
        # Walks store no states, so it costs them little to record an order.
        labels = system.dict_order_audit.open_labels
        if labels and self._request.walks is not None and report.stop in ("walks", "states"):
            raise NeedsPrecision("a method may depend on the order of keys", Precision(labels))
        try:
            with phases.auditing("hidden state"):
                footprints = system.audit(
                    AUDIT_SAMPLE_SIZE if audit == "sample" else None, self._budget.seconds_left
                )
            with phases.auditing("`is`"):
                self._audit_identity(system, report)
            self.needs_tracked_runs |= self._must_track_cached_results(system, report, mode)
            if not (self.needs_tracked_runs or are_mistakes_skipped.get()):
                with phases.auditing("the order of sets"):
                    self._audit_sets(system, report, stored, mode)
        except KeyboardInterrupt:  # the result of the search remains valid
            return
        except HiddenState as error:
            # A built-in set of plain objects has the order of their addresses, which differ from run to run.
            with suppress(ModelError, KeyboardInterrupt):
                audit_set_order(system, report, stored, self._budget)
            for warning in warn_of_order(system.set_order_dependences):
                error.args = (f"{error}. The cause may be {warning}",)
            raise
        self.footprints, self.is_complete = footprints, not self._budget.is_expired

    def build_account(self, system: System, result: Result) -> Account:
        """Return all that the audits add to the account of a result, which need not have its verdict yet."""
        return system.build_audit_account()

    def _must_track_cached_results(self, system: System, report: Report | SymbolicReport, mode: str) -> bool:
        """A batch of direct runs may evict the results of an `lru_cache` before they are watched."""
        return (
            system.surroundings is not None
            and system.surroundings.has_lost_cached_results
            and report.stop in ("exhausted", "depth")
            and (mode != "sample" or report.states <= _MAX_REPEATED_STATES)
            and not self._has_checkpoint
            and _has_run_directly(system)
        )

    def _audit_sets(
        self, system: System, report: Report | SymbolicReport, stored: StoredSearch | None, mode: str
    ) -> None:
        if report.stop in ("exhausted", "depth"):
            depth = self._request.depth
            system.set_order_undecided = audit_set_order(system, report, stored, self._budget, mode, depth)
        else:  # the verdict is not about all states
            audit_set_order(system, report, stored, self._budget, self._request.audit)

    def _audit_identity(self, system: System, report: Report | SymbolicReport) -> None:
        """Handle a method whose outcome depends on whether equal values are one object, as with `a is b`.

        A state does not record that, so the search may have computed another outcome than Python would.
        `compare_with_python` searches again with Python's own objects, and raises if a tracked run differs.
        It returns whether it has covered all states. It cannot check direct runs, so there are three cases:

            only tracked runs               compare, and warn if the comparison is incomplete
            direct runs                     set `needs_tracked_runs`, so that the caller searches again
            direct runs and a checkpoint    compare and warn, since a new search would discard its states
        """
        work = system.allowance.take(0.4)
        if not (name := system.identity_audit.find_dependent_method(report.trace, self._budget, work)):
            return
        if labels := system.list_split_labels():  # the comparison follows the objects of whole places
            raise CannotSplit(labels)
        if _has_run_directly(system) and not self._has_checkpoint:
            self.needs_tracked_runs, self.identity_method = True, name
        elif not IdentitySearch(system).compare_with_python(self._budget) or _has_run_directly(system):
            self.identity_warnings.append(
                f"{name} applies `is` to values, and only some of its runs were compared with Python: "
                f"{IDENTITY_ADVICE}"
            )


def _has_run_directly(system: System) -> bool:
    return any(method.direct_runs for method in system.direct.policy.methods.values())
