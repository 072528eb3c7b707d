"""Decides what each seed runs: a new plan, or a variation of an earlier run that reached something rare.

A variation repeats its parent up to a feature that few runs have, such as "sent a vote, then crashed", and
then draws other calls and faults.

A seed must be the same run for any number of workers, and wherever the search began. So each seed has a fixed
set of possible parents. Seeds come in independent *series* of 50, with *generations* of 10:

    seeds       variations     their possible parents
    0 to 9      none
    10 to 19    12, 14, 18     0 to 9
    20 to 29    22, 24, 28     0 to 19
    ...
    50 to 59    none, since a new series begins

A search that begins at seed 12 thus runs 0 to 9 first, without counting them.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from random import Random
from typing import Final, NamedTuple

from dscheck.harness.plan import CallStep
from dscheck.simulation.drawing.plan import draw_plan, vary_plan
from dscheck.simulation.drawing.points.aiming import SERIES, Aiming
from dscheck.simulation.drawing.points.coverage import Coverage
from dscheck.simulation.drawing.points.discovery import discover
from dscheck.simulation.drawing.points.episodes import AimedPlan
from dscheck.simulation.drawing.points.follow_ups import Feedback
from dscheck.simulation.drawing.rules import OpenPlan
from dscheck.simulation.drawing.shapes import draw_shape
from dscheck.simulation.search.features import Feature, Occurrence, find_features
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Run

GENERATION: Final = 10
_VARIATIONS: Final = (2, 4, 8)
"""The positions of the variations in each generation but the first."""


class Draft(NamedTuple):
    """The input of a run."""

    settings: Settings
    plan: OpenPlan


class Parent(NamedTuple):
    """What a variation or an aimed run needs of an earlier run."""

    settings: Settings
    plan: OpenPlan
    """Its fault rules, and all steps that they led to."""
    features: Mapping[Feature, Occurrence]
    """An aimed run has none, and so is not varied."""
    feedback: Feedback = Feedback()

    @classmethod
    def of(cls, draft: Draft, run: Run) -> Parent:
        if isinstance(draft.plan, AimedPlan):
            survey = draft.plan.survey
            feedback = Feedback([*discover(run, survey)] if survey else [], Coverage.of(run).hits)
            return cls(draft.settings, OpenPlan(run.plan.seed, ()), {}, feedback)
        return cls(draft.settings, replace(draft.plan, steps=run.plan.steps), find_features(run))


def find_cheap_start(seed: int) -> int:
    """Return where to begin a search without a fixed end, so that few earlier seeds must run as parents.

    That is the seed itself in the first two generations of its series, and otherwise the next series.

    >>> find_cheap_start(115), find_cheap_start(135)
    (115, 150)
    """
    return seed if seed % SERIES < 2 * GENERATION else seed - seed % SERIES + SERIES


class Seeds:
    """Hands out the drafts for a range of seeds, and for the earlier ones on which they depend.

    The caller gives each draft from `take` to a worker, and calls `add` when that run has ended. Several runs
    may be under way at once. For a range that begins at 12:

    1. The first `take` finds that 12 lacks its parents, and postpones it. It returns 0 instead, and the next
       calls return 1 to 9.
    2. While these still run, `take` goes on with 13, postpones 14, and returns 15.
    3. Once `add` has been called for all of 0 to 9, `take` returns 12 and 14.
    4. Seeds 10 and 11 are handed out only when 22 needs them.

    Without `varies`, every seed is a new plan, and none is postponed. A seed to which `aiming` gives aims is
    no variation, and has the parents that `aiming` names. The `stored` seeds are not handed out: the caller
    adds their results from a checkpoint.
    """

    def __init__(
        self,
        settings: Settings,
        seeds: range,
        *,
        varies: bool,
        aiming: Aiming | None = None,
        stored: Collection[int] = (),
    ) -> None:
        self._settings, self._varies, self.range, self._aiming = settings, varies, seeds, aiming
        self._upcoming: Iterator[int] = (seed for seed in seeds if seed not in stored)
        self.first_new = next((seed for seed in seeds if seed not in stored), seeds.stop)
        self._postponed: list[int] = []
        """The variations that wait for their possible parents, in order."""
        self._unrun_earlier = [
            seed for seed in range(seeds.start - seeds.start % SERIES, seeds.start) if seed not in stored
        ]
        """The seeds of the first series that lie before the range, and have not been handed out."""
        self._ended = defaultdict[int, dict[int, Parent | None]](dict)
        """The runs that have ended, by their series and their seed. A run that was cut short is None."""

    @property
    def is_waiting(self) -> bool:
        """Whether some variation waits for runs that have been handed out."""
        return bool(self._postponed)

    def take(self) -> Draft | None:
        """Return the draft of a seed that can run now. None means that all are handed out, or must wait."""
        seed = self._take_seed()
        return None if seed is None else self._draw(seed)

    def _take_seed(self) -> int | None:
        """Prefer a postponed variation, then an earlier seed that one needs, then the next of the range."""
        for seed in self._postponed:
            if self._is_ready(seed):
                self._postponed.remove(seed)
                return seed
        if self._needs_earlier_seed():
            return self._take_earlier_seed()
        for seed in self._upcoming:
            if self._is_ready(seed):
                return seed
            self._postponed.append(seed)
            if self._needs_earlier_seed():
                return self._take_earlier_seed()
        return None

    def _take_earlier_seed(self) -> int | None:
        """Take the lowest seed before the range, unless it is a variation that must wait too."""
        return self._unrun_earlier.pop(0) if self._is_ready(self._unrun_earlier[0]) else None

    def _needs_earlier_seed(self) -> bool:
        """Whether the first postponed variation depends on a seed before the range that has yet to run."""
        if not (self._postponed and self._unrun_earlier):
            return False
        return self._unrun_earlier[0] <= max(self._list_possible_parents(self._postponed[0]))

    def add(self, seed: int, parent: Parent | None) -> None:
        """Note that the run of a seed has ended. `parent` is None if it was cut short."""
        ended = self._ended[seed // SERIES]
        ended[seed] = parent
        if len(ended) == SERIES:  # no seed needs this series any more
            del self._ended[seed // SERIES]

    def stop_at(self, end: int) -> None:
        """Hand out no seed from this one on."""
        self._upcoming = takewhile(lambda seed: seed < end, self._upcoming)
        self._postponed = [seed for seed in self._postponed if seed < end]

    def _list_possible_parents(self, seed: int) -> Sequence[int]:
        if self._aiming and self._aiming.is_aimed(seed):
            return self._aiming.list_parents(seed)
        if not self._varies or seed % GENERATION not in _VARIATIONS:
            return range(0)
        return range(seed - seed % SERIES, seed - seed % GENERATION)

    def _is_ready(self, seed: int) -> bool:
        return all(other in self._ended[seed // SERIES] for other in self._list_possible_parents(seed))

    def _draw(self, seed: int) -> Draft:
        """Return a variation if the seed has a parent with a usable feature, and otherwise a new plan."""
        ended = self._ended[seed // SERIES]
        parents = {other: parent for other in self._list_possible_parents(seed) if (parent := ended[other])}
        if self._aiming and self._aiming.is_aimed(seed):
            feedback = {other: parent.feedback for other, parent in parents.items()}
            return Draft(*self._aiming.draw(seed, feedback))
        if draft := _vary([parent for parent in parents.values() if parent.features], seed):
            return draft
        settings = draw_shape(self._aiming.fit_load(self._settings) if self._aiming else self._settings, seed)
        return Draft(settings, draw_plan(settings, seed))


def _vary(parents: Sequence[Parent], seed: int) -> Draft | None:
    """Return a draft that repeats a run up to one of its features; None if there is no such feature.

    A feature is more likely to be chosen if few of the runs have it. The repeated part costs as much as the
    first time, so it is also more likely if it comes early in a small run. For example, take a feature that 2
    runs have, after a quarter of a run of 100 calls. Its weight in that run is 0.75 / 2**2 / 100. A feature
    after the last call is not used, since no calls remain to vary.
    """
    counts = Counter(feature for parent in parents for feature in parent.features)
    choices, weights = [], []
    for parent in parents:
        end = max(step.time for step in parent.plan.steps if isinstance(step, CallStep))
        for feature, occurrence in parent.features.items():
            if occurrence.time < end:
                choices.append((parent, occurrence))
                remaining_share = 1 - occurrence.time / end
                weights.append(remaining_share / counts[feature] ** 2 / parent.settings.calls)
    if not choices:
        return None
    rng = Random(f"{seed} parent")
    [(parent, occurrence)] = rng.choices(choices, weights)
    # The runs differ from just after the feature, and new faults may aim at the node that showed it.
    plan = vary_plan(parent.settings, parent.plan, seed, start=occurrence.time + 1, target=occurrence.node)
    return Draft(parent.settings, plan)
