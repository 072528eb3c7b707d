"""The harness's clock in a recorded run: real time, in nanoseconds since the clock was created."""

from collections.abc import Callable
from heapq import heappop
from time import monotonic_ns, sleep
from typing import Final

from dscheck.harness.environment import Clock
from dscheck.harness.plan import MILLISECOND, SECOND

_POLL_INTERVAL: Final = 20 * MILLISECOND


class RealClock(Clock):
    """Runs scheduled actions in the calling thread, and sleeps between them.

    Clients and servers run on their own and send no notifications, so the condition of a wait is polled.
    """

    def __init__(self) -> None:
        super().__init__()
        self._origin = monotonic_ns()
        self.check: Callable[[], None] = lambda: None
        """Called repeatedly during each wait, which it may end by raising a client's exception."""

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
            next_due = events[0][0] if events else end
            if events and next_due <= min(now, end):
                _, _, action, arguments = heappop(events)
                action(*arguments)
            elif now >= end:
                return False
            else:
                wake_time = min(end, now + _POLL_INTERVAL, next_due)
                sleep((wake_time - now) / SECOND)
