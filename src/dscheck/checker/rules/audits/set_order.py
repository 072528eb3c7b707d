"""Finds the lines at which a method depends on the order of a set.

Python leaves that order open: it changes with the hash seed, and with the order of insertion. The search
tries only one. So the audit repeats runs with other orders (set_iteration.py), and compares their outcomes:

1. It repeats the search's own runs, to find the methods that iterate over a set in a way that may show its
   order. ``sum(s)`` and ``choose(s)`` do not; ``for x in s`` and ``list(s)`` may.
2. It runs those methods in the stored states. The search's runs would not do: ``next(iter(s))`` reads only
   the first member, so its footprint from the state with {a} also serves the one with {a, b}.

Unlike the order of keys, no state can record this order. So a dependence is a warning and an assumption.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import cached_property
from itertools import chain, pairwise
from math import inf
from operator import itemgetter
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from dscheck._engine import Search
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.precision import CannotSplit, NeedsPrecision
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.dict_order import SMALL_SEARCH
from dscheck.checker.rules.audits.instrumenting import instrumenting
from dscheck.checker.rules.audits.set_dependences import Dependence
from dscheck.checker.rules.audits.set_iteration import SetOrders, Site, ordering_sets
from dscheck.checker.rules.audits.set_uses import MESSAGES, SetUses, list_entry_points
from dscheck.checker.rules.audits.variations import Branch, Evaluation, summarize_runs
from dscheck.checker.rules.instances import CONJUNCT, CONTINUATION, STEPS, SYMMETRY_CHECK, Instance
from dscheck.checker.rules.slot import State, pad_state
from dscheck.common.errors import ModelError
from dscheck.common.limits import Budget, raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.system import System

EngineFinding = tuple[str, int, list[int]]


class _Effort(NamedTuple):
    probes: float
    """The runs of each method in phase 1."""
    runs: float
    """The runs of each method in phase 2."""
    states: int
    """The stored states for phase 2."""


_FOR_SMALL_SEARCH: Final = _Effort(300, 1_000, SMALL_SEARCH)
_FOR_LARGE_SEARCH: Final = _Effort(30, 150, 500)
_FOR_ALL: Final = _Effort(inf, inf, 100_000)


class SearchReport(Protocol):
    """What the reports of the explicit and the symbolic search have in common."""

    @property
    def states(self) -> int: ...
    @property
    def finding(self) -> EngineFinding | None: ...
    @property
    def trace(self) -> Sequence[EngineStep]: ...


class StoredSearch(NamedTuple):
    search: Search
    size: int
    has_successors: bool = True
    """False on a cluster, where only the workers can look up a state. `Search.successors` would number
    the states in another way."""


class _Subject(NamedTuple):
    """A method in a state, or a step property on a transition."""

    tree: int
    state: State
    after: State | None = None


def audit_set_order(
    system: System, report: SearchReport, stored: StoredSearch | None, budget: Budget, mode: str = "sample"
) -> None:
    """Add to `system.set_order_dependences` those of the counterexample, or else those of the search.

    Call it after the other audits, since its runs may meet values that no state has. `stored` is None if the
    search has not kept its states.
    """
    found = system.set_order_dependences
    if report.finding is not None:
        audit = SetOrderAudit(system, budget, is_exhaustive=False)
        audit.check_counterexample(report.trace, report.finding)
        found += audit.dependences
        return
    found += find_dependences(system, report.states, stored, budget, is_exhaustive=mode == "all")
    if system.spec is not None:
        found += find_dependences(system.spec, report.states, None, budget, is_exhaustive=mode == "all")


def find_dependences(
    system: System, state_count: int, stored: StoredSearch | None, budget: Budget, *, is_exhaustive: bool
) -> Iterator[Dependence]:
    """Audit a search. `stored` is None if it has not kept its states."""
    audit = SetOrderAudit(system, budget, is_exhaustive=is_exhaustive)
    audit.check_search(state_count, stored)
    yield from audit.dependences
    if stored is not None or not audit.may_need_states or budget.is_expired:
        return
    # The first states are searched again, with another system: its footprints must not reach the result.
    with suppress(ModelError):  # it is about states that the verdict does not cover
        fresh = system.create_copy()
        spec = None if fresh.spec is None else (fresh.spec.rules, fresh.spec, fresh.spec.initial)
        search = Search(fresh.rules, fresh, fresh.initial, spec=spec)
        report = search.breadth_first(states=SMALL_SEARCH, seconds=budget.seconds_left)
        stored = StoredSearch(search, sum(report.stored))
        yield from find_dependences(fresh, report.states, stored, budget, is_exhaustive=is_exhaustive)


class SetOrderAudit:
    def __init__(self, system: System, budget: Budget, *, is_exhaustive: bool) -> None:
        self._system, self._budget, self._is_exhaustive = system, budget, is_exhaustive
        self.dependences: list[Dependence] = []
        self.may_need_states = False
        """Whether a method may have a dependence that only other states show."""
        self._run_count = 0
        self._states = _States(None, _FOR_LARGE_SEARCH, is_reduced=False)
        self._dict_fillers: set[Dependence] = set()
        """The lines at which another order of a set has given a stored dict a new order of its keys."""
        with self._exclusively():  # another thread's audit may have instrumented the same functions
            self._methods = _select_methods(system)

    def check_counterexample(self, path: Sequence[EngineStep], finding: EngineFinding) -> None:
        """Audit the steps of a path, and what is wrong at its end."""
        system, (kind, violated, _) = self._system, self._system.find_whole(path, finding)
        states = [state for _, _, state in path]
        subjects = [_Subject(tree, before) for (_, _, before), (tree, _, _) in pairwise(path)]
        if kind == "deadlock":
            subjects += [_Subject(tree, state) for state in states[-1:] for tree in system.trees(*STEPS)]
        elif kind == "refines":
            subjects += [_Subject(tree, state) for state in states[-2:] for tree in system.trees("refines")]
        elif system.instances[violated].step_observations is not None:
            subjects += [_Subject(violated, *transition) for transition in pairwise(states[-2:])]
        else:
            subjects += [_Subject(violated, state) for state in states[-1:]]
        if subjects := [one for one in subjects if system.instances[one.tree].name in self._methods]:
            with self._instrumenting():
                for subject in subjects:
                    self._check_method([subject], _FOR_LARGE_SEARCH, path)

    def check_search(self, state_count: int, stored: StoredSearch | None) -> None:
        """Without `stored`, only the states of the search's own runs are used."""
        effort = _FOR_SMALL_SEARCH if state_count <= SMALL_SEARCH else _FOR_LARGE_SEARCH
        effort = _FOR_ALL if self._is_exhaustive else effort
        if not self._methods:
            return
        samples = self._group_samples()
        is_reduced = self._system.has_symmetry or bool(self._system.trees(VIEW))
        self._states = _States(stored, effort, is_reduced=is_reduced)
        with self._instrumenting():
            for name in self._methods:
                # The search's runs of a step property have only one of its two states.
                is_step_property = self._is_step_property(name)
                if self._probe(self._list_subjects(name) if is_step_property else samples[name], effort):
                    self.may_need_states = True
                    self._check_method(chain(self._list_subjects(name), samples[name]), effort)
                self.may_need_states |= is_step_property

    def _exclusively(self) -> AbstractContextManager[None]:
        surroundings = self._system.surroundings
        return surroundings.preserve() if surroundings else nullcontext()

    @contextmanager
    def _instrumenting(self) -> Iterator[None]:
        """Instrument the model for a block, in which no other thread runs a model."""
        system = self._system
        with self._exclusively(), instrumenting() as instrumentation:
            instances = (system.instances[tree] for trees in self._methods.values() for tree in trees)
            for root in (system.model, *system.model.layout.nodes, *list_entry_points(instances)):
                instrumentation.add(root)
            yield

    # -- what is repeated

    def _group_samples(self) -> dict[str, list[_Subject]]:
        """Return the kept runs of each method, early and late states alike."""
        samples: dict[str, list[_Subject]] = {name: [] for name in self._methods}
        by_tree = {
            tree: samples[name]
            for name, trees in self._methods.items()
            for tree in trees
            if not self._is_step_property(name)
        }
        for tree, state in self._system.dict_order_audit.list_sampled_runs(by_tree):
            by_tree[tree].append(_Subject(tree, state))
        for subjects in samples.values():
            Random(0).shuffle(subjects)
        return samples

    def _is_step_property(self, name: str) -> bool:
        return self._system.instances[self._methods[name][0]].kind == "every_step"

    def _list_subjects(self, name: str) -> Iterator[_Subject]:
        trees = self._methods[name]
        if self._is_step_property(name):
            return (_Subject(tree, *pair) for pair in self._states.transitions for tree in trees)
        return (_Subject(tree, state) for state in self._states.selected for tree in trees)

    # -- the two phases

    def _probe(self, subjects: Iterable[_Subject], effort: _Effort) -> bool:
        """Return whether one of these runs may show the order of a set."""
        memo, limit = _Memo(self._system.rules.slot_count()), self._run_count + effort.probes
        for subject in memo.filter(subjects):
            if self._is_over(limit):
                break
            evaluation, orders = self._evaluate(subject, {})
            if orders.has_met_set:
                return True
            memo.add(subject, self._list_slots([evaluation]))
        return False

    def _check_method(
        self, subjects: Iterable[_Subject], effort: _Effort, path: Sequence[EngineStep] = ()
    ) -> None:
        """Note the first dependence in these runs, which belong to `path` if that is a counterexample."""
        memo, limit = _Memo(self._system.rules.slot_count()), self._run_count + effort.runs
        self._dict_fillers.clear()
        with self._system.encoding.key_orders.tentatively():
            for subject in memo.filter(subjects):
                if self._is_over(limit):
                    break
                if found := self._compare(subject, memo, limit):
                    self.dependences += found
                    return
            # A dict that is filled from a set hands its order on to later steps, although states ignore it.
            if self._dict_fillers and self._system.dict_order_audit.finds_dependence(path, self._budget):
                self.dependences += self._dict_fillers

    def _compare(self, subject: _Subject, memo: _Memo, limit: float) -> list[Dependence]:
        """Try the other orders of each set, and of all sets at once, until an outcome differs."""
        name, key_orders = self._system.instances[subject.tree].name, self._system.encoding.key_orders
        known = key_orders.count, len(key_orders.reordered_tables)
        expected, orders = self._evaluate(subject, {})
        counts, evaluations = orders.counts, [expected]
        variations = [{number: pick} for number, count in counts.items() for pick in range(1, count)]
        variations.sort(key=lambda picks: max(picks.values()))
        if len(counts) > 1:
            variations.insert(len(counts), dict.fromkeys(counts, 1))
        for picks in variations:
            if self._is_over(limit):
                break
            varied, orders = self._evaluate(subject, picks)
            sites = list(orders.sites)
            if sites and _differs(varied, expected):
                # Several lines may iterate over the set. Name those that make a difference on their own.
                alone = [one for one in sites if _differs(self._evaluate(subject, picks, one)[0], expected)]
                return [Dependence(site, name) for site in alone or sites]
            if (current := (key_orders.count, len(key_orders.reordered_tables))) != known:
                known = current
                self._dict_fillers.update(Dependence(site, name) for site in sites)
            evaluations.append(varied)
        memo.add(subject, self._list_slots(evaluations))
        return []

    def _is_over(self, limit: float) -> bool:
        return self._run_count >= limit or self._budget.is_expired

    def _evaluate(
        self, subject: _Subject, picks: dict[int, int], only: Site | None = None
    ) -> tuple[Evaluation, SetOrders]:
        system, (tree, state, after) = self._system, subject
        is_step = system.instances[tree].kind in STEPS
        orders = SetOrders(picks, only, is_read_only=not is_step, merges_equal=after is not None)
        self._run_count += 1
        try:
            with ordering_sets(orders):
                if after is not None:
                    return self._check_step(tree, state, after), orders
                footprints = list(system.runs(tree, state))
        except CannotSplit:
            raise
        except NeedsPrecision:
            return _UNKNOWN, orders
        except ModelError:
            return Evaluation(ModelError), orders
        self._run_count += len(footprints) - 1
        return summarize_runs(system, tree, state, footprints), orders

    def _check_step(self, tree: int, before: State, after: State) -> Evaluation:
        with self._system.reading_step(before, after) as run:
            try:
                outcome: object = bool(self._system.instances[tree].perform(run))
            except NeedsPrecision:
                raise
            except (Exception, SystemExit) as error:
                raise_if_out_of_memory(error)
                outcome = type(error)
        observations = frozenset(observation for observation, _ in (*run.earlier.path, *run.path))
        return Evaluation(outcome, (Branch(observations, outcome, frozenset()),))

    def _list_slots(self, evaluations: Sequence[Evaluation]) -> set[int] | None:
        """Return the slots that decide whether these have the same outcome; None if they are not known."""
        if not all(evaluation.branches for evaluation in evaluations):
            return None
        branches = [branch for evaluation in evaluations for branch in evaluation.branches]
        observations = frozenset().union(*(branch.observations for branch in branches))
        slots = set().union(*map(self._system.encoding.slots.observed_slots, observations))
        # Different effects may give the same state, as the removals of two absent members do.
        if len({frozenset(branch.result for branch in one.branches) for one in evaluations}) > 1:
            slots.update(*(branch.written for branch in branches))
        return slots


