"""A search that starts at a position instead of the initial states, for a violation or for a goal.

It is the breadth-first search of `explore`, with its limits and audits, in a system of its own. It knows
nothing of the steps that led to the position, so it leaves out the liveness properties that depend on those.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.precision import NeedsPrecision, Precision, call_precisely
from dscheck.checker.notation.properties import LEMMAS, LIVENESS, SAFETY, TEMPORAL
from dscheck.checker.rules.slot import state_at
from dscheck.checker.search.counterexample import plain_counterexamples
from dscheck.checker.search.exploration import Exploration
from dscheck.checker.search.reports.caveats import find_property_doubts
from dscheck.checker.search.request import Request, build_request
from dscheck.checker.stepping.statuses import find_waiting_trigger
from dscheck.checker.traces.from_engine import build_trace
from dscheck.checker.traces.replay import Retraced
from dscheck.common.formatting import join_first, plural
from dscheck.common.limits import STOP_REASONS, Budget, Limits, Progress
from dscheck.common.resources import default_workers

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.result import Result
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.stepping.positions import Position
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace

_FIRST_GOAL_CHECK: Final = 64
"""The engine does not stop at a goal. So the search pauses at this many states, and whenever they double."""
_STOP_REASONS: Final = {**STOP_REASONS, "states": "the state limit was reached"}


@dataclass(frozen=True, repr=False)
class Lookahead:
    """The outcome of a search from the current state. It is true if it has found what it looked for."""

    is_found: bool
    sentence: str
    stop: str
    """As in a `Result`, or "goal". Only after "exhausted" were all reachable states searched."""
    states: int
    transitions: int
    notes: tuple[str, ...] = ()
    """If nothing was found: what the search has left out or assumed."""
    trace: Trace | None = field(default=None, compare=False)
    """The run from its initial state to the goal, to the violation, or to an exception of the model."""
    finding: Finding | None = None

    def __bool__(self) -> bool:
        return self.is_found

    def __repr__(self) -> str:
        return f"<{self.sentence}>"

    def __str__(self) -> str:
        return "\n".join([self.sentence, *(f"  {note}" for note in self.notes)])


class Searcher:
    def __init__(self, model: Model, position: Position, progress: Progress | None, **limits: Any) -> None:
        """`model` has its own precision, and not the higher one of `position`. `limits` are `explore`'s."""
        self._model, self._position, self._progress, self._limits = model, position, progress, limits
        self._prefix = position.build_trace()

    def find_violation(self, selected: Sequence[str] | None, *, deadlock: bool) -> Lookahead:
        kinds = (*SAFETY, *LIVENESS, *(() if selected is None else LEMMAS))
        declared = (method.name for kind in kinds for method in self._model.declared(kind))
        names = [name for name in declared if selected is None or name in selected]
        left_out = {name: reason for name, reason in self._list_undecidable() if name in names}
        checked = [name for name in names if name not in left_out]
        result, _ = self._search(_ExplorationFrom, checked, deadlock=deadlock)
        if result.finding is not None:
            return self._report_finding(result, is_wanted=True)
        notes = [f"{name} was not checked: {reason}" for name, reason in left_out.items()]
        if not (checked or deadlock):
            notes.append("no property was checked")
        notes += (
            f"{name} was checked only for triggers from here on" for name in self._list_waiting(checked)
        )
        if result.unchecked_liveness:
            notes.append(
                f"not checked, since liveness needs all states: {join_first(result.unchecked_liveness)}"
            )
        notes += (f"{name} is undecided: {reason}" for name, reason in result.undecided.items())
        if deadlock:
            subject = "No violation or deadlock" if checked else "No deadlock"
        else:
            subject = f"No violation of {checked[0]}" if len(checked) == 1 else "No violation"
        return self._report_nothing(result, subject, notes)

    def find_goal(self, name: str) -> Lookahead:
        result, exploration = self._search(_GoalExploration, [name], deadlock=False)
        if (trace := exploration.build_goal_trace(result)) is not None:
            sentence = f"Reached {name} {_describe_distance(trace)}"
            return Lookahead(
                True, sentence, "goal", result.states, result.transitions or 0, (), self._join(trace)
            )
        if result.trace is not None:
            return self._report_finding(result, is_wanted=False)
        return self._report_nothing(result, f"No state with {name}", [])

    def _list_undecidable(self) -> Iterator[tuple[str, str]]:
        """Yield the properties whose counterexample from here need not be one after the steps so far."""
        system, (*earlier, _) = self._position.system, self._position.list_history()
        if earlier:
            for tree in system.trees(TEMPORAL):
                yield system.instances[tree].name, "a formula is about whole runs, so search from the start"
        for tree in system.trees("eventually"):
            if any(position.evaluate(tree).result for position in earlier):
                yield system.instances[tree].name, "its goal was met earlier in this run, at least in part"

    def _list_waiting(self, checked: Sequence[str]) -> list[str]:
        system, history = self._position.system, self._position.list_history()
        waiting = (
            system.instances[tree].name
            for tree in system.trees("leads_to")
            if find_waiting_trigger(history, tree) not in (None, self._position.number)
        )
        return [name for name in dict.fromkeys(waiting) if name in checked]

    def _search(
        self, cls: type[_ExplorationFrom], properties: Sequence[str], *, deadlock: bool
    ) -> tuple[Result, _ExplorationFrom]:
        options = {
            "properties": properties,
            "deadlock": deadlock,
            "symmetry": "off",
            "memory": None,
            "disk": None,
        }
        request = replace(build_request(type(self._model), options | self._limits), stuck=False)
        budget = Budget(Limits(seconds=request.time, memory=request.memory))

        def search(model: Model) -> tuple[Result, _ExplorationFrom]:
            exploration = cls(model, request, budget, self._position)
            result = exploration.run(self._progress)
            if exploration.needs_tracked_runs:
                exploration = cls(model, replace(request, direct="off"), budget, self._position)
                result = exploration.run(self._progress)
            if result.is_finished or result.finding is not None:
                result = exploration.finish_audit(result, None)
            return result, exploration

        with plain_counterexamples.set(True):  # a simpler one would be searched from the initial states
            return call_precisely(search, self._model)

    def _join(self, suffix: Trace) -> Trace:
        loop = None if suffix.loop is None else len(self._prefix.steps) + suffix.loop
        return replace(self._prefix, steps=(*self._prefix.steps, *suffix.steps), loop=loop)

    def _report_finding(self, result: Result, *, is_wanted: bool) -> Lookahead:
        finding, trace = result.finding, result.trace
        assert finding is not None
        assert trace is not None
        subjects = {"deadlock": "a deadlock", "fault": f"an exception in {finding.name}"}
        subject = subjects.get(finding.kind, f"a violation of {finding.name}")
        sentence = (
            f"{'Found' if is_wanted else 'The search stopped at'} {subject} {_describe_distance(trace)}"
        )
        counts = result.states, result.transitions or 0
        return Lookahead(is_wanted, sentence, "violation", *counts, (), self._join(trace), finding)

    def _report_nothing(self, result: Result, subject: str, notes: list[str]) -> Lookahead:
        states = plural(result.states, "state")
        if result.pruned and not result.states:
            sentence = "Nothing was searched: this state is beyond a bound"
        elif result.stop == "exhausted":
            limits = [
                " within the bound" if result.pruned else "",
                " under the view" if result.merged else "",
            ]
            sentence = f"{subject} among the {states} reachable from here{''.join(limits)}"
        else:
            depth = result.depth or 0
            extent = f"within {plural(depth, 'step')} from here ({states})" if depth >= 0 else "so far"
            sentence = f"Undecided: {subject[0].lower()}{subject[1:]} {extent}, and then "
            sentence += _STOP_REASONS[result.stop]
        # What a search from the middle of a run has not exercised says little about the model.
        doubts = [
            *result.audit_account.untested,
            *(one for one in find_property_doubts(result) if one.is_vacuity),
        ]
        notes += (doubt.reason for doubt in doubts)
        notes += (f"assumed: {assumption}" for assumption in result.account.assumptions)
        return Lookahead(False, sentence, result.stop, result.states, result.transitions or 0, tuple(notes))


