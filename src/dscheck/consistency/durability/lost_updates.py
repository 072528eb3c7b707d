"""The totals that the updates of a sum can leave, at a level that permits lost updates.

There an update reads the current value, and later writes that value plus its amount, both within its call.
So it discards whatever was written in between, and an update can be lost only to one that overlaps it and is
itself kept:

    add(1) and add(2) overlap, and then add(4) follows      5, 6 and 7 are possible, but 4 is not

An update that timed out never ends, since its write may arrive late.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from itertools import accumulate
from typing import Final, NamedTuple

from dscheck.consistency.subset_sums import add_up

_MAX_UPDATES: Final = 200
_MAX_OVERLAPPING: Final = 7
_MAX_TOTALS: Final = 1_000
"""Beyond any of these three limits, the totals are not listed, but only bounded."""


class Update(NamedTuple):
    begin: int
    end: int
    amount: int
    is_required: bool
    """Otherwise it may have had no effect at all."""


def build_total_test(updates: Sequence[Update]) -> Callable[[int], bool]:
    """Return a test that is false only for a total that the updates cannot leave."""
    groups = list(_iter_groups(sorted(updates)))
    if len(updates) <= _MAX_UPDATES and (totals := _list_totals(groups)):
        return totals.__contains__
    alone = [group[0] for group in groups if len(group) == 1]
    certain = sum(update.amount for update in alone if update.is_required)
    others = add_up(
        update.amount for group in groups for update in group if len(group) > 1 or not update.is_required
    )
    least = certain + others.least
    if all(update.amount >= 0 for update in updates):
        least = sum(map(_bound_from_below, groups))
    return lambda total: total >= least and others.has(total - certain)


def _iter_groups(updates: Sequence[Update]) -> Iterator[Sequence[Update]]:
    """Split the sorted updates at each moment at which none is running."""
    first = 0
    for index, end in enumerate(accumulate((update.end for update in updates), max), 1):
        if index == len(updates) or end < updates[index].begin:
            yield updates[first:index]
            first = index


def _list_totals(groups: Sequence[Sequence[Update]]) -> set[int] | None:
    totals = {0}
    for group in groups:
        if len(group) > _MAX_OVERLAPPING:
            return None
        of_group = _list_group_totals(group)
        totals = {total + more for total in totals for more in of_group}
        if len(totals) > _MAX_TOTALS:
            return None
    return totals


def _list_group_totals(group: Sequence[Update]) -> frozenset[int]:
    """Try each sequence of kept updates, each of which reads what the previous one wrote."""

    @cache
    def extend(now: int, unused: frozenset[int]) -> frozenset[int]:
        """The last kept update wrote at `now`. Those that had begun by then may have been overwritten."""
        waiting = [update.end for update in group if update.is_required and update.begin > now]
        totals = set() if waiting else {0}
        for index in unused:
            update = group[index]
            reads_at = max(now, update.begin)
            if reads_at > min(waiting, default=reads_at):  # it would read the value of an update in between
                continue
            for writes_at in {reads_at, *(one.begin for one in group if reads_at < one.begin <= update.end)}:
                left = frozenset(other for other in unused - {index} if group[other].end >= writes_at)
                totals.update(update.amount + total for total in extend(writes_at, left))
        return frozenset(totals)

    return extend(group[0].begin - 1, frozenset(range(len(group))))


def _bound_from_below(group: Sequence[Update]) -> int:
    """Return a lower bound on the total of sorted updates with no negative amount.

    Each required update is kept, or overlaps one that is. So pick required updates that have no overlapping
    update in common, and count for each the least amount among those that overlap it.
    """
    begins = [update.begin for update in group]
    bound, first, reach = 0, 0, group[0].begin - 1
    for end, begin in sorted((update.end, update.begin) for update in group if update.is_required):
        if begin > reach:
            last = bisect_right(begins, end)
            overlapping = [update for update in group[first:last] if update.end >= begin]
            bound += min(update.amount for update in overlapping)
            first, reach = last, max(update.end for update in overlapping)
    return bound
