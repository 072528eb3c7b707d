"""The calls of a history of queues, by their role, and what the checks of queues share."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property

import numpy as np

from dscheck.consistency.definitions.auxiliary_functions import select_settlements
from dscheck.consistency.groups import Rows, number_groups
from dscheck.consistency.interpretation.initial_puts import add_initial_puts
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL, Codes


class QueueCalls:
    def __init__(self, history: History, put: str, take: str) -> None:
        """`put` and `take` are names of functions."""
        self._recorded_rows = len(history)
        """A put of each initial element follows these rows, with a time before all calls."""
        self.history = history = add_initial_puts(history, put) if history.metadata.initial else history
        self.has_acks = bool(select_settlements(history.functions))
        self.puts = np.flatnonzero(history.calls(put) & (history.outcome != FAIL))
        self.takes = np.flatnonzero(history.calls(take) & (history.outcome != FAIL))
        has_element = (history.outcome[self.takes] == OK) & (history.result[self.takes] != NIL)
        self.deliveries = self.takes[has_element]
        rows = np.concatenate([self.puts, self.deliveries])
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
        return np.arange(len(rows)) - np.searchsorted(elements, elements)

    def count_earlier(self, puts: Codes, deliveries: Codes) -> Codes:
        """Return, for each delivery, how many of these puts may have sent its message.

        Those are the puts of its element that began before it returned. The first put of an element always
        counts, so that skewed clocks do not matter where each value is sent once.
        """
        history, elements = self.history, self.element[deliveries]
        total: Codes = self.count(puts)[elements]
        if not history.ordered_in_time or total.max(initial=0) <= 1:
            return total
        # Give each element its own range of positions, so that one search serves all elements.
        begin = min(history.invoked[puts].min(), history.returned[deliveries].min())
        span = max(history.invoked[puts].max(), history.returned[deliveries].max()) - begin + 1
        starts = np.sort(self.element[puts] * span + history.invoked[puts] - begin)
        ends = elements * span + history.returned[deliveries] - begin
        earlier = np.searchsorted(starts, ends) - np.searchsorted(starts, elements * span)
        return np.maximum(earlier, np.minimum(total, 1))

    @cached_property
    def surplus(self) -> Codes:
        """The deliveries that outnumber the earlier puts of their element, sorted by element and time."""
        deliveries = self.sort(self.deliveries, self.history.returned)
        return deliveries[self.rank(deliveries) >= self.count_earlier(self.puts, deliveries)]

    def mark_before(self, rows: Codes, later: Codes) -> Rows:
        """Return which of `rows` certainly completed before the corresponding row of `later` began."""
        history = self.history
        process = history.process[rows]
        is_own = (process == history.process[later]) & (process != NIL) & (rows < later)
        is_earlier = history.ordered_in_time & (history.returned[rows] < history.invoked[later])
        before: Rows = is_earlier | (is_own & (history.outcome[rows] == OK)) | (rows >= self._recorded_rows)
        return before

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
        shown = tuple(sorted({int(row) for row in rows if row < self._recorded_rows}))
        details = tuple(details)
        witness = Witness(operations=shown, sentence=sentence, details=details, minimal=not details)
        return Finding(anomalies=(Anomaly(name=name, everyday=everyday, witness=witness, count=int(count)),))