def _describe_distance(trace: Trace) -> str:
    return f"{plural(len(trace.steps), 'step')} further on" if trace.steps else "in this state"


class _ExplorationFrom(Exploration):
    """Its only initial state is that of `position`."""

    def __init__(self, model: Model, request: Request, budget: Budget, position: Position) -> None:
        super().__init__(model, request, budget, default_workers(), None, None)
        self._position = position

    def _reset_system(self) -> None:
        super()._reset_system()
        system = self._system
        retraced = Retraced(system, self._position.build_trace(), self._position.find_initial_index())
        if retraced.obstacle is not None:  # the steps were taken with all dicts in Python's order
            raise NeedsPrecision(retraced.obstacle, Precision(keeps_all_orders=True))
        system.dict_order_audit.check_path(retraced.path)
        state = state_at(retraced.path, -1)
        system.initial = [state]
        if system.spec is not None and self._position.number:
            system.spec.initial = [system.abstract_state(state)]

    def build_goal_trace(self, result: Result) -> Trace | None:
        """Return a shortest trace to the goal, if the search had one and has reached it."""
        reached = [goal.state for goal in result.goals if goal.state is not None]
        if not reached or self._search is None:
            return None
        return build_trace(self._system, self._search.path(reached[0]))


class _GoalExploration(_ExplorationFrom):
    def _run_engine(self, progress: Callable[[dict[str, int]], None] | None) -> Report | SymbolicReport:
        pause = _FIRST_GOAL_CHECK
        while True:
            report = self._search_breadth_first(progress, states=self._request.states, pause_states=pause)
            has_goal = any(self._system.instances[tree].kind == "sometimes" for tree, _ in report.reached)
            if has_goal or not report.is_paused:
                return report
            pause = 2 * sum(report.stored)
