"""Proves from its footprints that a narrowed action (rules/members/) does not depend on the order of keys.

    newest = max((m for m in self.bag if m.kind == "promise"), key=lambda m: m.ballot)

The source cannot rule out a tie, and the whole bag has too many orders to try. But a narrowed run lists only
the keys that pass its filter. If all their orders give the same outcome without a further read, that holds in
every state that the footprint serves.

Two filters get independent orders, which include those of Python. So a difference proves nothing.
"""

from collections.abc import Hashable, Iterator
from itertools import product
from math import prod
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.key_order import Variation, current_variation
from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.rules.runs.tracked_run import observe_state
from dscheck.checker.rules.slot import State

if TYPE_CHECKING:
    from dscheck._engine import Search
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.common.limits import Budget

_MAX_RUNS: Final = 10_000
"""For all methods together."""
_MAX_ORDERS: Final = 150
"""For one footprint."""


class NarrowedOrders:
    def __init__(self, system: CompiledModel, search: Search, expanded: int, budget: Budget) -> None:
        """`expanded` is the number of states below the search's limit on the depth."""
        self._system, self._search, self._expanded, self._budget = system, search, expanded, budget
        self._runs_left = _MAX_RUNS

    def is_independent(self, name: str) -> bool:
        """Return False if that is not certain. The action must have had no direct runs."""
        if name not in self._system.narrowed_after or not self._cover_early_states(name):
            return False
        try:
            return all(self._has_one_outcome(*run) for run in self._system.ordered_runs[name])
        except NeedsPrecision:
            return False

    def _spend(self, runs: int) -> bool:
        self._runs_left -= runs
        return self._runs_left >= 0 and not self._budget.is_expired

    def _cover_early_states(self, name: str) -> bool:
        """Add the footprints for the states that were expanded before the action was narrowed."""
        system = self._system
        trees = [tree for tree in system.narrowed if system.instances[tree].name == name]
        start, end = 0, int(min(self._expanded, system.narrowed_after[name]))
        while (index := self._search.find_uncovered(trees, start, end)) is not None:
            if not self._spend(1):
                return False
            if system.is_within_bounds(state := self._search.state(index)):
                for tree in trees:
                    system.complete_narrowed(tree, state)
            start = index + 1
        return True

    def _has_one_outcome(self, tree: int, state: State, picks: list[int]) -> bool:
        expected, variation = self._run(tree, state, picks, {})
        counts = {where: decision.alternatives for where, decision in variation.decisions.items()}
        if (count := prod(counts.values())) > _MAX_ORDERS or not self._spend(count):
            return False
        for orders in _list_other_orders(counts):
            varied, variation = self._run(tree, state, picks, orders)
            has_same_choices = varied.run.picks == expected.run.picks
            if varied.leaf != expected.leaf or not has_same_choices or not {*varied.path} <= {*expected.path}:
                return False
            if not variation.decisions.keys() <= counts.keys():
                return False
        return True

    def _run(
        self, tree: int, state: State, picks: list[int], orders: dict[Hashable, int]
    ) -> tuple[Footprint, Variation]:
        with current_variation.set(variation := Variation(orders)):
            return self._system.run_narrowed(tree, observe_state(state), picks), variation


def _list_other_orders(counts: dict[Hashable, int]) -> Iterator[dict[Hashable, int]]:
    for orders in product(*map(range, counts.values())):
        if any(orders):
            yield dict(zip(counts, orders, strict=True))
