"""Merge the attempts of a call that a client retried under one request id.

    add(5), request 7, from time 1      timeout
    add(5), request 7, from time 5 to 7 ok

A server that recognises the id applies the call at most once. So these two rows are one `add(5)`, which began
with the first attempt at time 1, and ended with the successful one at time 7.
"""

from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import FAIL, INFO, NEVER, OK, History

Numbers = npt.NDArray[np.int64]


class Attempts(NamedTuple):
    """For each operation, the history rows of two attempts of the call that it belongs to."""

    first: Numbers
    """The attempt that began first."""
    decisive: Numbers
    """The attempt that gives the outcome: the first to succeed, else an indeterminate one, else the last."""


def group_attempts(
    ids: npt.NDArray[np.integer], outcome: npt.NDArray[np.uint8], starts: Numbers, ends: Numbers
) -> Attempts:
    """Group the operations by their request ids, which count from 0.

    >>> group_attempts(np.array([0, 0]), np.array([INFO, OK]), np.array([1, 5]), np.array([NEVER, 7]))
    Attempts(first=array([0, 0]), decisive=array([1, 1]))
    """

    def choose_least(*sort_keys: npt.NDArray[Any]) -> Numbers:
        """For each operation, return the row with its id that sorts first. The last key is the primary."""
        descending = np.lexsort(sort_keys)[::-1]
        chosen = np.zeros(ids.max(initial=0) + 1, np.int64)
        chosen[ids[descending]] = descending  # the last assignment stays
        return chosen.take(ids)  # type: ignore[no-any-return]

    outcome_rank = np.select([outcome == OK, outcome == INFO], [0, 1], 2)
    # Among successful attempts, the earliest end sorts first: the call had taken effect by then. Among failed
    # attempts, the latest end sorts first.
    end_rank = np.where(outcome == FAIL, -ends, ends)
    return Attempts(first=choose_least(starts), decisive=choose_least(end_rank, outcome_rank))


def merge_attempts(ids: Numbers, history: History) -> History:
    """Return the history in which the first attempt of each call lasts until the decisive one ends.

    The other attempts keep their rows, but count as failed, and so have no effect.
    """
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