def _select_methods(system: System) -> dict[str, list[int]]:
    """Return the trees of each method that may show the order of a set."""
    trees: defaultdict[str, list[int]] = defaultdict(list)
    for tree, instance in enumerate(system.instances):
        if instance.kind not in (CONTINUATION, CONJUNCT, SYMMETRY_CHECK):
            trees[instance.name].append(tree)
    of_network = set(system.encoding.network.places())
    stored = (
        (MESSAGES if slot.place in of_network else slot.place.name, (slot.place.key, slot.cover_values()))
        for slot in system.encoding.slots.all()
    )
    uses = SetUses(system.model, stored)

    def may_show_order(instances: list[Instance]) -> bool:
        kind, arguments = instances[0].kind, [argument for one in instances for argument in one.args]
        # A handler's instance has its message, unless it has a FIFO channel or takes a batch.
        names = [MESSAGES] if kind == "receive" and not isinstance(arguments[-1], Message) else []
        return uses.may_show_order([*list_entry_points(instances), *arguments], names, is_step=kind in STEPS)

    return {name: own for name, own in trees.items() if may_show_order([system.instances[t] for t in own])}


_UNKNOWN: Final = Evaluation(NeedsPrecision)
"""The evaluation of a run whose successor the states cannot represent."""


def _differs(first: Evaluation, second: Evaluation) -> bool:
    return first.outcome != second.outcome and _UNKNOWN not in (first, second)


