"""Finds the lines at which a method depends on the order of a set.

Python leaves that order open: it changes with the hash seed, and with the order of insertion. The search
tries only one. So the audit repeats runs with other orders (set_iteration.py), and compares their outcomes:

1. It repeats the search's own runs, to find the methods that iterate over a set in a way that may show its
   order. ``sum(s)`` and ``choose(s)`` do not; ``for x in s`` and ``list(s)`` may.
2. It runs those methods in the stored states. The search's runs would not do: ``next(iter(s))`` reads only
   the first member, so its footprint from the state with {a} also serves the one with {a, b}.

A method is *decided* if phase 1 has repeated all its runs and met no set, or if phase 2 has covered all
states. A thorough audit has a third way: no other order makes any of its runs read more than the search did.

Unlike the order of keys, no state can record this order. So a dependence is a warning and an assumption.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import lru_cache
from itertools import chain, pairwise, starmap
from math import inf
from random import Random
from sys import maxsize
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from dscheck._engine import Search
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.precision import CannotSplit, NeedsPrecision
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.allowance import Part
from dscheck.checker.rules.audits.instrumenting import Instrumentation, instrumenting
from dscheck.checker.rules.audits.repetition import (
    SMALL_SEARCH,
    Branch,
    Effort,
    Evaluation,
    Repeater,
    Subject,
)
from dscheck.checker.rules.audits.set_dependences import Dependence
from dscheck.checker.rules.audits.set_iteration import SetOrders, Site, current_orders
from dscheck.checker.rules.audits.set_uses import MESSAGES, SetUses, list_entry_points
from dscheck.checker.rules.instances import CONJUNCT, CONTINUATION, DERIVED, STEPS, Instance
from dscheck.checker.rules.slot import State
from dscheck.common.errors import ModelError
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding
    from dscheck.checker.rules.system import System


# For each method: the runs in the two phases. Then the stored states for phase 2.
_FOR_SMALL_SEARCH: Final = Effort(SMALL_SEARCH, 1_000), SMALL_SEARCH
_FOR_LARGE_SEARCH: Final = Effort(30, 150), 500
_BY_MODE: Final = {"strict": (Effort(50_000, 50_000), 500_000), "all": (Effort(inf, inf), maxsize)}
"""These are *thorough*."""
_PART: Final = 0.8
"""Of what the other audits have left of the allowance."""
_PART_FOR_SERVICES: Final = 0.6
"""Of that, for instrumenting their code."""
_MAX_SEARCHED_AGAIN: Final = 5_000_000
_CACHED_STATES: Final = 500


class SearchReport(Protocol):
    """What the reports of the explicit and the symbolic search have in common."""

    @property
    def states(self) -> int: ...
    @property
    def stop(self) -> str: ...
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
    system: System,
    report: SearchReport,
    stored: StoredSearch | None,
    budget: Budget,
    mode: str = "sample",
    depth: int | None = None,
) -> list[str]:
    """Add to `system.set_order_dependences` those of the counterexample, or else those of the search.

    Return the methods that remain undecided. `mode` is that of the option `audit`, or "strict". `depth` is
    given if the verdict is only about the states up to it.

    Call it after the other audits, since its runs may meet values that no state has. `stored` is None if the
    search has not kept its states.
    """
    found = system.set_order_dependences
    if report.finding is not None:
        SetOrderAudit(system, budget, found).check_counterexample(report.trace, report.finding)
        return []
    undecided = _audit_search(system, report, stored, budget, mode, depth, found)
    if system.spec is not None:
        undecided += _audit_search(system.spec, report, None, budget, mode, depth, found)
    return undecided


def _audit_search(
    system: System,
    report: SearchReport,
    stored: StoredSearch | None,
    budget: Budget,
    mode: str,
    depth: int | None,
    found: list[Dependence],
) -> list[str]:
    audit = SetOrderAudit(system, budget, found)
    undecided = audit.check_search(report.states, stored, mode)
    if not audit.needs_states or budget.is_expired:
        return undecided
    # The first states are searched again, with another system: its footprints must not reach the result.
    with suppress(ModelError):  # it is about states that the verdict does not cover
        fresh = system.create_copy()
        fresh.allowance = system.allowance
        spec = None if fresh.spec is None else (fresh.spec.rules, fresh.spec, fresh.spec.initial)
        search = Search(fresh.rules, fresh, fresh.initial, spec=spec)
        _, size = _BY_MODE.get(mode, _FOR_SMALL_SEARCH)
        # To finish, it needs a limit above the number of states.
        may_finish = report.stop in ("exhausted", "depth") and report.states < min(size, _MAX_SEARCHED_AGAIN)
        limit = max(SMALL_SEARCH, report.states + 1) if may_finish else SMALL_SEARCH
        again = fresh.search_within_allowance(search, states=limit, depth=depth, seconds=budget.seconds_left)
        is_finished = again.stop in ("exhausted", "depth")
        stored = StoredSearch(search, sum(again.stored))
        mode = mode if is_finished or mode == "all" else "sample"
        left = SetOrderAudit(fresh, budget, found, undecided).check_search(again.states, stored, mode)
        if is_finished:
            return left
    return undecided


class _Comparison(NamedTuple):
    evaluations: list[Evaluation]
    has_met_set: bool
    has_fixed_order: bool


class SetOrderAudit:
    def __init__(
        self, system: System, budget: Budget, found: list[Dependence], only: Container[str] | None = None
    ) -> None:
        """`found` gets the dependences. `only` selects methods by their names."""
        self._system, self._budget, self._found = system, budget, found
        self.needs_states = False
        """Whether an undecided method needs states or transitions that the search has not kept."""
        self._effort, size = _FOR_LARGE_SEARCH
        self._states = _States(None, size, is_reduced=False)
        self._compared: list[tuple[Subject, set[tuple[Branch, ...]]]] = []
        """Runs that have met a set, each with its branches in all orders."""
        self._dict_fillers: set[Dependence] = set()
        """The lines at which another order of a set has given a stored dict a new order of its keys."""
        with self._exclusively():  # another thread's audit may have instrumented the same functions
            self._methods = _select_methods(system, only)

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

    def check_search(self, state_count: int, stored: StoredSearch | None, mode: str) -> list[str]:
        """Return the undecided methods. Without `stored`, only the search's own runs are used."""
        if not self._methods:
            return []
        samples = self._group_samples()
        self._set_effort(stored, *(_FOR_SMALL_SEARCH if state_count <= SMALL_SEARCH else _FOR_LARGE_SEARCH))
        work = self._system.allowance.take(_PART)
        with self._instrumenting(work.take(_PART_FOR_SERVICES)) as instrumentation:
            undecided = self._decide_all(samples, work, instrumentation)
        self.needs_states &= stored is None
        if mode not in _BY_MODE:
            return undecided
        self._set_effort(stored, *_BY_MODE[mode])
        for name in list(undecided):
            if self._decide_thoroughly(name, samples[name]):
                undecided.remove(name)
            elif stored is None or (self._is_step_property(name) and not self._states.has_successors):
                self.needs_states = True
            elif mode == "strict":  # the verdict is undecided, whatever the other methods do
                break
        self.needs_states &= bool(undecided)
        return undecided

    def _set_effort(self, stored: StoredSearch | None, effort: Effort, size: int) -> None:
        is_reduced = self._system.has_symmetry or bool(self._system.trees(VIEW))
        self._effort, self._states = effort, _States(stored, size, is_reduced=is_reduced)

    def _decide_all(
        self, samples: dict[str, list[tuple[int, State]]], work: Part, instrumentation: Instrumentation
    ) -> list[str]:
        """Return the undecided methods. Those with few runs come first, and leave more to the others."""
        decided, witnesses = set(), {}
        names = sorted(self._methods, key=lambda name: len(samples[name]))
        for position, name in enumerate(names):
            # The search's runs of a step property have only one of its two states.
            is_step_property = self._is_step_property(name)
            part = work.take(1 / (len(names) - position))
            prober = Repeater(self._system, self._budget, self._effort.probes, part)
            witness = _probe(prober, self._list_subjects(name) if is_step_property else _draw(samples[name]))
            self.needs_states |= is_step_property or witness is not None
            has_all = self._has_all_subjects(name) if is_step_property else self._has_all_runs(name)
            if witness is not None:
                witnesses[name] = witness
            elif has_all and not prober.has_left_out:
                decided.add(name)
        # These methods really iterate over a set. If they can be decided, they get the allowance once more.
        further = self._system.allowance.repeat() if instrumentation.is_complete else work
        for position, (name, witness) in enumerate(witnesses.items()):
            subjects = chain([witness], self._list_subjects(name), _draw(samples[name]))
            if self._decide_in_states(name, subjects, further.take(1 / (len(witnesses) - position))):
                decided.add(name)
        if not instrumentation.is_complete:
            decided = set(filter(self._is_dependent, decided))
        return [name for name in self._methods if name not in decided]

    def _decide_thoroughly(self, name: str, runs: list[tuple[int, State]]) -> bool:
        has_runs = not self._is_step_property(name) and self._has_all_runs(name)
        are_states_fewer = self._states.are_all and self._states.count * len(self._methods[name]) <= len(runs)
        if has_runs and not are_states_fewer and self._decide_in_runs(name, runs):
            return True
        with self._instrumenting():
            return self._has_all_subjects(name) and self._decide_in_states(name, self._list_subjects(name))

    def _decide_in_states(self, name: str, subjects: Iterable[Subject], work: Part | None = None) -> bool:
        is_complete = self._check_method(subjects, work=work)
        return self._is_dependent(name) or (is_complete and self._has_all_subjects(name))

    def _decide_in_runs(self, name: str, runs: list[tuple[int, State]]) -> bool:
        self._compared.clear()
        with self._instrumenting():
            is_complete = self._check_method(_draw(runs), keeps_evaluations=True)
        if self._is_dependent(name):
            return True
        return is_complete and all(starmap(self._follows_from_footprints, self._compared))

    def _follows_from_footprints(self, subject: Subject, varied: set[tuple[Branch, ...]]) -> bool:
        """Return whether a comparison is also valid in the states in which the search has reused this run."""
        if subject.tree in self._system.retired or subject.tree in self._system.narrowed:
            return False  # the search has the footprints of its conjuncts or members
        own = Repeater(self._system, self._budget).evaluate(subject).branches
        return all(len(other) == len(own) and all(map(Branch.follows_from, other, own)) for other in varied)

    def _is_dependent(self, name: str) -> bool:
        return any(dependence.method == name for dependence in self._found)

    def _exclusively(self) -> AbstractContextManager[None]:
        surroundings = self._system.surroundings
        return surroundings.preserve() if surroundings else nullcontext()

    @contextmanager
    def _instrumenting(self, work: Part | None = None) -> Iterator[Instrumentation]:
        """Instrument the model for a block, in which no other thread runs a model."""
        system = self._system
        with self._exclusively(), instrumenting(system.model.layout, work) as instrumentation:
            instances = (system.instances[tree] for trees in self._methods.values() for tree in trees)
            for root in (system.model, *system.model.layout.nodes, *list_entry_points(instances)):
                instrumentation.add(root)
            yield instrumentation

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
        for tree, state in self._system.sampled_runs.list_sampled_runs(by_tree):
            by_tree[tree].append((tree, state))
        return samples

    def _is_step_property(self, name: str) -> bool:
        return self._system.instances[self._methods[name][0]].kind == "every_step"

    def _list_subjects(self, name: str) -> Iterator[Subject]:
        trees, instances = self._methods[name], self._system.instances
        if self._is_step_property(name):
            return (Subject(tree, *pair) for pair in self._states.list_transitions() for tree in trees)
        return (
            Subject(tree, state)
            for state in self._states.list_states()
            for tree in trees
            if not instances[tree].lacks_message(state)
        )

    def _has_all_subjects(self, name: str) -> bool:
        return self._states.are_all and (self._states.has_successors or not self._is_step_property(name))

    def _has_all_runs(self, name: str) -> bool:
        return self._system.sampled_runs.has_all_runs_of(set(self._methods[name]))

    # -- the comparisons

    def _check_method(
        self,
        subjects: Iterable[Subject],
        path: Sequence[EngineStep] = (),
        *,
        keeps_evaluations: bool = False,
        work: Part | None = None,
    ) -> bool:
        """Note the first dependence in these runs, and return whether it is certain that they have none.

        They belong to `path` if that is a counterexample.
        """
        repeater, is_certain = Repeater(self._system, self._budget, self._effort.runs, work), True
        self._dict_fillers.clear()
        with self._system.encoding.key_orders.tentatively():
            for subject in repeater.select(subjects):
                if (comparison := self._compare(repeater, subject)) is None:
                    return False
                evaluations, has_met_set, has_fixed_order = comparison
                is_certain &= not has_fixed_order
                is_certain &= len(evaluations) == 1 or _UNKNOWN not in evaluations
                if keeps_evaluations and has_met_set:
                    self._compared.append((subject, {one.branches for one in evaluations}))
                _cover(repeater, subject, evaluations)
            # A dict that is filled from a set hands its order on to later steps, although states ignore it.
            if self._dict_fillers:
                is_dependent = self._system.dict_order_audit.finds_dependence(path, self._budget)
                if is_dependent:
                    self._found += self._dict_fillers
                is_certain &= is_dependent is False
        return is_certain and not repeater.is_over

    def _compare(self, repeater: Repeater, subject: Subject) -> _Comparison | None:
        """Evaluate the other orders of each set, and of all at once. Return None after a dependence."""
        name, key_orders = self._system.instances[subject.tree].name, self._system.encoding.key_orders
        known = key_orders.count, len(key_orders.reordered_tables)
        expected, orders = _evaluate(repeater, subject, {})
        counts, evaluations, has_fixed_order = orders.counts, [expected], orders.has_fixed_order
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
                self._found += [Dependence(site, name) for site in alone or sites]
                return None
            if (current := (key_orders.count, len(key_orders.reordered_tables))) != known:
                known = current
                self._dict_fillers.update(Dependence(site, name) for site in sites)
            evaluations.append(varied)
            has_fixed_order |= orders.has_fixed_order
        return _Comparison(evaluations, orders.has_met_set, has_fixed_order)


