"""Extends the time limit of `@eventually` for the work that a run's calls have left.

A correct worker may be slower than the clients, or have been down during all their calls. So a check gets:

1. Its limit, and the length of the run again. In a simulation, that is at least a second for each call, or
   ten if it shows no count, so that its progress cannot be seen.
2. Its limit anew whenever it *advances*: one of its counts, or the difference of two, is lower than ever.

A clock or a counter that keeps changing does not advance it for long. No call adds more than the limit.

The first of these may also hide a worker that is idle. So a check that has not advanced for longer than its
limit is *stalled*, and leaves the run undecided if it passes later.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping
from itertools import combinations

from dscheck.recording.runtime import get_runtime


class BacklogDeadline:
    """Times are in seconds since the final checks began. `duration` is the length of the run before that.

    `backoff` is how long a retry may still be waiting after the faults.
    """

    def __init__(self, limit: float, calls: int, duration: float, backoff: float) -> None:
        self._limit, self._latest = limit, limit + backoff + calls * limit
        is_simulated = get_runtime().is_simulated
        allowance = max(backoff, duration, calls if is_simulated else 0)
        self.time = min(self._latest, limit + allowance)
        self.give_up_time = self._latest if is_simulated else 2 * self.time
        """In real time, a check that still advances then is undecided: it might take hours."""
        self._time_without_counts = min(self._latest, limit + 10 * calls) if is_simulated else 0
        self._lowest: dict[Hashable, int] = {}
        self._last_advance = backoff
        self.longest_stall = 0.0

    def note_failure(self, now: float, values: Mapping[str, object], steps: int) -> None:
        """`steps` is the number of calls and assertions that succeeded in the attempt."""
        has_advanced, counts = not self._lowest, list(_measure(values))
        if not counts:
            self.time = max(self.time, self._time_without_counts)
        for name, count in [(None, -steps), *counts]:
            if count < self._lowest.setdefault(name, count):
                self._lowest[name], has_advanced = count, True
        if has_advanced:
            self.time = min(self._latest, max(self.time, now + self._limit))
            self._last_advance = max(self._last_advance, now)
        elif (stall := now - self._last_advance) > self._limit:
            self.longest_stall = max(self.longest_stall, stall)


def _measure(values: Mapping[str, object]) -> Iterator[tuple[Hashable, int]]:
    """Yield numbers and sizes, their differences, and how often a collection has a state like "queued"."""
    counts = {}
    for name, value in values.items():
        if type(value) is int:
            counts[name] = abs(value)
        elif isinstance(value, list | tuple | set | frozenset | dict):
            counts[name], items = len(value), list(value.values() if isinstance(value, dict) else value)
            states = Counter(item for item in items if isinstance(item, str | bytes | int | None))
            yield from (((name, "has", state), count) for state, count in states.items())
    yield from counts.items()
    yield from (((one, other), abs(counts[one] - counts[other])) for one, other in combinations(counts, 2))
