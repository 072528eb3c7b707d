"""The audit of models whose steps or properties depend on the order of a dict's keys.

Two dicts with the same entries are one state, and a step finds the keys sorted, where Python would have the
order of insertion. So a sample of runs is repeated with other orders, and must come out the same.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from itertools import islice, pairwise
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.key_order import OTHER_ORDERS, describe_order_dependence, reordered_dicts
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.checker.rules.slot import State, trim_state
from dscheck.common.errors import ModelError
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.run import Run
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.common.limits import Budget

_FIRST_SAMPLES: Final = 40
_MAX_CHOICES: Final = 256


class DictOrderAudit:
    """Keeps a sample of the runs that have got several keys in sorted order."""

    def __init__(self, system: CompiledModel) -> None:
        self.dicts: set[str] = set()
        """The names of all dicts from which a run has got them."""
        self._system = system
        self._counts: Counter[Hashable] = Counter()
        self._samples: list[tuple[int, State]] = []

    def sample(self, tree: int, state: State, run: Run) -> None:
        """For each place in the model's code, keep the first runs, and then two for each doubling."""
        self.dicts |= run.sorted_dicts
        is_kept = False
        for site in run.order_sites:
            self._counts[site] = count = self._counts[site] + 1
            is_kept |= count <= _FIRST_SAMPLES or count // (count & -count) in (1, 3)
        if is_kept:
            self._samples.append((tree, list(state)))

    def describe_assumption(self) -> Iterator[str]:
        if self.dicts:
            yield f"the keys of {join_with_and(sorted(self.dicts))} are in sorted order"

    def find_warnings(self, counterexample: Sequence[EngineStep], budget: Budget) -> Iterator[str]:
        """Yield a warning for each method that is found to depend on the order."""
        system, reported = self._system, set()
        if not self.dicts:
            return
        taken = [(tree, before) for (_, _, before), (tree, _, _) in pairwise(counterexample)]
        checked = [(tree, state) for _, _, state in counterexample[-1:] for tree in system.trees(*PREDICATES)]
        for tree, state in [*checked, *taken, *self._samples]:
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
        runs = self._list_runs(tree, state)
        dicts = frozenset[str]().union(*(footprint.run.sorted_dicts for footprint in runs))
        if not dicts or len(runs) == _MAX_CHOICES:
            return frozenset()
        outcomes = {self._identify(tree, state, one) for one in runs}
        for order in OTHER_ORDERS:
            try:
                with reordered_dicts(order):
                    others = self._list_runs(tree, state)
            except ModelError:
                return dicts
            if {self._identify(tree, state, one) for one in others} != outcomes:
                return dicts
        return frozenset()

    def _list_runs(self, tree: int, state: State) -> list[Footprint]:
        return list(islice(self._system.runs(tree, state), _MAX_CHOICES))

    def _identify(self, tree: int, state: State, footprint: Footprint) -> Hashable:
        if footprint.error is not None:
            return type(footprint.error).__name__
        if footprint.leaf < 0 or self._system.instances[tree].kind not in STEPS:
            return footprint.leaf
        return trim_state(self._system.encoding.slots.apply(state, *footprint.effects))
