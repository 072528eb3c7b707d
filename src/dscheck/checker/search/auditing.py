"""The audit after a search, which tests whether the model depends on more than its state.

The search reuses each footprint in other states. `Auditor` repeats some method runs in five ways:

    as they were                           another outcome raises HiddenState
    with other objects for equal values    finds methods that apply `is`
    with real objects for proxies          raises NeedsPrecision if a library treats them differently
    with dicts in other orders             raises NeedsPrecision if a method depends on the order of keys
    with sets in other orders              raises NeedsPrecision if a step depends on the order of a set

Their samples share one allowance of work with the second search (rules/audits/allowance.py). What they leave
out or open goes into the account.
"""

from contextlib import suppress
from contextvars import ContextVar
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck._engine import Report, Search
from dscheck.checker.notation.precision import CannotSplit, NeedsPrecision, Precision
from dscheck.checker.notation.properties import LIVENESS
from dscheck.checker.rules import phases
from dscheck.checker.rules.audits.allowance import Allowance
from dscheck.checker.rules.audits.dict_order import AUDIT_STOPPED
from dscheck.checker.rules.audits.identity_search import IdentitySearch
from dscheck.checker.rules.audits.repeated_orders import Scope, StoredStates
from dscheck.checker.rules.audits.set_order import (
    StoredSearch,
    audit_set_order,
    audit_setup,
    require_chosen_orders,
    sample_set_order,
)
from dscheck.checker.rules.system import System
from dscheck.checker.search.forecast import estimate_work
from dscheck.checker.search.lint.mistakes import are_mistakes_skipped
from dscheck.checker.search.request import Request
from dscheck.common.account import Account, Doubt
from dscheck.common.errors import HiddenState, ModelError
from dscheck.common.formatting import plural
from dscheck.common.limits import Budget
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from dscheck.checker.search.result import Result
    from dscheck.checker.search.symbolic.report import SymbolicReport


