"""The random walks that accompany a breadth-first search.

    while the levels grow        the search pauses now and then, and walks get a share of its forecast work
    after they find a violation  the search ends, unless it can reach that depth and give a shortest trace
    after a search to a depth    they go somewhat deeper, and a violation there is the result

This module decides how much they walk, by the work of forecast.py. `paused_walks` takes the walks.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Final

from dscheck.checker.rules import phases
from dscheck.checker.search.diagnostics.profile import Counters
from dscheck.checker.search.forecast import Work, estimate_work, forecast_states, is_growing
from dscheck.checker.search.reports.caveats import find_walk_doubts, list_notes
from dscheck.checker.search.request import UNLIMITED_WALKS
from dscheck.common.account import Account
from dscheck.common.limits import enforce_limits
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.paused_walks import PausedWalks
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.result import Result
    from dscheck.checker.search.search_outcome import WalkStats
    from dscheck.common.limits import Budget, Progress

FIRST_PAUSE_STATES: Final = 8_192
_PAUSE_GROWTH: Final = 1.5
SHARE: Final = 0.06
"""The walks' share of the forecast work. It leaves a margin for the errors of both estimates."""
_MAX_MULTIPLE: Final = 6
"""However large the forecast, the walks get at most this multiple of the search's work so far."""
MIN_WORK: Final = 0.7
"""Walks first have to compile the model, so a smaller share is not worth starting them."""
_TRIAL_WORK: Final = 0.1
_WORK_BEYOND_DEPTH: Final = 0.5
_SHARE_BEYOND_DEPTH: Final = 1.5
"""After a search to a depth, the walks get the lesser of these two, if that exceeds their usual share.

Compiling the model takes them about as much work as a short search, so a share below 1 leaves few walks.
"""
_MIN_STEPS_BEYOND_DEPTH: Final = 4
MAX_WORK_FOR_SHORTEST: Final = 60.0
"""Without a time limit, a search goes on for a shortest trace only if its forecast is below this."""
_MIN_MEMORY: Final = 1 << 30
"""Under a lower limit, the walks' cache could keep a search from finishing."""


