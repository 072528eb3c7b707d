"""Finds methods that depend on the order of a dict's keys, or on whether equal containers are one object.

A state records neither, unless its precision says so (notation/precision.py):

    self.waiting = {"b": 1, "a": 2}       in one step
    first = next(iter(self.waiting))      in a later step, this is "a"; in Python, it is "b"

The source shows which methods may observe an order (key_uses/). The search keeps its runs, each as a tree and
a state. The audit probes which runs of those methods list a dict (listings.py), and repeats them with the
other orders (variations.py). A method with loose slots is repeated in the other states too. If an outcome
differs, the audit raises `NeedsPrecision`, and the search starts again with that order in the state.

If none differs, and none was left out, the search has given Python's result: by induction, each run of Python
has the outcome of one of these. Otherwise the dicts remain *open*. Unless the caller then decides them
(search/ordered_search.py), its verdict lists an assumption.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Sequence
from itertools import chain, pairwise, starmap
from math import inf
from random import Random
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from dscheck.checker.notation.key_order import Identities, Variation
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.listings import probe_listings
from dscheck.checker.rules.audits.repetition import SMALL_SEARCH, Effort, Repeater, Subject, interleave
from dscheck.checker.rules.audits.variations import Comparison
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.checker.rules.slot import State, pad_state, trim_state
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck._engine import DirectBatch, Search
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.audits.key_uses.selection import KeyUses
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.common.limits import Budget

_FOR_SMALL_SEARCH: Final = Effort(20_000, 6_000)
_FOR_LARGE_SEARCH: Final = Effort(1_000, 1_000)
_FOR_EVIDENCE: Final = Effort(60_000, 60_000)
"""For a counterexample or a proof."""
_BY_MODE: Final = {
    "none": Effort(1_000, 1_000),
    "strict": Effort(1_000_000, 200_000),
    "all": Effort(inf, inf),
}
_MAX_EARNED_PROBES: Final = 60_000
"""Up to this limit, a search gets a further probe for each direct run that it has made in CPython."""
_STATES_PER_EARNED_RUN: Final = 2_000
_UNPROBED_SUBJECTS: Final = 32
"""These many runs that list nothing are varied anyway, since an extension in C may bypass a watched dict."""

_FEW_ORDERS: Final = 150
"""With more orders in one run, most of which may never occur, it is cheaper to record Python's order."""

_MAX_KEPT: Final = 4_096
_DIRECT_RUNS: Final = "direct runs"

_MAX_STATES: Final = 20_000
"""The most stored states in which a method with loose slots is audited."""


class _Sample:
    """Keeps all that it is offered, and beyond a limit an evenly spaced part."""

    def __init__(self) -> None:
        self.kept: list[tuple[Sequence[int], State]] = []
        """Some trees, and a state in which they have run."""
        self.stride = 1
        self._count = 0

    def offer(
        self, count: int, describe: Callable[[int], tuple[Sequence[int], State]], max_slots: float
    ) -> None:
        first, self._count = self._count, self._count + count
        while (position := len(self.kept) * self.stride) < self._count:
            trees, state = describe(position - first)
            self.kept.append((trees, tuple(state)))
            if len(self.kept) == _MAX_KEPT + 2 or (len(self.kept) - 1) * len(state) > max_slots:
                self.thin_out(2 * self.stride)

    def thin_out(self, stride: int) -> None:
        while self.stride < stride:
            self.kept, self.stride = self.kept[::2], 2 * self.stride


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


