"""Match the acks and nacks of a queue with the deliveries that they may settle.

A settlement applies to an open delivery of its own process; if it names an element, to one of that element.
That can leave a choice, which the checks make. This module only divides the calls into *windows*. A window
begins with a delivery, and lasts while its consumer has open ones that the same settlements could apply to:

    call     take -> a   ack   take -> b   take -> c   nack   take -> d   ack
    open     1           0     1           2           1      2           1
    window   0           0     1           1           1      1           1

So a is acknowledged. Either b or c is returned, and one of b, c and d is still open at the end.
"""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

import numpy as np

from dscheck.consistency.definitions.auxiliary_functions import select_acks, select_settlements
from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.groups import Rows, number_groups, running_max_by_group
from dscheck.histories.history import FAIL, INFO, OK
from dscheck.histories.values import COMPOUND, NIL, Codes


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


def count_open(changes: Codes, groups: Codes) -> Codes:
    """Return the running sum in each group, which skips a change that would make it negative.

    The groups must be in ascending order.

    >>> count_open(np.array([1, -1, -1, 1, 1, -1]), np.array([0, 0, 0, 0, 1, 1])).tolist()
    [1, 0, 0, 1, 1, 0]
    """
    totals = np.cumsum(changes)
    totals -= (totals - changes)[np.searchsorted(groups, groups)]
    return totals + running_max_by_group(np.maximum(-totals, 0), groups)


def find_windows(calls: QueueCalls) -> Windows:
    """If processes settle the deliveries of others, as a thread for acks does, all are one consumer."""
    matcher = _Matcher(calls)
    windows, strays = matcher.match(by_process=True)
    if strays:
        shared_windows, shared_strays = matcher.match(by_process=False)
        if shared_strays < strays:
            return shared_windows
    return windows


class _Matcher:
    """Its columns have an entry for each delivery and settlement, in the order of their invocations."""

    def __init__(self, calls: QueueCalls) -> None:
        self._history = history = calls.history
        is_used = history.calls(*select_settlements(history.functions))
        is_used[calls.deliveries] = True
        self._rows = rows = np.flatnonzero(is_used)
        self._is_delivery = calls.element[rows] >= 0
        self._process, self._value = history.process[rows], calls.value[rows]
        self._outcome = history.outcome[rows]
        self._is_settlement = ~self._is_delivery & (self._outcome != FAIL)
        self._is_ack = history.calls(*select_acks(history.functions))[rows] & self._is_settlement
        # A settlement without a key applies to every queue.
        has_keys = (history.key[rows[self._is_settlement]] != NIL).all()
        self._key = history.key[rows] if has_keys else np.zeros_like(rows)
        self._is_named = self._mark_named(calls.value[calls.element >= 0])
        self._is_tagged = ~self._is_delivery & ~self._is_named & (self._value != NIL)
        if len(np.unique(self._value[self._is_tagged])) < 2:  # a constant, such as the queue's name
            self._is_tagged[:] = False

    def _mark_named(self, elements: Codes) -> Rows:
        """Return the settlements whose argument is an element. Any other argument is a delivery tag."""
        is_element = ~self._is_delivery & (self._value != NIL) & np.isin(self._value, elements)
        is_integer = (self._value != NIL) & (self._value < COMPOUND)
        numbered = is_integer & self._is_settlement
        # Tags are often integers, and equal an element by chance. So integers are elements only if each was
        # delivered before: to the same process, unless some process only settles the deliveries of others.
        are_elements = self._follow_deliveries(numbered, self._process, self._value) or (
            not self._follow_deliveries(numbered, self._process) and is_element[numbered].all()
            and (not self._history.ordered_in_time or self._follow_deliveries(numbered, self._value))
        )  # fmt: skip
        named: Rows = is_element if are_elements else is_element & ~is_integer
        return named

    def _follow_deliveries(self, settlements: Rows, *columns: Codes) -> bool:
        """Whether each of these settlements follows a delivery that agrees with it in these columns."""
        if not settlements.any():
            return True
        groups = number_groups(*columns)
        first = np.full(len(groups), len(groups))
        np.minimum.at(first, groups[self._is_delivery], np.flatnonzero(self._is_delivery))
        return bool((first[groups[settlements]] < np.flatnonzero(settlements)).all())

    def match(self, *, by_process: bool) -> tuple[Windows, int]:
        """Return the windows, and the number of settlements that find no delivery and repeat no other."""
        consumer = number_groups(self._process, self._key) if by_process else self._key
        order = np.arange(len(self._rows)) if by_process else np.argsort(self._list_moments(), kind="stable")
        is_named = self._is_named | self._mark_claimed(consumer, order)
        pools = number_groups(consumer, np.where(is_named, self._value, NIL))
        order = order[np.argsort(pools[order], kind="stable")]
        order, changes = self._list_changes(order, by_process=by_process)
        rows, pools, is_ack = self._rows[order], pools[order], self._is_ack[order]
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
        is_stray = is_idle & self._is_settlement[order] & ~(is_repeat & is_named[order])
        return windows.select(~is_idle), int(is_stray.sum())

    def _list_moments(self) -> Codes:
        """Order the calls so that a settlement follows each delivery of any process that it may settle."""
        history, rows = self._history, self._rows
        if not history.ordered_in_time:
            return np.where(self._is_delivery, 0, 1)
        return np.where(
            self._is_delivery | (self._outcome == INFO), history.invoked[rows], history.returned[rows]
        )

    def _mark_claimed(self, consumer: Codes, order: Codes) -> Rows:
        """Return the deliveries that are left to the settlements which name an element."""
        is_named = self._is_named & self._is_settlement
        if not is_named.any():
            return np.zeros_like(is_named)
        if is_named[self._is_settlement].all():
            return self._is_delivery
        is_claimed = np.zeros_like(is_named)
        unclaimed = defaultdict[int, list[int]](list)
        order = order[(self._is_delivery | is_named)[order]]
        groups = number_groups(consumer, self._value)[order]
        for index, group in zip(order.tolist(), groups.tolist(), strict=True):
            if self._is_delivery[index]:
                unclaimed[group].append(index)
            elif unclaimed[group] and self._outcome[index] == OK:
                is_claimed[unclaimed[group].pop()] = True
            elif unclaimed[group] and self._is_ack[index]:
                is_claimed[unclaimed[group][-1]] = True
        return is_claimed

    def _list_changes(self, order: Codes, *, by_process: bool) -> tuple[Codes, Codes]:
        """Return the entries of `order` that matter, and how each changes the number of open deliveries.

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
            attempts = number_groups(tags, np.cumsum(is_delivery)[tagged])
            # Sort the attempts so that the one that counts comes last: an ack, and then one that succeeded.
            ranked = np.lexsort((is_ok[tagged], is_ack[tagged], attempts))
            tagged, tags, attempts = tagged[ranked], tags[ranked], attempts[ranked]
            closes = np.isin(attempts, attempts[is_ok[tagged]]) | (
                by_process & (np.diff(tags, append=-1) != 0)
            )
            changes[tagged[closes]] = -1
            is_kept[tagged] = (np.diff(attempts, append=-1) != 0) & (closes | is_ack[tagged])
        return order[is_kept], changes[is_kept]
