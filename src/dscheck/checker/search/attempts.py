"""The searches of one engine for one request.

Each attempt is an `Exploration`. In six cases the search is repeated:

* A user's subclass violates an advisory property. The next search leaves it out.
* The model compares values with `is`, and had direct runs. The next search tracks every run, for the audit.
* The model depends on the order of a dict's keys, or changes a shared container. The next search records that
  in its states; see notation/precision.py.
* The audit cannot try all orders of the keys. Another search decides; see ordered_search.py.
* A value changes its shape. The next search does not split it; see notation/shapes.py.
* A checkpoint of an earlier release numbers values differently, or needs another kind of copies of nodes.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from dscheck.checker.notation.context import setting
from dscheck.checker.notation.copies import CopyMismatch, uses_live_copies
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import (
    CannotSplit,
    NeedsPrecision,
    Precision,
    raise_precision,
    with_precision,
)
from dscheck.checker.rules import phases
from dscheck.checker.search import ordered_search
from dscheck.checker.search.auditing import is_mutating
from dscheck.checker.search.auto_walks import AutoWalks
from dscheck.checker.search.checkpoint import Checkpoint, CheckpointReopened
from dscheck.checker.search.exploration import Exploration
from dscheck.checker.search.omissions import find_failed, omit_properties
from dscheck.checker.search.request import Request
from dscheck.checker.search.result import Result
from dscheck.common.limits import Budget, Progress
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck.checker.search.walk_parts import DividedWalks
    from dscheck.checker.search.worker_pool import WorkerPool


class _Attempt(NamedTuple):
    model: Model
    """With the precision that the search has needed."""
    exploration: Exploration | DividedWalks
    result: Result

    @property
    def open_labels(self) -> frozenset[str]:
        """The dicts on whose order the verdict may depend."""
        has_verdict = self.result.is_finished or self.result.finding is not None
        if has_verdict and isinstance(self.exploration, Exploration):
            return self.exploration.order_audit.open_labels
        return frozenset()


@dataclass(frozen=True)
class Attempts:
    """Searches with one engine, and again as long as one of the cases in the module's docstring applies."""

    budget: Budget
    threads: int
    progress: Progress | None
    checkpoint: Checkpoint | None = None
    pool: WorkerPool | None = None
    max_states: int | None = None

    def decide(self, model: Model, request: Request) -> Result:
        is_audited = request.audit != "none"
        first = self._search(model, request, may_leave_open=is_audited)
        if not (is_audited and first.open_labels) or self.budget.is_expired:
            return first.result
        started = self.budget.elapsed()
        try:
            with Phase(phases.ORDERED_SEARCH, is_whole=True):
                result = self._decide_orders(first, request)
        except KeyboardInterrupt:  # the first result remains valid, with its assumption
            result = first.result
        return replace(result, seconds=first.result.seconds + self.budget.elapsed() - started)

    def _decide_orders(self, first: _Attempt, request: Request) -> Result:
        model, exploration, result = first
        assert isinstance(exploration, Exploration)
        if ordered_search.is_replayable(result):
            if ordered_search.replays(model, result):
                return exploration.close_orders(result)
            model = with_precision(model, Precision(first.open_labels))
            if self.checkpoint is not None:
                self.checkpoint.restart_with(model.layout.precision)
            return self.decide(model, request)
        if not result.audit_is_complete:  # Ctrl-C or a limit has ended it
            return result
        if second := self._search_ordered(first, ordered_search.adapt_request(request)):
            is_confirmed = ordered_search.agree(result, second.result)
            if is_confirmed:
                return exploration.close_orders(result)
            if second.result.finding is not None:
                return second.result
            return replace(second.result, auto_walks=result.auto_walks, beyond_depth=result.beyond_depth)
        if request.strict and not self.budget.is_expired:  # the long audit may still decide
            return self._search(model, request, may_leave_open=False).result
        return result

    def _search_ordered(self, first: _Attempt, request: Request) -> _Attempt | None:
        """Search with the open dicts in order, until none is left. Return None if that decides nothing."""
        limit = ordered_search.limit_states(first.result)
        attempts, last = Attempts(self.budget, self.threads, self.progress, max_states=limit), first
        while last.open_labels:
            model = with_precision(last.model, Precision(last.open_labels))
            last = attempts._search(model, request, may_leave_open=True)
        if last.result.stop == "interrupted":
            raise KeyboardInterrupt
        assert isinstance(first.exploration, Exploration)
        ordered, system = last.model.layout.precision.ordered, first.exploration.system
        if first.result.finding is None and ordered_search.is_spurious(last.result, ordered, system):
            return None
        return last if ordered_search.is_conclusive(last.result) else None

    def _prepare_walks(self, model: Model, request: Request) -> Callable[[Budget], AutoWalks] | None:
        is_auxiliary = self.max_states is not None
        if is_auxiliary or not request.auto_walks or request.engine != "explicit":
            return None
        return partial(AutoWalks, model, request, self.budget, self.threads, self.progress)

    def _search(self, model: Model, request: Request, *, may_leave_open: bool) -> _Attempt:
        budget, checkpoint = self.budget, self.checkpoint
        failed = checkpoint.failed_properties if checkpoint else []
        unsplit: frozenset[str] | None = frozenset()
        while True:
            unsplit = checkpoint.unsplit if checkpoint else unsplit
            # Coverage lists the values of whole places, and `mutate` compares them.
            if request.engine != "explicit" or request.coverage or is_mutating.get():
                unsplit = None
            current = omit_properties(model, request, failed)
            exploration: Exploration | DividedWalks
            if request.walks is None:
                exploration = Exploration(
                    model,
                    current,
                    budget,
                    self.threads,
                    checkpoint,
                    self.pool,
                    unsplit,
                    max_states=self.max_states,
                    may_leave_open=may_leave_open,
                    create_walks=self._prepare_walks(model, current),
                )
            else:
                from dscheck.checker.search.walk_parts import DividedWalks

                exploration = DividedWalks(model, current, budget, self.threads, self.pool)
            try:
                # The search counts as discarded, unless it turns out to be the last.
                with Phase(phases.DISCARDED, is_whole=True) as phase:
                    result = _run_with_fitting_copies(exploration, checkpoint, self.progress)
                    name = None if result is None else find_failed(model, request, result.finding)
                    if result is not None and name is None and not exploration.needs_tracked_runs:
                        phase.name, phase.is_whole = phases.OTHER, False
            except CannotSplit as error:
                if unsplit is None or error.labels <= unsplit:
                    raise
                unsplit |= error.labels
                if checkpoint is not None:
                    checkpoint.restart_unsplit(unsplit)
                continue
            except NeedsPrecision as error:
                model = with_precision(model, raise_precision(model.layout.precision, error))
                if checkpoint is not None:
                    checkpoint.restart_with(model.layout.precision)
                continue
            if result is None:  # the checkpoint has prepared another attempt
                assert checkpoint is not None
                failed = checkpoint.failed_properties
                continue
            # Each of these repeats the search from the start, so the checkpoint must begin again too.
            if exploration.needs_tracked_runs:
                request = replace(request, direct="off")
            elif name is not None:
                failed = [*failed, name]
            else:
                return _Attempt(model, exploration, replace(result, failed_advisory=tuple(failed)))
            if checkpoint is not None:
                checkpoint.restart_without(failed)


def _run_with_fitting_copies(
    exploration: Exploration | DividedWalks, checkpoint: Checkpoint | None, progress: Progress | None
) -> Result | None:
    """Search with the kind of copies of nodes that the checkpoint needs. None means to try again."""
    if checkpoint is None:
        return exploration.run(progress)
    try:
        with setting(uses_live_copies, checkpoint.has_live_copies):
            return exploration.run(progress)
    except CopyMismatch:
        checkpoint.resolve_copy_mismatch()
        return None
    except CheckpointReopened:
        return None
