"""Event positions: their validation, and tie-breaking between back-to-back operations.

At equal timestamps, positions put invocations before completions, because the order across processes is
unknown. Within a process it is known (histories are well-formed: Herlihy and Wing, TOPLAS 1990). But a
completion and the next invocation of one process, a *pair*, may share their instant with a pair of another
process, and the order of the two pairs is unknown.

A history is linearizable if it is for some order of the pairs of each instant. This loses nothing: any
linearization that respects program order also respects some order of the pairs, namely that of their first
operations. Usually no instant has more than one pair, and there is a single order.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import combinations, permutations, product
from math import factorial, prod
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.errors import DscheckError
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import FAIL, NEVER, OK, History

_Indices = npt.NDArray[np.int64]
_MAX_ORDERINGS: Final = 120


def validate_positions(history: History) -> None:
    """Raise HistoryError if two events share a position, or a completion precedes its invocation."""
    happened = history.outcome != FAIL
    early = happened & (history.returned <= history.invoked)
    if early.any():
        row = int(early.argmax())
        raise history.error_at(
            row,
            f"the completion at position {history.returned[row]} does not follow "
            f"its invocation at {history.invoked[row]}",
        )
    events = np.concatenate(
        [history.invoked[happened], history.returned[happened & (history.returned != NEVER)]]
    )
    if not len(events):
        return
    first, span = int(events.min()), int(events.max()) - int(events.min()) + 1
    if span <= 8 * len(events):  # then a bitmap is faster than sorting
        taken = np.zeros(span, np.bool_)
        taken[events - first] = True
        distinct_count = int(np.count_nonzero(taken))
    else:
        distinct_count = len(np.unique(events))
    if distinct_count < len(events):
        raise HistoryError("two invocations or completions have the same position", file=history.name)


@dataclass(frozen=True, slots=True)
class BackToBack:
    """Pairs of operations of one process in which the first completes at the instant when the next is
    invoked.
    """

    history: History
    first: _Indices
    """The row of the first operation of each pair, in invocation order."""
    next: _Indices
    """The rows of the next operations. A pair has several if some of them never completed."""
    pair: _Indices
    """For each row of `next`, the number of its pair."""
    overlapping: bool
    """Whether some process has overlapping operations, so that real-time order does not imply program order.
    """

    @property
    def has_one_order(self) -> bool:
        """Whether no instant has more than one pair."""
        return self._count_orders() == 1

    @property
    def is_enumerable(self) -> bool:
        """Whether `enumerate_orderings` yields every possible order."""
        return self._count_orders() <= _MAX_ORDERINGS

    def enumerate_orderings(self) -> Iterator[History]:
        """Yield the history once for each order of the pairs.

        If there are too many orders, yield just two.
        """
        rank = np.arange(len(self.first), dtype=np.int64)
        if not self.is_enumerable:
            yield self._apply_ranks(rank)
            yield self._apply_ranks(np.lexsort((rank, self.history.process[self.first])).argsort())
            return
        groups = self._group_by_instant()
        for chosen in product(*map(self._permute, groups)):
            for group, order in zip(groups, chosen, strict=True):
                rank[list(order)] = group
            yield self._apply_ranks(rank)

    def _group_by_instant(self) -> list[_Indices]:
        """Return the pairs of each instant that has several."""
        assert self.history.return_time is not None
        instants, sizes = np.unique(self.history.return_time[self.first], return_counts=True)
        shared = instants[sizes > 1]
        return [np.flatnonzero(self.history.return_time[self.first] == instant) for instant in shared]

    def _count_orders(self) -> int:
        """Return an upper bound on the number of orders, or `_MAX_ORDERINGS + 1` if it is large."""
        if not len(self.first):
            return 1
        assert self.history.return_time is not None
        _, sizes = np.unique(self.history.return_time[self.first], return_counts=True)
        several = sizes[sizes > 1].tolist()
        if len(several) > 7 or max(several, default=1) > 5:  # 2**8 and 6! both exceed the limit
            return _MAX_ORDERINGS + 1
        return prod(map(factorial, several))

    def _permute(self, group: _Indices) -> Iterator[tuple[int, ...]]:
        """Yield the orders of one instant's pairs that respect program order."""
        process = self.history.process[self.first]

        def respects_program_order(order: tuple[int, ...]) -> bool:
            return not any(
                later < earlier and process[earlier] == process[later]
                for earlier, later in combinations(order, 2)
            )

        return filter(respects_program_order, permutations(group.tolist()))

    def _apply_ranks(self, rank: _Indices) -> History:
        """Order the events of each instant: invocations, then the pairs by rank, then completions."""
        history, count = self.history, len(self.history)
        phase = np.repeat([0, 2], count)
        phase[self.next] = 1
        phase[count + self.first] = 1
        event_rank = np.zeros(2 * count, np.int64)
        event_rank[self.next] = 2 * rank[self.pair] + 1
        event_rank[count + self.first] = 2 * rank
        return break_ties(history, event_rank, phase)


def break_ties(history: History, *ranks: _Indices) -> History:
    """Reorder the events of each instant by `ranks`, of which the last is the primary sort key.

    Each array has the ranks of all invocations, followed by those of all completions.
    """
    assert history.invoke_time is not None
    assert history.return_time is not None
    count = len(history)
    old_positions = np.concatenate([history.invoked, history.returned])
    times = np.concatenate([history.invoke_time, history.return_time])
    order = np.lexsort((old_positions, *ranks, times))
    order = order[old_positions[order] != NEVER]
    position = np.full(2 * count, NEVER, np.int64)
    position[order] = np.arange(len(order))
    return replace(history, invoked=position[:count], returned=position[count:])


def find_back_to_back(history: History) -> BackToBack | None:
    """Find the operations that touch or overlap the previous one of their process; None if there are none."""
    rows = np.flatnonzero(history.outcome != FAIL)
    rows = rows[np.lexsort((history.invoked[rows], history.process[rows]))]
    # Pair each operation with the last successful one before it in this order.
    completed = np.where(history.outcome[rows] == OK, np.arange(len(rows)), -1)
    last = np.maximum.accumulate(completed)[:-1] if len(rows) else completed
    later = np.flatnonzero(last >= 0)
    before, after = rows[last[later]], rows[later + 1]
    is_inverted = (history.process[before] == history.process[after]) & (
        history.returned[before] > history.invoked[after]
    )
    if not is_inverted.any():
        return None
    before, after = before[is_inverted], after[is_inverted]
    touches = np.zeros(len(before), np.bool_)
    if _agrees_with_timestamps(history):
        assert history.invoke_time is not None
        assert history.return_time is not None
        touches = history.return_time[before] == history.invoke_time[after]
    first, pair = np.unique(before[touches], return_inverse=True)
    return BackToBack(history, first, after[touches], pair, not touches.all())


def _agrees_with_timestamps(history: History) -> bool:
    """Whether the history has timestamps, and its positions are in their order."""
    if history.invoke_time is None or history.return_time is None:
        return False
    positions = np.concatenate([history.invoked, history.returned])
    times = np.concatenate([history.invoke_time, history.return_time])
    order = np.argsort(positions, kind="stable")
    order = order[positions[order] != NEVER]
    return not bool((np.diff(times[order]) < 0).any())


def require_real_time(history: History) -> None:
    if not history.ordered_in_time:
        raise DscheckError(
            f"{history.name} ({history.format}) does not record real-time order, so linearizability "
            "cannot be checked: request sequentially-consistent"
        )
