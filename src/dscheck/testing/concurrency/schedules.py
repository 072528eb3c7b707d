"""Preemption-bounded search of interleavings (as in CHESS): schedules with 0, 1, then 2 preemptions.

Most concurrency bugs need few preemptions (Musuvathi and Qadeer, "Iterative context bounding for systematic
testing of multithreaded programs", PLDI 2007, section 2; Emmi, Qadeer and Rakamaric, "Delay-bounded
scheduling", POPL 2011), and such schedules are the easiest to understand. Here, every deviation from the
default scheduler counts as a preemption.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Final, TypeVar

from dscheck.testing.concurrency.operations import CallRecord

Schedule = tuple[tuple[int, int], ...]
"""The deviations from the default scheduler: pairs of a choice's index and the option to take there."""

_Run = TypeVar("_Run")

PREEMPTION_BOUND = 2
SLEEPER: Final = "(sleeper)"
"""Stands for the actor of an option that ends a sleep."""
EVENT: Final = "(event)"
"""Stands for the actor of an option that is a timeout or a cancellation."""


class Choices:
    """Makes the scheduling choices of one run according to a schedule, and logs the alternatives."""

    def __init__(self, schedule: Schedule = ()) -> None:
        self.schedule = schedule
        self.option_counts: list[int] = []
        """The number of options at each choice so far."""
        self._deviations = dict(schedule)

    def start(self, instance: object, operations: Sequence[CallRecord]) -> None:
        """Receive the shared object, and the growing list of the run's calls, before the clients start."""

    def finish(self) -> None:
        """Note that all clients have ended."""

    def pick(self, options: int, actors: Sequence[str] = ()) -> int:
        """Return the index of the option to take. Option 0 is the default.

        `actors` names the client or thread that each of the first options runs.
        """
        del actors
        self.option_counts.append(options)
        return min(self._deviations.get(len(self.option_counts) - 1, 0), options - 1)

    def extend_schedule(self) -> Iterator[Schedule]:
        """Yield the schedules that add one later preemption to this one."""
        start = self.schedule[-1][0] + 1 if self.schedule else 0
        for index in range(start, len(self.option_counts)):
            for option in range(1, self.option_counts[index]):
                yield (*self.schedule, (index, option))


def explore_schedules(
    run: Callable[[Choices], _Run], max_runs: int, *, max_single: int = 0, seed: str = ""
) -> Iterator[_Run]:
    """Yield the results of up to `max_runs` runs, in order of increasing preemptions.

    Args:
        run: Runs one schedule.
        max_runs: The number of runs after which the search ends.
        max_single: A higher limit for the schedules with one preemption.
        seed: Shuffles the schedules where not all may be run, so that the sample is spread but repeatable.
    """
    frontier: list[Schedule] = [()]
    for preemptions in range(PREEMPTION_BOUND + 1):
        limit = max(max_runs, max_single if preemptions == 1 else 0)
        if preemptions > 1 or len(frontier) > max_runs:
            Random(seed).shuffle(frontier)
        finished: list[Choices] = []
        for schedule in frontier[:limit]:
            finished.append(Choices(schedule))
            yield run(finished[-1])
        max_runs -= len(finished)
        if max_runs <= 0 or preemptions == PREEMPTION_BOUND:
            return
        frontier = [schedule for choices in finished for schedule in choices.extend_schedule()]
