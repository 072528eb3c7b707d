"""One search with one engine, in these phases:

1. Compile the model into a `System`.
2. Search, and start again whenever the guess at the model's symmetry changes; see `Exploration._prepare`.
   A long search pauses for random walks (auto_walks.py), and may start again with merged steps, or with
   machine code (native.py).
3. If nothing is violated, check the liveness properties, and test the model's @view.
4. Audit the method runs.
5. Build the `Result`.

A limit or Ctrl-C may end any of the first four phases.
"""

import gc
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, Final, Protocol

from dscheck._engine import NotCompiled, Report, Search
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.properties import LIVENESS, TEMPORAL
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules import phases
from dscheck.checker.rules.audits.allowance import Allowance
from dscheck.checker.rules.audits.surroundings import Surroundings
from dscheck.checker.rules.system import System
from dscheck.checker.search.auditing import Auditor
from dscheck.checker.search.checkpoint import Checkpoint, storage_options
from dscheck.checker.search.diagnostics.fast_paths.diagnosis import current_diagnosis
from dscheck.checker.search.diagnostics.fast_paths.evidence import SearchSoFar
from dscheck.checker.search.diagnostics.profile import Counters, format_slowest, is_mostly_python
from dscheck.checker.search.lint.unawaited import collecting_unawaited
from dscheck.checker.search.long_calls import LongCalls
from dscheck.checker.search.native_switch import NativeSwitch
from dscheck.checker.search.reduction.merging import (
    RETRY_FACTOR,
    USUAL_FACTOR,
    is_worth_merging,
    plan_merging,
)
from dscheck.checker.search.reduction.symmetry import SymmetryReduction
from dscheck.checker.search.request import Request
from dscheck.checker.search.result import Result, build_empty_result
from dscheck.checker.search.result_building import FinishedSearch, PythonWork, add_verdict
from dscheck.common.account import Account, Doubt
from dscheck.common.errors import ControlFlow
from dscheck.common.limits import Budget, LimitReached, Limits, Progress, enforce_limits
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck._engine import Step
    from dscheck.checker.rules.audits.dict_order import Stage
    from dscheck.checker.rules.reduction.quotient import Quotient
    from dscheck.checker.search.native import NativeSearch
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.search.temporal.liveness import LivenessResult
    from dscheck.checker.search.worker_pool import WorkerPool

AUDIT_TIME_SHARE: Final = 0.03
"""The share of a time limit that is reserved, so that a search that times out is still audited."""
FIRST_PREFIX_CHECK: Final = 1_024
"""The number of states at which a search first pauses to look for a finite path that violates a formula."""
_PREFIX_CHECK_GROWTH: Final = 4
"""The factor by which the states grow until the next pause. So all pauses cost about as much as the last."""
_MIN_SECONDS: Final = 0.001
"""The time limit of a search that starts after the time is up. A limit must be positive."""


class SideSearch(Protocol):
    """What a search needs of `AutoWalks`, which are built on explorations themselves."""

    @property
    def violation(self) -> Result | None: ...
    @property
    def counters(self) -> Mapping[str, float]: ...
    def plan_pause(self, stored: int) -> int | None: ...
    def use_pause(self, system: System, report: Report, reduction: int) -> bool: ...
    def report_violation(self, system: System, report: Report) -> Result: ...
    def complete(self, system: System, report: Report, result: Result) -> Result: ...


class _OutOfReach(ControlFlow):
    """Random walks have found a violation at a depth that the search cannot reach."""


