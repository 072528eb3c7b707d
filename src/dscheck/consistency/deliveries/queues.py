"""Checker of queue deliveries. Each message follows this state machine:

    put --> ready --take--> delivered --ack--> acknowledged
              ^                 |
              +---- returned <--+  by a nack, or at any time because its consumer crashed or was too slow

In a queue without acks, the take itself acknowledges the message. A call that timed out may take effect at
any later time, or never. The levels restrict the machine:

    at-least-once   each message ends as acknowledged; one that is ready when the queue is drained is lost
    durable-acks    no message leaves the state acknowledged
    at-most-once    no message is delivered twice

Order is ignored, as in Jepsen's total-queue, and each key is a queue of its own. Messages with one element
are indistinguishable, so a level holds if some assignment of the calls to messages satisfies it.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import cached_property
from typing import Final

import numpy as np

from dscheck.common.account import Doubt
from dscheck.common.formatting import format_times, plural
from dscheck.consistency.definitions.auxiliary_functions import select_acks
from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.deliveries.queue_losses import Losses, find_losses
from dscheck.consistency.deliveries.redeliveries import find_forgotten_acks
from dscheck.consistency.deliveries.settlements import (
    Windows,
    find_unreadable,
    find_windows,
    replace_tags,
)
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import cite, explain_look_alike
from dscheck.histories.history import OK, History

DUPLICATE: Final = "duplicate"
"""The anomaly of an element that was added, but delivered too often."""


class QueueChecker:
    def __init__(self, history: History, put: str, take: str, *, is_drained: bool) -> None:
        """`put` and `take` are names of functions. With `is_drained`, whatever is left was lost."""
        self.put, self._take, self._is_drained = put, take, is_drained
        self._history, self._calls = history, QueueCalls(history, put, take)
        self.is_vacuous = not len(self._calls.deliveries)

    def __str__(self) -> str:
        calls = self._calls
        verb = "delivered" if calls.has_acks else "removed"
        return f"{plural(len(calls.puts), 'element')} added, {len(calls.deliveries):,} {verb}"

    @cached_property
    def _windows(self) -> Windows:
        return find_windows(self._calls)

    @cached_property
    def _losses(self) -> Losses:
        return self._find_losses(self._windows if self._calls.has_acks else None)

    def _find_losses(self, windows: Windows | None) -> Losses:
        return find_losses(self._calls, windows, is_drained=self._is_drained)

    @cached_property
    def _unreadable(self) -> Finding | None:
        """The finding of a check that depends on a settlement which is not understood."""
        if (row := find_unreadable(self._calls)) is None:
            return None
        return Finding(
            inconclusive=f"{cite(self._calls.history, row)} may settle several deliveries, or discard its "
            "message: record one ack for each message that is done with, and one nack for each that returns"
        )

    @cached_property
    def _counted_calls(self) -> QueueCalls | None:
        """The calls with elements in place of tags that count deliveries, if the tags leave a choice."""
        calls, windows = self._calls, self._windows
        has_choice = len(calls.surplus) and windows.mark_mixed(calls.element[windows.row]).any()
        if not has_choice or not calls.may_have_tags:
            return None
        return QueueCalls(replace(self._history, argument=replace_tags(calls)), self.put, self._take)

    def _confirm(self, finding: Finding, check: Callable[[QueueCalls, Windows], Finding]) -> Finding:
        """Keep a verdict only if it remains where arguments that look like delivery tags are such."""
        calls = self._calls
        if not calls.has_acks or finding.inconclusive:
            return finding
        if not finding.anomalies:
            counted = self._counted_calls
            if counted is None or not (anomalies := check(counted, find_windows(counted)).anomalies):
                return finding
            return Finding(
                inconclusive="if the tag n is a consumer's nth delivery, as in AMQP, then "
                f"{anomalies[0].witness.sentence}: record the element as the argument of each ack and nack"
            )
        if not calls.may_have_tags or check(calls, find_windows(calls, reads_tags=True)).anomalies:
            return finding
        return Finding(
            inconclusive="it is violated if the arguments of the acks are elements, but they may be delivery "
            "tags: use elements that are no small integers"
        )

    def find_lost(self) -> Finding:
        finding = self._losses.finding
        if (finding.anomalies or self._losses.doubts) and self._unreadable is not None:
            # A message that was never delivered is lost whatever the settlements mean.
            undelivered = self._find_losses(None).finding
            return undelivered if undelivered.anomalies else self._unreadable
        return self._confirm(
            finding, lambda calls, windows: find_losses(calls, windows, is_drained=self._is_drained).finding
        )

    def list_doubts(self) -> tuple[Doubt, ...]:
        """Return why a message may be lost although `find_lost` finds none."""
        return self._losses.doubts

    def find_forgotten_acks(self) -> Finding:
        if len(self._calls.surplus) and self._unreadable is not None:
            return self._unreadable
        return self._confirm(find_forgotten_acks(self._calls, self._windows), find_forgotten_acks)

    def explain_untested(self, level: str) -> str:
        """Return why `durable-acks` cannot be violated; empty if it can."""
        calls, history = self._calls, self._calls.history
        acks = np.flatnonzero(history.calls(*select_acks(history.functions)) & (history.outcome == OK))
        if not len(acks) or self.is_vacuous:
            return "no ack of a message was confirmed"
        takes = calls.takes[history.outcome[calls.takes] == OK]
        # An ack and a take that touch in time are ordered only if one process made both.
        is_tested = history.invoked[takes].max() > history.returned[acks].min() or (
            calls.mark_before(acks, takes[np.minimum(np.searchsorted(takes, acks), len(takes) - 1)]).any()
        )
        return "" if is_tested or not history.ordered_in_time else "no dequeue followed a confirmed ack"

    def find_duplicates(self) -> Finding:
        """Find elements that were delivered more often than they had been added.

        Indeterminate puts count as added, and indeterminate takes as not delivered, so a surplus is certain.
        """
        calls, history, surplus = self._calls, self._calls.history, self._calls.surplus
        if not len(surplus):
            return Finding()
        put_counts = calls.count_earlier(calls.puts, surplus, calls.sent_at)
        count = self._count_duplicates()
        # Report the delivery with the fewest puts: if possible, one without any.
        last, put_count = int(surplus[put_counts.argmin()]), int(put_counts.min())
        element = calls.format_element(last)
        verb = "received" if calls.has_acks else "removed"
        if not put_count:
            sentence = f"{cite(history, last)} {verb} {element}, which was never added"
            if len(calls.select(calls.puts, last)):
                sentence += " before"
            # Such as: "1" was put, and 1 was taken.
            if advice := explain_look_alike(history, history.operation(last).result):
                sentence += f": {advice}"
            return calls.build_finding("unexpected", "message that was never sent", sentence, [last], count)
        all_puts = calls.select(calls.puts, last)
        takes = calls.sort(calls.select(calls.deliveries, last), history.returned)[: put_count + 1]
        times = format_times(put_count) + (" by then" if put_count < len(all_puts) else "")
        both = f"{cite(history, takes[-2])} and {cite(history, last)}"
        sentence = f"{both} both {verb} {element}, which was added {times}"
        if put_count > 1:
            sentence += f", and {verb} {format_times(len(takes))}"
        if calls.has_acks:
            sentence += "; a queue with acks may redeliver, and so promises only at-least-once"
        rows = [*calls.sort(all_puts, calls.sent_at)[:put_count], *takes]
        return calls.build_finding(DUPLICATE, "message delivered twice", sentence, rows, count)

    def _count_duplicates(self) -> int:
        """Add up, over the elements, by how many the deliveries ever outnumbered the puts."""
        calls = self._calls
        deliveries = calls.sort(calls.deliveries, calls.history.returned)
        lead = calls.rank(deliveries) + 1 - calls.count_earlier(calls.puts, deliveries, calls.sent_at)
        greatest = np.zeros(len(calls.history), np.int64)
        np.maximum.at(greatest, calls.element[deliveries], lead)
        return int(greatest.sum())
