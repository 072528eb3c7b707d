"""Dynamic partial-order reduction: runs only the schedules that order conflicting segments differently.

At each choice, the search first takes one option. It adds another only if some run shows that a later segment
of that actor conflicts with the one that was taken. The options of a choice then form a persistent set
(Flanagan and Godefroid, "Dynamic partial-order reduction for model checking software", POPL 2005). Sleep sets
keep two branches from trying the same orders.

Footprints may be too large, and by different amounts in different runs. So each conflict counts, and not only
those that no other conflict implies. And a choice keeps the sleep set with which it was first reached.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from heapq import heappop, heappush
from itertools import count

from dscheck.testing.handlers.databases.footprints import NOTHING, Footprint
from dscheck.testing.handlers.execution.segments import DISTANT_TIMER, Segment
from dscheck.testing.scheduling.actors import EVENT, SLEEPER, Actor
from dscheck.testing.scheduling.schedules import Schedule

_SleepSet = Mapping[Actor, Footprint]
"""The actors whose next segment another branch has put first, each with the footprint of that segment."""


@dataclass(eq=False)
class _Choice:
    schedule: Schedule
    """The deviations before it."""
    index: int
    options: Sequence[Actor]
    sleep_set: _SleepSet
    preemptions: int
    """Of `schedule`."""
    default_preempts: bool
    """Whether the actor before it could go on, so that another option is a preemption."""
    wanted: set[int] = field(default_factory=set)
    explored: dict[Actor, Footprint] = field(default_factory=dict)
    """The first segments of the options that have run."""

    def list_awake(self) -> list[int]:
        skipped = {*self.sleep_set, DISTANT_TIMER}
        return [option for option, actor in enumerate(self.options) if actor not in skipped]


class Reduction:
    """`run` runs a schedule, and returns its segments, or None if they are not known."""

    def __init__(self, run: Callable[[Schedule], Sequence[Segment] | None]) -> None:
        self._run = run
        self._choices: dict[tuple[Schedule, int], _Choice] = {}
        self._queue: list[tuple[int, int, Schedule]] = [(0, 0, ())]
        """A heap of the schedules to run. Those with fewer preemptions come first."""
        self._numbers = count(1)

    @property
    def has_skipped_timer(self) -> bool:
        return any(DISTANT_TIMER in choice.options for choice in self._choices.values())

    def explore(self, max_runs: int) -> bool:
        """Return whether the runs have covered all schedules. It gives up once it needs over `max_runs`."""
        while 0 < len(self._queue) <= max_runs:
            preemptions, _, schedule = heappop(self._queue)
            max_runs -= 1
            if (segments := self._run(schedule)) is None:
                return False
            if (path := self._follow(schedule, preemptions, segments)) is None:
                return False
            self._reverse_conflicts(path)
        return not self._queue

    def _follow(
        self, schedule: Schedule, preemptions: int, segments: Sequence[Segment]
    ) -> list[tuple[Segment, _Choice | None]] | None:
        """Return the segments with their choices, up to the first that another branch covers.

        Return None if the run does not repeat the one that it extends.
        """
        path: list[tuple[Segment, _Choice | None]] = []
        sleep_set: _SleepSet = {}
        last_deviation = schedule[-1][0] if schedule else -1
        for segment in segments:
            choice = None
            if len(segment.options) > 1:
                key = tuple(one for one in schedule if one[0] < segment.choice), segment.choice
                if segment.choice > last_deviation:
                    can_go_on = bool(path) and path[-1][0].actor in segment.options
                    self._add_choice(_Choice(*key, segment.options, sleep_set, preemptions, can_go_on))
                choice = self._choices.get(key)
                if not choice or choice.options != segment.options:
                    return None
                if segment.choice == last_deviation:
                    sleep_set = {**choice.sleep_set, **choice.explored}
                    sleep_set.pop(segment.actor, None)  # another thread of the same actor
            if segment.actor in sleep_set:
                break
            if choice and segment.choice >= last_deviation:
                choice.explored[segment.actor] = segment.footprint
            path.append((segment, choice))
            sleep_set = {
                actor: footprint
                for actor, footprint in sleep_set.items()
                if not footprint.conflicts_with(segment.footprint)
            }
        is_reached = not schedule or any(choice and choice.index == last_deviation for _, choice in path)
        return path if is_reached else None

    def _add_choice(self, choice: _Choice) -> None:
        """Add a choice at which a run has taken the default option."""
        self._choices[choice.schedule, choice.index] = choice
        choice.wanted.add(0)
        options, awake = choice.options, choice.list_awake()
        if SLEEPER in options or EVENT in options or len(set(options)) < len(options):
            self._want(choice, awake)
        elif 0 not in awake:
            self._want(choice, awake[:1])

    def _reverse_conflicts(self, path: Sequence[tuple[Segment, _Choice | None]]) -> None:
        later: dict[Actor, Footprint] = {}
        for segment, choice in reversed(path):
            if choice:
                for actor, footprint in later.items():
                    if actor != segment.actor and footprint.conflicts_with(segment.footprint):
                        awake = choice.list_awake()
                        own = [option for option in awake if choice.options[option] == actor]
                        # If it cannot run here, any other may be the one that lets it.
                        self._want(choice, own or awake)
            if segment.is_barrier:
                later = {}
            else:
                later[segment.actor] = later.get(segment.actor, NOTHING) | segment.footprint

    def _want(self, choice: _Choice, options: Sequence[int]) -> None:
        for option in options:
            if option not in choice.wanted:
                choice.wanted.add(option)
                preemptions = choice.preemptions + choice.default_preempts
                schedule = (*choice.schedule, (choice.index, option))
                heappush(self._queue, (preemptions, next(self._numbers), schedule))


def list_conflicting(segments: Sequence[Segment]) -> list[Segment]:
    """Return the segments of a run that conflict with one of another actor."""
    movable = [segment for segment in segments if not segment.is_barrier]
    totals: dict[Actor, Footprint] = {}
    for segment in movable:
        totals[segment.actor] = totals.get(segment.actor, NOTHING) | segment.footprint
    return [
        segment
        for segment in movable
        if any(actor != segment.actor and segment.footprint.conflicts_with(totals[actor]) for actor in totals)
    ]
