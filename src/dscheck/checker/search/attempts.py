"""The searches of one engine for one request.

Each attempt is an `Exploration`. In five cases the search is repeated:

* The model compares values with `is`, and had direct runs. The next search tracks every run, for the audit.
* The model depends on the order of a dict's keys or of a set, or changes a shared container. The next search
  has that in its states or choices; see notation/precision.py.
* The audit cannot try all orders of the keys. Another search decides; see ordered_search.py.
* A value changes its shape. The next search does not split it; see notation/shapes.py.
* The journal of a checkpoint that another version wrote does not replay; see checkpoint.py.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import (
    CannotSplit,
    NeedsPrecision,
    raise_precision,
    with_precision,
)
from dscheck.checker.rules import phases
from dscheck.checker.search.auditing import is_mutating
from dscheck.checker.search.auto_walks import AutoWalks
from dscheck.checker.search.checkpoint import Checkpoint, CheckpointReopened
from dscheck.checker.search.exploration import Exploration
from dscheck.checker.search.ordered_search import SecondSearch, record_orders
from dscheck.checker.search.request import Request
from dscheck.checker.search.result import Result
from dscheck.common.limits import Budget, Progress
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck.checker.rules.audits.allowance import Allowance
    from dscheck.checker.search.walk_parts import DividedWalks
    from dscheck.checker.search.worker_pool import WorkerPool


@dataclass(frozen=True)
class Attempts:
    """Searches with one engine, and again as long as one of the cases in the module's docstring applies."""

    budget: Budget
    threads: int
    progress: Progress | None
    checkpoint: Checkpoint | None = None
    pool: WorkerPool | None = None
    max_states: int | None = None
    allowance: Allowance | None = None
    is_second: bool = False
    """Whether it is the search with ordered keys. `max_states` and `allowance` are for that."""

    def decide(self, model: Model, request: Request) -> Result:
        _, result = self._search(model, request)
        return result

    def _decide_orders(self, exploration: Exploration, result: Result, request: Request) -> Result:
        """Finish the audit of the order of keys. Raise NeedsPrecision if the states must record one."""
        has_verdict = result.is_finished or result.finding is not None
        if not has_verdict or self.budget.is_expired:
            return result
        if not exploration.system.dict_order_audit.is_open:
            return result
        started = self.budget.elapsed()
        if request.audit == "none":
            decided = exploration.finish_audit(result, None)
        elif self.is_second:
            decided = exploration.finish_audit(result, record_orders)
        else:
            second = SecondSearch(exploration.system, result, request, self._search_second)
            decided = exploration.finish_audit(result, second.decide)
            if second.replacement is not None:
                decided = second.replacement
        return replace(decided, seconds=result.seconds + self.budget.elapsed() - started)

    def _search_second(
        self, model: Model, request: Request, max_states: int | None, allowance: Allowance | None
    ) -> tuple[Model, Result]:
        attempts = Attempts(
            self.budget, self.threads, self.progress, None, None, max_states, allowance, is_second=True
        )
        return attempts._search(model, request)

    def _prepare_walks(self, model: Model, request: Request) -> Callable[[Budget], AutoWalks] | None:
        if self.is_second or not request.auto_walks or request.engine != "explicit":
            return None
        return partial(AutoWalks, model, request, self.budget, self.threads, self.progress)

    def _search(self, model: Model, request: Request) -> tuple[Model, Result]:
        """Also return the model with the precision that the search has needed."""
        budget, checkpoint = self.budget, self.checkpoint
        unsplit: frozenset[str] | None = frozenset()
        while True:
            unsplit = checkpoint.unsplit if checkpoint else unsplit
            # Coverage lists the values of whole places, and `mutate` compares them.
            if request.engine != "explicit" or request.coverage or is_mutating.get():
                unsplit = None
            exploration: Exploration | DividedWalks
            if request.walks is None:
                exploration = Exploration(
                    model,
                    request,
                    budget,
                    self.threads,
                    checkpoint,
                    self.pool,
                    unsplit,
                    max_states=self.max_states,
                    allowance=self.allowance,
                    create_walks=self._prepare_walks(model, request),
                )
            else:
                from dscheck.checker.search.walk_parts import DividedWalks

                exploration = DividedWalks(model, request, budget, self.threads, self.pool)
            try:
                # The search counts as discarded, unless it turns out to be the last.
                with Phase(phases.DISCARDED, is_whole=True) as phase:
                    result = exploration.run(self.progress)
                    if not exploration.needs_tracked_runs:
                        if isinstance(exploration, Exploration):
                            result = self._decide_orders(exploration, result, request)
                        phase.name, phase.is_whole = phases.OTHER, False
            except CannotSplit as error:
                if unsplit is None or error.labels <= unsplit:
                    raise
                unsplit |= error.labels
                if checkpoint is not None:
                    checkpoint.restart_unsplit(unsplit)
                continue
            except NeedsPrecision as error:
                with Phase(phases.SETUP):
                    model = with_precision(model, raise_precision(model.layout.precision, error))
                if checkpoint is not None:
                    checkpoint.restart_with(model.layout.precision)
                continue
            except CheckpointReopened:
                continue
            if not exploration.needs_tracked_runs:
                return model, result
            request = replace(request, direct="off")
