"""Validate and order the final reads, which must reflect every acknowledged update even without real time."""

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.histories.history import INFO, NEVER, READ, SCAN, History
from dscheck.specifications.functions import Effect
from dscheck.specifications.meanings import declared_functions
from dscheck.specifications.specification import Specification

LEVELS: Final = ("convergent", "lossless", "eventual", "at-least-once", "exactly-once")
"""The levels that need no other order in time than that the final reads come last."""


def check_marks(history: History, specification: Specification | None) -> None:
    """Raise HistoryError if a marked operation is certainly not a read. A dequeue or a poll counts as one.

    `specification` is the history's data type, or None if that is not known.
    """
    if history.final is None:
        return
    if history.micro is not None:
        writes = history.micro.select(~np.isin(history.micro.kind, (READ, SCAN)))
        is_write = np.diff(writes.offsets) > 0
    elif specification is not None:
        # A function that may find nothing, as a dequeue may, counts as a read.
        declared = declared_functions(specification).values()
        updates = [
            function.name
            for function in declared
            if function.effect is not Effect.READ and not function.may_find_nothing
        ]
        is_write = history.calls(*updates, *specification.blind)
    else:
        return
    if (wrong := history.final & is_write).any():
        row = int(wrong.argmax())
        problem = (
            f"{history.functions[history.function[row]]} is marked as a final read, but does not only read"
        )
        raise history.error_at(
            row, problem, fix="mark only the reads that were taken after the system healed"
        )


def place_last(history: History) -> History:
    """Give a history without real time the order that its marks imply.

    The final reads follow all other operations. Within each of these two phases, all operations overlap. So
    two writes and a final read get the intervals [0, 2], [1, 3] and [4, 5]. An operation of unknown outcome
    (INFO) may take effect at any later time, so it NEVER returns.
    """
    assert history.final is not None
    final, final_count = history.final, int(history.final.sum())
    other_count = len(history) - final_count
    invoked = np.where(final, 2 * other_count + np.cumsum(final), np.cumsum(~final)) - 1
    returned = np.where(history.outcome == INFO, NEVER, invoked + np.where(final, final_count, other_count))
    return replace(
        history, invoked=invoked, returned=returned, invoke_time=None, return_time=None, ordered_in_time=True
    )
