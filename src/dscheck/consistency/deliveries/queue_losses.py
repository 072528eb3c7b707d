"""Find the messages of a queue that were lost.

The *drain* of a queue is the take that finds it empty at the end. A message is *due* if it was sent before.

    put(1), put(2), take() -> 2, take() -> nil      1 is lost
    put(1), put(2), take() -> 2                     undecided: without a drain, 1 may still be ready
    take() -> nil, put(1)                           a doubt: 1 is not due
    put(1), take() times out, take() -> nil         without acks, no loss: the first take may have removed 1
                                                    with acks, a doubt: 1 may still be delivered
    put(1), take() -> 1, nack(1), take() -> nil     1 is lost

So `accounting` answers two questions. The level holds if every message can have been acknowledged. It is
violated if some due message can be neither acknowledged, nor still delivered to a consumer.
"""

from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.account import Doubt
from dscheck.common.formatting import format_times, plural
from dscheck.consistency.definitions.auxiliary_functions import select_acks
from dscheck.consistency.deliveries.accounting import Accounting
from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.deliveries.settlements import Windows
from dscheck.consistency.groups import Rows, number_groups, reduce_groups
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import cite
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import INFO, NEVER, OK
from dscheck.histories.values import NIL, Codes

_NO_ROW: Final = -1


class Losses(NamedTuple):
    finding: Finding
    doubts: tuple[Doubt, ...] = ()


def find_losses(calls: QueueCalls, windows: Windows | None, *, is_drained: bool) -> Losses:
    """`windows` is None for a queue without acks. With `is_drained`, whatever is left was lost."""
    return _LossFinder(calls, windows, is_drained=is_drained).find()


