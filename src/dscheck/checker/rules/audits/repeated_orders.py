"""Repeats the runs of a search with the keys of dicts in other orders. This is a stage of dict_order.py.

It probes which of the kept runs list a dict (listings.py), and repeats those with the other orders
(variations.py). A method with loose slots is repeated in the other states too. The same runs also get other
objects for equal containers (shared_containers.py).

If no outcome differs, and no run was left out, the search has given Python's result: by induction, each run
of Python has the outcome of one of these.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Container, Hashable, Iterable, Iterator
from itertools import chain, starmap, takewhile
from random import Random
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from dscheck.checker.notation.key_order import Variation
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.listings import probe_listings
from dscheck.checker.rules.audits.repetition import Effort, Repeater, Subject, interleave
from dscheck.checker.rules.audits.shared_containers import find_identities, varies_identity
from dscheck.checker.rules.audits.variations import Comparison
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.checker.rules.slot import State, pad_state, trim_state

if TYPE_CHECKING:
    from dscheck._engine import Search
    from dscheck.checker.rules.audits.allowance import Part
    from dscheck.checker.rules.audits.key_uses.selection import KeyUses
    from dscheck.checker.rules.audits.sampled_runs import Sample, SampledRuns
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.common.limits import Budget

_UNPROBED_SUBJECTS: Final = 32
"""These many runs that list nothing are varied anyway, since an extension in C may bypass a watched dict."""

_FEW_ORDERS: Final = 150
"""With more orders in one run, most of which may never occur, it is cheaper to record Python's order."""

_MAX_STATES: Final = 20_000
"""The most stored states in which a method with loose slots is audited."""


class StoredStates(NamedTuple):
    size: int
    load: Callable[[int], State]
    expanded: int | None = None
    """If the search has finished without a violation: the number of states below its limit on the depth."""
    depth: int | None = None
    """That limit, if it has ended the search."""
    search: Search | None = None


Scope = StoredStates | Literal["reachable", "any"]
"""The states that a verdict is about. For a proof, these include unreachable ones."""


def list_step_properties(system: CompiledModel, before: State, after: State) -> Iterator[Subject]:
    return (Subject(tree, before, after) for tree in system.trees("every_step"))


