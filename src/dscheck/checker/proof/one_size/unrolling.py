"""Unrolling of the transition relation for k-induction.

Plain induction considers a step from any state that satisfies the invariants. With k = 3, that state must
also be the end of two steps through such states:

    copy -2  --step-->  copy -1  --step-->  last  --the step to check-->

That excludes many unreachable states, so more invariants can be proved. Each copy has its own Z3 variables,
and each step takes exactly one `Rule`.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import z3

from dscheck.checker.proof.one_size.known_footprints import Rule
from dscheck.checker.proof.one_size.symbols import (
    Cube,
    SymbolicState,
    disjoin,
    encode_cube,
    exactly_one,
    negate,
)
from dscheck.checker.proof.solving import Solver

Updates = Mapping[int, Mapping[int, int]]
"""For each state slot with a blind update: a table from old to new values."""


class Unrolling:
    """A path of `count` symbolic states that satisfy the invariants, followed by `last`."""

    def __init__(
        self,
        solver: Solver,
        domains: Mapping[int, Sequence[int]],
        last: SymbolicState,
        count: int,
        violating: Iterable[Cube],
        steps: Sequence[tuple[Rule, Updates]],
    ) -> None:
        """`violating` has the cubes in which an invariant or a @bound is false, and `steps` the rules that
        the path may take."""
        self._solver, self._domains, self._steps = solver, domains, steps
        self.is_active = solver.declare_bool("leads here")
        """The path constraints apply only to the queries that assume this literal. So the same solver can
        also answer the cheaper query without the path.
        """
        self._copies = [SymbolicState(solver, domains, f"{-count + index}:") for index in range(count)]
        self._taken = [
            [solver.declare_bool(f"{-count + index} takes {rule}") for rule in range(len(steps))]
            for index in range(count)
        ]
        """For each copy and each rule, whether the step from that copy takes that rule."""
        violating = list(violating)
        for index, (before, after) in enumerate(zip(self._copies, [*self._copies[1:], last], strict=True)):
            for cube in violating:
                self._require(negate(encode_cube(before, cube)))
            self._require_step(self._taken[index], before, after)

    def _require(self, formula: Any) -> None:
        self._solver.require(disjoin([negate(self.is_active), formula]))

    def _require_step(self, taken: Sequence[Any], before: SymbolicState, after: SymbolicState) -> None:
        """Require that exactly one rule is taken, and that the slots that it does not write are unchanged."""
        writers = defaultdict(list)  # for each slot, the `taken` literals of the rules that change it
        self._require(exactly_one(taken))
        for is_taken, (rule, updates) in zip(taken, self._steps, strict=True):
            not_taken = negate(is_taken)
            self._require(disjoin([not_taken, encode_cube(before, rule.cube)]))
            for slot, number in rule.writes.items():
                writers[slot].append(is_taken)
                self._require(disjoin([not_taken, after.holds(slot, (number,))]))
            for slot, table in updates.items():
                writers[slot].append(is_taken)
                # The old value must be in the table. Otherwise the new one would be unconstrained.
                self._require(disjoin([not_taken, before.holds(slot, table)]))
                for old, new in table.items():
                    differs = negate(before.holds(slot, (old,)))
                    self._require(disjoin([not_taken, differs, after.holds(slot, (new,))]))
        for slot, numbers in self._domains.items():  # a slot keeps its value unless a taken rule writes it
            for number in numbers:
                same = disjoin([negate(before.holds(slot, (number,))), after.holds(slot, (number,))])
                self._require(disjoin([*writers[slot], same]))

    def decode(self, model: Any, slots: int) -> tuple[list[list[int]], list[Rule]]:
        """Return the states before `last`, and the rule taken from each, in a solution (`model`) of Z3."""
        states = [copy.decode(model, slots) for copy in self._copies]
        steps = [
            next(
                rule
                for is_taken, (rule, _) in zip(taken, self._steps, strict=True)
                if z3.is_true(model.eval(is_taken, model_completion=True))
            )
            for taken in self._taken
        ]
        return states, steps
