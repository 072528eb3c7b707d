"""Random walks: the exploration that takes a range of them, and what the engine needs to know to guide them.

The engine does not choose steps uniformly. It draws a strategy for each walk, which weighs the steps by their
method, by their nodes, and by whether they are faults. `WalkSystem` therefore gives it these facts about each
instance. It also says which variable each slot belongs to, so that the engine can recognise rare states.

Walks keep no states, only a cache of what the model's methods did. When that cache is full, or is rarely of
use, a `WalkExploration` stops with "states". Walks are *bound by Python* if direct runs in CPython take most
of their time.
"""

from collections.abc import Callable, Hashable, Iterable
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Report
from dscheck.checker.notation.formulas import StepTest
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS, TEMPORAL
from dscheck.checker.notation.values import key
from dscheck.checker.rules.divergence import hidden_state_error
from dscheck.checker.rules.instances import STEPS, UNFAIR, Instance
from dscheck.checker.rules.slot import is_same_state
from dscheck.checker.rules.system import System
from dscheck.checker.search.exploration import Exploration
from dscheck.checker.search.temporal.automata import number_propositions
from dscheck.checker.search.temporal.formulas import build_question
from dscheck.checker.search.temporal.liveness import LivenessResult

if TYPE_CHECKING:
    from dscheck._engine import Search, Step
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.slot import Slot
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.result import Result
    from dscheck.checker.search.symbolic.report import SymbolicReport
    from dscheck.checker.search.worker_pool import WorkerPool
    from dscheck.common.limits import Budget

MAX_CACHE_BYTES: Final = 256 << 20
"""The cache counts as full once the values and the results of methods take about this much memory."""
MIN_DIRECT_RUNS: Final = 250_000
"""Before this many direct runs, which take about a second, walks are not considered bound by Python."""
_REPETITION_SHARE: Final = 0.1
"""The share of a time limit, on top of it, for finding the walk again that has left a process waiting."""
_MAX_SAMPLED_SLOTS: Final = 1 << 20
"""Each message that a walk has sent adds a slot to all later states, so the audits keep ever fewer."""
_MAX_STEPS_PER_STATE: Final = 8
"""With more steps than this per distinct state, walks revisit states so often that the cache is useful."""


