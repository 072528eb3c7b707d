"""Finds the lines at which a method depends on the order of a set.

Python leaves that order open: it changes with the hash seed, and with the order of insertion. The search
tries only one. So the audit repeats runs with other orders (set_iteration.py), and compares their outcomes.
It leaves out the methods whose source shows that no order matters. For the others:

1. It repeats a sample of the search's own runs, to find the methods that iterate over a set in a way that may
   show its order. ``sum(s)`` and ``choose(s)`` do not; ``for x in s`` and ``list(s)`` may.
2. It runs those methods in a sample of the stored states. The search's runs would not do: ``next(iter(s))``
   reads only the first member, so its footprint from the state with {a} also serves the one with {a, b}.
3. A *suspect* is a method for which phase 1 or the source shows such an iteration. It is tested in all
   states. What a comparison has read becomes a path of a decision tree, so the engine can find the next state
   that needs another. Without stored states, it suffices that no order makes a run read more than it did.

A step that depends on an order is searched again with that order as a choice (chosen_orders.py). A property
that does so is a doubt, and so is a suspect whose test reaches a limit.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import lru_cache
from itertools import chain, pairwise, product, starmap
from math import factorial, inf, prod
from random import Random
from sys import maxsize
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from dscheck._engine import Contradiction, Search
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.precision import CannotSplit, NeedsPrecision, Precision
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.allowance import Part
from dscheck.checker.rules.audits.instrumenting import Instrumentation, instrumenting
from dscheck.checker.rules.audits.repetition import (
    MAX_RUNS,
    SMALL_SEARCH,
    Branch,
    Effort,
    Evaluation,
    Repeater,
    Subject,
)
from dscheck.checker.rules.audits.set_dependences import Dependence, SetOrderFindings
from dscheck.checker.rules.audits.set_iteration import (
    MAX_PERMUTED,
    SetOrders,
    Site,
    count_rotations,
    current_orders,
)
from dscheck.checker.rules.audits.set_uses import MESSAGES, SetUses, list_entry_points
from dscheck.checker.rules.audits.surroundings import running_alone
from dscheck.checker.rules.instances import CONJUNCT, CONTINUATION, DERIVED, STEPS, Instance
from dscheck.checker.rules.slot import State, number_at
from dscheck.common.errors import ModelError
from dscheck.common.formatting import join_with_and
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding
    from dscheck.checker.rules.system import System


# For each method: the runs in the first two phases. Then the stored states for phase 2.
_FOR_SMALL_SEARCH: Final = Effort(SMALL_SEARCH, 1_000), SMALL_SEARCH
_FOR_LARGE_SEARCH: Final = Effort(30, 150), 500
_FOR_SUSPECT: Final = Effort(MAX_RUNS, MAX_RUNS), 500_000
"""For phase 3, unless the user has set a time limit. Its states are those that Python must list or search."""
_UNLIMITED: Final = Effort(inf, inf), maxsize
_MAX_ORDERS: Final = {"sample": 48, "strict": 5_040, "all": 5_040}
"""A run whose sets have more combinations of orders gets only their rotations."""
_PART: Final = 0.8
"""Of what the other audits have left of the allowance."""
_PART_FOR_SERVICES: Final = 0.6
"""Of that, for instrumenting their code."""
_MAX_SEARCHED_AGAIN: Final = 5_000_000
_MAX_STARTS: Final = 1_000
"""A `setup` with more runs is repeated only on request."""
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
    expanded: int
    """The number of states below the limit on the depth."""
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
) -> None:
    """Audit the counterexample, or else all states, and fill in `system.set_orders`.

    `mode` is that of the option `audit`, or "strict". `depth` is given if the verdict is only about the
    states up to it. `stored` is None if the search has not kept its states.

    Call it after the other audits, since its runs may meet values that no state has.

    Raises:
        NeedsPrecision: There is no counterexample, and a step depends on an order.
    """
    if report.finding is not None:
        sample_set_order(system, report, stored, budget)
        return
    _audit_search(system, report, stored, budget, mode, depth)
    require_chosen_orders(system)
    audit_setup(system, mode)
    if system.spec is not None:
        _audit_search(system.spec, report, None, budget, mode, depth)


def sample_set_order(
    system: System, report: SearchReport, stored: StoredSearch | None, budget: Budget
) -> None:
    """Only look for dependences, after a search whose verdict is not about all states."""
    if report.finding is not None:
        SetOrderAudit(system, budget, system.set_orders).check_counterexample(report.trace, report.finding)
        return
    for audited, states in ((system, stored), (system.spec, None)):
        if audited is not None:
            audit = SetOrderAudit(audited, budget, audited.set_orders)
            undecided = audit.check_sample(report.states, states)
            if audit.needs_states and not budget.is_expired:
                with suppress(ModelError):  # it is about states that the verdict does not cover
                    fresh, first, _ = _search_again(audited, SMALL_SEARCH, None, budget)
                    SetOrderAudit(fresh, budget, audited.set_orders, undecided).check_sample(
                        first.size, first
                    )


def audit_setup(system: System, mode: str) -> None:
    """Note in `system.set_orders` where the initial states depend on the order of a set."""
    model, findings = system.model, system.set_orders
    with running_alone():
        if not SetUses(model, _list_stored(system)).may_show_order([type(model).setup], (), is_step=True):
            return
        if mode == "sample" and len(model.layout.starts) + len(model.layout.repeated_starts) > _MAX_STARTS:
            findings.sampled.add("setup")
            return
        from dscheck.checker.rules.audits.setup_orders import find_setup_dependences

        findings.dependences += [Dependence(site, "setup") for site in find_setup_dependences(model)]


def require_chosen_orders(system: System) -> None:
    """Raise NeedsPrecision for the steps that depend on an order."""
    steps = {instance.name for instance in system.instances if instance.kind in STEPS}
    if dependences := [one for one in system.set_orders.dependences if one.method in steps]:
        names = frozenset(one.method for one in dependences)
        reason = f"the outcome of {join_with_and(sorted(names))} depends on the order of a set"
        raise NeedsPrecision(reason, Precision(set_orders=names), (one.site for one in dependences))


def require_saved_orders(system: System, tree: int, state: State) -> None:
    """Raise NeedsPrecision if a saved step, which has too many choices, may have chosen a set's order."""
    if (instance := system.instances[tree]).chooses_orders:
        return
    with running_alone(), instrumenting(system.model.layout) as instrumentation:
        for root in (system.model, *system.model.layout.nodes, instance.source):
            instrumentation.add(root)
        _, orders = _evaluate(Repeater(system, None), Subject(tree, state), {})
    if orders.counts:
        reason = f"the saved choices of {instance.name} may include the order of a set"
        raise NeedsPrecision(reason, Precision(set_orders=frozenset([instance.name])))


