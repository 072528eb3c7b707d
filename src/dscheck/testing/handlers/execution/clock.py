"""Virtual time beside a server that has a real clock.

Sleeps and timeouts take no real time. But the wall clock cannot stand still as it does without a database:
code compares it with the server's `now()`, and uses timestamps as versions. So it shows the real time, plus
the time that was skipped.

An SQL server does not notice skipped time, so a lease there would never expire. A failure is therefore
confirmed by a run that really waits, and so is a pass that has read that server's clock.
"""

from collections.abc import Sequence
from enum import Enum, auto
from time import sleep, time
from typing import Final

from dscheck.testing.handlers.databases.base import Store
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.scheduling.virtual_time import HIGH_TIMER_LIMIT, VirtualClock

MAX_REAL_SECONDS: Final = 5.0
"""A run really waits for at most this long, which is less than the watchdog allows."""
_SLOWDOWN: Final = 1_000


class Pace(Enum):
    """How the wall clock moves. Two unusual paces show which generated values depend on the second."""

    REAL = auto()
    SLOW = auto()
    """All handlers run within one second."""
    JUMPING = auto()
    """Each handler runs in a second of its own."""


class ShiftedClock(VirtualClock):
    """The clock of a run without a database. Its wall clock begins `shift` seconds later than usual."""

    def __init__(self, shift: float) -> None:
        super().__init__(HIGH_TIMER_LIMIT)
        self._shift = shift

    def read_wall(self, origin: int) -> float:
        return super().read_wall(origin) + self._shift


class ServerClock(VirtualClock):
    def __init__(self, stores: Sequence[Store], pace: Pace, *, really_waits: bool) -> None:
        super().__init__(HIGH_TIMER_LIMIT)
        self.skipped = 0.0
        self._stores, self._pace, self._really_waits = stores, pace, really_waits
        self._first_second, self._jumps = int(time()), 0

    def read(self) -> float:
        return self.now

    def read_wall(self, origin: int) -> float:
        now = time() + self._jumps
        if self._pace is Pace.SLOW:
            now = self._first_second + (now - self._first_second) / _SLOWDOWN
        return now - origin + self.skipped

    def note_progress(self) -> None:
        super().note_progress()
        self._jumps += self._pace is Pace.JUMPING

    def advance(self, wake_time: float, *, is_idle: bool = True) -> None:
        start = self.now
        super().advance(wake_time, is_idle=is_idle)
        if not (seconds := self.now - start):
            return
        is_real = self._really_waits and self.now <= MAX_REAL_SECONDS
        with get_relay().lock():
            for store in self._stores:
                if not is_real:
                    store.pass_time(seconds)
                get_relay().pass_time(store, seconds)  # the relay keeps the timeouts of sessions in any case
        if is_real:
            sleep(seconds)
        else:
            self.skipped += seconds