class DictOrderAudit:
    def __init__(self, system: CompiledModel) -> None:
        self._system, self._orders = system, system.encoding.key_orders
        self.max_sampled_slots = inf
        """The most slots that the states of one sample have together."""
        self._samples: defaultdict[tuple[str, bool], _Sample] = defaultdict(_Sample)
        """By the method, and whether its runs have met a dict whose order may be lost."""
        self._direct_runs = self._samples[_DIRECT_RUNS, True]
        """These do not show which dicts they have used."""
        self._has_met_order = False
        self._labels: set[str] = set()
        """The variables and message classes for which a repeated run had alternatives."""
        self._loose: list[tuple[Subject, set[int]]] = []
        """The audited runs that have loose slots, with these."""
        self._prober = self._repeater = Repeater(system, None)
        self.uncompiled_runs = 0
        self.direct_methods: set[str] = set()
        self._uses: KeyUses | None = None
        """While it is None, all dicts are varied in all methods."""
        self.may_leave_open = False
        """Whether the caller decides the open dicts, also for a counterexample."""
        self.open_labels: frozenset[str] = frozenset()
        self.listing_lines: set[tuple[str, int]] = set()
        """The lines at which a probe has listed a dict whose order may matter."""
        self._state_count, self._has_all_runs = 0, True
        self._depth: int | None = None
        self._is_complete = True
        self._is_cut_short = False
        """Whether Ctrl-C or a limit has ended the audit."""

    def sample(self, tree: int, state: State, has_met_order: bool) -> None:
        self._has_met_order |= has_met_order
        sample = self._samples[self._system.instances[tree].name, has_met_order]
        sample.offer(1, lambda _: ((tree,), state), self.max_sampled_slots)

    def sample_batch(self, batch: DirectBatch, weight: int) -> None:
        """Each query stands for `weight` states. That is above 1 only once not all runs are kept anyway."""
        self._direct_runs.thin_out(weight)
        self._direct_runs.offer(
            weight * len(batch), lambda position: batch.describe(position // weight), self.max_sampled_slots
        )

    @property
    def may_have_all_runs(self) -> bool:
        """Whether it has kept every direct run so far, and so may be able to audit the whole search."""
        return self._direct_runs.stride == 1

    def list_sampled_runs(self, selected: Container[int]) -> Iterator[tuple[int, State]]:
        """Yield the tree and the state of each kept run of some trees."""
        instances = enumerate(self._system.instances)
        wholes = [instance.conjunct.tree if instance.conjunct else tree for tree, instance in instances]
        for sample in self._samples.values():
            for trees, state in sample.kept:
                for tree in dict.fromkeys(map(wholes.__getitem__, trees)):
                    if tree in selected:
                        yield tree, state

    def has_all_runs_of(self, selected: Container[int]) -> bool:
        """Return whether `list_sampled_runs` leaves out none."""
        names = {
            instance.name
            for tree, instance in enumerate(self._system.instances)
            if (instance.conjunct.tree if instance.conjunct else tree) in selected
        }
        if not names.isdisjoint(self.direct_methods):
            names.add(_DIRECT_RUNS)
        return all(sample.stride == 1 for (name, _), sample in self._samples.items() if name in names)

    def describe_assumption(self) -> Iterator[str]:
        """Yield what the verdict assumes, if the audit has left out some runs."""
        if self._is_cut_short and not (self._is_complete or self._labels):
            yield "no method depends on the order of keys, or on `is` between containers (not tested)"
            return
        if labels := sorted(self.open_labels):
            yield f"the order of the keys in {join_with_and(labels)} does not matter (tested on a sample)"
        if not self._is_complete and self._varies_identity:
            yield "no method applies `is` to a shared container (tested on a sample)"

    def run(
        self,
        path: Sequence[EngineStep],
        states: int,
        budget: Budget,
        *,
        mode: str = "sample",
        scope: Scope = "reachable",
    ) -> None:
        """Audit the steps of a counterexample, and then the search.

        `mode` is that of the option `audit`, or "strict". With "none", a few runs show what is assumed.

        Raises:
            NeedsPrecision: A method depends on what the states do not record.
        """
        if not self._may_matter():
            return
        self._is_complete, self._is_cut_short = False, True
        self.check_path(path)
        self._uses = uses = self._select_uses(scope, budget)
        try:
            is_needed = bool(uses.labels) or self._varies_identity
            self._is_complete = not is_needed or self._audit_search(states, budget, mode, scope)
            self._is_cut_short = budget.is_expired
        finally:  # also after Ctrl-C
            self.open_labels = frozenset() if self._is_complete else uses.list_lost()

    def _find_uses(self, skipped: Container[str] = ()) -> KeyUses:
        from dscheck.checker.rules.audits.key_uses.selection import KeyUses  # most models lose no order

        return KeyUses(self._system, skipped)

    def _select_uses(self, scope: Scope, budget: Budget) -> KeyUses:
        """Leave out the methods whose footprints show that no order matters, whatever their source does."""
        if not isinstance(scope, StoredStates) or self._orders.reordered_tables or self._varies_identity:
            return self._find_uses()
        tracked = {name for name, _ in self._samples} - self.direct_methods
        uses = self._find_uses({name for name in tracked if (name, True) not in self._samples})
        if uses.may_spread():
            return self._find_uses()
        if uses.observers and scope.search and scope.expanded and not self._orders.count:
            from dscheck.checker.rules.audits.narrowed_orders import NarrowedOrders

            orders = NarrowedOrders(self._system, scope.search, scope.expanded, budget)
            uses.leave_out(filter(orders.is_independent, sorted(uses.observers & tracked)))
        return uses

    def _audit_search(self, states: int, budget: Budget, mode: str, scope: Scope) -> bool:
        """Return whether it has tried all variations of all runs."""
        self._state_count, self._has_all_runs = states, True
        self._depth = scope.depth if isinstance(scope, StoredStates) else None
        probes, runs = _FOR_SMALL_SEARCH if states <= SMALL_SEARCH else _FOR_LARGE_SEARCH
        probes += min(self.uncompiled_runs, _MAX_EARNED_PROBES)
        usual = Effort(probes, runs + states // _STATES_PER_EARNED_RUN)
        if mode == "strict" and self.may_leave_open and not self._varies_identity:
            mode = "sample"  # the caller's second search is usually much faster than a long audit
        effort = _BY_MODE.get(mode, _FOR_EVIDENCE if scope == "any" else usual)
        self._prober = Repeater(self._system, budget, effort.probes)
        self._repeater = Repeater(self._system, budget, effort.runs)
        # A repeated run may store a dict in a new order, or share a container, which all runs must then try.
        known, is_complete = None, True
        while is_complete and known != self._alternatives:
            known = self._alternatives
            self._repeater.forget_covered()
            self._loose.clear()
            subjects = self._list_subjects(self._list_runs(scope))
            is_complete = self._audit(subjects) and self._audit_loose(scope)
        return is_complete and self._has_all_runs

    def check_path(self, path: Sequence[EngineStep]) -> None:
        self.check(self._list_along(path))

    def finds_dependence(self, path: Sequence[EngineStep], budget: Budget) -> bool | None:
        """Audit a counterexample, or else a few runs, again, without a change of what the verdict assumes.

        Return None if that leaves some dicts open.
        """
        trial = self._create_trial()
        trial.may_leave_open = True
        try:
            if path:
                trial.check_path(path)
            else:
                trial.run((), SMALL_SEARCH, budget, mode="none")
        except NeedsPrecision:
            return True
        return None if trial.open_labels else False

    def is_independent(self, path: Sequence[EngineStep]) -> bool:
        """Return whether it is certain that no method depends on an order in any state of a path."""
        system, states = self._system, [state for _, _, state in path]
        trees = sorted({*system.trees(*STEPS, *PREDICATES, "refines")} - {*system.trees("every_step")})
        subjects = [Subject(tree, state) for state in states for tree in trees]
        subjects += chain.from_iterable(starmap(self._list_step_properties, pairwise(states)))
        try:
            self._create_trial().check(subjects)
        except NeedsPrecision:
            return False
        return True

    def _create_trial(self) -> DictOrderAudit:
        trial = DictOrderAudit(self._system)
        trial._samples, trial._direct_runs = self._samples, self._direct_runs
        trial._has_met_order, trial.direct_methods = self._has_met_order, self.direct_methods
        return trial

    def check(self, runs: Iterable[Subject | tuple[int, State]]) -> None:
        """Audit the runs of a counterexample.

        All dicts are varied, since even an order that no method observes may decide how an invariant fails.
        """
        if not self._may_matter():
            return
        self._uses, self._has_all_runs = None, True
        self._repeater = Repeater(self._system, None, _FOR_EVIDENCE.runs)
        for run in runs:  # in order, since a step may reveal an order for the next
            self._repeater.forget_covered()
            self._audit([Subject(*run)])
        if (self._repeater.is_over or not self._has_all_runs) and (labels := self._find_uses().list_lost()):
            if not self.may_leave_open:
                names = join_with_and(sorted(labels))
                reason = f"the keys in {names} have too many orders to try; use an OrderedDict"
                raise NeedsPrecision(reason, Precision(labels))
            self.open_labels |= labels

    @property
    def _varied_labels(self) -> Container[str] | None:
        return None if self._uses is None else self._uses.labels

    def _list_methods(self) -> set[str]:
        """Return the names of those that must be repeated."""
        if self._uses is None or self._varies_identity:
            return {instance.name for instance in self._system.instances}
        return self._uses.methods

    def _select_trees(self, *kinds: str) -> list[int]:
        system, methods = self._system, self._list_methods()
        return [tree for tree in system.trees(*kinds) if system.instances[tree].name in methods]

    @property
    def _varies_identity(self) -> bool:
        return self._find_identities() is not None

    def _find_identities(self) -> Identities | None:
        """Return what else a thawed container may be in Python; None if nothing, or no method can notice."""
        surroundings, layout = self._system.surroundings, self._system.model.layout
        if surroundings is not None and not surroundings.may_notice_sharing:
            return None
        may_compare = surroundings is None or surroundings.may_compare_identity
        candidates = layout.singletons.find_candidates() if may_compare else {}
        keeps_sharing = layout.precision.keeps_sharing
        is_shared = layout.sharing.is_used and not keeps_sharing
        return Identities(keeps_sharing, candidates) if candidates or is_shared else None

    @property
    def _alternatives(self) -> tuple[int, int, bool]:
        """Changes whenever there are more variations."""
        return self._orders.count, len(self._orders.reordered_tables), self._varies_identity

    def _select_samples(self) -> list[_Sample]:
        may_all_vary = bool(self._orders.reordered_tables) or self._varies_identity
        methods = self._list_methods()
        if not methods.isdisjoint(self.direct_methods):
            methods = methods | {_DIRECT_RUNS}
        return [
            sample
            for (name, has_met_order), sample in self._samples.items()
            if name in methods and (has_met_order or may_all_vary)
        ]

    def _may_matter(self) -> bool:
        layout = self._system.model.layout
        if layout.precision.keeps_sharing:
            return self._varies_identity
        has_dicts = any(collection.loses_order for collection in layout.collections)
        has_listed_keys = has_dicts and (self._has_met_order or bool(self._direct_runs.kept))
        return bool(
            has_listed_keys or self._orders.count or self._orders.reordered_tables or self._varies_identity
        )

    # -- what is repeated

    def _list_along(self, path: Sequence[EngineStep]) -> Iterator[Subject]:
        runs = self._system.list_runs_along(path)
        steps = [run for run in runs if self._system.instances[run[0]].kind in STEPS]
        for tree, state in [*steps, *(run for run in runs if run not in steps)]:
            if self._system.instances[tree].step_observations is None:
                yield Subject(tree, state)
        if len(path) > 1:
            (_, _, before), (_, _, after) = path[-2:]
            yield from self._list_step_properties(before, after)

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
        system, prober, varies_identity = self._system, self._prober, self._varies_identity
        groups: defaultdict[Hashable, list[Subject]] = defaultdict(list)
        unlisted: list[Subject] = []
        has_step_property = False
        for subject in prober.select(starmap(Subject, runs)):
            tree, state, variation = subject.tree, subject.state, Variation({}, labels=self._varied_labels)
            if system.instances[tree].step_observations is not None:
                has_step_property = True
                continue
            prober.runs_left -= 1 if varies_identity else probe_listings(system, tree, state, variation)
            self.listing_lines |= variation.lines
            if variation.decisions or not variation.has_all_decisions:
                groups[system.instances[tree].name, frozenset(variation.lines)].append(subject)
            elif len(unlisted) < _UNPROBED_SUBJECTS:
                unlisted.append(subject)
        self._has_all_runs &= not prober.has_left_out
        for subject in unlisted:
            comparison = Comparison(
                self._repeater, subject, self._find_identities(), self._varied_labels, probes=False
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
                yield from self._list_step_properties(before, after)

    def _list_step_properties(self, before: State, after: State) -> Iterator[Subject]:
        return (Subject(tree, before, after) for tree in self._system.trees("every_step"))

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
        comparison = Comparison(self._repeater, subject, self._find_identities(), self._varied_labels)
        is_brief = self.may_leave_open or self._uses is None
        for is_early in comparison.try_variations(_FEW_ORDERS if is_brief else self._repeater.runs_left):
            self._labels |= comparison.labels
            yield is_early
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
