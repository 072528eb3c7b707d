"""Match the acks and nacks of a queue with the deliveries that they may settle.

A settlement applies to an open delivery of its own process; if it names an element, to one of that element.
That can leave a choice, which the checks make. This module only divides the calls into *windows*. A window
begins with a delivery, and lasts while its consumer has open ones that the same settlements could apply to:

    call     take -> a   ack   take -> b   take -> c   nack   take -> d   ack
    open     1           0     1           2           1      2           1
    window   0           0     1           1           1      1           1

So a is acknowledged. Either b or c is returned, and one of b, c and d is still open at the end.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from dscheck.consistency.definitions.auxiliary_functions import select_acks, select_settlements
from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.groups import Rows, number_groups, reduce_groups, running_max_by_group
from dscheck.histories.history import FAIL, INFO, OK
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes


class Windows(NamedTuple):
    """Deliveries and settlements, as columns that are sorted by window, and then by time."""

    row: Codes
    window: Codes
    change: Codes
    """1 for a delivery, -1 for a settlement that closes one, and 0 for an ack that may be retried."""
    open: Codes
    """The number of the window's open deliveries after this call."""
    is_ack: Rows
    """Whether it is an ack that took effect, or may have."""

    @property
    def is_delivery(self) -> Rows:
        return self.change > 0

    @property
    def is_last(self) -> Rows:
        """Whether it is the last call of its window."""
        is_last: Rows = np.diff(self.window, append=-1) != 0
        return is_last

    def select(self, mask: Rows) -> Windows:
        return Windows(
            self.row[mask], self.window[mask], self.change[mask], self.open[mask], self.is_ack[mask]
        )

    def spread(self, mask: Rows) -> Rows:
        """Extend a mask to all calls of the windows that it touches."""
        is_touched = np.zeros(int(self.window.max(initial=0)) + 1, np.bool_)
        is_touched[self.window[mask]] = True
        return is_touched[self.window]

    def mark_mixed(self, column: Codes) -> Rows:
        """Return the calls of the windows whose deliveries differ in this column."""
        first = column[np.searchsorted(self.window, self.window)]
        return self.spread(self.is_delivery & (column != first))

    def mark_followed(self, mask: Rows) -> Rows:
        """Return the calls up to the last one of `mask` in each window."""
        last = reduce_groups(np.maximum, np.flatnonzero(mask), self.window[mask], at=self.window)
        return np.arange(len(mask)) <= last


def count_open(changes: Codes, groups: Codes) -> Codes:
    """Return the running sum in each group, which skips a change that would make it negative.

    The groups must be in ascending order.

    >>> count_open(np.array([1, -1, -1, 1, 1, -1]), np.array([0, 0, 0, 0, 1, 1])).tolist()
    [1, 0, 0, 1, 1, 0]
    """
    totals = np.cumsum(changes)
    totals -= (totals - changes)[np.searchsorted(groups, groups)]
    return totals + running_max_by_group(np.maximum(-totals, 0), groups)


def find_windows(calls: QueueCalls, *, reads_tags: bool = False) -> Windows:
    """If processes settle the deliveries of others, as a thread for acks does, all are one consumer.

    With `reads_tags`, an integer argument is a delivery tag even if it could be an element.
    """
    matcher = _Matcher(calls, reads_tags=reads_tags)
    windows, strays = matcher.match(by_process=True)
    if strays:
        shared_windows, shared_strays = matcher.match(by_process=False)
        if shared_strays < strays:
            return shared_windows
    return windows


def replace_tags(calls: QueueCalls) -> Codes:
    """Return the recorded arguments, with the tag n replaced by the element of its session's nth delivery.

    A take that timed out may have used up a tag. A later tag is replaced if only one delivery can have it.
    """
    history = calls.history
    argument = history.argument[: calls.recorded_rows].copy()
    is_settlement = history.calls(*select_settlements(history.functions))
    sessions = defaultdict[int, list[int]](list)
    for row in np.union1d(calls.takes, np.flatnonzero(is_settlement)).tolist():
        sessions[int(calls.session[row])].append(row)
    for rows in sessions.values():
        elements, greatest_tags, latest, settlements, timeouts = [NIL], [0], {0: 0}, [], 0
        for row in rows:
            if is_settlement[row]:
                if 1 <= argument[row] <= greatest_tags[-1]:
                    latest.setdefault(int(argument[row]), len(elements) - 1)
                    settlements.append(row)
            elif history.outcome[row] == INFO:
                timeouts += 1
            elif history.result[row] != NIL:
                greatest_tags.append(len(elements) + timeouts)
                elements.append(int(history.result[row]))
        deliveries = _locate_tags(greatest_tags, latest)
        for row in settlements:
            if delivery := deliveries.get(int(argument[row])):
                argument[row] = elements[delivery]
    return argument


