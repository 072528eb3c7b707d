"""The clock of a recorded run."""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop
from time import monotonic_ns, sleep
from typing import Final

from dscheck.harness.environment import Clock
from dscheck.harness.plan import MILLISECOND, SECOND

_POLL_INTERVAL: Final = 20 * MILLISECOND


class RealClock(Clock):
    """Clients and servers run on their own, so it polls the condition of a wait."""

    def __init__(self) -> None:
        super().__init__()
        self._origin = monotonic_ns()
        self.check: Callable[[], None] = lambda: None
        """Called during each wait, which it may end with an exception."""

    def update(self) -> int:
        self.now = monotonic_ns() - self._origin
        return self.now

    def advance(self, duration: int, until: Callable[[], bool] | None = None) -> bool:
        events, end = self._events, self.update() + duration
        while True:
            self.check()
            if until is not None and until():
                return True
            now = self.update()
            if events and events[0][0] <= min(now, end):
                _, _, action, arguments = heappop(events)
                action(*arguments)
            elif now >= end:
                return False
            else:
                next_time = min(end, now + _POLL_INTERVAL, events[0][0] if events else end)
                sleep((next_time - now) / SECOND)