def _audit_search(
    system: System,
    report: SearchReport,
    stored: StoredSearch | None,
    budget: Budget,
    mode: str,
    depth: int | None,
) -> None:
    findings = system.set_orders
    audit = SetOrderAudit(system, budget, findings, mode=mode)
    undecided = audit.check_search(report.states, stored)
    if audit.needs_states and not budget.is_expired:
        _, size = audit.limits if mode != "sample" or audit.suspects & {*undecided} else _FOR_SMALL_SEARCH
        # To finish, it needs a limit above the number of states.
        may_finish = report.stop in ("exhausted", "depth") and report.states < min(size, _MAX_SEARCHED_AGAIN)
        with suppress(ModelError):  # it is about states that the verdict does not cover
            limit = max(SMALL_SEARCH, report.states + 1) if may_finish else SMALL_SEARCH
            is_needed = not audit.suspects.isdisjoint(undecided)
            fresh, first, is_finished = _search_again(system, limit, depth, budget, is_needed=is_needed)
            again = SetOrderAudit(fresh, budget, findings, undecided, mode)
            again.suspects |= audit.suspects
            if is_finished:
                undecided = again.check_search(first.size, first)
            else:
                again.check_sample(first.size, first)
            audit.suspects |= again.suspects
    known = {dependence.method for dependence in findings.dependences} | findings.opaque
    for name in set(undecided) - known:
        (findings.unfinished if name in audit.suspects else findings.sampled).add(name)


