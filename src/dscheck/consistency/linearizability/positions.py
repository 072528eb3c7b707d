"""The order of events: its validation, and the orders that equal timestamps allow.

At equal timestamps, a history's event positions put invocations first, so operations that touch count as
concurrent. Between processes that is right, but the order within a process is known:

    time  process  operation
    1-5   ann      write(1)
    5-9   ann      read() -> nil     by its position concurrent with the write, but in fact after it

So the positions are changed to put the completion of each such back-to-back pair first.

If bob also has a pair at time 5, it is unknown whether it came before or after ann's. A history is
linearizable if it is for some order of the pairs of each instant. This loses nothing: any linearization that
respects program order also respects some order of the pairs, namely that of their first operations. Usually
no instant has more than one pair, and there is a single order.
"""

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
_INVOCATIONS, _PAIRS, _COMPLETIONS = range(3)
"""The order of the events of one instant."""


def validate_positions(history: History) -> None:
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
    """The back-to-back pairs of a history."""

    history: History
    first: _Indices
    """The row of the first operation of each pair, in invocation order."""
    next: _Indices
    """The rows of the operations that begin when a `first` one of their process ends.

    A pair can have several. If ann's next call never completes, and she makes a further one at the same
    instant, both must follow the completion.
    """
    pair: _Indices
    """For each row of `next`, the number of its pair."""
    overlapping: bool
    """Whether two operations of one process overlap by more than a shared instant.

    No order of the pairs separates those, so the positions do not imply program order.
    """

    @property
    def has_one_order(self) -> bool:
        return self._count_orders() == 1

    @property
    def is_enumerable(self) -> bool:
        return self._count_orders() <= _MAX_ORDERINGS

    def enumerate_orderings(self) -> Iterator[History]:
        """Yield the history once for each order of the pairs.

        If there are too many orders, yield just two: that of the invocations of the pairs' first operations,
        and that of their processes. A pass under either is valid, but a violation under both proves nothing.
        """
        # By pair, its rank. Only the ranks within one instant matter.
        rank = np.arange(len(self.first), dtype=np.int64)
        if not self.is_enumerable:
            yield self._apply_ranks(rank)
            yield self._apply_ranks(np.lexsort((rank, self.history.process[self.first])).argsort())
            return
        groups = self._group_by_instant()
        for chosen in product(*map(self._permute, groups)):
            # The numbers of an instant's pairs are ascending, and serve as the ranks in the chosen order.
            for group, order in zip(groups, chosen, strict=True):
                rank[list(order)] = group
            yield self._apply_ranks(rank)

    def _group_by_instant(self) -> list[_Indices]:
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
        process = self.history.process[self.first]

        # Pairs are numbered in invocation order, so those of one process must stay in ascending order.
        def respects_program_order(order: tuple[int, ...]) -> bool:
            return not any(
                later < earlier and process[earlier] == process[later]
                for earlier, later in combinations(order, 2)
            )

        return filter(respects_program_order, permutations(group.tolist()))

    def _apply_ranks(self, rank: _Indices) -> History:
        """Order the events of each instant: invocations, then the pairs by rank, then completions.

        Suppose that ann's pair has the rank 0 and bob's the rank 1, while at the same instant cy begins a
        call and dan ends one. The order is then:

            cy begins, ann ends, ann begins, bob ends, bob begins, dan ends

        So the calls of cy and dan, which are in no pair, stay concurrent with all the others.
        """
        history, count = self.history, len(self.history)
        # Both arrays have an entry for each row's invocation, and then one for each row's completion.
        phase = np.repeat([_INVOCATIONS, _COMPLETIONS], count)
        phase[self.next] = _PAIRS
        phase[count + self.first] = _PAIRS
        event_rank = np.zeros(2 * count, np.int64)
        # A pair's completion gets an even rank, and its invocation the next odd one.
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
    # By index into `rows`: the index of the last successful operation up to there, or -1.
    index_if_ok = np.where(history.outcome[rows] == OK, np.arange(len(rows)), -1)
    last_ok = np.maximum.accumulate(index_if_ok)[:-1] if len(rows) else index_if_ok
    indices = np.flatnonzero(last_ok >= 0)
    # `after` has the operations in that order, and `before` the last successful one before each.
    before, after = rows[last_ok[indices]], rows[indices + 1]
    is_concurrent = (history.process[before] == history.process[after]) & (
        history.returned[before] > history.invoked[after]
    )
    if not is_concurrent.any():
        return None
    before, after = before[is_concurrent], after[is_concurrent]
    # Pairs are reordered by sorting the events by time. That is valid only if the positions are in the order
    # of the times; otherwise all these operations count as overlapping.
    touches = np.zeros(len(before), np.bool_)
    if _agrees_with_timestamps(history):
        assert history.invoke_time is not None
        assert history.return_time is not None
        touches = history.return_time[before] == history.invoke_time[after]
    first, pair = np.unique(before[touches], return_inverse=True)
    return BackToBack(history, first, after[touches], pair, not touches.all())


def _agrees_with_timestamps(history: History) -> bool:
    if history.invoke_time is None or history.return_time is None:
        return False
    times = np.concatenate([history.invoke_time, history.return_time])
    return not bool((np.diff(times[sort_events(history)]) < 0).any())


def sort_events(history: History) -> _Indices:
    """Return the events in the order of their positions, without the completions that never came.

    The invocation of row r is the event r, and its completion is the event `len(history) + r`.
    """
    positions = np.concatenate([history.invoked, history.returned])
    order = np.argsort(positions, kind="stable")
    events: _Indices = order[positions[order] != NEVER]
    return events


def require_real_time(history: History) -> None:
    if not history.ordered_in_time:
        raise DscheckError(
            f"{history.name} ({history.format}) does not record real-time order, so linearizability "
            "cannot be checked: request sequentially-consistent"
        )
