"""Rows with one request id, which are attempts of one call: it takes effect at most once."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import FAIL, INFO, NEVER, OK, History

Numbers = npt.NDArray[np.int64]


class Attempts(NamedTuple):
    """For each operation, two attempts of its call."""

    first: Numbers
    decisive: Numbers
    """The first to succeed; else one whose outcome is unknown; else the last to fail."""


def group_attempts(
    ids: npt.NDArray[np.integer], outcome: npt.NDArray[np.uint8], starts: Numbers, ends: Numbers
) -> Attempts:
    """Group the operations by their ids, which count from 0."""

    def choose(*order: npt.NDArray[Any]) -> Numbers:
        rows = np.lexsort(order)[::-1]
        chosen = np.zeros(ids.max(initial=0) + 1, np.int64)
        chosen[ids[rows]] = rows  # the last assignment stays
        return chosen.take(ids)

    rank = np.select([outcome == OK, outcome == INFO], [0, 1], 2)
    return Attempts(choose(starts), choose(np.where(outcome == FAIL, -ends, ends), rank))


def merge_attempts(ids: Numbers, history: History) -> History:
    """The reading in which the first attempt of each call lasts until the decisive one ends."""
    first, decisive = group_attempts(ids, history.outcome, history.invoked, history.returned)
    is_first = first == np.arange(len(history))
    times = history.return_time
    return replace(
        history,
        outcome=np.where(is_first, history.outcome[decisive], np.uint8(FAIL)),
        result=history.result[decisive],
        returned=np.where(is_first, history.returned[decisive], NEVER),
        return_time=None if times is None else np.where(is_first, times[decisive], NEVER),
    )