def _search_again(
    system: System, limit: int, depth: int | None, budget: Budget, *, is_needed: bool = False
) -> tuple[System, StoredSearch, bool]:
    """Search the first states with another system, whose footprints do not reach the result.

    Also return whether these are all. Unless that `is_needed`, the allowance may end the search.
    """
    fresh = system.create_copy()
    fresh.allowance = Part() if is_needed else system.allowance
    spec = None if fresh.spec is None else (fresh.spec.rules, fresh.spec, fresh.spec.initial)
    search = Search(fresh.rules, fresh, fresh.initial, spec=spec)
    report = fresh.search_within_allowance(search, states=limit, depth=depth, seconds=budget.seconds_left)
    fresh.allowance = system.allowance
    expanded = sum(report.stored if report.stop == "exhausted" else report.stored[:-1])
    return fresh, StoredSearch(search, sum(report.stored), expanded), report.stop in ("exhausted", "depth")


class _Comparison(NamedTuple):
    evaluations: list[Evaluation]
    has_met_set: bool

    @property
    def is_certain(self) -> bool:
        return len(self.evaluations) == 1 or _UNKNOWN not in self.evaluations


class SetOrderAudit:
    def __init__(
        self,
        system: System,
        budget: Budget,
        findings: SetOrderFindings,
        only: Container[str] | None = None,
        mode: str = "sample",
    ) -> None:
        """`only` selects methods by their names."""
        self._system, self._budget, self._findings, self._mode = system, budget, findings, mode
        self.needs_states = False
        """Whether an undecided method needs states or transitions that the search has not kept."""
        self.limits = _UNLIMITED if mode == "all" or budget.seconds_left is not None else _FOR_SUSPECT
        self._effort, size = _FOR_LARGE_SEARCH
        self._states = _States(None, size, is_reduced=False)
        self._compared: list[tuple[Subject, set[tuple[Branch, ...]]]] = []
        """Runs that have met a set, each with its branches in all orders."""
        self._dict_fillers: set[Dependence] = set()
        """The lines at which another order of a set has given a stored dict a new order of its keys."""
        self._with_skipped_orders: set[str] = set()
        with self._exclusively():  # another thread's audit may have instrumented the same functions
            self._methods, self.suspects = _select_methods(system, only)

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

    def check_search(self, state_count: int, stored: StoredSearch | None) -> list[str]:
        """Return the undecided methods. Without `stored`, only the search's own runs are used."""
        if not self._methods:
            return []
        samples = self._group_samples()
        known = [name for name in self._methods if stored is not None and name in self.suspects]
        undecided = known + self._sample(state_count, stored, samples, skipped=known)
        self._set_effort(stored, *self.limits)
        for name in [name for name in undecided if self._mode != "sample" or name in self.suspects]:
            if self._decide_thoroughly(name, samples[name], stored):
                undecided.remove(name)
            elif stored is None or (self._is_step_property(name) and not self._states.has_successors):
                self.needs_states = True
        self.needs_states &= bool(undecided)
        dependent = {name for name in self._methods if self._is_dependent(name)}
        self._findings.sampled |= self._with_skipped_orders - dependent
        return undecided

    def check_sample(self, state_count: int, stored: StoredSearch | None) -> list[str]:
        """As `check_search`, without phase 3."""
        return self._sample(state_count, stored, self._group_samples()) if self._methods else []

    def _sample(
        self,
        state_count: int,
        stored: StoredSearch | None,
        samples: dict[str, list[tuple[int, State]]],
        skipped: Container[str] = (),
    ) -> list[str]:
        if not (samples := {name: runs for name, runs in samples.items() if name not in skipped}):
            return []
        self._set_effort(stored, *(_FOR_SMALL_SEARCH if state_count <= SMALL_SEARCH else _FOR_LARGE_SEARCH))
        work = self._system.allowance.take(_PART)
        with self._instrumenting(work.take(_PART_FOR_SERVICES)) as instrumentation:
            undecided = self._decide_all(samples, work, instrumentation)
        self.needs_states &= stored is None
        return undecided

    def _set_effort(self, stored: StoredSearch | None, effort: Effort, size: int) -> None:
        is_reduced = self._system.has_symmetry or bool(self._system.trees(VIEW))
        self._effort, self._states = effort, _States(stored, size, is_reduced=is_reduced)

    def _decide_all(
        self, samples: dict[str, list[tuple[int, State]]], work: Part, instrumentation: Instrumentation
    ) -> list[str]:
        """Return the undecided methods. Those with few runs come first, and leave more to the others."""
        decided, witnesses = set(), {}
        names = sorted(samples, key=lambda name: len(samples[name]))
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
        self.suspects.update(witnesses)
        # These methods really iterate over a set. If they can be decided, they get the allowance once more.
        further = self._system.allowance.repeat() if instrumentation.is_complete else work
        for position, (name, witness) in enumerate(witnesses.items()):
            subjects = chain([witness], self._list_subjects(name), _draw(samples[name]))
            if self._decide_in_states(name, subjects, further.take(1 / (len(witnesses) - position))):
                decided.add(name)
        if not instrumentation.is_complete:
            decided = set(filter(self._is_dependent, decided))
        return [name for name in samples if name not in decided]

    def _decide_thoroughly(
        self, name: str, runs: list[tuple[int, State]], stored: StoredSearch | None
    ) -> bool:
        if self._is_step_property(name):
            with self._instrumenting():
                return self._has_all_subjects(name) and self._decide_in_states(
                    name, self._list_subjects(name)
                )
        if stored is None:
            return self._has_all_runs(name) and self._decide_in_runs(name, runs)
        with self._instrumenting():
            is_complete = self._cover_states(name, stored)
            if self._system.merges_steps and not self._is_dependent(
                name
            ):  # local steps start in no stored state
                is_complete &= self._check_method(_draw(runs)) and self._has_all_runs(name)
        return is_complete or self._is_dependent(name)

    def _cover_states(self, name: str, stored: StoredSearch) -> bool:
        """As `_check_method`, for all instances of a method in all states."""
        system, trees = self._system, self._methods[name]
        is_step = system.instances[trees[0]].kind in STEPS
        checks = {system.add_order_check(tree): tree for tree in trees}
        repeater, is_certain = Repeater(system, self._budget, self._effort.runs), True
        self._dict_fillers.clear()
        index, end = -1, stored.expanded if is_step else stored.size
        with system.encoding.key_orders.tentatively():
            while (found := stored.search.find_uncovered(list(checks), index + 1, end)) is not None:
                state = stored.search.state(index := found)
                for check in checks:
                    if system.rules.find_gap(check, state) is None:
                        continue
                    if repeater.is_over or not (
                        comparison := self._compare(repeater, Subject(checks[check], state))
                    ):
                        return False
                    if all(evaluation.branches for evaluation in comparison.evaluations):
                        # The reads may differ between runs if the members of a set are hashed by identity.
                        with suppress(Contradiction):
                            system.rules.learn(
                                check, _list_decisive_reads(system, state, comparison.evaluations), 0
                            )
                    elif not comparison.is_certain:
                        is_certain &= is_step and not system.is_within_bounds(state)
            self._check_dict_fillers(())
        return is_certain and not repeater.is_over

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
        return any(dependence.method == name for dependence in self._findings.dependences)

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
                evaluations, has_met_set = comparison
                is_certain &= comparison.is_certain
                if keeps_evaluations and has_met_set:
                    self._compared.append((subject, {one.branches for one in evaluations}))
                _cover(repeater, subject, evaluations)
            self._check_dict_fillers(path)
        return is_certain and not repeater.is_over

    def _check_dict_fillers(self, path: Sequence[EngineStep]) -> None:
        """A dict that is filled from a set hands its order on to later steps, although states ignore it."""
        if self._dict_fillers and self._system.dict_order_audit.may_depend(path, self._budget):
            self._findings.dependences += self._dict_fillers

    def _compare(self, repeater: Repeater, subject: Subject) -> _Comparison | None:
        """Evaluate the other orders of the sets. Return None after a dependence."""
        name, key_orders = self._system.instances[subject.tree].name, self._system.encoding.key_orders
        known = key_orders.count, len(key_orders.reordered_tables)
        expected, first = _evaluate(repeater, subject, {})
        evaluations, has_fixed_order = [expected], first.has_fixed_order
        for picks in self._list_variations(name, first.counts):
            if repeater.is_over:
                break
            varied, orders = _evaluate(repeater, subject, picks)
            sites = list(orders.sites)
            if sites and _differs(varied, expected):
                # Several lines may iterate over the set. Name those that make a difference on their own.
                alone = [
                    one for one in sites if _differs(_evaluate(repeater, subject, picks, one)[0], expected)
                ]
                self._findings.dependences += [Dependence(site, name) for site in alone or sites]
                return None
            if (current := (key_orders.count, len(key_orders.reordered_tables))) != known:
                known = current
                self._dict_fillers.update(Dependence(site, name) for site in sites)
            evaluations.append(varied)
            has_fixed_order |= orders.has_fixed_order
        if has_fixed_order:
            self._findings.opaque.add(name)
        return _Comparison(evaluations, first.has_met_set)

    def _list_variations(self, name: str, sizes: dict[int, int]) -> list[dict[int, int]]:
        """Return the picks for all other orders, or for the rotations of each set and the reverse of all."""
        counts = [factorial(min(size, MAX_PERMUTED + 1)) for size in sizes.values()]
        if prod(counts) <= _MAX_ORDERS[self._mode]:
            combined = sorted(product(*map(range, counts)), key=sum)[1:]
            return [
                {number: pick for number, pick in zip(sizes, one, strict=True) if pick} for one in combined
            ]
        self._with_skipped_orders.add(name)
        variations = [
            {number: pick} for number, size in sizes.items() for pick in range(1, count_rotations(size))
        ]
        variations.sort(key=lambda picks: max(picks.values()))
        if len(sizes) > 1:
            variations.insert(len(sizes), dict.fromkeys(sizes, 1))
        return variations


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
    if _have_same_effects(evaluations):
        branches = [branch._replace(written=frozenset()) for branch in branches]
    repeater.cover(subject, repeater.list_slots(branches))


