"""Decides which schedules are repeated with real sleeps, because an SQL server's clock ignores skipped time.

    UPDATE lease SET owner = 'b' WHERE expires < now()      -- after the owner has slept past its lease

With skipped sleeps this never takes the lease. So a schedule that reads the server's clock is repeated with
real ones, unless another has read it at the same places and times. If a repetition gets other replies, the
clock matters, and the whole search runs again with real sleeps.
"""

from collections.abc import Hashable
from typing import Final, NamedTuple

from dscheck.testing.handlers.comparison.values import mask_text
from dscheck.testing.handlers.execution.clock import MAX_REAL_SECONDS
from dscheck.testing.handlers.execution.records import RunRecord
from dscheck.testing.scheduling.schedules import Schedule

_MAX_TOTAL_SECONDS: Final = 30.0
"""The real sleeps of all schedules. Those that confirm a failure do not count."""


class TimedRun(NamedTuple):
    """A run that has read a stopped clock."""

    schedule: Schedule
    seconds: float
    replies: Hashable


class RealSleeps:
    def __init__(self) -> None:
        self.timed_runs: dict[Hashable, TimedRun] = {}
        """The runs that still need a repetition, by their readings of the clock."""
        self._remaining = _MAX_TOTAL_SECONDS

    def add(self, record: RunRecord, schedule: Schedule) -> None:
        if not record.has_early_distant_timer and (events := record.list_stopped_readings()):
            readings = frozenset((event.actor, event.location, round(event.time, 2)) for event in events)
            self.timed_runs.setdefault(readings, TimedRun(schedule, record.seconds, list_replies(record)))

    @property
    def has_time(self) -> bool:
        return self._remaining > 0

    def can_afford(self, seconds: float) -> bool:
        return seconds <= min(self._remaining, MAX_REAL_SECONDS)

    def spend(self, record: RunRecord) -> None:
        self._remaining -= record.seconds - record.skipped_seconds


def list_replies(record: RunRecord) -> Hashable:
    """Return what the requests of a run gave, without the values that differ from run to run."""
    return tuple(
        (event.actor, event.location, mask_text(event.result, keeps_small_numbers=True))
        for event in record.events
        if event.store
    )
