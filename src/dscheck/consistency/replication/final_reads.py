"""Select the final reads: those that must reflect all updates, and so show whether replicas converged.

    ann   add(1), read()
    bob   read(),          read()

Unless the input marks them, the final reads are here the last read of each process, since both begin after
the add has completed.
"""

from collections.abc import Sized
from typing import Final

from dscheck.consistency.groups import Rows
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import FAIL, OK, History

NO_FINAL_READ: Final = Reason(
    "no process ended with a successful read after the last update", Remedy.READ_WHEN_SETTLED
)


def name_final_reads(history: History, reads: Sized) -> str:
    """Return the words for the two or more final reads of one object."""
    return f"the {len(reads):,} final reads{' of this key' if history.has_keys else ''}"


def list_marked(history: History, rows: list[int]) -> list[int]:
    return [] if history.final is None else [row for row in rows if history.final[row]]


def list_final_reads(history: History, rows: list[int], is_read: Rows) -> list[int]:
    """Return the final reads among the rows of one object.

    They are the successful reads that are marked as final. If the object has no mark, a final read is the
    last operation of its process, succeeds, and begins after every acknowledged update has completed and
    every indeterminate one has begun.
    """
    outcome = history.outcome
    if marked := list_marked(history, rows):
        return [row for row in marked if outcome[row] == OK]
    ends = (
        history.returned[row] if outcome[row] == OK else history.invoked[row]
        for row in rows
        if not is_read[row] and outcome[row] != FAIL
    )
    last_update = max(ends, default=-1)
    last_rows = sorted({int(history.process[row]): row for row in rows}.values())
    return [
        row for row in last_rows if is_read[row] and outcome[row] == OK and history.invoked[row] > last_update
    ]
