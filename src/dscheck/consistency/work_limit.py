"""Limits on searches that the user did not set. They count work, so a verdict is the same on every machine.

The engine counts the steps of its searches in *nominal seconds*, each roughly a second of CPU time:

    with WorkLimit(5):
        report = search.linearize(limits)    # after so much work, `report.stop` is "work"

Limits nest, and apply to the current thread.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from math import inf

from dscheck import _engine
from dscheck.common.limits import Budget


class WorkLimit:
    """An amount of work for the searches within one `with` block, or within several in turn."""

    def __init__(self, seconds: float) -> None:
        self.seconds_left = seconds
        """The work that remains. It is updated at the end of each block."""
        self._outer = self._granted = inf

    @classmethod
    def unless_timed(cls, seconds: float, time_limit: float | None) -> WorkLimit:
        """Return a default limit, which a time limit of the user replaces."""
        return cls(seconds if time_limit is None else inf)

    @property
    def is_reached(self) -> bool:
        return self.seconds_left <= 0

    def __enter__(self) -> WorkLimit:
        self._outer = _engine.work_left()
        self._granted = min(self._outer, self.seconds_left)
        _engine.set_work_left(self._granted)
        return self

    def __exit__(self, *_: object) -> None:
        spent = 0.0 if self._granted == inf else self._granted - _engine.work_left()
        _engine.set_work_left(self._outer - spent)
        self.seconds_left -= spent


@contextmanager
def limit_witness(budget: Budget) -> Iterator[Budget]:
    """Yield the budget for minimising a witness, with the work that is left as a limit on its time.

    A clock ends that search. So its work is not counted, or the clock would decide what later searches get.
    """
    left = _engine.work_left()
    try:
        _engine.set_work_left(inf)
        yield Budget(budget.remaining(left))
    finally:
        _engine.set_work_left(left)
