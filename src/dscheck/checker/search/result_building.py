"""Builds the `Result` of a search from the engine's report: its counterexample, statistics, doubts and
verdict."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import nullcontext, suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import Report, Search
from dscheck.checker.rules import phases
from dscheck.checker.rules.profiler import MethodCost, list_costs
from dscheck.checker.rules.system import System
from dscheck.checker.search.accounting import build_account
from dscheck.checker.search.auditing import Auditor
from dscheck.checker.search.checkpoint import Checkpoint
from dscheck.checker.search.diagnostics.coverage import (
    Goal,
    StateStore,
    collect_goals,
    count_actions,
    measure_coverage,
)
from dscheck.checker.search.diagnostics.fast_paths.diagnosis import current_diagnosis
from dscheck.checker.search.diagnostics.growth import find_growing
from dscheck.checker.search.diagnostics.properties import find_vacuous, list_checked_properties
from dscheck.checker.search.graph import StateGraph
from dscheck.checker.search.lint.mistakes import (
    find_mistakes,
    find_unstarted,
    reject_reads_of_stored_copies,
)
from dscheck.checker.search.outcome import find_origin
from dscheck.checker.search.reduction.symmetry import SymmetryReduction
from dscheck.checker.search.reports.caveats import list_notes
from dscheck.checker.search.request import Request
from dscheck.checker.search.result import Result
from dscheck.common.account import Account, Doubt
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget
from dscheck.common.phases import Phase
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck._engine import Step
    from dscheck.checker.rules.native.states import NativeStates
    from dscheck.checker.rules.reduction.quotient import Quotient
    from dscheck.checker.search.lint import stuck
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.search.temporal.liveness import LivenessResult
    from dscheck.checker.search.worker_pool import WorkerPool
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace
else:
    stuck = LazyModule("dscheck.checker.search.lint.stuck")

_INTERRUPTED: Final = Account(
    untested=(Doubt("the search for mistakes in the model was interrupted", name="lint-interrupted"),)
)


class PythonWork(NamedTuple):
    """What a search has cost in Python so far, including the abstract model of a refinement."""

    system: System
    discarded_calls: int
    """The calls of earlier attempts with other systems."""

    @property
    def _systems(self) -> list[System]:
        return [self.system] if self.system.spec is None else [self.system, self.system.spec]

    @property
    def calls(self) -> int:
        return self.discarded_calls + sum(system.python_calls for system in self._systems)

    @property
    def seconds(self) -> float:
        return sum(system.python_seconds for system in self._systems)

    @property
    def costs(self) -> tuple[MethodCost, ...]:
        return list_costs(
            ("" if system is self.system else f"{system.model}.", system.profiler) for system in self._systems
        )


@dataclass(kw_only=True)
class FinishedSearch:
    """What an `Exploration` leaves behind; its attributes explain the fields."""

    system: System
    request: Request
    budget: Budget
    search: Search | NativeStates | None
    machine_code_obstacle: str
    keeps_states: bool
    reduction: SymmetryReduction
    quotient: Quotient | None
    view_doubt: Doubt | None
    safety_formulas: tuple[str, ...]
    auditor: Auditor
    python: PythonWork
    checkpoint: Checkpoint | None
    pool: WorkerPool | None
    walk_to_dead_end: Callable[[Report], list[Step]]

    def build_result(
        self, report: Report | SymbolicReport, stop: str, liveness: LivenessResult | None
    ) -> Result:
        """Return the result, still without its account and verdict."""
        system, request = self.system, self.request
        reject_reads_of_stored_copies(self.system.model, system.stored_copies)
        store = self._get_store(report)
        goals = collect_goals(system, store, report, request.properties)
        trace, finding, is_unminimized = self._build_counterexample(report)
        if liveness is not None and liveness.finding is not None:
            trace, finding = liveness.trace, liveness.finding
        is_unminimized |= liveness is not None and liveness.has_untraced_violation
        # A goal is unreachable only if all states were seen. A wrong @view may have hidden some, so after a
        # doubt about it, a missed goal counts only if the user accepts that doubt.
        if finding is None and stop == "exhausted" and self._trusts_view():
            finding = self._find_missed_goal(goals)
        lint = Account()
        if finding is None and stop != "interrupted":  # these run the model's code, which may be what hangs
            if request.stuck and system.model.layout.processes:
                finding, trace, lint = self._check_stuck(report)
            if finding is None:
                lint += self._lint(report)
        properties = list_checked_properties(system, request.properties)
        is_incomplete = finding is None and report.stop not in ("exhausted", "depth")
        states = store if self.keeps_states else None
        unchecked = () if liveness is None else liveness.unchecked
        # A reduced search stores only one state of each orbit, and has no index for the others.
        if self.reduction.classes:
            goals = tuple(replace(goal, state=None) for goal in goals)
        result = Result(
            verdict=Verdict.UNDECIDED,
            origin=find_origin(type(system.model)),
            params=system.model.params,
            notes=() if finding is None else tuple(self._explain_finding(finding)),
            request=request,
            stop=stop,
            finding=finding,
            trace=trace,
            states=report.states,
            transitions=report.transitions,
            depth=report.depth,
            levels=tuple(report.levels),
            frontier=report.frontier,
            pruned=report.pruned,
            merged=0 if self.quotient is None else len(self.quotient.merged),
            rests_on_view=liveness is not None and liveness.rests_on_view,
            stored_copies=tuple(sorted(system.stored_copies)),
            terminal_states=report.ended,
            actions=count_actions(system, report.taken),
            properties=properties,
            goals=goals,
            vacuous=find_vacuous(system, properties, report.ended if request.deadlock else None, liveness),
            growing=self._find_growing(report) if is_incomplete else (),
            safety_formulas=self.safety_formulas,
            unchecked_liveness=unchecked,
            undecided={} if liveness is None else liveness.untested,
            stuck=0 if liveness is None else liveness.stuck,
            coverage=measure_coverage(system, states, report, goals) if request.coverage else None,
            counts=_count_states(system, report),
            python_calls=self.python.calls,
            python_seconds=self.python.seconds,
            profile=self.python.costs,
            has_machine_code=not isinstance(self.search, Search | None),
            machine_code_obstacle=self.machine_code_obstacle,
            audited=self.auditor.footprints,
            audit_is_complete=self.auditor.is_complete,
            seconds=report.previous_seconds if isinstance(report, Report) else 0.0,
            checkpoint="" if self.checkpoint is None else str(self.checkpoint.folder),
            checkpoint_error=(isinstance(report, Report) and report.journal_error) or "",
            store_bytes=report.bytes,
            value_bytes=system.estimate_value_bytes(),
            nodes=None if isinstance(report, Report) else report.nodes,
            trace_unminimized=is_unminimized,
            symmetry=self.reduction.summarize(report),
            has_merged_steps=system.merges_steps,
            cluster=self.pool.stats if self.pool else None,
            graph=self._build_graph(report),
            lint_account=lint,
        )
        return replace(result, seconds=result.seconds + self.budget.elapsed())

    def _get_store(self, report: Report | SymbolicReport) -> StateStore:
        store = self.search if isinstance(report, Report) else report
        assert store is not None
        return store

    def _build_graph(self, report: Report | SymbolicReport) -> StateGraph | None:
        has_all_states = self.keeps_states and self.pool is None and not self.reduction.classes
        if not has_all_states or self.search is None or not isinstance(report, Report):
            return None
        merged = () if self.quotient is None else self.quotient.merged
        return StateGraph(self.system, self.search, report, merged)

    def _trusts_view(self) -> bool:
        accepted = (*self.request.accept, *self.system.model.accepted_doubts)
        return self.view_doubt is None or self.request.allow_vacuous or self.view_doubt.name in accepted

    def _explain_finding(self, finding: Finding) -> Iterator[str]:
        """Yield what may have caused a violation, besides the protocol."""
        yield from map(str, find_unstarted(self.system.model))
        if finding.kind == "stuck":
            yield stuck.ADVICE

    def _find_missed_goal(self, goals: Iterable[Goal]) -> Finding | None:
        """Return the first unreached goal as a violation."""
        missed = (goal.name for goal in goals if not goal.reached)
        if (name := next(missed, None)) is None:
            return None
        from dscheck.checker.traces.finding import Finding, locate

        goal = next(goal for goal in self.system.model.declared("sometimes") if goal.name == name)
        return Finding("sometimes", name, location=locate(goal.function))

    def _lint(self, report: Report | SymbolicReport) -> Account:
        mistakes = find_mistakes(
            self.system,
            self._get_store(report) if self.keeps_states else None,
            sum(report.stored) if isinstance(report, Report) else 0,
            self.request.properties,
            is_finished=report.stop in ("exhausted", "depth"),
            is_complete=report.stop == "exhausted" and not report.pruned,
        )
        try:
            with Phase(phases.LINT, is_whole=True):
                return Account(untested=tuple(dict.fromkeys(mistakes)))
        except KeyboardInterrupt:  # the result of the search remains valid
            return _INTERRUPTED

    def _check_stuck(self, report: Report | SymbolicReport) -> stuck.StuckResult:
        check = stuck.StuckCheck(
            self.system,
            self.request,
            self._get_store(report),
            report,
            has_graph=self._build_graph(report) is not None,
            is_symmetric=bool(self.reduction.classes),
            budget=self.budget,
            walk_to_dead_end=self.walk_to_dead_end,
        )
        try:
            with Phase(phases.LINT, is_whole=True):
                return check.run()
        except KeyboardInterrupt:
            return stuck.StuckResult(account=_INTERRUPTED)

    def _find_growing(self, report: Report | SymbolicReport) -> tuple[str, ...]:
        if self.search is None or not self.keeps_states or not isinstance(report, Report):
            return ()
        diagnosis = current_diagnosis.get()
        # The result of the search remains valid.
        with suppress(KeyboardInterrupt), diagnosis.noting_failure() if diagnosis else nullcontext():
            return find_growing(self.system, self.search, report.stored, self.budget.seconds_left)
        return ()

    def _build_counterexample(
        self, report: Report | SymbolicReport
    ) -> tuple[Trace | None, Finding | None, bool]:
        """Return the trace, the finding, and whether the minimisation of the trace was skipped.

        Without a counterexample, the first two are None. The third is then true if a symbolic search has
        found a violation, but a limit has prevented the construction of its trace.
        """
        if report.finding is None:
            return None, None, not isinstance(report, Report) and report.has_untraced_violation
        seconds = self.budget.seconds_left
        from dscheck.checker.search.counterexample import build_counterexample

        with Phase(phases.COUNTEREXAMPLE, is_whole=True):
            return build_counterexample(self.system, report, seconds=seconds, minimize=self.keeps_states)


def _count_states(system: System, report: Report | SymbolicReport) -> dict[str, int | None]:
    counts = [*report.counted, *[0] * len(system.counted)]  # the engine omits trailing zeros
    return dict(zip(system.counted, counts, strict=False))


def add_verdict(system: System, result: Result, audits: Account) -> Result:
    """Add the account, the verdict and the notes. It may be repeated once the audits know more."""
    result = replace(result, audit_account=audits)
    account = build_account(system, result)
    if result.finding is not None:
        verdict = Verdict.INVALID if result.finding.kind == "fault" else Verdict.VIOLATED
    else:
        verdict = account.verdict(complete=result.is_finished and not _lacks_liveness(result))
    notes = (*(result.notes if result.finding else ()), *list_notes(result))
    return replace(result, verdict=verdict, account=account, notes=tuple(dict.fromkeys(notes)))


def _lacks_liveness(result: Result) -> bool:
    """Return whether liveness was left open in a way that no accepted doubt makes up for.

    That is so if its check was cut short, or if a depth has left no property that could have failed.
    """
    if result.unchecked_liveness:
        return True
    untested = {*result.undecided_by_depth, *dict(result.vacuous), *(goal.name for goal in result.goals)}
    is_any_tested = result.request.deadlock or any(one.name not in untested for one in result.properties)
    return bool(result.undecided_by_depth) and not is_any_tested
