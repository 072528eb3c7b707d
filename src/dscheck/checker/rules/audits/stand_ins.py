"""Finds methods that get another result from a stand-in than from a built-in container, without an error.

    self.saved = yaml.dump(self.settings)       the library tests `type(x)`, and writes a proxy in another way

The audit repeats the runs of a counterexample, and a sample of the others, on real objects
(notation/stand_ins.py). A run that reads nothing of a proxy has one footprint for all states. So each method
is also tried in the states in which the search has run other methods.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain, islice, pairwise
from random import Random
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.notation.stand_ins import compare_outcomes
from dscheck.checker.rules.audits.repetition import Repeater, Subject, interleave
from dscheck.checker.rules.instances import CONTINUATION, DERIVED, PREDICATES, STEPS
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import State

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.audits.allowance import Part
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.runner import DirectRunner
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.common.limits import Budget

_RUNS_PER_METHOD: Final = 2
_CALLS_PER_RUN: Final = 200
"""Of each of the two kinds of runs, a method gets `_RUNS_PER_METHOD`. They share one more for this many runs
of the search."""
_MAX_SHARED_RUNS: Final = 100
"""A large search makes mostly direct runs, which cost a small part of what a comparison does."""
_FACTOR_IF_ALL: Final = 20
_EARLIER_RUNS: Final = 20
"""The most runs of properties in the states of a counterexample before its last."""
_MAX_CHOICES: Final = 4
"""In a run that the search has not made, this many choices take a random option."""


class StandInAudit:
    def __init__(self, system: CompiledModel, direct: DirectRunner) -> None:
        self._system, self._direct = system, direct
        self._counts: Counter[str] = Counter()
        self._samples: defaultdict[str, list[Subject]] = defaultdict(list)

    def sample(self, tree: int, state: State, footprint: Footprint) -> None:
        """Keep the enabled runs number 1, 2, 4, 8, ... of each method."""
        if footprint.leaf != DISABLED:
            name = self._system.instances[tree].name
            self._counts[name] += 1
            if self._counts[name].bit_count() == 1:
                self._samples[name].append(Subject(tree, state, picks=footprint.run.picks))

    def run(self, path: Sequence[EngineStep], budget: Budget, mode: str, work: Part) -> None:
        """Raise NeedsPrecision if an outcome differs. With the `mode` "none", only `path` is audited."""
        for subject in self._list_along(path):
            self._compare(subject)
        if mode == "none":
            return
        methods = self._group_trees()
        shared = min(self._system.python_calls // _CALLS_PER_RUN, _MAX_SHARED_RUNS)
        count = _RUNS_PER_METHOD * len(methods) + shared
        count *= _FACTOR_IF_ALL if mode == "all" else 1
        repeated = interleave(reversed(samples) for samples in self._samples.values())
        states = self._list_expanded_states()
        crossed = interleave(self._cross(trees, states) for trees in methods)
        repeater = Repeater(self._system, budget, work=work)
        for subject in repeater.select(interleave([islice(repeated, count), islice(crossed, count)])):
            self._compare(subject)
            repeater.charge(subject.tree, 2)

    def check_step(self, tree: int, state: State, picks: Sequence[int]) -> None:
        """As `run`, for one step alone."""
        self._compare(Subject(tree, state, picks=picks))

    def _compare(self, subject: Subject) -> None:
        tree, state, after, picks = subject
        states = state, state if after is None else after
        if self._calls_model(tree):
            compare_outcomes(partial(self._system.run_decoded, tree, states, picks))

    def _calls_model(self, tree: int) -> bool:
        instance = self._system.instances[tree]
        return instance.kind not in (*DERIVED, CONTINUATION, "fault", *MONITORED)

    def _list_along(self, path: Sequence[EngineStep]) -> Iterator[Subject]:
        for (_, _, before), (tree, picks, _) in pairwise(path):
            yield Subject(tree, before, picks=picks)
        # A property may also fail earlier than the search has found, so go back from the last state.
        states = [state for _, _, state in (*path[:1], *path)]
        trees = self._system.trees(*PREDICATES, "every_step", "refines")
        runs = (Subject(tree, before, state) for state, before in pairwise(states[::-1]) for tree in trees)
        yield from islice(runs, len(trees) + _EARLIER_RUNS)

    def _group_trees(self) -> list[list[int]]:
        trees: defaultdict[str, list[int]] = defaultdict(list)
        for tree, instance in enumerate(self._system.instances):
            if self._calls_model(tree):
                trees[instance.name].append(tree)
        return list(trees.values())

    def _list_expanded_states(self) -> list[State]:
        """Return some states in which the search has run a step, the fullest first.

        In a state beyond a bound, a step might share or reorder what it never does in the search.
        """
        tracked = ((one.tree, one.state) for samples in self._samples.values() for one in samples)
        runs = chain(tracked, self._direct.list_sampled_runs())
        states = {tuple(state): None for tree, state in runs if self._system.instances[tree].kind in STEPS}
        return sorted(states, key=sum, reverse=True)

    def _cross(self, trees: list[int], states: list[State]) -> Iterator[Subject]:
        """Yield runs of one method: in each state with a random instance, and then with the next ones."""
        random = Random(0)
        deliveries = [(tree, self._system.instances[tree].delivery) for tree in trees]

        def list_in(state: State) -> Iterator[Subject]:
            possible = [
                tree for tree, delivery in deliveries if delivery is None or delivery.presence.evaluate(state)
            ]
            for tree in random.sample(possible, len(possible)):
                yield Subject(tree, state, picks=[random.randrange(1 << 16) for _ in range(_MAX_CHOICES)])

        return interleave(map(list_in, states))
