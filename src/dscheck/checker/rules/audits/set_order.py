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
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import cached_property
from itertools import chain, pairwise
from math import inf
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from dscheck._engine import Search
from dscheck.checker.notation.context import setting
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.precision import CannotSplit, NeedsPrecision
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.instrumenting import instrumenting
from dscheck.checker.rules.audits.repetition import SMALL_SEARCH, Effort, Evaluation, Repeater, Subject
from dscheck.checker.rules.audits.set_dependences import Dependence
from dscheck.checker.rules.audits.set_iteration import SetOrders, Site, current_orders
from dscheck.checker.rules.audits.set_uses import MESSAGES, SetUses, list_entry_points
from dscheck.checker.rules.instances import CONJUNCT, CONTINUATION, STEPS, SYMMETRY_CHECK, Instance
from dscheck.checker.rules.slot import State
from dscheck.common.errors import ModelError
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding
    from dscheck.checker.rules.system import System


# For each method: the runs in the two phases. Then the stored states for phase 2.
_FOR_SMALL_SEARCH: Final = Effort(300, 1_000), SMALL_SEARCH
_FOR_LARGE_SEARCH: Final = Effort(30, 150), 500
_FOR_ALL: Final = Effort(inf, inf), 100_000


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
        self._effort, size = _FOR_LARGE_SEARCH
        self._states = _States(None, self._effort, size, is_reduced=False)
        self._dict_fillers: set[Dependence] = set()
        """The lines at which another order of a set has given a stored dict a new order of its keys."""
        with self._exclusively():  # another thread's audit may have instrumented the same functions
            self._methods = _select_methods(system)

    def check_counterexample(self, path: Sequence[EngineStep], finding: EngineFinding) -> None:
        """Audit the steps of a path, and what is wrong at its end."""
        system, (kind, violated, _) = self._system, self._system.find_whole(path, finding)
        states = [state for _, _, state in path]
        subjects = [Subject(tree, before) for (_, _, before), (tree, _, _) in pairwise(path)]
        if kind == "deadlock":
            subjects += [Subject(tree, state) for state in states[-1:] for tree in system.trees(*STEPS)]
        elif kind == "refines":
            subjects += [Subject(tree, state) for state in states[-2:] for tree in system.trees("refines")]
        elif system.instances[violated].step_observations is not None:
            subjects += [Subject(violated, *transition) for transition in pairwise(states[-2:])]
        else:
            subjects += [Subject(violated, state) for state in states[-1:]]
        if subjects := [one for one in subjects if system.instances[one.tree].name in self._methods]:
            with self._instrumenting():
                for subject in subjects:
                    self._check_method([subject], path)

    def check_search(self, state_count: int, stored: StoredSearch | None) -> None:
        """Without `stored`, only the states of the search's own runs are used."""
        effort = _FOR_SMALL_SEARCH if state_count <= SMALL_SEARCH else _FOR_LARGE_SEARCH
        self._effort, size = _FOR_ALL if self._is_exhaustive else effort
        if not self._methods:
            return
        samples = self._group_samples()
        is_reduced = self._system.has_symmetry or bool(self._system.trees(VIEW))
        self._states = _States(stored, self._effort, size, is_reduced=is_reduced)
        with self._instrumenting():
            for name in self._methods:
                # The search's runs of a step property have only one of its two states.
                is_step_property = self._is_step_property(name)
                if self._probe(self._list_subjects(name) if is_step_property else _draw(samples[name])):
                    self.may_need_states = True
                    self._check_method(chain(self._list_subjects(name), _draw(samples[name])))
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

    def _group_samples(self) -> dict[str, list[tuple[int, State]]]:
        """Return the kept runs of each method."""
        samples: dict[str, list[tuple[int, State]]] = {name: [] for name in self._methods}
        by_tree = {
            tree: samples[name]
            for name, trees in self._methods.items()
            for tree in trees
            if not self._is_step_property(name)
        }
        for tree, state in self._system.dict_order_audit.list_sampled_runs(by_tree):
            by_tree[tree].append((tree, state))
        return samples

    def _is_step_property(self, name: str) -> bool:
        return self._system.instances[self._methods[name][0]].kind == "every_step"

    def _list_subjects(self, name: str) -> Iterator[Subject]:
        trees = self._methods[name]
        if self._is_step_property(name):
            return (Subject(tree, *pair) for pair in self._states.transitions for tree in trees)
        return (Subject(tree, state) for state in self._states.selected for tree in trees)

    # -- the two phases

    def _probe(self, subjects: Iterable[Subject]) -> bool:
        """Return whether one of these runs may show the order of a set."""
        repeater = Repeater(self._system, self._budget, self._effort.probes)
        for subject in repeater.select(subjects):
            evaluation, orders = _evaluate(repeater, subject, {})
            if orders.has_met_set:
                return True
            _cover(repeater, subject, [evaluation])
        return False

    def _check_method(self, subjects: Iterable[Subject], path: Sequence[EngineStep] = ()) -> None:
        """Note the first dependence in these runs, which belong to `path` if that is a counterexample."""
        repeater = Repeater(self._system, self._budget, self._effort.runs)
        self._dict_fillers.clear()
        with self._system.encoding.key_orders.tentatively():
            for subject in repeater.select(subjects):
                if found := self._compare(repeater, subject):
                    self.dependences += found
                    return
            # A dict that is filled from a set hands its order on to later steps, although states ignore it.
            if self._dict_fillers and self._system.dict_order_audit.finds_dependence(path, self._budget):
                self.dependences += self._dict_fillers

    def _compare(self, repeater: Repeater, subject: Subject) -> list[Dependence]:
        """Try the other orders of each set, and of all sets at once, until an outcome differs."""
        name, key_orders = self._system.instances[subject.tree].name, self._system.encoding.key_orders
        known = key_orders.count, len(key_orders.reordered_tables)
        expected, orders = _evaluate(repeater, subject, {})
        counts, evaluations = orders.counts, [expected]
        variations = [{number: pick} for number, count in counts.items() for pick in range(1, count)]
        variations.sort(key=lambda picks: max(picks.values()))
        if len(counts) > 1:
            variations.insert(len(counts), dict.fromkeys(counts, 1))
        for picks in variations:
            if repeater.is_over:
                break
            varied, orders = _evaluate(repeater, subject, picks)
            sites = list(orders.sites)
            if sites and _differs(varied, expected):
                # Several lines may iterate over the set. Name those that make a difference on their own.
                alone = [
                    one for one in sites if _differs(_evaluate(repeater, subject, picks, one)[0], expected)
                ]
                return [Dependence(site, name) for site in alone or sites]
            if (current := (key_orders.count, len(key_orders.reordered_tables))) != known:
                known = current
                self._dict_fillers.update(Dependence(site, name) for site in sites)
            evaluations.append(varied)
        _cover(repeater, subject, evaluations)
        return []


