"""Brute-force search for a sequential order of calls that reproduces their concurrent results.

Suppose that `put(1)` and `get()` overlap on a register that starts at 0, and `get()` returns 0. The search
replays orders:

    put(1), get()    get() returns 1: a dead end
    get(), put(1)    get() returns 0: the run is linearizable

Had `put(1)` returned before `get()` began, only the first order would be allowed, and the search would fail.

This applies the definition directly (Herlihy and Wing, "Linearizability: a correctness condition for
concurrent objects", 1990, section 2). Programs are small enough to replay every order on the object itself.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from enum import Enum

from dscheck.testing.concurrency.execution.sequential import Order
from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.objects.operations import EXIT, CallRecord

Replay = Callable[[Order, Order], Sequence[CallRecord]]
"""`replay(order, remaining)` makes the calls of `order` one at a time on a new object, and returns them.

It may go on with the calls of `remaining`, and cache their results for the longer orders that come next.
"""


class Criterion(Enum):
    """A correctness criterion, which determines the pairs of calls whose order must be preserved."""

    LINEARIZABLE = "linearizable"
    SEQUENTIALLY_CONSISTENT = "sequentially consistent"
    SERIALIZABLE = "serializable"

    def must_precede(self, first: CallRecord, second: CallRecord) -> bool:
        """Return whether `first` must come before `second`.

        A cancelled call may take effect at any later time. Under every criterion, a `with` block is entered
        before it is left.
        """
        if first.was_cancelled:
            return False
        if second.member == EXIT and (first.client, first.index) == (second.client, second.index):
            return True
        match self:
            case Criterion.LINEARIZABLE:
                return first.completed is not None and first.completed < second.invoked
            case Criterion.SEQUENTIALLY_CONSISTENT:
                return first.client == second.client and first.invoked < second.invoked
            case Criterion.SERIALIZABLE:
                return False


class OrderSearch:
    """A backtracking search for a valid sequential order. `order` is the result, or None if there is none.

    A cancelled call may or may not have taken effect. A call that blocked forever must also block when it is
    replayed after all the others. Several blocked calls might release one another, as at a barrier, so
    `block_together(order, blocked)` must confirm that they can all stay blocked.
    """

    def __init__(
        self,
        operations: Sequence[CallRecord],
        criterion: Criterion,
        replay: Replay,
        block_together: Callable[[Order, Order], bool] = lambda _order, _blocked: True,
    ) -> None:
        self.has_missed_rendezvous = False
        """Whether an order was rejected only because the blocked calls would release one another."""
        self.dead_ends: list[Sequence[CallRecord]] = []
        self._criterion, self._replay, self._block_together = criterion, replay, block_together
        self._times = sorted({time for call in operations for time in (call.start_time, call.end_time)})
        """The virtual times to try, because a call may have read the clock at any time while it ran."""
        self._blocked = [call for call in operations if call.completed is None]
        # the likeliest order comes first: by completion, and without the cancelled calls
        ended = (call for call in operations if call.completed is not None)
        self.order = self._search((), sorted(ended, key=lambda call: (call.was_cancelled, call.completed)))

    def _search(self, order: tuple[CallRecord, ...], remaining: list[CallRecord]) -> Order | None:
        is_complete = all(call.was_cancelled for call in remaining)  # those may have had no effect
        if is_complete and all(self._check_blocks(order, call) for call in self._blocked):
            if len(self._blocked) < 2 or self._block_together(order, self._blocked):
                return order
            self.has_missed_rendezvous = True
        for call in remaining:
            others = [other for other in remaining if other is not call]
            if any(self._criterion.must_precede(other, call) for other in others):
                continue
            for start in (time for time in self._times if call.start_time <= time <= call.end_time):
                prefix = (*order, replace(call, start_time=start))
                complete = self._search(prefix, others) if self._check_prefix(prefix, others) else None
                if complete is not None:
                    return complete
        return None

    def _check_prefix(self, order: Order, others: Order) -> bool:
        replayed = self._replay(order, others)
        matches = reproduces(replayed, order)
        if not matches:
            self.dead_ends.append(replayed)
        return matches

    def _check_blocks(self, order: Order, call: CallRecord) -> bool:
        return self._check_prefix((*order, call), ())


def reproduces(replayed: Sequence[CallRecord], order: Order) -> bool:
    """Return whether a replay gives the results of `order`, and blocks forever where that does.

    A replay ends early at a call that blocks, so only its last call can be blocked.
    """
    if len(replayed) != len(order) or (replayed[-1].completed is None) != (order[-1].completed is None):
        return False
    pairs = [(replay, call) for replay, call in zip(replayed, order, strict=True) if not call.was_cancelled]
    return are_equivalent([replay.outcome for replay, _ in pairs], [call.outcome for _, call in pairs])