class AutoWalks:
    def __init__(
        self,
        model: Model,
        request: Request,
        budget: Budget,
        workers: int,
        progress: Progress | None,
        engine_budget: Budget,
    ) -> None:
        """`engine_budget` leaves time for the audit of the search."""
        self._model, self._request, self._budget = model, request, budget
        self._engine_budget, self._workers, self._progress = engine_budget, workers, progress
        self._walks: PausedWalks | None = None
        self._counters: dict[str, float] = {}
        """The counters of the search at its last pause."""

    @property
    def violation(self) -> Result | None:
        """The violation that the walks have found, at any depth."""
        return self._walks.result if self._walks else None

    @property
    def counters(self) -> Mapping[str, float]:
        """What the progress reports say of the walks."""
        return self._walks.counters if self._walks else {}

    def plan_pause(self, stored: int) -> int | None:
        """Return the number of stored states at which the search is to call `use_pause` next."""
        if (self._request.memory or inf) < _MIN_MEMORY:
            return None
        return max(FIRST_PAUSE_STATES, int(_PAUSE_GROWTH * stored) + 1)

    def use_pause(self, system: System, report: Report, reduction: int) -> bool:
        """Walk, if that is due, and return whether the search is to go on.

        `reduction` is the factor by which symmetry or merged steps may still reduce the states.
        """
        request, levels, work = self._request, report.stored[:-1], estimate_work(system, report)
        if is_growing(levels):
            # The forecast is far too high if all runs end after a few more steps. A few walks show that.
            if self._walks is None and self._allow(levels, work, reduction) >= MIN_WORK:
                self._walk(system, report, min(_TRIAL_WORK, MIN_WORK))
            if (allowed := self._allow(levels, work, reduction)) >= MIN_WORK:
                self._walk(system, report, allowed)
        if (violation := self.violation) is None:
            return True
        # Liveness is checked only once all states are known.
        depth = min(request.depth or inf, inf if _is_about_liveness(violation) else _count_steps(violation))
        states, stored = forecast_states(levels, depth) / reduction, sum(report.stored)
        seconds = self._budget.seconds_left
        return (
            states <= (request.states or inf)
            and states * report.bytes / stored <= (request.memory or inf)
            and (states - stored) * work.per_state <= (MAX_WORK_FOR_SHORTEST if seconds is None else seconds)
        )

    def _allow(self, levels: Sequence[int], work: Work, reduction: int) -> float:
        """Return the work that all walks so far may have taken."""
        depth = min(self._request.depth or inf, self._walks.longest_run if self._walks else inf)
        states = min(forecast_states(levels, depth) / reduction, self._request.states or inf)
        return min(SHARE * max(work.total, states * work.per_state), _MAX_MULTIPLE * work.total)

    def _walk(self, system: System, report: Report, total_work: float) -> None:
        names = ("states", "transitions", "depth", "frontier", "bytes")
        self._counters = {name: getattr(report, name) for name in names}
        self._counters["python_calls"] = system.python_calls
        if self._walks is None:
            from dscheck.checker.search.paused_walks import PausedWalks  # most searches need none

            self._walks = PausedWalks(self._model, self._adapt_request(), self._engine_budget, self._workers)
        with Phase(phases.WALKS, is_whole=True):
            self._walks.advance(total_work, self._report_progress, is_last=report.stop == "depth")

    def _adapt_request(self) -> Request:
        request, length = self._request, self._request.length
        if request.depth is not None:
            length = request.depth + max(request.depth, _MIN_STEPS_BEYOND_DEPTH)
        return replace(
            request,
            walks=UNLIMITED_WALKS,
            length=length,
            depth=None,
            states=None,
            disk=None,
            cluster=False,
            symmetry="auto",
            merge_steps="off",
        )

    def _report_progress(self) -> None:
        if self._progress is not None:
            self._progress(Counters({**self._counters, **self.counters, "seconds": self._budget.elapsed()}))

    def report_violation(self, system: System, report: Report) -> Result:
        """Return the walks' violation as the result of the search, which has found none."""
        assert self._walks is not None
        violation = self._walks.result
        assert violation is not None
        return replace(
            violation,
            request=self._request,
            walks=None,
            auto_walks=replace(self._walks.stats, has_found_trace=True),
            states=report.states,
            states_accuracy="exact",
            transitions=report.transitions,
            depth=report.depth,
            levels=tuple(report.levels),
            frontier=report.frontier,
            pruned=report.pruned,
            has_merged_steps=system.merges_steps,
            store_bytes=report.bytes,
            python_calls=system.python_calls + violation.python_calls,
            seconds=self._budget.elapsed(),
        )

    def complete(self, system: System, report: Report, result: Result) -> Result:
        """Walk beyond the depth of a finished search, and add to its result what the walks have done."""
        if result.finding is not None:
            return result
        started = self._budget.elapsed()
        if result.stop == "depth" and result.audit_is_complete and self.violation is None:
            work = estimate_work(system, report).total
            allowed = max(SHARE * work, min(_SHARE_BEYOND_DEPTH * work, _WORK_BEYOND_DEPTH))
            # The result of the search remains valid after Ctrl-C.
            with suppress(KeyboardInterrupt), enforce_limits(self._budget.seconds_left, self._request.memory):
                self._walk(system, report, allowed)
        if self._walks is None:
            return result
        if self.violation is not None:
            return self.report_violation(system, report)
        seconds = result.seconds + self._budget.elapsed() - started
        return add_walks(replace(result, seconds=seconds), self._walks.stats)


def add_walks(result: Result, stats: WalkStats | None) -> Result:
    """Return the result of a search with what walks have done and reached besides it."""
    # A search of all states has decided each goal, and walks that ended in an error may not be real runs.
    walked = () if stats is None or stats.error or result.stop == "exhausted" else stats.reached
    goals = tuple(
        replace(goal, reached=True, is_only_walked=True) if goal.name in walked and not goal.reached else goal
        for goal in result.goals
    )
    result = replace(result, auto_walks=stats, goals=goals)
    account = result.account + Account(untested=tuple(find_walk_doubts(result)))
    return replace(result, account=account, notes=tuple(list_notes(result)))


def _count_steps(violation: Result) -> int:
    assert violation.trace is not None
    return len(violation.trace.steps)


def _is_about_liveness(violation: Result) -> bool:
    assert violation.trace is not None
    assert violation.finding is not None
    return violation.trace.loop is not None or violation.finding.kind == "recoverable"
