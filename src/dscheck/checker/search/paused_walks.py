"""Random walks that are taken a few at a time, in the pauses of another search.

They must not affect that search. So they have their own instance of the model, and their changes to globals
are undone. If the model is refused in a state that only they have reached, they stop and say so.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from math import inf
from typing import TYPE_CHECKING

from dscheck.checker.notation.precision import (
    NeedsPrecision,
    raise_precision,
    requested_precision,
    with_precision,
)
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.rules.audits.allowance import SHARE, Part
from dscheck.checker.rules.audits.surroundings import Surroundings, run_precisely
from dscheck.checker.search.lint.unawaited import collecting_unawaited
from dscheck.checker.search.search_outcome import WalkStats
from dscheck.checker.search.walk_guard import WalkGuard
from dscheck.checker.search.walks import WalkExploration, WalkSystem
from dscheck.common.errors import DscheckError, ModelError
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.result import Result


class _SetupError(ModelError):
    """The walks cannot have their own instance of the model."""


class _PausingExploration(WalkExploration):
    """`walk` goes on with the walks. After a violation, `run` audits it and builds its result."""

    _report: Report | None = None
    work = 0.0

    def walk(
        self, total_work: float, seconds: float | None, progress: Callable[[dict[str, int]], None]
    ) -> Report:
        def should_stop(_steps: int, _states: int, work: float) -> bool:
            self.work = work
            return work >= total_work

        if self._report is None:
            super()._compile_model()
            super()._prepare()
        assert isinstance(self._system, WalkSystem)
        assert self._search is not None
        self._report = self._system.walk(
            self._search, self._request, self._numbers, should_stop, seconds, None, progress
        )
        return self._report

    def list_goals(self, report: Report) -> list[str]:
        """Return the names of the @sometimes properties that the walks have reached."""
        reached = (self._system.instances[tree] for tree, _ in report.reached)
        return [instance.name for instance in reached if instance.kind == "sometimes"]

    def has_stuck_process(self, report: Report) -> bool:
        """Return whether a walk has ended while a process can never go on."""
        if not (self._request.stuck and self._model.layout.processes):
            return False
        from dscheck.checker.search.lint.stuck import StuckCheck  # it imports the translation

        assert self._search is not None
        walk = self._walk_to_dead_end
        check = StuckCheck(
            self._system, self._request, self._search, report, False, False, self._budget, walk
        )
        return check.run().finding is not None

    def check_precision(self, budget: Budget) -> None:
        """Raise NeedsPrecision if the walks so far depend on sharing, or on the order of keys."""
        assert self._report is not None
        self._model.layout.check_sharing()
        self._system.dict_order_audit.run((), self._report.states, budget, work=Part(SHARE * self.work))

    def _compile_model(self) -> None:
        """`walk` has done that."""

    def _prepare(self) -> None:
        """`walk` has done that."""

    def _run_engine(self, progress: Callable[[dict[str, int]], None] | None) -> Report:
        assert self._report is not None
        return self._report


class PausedWalks:
    def __init__(self, model: Model, request: Request, budget: Budget, workers: int) -> None:
        self._model, self._request, self._budget, self._workers = model, request, budget, workers
        self._precision = model.layout.precision
        self._exploration: _PausingExploration | None = None
        self._guard: WalkGuard | None = None
        self.stats = self._earlier = WalkStats()
        """`_earlier` and `_earlier_work` count the explorations that were discarded."""
        self._earlier_work = 0.0
        self.counters: dict[str, float] = {}
        self.result: Result | None = None
        """The result with the violation that the walks have found."""

    @property
    def longest_run(self) -> float:
        """About the most steps that a run of the model has; infinite if walks have reached their length."""
        return self.stats.depth if 0 < self.stats.depth < self._request.length else inf

    @property
    def _work(self) -> float:
        return self._earlier_work + (self._exploration.work if self._exploration else 0.0)

    @capturing_prints()
    @collecting_unawaited()
    def advance(self, total_work: float, on_progress: Callable[[], None], *, is_last: bool) -> None:
        """Walk up to a violation, or until all walks so far have taken this much work.

        A stuck process counts only after the search, with `is_last`, since that may yet find it itself.
        """
        while self.result is None and not (self.stats.error or self._budget.is_expired):
            if self._work >= total_work:
                return
            surroundings = Surroundings(self._model)
            try:
                self._walk(total_work, on_progress, is_last=is_last)
            except NeedsPrecision as error:
                self._precision = raise_precision(self._precision, error)
                self.stats, self._exploration = self._earlier, None  # those walks are taken again
                self._discard()
            except DscheckError as error:
                is_own_limit = isinstance(error, _SetupError) or bool(self._guard and self._guard.has_fired)
                self.stats = replace(self.stats, error=str(error), is_error_suspect=not is_own_limit)
                self._discard()
            finally:
                surroundings.undo_changes()

    def _walk(self, total_work: float, on_progress: Callable[[], None], *, is_last: bool) -> None:
        def report_progress(counters: Mapping[str, float]) -> None:
            self.counters["walked_steps"] = self._earlier.steps + counters["transitions"]
            if "counterexample" in counters:
                self.counters["counterexample"] = counters["counterexample"]
            guard.poll()
            on_progress()

        exploration = self._exploration = self._exploration or self._create_exploration()
        guard = self._guard = WalkGuard(total_work)
        with guard.watching():
            work, seconds = total_work - self._earlier_work, self._budget.seconds_left
            report = exploration.walk(work, seconds, report_progress)
            self.stats = WalkStats(
                walks=self._earlier.walks + report.walks,
                steps=self._earlier.steps + report.transitions,
                depth=max(self._earlier.depth, report.depth),
                reached=tuple(sorted({*self._earlier.reached, *exploration.list_goals(report)})),
            )
            if report.stop == "interrupted":
                raise KeyboardInterrupt
            if report.stop == "states":
                exploration.check_precision(self._budget)
            is_violated = report.stop == "violation" or (is_last and exploration.has_stuck_process(report))
        if is_violated:
            try:
                self._confirm(exploration)
            except KeyboardInterrupt:
                if self.result is None:
                    error = "they found a violation, but a limit or Ctrl-C ended its confirmation"
                    self.stats = replace(self.stats, error=error, is_error_suspect=True)
                raise
            on_progress()
            if report.is_unshortened and not (guard.has_fired or self._budget.is_expired):
                raise KeyboardInterrupt
        elif self._work < total_work:  # the cache is full
            self._discard()

    def _create_exploration(self) -> _PausingExploration:
        try:
            with requested_precision.set(self._precision):
                model = type(self._model)(**self._model.params)
        except Exception as error:  # `setup` may depend on more than the parameters
            raise _SetupError(f"a second instance of the model cannot be set up: {error!r}") from None
        # The other search enforces the limits.
        request, budget = replace(self._request, time=None, memory=None), Budget(Limits())
        assert request.walks is not None
        numbers = range(self._earlier.walks, request.walks)
        return _PausingExploration(model, request, budget, self._workers, None, numbers, is_first_part=False)

    def _confirm(self, exploration: _PausingExploration) -> None:
        result = exploration.run(None)
        self._discard()
        if result.trace is None:
            raise KeyboardInterrupt
        if exploration.needs_tracked_runs:
            self._request = replace(self._request, direct="off")
        elif run_precisely(partial(_replays, result), with_precision(self._model, self._precision)):
            self.result, self.counters["counterexample"] = result, len(result.trace.steps)
        else:
            raise ModelError("a second instance of the model, with the same parameters, behaves differently")
        if not result.audit_is_complete:
            raise KeyboardInterrupt

    def _discard(self) -> None:
        self._earlier, self._earlier_work, self._exploration = self.stats, self._work, None
        self.counters.pop("counterexample", None)


def _replays(result: Result, model: Model) -> bool:
    from dscheck.checker.traces.replay import replay_once  # slow to import

    assert result.trace is not None
    return replay_once(model, result.trace, result.finding, result.request.properties).finding is not None
