"""The calls of a history of queues, by their role, and what the checks of queues share."""

from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property

import numpy as np

from dscheck.consistency.definitions.auxiliary_functions import select_settlements
from dscheck.consistency.groups import Rows, has_repeats, number_groups
from dscheck.consistency.interpretation.initial_puts import add_initial_puts
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import NIL, Codes


def _doubt_refusals(history: History) -> History:
    """Make the acks and nacks indeterminate that returned false or 0, as Redis's XACK does if it is late."""
    is_settled = history.calls(*select_settlements(history.functions)) & (history.outcome == OK)
    if not is_settled.any():
        return history
    is_refused = is_settled & np.isin(history.result, (0, history.values.code(False)))
    return replace(history, outcome=np.where(is_refused, INFO, history.outcome).astype(np.uint8))


class QueueCalls:
    def __init__(self, history: History, put: str, take: str) -> None:
        """`put` and `take` are names of functions."""
        self.recorded_rows = len(history)
        """A put of each initial element follows these rows, with a time before all calls."""
        history = add_initial_puts(history, put) if history.metadata.initial else history
        self.history = history = _doubt_refusals(history)
        self.has_acks = bool(select_settlements(history.functions))
        self._attempts = np.flatnonzero(history.calls(put))
        self.puts = self._attempts[history.outcome[self._attempts] != FAIL]
        self.takes = np.flatnonzero(history.calls(take) & (history.outcome != FAIL))
        has_element = (history.outcome[self.takes] == OK) & (history.result[self.takes] != NIL)
        self.deliveries = self.takes[has_element]
        rows = np.concatenate([self._attempts, self.deliveries])
        self.value = np.where(history.calls(take), history.result, history.argument)
        """By row, the result of a take, and the argument of any other call."""
        self.element = np.full(len(history), -1)
        """By row, the number of the element that it put or delivered."""
        self.element[rows] = number_groups(history.key[rows], self.value[rows])
        self.is_final = np.zeros(len(history), np.bool_) if history.final is None else history.final

    def count(self, rows: Codes) -> Codes:
        """Return, for each element, how many of these rows put or delivered it."""
        return np.bincount(self.element[rows], minlength=int(self.element.max(initial=0)) + 1)

    def sort(self, rows: Codes, times: Codes) -> Codes:
        """Sort puts or deliveries by element, and then by their entry in the column `times`."""
        return rows[np.lexsort((times[rows], self.element[rows]))]

    def rank(self, rows: Codes) -> Codes:
        """Number the rows of each element from 0. They must be sorted by element."""
        elements = self.element[rows]
        ranks: Codes = np.arange(len(rows)) - np.searchsorted(elements, elements)
        return ranks

    def select(self, rows: Codes, like: int) -> Codes:
        """Return those of these puts or deliveries that have the element of the row `like`."""
        selected: Codes = rows[self.element[rows] == self.element[like]]
        return selected

    @cached_property
    def sent_at(self) -> Codes:
        """By the row of a put, the position after which its message can be delivered.

        That is its invocation. But the first put of an element precedes everything, so that skewed clocks do
        not matter where each value is sent once. So does every put of a history without real time.
        """
        history = self.history
        positions = np.full(len(history), history.invoked.min(initial=0) - 1)
        if history.ordered_in_time:
            puts = self.sort(self._attempts, history.invoked)
            repeated = puts[self.rank(puts) > 0]
            positions[repeated] = history.invoked[repeated]
        return positions

    def count_earlier(self, puts: Codes, deliveries: Codes, sent_at: Codes) -> Codes:
        """Return, for each delivery, how many of these puts sent its element before it returned."""
        # Give each element its own range of positions, so that one search serves all elements.
        ends, begin = self.history.returned[deliveries], sent_at.min(initial=0)
        span = max(sent_at.max(initial=0), ends.max(initial=0)) - begin + 1
        starts = np.sort(self.element[puts] * span + sent_at[puts] - begin)
        ranges = self.element[deliveries] * span
        counts: Codes = np.searchsorted(starts, ranges + ends - begin) - np.searchsorted(starts, ranges)
        return counts

    @cached_property
    def last_delivery(self) -> Codes:
        """By element, the row of the delivery that began last; 0 if there is none."""
        rows = np.zeros_like(self.count(self.deliveries))
        np.maximum.at(rows, self.element[self.deliveries], self.deliveries)
        return rows

    @cached_property
    def surplus(self) -> Codes:
        """The deliveries that outnumber the earlier puts of their element, sorted by element and time."""
        deliveries = self.sort(self.deliveries, self.history.returned)
        is_surplus = self.rank(deliveries) >= self.count_earlier(self.puts, deliveries, self.sent_at)
        return deliveries[is_surplus]

    @cached_property
    def session(self) -> Codes:
        """By row, its process; but after a call of `crash`, a process counts as a new one."""
        history = self.history
        if "crash" not in history.functions:
            return history.process
        order = np.argsort(history.process, kind="stable")
        crashes = np.empty_like(order)
        crashes[order] = np.cumsum((history.calls("crash") & (history.outcome != FAIL))[order])
        return number_groups(history.process, crashes)

    @cached_property
    def may_have_tags(self) -> bool:
        """Whether the settlements could count the deliveries of their process, as the tags of AMQP do."""
        history = self.history
        rows = np.flatnonzero(history.calls(*select_settlements(history.functions)) & (history.outcome == OK))
        rows = rows[history.argument[rows] != NIL]
        processes, tags = history.process[rows], history.argument[rows]
        timeouts = self.takes[history.outcome[self.takes] == INFO]  # each may have used up a tag
        receivers = np.sort(history.process[np.union1d(self.deliveries, timeouts)])
        counts = np.searchsorted(receivers, processes, side="right") - np.searchsorted(receivers, processes)
        counts[counts == 0] = len(receivers)  # a process that settles the deliveries of others
        is_counted = len(rows) > 0 and ((tags >= 1) & (tags <= counts)).all()
        return bool(is_counted) and not has_repeats(number_groups(processes, tags))

    def mark_before(self, rows: Codes, later: Codes) -> Rows:
        """Return which of `rows` certainly completed before the corresponding row of `later` began."""
        history = self.history
        is_own = (history.process[rows] == history.process[later]) & (rows < later)
        is_earlier = history.ordered_in_time & (history.returned[rows] < history.invoked[later])
        before: Rows = is_earlier | (is_own & (history.outcome[rows] == OK)) | (rows >= self.recorded_rows)
        return before

    def is_initial(self, row: int) -> bool:
        return row >= self.recorded_rows

    def format_element(self, row: int) -> str:
        return format_value(self.history.values.value(int(self.value[row])))

    def build_finding(
        self,
        name: str,
        everyday: str,
        sentence: str,
        rows: Iterable[int],
        count: int,
        details: Iterable[str] = (),
    ) -> Finding:
        shown = tuple(sorted({int(row) for row in rows if not self.is_initial(row)}))
        details = tuple(details)
        witness = Witness(operations=shown, sentence=sentence, details=details, minimal=not details)
        return Finding(anomalies=(Anomaly(name=name, everyday=everyday, witness=witness, count=int(count)),))