def _have_same_effects(evaluations: Sequence[Evaluation]) -> bool:
    """Equal effects give the same state. Others may, as the removals of two absent members do."""
    return len({frozenset(branch.result for branch in one.branches) for one in evaluations}) == 1


def _list_decisive_reads(system: System, state: State, evaluations: Sequence[Evaluation]) -> Path:
    """Return the observations that decide whether these have the same outcome, with their results."""
    reads = dict(read for evaluation in evaluations for read in evaluation.reads)
    if not _have_same_effects(evaluations):
        slots = system.encoding.slots.all()
        for slot in sorted(
            {slot for one in evaluations for branch in one.branches for slot in branch.written}
        ):
            reads[slots[slot].observation.number] = number_at(state, slot)
    return list(reads.items())


def find_suspects(system: System) -> set[str]:
    """Return the methods that `audit_set_order` would test in all states."""
    with system.surroundings.preserve() if system.surroundings else nullcontext():
        methods, suspects = _select_methods(system, None)
    return suspects & methods.keys()


def _select_methods(system: System, only: Container[str] | None) -> tuple[dict[str, list[int]], set[str]]:
    """Return the trees of each method that may show the order of a set, and the suspects among these."""
    trees: defaultdict[str, list[int]] = defaultdict(list)
    for tree, instance in enumerate(system.instances):
        is_open = instance.kind not in (CONTINUATION, CONJUNCT, *DERIVED) and not instance.chooses_orders
        if is_open and (only is None or instance.name in only):
            trees[instance.name].append(tree)
    uses = SetUses(system.model, _list_stored(system))

    def may_show_order(instances: list[Instance]) -> bool:
        kind, arguments = instances[0].kind, [argument for one in instances for argument in one.args]
        # A handler's instance has its message, unless it has a FIFO channel or takes a batch.
        names = [MESSAGES] if kind == "receive" and not isinstance(arguments[-1], Message) else []
        return uses.may_show_order([*list_entry_points(instances), *arguments], names, is_step=kind in STEPS)

    names = [name for name, own in trees.items() if may_show_order([system.instances[tree] for tree in own])]
    if not names:
        return {}, set()
    from dscheck.checker.rules.audits.key_uses.methods import find_set_order_uses  # few models get here

    free, located = find_set_order_uses(system, names)
    return {name: trees[name] for name in names if name not in free}, located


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
            search, size, *_ = self._stored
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
