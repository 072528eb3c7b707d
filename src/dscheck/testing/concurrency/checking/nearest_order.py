"""Finds the wrong calls of a run that no sequential order explains: those that differ in the nearest order.

    the run                       add("a") -> True     add("a") -> True      size() -> 1
    the nearest order gives       add("a") -> True     add("a") -> False     size() -> 1

So the second `add` is wrong, and nothing else is. The nearest order has the fewest wrong calls, and among
those the fewest exceptions and deadlocks. If the search reaches its limit, it returns the best order so far,
which can only blame more calls than necessary.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final

from dscheck.testing.concurrency.checking.linearization import Criterion, Replay
from dscheck.testing.concurrency.checking.symptoms import Mismatch
from dscheck.testing.concurrency.execution.sequential import Order
from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.objects.operations import CallRecord

_MAX_PREFIXES: Final = 100
"""The number of prefixes that are tried for each bound on the number of wrong calls."""


class NearestOrder:
    """A branch-and-bound search, whose result is `mismatches`. The arguments are those of `OrderSearch`."""

    def __init__(
        self,
        operations: Sequence[CallRecord],
        criterion: Criterion,
        replay: Replay,
        block_together: Callable[[Order, Order], bool],
    ) -> None:
        self.mismatches: list[Mismatch] = []
        self._criterion, self._replay, self._block_together = criterion, replay, block_together
        self._times = sorted({time for call in operations for time in (call.start_time, call.end_time)})
        self._blocked = [call for call in operations if call.completed is None]
        ended = [call for call in operations if call.completed is not None]
        ended.sort(key=lambda call: (call.was_cancelled, call.completed))
        self._is_found = False
        for bound in (1, 2, len(operations)):
            self._bound, self._prefixes = (bound + 1, 0), 0
            self._must_finish = bound >= len(operations)
            self._search((), (), ended, [])
            if self._is_found:
                break

    def _search(
        self, order: Order, right: tuple[int, ...], remaining: list[CallRecord], wrong: list[Mismatch]
    ) -> None:
        """Extend `order` by the `remaining` calls. `right` has the positions of its calls that agree."""
        if all(call.was_cancelled for call in remaining):  # those may have had no effect
            complete = wrong + self._check_blocked(order)
            if _weigh(complete) < self._bound:
                self.mismatches, self._bound, self._is_found = complete, _weigh(complete), True
        for call in remaining:
            others = [other for other in remaining if other is not call]
            if any(self._criterion.must_precede(other, call) for other in others):
                continue
            for start in (time for time in self._times if call.start_time <= time <= call.end_time):
                if self._is_pruned(wrong):
                    return
                self._append(order, right, replace(call, start_time=start), others, wrong)

    def _is_pruned(self, wrong: list[Mismatch]) -> bool:
        is_spent = self._prefixes > _MAX_PREFIXES and (self._is_found or not self._must_finish)
        return is_spent or max(_weigh(wrong), (1, 0)) >= self._bound

    def _append(
        self,
        order: Order,
        right: tuple[int, ...],
        call: CallRecord,
        others: list[CallRecord],
        wrong: list[Mismatch],
    ) -> None:
        self._prefixes += 1
        longer = (*order, call)
        replayed = self._replay(longer, others)
        has_ended = len(replayed) == len(longer) and replayed[-1].completed is not None
        if call.was_cancelled:
            if has_ended:
                self._search(longer, right, others, wrong)
            return
        earlier = [(order[position], replayed[position]) for position in right if position < len(replayed)]
        pairs = [*earlier, (call, replayed[-1])]
        if has_ended and are_equivalent([a.outcome for a, _ in pairs], [b.outcome for _, b in pairs]):
            self._search(longer, (*right, len(order)), others, wrong)
            return
        wrong = [*wrong, Mismatch(call, replayed[-1], earlier)]
        if has_ended:
            self._search(longer, right, others, wrong)
        if not has_ended or call.error is not None:  # a call that raised may have had no effect
            self._search(order, right, others, wrong)

    def _check_blocked(self, order: Order) -> list[Mismatch]:
        """Return the calls that blocked forever, but would not after `order`."""
        alone = [Mismatch(call, self._replay((*order, call), ())[-1]) for call in self._blocked]
        ending = [mismatch for mismatch in alone if mismatch.replay.completed is not None]
        return ending if ending or len(alone) < 2 or self._block_together(order, self._blocked) else alone


def _weigh(mismatches: Sequence[Mismatch]) -> tuple[int, int]:
    return len(mismatches), sum(mismatch.is_crash for mismatch in mismatches)