class _LossFinder:
    """A message is the row of its put. If no put of its element succeeded, it is its first delivery."""

    def __init__(self, calls: QueueCalls, windows: Windows | None, *, is_drained: bool) -> None:
        self._calls, self._history, self._windows = calls, calls.history, windows
        self._is_drained = is_drained
        self._accounting = Accounting(calls)
        self._timeouts = calls.takes[calls.history.outcome[calls.takes] == INFO]

    def find(self) -> Losses:
        messages = self._list_messages()
        left = self._find_unacknowledged(messages)
        if not len(left):
            return Losses(Finding(), self._doubt_spare_acks(messages))
        due = messages[self._mark_due(messages)]
        due_left = left if len(due) == len(messages) else self._find_unacknowledged(due)
        missing = self._find_missing(due) if self._windows is not None and len(due_left) else due_left
        inconclusive = self._explain_undrained(left, messages)
        lost, count = self._discount_timeouts(missing)
        if len(lost):
            if len(proven := lost[self._mark_connected(lost)]):
                return Losses(self._report(proven, due, count))
            inconclusive = Reason(
                f"{self._format_absence(lost[0])}, but no dequeue succeeded after the first enqueue",
                Remedy.DRAIN,
            )
        doubts = (self._doubt_late_puts(left, due_left), self._doubt_due(left, due_left, messages))
        return Losses(Finding(inconclusive=inconclusive), tuple(filter(None, doubts)))

    def _list_messages(self) -> Codes:
        calls = self._calls
        puts = calls.puts[self._history.outcome[calls.puts] == OK]
        put_counts = calls.count(puts)[calls.element[calls.deliveries]]
        others = calls.deliveries[put_counts == 0]
        puts = puts[~self._mark_acked_unseen(puts)]
        return np.concatenate([puts, others[np.unique(calls.element[others], return_index=True)[1]]])

    def _mark_acked_unseen(self, puts: Codes) -> Rows:
        """Return the puts whose message an ack names, after a take that timed out must have delivered it."""
        calls, history = self._calls, self._history
        if self._windows is None or not len(self._timeouts) or calls.may_have_tags:
            return np.zeros(len(puts), np.bool_)
        is_ack = history.calls(*select_acks(history.functions)) & (history.outcome == OK)
        acks = np.flatnonzero(is_ack & (history.returned > history.invoked[self._timeouts].min()))
        acks = acks[np.isin(history.process[acks], history.process[self._timeouts])]
        elements = number_groups(history.key, calls.value)
        is_single = calls.count(calls.puts) == 1
        is_unseen = (is_single & (calls.count(calls.deliveries) == 0))[calls.element[puts]]
        # An integer may be a tag that equals an element by chance, unless every ack names an element.
        names_elements = np.isin(elements[is_ack], elements[calls.puts]).all()
        is_acked: Rows = is_unseen & np.isin(elements[puts], elements[acks]) & names_elements
        return is_acked

    # Drains

    @cached_property
    def _queue(self) -> Codes:
        """By row, the number of its queue."""
        return number_groups(self._history.key)

    def _find_last(self, rows: Codes) -> Codes:
        """Return, by row, the last of these rows in its queue."""
        return np.maximum(reduce_groups(np.maximum, rows, self._queue[rows], at=self._queue), _NO_ROW)

    @cached_property
    def _drain(self) -> Codes:
        """By row, the drain of its queue, if it has one.

        That is the last final read that found the queue empty, or else the last such take of all. But if a
        take that began after that one got an element, the queue was still in use.
        """
        calls, history = self._calls, self._history
        if self._is_drained:
            return np.full(len(history), _NO_ROW)
        empty = calls.takes[(history.outcome[calls.takes] == OK) & (history.result[calls.takes] == NIL)]
        marked, last = self._find_last(empty[calls.is_final[empty]]), self._find_last(empty)
        delivery = self._find_last(calls.deliveries)
        is_in_use = (delivery != _NO_ROW) & (history.invoked[delivery] > history.returned[last])
        return np.where(marked != _NO_ROW, marked, np.where(is_in_use, _NO_ROW, last))

    def _mark_drained(self, rows: Codes) -> Rows:
        is_drained: Rows = self._is_drained | (self._drain[rows] != _NO_ROW)
        return is_drained

    def _mark_before(self, rows: Codes, drains: Codes, is_final: Rows) -> Rows:
        """Return which rows precede their drain. Without real time, only those in `is_final` may follow a
        drain that is marked as final."""
        is_before = self._calls.mark_before(rows, drains)
        if not self._history.ordered_in_time:
            is_before |= self._calls.is_final[drains] & ~is_final
        is_due: Rows = self._is_drained | (is_before & (drains != _NO_ROW))
        return is_due

    def _mark_due(self, messages: Codes) -> Rows:
        return self._mark_before(messages, self._drain[messages], self._calls.is_final[messages])

    def _mark_whole(self, rows: Codes) -> Rows:
        """Return the rows whose drain is declared to have waited for all redeliveries."""
        drains = self._drain[rows]
        is_marked = (drains != _NO_ROW) & self._calls.is_final[drains]
        is_whole: Rows = is_marked & self._history.metadata.has_whole_final_reads
        return is_whole

    def _mark_connected(self, messages: Codes) -> Rows:
        """Return the messages in whose queue a take succeeded after the first put.

        In any other, the consumers may have been disconnected, so a missing message proves no loss.
        """
        calls, history, queues = self._calls, self._history, self._queue[messages]
        takes = calls.takes[history.outcome[calls.takes] == OK]
        last = reduce_groups(np.maximum, history.returned[takes], self._queue[takes], at=queues)
        if not history.ordered_in_time:
            return last >= 0
        rows = np.concatenate([calls.puts, calls.deliveries])
        return last > reduce_groups(np.minimum, history.invoked[rows], self._queue[rows], at=queues)

    # The two questions

    def _find_unacknowledged(self, messages: Codes) -> Codes:
        windows = self._windows
        if windows is None:
            return self._accounting.find_undelivered(messages, self._calls.deliveries)
        return self._accounting.find_unsettled(
            messages, windows, windows.is_delivery, exits=windows.is_ack.astype(np.int64)
        )

    def _find_missing(self, messages: Codes) -> Codes:
        """Return the messages that can be neither acknowledged, nor held by a consumer that got them."""
        calls, history, windows = self._calls, self._history, self._windows
        assert windows is not None
        rows, is_delivery = windows.row, windows.is_delivery
        # A window may have deliveries from several queues. Its nacks must then precede all their drains.
        drained = is_delivery & (self._drain[rows] != _NO_ROW)
        drains = reduce_groups(
            np.minimum, self._drain[rows[drained]], windows.window[drained], at=windows.window
        )
        is_returned = (windows.change < 0) & ~windows.is_ack & (history.outcome[rows] == OK)
        is_returned &= self._mark_before(
            rows, np.where(drains == NEVER, _NO_ROW, drains), windows.spread(calls.is_final[rows])
        )
        # A delivery has certainly ended if its message was delivered again, or the drain waited for that.
        elements = np.maximum(calls.element[rows], 0)
        is_repeated = calls.count(calls.puts)[elements] > 1
        has_ended = ~is_repeated & calls.mark_before(rows, calls.last_delivery[elements])
        sessions = calls.session
        is_in_drain = calls.is_final[rows] | (sessions[rows] == sessions[self._drain[rows]])
        has_ended |= self._mark_whole(rows) & ~is_in_drain
        may_be_held = is_delivery & ~has_ended
        stays_open = (~is_delivery & ~is_returned & ~windows.is_ack) + np.where(
            windows.is_last, windows.open, 0
        )
        exits = windows.is_ack.astype(np.int64) + np.where(windows.spread(may_be_held), stays_open, 0)
        is_candidate = may_be_held | (is_delivery & windows.mark_followed(windows.is_ack))
        return self._accounting.find_unsettled(messages, windows, is_candidate, exits=exits)

    @cached_property
    def _excuses(self) -> Codes:
        """The takes that timed out, and may each have got a message that the drain therefore missed."""
        timeouts = self._timeouts
        has_waited = (self._is_drained | self._mark_whole(timeouts)) & ~self._calls.is_final[timeouts]
        excuses: Codes = timeouts if self._windows is None and not self._is_drained else timeouts[~has_waited]
        return excuses

    @cached_property
    def _group(self) -> Codes:
        """By row, its queue; but if an ack may belong to one of several queues, they all are one group."""
        windows = self._windows
        is_shared = windows is not None and windows.mark_mixed(self._queue[windows.row]).any()
        return np.zeros_like(self._queue) if is_shared else self._queue

    def _count_by_group(self, rows: Codes) -> Codes:
        return np.bincount(self._group[rows], minlength=int(self._group.max()) + 1)

    def _discount_timeouts(self, missing: Codes) -> tuple[Codes, int]:
        """Return the messages of the groups that miss more than timeouts explain, and how many more."""
        excess = np.maximum(self._count_by_group(missing) - self._count_by_group(self._excuses), 0)
        return missing[excess[self._group[missing]] > 0], int(excess.sum())

    def _doubt_spare_acks(self, messages: Codes) -> tuple[Doubt, ...]:
        """The ack of a message that came back may have been counted for another, which is lost."""
        calls, windows = self._calls, self._windows
        if windows is None or (spare := int(windows.is_ack.sum()) - len(messages)) <= 0:
            return ()
        elements = calls.element[windows.row]
        is_ambiguous = windows.mark_mixed(elements) & windows.mark_followed(windows.is_ack)
        is_redelivered = (calls.count(calls.deliveries) > calls.count(messages))[elements]
        if not (is_ambiguous & windows.is_delivery & is_redelivered).any():
            return ()
        reason = (
            f"the loss of up to {plural(spare, 'message')} would not show, since there are more acks than "
            "messages, and they name no element"
        )
        return (Doubt(reason, "record the element as the argument of each ack and nack", name="spare-acks"),)

    # Reasons for an undecided verdict

    def _mark_undelivered(self, left: Codes, messages: Codes) -> Rows:
        """Return which of `left` have an element with too few deliveries, whatever became of those."""
        calls = self._calls
        undelivered = self._accounting.find_undelivered(messages, calls.deliveries)
        return np.isin(calls.element[left], calls.element[undelivered])

    def _format_absence(self, message: int) -> str:
        calls = self._calls
        is_delivered = len(calls.select(calls.deliveries, message)) > 0
        verb = "removed" if self._windows is None else "acked" if is_delivered else "delivered"
        is_repeated = is_delivered and len(calls.select(calls.puts, message)) > 1
        return f"{'one ' if is_repeated else ''}{calls.format_element(message)} was never {verb}"

    def _explain_undrained(self, left: Codes, messages: Codes) -> str | None:
        ready = left[~self._mark_drained(left) & self._mark_undelivered(left, messages)]
        if not len(ready):
            return None
        return Reason(f"{self._format_absence(ready[0])}, but the queue was not drained", Remedy.DRAIN)

    def _doubt_late_puts(self, left: Codes, due_left: Codes) -> Doubt | None:
        calls = self._calls
        left = left[self._mark_drained(left)]
        if self._windows is None and not self._history.ordered_in_time:
            # No put is known to be late, so a take that timed out excuses any.
            left, _ = self._discount_timeouts(left)
            due_left = due_left[np.isin(self._group[due_left], self._group[left])]
        count = len(left) - len(due_left)
        if count <= 0:
            return None
        is_late = (calls.count(left) > calls.count(due_left))[calls.element[left]]
        reason = f"the queue was not drained after {calls.format_element(left[is_late][0])} was added"
        remedy = "stop the producers, and then dequeue until the queue is empty"
        if not self._history.ordered_in_time:
            remedy += ", and mark those dequeues as final"
        if not len(calls.deliveries):
            return Doubt.of_vacuity(reason, remedy, name="undrained-queue")
        return Doubt(
            f"the delivery of {plural(count, 'element')} was not tested: {reason}",
            remedy,
            True,
            name="undrained-queue",
        )

    def _doubt_due(self, left: Codes, due_left: Codes, messages: Codes) -> Doubt | None:
        """Return a doubt about the messages that a consumer may have, although no ack shows that."""
        calls, history, timeouts = self._calls, self._history, self._timeouts
        if self._windows is None:
            drains = self._drain[timeouts]
            is_late = (drains != _NO_ROW) & calls.mark_before(drains, timeouts)
            is_short = self._count_by_group(due_left) > self._count_by_group(timeouts[~is_late])
            if not len(late := timeouts[is_late & is_short[self._group[timeouts]]]):
                return None
            is_in_group = self._group[due_left] == self._group[late[0]]
            message = due_left[is_in_group][0]
            return Doubt(
                f"{self._format_absence(message)}, unless by {cite(history, late[0])}, which began after the "
                "queue was found empty",
                "dequeue again after a timeout, until the queue is empty",
                name="late-dequeue",
            )
        held = left[~self._mark_drained(left) & ~self._mark_undelivered(left, messages)]
        if not len(held := np.concatenate([due_left, held])):
            return None
        deliveries = calls.select(calls.deliveries, held[0])
        is_in_group = self._group[timeouts] == self._group[held[0]]
        timeouts = timeouts[is_in_group]
        if len(timeouts) and self._mark_undelivered(held[:1], messages)[0]:
            cause = f"{self._format_absence(held[0])}, but {cite(history, timeouts[-1])} may hold it"
        elif len(deliveries):
            cause = (
                f"{self._format_absence(held[0])}, and was last received by {cite(history, deliveries[-1])}"
            )
        else:
            cause = self._format_absence(held[0])
        count = plural(len(held), "element")
        remedy = "dequeue and ack until the broker has had time to redeliver"
        if not self._mark_whole(held[:1])[0]:
            remedy += "; if it had, mark the last dequeues as final, and set the hint whole_final_reads"
        return Doubt(f"the redelivery of {count} was not tested: {cause}", remedy, name="untested-redelivery")

    # The report of a loss

    def _report(self, lost: Codes, due: Codes, count: int) -> Finding:
        calls, history = self._calls, self._history
        # The plainest evidence is a message that was sent once, and never delivered.
        calls_of_element = (calls.count(calls.deliveries) + calls.count(calls.puts))[calls.element[lost]]
        message = int(lost[calls_of_element.argmin()])
        deliveries = calls.select(calls.deliveries, message)
        is_early = history.returned[deliveries] < self._accounting.sent_at[message]
        rows: list[int] = []
        details: list[str] = []
        if not len(deliveries):
            sentence = f"{self._cite_put(message)}, but {self._format_absence(message)}"
        elif message not in deliveries and (is_early.any() or len(calls.select(calls.puts, message)) > 1):
            sentence, rows = self._describe_shortfall(
                message, calls.select(due, message), deliveries[~is_early]
            )
        else:
            sentence, rows, details = self._describe_last_delivery(int(deliveries[-1]))
        if (drain := int(self._drain[message])) != _NO_ROW:
            sentence += f", although {cite(history, drain)} found the queue empty"
            rows.append(drain)
        group = self._group[message]
        if excuses := int(self._count_by_group(self._excuses)[group]):
            missing = int(self._count_by_group(lost)[group])
            details.append(
                f"It is one of {missing:,} missing messages, and dequeues that timed out can have taken only "
                f"{excuses:,} of them."
            )
        elif self._is_drained and (timeouts := int(self._count_by_group(self._timeouts)[group])):
            details.append(
                f"{plural(timeouts, 'dequeue')} timed out. Linearizability allows that each removed a "
                "message, but a total-queue must deliver that message again."
            )
        return calls.build_finding("lost", "lost message", sentence, [message, *rows], count, details)

    def _cite_put(self, put: int) -> str:
        if self._calls.is_initial(put):
            return f"the queue began with {self._calls.format_element(put)}"
        return f"{cite(self._history, put)} was acknowledged"

    def _describe_shortfall(self, message: int, puts: Codes, deliveries: Codes) -> tuple[str, list[int]]:
        """Return a sentence on an element that has too few deliveries since `message`, and its rows."""
        calls, sent_at = self._calls, self._accounting.sent_at
        puts = puts[sent_at[puts] >= sent_at[message]]
        start = "the start" if calls.is_initial(message) else cite(self._history, message)
        if not len(deliveries):
            ending = "never removed" if self._windows is None else "never delivered"
        elif self._windows is None:
            ending = f"removed only {format_times(len(deliveries))}"
        else:
            ending = "acked less often, and no consumer still had it"
        added = f"{calls.format_element(message)} was added {format_times(len(puts))}"
        return f"from {start} on, {added}, but {ending}", [*puts.tolist(), *deliveries.tolist()]

    def _describe_last_delivery(self, delivery: int) -> tuple[str, list[int], list[str]]:
        """Return a sentence on the last delivery of a lost message, its rows, and further sentences."""
        calls, history, windows = self._calls, self._history, self._windows
        assert windows is not None
        index = int((windows.row == delivery).argmax())
        is_later = (windows.window == windows.window[index]) & (np.arange(len(windows.row)) > index)
        nacks = windows.row[is_later & ~windows.is_delivery & ~windows.is_ack]
        nacks = nacks[history.outcome[nacks] == OK][:1].tolist()
        ending = f"{cite(history, nacks[0])} returned it" if nacks else "no ack followed"
        sentence = (
            f"{cite(history, delivery)} received {calls.format_element(delivery)}, and {ending}, but it was "
            "never delivered again"
        )
        details = []
        if windows.mark_mixed(calls.element[windows.row])[index]:
            details.append(
                "The consumer had other open deliveries, and its acks name no element. But however they are "
                "matched, some message is lost."
            )
        return sentence, [delivery, *nacks], details