def _probe(prober: Repeater, subjects: Iterable[Subject]) -> Subject | None:
    """Return the first of these runs that may show the order of a set."""
    for subject in prober.select(subjects):
        evaluation, orders = _evaluate(prober, subject, {})
        if orders.has_met_set:
            return subject
        _cover(prober, subject, [evaluation])
    return None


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
        with current_orders.set(orders):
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


def _select_methods(system: System, only: Container[str] | None) -> dict[str, list[int]]:
    """Return the trees of each method that may show the order of a set."""
    trees: defaultdict[str, list[int]] = defaultdict(list)
    for tree, instance in enumerate(system.instances):
        if instance.kind not in (CONTINUATION, CONJUNCT, *DERIVED) and (
            only is None or instance.name in only
        ):
            trees[instance.name].append(tree)
    uses = SetUses(system.model, _list_stored(system))

    def may_show_order(instances: list[Instance]) -> bool:
        kind, arguments = instances[0].kind, [argument for one in instances for argument in one.args]
        # A handler's instance has its message, unless it has a FIFO channel or takes a batch.
        names = [MESSAGES] if kind == "receive" and not isinstance(arguments[-1], Message) else []
        return uses.may_show_order([*list_entry_points(instances), *arguments], names, is_step=kind in STEPS)

    names = [name for name, own in trees.items() if may_show_order([system.instances[tree] for tree in own])]
    if not names:
        return {}
    from dscheck.checker.rules.audits.key_uses.methods import find_free_of_set_order  # few models get here

    free = find_free_of_set_order(system, names)
    return {name: trees[name] for name in names if name not in free}


