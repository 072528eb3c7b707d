"""The limits of searches for isolation levels, which are low for levels that cannot change the verdict."""

from collections.abc import Iterator
from contextlib import contextmanager
from math import inf

from dscheck.common.limits import Budget, Limits
from dscheck.consistency.level_result import UNREQUESTED_SECONDS
from dscheck.consistency.work_limit import WorkLimit


class SearchBudget(Budget):
    """A budget that rations the searches once the verdict is settled.

    If no level was requested, all are checked, and the first violation settles the verdict. A search for a
    weaker level can take exponential time, so each then gets half of what is left of a little work.
    """

    def __init__(self, limits: Limits) -> None:
        super().__init__(limits)
        self._ration = WorkLimit(inf)

    @property
    def is_settled(self) -> bool:
        return self._ration.seconds_left != inf

    def settle(self) -> None:
        self._ration = WorkLimit(min(self._ration.seconds_left, UNREQUESTED_SECONDS))

    @contextmanager
    def allot(self) -> Iterator[WorkLimit]:
        """Limit the work of one search."""
        with self._ration, WorkLimit(self._ration.seconds_left / 2) as share:
            yield share
