"""Schedules, and their preemption-bounded search (as in CHESS): first with 0, then 1, then 2 preemptions.

This schedule takes option 1 at choice 1, and can be extended at any later choice:

>>> choices = Choices(((1, 1),))
>>> [choices.pick(options) for options in (2, 2, 3)]
[0, 1, 0]
>>> list(choices.extend_schedule())
[((1, 1), (2, 1)), ((1, 1), (2, 2))]

Most concurrency bugs need few preemptions (Musuvathi and Qadeer, "Iterative context bounding for systematic
testing of multithreaded programs", PLDI 2007, section 2; Emmi, Qadeer and Rakamaric, "Delay-bounded
scheduling", POPL 2011), and such schedules are the easiest to understand. In `Choices`, each deviation is a
preemption. Deeper schedules are sampled with PCT (Burckhardt, Kothari, Musuvathi and Nagarakatte, "A
randomized scheduler with probabilistic guarantees of finding bugs", 2010).
"""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from math import inf
from random import Random
from types import FrameType
from typing import Any, Final

from dscheck.testing.scheduling.actors import EVENT, FACTORY, SLEEPER, Actor
from dscheck.testing.scheduling.scheduling_points import SchedulingPoints

Schedule = tuple[tuple[int, int], ...]
"""The deviations from the default scheduler: pairs of a choice's index and the option to take there."""


PREEMPTION_BOUND = 2
_MAX_DEVIATIONS: Final = 20
"""A policy deviates from the default at most this often in a run.

Only the default scheduler is fair. A policy could keep preferring a thread that spins while it waits for
another, and the run would never end.
"""
_PRIORITY_CHANGES: Final = (2, 3, 4)
"""The possible numbers of choices in a run at which PCT lowers a priority."""


class Choices:
    """Makes the choices of one run. The scheduler calls `start`, `pick` at each choice, and `finish`."""

    on_instruction: Callable[[FrameType, SchedulingPoints], None] | None = None
    """A hook for subclasses. If set, the scheduler calls it before each instruction that it traces."""

    def __init__(self, schedule: Schedule = ()) -> None:
        self.schedule = schedule
        self.option_counts: list[int] = []
        self.operations: Sequence[Any] = ()
        """The race checker's records of the calls so far. Only subclasses read them."""
        self.current = FACTORY
        """The actor that ran last. The scheduler sets it before a choice among actors."""
        self._deviations = dict(schedule)

    def start(self, instance: object, operations: Sequence[Any]) -> None:
        """Receive the shared object, and the growing list of the run's calls, before the clients start."""
        del instance
        self.operations = operations

    def finish(self) -> None:
        """Note that all clients have ended."""

    def pick(self, options: int, actors: Sequence[Actor] = ()) -> int:
        """Return the index of the option to take.

        `options` is their number. `actors[i]` is the client or thread that option i runs, or is SLEEPER
        or EVENT. The last options may have no entry in `actors`. Only subclasses use it.
        """
        del actors
        self.option_counts.append(options)
        return min(self._deviations.get(len(self.option_counts) - 1, 0), options - 1)

    def extend_schedule(self) -> Iterator[Schedule]:
        """After the run, yield the schedules that add one preemption to this one.

        It is added only after the last existing one, so that the search generates no schedule twice.
        """
        start = self.schedule[-1][0] + 1 if self.schedule else 0
        for index in range(start, len(self.option_counts)):
            for option in range(1, self.option_counts[index]):
                yield (*self.schedule, (index, option))

    def vary_schedule(self) -> Iterator[Schedule]:
        """After the run, yield the schedules that add a deviation which does not count as a preemption."""
        return iter(())


class PreemptionChoices(Choices):
    """Counts preemptions as CHESS does: once an actor has blocked or ended, any other may follow for free."""

    def __init__(self, schedule: Schedule = ()) -> None:
        super().__init__(schedule)
        self._free: set[tuple[int, int]] = set()

    def pick(self, options: int, actors: Sequence[Actor] = ()) -> int:
        if self.current not in actors:
            free = (option for option, actor in enumerate(actors) if actor not in (SLEEPER, EVENT))
            self._free.update((len(self.option_counts), option) for option in free)
        return super().pick(options)

    def extend_schedule(self) -> Iterator[Schedule]:
        """Yield later preemptions first, so that a report has its switch right before the harmful step."""
        return reversed([one for one in super().extend_schedule() if one[-1] not in self._free])

    def vary_schedule(self) -> Iterator[Schedule]:
        return (schedule for schedule in super().extend_schedule() if schedule[-1] in self._free)