def _locate_tags(greatest_tags: list[int], latest: dict[int, int]) -> dict[int, int]:
    """Return the delivery of each tag that can have only one. Both count from 1, and 0 is the start.

    `greatest_tags` has the tag of each delivery if all timeouts used one up, and `latest` the last delivery
    before each tag was settled. Between two tags, there are at most as many deliveries as their difference,
    and at least as many deliveries and timeouts. So with a timeout and then two deliveries:

    >>> _locate_tags([0, 2, 3], {0: 0, 2: 2}), _locate_tags([0, 2, 3], {0: 0, 2: 2, 3: 2})
    ({0: 0}, {0: 0, 2: 1, 3: 2})
    """
    first, last, neighbours = {0: 0}, dict(latest), []
    for tag, later in pairwise(sorted(latest)):
        first[later] = bisect_left(greatest_tags, greatest_tags[first[tag]] + later - tag)
        last[later] = min(last[later], last[tag] + later - tag)
        if first[later] > last[later]:  # from here on, the tags do not count these deliveries
            break
        neighbours.append((tag, later))
    for tag, later in reversed(neighbours):
        first[tag] = max(first[tag], first[later] - (later - tag))
        last[tag] = min(
            last[tag], bisect_right(greatest_tags, greatest_tags[last[later]] - (later - tag)) - 1
        )
    return {tag: first[tag] for tag in first if first[tag] == last[tag]}


def find_unreadable(calls: QueueCalls) -> int | None:
    """Return the row of a settlement that may apply to several deliveries, or may discard its message."""
    history = calls.history
    rows = np.flatnonzero(history.calls(*select_settlements(history.functions)) & (history.outcome != FAIL))
    arguments = history.argument[rows]
    is_compound = (arguments >= COMPOUND) & (arguments < ATOM)
    for row in rows[is_compound & ~np.isin(arguments, calls.value[calls.element >= 0])].tolist():
        argument = history.values.value(int(history.argument[row]))
        if isinstance(argument, dict):
            if argument.get("multiple") or argument.get("requeue") in (False, 0):
                return int(row)
        elif len(argument) > 1:
            return int(row)
    return None


