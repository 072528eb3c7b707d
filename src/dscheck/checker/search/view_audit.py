"""The audit of a @view: a search for states that it merges although they behave differently.

Of all states with one view, only the first, their representative, is expanded. A view that forgets a variable
`synced` may merge two states that agree in every property and in the views of their successors, and differ
only two steps later. So `ViewAudit.find_doubt` makes four tests:

1. It compares each merged state with its representative: the values of the properties, and the views of the
   successors. If a limit ends that, the verdict has a doubt.
2. It searches breadth-first from the merged states, without the view. The nearest new states are compared in
   the same way, and so are those of a random walk, which goes deeper.
3. That search must find no violation and no goal that the search with the view has missed.
4. If that search ends, the model is small, and its liveness is checked without the view too.

The other tests are limited, also by the allowance of all audits (rules/audits/allowance.py). So the view
remains an assumption. The search without the view is called `unmerged`.
"""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from functools import lru_cache
from itertools import takewhile
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import Search
from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS, TEMPORAL
from dscheck.checker.rules.audits.allowance import Part, estimate_run
from dscheck.checker.rules.audits.dict_order import AUDIT_STOPPED
from dscheck.checker.rules.instances import STEPS, UNFAIR
from dscheck.checker.rules.slot import State, is_same_state
from dscheck.checker.search.temporal.liveness import check_liveness
from dscheck.checker.traces.from_engine import diff_variables
from dscheck.checker.traces.view_replay import evaluate_properties, iter_steps
from dscheck.common.account import Doubt
from dscheck.common.limits import STOP_REASONS
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.reduction.quotient import Quotient
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request
    from dscheck.common.limits import Budget

MAX_STATES: Final = 200_000
"""The states that the engine searches without the view."""
MAX_PYTHON_COST: Final = 300_000
MAX_NEW_VALUES: Final = 2_000
MAX_NEW_TREES: Final = 30
"""Further limits of that search, since a model may be infinite without its view.

They apply to the cost of the methods' runs in Python, to the number of distinct values of the variables,
and to the number of trees. An unbounded counter adds ever more values, and new messages add ever more trees.
The search ends when one of these totals reaches twice its size before the audit, plus the constant.
"""
MAX_COMPARED_RUNS: Final = 5_000
"""The runs of methods that Python spends on the states that follow merged ones."""
MAX_WORK: Final = 20.0
"""For the merged states, unless the user has set a time limit; see rules/audits/allowance.py."""
_MIN_COMPARED_STATES: Final = 100
_THOROUGH_FACTOR: Final = 10
"""`--audit all` multiplies the limits by this, and lifts `MAX_WORK`."""
_PART: Final = 0.75
"""Of the allowance. Each test may take half of what is left of that."""
_CACHED_STATES: Final = 10_000
_MAX_LISTED_VARIABLES: Final = 3
WRONG_VIEW: Final = "wrong-view"
_SAMPLED_VIEW: Final = "sampled-view"
_REMEDY: Final = "add what distinguishes them to the view"


class _Behavior(NamedTuple):
    """What two states with the same view must agree in."""

    results: Mapping[int, object]
    outcomes: dict[Hashable, int]
    violated: set[int]