class WalkSystem(System):
    def __init__(self, model: Model, **options: Any) -> None:
        # The base class calls the overridden methods that read these. Both stay false until the first walk.
        self._is_started = self._needs_fair_batches = False
        super().__init__(model, **options)
        self._methods: dict[tuple[str, str], int] = {}
        """A number for each action, handler and fault, by its kind and name."""
        self._nodes = {node: number for number, node in enumerate(model.layout.nodes, 1)}
        self._rows = {key(row): number for number, row in enumerate((None, *model.layout.nodes))}
        self._columns: dict[tuple[type, str], int] = {}
        self._members: dict[Hashable, int] = {}
        self.direct.policy.is_for_walks = True
        self.sampled_runs.max_slots = _MAX_SAMPLED_SLOTS
        self._step_tests: list[dict[StepTest, int]] = []
        """For each liveness property, the bit of each `enabled(...)` and `taken(...)` in it."""

    def walk(
        self,
        search: Search,
        request: Request,
        numbers: range,
        should_stop: Callable[[int, int, float], bool] | None,
        seconds: float | None,
        pool: WorkerPool | None,
        progress: Callable[[dict[str, int]], None] | None,
    ) -> Report:
        """Take the walks with these `numbers`, and return the engine's report.

        They stop with "states" if the cache is full, or by `should_stop`; see `Search.walks`.
        """
        if not self._is_started:
            self._start_describing()
        # The engine gets a @temporal property as automata, and any other liveness property by its kind.
        formulas = {tree: build_question(self, tree, bounded=False) for tree in self.trees(TEMPORAL)}
        return search.walks(
            walks=numbers.stop,
            length=request.length,
            seed=request.seed,
            first=numbers.start,
            guided=True,
            liveness=[
                formulas.get(tree) or (tree, self.instances[tree].kind) for tree in self.trees(*LIVENESS)
            ],
            max_cache_bytes=MAX_CACHE_BYTES,
            should_stop=should_stop,
            seconds=seconds,
            memory=request.memory,
            deadlock=request.deadlock,
            pool=pool,
            progress=progress,
        )

    def is_bound_by_python(self, steps: int, states: int, _work: float) -> bool:
        """Return whether Python runs a method for each step on average, and states are rarely revisited."""
        direct_runs = sum(
            method.direct_runs - method.compiled_runs for method in self.direct.policy.methods.values()
        )
        return direct_runs >= max(MIN_DIRECT_RUNS, steps) and states * _MAX_STEPS_PER_STATE >= steps

    def _start_describing(self) -> None:
        """Describe the existing instances. `_add_tree` describes those that new messages add later."""
        self._step_tests = [_number_step_tests(self.instances[tree]) for tree in self.trees(*LIVENESS)]
        for instance in self.instances:
            self._describe(instance)
        for slot in self.encoding.slots.all():
            self._describe_slot(slot)
        self.encoding.slots.on_allocation = self._describe_slot
        self._is_started = True
        has_batches = any(handler.takes_several for handler in self.model.declared("receive"))
        if has_batches and self.trees(*NEED_FAIRNESS):
            self._needs_fair_batches = True
            self.add_batch_fairness()

    def _add_tree(self, instance: Instance) -> int:
        if self._is_started:
            self._describe(instance)
        return super()._add_tree(instance)

    def register_messages(self, sent: Iterable[Message]) -> None:
        """A full search adds the fair steps of batch handlers only after its end, but walks check liveness as
        they go."""
        super().register_messages(sent)
        if self._needs_fair_batches and len(self._fair_batches) < len(self._deliverable):
            self.add_batch_fairness()

    def _describe(self, instance: Instance) -> None:
        """The engine assigns the descriptions to the trees in order. A property gets the method number 0."""
        method = 0
        if instance.kind in STEPS:
            method = self._methods.setdefault((instance.kind, instance.name), len(self._methods))
        involved = instance.args
        if instance.delivery is not None:
            involved = (instance.delivery.dst, instance.delivery.subject.src)
        nodes = [self._nodes.get(node, 0) for node in involved if isinstance(node, Node)]
        # Restarts and heals have the kind "fault" too, but are fair, and do not count as faults here.
        is_fault = instance.kind == "fault" and instance.fairness == UNFAIR
        propositions = [_match_step_tests(tests, instance) for tests in self._step_tests]
        is_delivery = instance.kind == "receive" and instance.delivery is not None
        self.rules.describe_next_tree(method, nodes, is_fault, is_delivery, instance.fairness, propositions)

    def _describe_slot(self, slot: Slot) -> None:
        """Give a variable's slot its row and column; see variables.rs in the engine."""
        place = slot.place
        if self.encoding.network.has(place):
            return
        keys = [place.key] if place.within is None else [place.within.key, place.key]
        row: Any = place.owner
        # In `term: dict[Server, int]` on the model, each key has the part of a node.
        if not isinstance(row, Node):
            row = keys.pop() if keys[0] is None and isinstance(keys[-1], Node) else keys.pop(0)
        member = tuple((Node, one is row) if isinstance(one, Node) else key(one) for one in keys)
        self.rules.describe_slot(
            slot.number,
            row=self._rows.setdefault(key(row), len(self._rows)),
            column=self._columns.setdefault((type(place.owner), place.name), len(self._columns)),
            member=self._members.setdefault(member, len(self._members)),
        )


def _number_step_tests(instance: Instance) -> dict[StepTest, int]:
    """Return the bit of each `enabled(...)` and `taken(...)` in the formula of an instance."""
    propositions = {} if instance.formula is None else number_propositions(instance.formula)
    return {atom: proposition for atom, proposition in propositions.items() if isinstance(atom, StepTest)}


