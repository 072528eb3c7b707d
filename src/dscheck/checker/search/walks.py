"""Random walks: what the engine needs to know for them, and their liveness counterexamples."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.formulas import StepTest
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS, TEMPORAL
from dscheck.checker.rules.instances import STEPS, UNFAIR, Instance
from dscheck.checker.rules.system import System
from dscheck.checker.search.temporal.automata import number_propositions
from dscheck.checker.search.temporal.formulas import build_question
from dscheck.checker.search.temporal.liveness import LivenessResult
from dscheck.checker.traces.from_engine import build_trace
from dscheck.checker.traces.liveness import complete_prefix, explain_liveness

if TYPE_CHECKING:
    from dscheck._engine import Report, Search
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.worker_pool import WorkerPool

MAX_CACHE_BYTES: Final = 256 << 20
"""Once the values, footprints and direct results take about this much memory, walks go on without them."""
MIN_DIRECT_RUNS: Final = 250_000
"""Before this many direct runs, which take about a second, walks are not considered bound by Python."""
_MAX_STEPS_PER_STATE: Final = 8
"""If fewer steps than one in this many reach a new state, the cache pays."""


class WalkSystem(System):
    """A system that describes each of its trees to the engine, which weighs the steps by that."""

    def __init__(self, model: Model, **options: Any) -> None:
        self._is_started = self._needs_fair_batches = False
        super().__init__(model, **options)
        self._methods: dict[tuple[str, str], int] = {}
        self._nodes = {node: number for number, node in enumerate(model.layout.nodes, 1)}
        self._step_tests: list[dict[StepTest, int]] = []
        """For each liveness property, the proposition of each `enabled(...)` and `taken(...)` in it."""

    def walk(
        self,
        search: Search,
        request: Request,
        numbers: range,
        is_first_part: bool,
        seconds: float | None,
        pool: WorkerPool | None,
        progress: Callable[[dict[str, int]], None] | None,
    ) -> Report:
        """Take walks. Stop with "states" if the cache is full, or if the first part is bound by Python."""
        self._start_describing()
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
            should_stop=self._is_bound_by_python if is_first_part else None,
            seconds=seconds,
            memory=request.memory,
            deadlock=request.deadlock,
            pool=pool,
            progress=progress,
        )

    def _is_bound_by_python(self, steps: int, states: int) -> bool:
        direct_runs = sum(method.direct_runs for method in self.direct.policy.methods.values())
        return direct_runs >= max(MIN_DIRECT_RUNS, steps) and states * _MAX_STEPS_PER_STATE >= steps

    def _start_describing(self) -> None:
        self._step_tests = [_number_step_tests(self.instances[tree]) for tree in self.trees(*LIVENESS)]
        for instance in self.instances:
            self._describe(instance)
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
        """Also add the fair batches of new messages: walks check liveness as they go."""
        super().register_messages(sent)
        if self._needs_fair_batches and len(self._fair_batches) < len(self._deliverable):
            self.add_batch_fairness()

    def _describe(self, instance: Instance) -> None:
        method = 0
        if instance.kind in STEPS:
            method = self._methods.setdefault((instance.kind, instance.name), len(self._methods))
        involved = instance.args
        if instance.delivery is not None:
            involved = (instance.delivery.dst, instance.delivery.subject.src)
        nodes = [self._nodes.get(node, 0) for node in involved if isinstance(node, Node)]
        is_fault = instance.kind == "fault" and instance.fairness == UNFAIR  # not a restart or a heal
        propositions = [_match_step_tests(tests, instance) for tests in self._step_tests]
        self.rules.describe_next_tree(method, nodes, is_fault, instance.fairness, propositions)


def _number_step_tests(instance: Instance) -> dict[StepTest, int]:
    propositions = {} if instance.formula is None else number_propositions(instance.formula)
    return {atom: proposition for atom, proposition in propositions.items() if isinstance(atom, StepTest)}


def _match_step_tests(tests: dict[StepTest, int], step: Instance) -> tuple[int, int]:
    """Return the propositions that are true if a step is enabled, and those if it is taken."""
    masks = {"enabled": 0, "taken": 0}
    for atom, proposition in tests.items():
        if atom.pattern.matches(step.kind, step.name, step.args):
            masks[atom.test] |= proposition
    return masks["enabled"], masks["taken"]


def explain_liveness_violation(system: System, report: Report) -> LivenessResult:
    """Return the liveness counterexample that walks have found."""
    assert report.liveness is not None
    position, loop = report.liveness
    tree, path = system.trees(*LIVENESS)[position], report.trace
    if loop is None:
        path, loop = complete_prefix(system, tree, path)
    finding = explain_liveness(system, tree, path, loop, uses_view=False)
    return LivenessResult("violation", (), finding, replace(build_trace(system, path), loop=loop))