AUDIT_SAMPLE_SIZE: Final = 200
"""Footprints that `audit="sample"` runs again. This takes a few milliseconds."""
_MAX_REPEATED_STATES: Final = 10_000
"""With `audit="sample"`, a larger search is not repeated only to watch the results of an `lru_cache`."""
_MAX_TRACKED_STATES: Final = 200_000
"""The same for a cache that steps have changed, unless the user has set a time limit."""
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
        self.needs_tracked_runs = False
        """Whether the search must be repeated with `direct="off"`."""
        self.identity_method = ""
        """The method whose `is` has caused that, if any."""

    def grant_allowance(self, system: System, report: Report | SymbolicReport) -> None:
        """Limit the samples by the work of the search, unless the user has asked for more."""
        if self._request.strict or self._request.audit == "all":
            return
        in_engine = estimate_work(system, report).total if isinstance(report, Report) else 0.0
        self._allowance.earn(max(in_engine, system.estimate_python_work()))
        for audited in filter(None, (system, system.spec)):
            audited.allowance = self._allowance

    def run(
        self, system: System, report: Report | SymbolicReport, search: Search | None, *, is_violated: bool
    ) -> None:
        """`search` has the states of an explicit search, if it keeps them."""
        is_final = (
            report.stop in ("exhausted", "depth") and not is_violated
        )  # the verdict is about all states
        audit = self._request.audit
        scope: Scope = "reachable"
        stored = None
        if search is not None and isinstance(report, Report):
            expanded = {"exhausted": sum(report.stored), "depth": sum(report.stored[:-1])}.get(report.stop)
            depth = len(report.stored) - 1 if report.stop == "depth" else None
            scope = StoredStates(sum(report.stored), search.state, expanded, depth, search)
            stored = StoredSearch(search, scope.size, expanded or 0, has_successors=not self._request.cluster)
        mode = self._mode
        try:
            system.start_precision_audit(report.trace, report.states, self._budget, mode, scope)
            if self._request.walks is not None:  # no second search follows
                system.finish_precision_audit()
        except KeyboardInterrupt:  # the account has what is untested
            return
        if audit == "none":
            if is_mutating.get() and _has_run_directly(system):
                self._audit_identity(system, report, None)
            self.is_complete = True
            return
        # Walks store no states, so it costs them little to record an order.
        labels = system.dict_order_audit.open_labels
        if labels and self._request.walks is not None and report.stop in ("walks", "states"):
            raise NeedsPrecision("a method may depend on the order of keys", Precision(labels))
        try:
            with phases.auditing("hidden state"):
                size = AUDIT_SAMPLE_SIZE if mode == "sample" else None
                footprints = system.audit(size, self._budget.seconds_left)
            with phases.auditing("`is`"):
                self._audit_identity(system, report, scope if is_final else None)
            if is_final and system.surroundings is not None and self._must_track_caches(system, report, mode):
                system.surroundings.undo_changes()  # or the next search would notice none
                self.needs_tracked_runs = True
            if not (self.needs_tracked_runs or are_mistakes_skipped.get()):
                with phases.auditing("the order of sets"):
                    self._audit_sets(system, report, stored, mode, is_final=is_final)
        except KeyboardInterrupt:  # the result of the search remains valid
            return
        except HiddenState as error:
            # A built-in set of plain objects has the order of their addresses, which differ from run to run.
            with suppress(ModelError, KeyboardInterrupt):
                sample_set_order(system, report, stored, self._budget)
            for _, text in system.set_orders.describe_dependences():
                error.args = (f"{error}. The cause may be that {text}",)
            raise
        self.footprints, self.is_complete = footprints, not self._budget.is_expired

    def run_after_machine_code(self, system: System, report: Report) -> None:
        """Machine code has a miss wherever an audit could find something, which leaves only `setup`."""
        with suppress(KeyboardInterrupt):  # the result of the search remains valid
            if self._mode != "none" and report.stop in ("exhausted", "depth"):
                with phases.auditing("the order of sets"):
                    audit_setup(system, self._mode)
            self.is_complete = True

    @property
    def _mode(self) -> str:
        return "strict" if self._request.strict and self._request.audit == "sample" else self._request.audit

    def build_account(self, system: System, result: Result) -> Account:
        """Return all that the audits add to the account of a result, which need not have its verdict yet."""
        account = system.build_audit_account()
        if result.finding is not None:  # it is real, however little else was tested
            return Account(assumptions=account.assumptions)
        if self._request.deadlock or system.trees(*LIVENESS):
            account += Account(
                untested=tuple(
                    system.set_orders.list_progress_doubts(has_recovery=bool(system.trees("recoverable")))
                )
            )
        if self._request.audit == "none" or not result.is_finished:  # no audit was meant to be complete
            left_out = tuple(replace(omission, may_hide_violation=False) for omission in account.left_out)
            return replace(account, left_out=left_out)
        if not self.is_complete and all(doubt.name != AUDIT_STOPPED for doubt in account.doubts):
            reason = f"the audit stopped early, after {plural(self.footprints, 'run')}"
            account += Account(
                untested=(Doubt(reason, f"raise {format_option('time')}", name=AUDIT_STOPPED),)
            )
        return account

    def _must_track_caches(self, system: System, report: Report | SymbolicReport, mode: str) -> bool:
        """Direct runs are not all kept, and a batch may evict the results of an `lru_cache` unwatched."""
        surroundings = system.surroundings
        if surroundings is None or self._has_checkpoint or not _has_run_directly(system):
            return False
        if surroundings.are_changes_sampled and surroundings.has_read_caches:
            return mode != "sample" or self._request.time is not None or report.states <= _MAX_TRACKED_STATES
        return surroundings.has_lost_cached_results and (
            mode != "sample" or report.states <= _MAX_REPEATED_STATES
        )

    def _audit_sets(
        self,
        system: System,
        report: Report | SymbolicReport,
        stored: StoredSearch | None,
        mode: str,
        *,
        is_final: bool,
    ) -> None:
        if is_final:
            audit_set_order(system, report, stored, self._budget, mode, self._request.depth)
            return
        sample_set_order(system, report, stored, self._budget)
        if report.stop == "walks":
            require_chosen_orders(system)

    def _audit_identity(self, system: System, report: Report | SymbolicReport, scope: Scope | None) -> None:
        """Handle a method whose outcome depends on whether equal values are one object, as with `a is b`.

        A state does not record that, so the search may have computed another outcome than Python would.
        `compare_with_python` searches again with Python's own objects, and raises if a tracked run differs.
        It returns whether it has covered all states. It cannot check direct runs, so there are three cases:

            only tracked runs               compare; an incomplete comparison is a doubt
            direct runs                     set `needs_tracked_runs`, so that the caller searches again
            direct runs and a checkpoint    compare and doubt, since a new search would discard its states
        """
        work = system.allowance.take(0.4)
        if not (name := system.identity_audit.find_dependent_method(report.trace, self._budget, work, scope)):
            return
        if labels := system.list_split_labels():  # the comparison follows the objects of whole places
            raise CannotSplit(labels)
        if _has_run_directly(system) and not self._has_checkpoint:
            self.needs_tracked_runs, self.identity_method = True, name
        elif not IdentitySearch(system).compare_with_python(self._budget) or _has_run_directly(system):
            system.identity_audit.unfinished.add(name)


def _has_run_directly(system: System) -> bool:
    return any(method.direct_runs for method in system.direct.policy.methods.values())
