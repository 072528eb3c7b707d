"""The virtual clock of a run, with the limits that end polling loops and periodic work."""

from __future__ import annotations

import time
from math import ceil
from typing import Final

PATIENCE: Final = 25
"""The number of timers that may expire, while no call ends, before the clock speeds up."""
FULL_PATIENCE: Final = 1_000
"""The higher limit for a run that confirms a result which was found with a sped-up clock."""
_JUMPS: Final = 14
"""The number of growing jumps of the clock. Together they exceed two years."""

MONOTONIC_ORIGIN: Final = ceil(time.monotonic())
"""The value of the monotonic clocks at the start of every run."""


class VirtualClock:
    """The time of one run, which all its threads and tasks share. It passes only when a timer expires.

    A polling loop may need very many timers to reach its deadline. So once `patience` timers have expired
    while no call began or ended, the clock is *hurried*: with each further timer it jumps ahead, four times
    as far as before. After `_JUMPS` jumps, the remaining calls count as blocked forever.
    """

    def __init__(self, patience: int = PATIENCE) -> None:
        self.now = 0.0
        """The seconds since the start of the run."""
        self.was_read = False
        self.patience = patience
        self.was_hurried = False
        """Whether the patience ran out, so that the results may differ from those of a real run."""
        self.idle_timers = 0
        """The number of timers that have expired since a call began or ended."""
        self.idle_steps = 0
        """The number of event loop callbacks since then."""

    def read(self) -> float:
        """Return the time to the code under test."""
        self.was_read = True
        return self.now

    def note_progress(self) -> None:
        """Restart the limits, because a call began or ended."""
        self.idle_timers = self.idle_steps = 0

    def advance(self, wake_time: float, *, is_idle: bool = True) -> None:
        """Let a timer expire. It does not count if it only interrupts a thread that is at work."""
        self.idle_timers += is_idle
        if is_idle and self.idle_timers > self.patience:
            self.was_hurried = True
            self.now += 4.0 ** min(self.idle_timers - self.patience - 1, _JUMPS)
        self.now = max(self.now, wake_time)

    @property
    def is_exhausted(self) -> bool:
        """Whether the remaining calls count as blocked forever."""
        return self.idle_timers > self.patience + _JUMPS
