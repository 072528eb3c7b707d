"""The loop that the audits share: it selects the runs to repeat, counts them, and finds their outcomes.

An audit uses it like this:

    for subject in repeater.select(subjects):
        usual = repeater.evaluate(subject)
        with some_variation():
            varied = repeater.evaluate(subject)
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from itertools import chain, zip_longest
from math import inf
from operator import itemgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.rules.audits.allowance import Part, estimate_run
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.slot import State, pad_state, trim_state
from dscheck.common.errors import ModelError
from dscheck.common.limits import Budget, raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.runs.footprint import Footprint

_Projections = tuple[Callable[[State], Hashable], set[Hashable]]

SMALL_SEARCH: Final = 3_000
"""A search with at most this many states gets longer audits."""
MAX_RUNS: Final = 100_000
"""For the complete test of one method, unless the user has set a time limit. They take 10 to 20 s."""


def limit_runs(budget: Budget) -> float:
    """Return how many runs a test may take that the verdict needs."""
    return MAX_RUNS if budget.seconds_left is None else inf


class Effort(NamedTuple):
    probes: float
    """The runs that find out which methods iterate over a dict or set."""
    runs: float
    """The runs that compare the outcomes of those."""


class Subject(NamedTuple):
    """A method in a state, or a step property on a transition."""

    tree: int
    state: State
    after: State | None = None
    picks: Sequence[int] = ()
    """For an audit that repeats only one combination of choices."""


class Branch(NamedTuple):
    """What a run has depended on, for one combination of its choices."""

    observations: frozenset[int]
    result: object
    """The number of its effects or of its result, or the class of its exception."""
    written: frozenset[int]

    def follows_from(self, other: Branch) -> bool:
        return self.result == other.result and self.observations <= other.observations


class Evaluation(NamedTuple):
    outcome: object
    branches: tuple[Branch, ...] = ()
    reads: Sequence[tuple[int, int]] = ()
    """The observations of all branches in one state, in order, each with its result."""


def interleave[T](groups: Iterable[Iterable[T]]) -> Iterator[T]:
    """Take the subjects of an audit from all groups in turn, so that a short audit has some of each."""
    return filter(None, chain.from_iterable(zip_longest(*groups)))


class Repeater:
    def __init__(
        self, system: CompiledModel, budget: Budget | None, runs: float = inf, work: Part | None = None
    ) -> None:
        """The repeater is over after the user's time, the number of `runs`, or its part of the allowance."""
        self.system, self._budget, self.runs_left, self._work = system, budget, runs, work or Part()
        self.has_left_out = False
        """Whether a limit has ended `select` before its last subject."""
        self._covered: defaultdict[int, dict[tuple[int, ...], _Projections]] = defaultdict(dict)
        """For each tree, and the slots that one of its comparisons depends on: their values in such runs."""

    @property
    def is_over(self) -> bool:
        is_expired = self._budget is not None and self._budget.is_expired
        return self.runs_left <= 0 or self._work.is_used_up or is_expired

    def charge(self, tree: int, runs: int) -> None:
        """Count runs that the caller has made itself."""
        self.runs_left -= runs
        self._work.charge(runs * estimate_run(self.system.instances[tree]))

    def select(self, subjects: Iterable[Subject]) -> Iterator[Subject]:
        """Yield those that are not covered, until it is over."""
        for subject in subjects:
            for project, values in self._covered[subject.tree].values():
                if self._project(subject, project) in values:
                    break
            else:
                if self.is_over:
                    self.has_left_out = True
                    return
                yield subject

    def cover(self, subject: Subject, slots: set[int]) -> None:
        """Leave out the later subjects of this tree that have the same values in these slots."""
        used = tuple(sorted(slots))
        project: Callable[[State], Hashable] = itemgetter(*used) if used else lambda _: ()
        _, values = self._covered[subject.tree].setdefault(used, (project, set()))
        values.add(self._project(subject, project))

    def forget_covered(self) -> None:
        self._covered.clear()

    def _project(self, subject: Subject, project: Callable[[State], Hashable]) -> Hashable:
        try:
            return project(subject.state), subject.after is None or project(subject.after)
        except IndexError:
            count = self.system.rules.slot_count()
            after = subject.after is None or project(pad_state(subject.after, count))
            return project(pad_state(subject.state, count)), after

    def list_slots(self, branches: Iterable[Branch], ignored: frozenset[int] = frozenset()) -> set[int]:
        """Return the slots that some runs have written or read, other than by the `ignored` observations."""
        slots: set[int] = set()
        for branch in branches:
            observed = map(self.system.encoding.slots.observed_slots, branch.observations - ignored)
            slots.update(branch.written, *observed)
        return slots

    def evaluate(self, subject: Subject) -> Evaluation:
        """A method's outcome is the set of those of its enabled combinations of choices."""
        system, (tree, state, after, _) = self.system, subject
        try:
            if after is not None:
                self.charge(tree, 1)
                return self._check_step(tree, state, after)
            footprints = list(system.runs(tree, state))
        except NeedsPrecision:
            self.charge(tree, 1)
            raise
        except ModelError:
            self.charge(tree, 1)
            return Evaluation(ModelError)
        self.runs_left -= len(footprints)
        self._work.charge(sum(estimate_run(system.instances[tree], one) for one in footprints))
        outcomes = frozenset(_to_outcome(system, tree, state, footprint) for footprint in footprints)
        reads = [read for footprint in footprints for read in footprint.path if read[0] >= 0]
        return Evaluation(
            outcomes - {None}, tuple(_to_branch(system, tree, one) for one in footprints), reads
        )

    def _check_step(self, tree: int, before: State, after: State) -> Evaluation:
        with self.system.reading_step(before, after) as run:
            try:
                outcome: object = bool(self.system.instances[tree].perform(run))
            except ModelError:
                raise
            except (Exception, SystemExit) as error:
                raise_if_out_of_memory(error)
                outcome = type(error)
        observations = frozenset(observation for observation, _ in (*run.earlier.path, *run.path))
        return Evaluation(outcome, (Branch(observations, outcome, frozenset()),))


def _to_outcome(system: CompiledModel, tree: int, state: State, footprint: Footprint) -> object:
    if footprint.error is not None:
        return type(footprint.error)
    if footprint.leaf < 0:
        return None
    kind = system.instances[tree].kind
    if kind == "refines" and system.spec is not None:
        return trim_state(system.spec.encoding.slots.apply((), *footprint.effects))
    if kind not in STEPS:
        return footprint.leaf
    return trim_state(system.encoding.slots.apply(state, *footprint.effects))


def _to_branch(system: CompiledModel, tree: int, footprint: Footprint) -> Branch:
    writes, updates = footprint.effects if system.instances[tree].kind in STEPS else ((), ())
    return Branch(
        frozenset(observation for observation, _ in footprint.path if observation >= 0),
        footprint.leaf if footprint.error is None else type(footprint.error),
        frozenset([*(slot for slot, _ in writes), *map(system.encoding.slots.updated_slot, updates)]),
    )
