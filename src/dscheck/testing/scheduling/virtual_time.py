"""The virtual clock of a run, with the limits that end polling loops and periodic work.

The scheduler does not wait for a timer, but calls `advance` with the time at which it expires.

A loop that polls every 10 ms until a deadline of one hour needs 360,000 timers, and one without a deadline
never ends. So once `timer_limit` timers have expired while no call began or ended, the clock is
fast-forwarded: with each further timer it jumps ahead, four times as far as before.

>>> clock = VirtualClock(timer_limit=2)
>>> for _ in range(5):
...     clock.advance(clock.now + 0.5)
...     print(clock.now, end=" ")
0.5 1.0 2.0 6.0 22.0

The first two timers take 0.5 s each, and the next three jump by 1, 4 and 16 s.

After `_JUMPS` jumps, the remaining calls count as blocked forever. A jump can make a correct call miss its
deadline, so a violation in such a run is confirmed by another run, whose limit is `HIGH_TIMER_LIMIT`.
"""

import time
from math import ceil
from typing import Final

from dscheck.testing.scheduling.call_inputs import Site, current_inputs, find_site

TIMER_LIMIT: Final = 25
HIGH_TIMER_LIMIT: Final = 1_000
_JUMPS: Final = 14
"""The number of growing jumps of the clock. Together they exceed two years."""

_STRETCH: Final = 3
"""A duration that is this many times as long differs even after rounding."""

MONOTONIC_ORIGIN: Final = ceil(time.monotonic())
"""The value of the monotonic clocks at the start of every run."""


class VirtualClock:
    def __init__(self, timer_limit: int = TIMER_LIMIT) -> None:
        self.now = 0.0
        self.was_read = False
        """Whether the code under test has read the time. The search inspects and resets this flag."""
        self.background_sites: set[Site] = set()
        """The places at which the clock was read outside of a call."""
        self.stretched_sites: frozenset[Site] = frozenset()
        """The places at which time seems to pass faster, to find the values that depend on them."""
        self.timer_limit = timer_limit
        self.was_fast_forwarded = False
        self.idle_timers = 0
        """The number of timers that have expired since a call began or ended."""
        self.idle_steps = 0
        """The number of asyncio callbacks since then. The event loop counts them, and has its own limit."""

    def read(self) -> float:
        """Return the time to the code under test. In a delayed replay, time may pass first."""
        self.was_read = True
        if (site := find_site()) is None:
            return self.now
        if (inputs := current_inputs.get()) and not inputs.has_ended:
            self.now = inputs.read_clock(site, self.now)
        else:
            self.background_sites.add(site)
        return self.now * _STRETCH if site in self.stretched_sites else self.now

    def read_wall(self, origin: int) -> float:
        """Return the seconds since `origin` on the wall clock, which shows `origin` when a run starts."""
        del origin
        return self.read()

    def note_progress(self) -> None:
        self.idle_timers = self.idle_steps = 0

    def advance(self, wake_time: float, *, is_idle: bool = True) -> None:
        """Let a timer expire. It counts towards the limit only if `is_idle`: no thread was busy computing."""
        self.idle_timers += is_idle
        if is_idle and self.idle_timers > self.timer_limit:
            self.was_fast_forwarded = True
            self.now += 4.0 ** min(self.idle_timers - self.timer_limit - 1, _JUMPS)
        self.now = max(self.now, wake_time)

    @property
    def is_exhausted(self) -> bool:
        return self.idle_timers > self.timer_limit + _JUMPS
