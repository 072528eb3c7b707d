"""Adds and drops lemmas until the invariants are inductive."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from dscheck.checker.proof.all_sizes.inference.certificate import discharge
from dscheck.checker.proof.all_sizes.inference.finite import Counterexample, FiniteInstance, UnsatCore
from dscheck.checker.proof.all_sizes.inference.lemmas import Invariant, translate_cube
from dscheck.checker.proof.all_sizes.inference.separation import Sample, Separator
from dscheck.checker.proof.all_sizes.logic.solver import TextSolver
from dscheck.checker.proof.all_sizes.logic.terms import FALSE
from dscheck.checker.proof.all_sizes.logic.work import OutOfWork
from dscheck.checker.proof.all_sizes.samples.instances import find_size
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported

if TYPE_CHECKING:
    from dscheck.checker.proof.all_sizes.inference.atoms import Grammar
    from dscheck.checker.proof.all_sizes.translation.system import Step, TransitionSystem


class _Level(NamedTuple):
    nodes: int
    entries: int
    negatives: int = 0
    """How many further negative integers there are. A small negative index is still valid."""


_LEVELS: Final = (_Level(2, 2), _Level(3, 3), _Level(5, 3, 3), _Level(6, 6, 3))
"""The small instances. Lemmas about a majority of three nodes seldom hold for five."""
_TIDYING_SHARE: Final = 0.3
_CHEAP_LEVELS: Final = 2
_ALL_LEVELS: Final = len(_LEVELS)


class Obligation(NamedTuple):
    invariant: Invariant
    step: Step


class Stuck(Exception):  # noqa: N818 - an outcome of the proof, not an error
    """No lemma excludes a CTI of a property."""


class Unconfirmed(Exception):  # noqa: N818 - an outcome of the proof, not an error
    """The invariants are inductive in small instances, but Z3 does not show that for all."""

    def __init__(self, obligation: Obligation) -> None:
        self.obligation = obligation


@dataclass
class _Progress:
    levels: int = 0
    """The number of small instances in which the obligation holds."""
    support: list[Invariant] = field(default_factory=list)
    """The invariants that it needs there."""


class Induction:
    """A pool of invariants, which starts with the goals and the hints, and changes with each CTI."""

    def __init__(
        self,
        system: TransitionSystem,
        goals: Sequence[Invariant],
        hints: Sequence[Invariant],
        grammar: Grammar,
        tier: int,
        samples: Sequence[Sample],
    ) -> None:
        """The `hints` are the user's lemmas."""
        self._system, self._goals, self._hints, self._grammar = system, goals, hints, grammar
        self._work, self._steps = system.program.work, [system.initial, *system.steps]
        self._separator = Separator(grammar, tier, samples, self._work)
        self._pool = [*goals, *hints]
        """The invariants that are assumed."""
        self._progress: dict[Obligation, _Progress] = {}
        self._instances: dict[int, FiniteInstance | None] = {}
        self._random = np.random.default_rng(0)
        self._solver = TextSolver(self._work, has_quantifiers=True)
        first = samples[0].tables.ints
        self._ints = range(min(first.start, -1) - 1, min(max(first.stop, 7), 12))
        self.blocker: tuple[Invariant, Counterexample] | None = None
        """The last CTI of a goal."""

    def run(self) -> dict[Obligation, str]:
        """Return a script for each obligation that is not trivial. Raises Stuck, Unconfirmed or OutOfWork."""
        for levels in range(_CHEAP_LEVELS, _ALL_LEVELS + 1):
            self._close(levels)
            progress = {one: _Progress(p.levels, p.support) for one, p in self._progress.items()}
            try:
                with self._work.beyond_share():
                    with suppress(OutOfWork), self._work.limited_to(_TIDYING_SHARE):
                        self._drop_redundant(levels)
                    return self._add_hints(self._certify(self._list_needed()))
            except Unconfirmed:
                if levels == _ALL_LEVELS:
                    raise
            self._progress = progress
        raise AssertionError

    def _get_progress(self, invariant: Invariant, step: Step) -> _Progress:
        return self._progress.setdefault(Obligation(invariant, step), _Progress())

    def _list_needed(self) -> list[Invariant]:
        needed = dict.fromkeys(self._goals)
        pending = list(needed)
        while pending:
            invariant = pending.pop()
            for step in self._steps:
                new = [one for one in self._get_progress(invariant, step).support if one not in needed]
                needed |= dict.fromkeys(new)
                pending += new
        return [one for one in self._pool if one in needed]

    def _make_instance(self, level: _Level) -> FiniteInstance | None:
        if (size := find_size(self._system, level.nodes)) is None:
            return None
        keeps_messages = self._system.model.network == "persistent"
        entries = 2 * level.entries if keeps_messages else level.entries
        stop = max([self._ints.stop, *(value + 2 for value in size.values())])
        return FiniteInstance(self._system, size, entries, range(self._ints.start - level.negatives, stop))

    def _find_counterexample(
        self, obligation: Obligation, level: int, pool: Sequence[Invariant]
    ) -> Counterexample | UnsatCore:
        invariant, step = obligation
        if level not in self._instances:
            self._instances[level] = self._make_instance(_LEVELS[level])
        instance, failure = self._instances[level], invariant.find_failure(self._system, step)
        if instance is None or failure is FALSE:
            return UnsatCore()
        return instance.find_counterexample(step, failure, () if step is self._system.initial else pool)

    # -- in small instances

    def _list_open(self, levels: int) -> Iterator[tuple[tuple[int, ...], Obligation]]:
        """Yield the obligations with ranks: first the initial states, cheap instances, and new lemmas."""
        for age, invariant in enumerate(reversed(self._list_needed())):
            for step in self._steps:
                if (done := self._get_progress(invariant, step).levels) < levels:
                    rank = step is not self._system.initial, done >= _CHEAP_LEVELS, age, done
                    yield rank, Obligation(invariant, step)

    def _close(self, levels: int) -> None:
        """Make the needed invariants inductive in the first instances."""
        while first := min(self._list_open(levels), key=lambda ranked: ranked[0], default=None):
            _, (invariant, _) = first
            for step in self._steps[: 1 if first[1].step is self._system.initial else None]:
                progress = self._get_progress(invariant, step)
                if progress.levels != first[0][-1]:
                    continue
                result = self._find_counterexample(Obligation(invariant, step), progress.levels, self._pool)
                if isinstance(result, Counterexample):
                    self._refine(invariant, result)
                    break
                progress.levels += 1
                progress.support = list(dict.fromkeys([*result.invariants, *progress.support]))

    def _refine(self, invariant: Invariant, cti: Counterexample) -> None:
        if invariant in self._goals:
            self.blocker = invariant, cti
        if cti.step is not self._system.initial and (lemma := self._exclude(cti)) is not None:
            self._pool.append(lemma)
            return
        after = cti.find_successor()
        refuted = [one for one in self._pool if one is invariant or not after.evaluate(one.term).all()]
        if goal := next((one for one in refuted if one in self._goals), None):
            self.blocker = goal, cti
            raise Stuck
        self._separator.add_reachable(after)
        self._pool = [one for one in self._pool if one not in refuted]
        for progress in self._progress.values():
            if any(one in refuted for one in progress.support):
                progress.levels, progress.support = 0, []

    def _exclude(self, cti: Counterexample) -> Invariant | None:
        if (cube := self._separator.separate(cti.list_variants(self._random))) is None:
            return None
        try:
            lemma = translate_cube(self._system, self._grammar, cube)
        except Unsupported:
            return None
        return None if cti.state.evaluate(lemma.term).all() else lemma

    def _drop_redundant(self, levels: int) -> None:
        """Drop the inferred lemmas that the others do not need, the longest first."""
        inferred = [one for one in self._list_needed() if one.source]
        for candidate in sorted(inferred, key=lambda one: -len(one.source.expression if one.source else "")):
            needed = self._list_needed()
            rest = [one for one in needed if one is not candidate]
            users = [Obligation(one, step) for one in rest for step in self._steps]
            supports = {}
            for obligation in (one for one in users if candidate in self._get_progress(*one).support):
                result = self._find_counterexample(obligation, levels - 1, rest)
                if isinstance(result, Counterexample):
                    break
                supports[obligation] = list(result.invariants)
            else:
                for obligation, support in supports.items():
                    self._progress[obligation] = _Progress(levels, support)

    # -- for all sizes

    def _discharge(self, obligation: Obligation, assumed: Sequence[Invariant]) -> str | None:
        invariant, step = obligation
        if (failure := invariant.find_failure(self._system, step)) is FALSE:
            return ""
        likely = [one for one in self._get_progress(invariant, step).support if one in assumed]
        others = [one for one in assumed if one not in likely and step is not self._system.initial]
        return discharge(self._system, self._solver, failure, likely, others)

    def _certify(self, invariants: Sequence[Invariant]) -> dict[Obligation, str]:
        scripts = {}
        for obligation in (Obligation(one, step) for one in invariants for step in self._steps):
            if (script := self._discharge(obligation, invariants)) is None:
                raise Unconfirmed(obligation)
            scripts[obligation] = script
        return scripts

    def _add_hints(self, scripts: dict[Obligation, str]) -> dict[Obligation, str]:
        """Prove the user's other lemmas too, as far as they are inductive with the rest (Houdini)."""
        proved = list(dict.fromkeys(invariant for invariant, _ in scripts))
        hints = [one for one in self._hints if one not in proved]
        while hints:
            added = {}
            try:
                for obligation in (Obligation(one, step) for one in hints for step in self._steps):
                    if (script := self._discharge(obligation, [*proved, *hints])) is None:
                        hints.remove(obligation.invariant)
                        break
                    added[obligation] = script
                else:
                    return scripts | added
            except OutOfWork:
                break
        return scripts