class ViewAudit:
    def __init__(
        self, system: System, search: Search, quotient: Quotient, request: Request, budget: Budget
    ) -> None:
        self._system, self._search, self._quotient = system, search, quotient
        self._request, self._budget = request, budget
        self._factor = _THOROUGH_FACTOR if request.audit == "all" else 1
        self._needs_fairness = bool(system.trees(*NEED_FAIRNESS))
        self._has_formulas = bool(system.trees(TEMPORAL))
        self._work = system.allowance.take(_PART)
        self._compared = 0
        """The number of merged states that have passed test 1."""
        self._observe_stored = lru_cache(_CACHED_STATES)(lambda number: self._observe(search.state(number)))
        self._reached_limit = ""
        """`time` or `memory`, if that limit has ended a search without the view."""

    def find_doubt(self, report: Report) -> Doubt | None:
        name, merged = self._quotient.name, self._quotient.merged
        if merged and self._quotient.is_always_none:
            return Doubt(
                f"{name} returns None in every state", "return what identifies a state", name=WRONG_VIEW
            )
        if self._request.audit == "none" or not merged:
            return None
        if doubt := self._run_tests(report):
            return doubt
        limit = "time" if self._budget.is_expired else self._reached_limit
        if limit:
            reason = f"{STOP_REASONS[limit]} before {name} was fully audited"
            return Doubt(reason, f"raise {format_option(limit)}", name=AUDIT_STOPPED)
        if self._compared < len(merged):
            reason = (
                f"only {self._compared:,} of the {len(merged):,} states that {name} has merged were compared"
            )
            return Doubt(reason, f"use {format_option('audit', 'all')}", name=_SAMPLED_VIEW)
        return None

    def _run_tests(self, report: Report) -> Doubt | None:
        name, merged = self._quotient.name, self._quotient.merged
        random = Random(self._request.seed)
        merged = random.sample(merged, len(merged))
        if doubt := self._compare_all(self._list_merged(merged), self._grant_work()):  # test 1
            return doubt
        # Test 2.
        # A refinement is checked from its initial states on, so the search cannot start anywhere else.
        if self._system.spec:
            starts = self._system.initial
        else:
            starts = [self._search.state(index) for index in merged[: self._factor * MAX_STATES]]
        unmerged, unmerged_report = self._search_without_view(starts)
        # States are numbered by depth, so `following` has the nearest ones after the starting states.
        start_count, state_count = sum(unmerged_report.stored[:1]), sum(unmerged_report.stored)
        following = range(start_count, state_count)[: self._count_comparable()]
        counterexample = (state for _, _, state in unmerged_report.trace)
        # If `following` has all states that can follow, a walk would find nothing else.
        is_complete = unmerged_report.stop == "exhausted" and state_count <= following.stop
        walk = () if is_complete else self._walk(random)
        if doubt := self._compare_all(counterexample, Part()):
            return doubt
        for states in (map(unmerged.state, following), walk):
            if doubt := self._compare_all(states, self._work.take(0.5)):
                return doubt
        # Tests 3 and 4 need a complete search with the view. If that search had a depth limit, a new finding
        # may simply lie beyond the limit.
        if report.stop != "exhausted":
            return None
        hidden = self._describe_hidden(report, unmerged_report)
        if not hidden and unmerged_report.stop == "exhausted" and self._system.trees(*LIVENESS):
            hidden = self._describe_hidden_liveness()
        return (
            Doubt(f"{name} merges states and so hides {hidden}", _REMEDY, name=WRONG_VIEW) if hidden else None
        )

    def _grant_work(self) -> Part:
        request = self._request
        if request.audit == "all" or request.strict:
            return Part()
        if request.allow_vacuous or _SAMPLED_VIEW in (*request.accept, *self._system.model.accepted_doubts):
            return self._work.take(0.5)
        return Part(MAX_WORK) if request.time is None else Part()

    def _list_merged(self, numbers: list[int]) -> Iterator[State]:
        for number in numbers:
            yield self._search.state(number)
            self._compared += 1

    def _count_comparable(self) -> int:
        """Return the number of states that may be compared. Each needs a run of every tree."""
        return max(_MIN_COMPARED_STATES, self._factor * MAX_COMPARED_RUNS // len(self._system.instances))

    def _compare_all(self, states: Iterable[State], work: Part) -> Doubt | None:
        instances = self._system.instances
        for state in takewhile(lambda _: not (work.is_used_up or self._budget.is_expired), states):
            if doubt := self._compare(state):
                return doubt
            work.charge(2 * sum(estimate_run(one) for one in instances if not one.lacks_message(state)))
        return None

    def _search_without_view(self, starts: list[list[int]]) -> tuple[Search, Report]:
        system, spec, request = self._system, self._system.spec, self._request
        abstract = None if spec is None else (spec.rules, spec, spec.initial)
        search = Search(system.rules, system, starts, spec=abstract, direct=system.direct)
        extras = MAX_PYTHON_COST, MAX_NEW_VALUES, MAX_NEW_TREES
        limits = [
            2 * used + self._factor * extra for used, extra in zip(self._measure(), extras, strict=True)
        ]
        count, work, spent = len(starts), self._work.take(0.5), system.estimate_python_work()
        while True:
            report = search.breadth_first(
                pause_states=count + count // 4 + 1,  # check the limits after every 25 % of growth
                seconds=self._budget.seconds_left,
                memory=request.memory,
                deadlock=request.deadlock,
            )
            self._note_stop(report.stop)
            count = sum(report.stored)
            is_costly = any(used >= limit for used, limit in zip(self._measure(), limits, strict=True))
            earlier, spent = spent, system.estimate_python_work()
            work.charge(spent - earlier)
            if is_costly or work.is_used_up or count >= self._factor * MAX_STATES or not report.is_paused:
                return search, report

    def _note_stop(self, stop: str) -> None:
        if stop == "interrupted":
            raise KeyboardInterrupt
        if stop in ("time", "memory"):
            self._reached_limit = stop

    def _measure(self) -> tuple[int, int, int]:
        """Return the cost of the Python runs so far, and the numbers of values and of trees."""
        system = self._system
        return system.direct.policy.cost, system.encoding.slots.count_values(), len(system.instances)

    def _walk(self, random: Random) -> Iterator[State]:
        """Yield the states of a random walk. It starts at a merged state, and again wherever it ends."""
        successors: list[State] = []
        for _ in range(_MIN_COMPARED_STATES):
            state = random.choice(successors or [self._search.state(random.choice(self._quotient.merged))])
            yield state
            steps = self._list_steps(state) if self._quotient.is_within_bounds(state) else []
            successors = [after for _, _, after in steps if not is_same_state(state, after)]

    def _describe_hidden(self, report: Report, unmerged_report: Report) -> str:
        instances = self._system.instances
        if unmerged_report.finding is not None:
            kind, tree, _ = unmerged_report.finding
            if kind == "fault":
                return f"an exception in {instances[tree].label()}"
            return "a deadlock" if kind == "deadlock" else "a violation"
        goals = {
            instances[tree].name for tree, _ in unmerged_report.reached if instances[tree].kind != "ends"
        }
        goals -= {instances[tree].name for tree, _ in report.reached}
        return f"a state that reaches the goal {min(goals)}" if goals else ""

    def _describe_hidden_liveness(self) -> str:
        """Check liveness without the view, in a model that is known to be small; describe a violation."""
        search, report = self._search_without_view(self._system.initial)
        if report.stop != "exhausted":
            return ""
        result = check_liveness(
            self._system,
            search,
            bounded=report.pruned > 0,
            seconds=self._budget.seconds_left,
            memory=self._request.memory,
            progress=None,
        )
        self._note_stop(result.stop)
        name = result.finding.name if result.finding else result.unconfirmed
        return f"a violation of {name}" if name else ""

    def _list_steps(self, state: State) -> list[EngineStep]:
        return list(iter_steps(self._system, state, self._system.trees(*STEPS)))

    def _compare(self, state: State) -> Doubt | None:
        """Return a doubt if a state differs from its representative in a property, a step, or a step
        property."""
        system, quotient = self._system, self._quotient
        number = quotient.find_representative(state)
        if number is None or not quotient.is_within_bounds(state):
            return None
        first = self._search.state(number)
        if is_same_state(state, first):
            return None
        actual, expected = self._observe(state), self._observe_stored(number)
        if trees := [tree for tree, result in actual.results.items() if result != expected.results[tree]]:
            return self._describe(first, state, f"{system.instances[trees[0]].label()} differs")
        if unshared := actual.outcomes.keys() ^ expected.outcomes.keys():
            tree_of = actual.outcomes | expected.outcomes
            step = system.instances[min(tree_of[outcome] for outcome in unshared)]
            return self._describe(first, state, f"the step {step.label()} differs")
        if failed := actual.violated ^ expected.violated:
            return self._describe(first, state, f"{system.instances[min(failed)].label()} differs")
        return None

    def _observe(self, state: State) -> _Behavior:
        results, steps = evaluate_properties(self._system, state), self._list_steps(state)
        return _Behavior(results, self._summarize(state, steps), set(self._iter_violated(state, steps)))

    def _iter_violated(self, state: State, steps: list[EngineStep]) -> Iterator[int]:
        """Yield the step properties and the refinement mapping that one of these steps violates."""
        system, spec = self._system, self._system.spec
        successors = [after for _, _, after in steps]
        for tree in system.trees("every_step"):
            checks = (system.check_step(tree, state, after) for after in successors)
            if not all(holds for holds, _ in checks):
                yield tree
        if spec is not None and successors:
            start = system.abstract_state(state)
            # A step must leave the abstract state unchanged, or make one step of the abstract model.
            allowed = [start, *(after for _, _, after in iter_steps(spec, start, spec.trees(*STEPS)))]
            for abstract in map(system.abstract_state, successors):
                if not any(is_same_state(abstract, other) for other in allowed):
                    yield from system.trees("refines")[:1]  # one of the mapping's trees names it

    def _summarize(self, state: State, steps: list[EngineStep]) -> dict[Hashable, int]:
        """Return the outcomes of the steps from a state, each with the tree of a step that has it.

        An outcome is the successor's view. For safety it does not matter which step leads there: two states
        agree if one reaches a view by `retry` and the other by `send`. But if only `send` is fair, their
        liveness may differ. So for a step with fairness, the outcome also has the tree, and whether the step
        stutters. With temporal formulas, the outcome of every step has these.
        """
        outcomes: dict[Hashable, int] = {}
        for tree, _, after in steps:
            is_fair = self._needs_fairness and self._system.instances[tree].fairness != UNFAIR
            step = (tree, is_same_state(state, after)) if is_fair or self._has_formulas else None
            outcomes[self._quotient.view_of(after), step] = tree
        return outcomes

    def _describe(self, first: State, second: State, difference: str) -> Doubt:
        changes = list(diff_variables(self._system, first, second))[:_MAX_LISTED_VARIABLES]
        values = ", ".join(f"{change.variable} is {change.before} or {change.after}" for change in changes)
        reason = f"{self._quotient.name} merges states in which {difference}"
        return Doubt(f"{reason} ({values})" if values else reason, _REMEDY, name=WRONG_VIEW)
