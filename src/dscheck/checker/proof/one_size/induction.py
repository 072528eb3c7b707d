"""The inductive step: every transition from a state that satisfies the invariants preserves them.

Take the invariant `x != 3`, and a step that adds 2 to x, modulo 4. From 0, only 0 and 2 are reachable. But if
1 is in the domain of x, the invariant is not inductive: 1 satisfies it, and its successor does not.

`Induction.run` repeats these phases:

1. Learn. Z3 proposes a state that satisfies the invariants, as far as they are known, and that no `Case` of a
   method covers. The method runs on that state, which gives a new case. This repeats until none is left.
2. If a `Rule` writes a value outside its slot's domain, extend the domains, and start again.
3. For each rule, let Z3 search for a state in which it is enabled, and after which an invariant is false.

Z3 gets a blind update as a table from old to new values.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.proof.one_size.known_footprints import Case, KnownFootprints, Rule
from dscheck.checker.proof.one_size.symbols import (
    SuccessorState,
    SymbolicState,
    conjoin,
    disjoin,
    encode_cube,
    list_observed_slots,
    negate,
)
from dscheck.checker.proof.one_size.unrolling import Unrolling
from dscheck.checker.proof.solving import Solver
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.slot import number_at
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck.checker.proof.one_size.domains import Domains
    from dscheck.checker.rules.slot import State


_MINIMIZATION_WORK: Final = 10_000_000
"""Steps of Z3, which take a few seconds. A minimised state may be reachable, and so decide the verdict."""
MAX_ENUMERATED_FOOTPRINTS: Final = 100
"""This many cases of an invariant are found by varying its slots, before Z3 is queried for the rest."""


@dataclass(frozen=True)
class EncodedCti:
    """A counterexample to induction (CTI): states that satisfy all invariants, then a step that fails."""

    states: tuple[list[int], ...]
    rules: tuple[Rule, ...]
    """The steps between the states, followed by the failing step."""
    violated: tuple[int, ...]
    """The trees of the invariants that are false afterwards; empty if the failing step raised."""


@dataclass
class InductionCounters:
    rules: int = 0
    """Rules that may violate an invariant."""
    checked: int = 0
    """How many of the `rules` were shown to preserve all invariants."""
    queries: int = 0


class Induction:
    """One attempt at the inductive step, with a fixed set of invariants.

    With `k` above 1, a CTI must also have k - 1 earlier states that satisfy the invariants and lead to it.
    `invariants` are trees, and `on_query` is called before each query of Z3.
    """

    def __init__(
        self,
        footprints: KnownFootprints,
        domains: Domains,
        invariants: Sequence[int],
        k: int,
        budget: Budget,
        counters: InductionCounters,
        on_query: Callable[[], None],
    ) -> None:
        self._footprints, self._domains, self._k = footprints, domains, k
        self._system = footprints.system
        self._invariants = invariants
        self._bounds = self._system.trees("bound")
        self._budget, self._counters, self._on_query = budget, counters, on_query

    def run(self) -> EncodedCti | None:
        """Return a counterexample to induction, or None if the invariants are inductive."""
        while True:
            self._start_round()
            cti = self._cover_all()
            if cti is not None:
                return cti
            new_values = self._find_new_values()
            # Domains that were cut back stay as they are: a CTI can still be found, but None is no proof.
            is_last = not new_values or not self._domains.is_closed
            if is_last or self._domains.is_check_due:
                cti = self._check_all()
                if is_last or cti is not None:
                    return cti
            self._domains.add(new_values)

    # -- solver state

    def _start_round(self) -> None:
        self._solver = Solver(self._budget)
        self._state = SymbolicState(self._solver, self._domains)
        self._unrolling: Unrolling | None = None
        """The encoding of the k - 1 earlier states and steps. It applies to the queries that assume its
        `is_active`.
        """
        self._within_bound = self._solver.declare_bool("within") if self._bounds else True
        """A query that assumes this gets only states that satisfy every @bound."""
        self._updates: dict[Rule, dict[int, dict[int, int]]] = {}

    def _exclude_if_false(self, tree: int, case: Case) -> None:
        """Exclude the states of a case in which an invariant or a @bound is false.

        For a bound, this applies only to the queries that assume `_within_bound`.
        """
        if case.holds:
            return
        outside = negate(encode_cube(self._state, case.cube))
        guard = negate(self._within_bound) if tree in self._bounds else False
        self._solver.require(disjoin([guard, outside]))

    def _solve(self, *assumptions: Any) -> Any:
        self._counters.queries += 1
        self._on_query()
        return self._solver.solve(*assumptions)

    def _decode_state(self, solution: Any) -> list[int]:
        return self._state.decode(solution, max(self._domains, default=-1) + 1)

    # -- phase 1: learning

    def _cover_all(self) -> EncodedCti | None:
        """Learn the cases of all invariants, bounds and steps. Return a CTI if a step or a bound raises."""
        for tree in self._invariants:
            self._cover_property(tree)
        for tree in self._bounds:
            cti = self._cover(tree, ())
            if cti is not None:
                return cti
        instances, tree = self._system.instances, 0
        while tree < len(instances):  # a step that sends a new message adds a tree that receives it
            if instances[tree].kind in STEPS:
                cti = self._cover(tree, (self._within_bound,))
                if cti is not None:
                    return cti
            tree += 1
        return None

    def _cover_property(self, tree: int) -> None:
        start = self._system.initial[0]
        self._footprints.enumerate_cases(tree, start, self._domains, MAX_ENUMERATED_FOOTPRINTS)
        for case in self._footprints.get_cases(tree):
            self._exclude_if_false(tree, case)
        if not self._footprints.is_complete(tree, self._domains):
            self._cover(tree, ())

    def _cover(self, tree: int, assumptions: Sequence[Any]) -> EncodedCti | None:
        """Learn a tree's cases for all states that satisfy the invariants. Return a CTI if it raises."""
        if tree in self._bounds:
            for case in self._footprints.get_cases(tree):
                self._exclude_if_false(tree, case)
        is_uncovered = self._solver.declare_bool(f"new {tree}")  # implies that no known case applies
        for case in self._footprints.get_cases(tree):
            self._solver.require(disjoin([negate(is_uncovered), negate(encode_cube(self._state, case.cube))]))
        while (solution := self._solve(is_uncovered, *assumptions)) is not None:
            case = self._footprints.find_or_learn(tree, self._decode_state(solution))
            cube = encode_cube(self._state, case.cube)
            is_step = self._system.instances[tree].kind in STEPS
            for rule in case.rules:
                # An invariant that raises merely counts as false, so its states are excluded below.
                if rule.error is not None and tree not in self._invariants:
                    return self._build_exception_cti(rule, assumptions)
            if not is_step:
                self._exclude_if_false(tree, case)
            self._solver.require(disjoin([negate(is_uncovered), negate(cube)]))
        return None

    def _build_exception_cti(self, rule: Rule, assumptions: Sequence[Any]) -> EncodedCti:
        def find(*constraints: Any) -> list[int] | None:
            solution = self._solve(encode_cube(self._state, rule.cube), *assumptions, *constraints)
            return None if solution is None else self._decode_state(solution)

        return EncodedCti((self._minimize(find),), (rule,), ())

    def _minimize(self, find: Callable[..., list[int] | None]) -> list[int]:
        """Return a solution of `find`, resetting one slot after another to its initial value if possible.

        Network slots come first, so that few messages are in flight.
        """
        state = find()
        assert state is not None, "the caller has found a solution"
        max_work = self._solver.count_work() + _MINIMIZATION_WORK
        start, fixed = self._system.initial[0], list[Any]()
        for slot in self._order_slots():
            is_initial = self._state.holds(slot, (number_at(start, slot),))
            if is_initial is False:  # the initial value is not in the domain
                continue
            if number_at(state, slot) != number_at(start, slot):
                simpler = None if self._solver.count_work() > max_work else find(*fixed, is_initial)
                if simpler is None:
                    continue
                state = simpler
            fixed.append(is_initial)
        return state

    def _order_slots(self) -> list[int]:
        encoding = self._system.encoding
        places = [*encoding.network.places(), *encoding.places()]
        numbers = [encoding.slots[place].number for place in places if encoding.slots.has(place)]
        return [slot for slot in dict.fromkeys(numbers) if slot in self._domains]

    # -- phase 2: domains

    def _iter_enabled_rules(self) -> Iterator[Rule]:
        for tree, instance in enumerate(self._system.instances):
            if instance.kind in STEPS:
                for case in self._footprints.get_cases(tree):
                    yield from (rule for rule in case.rules if rule.enabled)

    def _find_new_values(self) -> list[tuple[int, int]]:
        new_values: dict[tuple[int, int], None] = {}
        for rule in self._iter_enabled_rules():
            if encode_cube(self._state, rule.cube) is False:  # it needs a value that the domains have dropped
                continue
            written = list(rule.writes.items())
            for slot, table in self._tabulate_updates(rule).items():
                written += ((slot, after) for after in table.values())
            new_values |= dict.fromkeys(pair for pair in written if not self._domains.has(*pair))
        return list(new_values)

    def _tabulate_updates(self, rule: Rule) -> dict[int, dict[int, int]]:
        """Return, by slot, the result of a rule's blind updates for each value that is possible there.

        A value is possible if the rule is enabled in some state that has it, and that satisfies the
        invariants and bounds. Without this restriction, `count += 1` would extend its domain forever.
        """
        if rule not in self._updates:
            tables: dict[int, dict[int, int]] = {}
            slots, cube = self._system.encoding.slots, encode_cube(self._state, rule.cube)
            for slot in dict.fromkeys(map(slots.updated_slot, rule.operators)):
                operators = [operator for operator in rule.operators if slots.updated_slot(operator) == slot]
                tables[slot] = {}
                for before in self._domains.get(slot, (0,)):
                    condition = conjoin([cube, self._state.holds(slot, (before,))])
                    if condition is not False and self._solve(condition, self._within_bound) is not None:
                        state = [0] * slot + [before]  # the other slots do not matter
                        tables[slot][before] = slots.apply(state, [], operators)[slot]
            self._updates[rule] = tables
        return self._updates[rule]

    def _encode_successor(self, rule: Rule) -> SuccessorState:
        return SuccessorState(self._state, rule.writes, self._tabulate_updates(rule))

    def _encode_enabled(self, rule: Rule) -> Any:
        return conjoin([encode_cube(self._state, rule.cube), self._within_bound])

    def _is_within_domains(self, rule: Rule) -> bool:
        return all(self._domains.has(*written) for written in rule.writes.items())

    def _restrict_updates(self, rule: Rule) -> dict[int, dict[int, int]]:
        return {
            slot: {before: after for before, after in table.items() if self._domains.has(slot, after)}
            for slot, table in self._tabulate_updates(rule).items()
        }

    # -- phase 3: checking the rules

    def _check_all(self) -> EncodedCti | None:
        readers = self._index_readers()
        # A rule that changes nothing preserves every invariant.
        rules = [rule for rule in self._iter_enabled_rules() if rule.writes or rule.operators]
        self._counters.rules, self._counters.checked = len(rules), 0
        self._unrolling = self._unroll(rules) if self._k > 1 else None
        for rule in rules:
            cti = self._check(rule, readers)
            if cti is not None:
                return cti
            self._counters.checked += 1
        return None

    def _unroll(self, rules: Iterable[Rule]) -> Unrolling:
        """Encode the k - 1 preceding steps.

        The states between them must satisfy the invariants and bounds. They must also lie within the domains,
        so a rule that leaves the domains cannot be among these steps.
        """
        violating_cubes = [
            case.cube
            for tree in (*self._invariants, *self._bounds)
            for case in self._footprints.get_cases(tree)
            if not case.holds
        ]
        steps = [(rule, self._restrict_updates(rule)) for rule in rules if self._is_within_domains(rule)]
        return Unrolling(self._solver, self._domains, self._state, self._k - 1, violating_cubes, steps)

    def _index_readers(self) -> Mapping[int, set[int]]:
        """Return, by slot, the invariants that read it in a state where they hold.

        The state before a step is in a case in which the invariant holds. The successor is in the same case
        unless the step writes a slot that this case has read, so the other cases do not matter.
        """
        readers = defaultdict(set)
        for tree in self._invariants:
            for case in self._footprints.get_cases(tree):
                if not case.holds:
                    continue
                for observation, _ in case.cube:
                    for slot in list_observed_slots(observation):
                        readers[slot].add(tree)
        return readers

    def _check(self, rule: Rule, readers: Mapping[int, set[int]]) -> EncodedCti | None:
        """Return a CTI whose last step is this rule. Only invariants that read a written slot can become
        false."""
        enabled = self._encode_enabled(rule)
        if enabled is False:
            return None
        slots = [*rule.writes, *self._tabulate_updates(rule)]
        affected = sorted({tree for slot in slots for tree in readers.get(slot, ())})
        after = self._encode_successor(rule)
        self._solver.push()
        try:
            violations = {tree: self._encode_violation(tree, after) for tree in affected}
            violations = {tree: violated for tree, violated in violations.items() if violated is not False}
            if not violations:
                return None
            self._solver.require(enabled)
            self._solver.require(disjoin(violations.values()))
            return self._find_cti(rule, after, violations)
        finally:
            self._solver.pop()

    def _encode_violation(self, tree: int, after: SuccessorState) -> Any:
        """Return a variable that implies that the successor is in no known case in which an invariant holds.

        That is necessary for a violation but not sufficient, since the successor may be in an unknown case.
        Return False if a case in which it holds always applies.
        """
        violated = self._solver.declare_bool(f"breaks {tree}")
        for case in self._footprints.get_cases(tree):
            if case.holds:
                satisfied = encode_cube(after, case.cube)
                if satisfied is True:
                    return False
                self._solver.require(disjoin([negate(violated), negate(satisfied)]))
        return violated

    def _find_cti(
        self, rule: Rule, after: SuccessorState, violations: Mapping[int, Any]
    ) -> EncodedCti | None:
        """Return a minimised CTI, confirmed by running the invariants in Python.

        `violations` has the result of `_encode_violation` for each invariant that the rule may break.
        """
        if self._find_violating_state(rule, after, violations) is None:  # cheaper without the preceding steps
            return None
        assumptions = [self._unrolling.is_active] if self._unrolling is not None else []
        candidate = self._find_violating_state(rule, after, violations, *assumptions)
        if candidate is None:
            return None
        violated = [tree for tree in self._list_violated(rule, candidate) if tree in violations]
        chosen = violations[violated[0]]  # the minimised state must break the same invariant

        def find(*constraints: Any) -> list[int] | None:
            return self._find_violating_state(rule, after, violations, chosen, *assumptions, *constraints)

        state = self._minimize(find)
        before, steps = self._find_prefix(state, assumptions)
        return EncodedCti((*before, state), (*steps, rule), tuple(self._list_violated(rule, state)))

    def _find_prefix(
        self, state: list[int], assumptions: Sequence[Any]
    ) -> tuple[list[list[int]], list[Rule]]:
        """Return the k - 1 states and steps that lead to the last state of a CTI."""
        if self._unrolling is None or not assumptions:
            return [], []
        condition = conjoin(self._state.holds(slot, (number,)) for slot, number in enumerate(state))
        solution = self._solve(condition, *assumptions)
        return self._unrolling.decode(solution, len(state))

    def _find_violating_state(
        self, rule: Rule, after: SuccessorState, violations: Mapping[int, Any], *constraints: Any
    ) -> list[int] | None:
        """Return a state from which the rule really violates an invariant; None if there is none.

        Z3 may also propose a state whose successor satisfies the invariants, by a case that is not known yet.
        That case is then learned and excluded.
        """
        while (solution := self._solve(*constraints)) is not None:
            state = self._decode_state(solution)
            if self._list_violated(rule, state, violations):
                return state
            target = self._apply(rule, state)
            for tree, violated in violations.items():
                satisfied = encode_cube(after, self._footprints.find_or_learn(tree, target).cube)
                self._solver.require(disjoin([negate(violated), negate(satisfied)]))
        return None

    def _apply(self, rule: Rule, state: State) -> list[int]:
        slots = self._system.encoding.slots
        return slots.apply(state, list(rule.writes.items()), list(rule.operators))

    def _list_violated(self, rule: Rule, state: State, trees: Iterable[int] | None = None) -> list[int]:
        target = self._apply(rule, state)
        candidates = self._invariants if trees is None else trees
        return [tree for tree in candidates if not self._footprints.holds(tree, target)]
