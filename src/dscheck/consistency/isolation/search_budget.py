"""The time for the searches of isolation levels, which is short for levels that cannot change the verdict."""

from __future__ import annotations

from dscheck.common.limits import Budget, Limits
from dscheck.consistency.level_result import UNREQUESTED_SECONDS


class SearchBudget(Budget):
    """A budget that rations the searches once the verdict is settled.

    If no level was requested, all are checked, and the first violation settles the verdict. A search for a
    weaker level can take exponential time, so each then gets half of what is left of a short time.
    """

    def __init__(self, limits: Limits) -> None:
        super().__init__(limits)
        self._is_settled = False
        self._searches: Budget | None = None

    def settle(self) -> None:
        self._is_settled = True

    def allot(self, max_seconds: float | None = None) -> Limits | None:
        """Return the limits of the next search; None if the ration is used up. Raises TimeoutError."""
        limits = self.require_remaining(max_seconds)
        if not self._is_settled:
            return limits
        self._searches = self._searches or Budget(Limits(seconds=UNREQUESTED_SECONDS))
        share = (self._searches.seconds_left or 0) / 2
        return self.remaining(min(share, limits.seconds or share)) if share else None
