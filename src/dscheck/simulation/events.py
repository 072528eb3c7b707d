"""The clock, event queue and random numbers of a run.

>>> events = EventQueue(is_virtual=True, deadline=None)
>>> events.schedule(5 * SECOND, print, "a timeout")
>>> events.schedule(SECOND, print, "a message")
>>> events.advance(2 * SECOND), events.now / SECOND
a message
(False, 2.0)
"""

from collections.abc import Callable
from hashlib import blake2b
from heapq import heappop
from math import inf
from random import Random
from struct import Struct
from time import monotonic, sleep
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.option_names import format_option
from dscheck.harness.environment import Clock
from dscheck.harness.plan import MICROSECOND, MILLISECOND, SECOND
from dscheck.simulation.trace import Failure, Limit, RunEnded

MIN_LOOKAHEAD: Final = 200 * MICROSECOND
MAX_LOOKAHEAD: Final = 10 * MILLISECOND
"""The most that a turn may run ahead of the run's clock."""
_MAX_LAG_SECONDS: Final = 0.05
"""In real time, a run that has fallen further behind than this does not catch up."""
_WINDOW: Final = 50 * MILLISECOND
"""The interval of time within which a `RandomStream` counts its draws."""
_TWO_INTEGERS: Final = Struct("<QQ")


class EventQueue(Clock):
    """The clock of a simulated run. It jumps to the next action, unless the nodes run in real time.

    `deadline` is the value of `time.monotonic()` at which the run is ended as undecided.
    """

    def __init__(self, *, is_virtual: bool, deadline: float | None) -> None:
        super().__init__()
        self.is_virtual = is_virtual
        self._deadline = inf if deadline is None else deadline
        self._origin = monotonic()
        """The real time that corresponds to the time 0 of the run."""
        self._failure: Failure | None = None

    def fail_at(self, time: int, failure: Failure) -> None:
        """End the run with a node's failure, such as its exit. Only the first failure counts.

        A node may run ahead of this clock, so `time` may be in the future. The events up to then still run,
        so that the run's trace shows them.
        """
        if self._failure is None:
            self._failure = failure
            self.schedule(time, self.raise_pending_failure)

    def raise_pending_failure(self) -> None:
        if self._failure:
            raise RunEnded(self._failure)

    def advance(self, duration: int, until: Callable[[], bool] | None = None) -> bool:
        """Run events for `duration`, but return True as soon as `until()` holds. Raises RunEnded."""
        events, end = self._events, self.now + duration
        while until is None or not until():
            if not events or events[0][0] > end:
                self._move_to(end)
                return False
            time, _, action, arguments = heappop(events)
            if self.is_virtual and monotonic() < self._deadline:
                self.now = time
            else:
                self._move_to(time)
            action(*arguments)
        return True

    def _move_to(self, time: int) -> None:
        if not self.is_virtual:
            wait = min(self._origin + time / SECOND, self._deadline) - monotonic()
            if wait > 0:
                sleep(wait)
            elif wait < -_MAX_LAG_SECONDS:
                # The run is late, so `wait` is negative. Move the origin forward, so that this moment counts
                # as `time`. Catching up would instead run the next events in a burst, and so shorten the
                # timeouts that the nodes must meet.
                self._origin -= wait
        if monotonic() >= self._deadline:
            reason = f"the limit on real time ended the run after {self.now / SECOND:.1f} simulated seconds"
            remedy = f"look for a busy loop, or raise {format_option('recovery_timeout')}, which extends it"
            raise RunEnded(Limit("time", Doubt(reason, remedy, name="real-time-limit")))
        self.now = time


def draw_log_uniform(least: float, most: float, rng: Random) -> float:
    """Draw a number whose logarithm is uniform: from 1 to 100, it is below 10 half of the time."""
    return float(least * (most / least) ** rng.random())


class RandomStream:
    """The random numbers for one purpose, such as the latencies of one link.

    Shrinking removes steps from a failed run. With an ordinary generator, that would shift all later numbers.
    So a number here is a hash of the current 50 ms window and of the count of draws within it. A removed
    draw then changes only the later numbers of its own window:

    >>> full, shrunk = RandomStream(7, "n0 n1"), RandomStream(7, "n0 n1")
    >>> removed = full.draw(now=0)
    >>> full.draw(now=SECOND) == shrunk.draw(now=SECOND)
    True
    """

    def __init__(self, seed: int, purpose: str) -> None:
        self._prefix = f"{seed} {purpose}".encode()
        self._window = self._position = 0

    def draw(self, now: int) -> tuple[float, float]:
        """Return two independent numbers in [0, 1)."""
        window = now // _WINDOW
        self._position = self._position + 1 if window == self._window else 0
        self._window = window
        digest = blake2b(self._prefix + _TWO_INTEGERS.pack(window, self._position), digest_size=16).digest()
        first, second = _TWO_INTEGERS.unpack(digest)
        return (first >> 11) / 2**53, (second >> 11) / 2**53  # a float holds 53 of the 64 bits