class _States:
    """A seeded sample of the stored states, in random order."""

    def __init__(self, stored: StoredSearch | None, effort: _Effort, *, is_reduced: bool) -> None:
        """With `is_reduced`, a stored state stands for others, so it may not be the real result of a step."""
        self._stored, self._effort = stored, effort
        self._has_successors = stored is not None and stored.has_successors and not is_reduced

    def _sample(self) -> Iterator[tuple[Search, int]]:
        if self._stored is not None:
            search, size, _ = self._stored
            for index in Random(0).sample(range(size), min(size, self._effort.states)):
                yield search, index

    @cached_property
    def selected(self) -> list[State]:
        return [search.state(index) for search, index in self._sample()]

    @cached_property
    def transitions(self) -> list[tuple[State, State]]:
        """The steps from these states or, where the engine does not know them, the step to each."""
        transitions: list[tuple[State, State]] = []
        for search, index in self._sample():
            if len(transitions) >= self._effort.runs:
                break
            if steps := search.successors(index) if self._has_successors else ():
                before = search.state(index)
                transitions += [(before, search.state(target)) for _, _, target in steps]
            else:
                transitions += pairwise(state for _, _, state in search.path(index)[-2:])
        return transitions


class _Memo:
    """Recognises a run that would repeat an earlier one, whose slots have the same values in its state."""

    def __init__(self, slot_count: int) -> None:
        self._slot_count = slot_count
        self._known: defaultdict[int, dict[tuple[int, ...], _Projections]] = defaultdict(dict)
        """For each tree, and the slots that one of its runs has used: their values in such runs."""

    def filter(self, subjects: Iterable[_Subject]) -> Iterator[_Subject]:
        previous = _Subject(-1, ())
        vector = self._to_vector(previous)
        for subject in subjects:
            if subject.state is not previous.state or subject.after is not previous.after:
                previous, vector = subject, self._to_vector(subject)
            for project, values in self._known[subject.tree].values():
                if project(vector) in values:
                    break
            else:
                yield subject

    def add(self, subject: _Subject, slots: set[int] | None) -> None:
        if slots is None:
            return
        used = sorted(slot for slot in slots if slot < self._slot_count)  # later ones are in no state
        if subject.after is not None:
            used += [self._slot_count + slot for slot in used]
        project: _Project = itemgetter(*used) if used else lambda _: ()
        _, values = self._known[subject.tree].setdefault(tuple(used), (project, set()))
        values.add(project(self._to_vector(subject)))

    def _to_vector(self, subject: _Subject) -> list[int]:
        vector = pad_state(subject.state, self._slot_count)
        return vector if subject.after is None else vector + pad_state(subject.after, self._slot_count)


_Project = Callable[[State], Hashable]
_Projections = tuple[_Project, set[Hashable]]
