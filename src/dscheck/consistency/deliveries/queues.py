"""Checker of queue deliveries: finds elements that were lost, or removed more often than they were added.

A put is a call that adds an element, and a take is a call that removes one.

    put(1), put(2), take() -> 2, take() -> nil     1 is lost: the queue was found empty without it
    put(1), put(2), take() -> 2                    undecided: 1 may still be in the queue
    take() -> nil, put(1)                          a doubt, for the same reason
    put(1), take() times out, take() -> nil        no loss: the first take may have removed 1

Order is ignored, as in Jepsen's total-queue. Each key is a queue of its own, and is drained if it was emptied
at the end. In a queue with acks, a take only delivers its element, and a redelivery counts as a duplicate.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.account import Doubt
from dscheck.common.formatting import format_times, plural
from dscheck.consistency.definitions.auxiliary_functions import select_acks, select_settlements
from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.deliveries.redeliveries import find_forgotten_acks
from dscheck.consistency.deliveries.settlements import find_windows
from dscheck.consistency.interpretation.initial_puts import add_initial_puts
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.consistency.operation_formatting import cite, explain_look_alike, format_value
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import NIL, Codes

DUPLICATE: Final = "duplicate"
"""The anomaly of an element that was added, but delivered too often."""


class _Leftover(NamedTuple):
    """A queue with acknowledged puts whose elements were never taken."""

    key: int
    takes: Codes
    empty_take: int | None
    """The take that shows that the queue was drained, if any."""
    puts: Codes
    late_puts: Codes
    """The puts that had not returned when `empty_take` began, and so may have followed it. Not in `puts`."""


class QueueChecker:
    def __init__(self, history: History, put: str, take: str, *, is_drained: bool) -> None:
        """`put` and `take` are names of functions. With `is_drained`, whatever is left was lost."""
        self._calls = QueueCalls(history, put, take)
        self._recorded_rows = len(history)
        """The number of rows in the input.

        If the queues start with elements, a put of each is added after these rows, with a time before all
        calls. Reports leave the added puts out.
        """
        self._history = history = add_initial_puts(history, put) if history.metadata.initial else history
        self.put, self._is_drained = put, is_drained
        takes = np.flatnonzero(history.calls(take) & (history.outcome != FAIL))
        self._takes = takes[np.argsort(history.key[takes], kind="stable")]
        """The removals that did not fail, including those that found the queue empty; sorted by key."""
        self._puts = np.flatnonzero(history.calls(put) & (history.outcome != FAIL))
        self._taken = takes[(history.outcome[takes] == OK) & (history.result[takes] != NIL)]
        """The takes that returned an element."""
        self.is_vacuous = not len(self._taken)
        keys = np.concatenate([history.key[self._puts], history.key[self._taken]])
        values = np.concatenate([history.argument[self._puts], history.result[self._taken]])
        _, elements = np.unique(np.stack([keys, values], 1), axis=0, return_inverse=True)
        self._element = np.full(len(history), -1)
        """By row, the number of the element that it added or removed; an element is a key and a value."""
        self._element[np.concatenate([self._puts, self._taken])] = elements.reshape(-1)

    def __str__(self) -> str:
        return f"{plural(len(self._puts), 'element')} added, {len(self._taken):,} removed"

    def _count(self, rows: Codes) -> Codes:
        """Return, for each element, how many of these rows added or removed it."""
        return np.bincount(self._element[rows], minlength=int(self._element.max(initial=0)) + 1)

    def find_lost(self) -> Finding:
        """Find acknowledged elements that were never removed.

        Such an element is lost only if its queue was drained: by the workload (`is_drained`), or as a final
        take shows by finding the queue empty. Each indeterminate take may have removed one element, so more
        elements must be missing than there are such takes. With two missing and one such take, one is lost.
        """
        history, inconclusive = self._history, None
        for key, takes, empty_take, lost, _ in self._leftovers:
            indeterminate = int((history.outcome[takes] == INFO).sum())
            is_drained = self._is_drained or empty_take is not None
            if is_drained and len(lost) <= indeterminate:
                continue
            never_removed = f"{self._format_element(lost[0])} was never removed"
            if not is_drained:
                inconclusive = f"{never_removed}, but the queue was not drained"
            elif not self._has_take_after_first_put(key, takes):
                inconclusive = f"{never_removed}, but no dequeue succeeded after the first enqueue"
            else:
                sentence, rows = f"{cite(history, lost[0])} was acknowledged, but {never_removed}", [lost[0]]
                if empty_take is not None:
                    sentence += f", although {cite(history, empty_take)} found the queue empty"
                    rows.append(empty_take)
                return self._build_finding("lost", "lost message", sentence, rows, len(lost) - indeterminate)
        return Finding(inconclusive=inconclusive)

    @cached_property
    def _leftovers(self) -> list[_Leftover]:
        history = self._history
        acknowledged = self._puts[history.outcome[self._puts] == OK]
        remaining = self._select_unmatched(acknowledged, self._count(self._taken))
        remaining = remaining[np.argsort(history.key[remaining], kind="stable")]
        keys, starts = np.unique(history.key[remaining], return_index=True)
        take_keys, leftovers = history.key[self._takes], []
        for key, puts in zip(keys.tolist(), np.split(remaining, starts[1:]), strict=False):
            takes = self._takes[slice(*np.searchsorted(take_keys, [key, key + 1]))]
            empty_take, is_late = None, np.zeros(len(puts), np.bool_)
            if not self._is_drained:
                empty_take = self._find_final_empty_take(takes[history.outcome[takes] == OK])
            if empty_take is not None:
                is_late = history.returned[puts] >= history.invoked[empty_take]
            leftovers.append(_Leftover(key, takes, empty_take, puts[~is_late], puts[is_late]))
        return leftovers

    def list_doubts(self) -> tuple[Doubt, ...]:
        """Return why a message may be lost although `find_lost` finds none."""
        return tuple(filter(None, (self._doubt_late_puts(), self._doubt_missing_acks())))

    def _doubt_late_puts(self) -> Doubt | None:
        late = [put for leftover in self._leftovers for put in leftover.late_puts.tolist()]
        if not late:
            return None
        reason = f"the queue was not drained after {self._format_element(late[0])} was added"
        remedy = "stop the producers, and then dequeue until the queue is empty"
        if self.is_vacuous:
            return Doubt.of_vacuity(reason, remedy)
        count = plural(len(late), "element")
        return Doubt(f"the delivery of {count} was not tested: {reason}", remedy, is_vacuity=True)

    def _doubt_missing_acks(self) -> Doubt | None:
        """Return a doubt if a queue with acks still owes the redelivery of an element.

        An ack that timed out may have settled its element. An ack without a key applies to every queue, and
        one without an argument to any one element. If some argument is no element, all are taken for delivery
        tags, and count as absent. No ack settles a delivery that began after it had returned.
        """
        history = self._history
        if not select_settlements(history.functions):
            return None
        acks = np.flatnonzero(history.calls(*select_acks(history.functions)) & (history.outcome != FAIL))
        acks = acks[np.argsort(history.returned[acks], kind="stable")]
        named = history.argument[acks]
        if not np.isin(named[named != NIL], history.argument[self._puts]).all():
            named = np.full_like(named, NIL)
        unused = defaultdict[tuple[int, int], list[int]](list)
        for ack, argument in zip(acks.tolist(), named.tolist(), strict=True):
            unused[int(history.key[ack]), argument].append(ack)
        # Of the deliveries of an element, only as many need an ack as there were puts.
        surplus = self._select_unmatched(self._taken, np.maximum(self._count(self._puts), 1))
        takes, unsettled = np.setdiff1d(self._taken, surplus), []
        for take in takes[np.argsort(-history.invoked[takes])].tolist():  # the last take has the fewest acks
            key, value = int(history.key[take]), int(history.result[take])
            fitting = (unused.get(name) for name in ((key, value), (NIL, value), (key, NIL), (NIL, NIL)))
            for rows in filter(None, fitting):
                if not history.ordered_in_time or history.returned[rows[-1]] >= history.invoked[take]:
                    rows.pop()
                    break
            else:
                unsettled.append(take)
        if not unsettled:
            return self._doubt_nacks() if (named == NIL).any() else None
        reason = (
            f"the redelivery of {plural(len(unsettled), 'element')} was not tested: no ack names the result "
            f"of {cite(history, unsettled[-1])}"
        )
        return Doubt(
            reason, "dequeue until every element is acked, and record the element as the ack's argument"
        )

    def _doubt_nacks(self) -> Doubt | None:
        """Return a doubt if there is a nack: acks without an element do not show that its own returned."""
        history = self._history
        names = set(select_settlements(history.functions)) - set(select_acks(history.functions))
        nacks = np.flatnonzero(history.calls(*names) & (history.outcome != FAIL))
        if not len(nacks):
            return None
        reason = f"the redelivery after {cite(history, nacks[0])} was not tested: some ack names no element"
        return Doubt(reason, "record the element as the argument of every ack")

    def _has_take_after_first_put(self, key: int, takes: Codes) -> bool:
        """Return whether a take succeeded after the first put.

        If none did, the consumers may have been disconnected, so a missing element does not prove a loss.
        """
        history = self._history
        returns = history.returned[takes[history.outcome[takes] == OK]]
        first = history.invoked[self._puts[history.key[self._puts] == key]].min()
        # Without real time, the order is unknown, and any successful take counts.
        return bool(((returns > first) | (not history.ordered_in_time)).any())

    def _select_unmatched(self, rows: Codes, count: Codes) -> Codes:
        """Return the rows that remain after skipping the first `count[element]` rows of each element.

        If three rows put 5, and `count` says that 5 was taken twice, the third row remains.
        """
        rows = rows[np.argsort(self._element[rows], kind="stable")]
        elements = self._element[rows]
        rank_in_element = np.arange(len(rows)) - np.searchsorted(elements, elements)
        unmatched: Codes = rows[rank_in_element >= count[elements]]
        return unmatched

    def _find_final_empty_take(self, takes: Codes) -> int | None:
        """Return the take that shows that the queue was drained; None if there is none.

        `takes` are the successful takes of one queue. The result is the last final read that found the queue
        empty, or else the last such take of all. But if a take that began after that one removed an element,
        the queue was still in use, and the result is None.
        """
        history = self._history
        empty = takes[history.result[takes] == NIL]
        if not len(empty):
            return None
        if history.final is not None and len(marked := empty[history.final[empty]]):
            return int(marked[history.invoked[marked].argmax()])
        last = int(empty[history.invoked[empty].argmax()])
        return None if (history.invoked[np.setdiff1d(takes, empty)] > history.returned[last]).any() else last

    def find_forgotten_acks(self) -> Finding:
        return find_forgotten_acks(self._calls, find_windows(self._calls))

    def explain_untested(self, level: str) -> str:
        """Return why `durable-acks` cannot be violated; empty if it can."""
        calls, history = self._calls, self._calls.history
        acks = np.flatnonzero(history.calls(*select_acks(history.functions)) & (history.outcome == OK))
        if not len(acks) or self.is_vacuous:
            return "no ack of a message was confirmed"
        takes = calls.takes[history.outcome[calls.takes] == OK]
        is_tested = history.invoked[takes].max() > history.invoked[acks].min() or not history.ordered_in_time
        return "" if is_tested else "no dequeue followed a confirmed ack"

    def find_duplicates(self) -> Finding:
        """Find elements that were removed more often than they were added.

        Indeterminate puts count as added, and indeterminate takes as not removed, so a surplus is certain.
        """
        history, put_counts = self._history, self._count(self._puts)
        surplus = np.maximum(self._count(self._taken) - put_counts, 0)
        if not surplus.any():
            return Finding()
        # Of the elements with a surplus, report the one with the fewest puts: if possible, one without any.
        element = int(np.lexsort((put_counts, surplus == 0))[0])
        takes = self._taken[self._element[self._taken] == element]
        puts = self._puts[self._element[self._puts] == element]
        if not len(puts):
            value = history.operation(int(takes[0])).result
            sentence = f"{cite(history, takes[0])} removed {format_value(value)}, which was never added"
            if advice := explain_look_alike(history, value):  # such as "1" was put, and 1 was taken
                sentence += f": {advice}"
            return self._build_finding(
                "unexpected", "message that was never sent", sentence, takes[:1], int(surplus.sum())
            )
        first, second = (cite(history, row) for row in takes[-2:])
        times = format_times(len(puts))
        sentence = (
            f"{first} and {second} both removed {self._format_element(puts[0])}, which was added {times}"
        )
        if select_settlements(history.functions):
            sentence += "; a queue with acks may redeliver, and so promises only at-least-once"
        return self._build_finding(
            DUPLICATE, "message delivered twice", sentence, [*puts, *takes], int(surplus.sum())
        )

    def _format_element(self, put: int) -> str:
        return format_value(self._history.operation(put).argument)

    def _build_finding(
        self, name: str, everyday: str, sentence: str, rows: Iterable[int], count: int
    ) -> Finding:
        shown = tuple(sorted(int(row) for row in rows if row < self._recorded_rows))
        witness = Witness(operations=shown, sentence=sentence, minimal=True)
        return Finding(anomalies=(Anomaly(name=name, everyday=everyday, witness=witness, count=int(count)),))
