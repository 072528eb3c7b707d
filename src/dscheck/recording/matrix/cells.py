"""Cells and rows of the isolation matrix, filled from a real database or from the catalogue's model.

For example, the mark `va` in the column of lost updates says that the level prevented them, and that the
database aborted a transaction.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from dscheck.common.account import Account, Exercise
from dscheck.common.notices import Notice
from dscheck.recording.matrix.schedules import SCHEDULES, Schedule

LEGEND: Final = (
    "X = permitted (X6: in a model, after 6 steps), v = prevented, ? = undecided",
    "w = a transaction waited for a lock, a = the database aborted a transaction",
)


@dataclass(frozen=True, slots=True)
class Cell:
    schedule: Schedule
    mark: str
    """`X`, `v` or `?`, followed by further marks (see `LEGEND`)."""
    summary: str
    counts: Mapping[str, int | None]
    """The named numbers that the result is based on."""
    model: str
    """The arguments of `dscheck explore` that demonstrate the anomaly."""
    account: Account = field(default_factory=Account)
    """What was tested for this cell, and any reason to doubt a `v`."""


@dataclass(frozen=True, slots=True)
class Row:
    system: str
    level: str
    cells: tuple[Cell, ...]

    @property
    def schedules(self) -> list[Schedule]:
        return [cell.schedule for cell in self.cells]


def sum_accounts(rows: Iterable[Row]) -> Account:
    """Return the sum of the accounts of all cells. Counts of the same unit, such as transactions, add up."""
    total = sum((cell.account for row in rows for cell in row.cells), Account())
    counts, parts = Counter[str](), defaultdict[str, Counter[str]](Counter)
    for exercise in total.exercised:
        counts[exercise.unit] += exercise.count
        parts[exercise.unit].update(exercise.parts)
    exercised = tuple(Exercise(unit, count, dict(parts[unit])) for unit, count in counts.items())
    return replace(total, exercised=exercised)


def list_notices(rows: Sequence[Row]) -> list[Notice]:
    """Return a notice for each row with the mark `?`, and the doubts of all cells."""
    undecided = []
    for row in rows:
        if names := ", ".join(cell.schedule.name for cell in row.cells if cell.mark.startswith("?")):
            undecided.append(Notice("undecided", f"{names} of {row.system} at {row.level}", part=row.level))
    return undecided + sum_accounts(rows).list_notices()


def collect_columns(rows: Iterable[Row]) -> list[Schedule]:
    names = {schedule.name for row in rows for schedule in row.schedules}
    return [schedule for schedule in SCHEDULES if schedule.name in names]