class Exploration:
    """One search, from compiling the model to the result. An instance runs only once."""

    _system_class: ClassVar[type[System]] = System
    _keeps_states: ClassVar[bool] = True
    """Whether the search keeps every state that it visits, and so knows a shortest path to each."""

    def __init__(
        self,
        model: Model,
        request: Request,
        budget: Budget,
        workers: int,
        checkpoint: Checkpoint | None,
        pool: WorkerPool | None,
        unsplit: frozenset[str] | None = None,
        *,
        max_states: int | None = None,
        allowance: Allowance | None = None,
        create_walks: Callable[[Budget], SideSearch] | None = None,
    ) -> None:
        """`workers` is the number of threads; `pool` has the workers of a cluster, if one is used.

        `unsplit` is as for `System`. `max_states` is a limit that, unlike the user's, allows symmetry
        reduction. `allowance` is that of an earlier search. `create_walks` gets the engine's budget.
        """
        self._max_states = min(filter(None, (request.states, max_states)), default=None)
        self._budget, self._unsplit = budget, unsplit
        self._seconds = request.time and max(request.time - budget.elapsed(), _MIN_SECONDS)
        """The time that is left for all phases; None for no limit."""
        share = 1.0 if request.audit == "none" else 1.0 - AUDIT_TIME_SHARE
        self._engine_budget = Budget(Limits(seconds=self._seconds and self._seconds * share))
        self._model, self._request, self._workers = model, request, workers
        self._checkpoint, self._pool = checkpoint, pool
        with Phase(phases.ANALYSES):
            self._surroundings = Surroundings.find(model)
        """For searches in several threads, it is `prepared` before any of them begins."""
        self._discarded_calls = 0
        """The Python calls of the systems that `_prepare` has replaced."""
        self._quotient: Quotient | None = None
        self._view_doubt: Doubt | None = None
        """The evidence that the @view merges states that behave differently."""
        self._refutable_formulas: list[int] = []
        """The trees of the @temporal formulas that can have a bad prefix."""
        self._safety_formulas: tuple[str, ...] = ()
        """The @temporal properties whose every violation has a bad prefix."""
        self._prefix_result: LivenessResult | None = None
        """The result of the check for bad prefixes, if that has ended the search."""
        self._auto_walks = create_walks(self._engine_budget) if create_walks else None
        self._paused_report: Report | None = None
        """The report of the search, while it pauses for `_auto_walks`."""
        self._switch = NativeSwitch(
            request, is_plain=not (checkpoint or pool or max_states or unsplit is None)
        )
        self._native: NativeSearch | None = None
        """The search with machine code, while it replaces `_search`. It has its own `_system`."""
        self._auditor = Auditor(
            request, budget, allowance or Allowance(), has_checkpoint=checkpoint is not None
        )

    @property
    def needs_tracked_runs(self) -> bool:
        """Whether the caller must search again with `direct="off"`, so that the audit can check all runs."""
        return self._auditor.needs_tracked_runs

    @property
    def system(self) -> System:
        return self._system

    @capturing_prints()
    @collecting_unawaited()
    def finish_audit(self, result: Result, search_again: Stage | None) -> Result:
        """Run the last stages of the audit of the order of keys, and update the verdict of its result."""
        with (
            self._surroundings.undoing_on_restart(),
            suppress(KeyboardInterrupt),
        ):  # the account has what is open
            self._system.finish_precision_audit(search_again)
        return self._add_verdict(result)

    @capturing_prints()
    @collecting_unawaited()
    def run(self, progress: Progress | None) -> Result:
        on_progress = partial(self._report_progress, progress) if progress else None
        report, liveness, stop = None, None, ""
        long_calls = LongCalls(sys._getframe())
        try:
            with (
                self._surroundings.undoing_on_restart(),
                long_calls,
                enforce_limits(self._seconds, self._request.memory) as enforced,
            ):
                self._budget.watchdog = enforced.watchdog
                if enforced.watchdog is not None:
                    enforced.watchdog.on_poll = long_calls.request_sample
                with Phase(phases.ANALYSES):
                    self._compile_model()
                # `report` stays None if the guess at the symmetry has changed. That is also so after an error
                # in a reduced search, which `fall_back_on_error` catches to give up the reduction.
                while report is None:
                    with Phase(phases.ENGINE) as phase:
                        with self._reduction.fall_back_on_error():
                            self._prepare()
                            report = self._run_engine(on_progress)
                            report = self._reduction.accept_or_refine(self._system, self._search, report)
                        if report is None and self._system.has_symmetry:
                            phase.name = phases.DISCARDED
                    if report is None and self._checkpoint is not None:
                        self._checkpoint.restart(self._reduction.saved_form)
                self._auditor.grant_allowance(self._system, report)
                if report.finding is None:
                    liveness = self._prefix_result or self._check_liveness(report, on_progress)
                    self._audit_view(report, liveness)
                # To the engine, a limit may look like Ctrl-C. `resolve_stop` gives the true reason.
                stop = self._budget.resolve_stop(report.stop if liveness is None else liveness.stop)
                is_violated = liveness is not None and liveness.finding is not None
                states = self._search if self._keeps_states else None
                if stop != "interrupted" and self._native and isinstance(report, Report):
                    self._auditor.run_after_machine_code(self._system, report)
                elif stop != "interrupted":  # it runs the model's code, which may be what hangs
                    self._auditor.run(self._system, report, states, is_violated=is_violated)
        except NeedsPrecision as error:
            if (diagnosis := current_diagnosis.get()) is not None:
                diagnosis.note_restart(error)
            raise
        except _OutOfReach:
            stop = "violation"
        except LimitReached as reached:
            stop = stop or reached.limit
        except KeyboardInterrupt:
            stop = stop or self._budget.resolve_stop("interrupted")
        report = report or self._paused_report
        if report is None:
            cls, params, seconds = type(self._model), self._model.params, self._budget.elapsed()
            folder = "" if self._checkpoint is None else str(self._checkpoint.folder)
            result = build_empty_result(cls, params, self._request, stop, seconds, folder)
        else:
            result = self._conclude(report, stop, liveness)
            self._diagnose(result.states)
        if long_calls.note and stop in ("time", "memory", "interrupted"):
            return replace(result, notes=(long_calls.note, *result.notes))
        return result

    def _conclude(
        self, report: Report | SymbolicReport, stop: str, liveness: LivenessResult | None
    ) -> Result:
        walks, system = self._auto_walks, self._system
        if walks is not None and walks.violation is not None and self._paused_report is not None:
            return walks.report_violation(system, self._paused_report)
        with Phase(phases.REPORT):
            result = self._add_verdict(self._build_result(report, stop, liveness))
        if walks is None or self.needs_tracked_runs:
            return result
        assert isinstance(report, Report)
        return walks.complete(system, report, result)

    def _add_verdict(self, result: Result) -> Result:
        of_view = Account(untested=() if self._view_doubt is None else (self._view_doubt,))
        if result.finding is not None:
            dependences = self._system.set_orders.describe_dependences()
            result = replace(result, notes=(*result.notes, *(text for _, text in dependences)))
        return add_verdict(self._system, result, of_view + self._auditor.build_account(self._system, result))

    def _diagnose(self, states: int) -> None:
        if (diagnosis := current_diagnosis.get()) is not None:
            if self._auditor.identity_method:
                diagnosis.note_identity(self._auditor.identity_method)
            with Phase(phases.REPORT), suppress(KeyboardInterrupt):  # the result remains valid
                diagnosis.conclude(self._describe_so_far(states))

    def _describe_so_far(self, states: int) -> SearchSoFar:
        return SearchSoFar(self._system, self._request, self._reduction, states, self._budget.elapsed())

    def _report_progress(self, progress: Progress, counters: dict[str, int]) -> None:
        python = self._python_work
        seconds, in_python = self._budget.elapsed(), python.seconds
        slowest = format_slowest(python.costs, in_python) if is_mostly_python(in_python, seconds) else ""
        if (diagnosis := current_diagnosis.get()) is not None:
            diagnosis.observe(self._describe_so_far(counters.get("states", 0)))
        of_walks = self._auto_walks.counters if self._auto_walks else {}
        progress(
            Counters({**counters, **of_walks, "python_calls": python.calls, "seconds": seconds}, slowest)
        )

    @property
    def _python_work(self) -> PythonWork:
        return PythonWork(self._system, self._discarded_calls)

    def _compile_model(self) -> None:
        self._reset_system()
        if self._model.declared(TEMPORAL):
            from dscheck.checker.search.temporal.formulas import classify_formulas

            self._refutable_formulas, self._safety_formulas = classify_formulas(self._system)
        has_checkpoint = self._checkpoint is not None
        self._merge_after = plan_merging(self._system, self._request, has_checkpoint=has_checkpoint)
        """The number of states after which the search starts again with merged steps; None for never."""
        can_pause = not has_checkpoint and self._pool is None
        self._reduction = SymmetryReduction(self._system, self._request, can_pause=can_pause)
        if self._checkpoint is not None and self._checkpoint.symmetry_classes is not None:
            self._reduction.restore(self._system, self._checkpoint.symmetry_classes)

    def _reset_system(self) -> None:
        self._system = self._create_system(self._unsplit)

    def _create_system(self, unsplit: frozenset[str] | None) -> System:
        return self._system_class(
            self._model,
            properties=self._request.properties,
            seed=self._request.seed,
            surroundings=self._surroundings,
            direct=self._request.direct,
            compile_mode=self._request.compile,
            unsplit=unsplit,
        )

    def _prepare(self) -> None:
        """Set `_search` for the next attempt, according to the current guess at the symmetry.

        The guess is `reduction.classes`: groups of interchangeable nodes. `accept_or_refine` changes it after
        an attempt. For example, with `symmetry="auto"`:

            classes          the attempt                   how it ends
            []               a new, unreduced search       it pauses at `state_threshold`, and is kept in
                                                           `reduction.paused`; the classes are guessed
            [[s1, s2, s3]]   a new, reduced search         a step treats s1 differently: the guess is dropped
            []               the paused search continues   its report is accepted

        A search with a checkpoint or a cluster cannot pause. It ends at the threshold, and starts again.

        The system, with its footprints, is normally kept between attempts. It is replaced in two cases. One
        is that an error may have left it unusable (`has_failed`). The other is a checkpoint: a process that
        resumes it starts without footprints and must repeat the same queries, so this attempt must too.
        """
        reduction = self._reduction
        is_system_used = self._system.has_symmetry or self._system.python_calls
        if reduction.has_failed or (self._checkpoint is not None and is_system_used):
            # Only the calls of a reduced attempt remain in the statistics.
            self._discarded_calls = self._python_work.calls if self._system.has_symmetry else 0
            reduction.paused, reduction.has_failed = None, False
            self._reset_system()
        self._system.disable_symmetry()
        if self._merge_after == 0 and not self._system.merges_steps:
            self._system.merge_local_steps()
        self._search: Search | None = None
        """The engine's explicit search; None if the search is symbolic."""
        if reduction.classes:
            self._system.enable_symmetry(reduction.classes, reduction.max_comparisons)
        elif reduction.paused is not None:
            self._search = reduction.paused
            return
        if self._request.engine != "symbolic":
            self._search = self._create_explicit_search()

    def _create_explicit_search(self) -> Search:
        system, abstract = self._system, self._system.spec
        if self._model.declared(VIEW) and self._keeps_states:
            from dscheck.checker.rules.reduction.quotient import Quotient

            self._quotient = Quotient(system)
        return Search(
            system.rules,
            system,
            system.initial,
            workers=self._workers,
            spec=(abstract.rules, abstract, abstract.initial) if abstract is not None else None,
            direct=system.direct,
            view=self._quotient,
        )

    def _run_engine(self, progress: Callable[[dict[str, int]], None] | None) -> Report | SymbolicReport:
        request, seconds = self._request, self._engine_budget.seconds_left
        if self._search is None:
            # imported lazily: most searches are explicit
            from dscheck.checker.search.symbolic.explore import SymbolicSearch

            return SymbolicSearch(self._system, request).run(seconds, request.memory, progress)
        return self._search_with_pauses(progress)

    def _search_breadth_first(
        self, progress: Callable[[dict[str, int]], None] | None, **options: Any
    ) -> Report:
        assert self._search is not None
        request = self._request
        with storage_options(self._checkpoint, request.disk, self._system) as storage_arguments:
            return self._search.breadth_first(
                depth=request.depth,
                seconds=self._engine_budget.seconds_left,
                memory=request.memory,
                deadlock=request.deadlock,
                progress=self._checkpoint.wrap_progress(progress) if self._checkpoint else progress,
                **storage_arguments,
                **options,
            )

    def _search_with_pauses(self, progress: Callable[[dict[str, int]], None] | None) -> Report:
        """Search, and pause from time to time for random walks, and to look for bad prefixes, since the
        states may never end.

        The stop "states" is such a pause, the user's limit, or the threshold at which symmetry="auto" tries a
        reduction. If the search cannot pause there, the threshold is its state limit. There is no threshold
        if the user has set such a limit. At another threshold, the search starts again with merged steps.
        """
        threshold, can_pause = self._reduction.state_threshold, self._reduction.can_pause
        # A pause would write a checkpoint, or merge the states on disk.
        walks = self._auto_walks if can_pause and self._request.disk is None else None
        next_walks = walks.plan_pause(0) if walks else None
        next_prefixes = FIRST_PREFIX_CHECK if self._refutable_formulas else None
        while True:
            pauses = [threshold if can_pause else None, next_walks, next_prefixes, self._merge_after or None]
            pauses.append(self._switch.plan_pause(self._system))
            report = self._search_breadth_first(
                progress,
                states=self._max_states or (None if can_pause else threshold),
                pause_states=min((pause for pause in pauses if pause is not None), default=None),
                pool=None if threshold else self._pool,  # a small search needs no cluster
            )
            if self._switch.replaces_audit(self._system, report):
                return self._try_machine_code(report, progress, None, None) or report
            if report.stop != "states":
                return report
            stored = sum(report.stored)
            if next_prefixes is not None and (stored >= next_prefixes or not report.is_paused):
                self._check_prefixes()
                next_prefixes = _PREFIX_CHECK_GROWTH * stored
            if self._prefix_result is None and report.is_paused and self._try_merging(report):
                return self._search_with_pauses(progress)
            is_at_threshold = threshold is not None and stored >= threshold
            if self._prefix_result is not None or not report.is_paused or is_at_threshold:
                return report
            factor = self._reduction.bound_future_factor(self._model)
            if walks is not None and next_walks is not None and stored >= next_walks:
                may_merge = self._merge_after and walks.violation is None
                next_walks = self._pause_for_walks(walks, report, factor * (USUAL_FACTOR if may_merge else 1))
            if self._switch.is_due(self._system, report, factor) and (
                final := self._try_machine_code(report, progress, walks, next_walks)
            ):
                return final

    def _pause_for_walks(self, walks: SideSearch, report: Report, reduction: int) -> int | None:
        """Return the number of states at the next such pause."""
        self._paused_report = report
        if not walks.use_pause(self._system, report, reduction):
            raise _OutOfReach
        self._paused_report = None
        return walks.plan_pause(sum(report.stored))

    def _try_machine_code(
        self,
        paused: Report,
        progress: Callable[[dict[str, int]], None] | None,
        walks: SideSearch | None,
        next_walks: int | None,
    ) -> Report | None:
        """Search again with machine code. Return None if the paused search must continue."""
        from dscheck.checker.search.native import NativeSearch

        request, system, calls = self._request, self._system, self._discarded_calls
        self._paused_report = paused
        native: NativeSearch | None
        try:
            native = NativeSearch(
                self._create_system(None), self._workers, paused.stored[:-1], deadlock=bool(request.deadlock)
            )
            self._discarded_calls, self._paused_report = self._python_work.calls, None
            self._system, self._native = native.system, native
            while True:
                seconds = self._engine_budget.seconds_left
                report = native.breadth_first(request.depth, next_walks, seconds, request.memory, progress)
                if not (walks and report.is_paused):
                    return report
                next_walks = self._pause_for_walks(walks, report, 1)
        except NotCompiled as miss:
            self._switch.obstacle, native = str(miss), None
        self._system, self._native, self._discarded_calls, self._paused_report = system, None, calls, None
        gc.collect()  # the paused search may need the memory
        return None

    def _try_merging(self, report: Report) -> bool:
        """Replace the search by one with merged steps if that is due, and return whether it was."""
        if not self._merge_after or sum(report.stored) < self._merge_after:
            return False
        if self._auto_walks is not None and self._auto_walks.violation is not None:
            self._merge_after = None  # the search goes on only to find a shortest trace
            return False
        assert self._search is not None
        if not is_worth_merging(self._system, self._search, report):
            self._merge_after = RETRY_FACTOR * sum(report.stored)
            return False
        self._merge_after, self._reduction.paused = 0, None
        self._system.merge_local_steps()
        self._search = self._create_explicit_search()
        return True

    def _check_prefixes(self) -> None:
        from dscheck.checker.search.temporal.liveness import check_prefixes

        assert self._search is not None
        seconds, trees = self._engine_budget.seconds_left, self._refutable_formulas
        with Phase(phases.LIVENESS):
            self._prefix_result = check_prefixes(
                self._system, self._search, trees, seconds=seconds, memory=self._request.memory
            )

    def _check_liveness(
        self, report: Report | SymbolicReport, progress: Callable[[dict[str, int]], None] | None
    ) -> LivenessResult | None:
        """Check the liveness properties if the search has finished. Return None if there are none."""
        if not self._system.trees(*LIVENESS):
            return None
        from dscheck.checker.search.temporal.liveness import (
            LivenessResult,
            check_liveness,
            list_liveness_properties,
        )

        names = list_liveness_properties(self._system)
        if report.stop not in ("exhausted", "depth"):
            return LivenessResult(report.stop, names)
        limits: dict[str, Any] = {"memory": self._request.memory, "seconds": self._engine_budget.seconds_left}
        bounded = report.stop == "exhausted" and report.pruned > 0
        with Phase(phases.LIVENESS):
            if not isinstance(report, Report):
                from dscheck.checker.search.symbolic import liveness as symbolic  # imported lazily

                liveness = symbolic.check_liveness(report.sets, bounded=bounded, progress=progress, **limits)
            else:
                assert self._search is not None
                liveness = check_liveness(
                    self._system, self._search, bounded=bounded, progress=progress, **limits
                )
            if liveness.finding is not None and report.stop == "exhausted" and not bounded:
                from dscheck.checker.search.temporal.advice import confirm_advice

                graph = (self._search, report.states) if isinstance(report, Report) else (None, 0)
                liveness = replace(liveness, finding=confirm_advice(self._system, liveness.finding, *graph))
        if liveness.stop == "exhausted" and report.stop == "depth":
            # No counterexample lies within the depth. That decides a safety formula up to that depth, like an
            # invariant, unless the formula applied to no run (`vacuous`). All other properties stay open.
            reason = f"a counterexample may be longer than depth {report.depth}"
            decided = [name for name in self._safety_formulas if name not in liveness.vacuous]
            untested = {name: reason for name in names if name not in decided}
            liveness = replace(liveness, untested=untested, vacuous={})
        # A check that ran to its end covers only as much as the search did, so it takes the search's stop.
        return replace(liveness, stop=report.stop) if liveness.stop == "exhausted" else liveness

    def _audit_view(self, report: Report | SymbolicReport, liveness: LivenessResult | None) -> None:
        if self._quotient is None or self._search is None or (liveness and liveness.finding):
            return
        from dscheck.checker.search.view_audit import WRONG_VIEW, ViewAudit

        if liveness is not None and liveness.unconfirmed:
            name = self._quotient.name
            reason = f"{liveness.unconfirmed} has a counterexample under {name} that the model cannot replay"
            self._view_doubt = Doubt(
                reason, "add what the steps and properties depend on to the view", name=WRONG_VIEW
            )
        elif report.stop in ("exhausted", "depth"):
            assert isinstance(report, Report)
            audit = ViewAudit(self._system, self._search, self._quotient, self._request, self._budget)
            with phases.auditing("the view"):
                self._view_doubt = audit.find_doubt(report)

    def _build_result(
        self, report: Report | SymbolicReport, stop: str, liveness: LivenessResult | None
    ) -> Result:
        return FinishedSearch(
            system=self._system,
            request=self._request,
            budget=self._budget,
            search=self._native or self._search,
            machine_code_obstacle=self._switch.obstacle,
            keeps_states=self._keeps_states,
            reduction=self._reduction,
            quotient=self._quotient,
            view_doubt=self._view_doubt,
            safety_formulas=self._safety_formulas,
            auditor=self._auditor,
            python=self._python_work,
            checkpoint=self._checkpoint,
            pool=self._pool,
            walk_to_dead_end=self._walk_to_dead_end,
        ).build_result(report, stop, liveness)

    def _walk_to_dead_end(self, report: Report) -> list[Step]:
        """Take the random walks of a report again, and return the path to a deadlock, if one ends so."""
        raise NotImplementedError