class _Matcher:
    """Its columns have an entry for each delivery and settlement, in the order of their invocations."""

    def __init__(self, calls: QueueCalls, *, reads_tags: bool) -> None:
        self._history = history = calls.history
        is_used = history.calls(*select_settlements(history.functions))
        is_used[calls.deliveries] = True
        self._rows = rows = np.flatnonzero(is_used)
        self._is_delivery = calls.element[rows] >= 0
        self._process, self._value = calls.session[rows], calls.value[rows]
        self._outcome = history.outcome[rows]
        self._is_settlement = ~self._is_delivery & (self._outcome != FAIL)
        self._is_ack = history.calls(*select_acks(history.functions))[rows] & self._is_settlement
        # A settlement without a key applies to every queue.
        has_keys = (history.key[rows[self._is_settlement]] != NIL).all()
        self._key = history.key[rows] if has_keys else np.zeros_like(rows)
        self._is_named = self._mark_named(calls.value[calls.element >= 0], reads_tags=reads_tags)
        self._is_tagged = ~self._is_delivery & ~self._is_named & (self._value != NIL)
        tags = self._value[self._is_tagged & (self._outcome == OK)]
        is_constant = len(tags) > 1 and (self._value[self._is_tagged] == tags[0]).all()
        if is_constant:  # such as the queue's name
            self._is_tagged[:] = False

    def _mark_named(self, elements: Codes, *, reads_tags: bool) -> Rows:
        """Return the settlements whose argument is an element. Any other argument is a delivery tag."""
        is_element = ~self._is_delivery & (self._value != NIL) & np.isin(self._value, elements)
        is_integer = (self._value != NIL) & (self._value < COMPOUND)
        if reads_tags or not self._are_elements(is_integer & self._is_settlement, is_element):
            is_element &= ~is_integer
        named: Rows = is_element
        return named

    def _are_elements(self, numbered: Rows, is_element: Rows) -> bool:
        """Whether the integer arguments of these settlements are elements. A tag may equal one by chance."""
        if not is_element[numbered].all():
            return False
        if not numbered.any() or self._follow_deliveries(numbered, self._process, self._value):
            return True
        if self._follow_deliveries(numbered, self._process):
            return False
        # Some process settles the deliveries of others.
        return not self._history.ordered_in_time or self._follow_deliveries(numbered, self._value)

    def _follow_deliveries(self, settlements: Rows, *columns: Codes) -> bool:
        """Whether each of these settlements can have an earlier delivery that agrees in these columns."""
        groups = number_groups(*columns)
        order = np.argsort(groups, kind="stable")
        delivered = count_open(self._is_delivery[order].astype(np.int64), groups[order])
        closed = count_open((settlements & (self._outcome == OK))[order].astype(np.int64), groups[order])
        return bool((delivered >= np.maximum(closed, 1))[settlements[order]].all())

    def match(self, *, by_process: bool) -> tuple[Windows, int]:
        """Return the windows, and the number of settlements that find no delivery and repeat no other."""
        consumer = number_groups(self._process, self._key) if by_process else self._key
        order = np.arange(len(self._rows)) if by_process else np.argsort(self._list_moments(), kind="stable")
        # A pool has the calls of a consumer that name one element, or else those that name none.
        in_named, in_unnamed = self._divide(consumer, order)
        is_named = np.repeat([True, False], [in_named.sum(), in_unnamed.sum()])
        order = np.concatenate([order[in_named[order]], order[in_unnamed[order]]])
        pools = number_groups(consumer[order], np.where(is_named, self._value[order], NIL))
        by_pool = np.argsort(pools, kind="stable")
        is_kept, changes = self._list_changes(order[by_pool], by_process=by_process)
        kept, changes = by_pool[is_kept], changes[is_kept]
        order, pools, is_named = order[kept], pools[kept], is_named[kept]
        rows, is_ack = self._rows[order], self._is_ack[order]
        open_after = count_open(changes, pools)
        is_first = np.diff(pools, prepend=-1) != 0
        is_idle = (changes <= 0) & (is_first | (np.roll(open_after, 1) == 0))
        # A settlement that finds nothing open repeats the one before it. Of the two, a confirmed ack counts.
        previous = np.maximum.accumulate(np.where(is_idle, 0, np.arange(len(rows))))
        is_repeat = is_idle & ~is_idle[previous] & (pools[previous] == pools)
        is_confirmed = is_ack & (self._outcome[order] == OK)
        overrides = is_repeat & is_confirmed & ~is_confirmed[previous]
        rows[previous[overrides]], is_ack[previous[overrides]] = rows[overrides], True
        windows = Windows(rows, np.cumsum((changes > 0) & (open_after == 1)), changes, open_after, is_ack)
        is_stray = is_idle & self._is_settlement[order] & ~(is_repeat & is_named)
        return windows.select(~is_idle), int(is_stray.sum())

    def _list_moments(self) -> Codes:
        """Order the calls so that a settlement follows each delivery of any process that it may settle."""
        history, rows = self._history, self._rows
        if not history.ordered_in_time:
            return np.where(self._is_delivery, 0, 1)  # type: ignore[no-any-return]
        return np.where(
            self._is_delivery | (self._outcome == INFO), history.invoked[rows], history.returned[rows]
        )

    def _divide(self, consumer: Codes, order: Codes) -> tuple[Rows, Rows]:
        """Return the calls of the pools with an element, and those of the pools without one.

        If a consumer settles in both ways, a settlement with an element claims its latest delivery. After an
        ack that timed out, the delivery is in both pools, since a retry need not name it.
        """
        has_named = np.isin(consumer, consumer[self._is_settlement & self._is_named])
        has_unnamed = np.isin(consumer, consumer[self._is_settlement & ~self._is_named])
        in_named = self._is_named | (self._is_delivery & has_named & ~has_unnamed)
        in_unnamed = ~in_named
        mixed = order[(has_named & has_unnamed & (self._is_delivery | self._is_named))[order]]
        groups = number_groups(consumer[mixed], self._value[mixed])
        unclaimed = defaultdict[int, list[int]](list)
        for index, group in zip(mixed.tolist(), groups.tolist(), strict=True):
            if self._is_delivery[index]:
                unclaimed[group].append(index)
            elif unclaimed[group] and self._outcome[index] == OK:
                delivery = unclaimed[group].pop()
                in_named[delivery], in_unnamed[delivery] = True, False
            elif unclaimed[group] and self._is_ack[index]:
                in_named[unclaimed[group][-1]] = True
        return in_named, in_unnamed

    def _list_changes(self, order: Codes, *, by_process: bool) -> tuple[Rows, Codes]:
        """Return which entries of `order` matter, and how each changes the number of open deliveries.

        A settlement that failed or timed out may be retried, so it closes nothing, unless it is the last one
        with its tag. Calls with one tag and no delivery between them count as one.
        """
        is_delivery, is_ack, is_ok = self._is_delivery[order], self._is_ack[order], self._outcome[order] == OK
        changes = np.where(is_delivery, 1, np.where(is_ok, -1, 0))
        tagged = np.flatnonzero(self._is_tagged[order])
        is_kept = (changes != 0) | is_ack
        if len(tagged):
            tags = number_groups(
                *(column[order[tagged]] for column in (self._process, self._key, self._value))
            )
            attempts = number_groups(tags, np.cumsum(is_delivery, dtype=np.int64)[tagged])
            # Sort the attempts so that the one that counts comes last: an ack, and then one that succeeded.
            ranked = np.lexsort((is_ok[tagged], is_ack[tagged], attempts))
            tagged, tags, attempts = tagged[ranked], tags[ranked], attempts[ranked]
            closes = np.isin(attempts, attempts[is_ok[tagged]]) | (
                by_process & (np.diff(tags, append=-1) != 0)
            )
            changes[tagged[closes]] = -1
            is_kept[tagged] = (np.diff(attempts, append=-1) != 0) & (closes | is_ack[tagged])
        return is_kept, changes
