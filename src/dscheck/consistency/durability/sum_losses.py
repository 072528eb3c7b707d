"""Find the acknowledged updates of a sum, such as a counter, that a final read lacks.

The value must be the sum of the acknowledged updates and some of those that timed out:

    add(1), add(2), add(4) timed out, final read -> 5      only 3 and 7 are possible
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from itertools import accumulate
from math import inf
from typing import Final

from dscheck.common.formatting import plural
from dscheck.consistency.durability.cells import Access, Cell
from dscheck.consistency.durability.timeline import Loss, Timeline, format_key
from dscheck.consistency.operation_formatting import format_transaction, format_value

_MAX_BIT_STEPS: Final = 1 << 30
"""The work allowed for the subset sums of one cell. Beyond it, only the least and the greatest are used."""
_MAX_WITNESS_UPDATES: Final = 4


def check_sum(
    timeline: Timeline,
    cell: Cell,
    required: Sequence[Access],
    reads: Sequence[Access],
    *,
    allows_lost_updates: bool,
) -> Loss | None:
    # An update that overlaps another may then be overwritten, so it becomes optional.
    if allows_lost_updates and not cell.element:
        concurrent = _find_concurrent(timeline, cell.writes)
        required = [write for write in required if write.row not in concurrent]
    rows = {write.row for write in required}
    expected = cell.initial + sum(write.value for write in required)
    optional = [write.value for write in cell.writes if write.row not in rows]
    if _only_grows(cell):  # without negative amounts, a loss can only make the total too small
        wrong = [read for read in reads if read.value < expected]
    else:
        is_reachable = _build_subset_test(optional)
        wrong = [read for read in reads if not is_reachable(read.value - expected)]
    if not (required and wrong):
        return None
    reader = format_transaction(timeline.history, wrong[0].row)
    subject = format_key(cell.key, "the total")
    if cell.element:
        subject = (
            f"the number of copies of {format_value(cell.element[0])} in {format_key(cell.key, 'the list')}"
        )
    sentence = (
        f"the final read of {reader} returned {wrong[0].value:,} for {subject}, but it is {expected:,} after "
        f"{plural(len(required), 'acknowledged update')}"
    )
    if optional:
        sentence += f", and no choice among {plural(len(optional), 'other update')} explains that"
    shown = sorted(rows) if len(rows) <= _MAX_WITNESS_UPDATES else []
    return Loss(cell.key, (*shown, wrong[0].row), sentence, len(wrong) == len(reads))


def has_lagging_sum(timeline: Timeline, cells: Sequence[Cell]) -> bool:
    """Whether a read before the first fault missed an acknowledged update of a sum that only grows."""
    first_fault = min(event.begin for event in timeline.history.events)
    for cell in filter(_only_grows, cells):
        writes = sorted((timeline.returned[write.row], write.value) for write in cell.writes)
        totals = list(accumulate((amount for _, amount in writes), initial=cell.initial))
        for read in cell.reads:
            expected = totals[bisect_left(writes, (timeline.invoked[read.row],))]
            if timeline.returned[read.row] < first_fault and read.value < expected:
                return True
    return False


def _find_concurrent(timeline: Timeline, writes: Sequence[Access]) -> set[int]:
    """`writes` must be sorted by start."""
    concurrent, latest_end = set(), -inf
    for index, write in enumerate(writes):
        begin, end = _get_span(timeline, write.row)
        is_overtaken = index + 1 < len(writes) and _get_span(timeline, writes[index + 1].row)[0] <= end
        if begin <= latest_end or is_overtaken:
            concurrent.add(write.row)
        latest_end = max(latest_end, end)
    return concurrent


def _get_span(timeline: Timeline, row: int) -> tuple[float, float]:
    """Return when an update began and ended, by the clock if there is one.

    An update that timed out ends when its client gave up: it sends no further write, and only its commit
    may be late.
    """
    history = timeline.history
    if history.invoke_time is None or history.return_time is None:
        return timeline.invoked[row], timeline.returned[row]
    return int(history.invoke_time[row]), int(history.return_time[row])


def _only_grows(cell: Cell) -> bool:
    return all(write.value >= 0 for write in cell.writes)


def _build_subset_test(amounts: Sequence[int]) -> Callable[[int], bool]:
    """Return a test that is false only for a number that no subset of the amounts adds up to."""
    least, width = sum(amount for amount in amounts if amount < 0), sum(map(abs, amounts))
    if width * len(amounts) > _MAX_BIT_STEPS:
        return lambda total: 0 <= total - least <= width
    # `least` is the sum of the subset with just the negative amounts. Adding a positive amount to that
    # subset, or removing a negative one, raises the sum by the absolute value. For [-1, 4], `least` is -1,
    # and the bits 0, 1, 4 and 5 get set. They stand for the sums -1, 0, 3 and 4.
    sums = 1  # bit n stands for least + n
    for amount in amounts:
        sums |= sums << abs(amount)
    return lambda total: total >= least and bool(sums >> (total - least) & 1)
