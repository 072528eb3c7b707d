"""Decides when a handler counts as polling, and is made to sleep so that others can run.

    while not select("done"):   # the default schedule would never leave this handler
        pass

To end such a sleep early takes a preemption, so a wrong guess would hide the races after it. But a loop that
ends by itself looks the same. So serial runs measure how many requests in a row a handler makes by itself,
and no loop is interrupted before it has exceeded that number.
"""

from collections import Counter
from collections.abc import Hashable
from typing import Final

SPIN_SECONDS: Final = 0.001
"""The length of the sleep."""
SERIAL_PATIENCE: Final = 500
RETRY_REQUESTS: Final = 30
"""The further patience for loops that no serial order has, such as ten attempts to take a lock."""
_SPIN_REPEATS: Final = 5
_TIME_SLICE_REQUESTS: Final = 200
"""A loop may also poll with ever new requests, such as those that contain the time."""


class PollingDetector:
    """Follows the *streaks* of a run: the requests between two switches or sleeps.

    Args:
        patience: The length that a streak must have before a call site first counts as polling.
    """

    def __init__(self, patience: int) -> None:
        self.longest_streak = 0
        """Of those without a call site that polls."""
        self._patience = patience
        self._streak: Counter[tuple[str, str]] = Counter()
        self._sites: set[Hashable] = set()
        self._polling_sites: set[Hashable] = set()

    def add_request(self, text: str, result: str) -> None:
        self._streak[text, result] += 1

    def check_polling(self, site: Hashable) -> bool:
        """Return whether the handler must sleep before its request at this call site."""
        streak = self._streak
        self._sites.add(site)
        if site not in self._polling_sites and streak.total() < self._patience:
            return False
        if max(streak.values(), default=0) < _SPIN_REPEATS and len(streak) < _TIME_SLICE_REQUESTS:
            return False
        self._polling_sites.add(site)
        self.end_streak()
        self._sites.add(site)
        return True

    def end_streak(self) -> None:
        if self._sites.isdisjoint(self._polling_sites):
            self.longest_streak = max(self.longest_streak, self._streak.total())
        self._streak.clear()
        self._sites.clear()