class GuidedChoices(Choices, ABC):
    """Makes choices by a policy, the method `choose`. It records them in `schedule`, to repeat the run."""

    def pick(self, options: int, actors: Sequence[Actor] = ()) -> int:
        if option := self.choose(options, actors):
            self.schedule += ((len(self.option_counts), option),)
        self.option_counts.append(options)
        return option

    @abstractmethod
    def choose(self, options: int, actors: Sequence[Actor]) -> int:
        """Return the option that the policy takes."""

    def limit(self, option: int) -> int:
        return option if len(self.schedule) < _MAX_DEVIATIONS else 0


class PriorityChoices(GuidedChoices):
    """PCT: runs the actor with the highest random priority, which drops to the lowest at a few choices.

    Args:
        random: The source of the priorities, and of the choices at which one drops.
        length: The expected number of choices.
    """

    def __init__(self, random: Random, length: int) -> None:
        super().__init__()
        self._priorities: dict[Actor, float] = defaultdict(random.random)
        self._changes = random.sample(range(length), min(random.choice(_PRIORITY_CHANGES), length))

    def choose(self, options: int, actors: Sequence[Actor]) -> int:
        # Only clients and threads have priorities. Sleeps and timeouts are left to the default option.
        ready = [actor for actor in actors[:options] if actor not in (SLEEPER, EVENT)]
        if not ready:
            return 0
        if (index := len(self.option_counts)) in self._changes:
            # Initial priorities are in [0, 1), so this is below them and below all earlier drops.
            self._priorities[max(ready, key=self._priorities.__getitem__)] = -index
        return self.limit(actors.index(max(ready, key=self._priorities.__getitem__)))


def explore_schedules[Run](
    run: Callable[[Choices], Run],
    max_runs: int,
    *,
    max_single: int = 0,
    deep_runs: int = 0,
    seed: str = "",
    bound: int = PREEMPTION_BOUND,
    create: Callable[[Schedule], Choices] = Choices,
    on_complete: Callable[[float], None] = lambda preemptions: None,
) -> Iterator[Run]:
    """Run the schedules with 0 to `bound` preemptions, in that order, then some by PCT. Yield each result.

    Args:
        run: Runs one schedule.
        max_runs: The number of runs after which the bounded search ends.
        max_single: The schedules with one preemption get up to this many runs, even beyond `max_runs`.
        deep_runs: The most further runs with PCT. There are no more of them than the last level of the
            bounded search has schedules, so a test that has run out of schedules gets none.
        seed: Shuffles the schedules where not all may be run, so that the sample is spread but repeatable.
        create: Returns the choices for a schedule of the bounded search.
        on_complete: Gets each number of preemptions whose schedules have all run, and `inf` if none is left.
    """
    frontier: list[Schedule] = [()]
    most_choices = 0
    for preemptions in range(bound + 1):
        limit = max(max_runs, max_single if preemptions == 1 else 0)
        if preemptions > 1 or len(frontier) > max_runs:
            Random(seed).shuffle(frontier)
        finished: list[Choices] = []
        for schedule in islice(frontier, limit):
            finished.append(create(schedule))
            yield run(finished[-1])
            frontier += finished[-1].vary_schedule()
        if len(finished) == len(frontier):
            on_complete(preemptions)
        max_runs -= len(finished)
        most_choices = max([most_choices, *(len(choices.option_counts) for choices in finished)])
        if max_runs <= 0 or preemptions == bound:
            break
        frontier = [schedule for choices in finished for schedule in choices.extend_schedule()]
        if not frontier:
            on_complete(inf)
            break
    random = Random(seed)
    for _ in range(min(deep_runs, len(frontier))):
        yield run(PriorityChoices(random, most_choices))
