"""Reads that are marked as final: the system had healed and settled before they began."""

from __future__ import annotations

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
    """Raise HistoryError if a marked operation is certainly not a read. A dequeue or a poll counts as one."""
    if history.final is None:
        return
    if history.micro is not None:
        writes = history.micro.select(~np.isin(history.micro.kind, (READ, SCAN)))
        is_write = np.diff(writes.offsets) > 0
    elif specification is not None:
        declared = declared_functions(specification).values()
        updates = [one.name for one in declared if one.effect is not Effect.READ and not one.may_find_nothing]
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

    The final reads follow all other operations. Within each of these two phases, all operations overlap.
    """
    assert history.final is not None
    final, count = history.final, int(history.final.sum())
    others = len(history) - count
    invoked = np.where(final, 2 * others + np.cumsum(final), np.cumsum(~final)) - 1
    returned = np.where(history.outcome == INFO, NEVER, invoked + np.where(final, count, others))
    return replace(
        history, invoked=invoked, returned=returned, invoke_time=None, return_time=None, ordered_in_time=True
    )