class RepeatedOrders:
    """One pass over some runs. Its methods raise NeedsPrecision if an outcome differs."""

    def __init__(
        self,
        system: CompiledModel,
        sampled: SampledRuns,
        uses: KeyUses | None,
        budget: Budget | None,
        effort: Effort,
        work: Part,
    ) -> None:
        """Without `uses`, all dicts are varied in all methods. `work` is lifted once a run lists a dict."""
        self._system, self._sampled, self._uses, self._work = system, sampled, uses, work
        self._orders = system.encoding.key_orders
        self._prober = Repeater(system, budget, effort.probes, work)
        self._repeater = Repeater(system, budget, effort.runs, work)
        self.has_met_alternatives = False
        """Whether a run has listed a dict whose order is lost, or got a container that may be shared."""
        self.listing_lines: set[tuple[str, int]] = set()
        self.has_skipped_orders = False
        """Whether a run has had too many orders to try."""
        self._loose: list[tuple[Subject, set[int]]] = []
        """The audited runs that have loose slots, with these."""
        self._state_count, self._has_all_runs, self._is_long = 0, True, False
        self._depth: int | None = None

    def vary_runs(self, subjects: Iterable[Subject]) -> bool:
        """Return whether it has tried all variations of these runs."""
        for subject in subjects:  # in order, since a step may reveal an order for the next
            self._repeater.forget_covered()
            self._audit([subject])
        return self._has_all_runs and not self._repeater.is_over

    def vary_search(self, states: int, scope: Scope, *, is_long: bool) -> bool:
        """Return whether it has tried all variations of all runs. `is_long` allows many orders."""
        self._state_count, self._is_long = states, is_long
        self._depth = scope.depth if isinstance(scope, StoredStates) else None
        # A repeated run may store a dict in a new order, or share a container, which all runs must then try.
        known, is_complete = None, True
        while is_complete and known != self._alternatives:
            known = self._alternatives
            self._repeater.forget_covered()
            self._loose.clear()
            subjects = self._list_subjects(self._list_runs(scope))
            is_complete = self._audit(subjects) and self._audit_loose(scope)
        return is_complete and self._has_all_runs

    def _note_alternatives(self, has_any: bool) -> None:
        if has_any:
            self.has_met_alternatives = True
            self._work.lift()

    # -- what is repeated

    @property
    def _varied_labels(self) -> Container[HolderName] | None:
        return None if self._uses is None else self._uses.labels

    def _list_methods(self) -> set[str]:
        """Return the names of those that must be repeated."""
        if self._uses is None or varies_identity(self._system):
            return {instance.name for instance in self._system.instances}
        return self._uses.methods

    def _select_trees(self, *kinds: str) -> list[int]:
        system, methods = self._system, self._list_methods()
        return [tree for tree in system.trees(*kinds) if system.instances[tree].name in methods]

    @property
    def _alternatives(self) -> tuple[int, int, bool]:
        """Changes whenever there are more variations."""
        return self._orders.count, len(self._orders.reordered_tables), varies_identity(self._system)

    def _select_samples(self) -> list[Sample]:
        may_all_vary = bool(self._orders.reordered_tables) or varies_identity(self._system)
        return self._sampled.select(self._list_methods(), needs_order=not may_all_vary)

    def _list_runs(self, scope: Scope) -> Iterator[tuple[int, State]]:
        """Yield the kept runs of all methods in turn, early and late states alike.

        If some were not kept, yield those in all stored states instead, if the probes suffice.
        """
        samples, system = self._select_samples(), self._system
        # A member's footprint also serves states with other members, for which no run was kept.
        has_members = not system.member_methods.isdisjoint(self._list_methods())
        if has_members or any(sample.stride > 1 for sample in samples):
            count = len(self._select_trees(*STEPS, *PREDICATES))
            if (
                isinstance(scope, StoredStates)
                and scope.expanded
                and scope.size * count <= self._prober.runs_left
            ):
                return self._list_stored_runs(scope, scope.expanded)
            self._has_all_runs = False
        shuffled = [Random(0).sample(sample.kept, len(sample.kept)) for sample in samples]
        runs, methods = interleave(shuffled), self._list_methods()
        return (
            (tree, state) for trees, state in runs for tree in trees if system.instances[tree].name in methods
        )

    def _list_stored_runs(self, stored: StoredStates, expanded: int) -> Iterator[tuple[int, State]]:
        system = self._system
        steps, others = self._select_trees(*STEPS), self._select_trees(*PREDICATES, "refines", VIEW)
        for index in Random(0).sample(range(stored.size), stored.size):
            state = stored.load(index)
            yield from ((tree, state) for tree in others)
            if index < expanded and system.is_within_bounds(state):
                yield from (
                    (tree, state) for tree in steps if not system.instances[tree].lacks_message(state)
                )

    def _list_subjects(self, runs: Iterable[tuple[int, State]]) -> Iterator[Subject]:
        """Return the runs that may depend on an order. The lines that list a dict take turns."""
        system, prober, is_sharing_varied = self._system, self._prober, varies_identity(self._system)
        groups: defaultdict[Hashable, list[Subject]] = defaultdict(list)
        unlisted: list[Subject] = []
        has_step_property = False
        for subject in prober.select(starmap(Subject, runs)):
            tree, state, variation = subject.tree, subject.state, Variation({}, labels=self._varied_labels)
            if system.instances[tree].step_observations is not None:
                has_step_property = True
                continue
            if is_sharing_varied:
                prober.runs_left -= 1
            else:
                prober.charge(tree, probe_listings(system, tree, state, variation))
                self._note_alternatives(bool(variation.decisions))
                self.listing_lines |= variation.lines
            self.listing_lines |= variation.lines
            if variation.decisions or not variation.has_all_decisions:
                groups[system.instances[tree].name, frozenset(variation.lines)].append(subject)
            elif len(unlisted) < _UNPROBED_SUBJECTS:
                unlisted.append(subject)
        self._has_all_runs &= not prober.has_left_out
        for subject in takewhile(lambda _: not self._work.is_used_up, unlisted):
            comparison = Comparison(
                self._repeater, subject, find_identities(self._system), self._varied_labels, probes=False
            )
            all(comparison.try_variations())  # it stops after the early ones
        self._repeater.forget_covered()  # their loose slots are not audited, so they cover no other run
        # A run of a step property has only one of its two states, so the transitions are computed again.
        return interleave([*groups.values(), self._list_transition_subjects() if has_step_property else ()])

    def _list_transitions(self) -> Iterator[tuple[State | None, State]]:
        """Search as many states again. Yield the state before each step, or None, and the one after it."""
        system = self._system
        pending = deque((trim_state(state), 0) for state in system.initial)
        seen = {state for state, _ in pending}
        yield from [(None, state) for state, _ in pending]
        for _ in range(self._state_count):
            if not pending or self._repeater.is_over:
                break
            before, depth = pending.popleft()
            if depth == self._depth or not system.is_within_bounds(before):
                continue
            for tree in system.trees(*STEPS):
                outcomes = self._repeater.evaluate(Subject(tree, before)).outcome
                if not isinstance(outcomes, frozenset):
                    self._has_all_runs = False
                    continue
                for after in sorted(outcome for outcome in outcomes if type(outcome) is tuple):
                    yield before, after
                    if after not in seen:
                        seen.add(after)
                        pending.append((after, depth + 1))
        self._has_all_runs &= not pending

    def _list_transition_subjects(self) -> Iterator[Subject]:
        for before, after in self._list_transitions():
            if before is not None:
                yield from list_step_properties(self._system, before, after)

    # -- the comparisons

    def _audit(self, subjects: Iterable[Subject]) -> bool:
        """Try the early alternatives of each subject, and then all others. Return whether it has finished."""
        repeater, postponed = self._repeater, []
        for subject in repeater.select(subjects):
            variations = self._try_variations(subject)
            if any(repeater.is_over or not is_early for is_early in variations):
                postponed.append(variations)
        return not (repeater.is_over or any(repeater.is_over for _ in chain.from_iterable(postponed)))

    def _try_variations(self, subject: Subject) -> Iterator[bool]:
        comparison = Comparison(self._repeater, subject, find_identities(self._system), self._varied_labels)
        for is_early in comparison.try_variations(self._repeater.runs_left if self._is_long else _FEW_ORDERS):
            self._note_alternatives(bool(comparison.labels))
            yield is_early
        self.has_skipped_orders |= not comparison.has_all_orders
        self._has_all_runs &= comparison.has_all_orders
        if comparison.loose_slots and subject.after is None:
            self._loose.append((subject, comparison.loose_slots))

    def _audit_loose(self, scope: Scope) -> bool:
        if not self._loose:
            return True
        trees, is_complete = sorted({subject.tree for subject, _ in self._loose}), True
        subjects: Iterable[Subject]
        if scope == "any":
            subjects = self._vary_loose_slots()
        elif scope == "reachable":
            subjects = (Subject(tree, state) for _, state in self._list_transitions() for tree in trees)
        else:
            size = int(min(scope.size, max(_MAX_STATES, self._prober.runs_left)))
            indexes, is_complete = Random(0).sample(range(scope.size), size), size == scope.size
            subjects = (Subject(tree, state) for state in map(scope.load, indexes) for tree in trees)
        for subject in self._repeater.select(subjects):
            self._audit([subject])
        return is_complete and not self._repeater.is_over

    def _vary_loose_slots(self) -> Iterator[Subject]:
        """Yield the audited runs with each other value in a loose slot. Auditing these may add more."""
        while self._loose:
            subject, loose_slots = self._loose.pop()
            slots = self._system.encoding.slots.all()
            padded = pad_state(subject.state, max(loose_slots) + 1)
            for slot in sorted(loose_slots):
                for number in range(len(slots[slot].values)):
                    yield Subject(subject.tree, (*padded[:slot], number, *padded[slot + 1 :]))