def _list_stored(system: System) -> Iterator[tuple[str, object]]:
    of_network = set(system.encoding.network.places())
    for slot in system.encoding.slots.all():
        place, values = slot.place, slot.cover_values()
        if place in of_network:
            yield MESSAGES, (place.key, values)
        elif type(place) is Place and place.key is None and place.within is None:
            yield from ((place.name, value) for value in values.values())
        else:
            yield place.name, (place.key, values)


_UNKNOWN: Final = Evaluation(NeedsPrecision)
"""The evaluation of a run whose successor the states cannot represent."""


def _differs(first: Evaluation, second: Evaluation) -> bool:
    return first.outcome != second.outcome and _UNKNOWN not in (first, second)


class _States:
    """A seeded sample of the stored states, in random order."""

    def __init__(self, stored: StoredSearch | None, size: int, *, is_reduced: bool) -> None:
        """With `is_reduced`, a stored state stands for others, so it may not be the real result of a step."""
        self._stored = stored
        self._load = lru_cache(_CACHED_STATES)(Search.state)  # all methods get the same states
        self.count = 0 if stored is None else min(stored.size, size)
        self.are_all = stored is not None and stored.size <= size
        self.has_successors = stored is not None and stored.has_successors and not is_reduced

    def _sample(self) -> Iterator[tuple[Search, int]]:
        if self._stored is not None:
            search, size, _ = self._stored
            for index in Random(0).sample(range(size), self.count):
                yield search, index

    def list_states(self) -> Iterator[State]:
        return starmap(self._load, self._sample())

    def list_transitions(self) -> Iterator[tuple[State, State]]:
        """Yield the steps from these states or, where the engine does not know them, the step to each."""
        for search, index in self._sample():
            if steps := search.successors(index) if self.has_successors else ():
                before = search.state(index)
                yield from ((before, search.state(target)) for _, _, target in steps)
            else:
                yield from pairwise(state for _, _, state in search.path(index)[-2:])
