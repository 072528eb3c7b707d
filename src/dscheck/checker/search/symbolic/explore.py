"""The driver of a symbolic search. After a warm-up, it computes the reachable states in one of two ways:

* Breadth-first, with one set (layer) for each depth. That gives depths and shortest counterexamples.
* By saturation, which applies the steps in the order that suits the diagram. That is usually faster, but
  gives no paths. So if it finds a violation, a breadth-first search follows, to find the counterexample.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from dscheck._engine import Aborted
from dscheck.checker.search.symbolic.counting import ReportBuilder
from dscheck.checker.search.symbolic.layers import LayeredSearch
from dscheck.checker.search.symbolic.paths import reexecute, trace_back
from dscheck.checker.search.symbolic.refinement import Refinement
from dscheck.checker.search.symbolic.report import SymbolicReport
from dscheck.checker.search.symbolic.saturation import Saturation
from dscheck.checker.search.symbolic.state_space import StateSpace
from dscheck.checker.search.symbolic.steps import find_violating_step
from dscheck.checker.search.symbolic.warmup import WARM_UP_TIME_SHARE, warm_up
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request


class SymbolicSearch:
    def __init__(self, system: System, request: Request) -> None:
        self._system, self._request = system, request
        self._progress: Callable[[dict[str, int]], None] | None = None
        self._budget = Budget(Limits())

    def run(
        self, seconds: float | None, memory: int | None, progress: Callable[[dict[str, int]], None] | None
    ) -> SymbolicReport:
        self._progress, self._budget = progress, Budget(Limits(seconds=seconds, memory=memory))
        is_layered = self._is_layered()
        try:
            depth = self._request.depth
            warm_up_seconds = None if seconds is None else seconds * WARM_UP_TIME_SHARE
            has_violation = warm_up(self._system, self._system.initial, warm_up_seconds, memory, depth)
            space = self._create_space()
            if is_layered or has_violation:
                return self._search_by_layers(space, depth)
            return self._search_by_saturation(space)
        except KeyboardInterrupt:
            return self._build_initial_report("interrupted")
        except Aborted as halted:
            return self._build_initial_report(str(halted))

    def _create_space(self) -> StateSpace:
        return StateSpace(self._system, self._budget, self._report_progress if self._progress else None)

    def _is_layered(self) -> bool:
        request, model = self._request, self._system.model
        if request.layers is not None:
            return request.layers
        needs_levels = request.depth is not None or request.states is not None or request.coverage
        return needs_levels or bool(model.declared("bound"))

    def _report_progress(self, nodes: int) -> None:
        assert self._progress is not None
        self._progress({"nodes": nodes})

    # -- breadth first

    def _search_by_layers(self, space: StateSpace, depth: int | None) -> SymbolicReport:
        layers = LayeredSearch(space, self._create_refinement(space), deadlock=self._request.deadlock)
        stop = _run_until_halted(lambda: layers.run(depth, self._request.states))
        space.set_limits(None)  # construct the trace without limits
        trace: list[EngineStep] = []
        if layers.finding is not None:
            trace = trace_back(space.diagrams, layers.sets, layers.state)
            if layers.violating_step is not None:
                trace.append(layers.violating_step)
            # Run the steps in Python, to confirm that they behave as their rules say.
            trace = reexecute(self._system, trace)
        levels = [*layers.levels]
        if levels and levels[-1] == 0:  # the whole level lies outside a bound
            levels.pop()
        # Each reached goal, with the first depth at which it holds. `space.reached` has such a state.
        goals = [(tree, layers.goals[tree]) for tree in sorted(layers.goals)]

        def path(index: int) -> list[EngineStep]:
            tree, level = goals[index]
            return trace_back(space.diagrams, layers.sets[: level + 1], space.reached[tree])

        return self._reports.build(
            space,
            layers.visited,
            layers.expanded,
            stop=stop,
            count=sum(levels),
            finding=layers.finding,
            trace=trace,
            depth=min(layers.checked_depth, len(levels) - 1),
            levels=levels,
            frontier=layers.frontier,
            pruned=layers.pruned,
            reached=[(tree, index) for index, (tree, _) in enumerate(goals)],
            path=path,
        )

    # -- saturation

    def _search_by_saturation(self, space: StateSpace) -> SymbolicReport:
        refinement = self._create_refinement(space)
        # An initial state violates refinement if it maps to no initial state of the abstract model.
        if refinement is not None and refinement.find_unmapped_start(self._system.initial) is not None:
            return self._search_by_layers(space, None)  # reports that initial state at once
        saturation = Saturation(space)
        stop = _run_until_halted(saturation.run)
        if stop == "exhausted":
            stop = _run_until_halted(lambda: self._check_transitions(space, saturation.states, refinement))
        if stop == "violation":
            report = self._search_by_layers(self._create_space(), None)
            # A limit may stop that second search before it reaches the violation, which still exists.
            return replace(report, has_untraced_violation=report.finding is None)
        return self._reports.build(
            space,
            saturation.states,
            saturation.states,
            stop=stop,
            count=saturation.count,
            finding=None,
            trace=[],
            depth=None,
            levels=(),
            frontier=0,
            pruned=0,
            reached=[(tree, -1) for tree in sorted(space.reached)],  # -1: there is no path to it
            path=lambda index: [],
        )

    def _check_transitions(self, space: StateSpace, states: StateSet, refinement: Refinement | None) -> str:
        """Check what saturation does not: deadlocks, @every_step properties and refinement."""
        space.prepare(stops=False)  # so that a violation aborts no operation
        if self._request.deadlock and space.select_deadlocks(states):
            return "violation"
        if find_violating_step(space, states) is not None:
            return "violation"
        if refinement is not None and refinement.find_disallowed_step(states) is not None:
            return "violation"
        return "exhausted"

    # -- reports

    @property
    def _reports(self) -> ReportBuilder:
        return ReportBuilder(self._system, self._budget, needs_coverage=self._request.coverage)

    def _build_initial_report(self, stop: str) -> SymbolicReport:
        """Return the report of a search that stopped before it expanded any state."""
        space = self._create_space()
        space.set_limits(None)
        states = space.initial_states()
        count = space.count(states)
        return self._reports.build(
            space,
            states,
            space.diagrams.states([]),
            stop=stop,
            count=count,
            finding=None,
            trace=[],
            depth=-1 if self._is_layered() else None,  # -1: not even depth 0 was checked
            levels=(count,) if self._is_layered() else (),
            frontier=count,
            pruned=0,
            reached=[],
            path=lambda index: [],
        )

    def _create_refinement(self, space: StateSpace) -> Refinement | None:
        return Refinement(space) if self._system.spec is not None else None


def _run_until_halted(work: Callable[[], str]) -> str:
    """Call `work`, and return its stop reason or the reason why it was aborted, which is the error's text."""
    try:
        return work()
    except Aborted as halted:
        return "violation" if str(halted) == "found" else str(halted)
    except KeyboardInterrupt:  # raised in Python code, not in the engine
        return "interrupted"