def _draw(runs: Iterable[tuple[int, State]]) -> Iterator[Subject]:
    """Yield them in random order. Most audits end after a few, so shuffling all would be wasted."""
    random, left = Random(0), list(runs)
    while left:
        index = random.randrange(len(left))
        left[index], left[-1] = left[-1], left[index]
        yield Subject(*left.pop())


def _evaluate(
    repeater: Repeater, subject: Subject, picks: dict[int, int], only: Site | None = None
) -> tuple[Evaluation, SetOrders]:
    is_step = repeater.system.instances[subject.tree].kind in STEPS
    orders = SetOrders(picks, only, is_read_only=not is_step, merges_equal=subject.after is not None)
    try:
        with setting(current_orders, orders):
            return repeater.evaluate(subject), orders
    except CannotSplit:
        raise
    except NeedsPrecision:
        return _UNKNOWN, orders


def _cover(repeater: Repeater, subject: Subject, evaluations: Sequence[Evaluation]) -> None:
    """Cover the subjects that agree on all slots that decide whether these have the same outcome."""
    if not all(evaluation.branches for evaluation in evaluations):
        return
    branches = [branch for evaluation in evaluations for branch in evaluation.branches]
    # Different effects may give the same state, as the removals of two absent members do. Equal ones must.
    if len({frozenset(branch.result for branch in one.branches) for one in evaluations}) == 1:
        branches = [branch._replace(written=frozenset()) for branch in branches]
    repeater.cover(subject, repeater.list_slots(branches))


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

    def __init__(self, stored: StoredSearch | None, effort: Effort, size: int, *, is_reduced: bool) -> None:
        """With `is_reduced`, a stored state stands for others, so it may not be the real result of a step."""
        self._stored, self._effort, self._size = stored, effort, size
        self._has_successors = stored is not None and stored.has_successors and not is_reduced

    def _sample(self) -> Iterator[tuple[Search, int]]:
        if self._stored is not None:
            search, size, _ = self._stored
            for index in Random(0).sample(range(size), min(size, self._size)):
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
