"""The audit of models whose steps or properties depend on the order of a dict's keys.

Two dicts with the same entries are one state, and a step finds the keys sorted, where Python would have the
order of insertion. So a sample of runs is repeated with the keys in reverse, and must come out the same.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from itertools import islice, pairwise
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.entries import describe_order_dependence, reversed_dicts
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.checker.rules.slot import State, trim_state
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.runner import DirectRunner
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.common.limits import Budget

_MAX_SAMPLES: Final = 200
"""For each method."""
_MAX_CHOICES: Final = 256


class DictOrderAudit:
    """Keeps the first states in which each method has read a dict with several keys."""

    def __init__(self, system: CompiledModel, direct: DirectRunner) -> None:
        self._system, self._direct = system, direct
        self._counts: Counter[str] = Counter()
        self._samples: list[tuple[int, State]] = []

    def sample(self, tree: int, state: State, footprint: Footprint) -> None:
        name = self._system.instances[tree].name
        if footprint.run.sorted_dicts and self._counts[name] < _MAX_SAMPLES:
            self._counts[name] += 1
            self._samples.append((tree, state))

    def find_warnings(self, counterexample: Sequence[EngineStep], budget: Budget) -> Iterator[str]:
        """Yield a warning for each method that is found to depend on the order."""
        system, reported = self._system, set()
        if all(collection.empty is None for collection in system.model.layout.collections):
            return
        taken = [(tree, before) for (_, _, before), (tree, _, _) in pairwise(counterexample)]
        checked = [(tree, state) for _, _, state in counterexample[-1:] for tree in system.trees(*PREDICATES)]
        for tree, state in [*checked, *taken, *self._samples, *self._direct.list_sampled_runs()]:
            instance = system.instances[tree]
            if budget.is_expired:
                break
            if instance.name in reported or instance.kind not in (*STEPS, *PREDICATES):
                continue
            if dicts := self._find_dependence(tree, state):
                reported.add(instance.name)
                yield describe_order_dependence(instance.name, dicts)

    def _find_dependence(self, tree: int, state: State) -> frozenset[str]:
        """Return the dicts that an instance reads, if its outcomes change with their order."""
        runs = list(islice(self._system.runs(tree, state), _MAX_CHOICES))
        dicts = frozenset[str]().union(*(footprint.run.sorted_dicts for footprint in runs))
        if not dicts or len(runs) == _MAX_CHOICES:
            return frozenset()
        try:
            with reversed_dicts():
                others = list(islice(self._system.runs(tree, state), _MAX_CHOICES))
        except ModelError:
            return dicts
        outcomes, other_outcomes = (
            {self._identify(tree, state, one) for one in all_} for all_ in (runs, others)
        )
        return frozenset() if outcomes == other_outcomes else dicts

    def _identify(self, tree: int, state: State, footprint: Footprint) -> Hashable:
        if footprint.error is not None:
            return type(footprint.error).__name__
        if footprint.leaf < 0 or self._system.instances[tree].kind not in STEPS:
            return footprint.leaf
        return trim_state(self._system.encoding.slots.apply(state, *footprint.effects))