def _match_step_tests(tests: dict[StepTest, int], step: Instance) -> tuple[int, int]:
    """Return the bits of the tests that are true if a step is enabled, and of those if it is taken."""
    masks = {"enabled": 0, "taken": 0}
    for atom, proposition in tests.items():
        if atom.pattern.matches(step.kind, step.name, step.args):
            masks[atom.test] |= proposition
    return masks["enabled"], masks["taken"]


class WalkExploration(Exploration):
    """A range of random walks that share one cache. The number of a walk determines its random choices."""

    _system_class = WalkSystem
    _keeps_states = False

    def __init__(
        self,
        model: Model,
        request: Request,
        budget: Budget,
        workers: int,
        pool: WorkerPool | None,
        numbers: range,
        *,
        is_first_part: bool,
    ) -> None:
        super().__init__(model, request, budget, workers, None, pool)
        self._numbers, self._is_first_part = numbers, is_first_part

    def _run_engine(self, progress: Callable[[dict[str, int]], None] | None) -> Report:
        assert isinstance(self._system, WalkSystem)
        assert self._search is not None
        seconds = self._engine_budget.seconds_left
        # A first part that is bound by Python ends, so that processes can share the other walks.
        should_stop = self._system.is_bound_by_python if self._is_first_part else None
        return self._system.walk(
            self._search, self._request, self._numbers, should_stop, seconds, self._pool, progress
        )

    def _walk_to_dead_end(self, report: Report) -> list[Step]:
        assert isinstance(self._system, WalkSystem)
        request, numbers = replace(self._request, deadlock=True), self._numbers[: report.walks + 1]
        seconds = request.time and request.time * _REPETITION_SHARE
        search = self._create_explicit_search()
        again = self._system.walk(search, request, numbers, None, seconds, None, None)
        return list(again.trace) if again.finding is not None and again.finding[0] == "deadlock" else []

    def _build_result(
        self, report: Report | SymbolicReport, stop: str, liveness: LivenessResult | None
    ) -> Result:
        assert isinstance(report, Report)
        _confirm_counterexample(self._system, report)
        if report.liveness is not None:  # walks check liveness as they go
            liveness, stop = _explain_liveness_violation(self._system, report), report.stop
        result = super()._build_result(report, stop, liveness)
        return replace(
            result,
            walks=report.walks,
            states_accuracy="estimate" if report.is_estimate else "exact",
            # Walks see only some states, so each @counted method gets the count None.
            counts=dict.fromkeys(self._system.counted),
            trace_unminimized=result.trace_unminimized or report.is_unshortened,
        )


def _confirm_counterexample(system: System, report: Report) -> None:
    """Repeat its steps and its violated property in tracked runs, since most of a walk is compiled."""
    differing = []
    for (_, _, before), (tree, picks, after) in pairwise(report.trace):
        footprint = system.run_in(tree, before, picks)
        if footprint.leaf < 0 or not is_same_state(
            system.encoding.slots.apply(before, *footprint.effects), after
        ):
            differing.append(tree)
    last_states = [state for _, _, state in report.trace[-2:]]
    match report.finding:
        case "always", tree, _ if system.run_in(tree, last_states[-1]).result:
            differing.append(tree)
        case "every_step", tree, _ if system.check_step(tree, *last_states)[0]:
            differing.append(tree)
    if differing:
        divergence = "it had a different outcome when the counterexample was replayed"
        raise hidden_state_error(system.instances[differing[0]], divergence, system.surroundings)


def _explain_liveness_violation(system: System, report: Report) -> LivenessResult:
    # imported lazily: they are slow to import, and most walks find no violation
    from dscheck.checker.search.temporal.advice import confirm_advice
    from dscheck.checker.traces.from_engine import build_trace
    from dscheck.checker.traces.liveness import complete_prefix, explain_liveness

    assert report.liveness is not None
    # `position` is an index into the liveness properties.
    position, loop = report.liveness
    tree, path = system.trees(*LIVENESS)[position], report.trace
    if loop is None:
        path, loop = complete_prefix(system, tree, path)
    finding = confirm_advice(system, explain_liveness(system, tree, path, loop, uses_view=False))
    return LivenessResult("violation", (), finding, replace(build_trace(system, path), loop=loop))
