"""The cached replays of one program.

    replays.replay([put(1), get()], ())    # put(1) -> None, get() -> 1

A plain replay lets background work settle before each call. A *variant* is a replay under another schedule.
"""

from collections.abc import Sequence
from math import inf
from typing import Final

from dscheck.testing.concurrency.checking.linearization import reproduces
from dscheck.testing.concurrency.execution.concurrent import run_concurrently
from dscheck.testing.concurrency.execution.run import RecordedCalls
from dscheck.testing.concurrency.execution.sequential import Order, run_sequentially
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.schedules import Choices, Schedule

_OrderKey = tuple[tuple[object, ...], ...]
MAX_NEW_REPLAYS: Final = 200


class Replays:
    def __init__(self, subject: Subject, program: Program) -> None:
        self.subject, self._program = subject, program
        self._replays: dict[_OrderKey, Sequence[CallRecord]] = {}
        self._variants: dict[tuple[_OrderKey, Schedule], tuple[Choices, Sequence[CallRecord]]] = {}
        self._matching_schedules: dict[_OrderKey, Schedule] = {}
        """By order, the schedule of the latest variant that reproduced its results."""
        self.remaining_variants = 0
        """How many more variants the current search may run; negative once it has needed more."""

    @property
    def count(self) -> int:
        return len(self._replays)

    def replay(self, order: Order, remaining: Order) -> Sequence[CallRecord]:
        """Replay an order.

        The search will probably try to extend `order` by the `remaining` calls. So those are run too, and
        each prefix of the replay is cached.
        """
        if (key := _get_key(order)) not in self._replays:
            replayed = run_sequentially(self.subject, self._program, [*order, *remaining])
            for length in range(1, len(replayed) + 1):
                self._replays[_get_key(replayed[:length])] = replayed[:length]
            self._replays.setdefault(key, replayed)  # the key is longer if a call blocks forever
        return self._replays[key]

    def find_variant(self, order: Order, _: Order, *, only_delays: bool) -> Sequence[CallRecord]:
        """Return a variant that gives the results of `order`, or no calls if none is found.

        With `only_delays`, the background work may be postponed, but is not otherwise reordered.

        Suppose that `order` is `put(1); get() -> None`, and that a worker applies the `put`. Under the
        default schedule (), the worker runs between the calls, so `get` returns 1. That schedule is therefore
        extended by one deviation at each choice that was made before `get` completed. One such extension
        starts `get` before the worker has run, and gives None. An extension that fails is extended in the
        same way.
        """
        key = _get_key(order)
        pending, seen = [(), self._matching_schedules.get(key[:-1], ())], set[Schedule]()
        while pending:  # depth first, starting with the schedule that fitted the shorter order
            if (schedule := pending.pop()) in seen:
                continue
            seen.add(schedule)
            if (key, schedule) not in self._variants:
                self.remaining_variants -= 1
                if self.remaining_variants < 0:
                    return ()
                choices = Choices(schedule)
                calls = run_sequentially(self.subject, self._program, order, choices)
                self._variants[key, schedule] = choices, calls
            choices, replayed = self._variants[key, schedule]
            if reproduces(replayed, order):
                self._matching_schedules[key] = schedule
                return replayed
            # Only a choice before the first differing result can change that result.
            differing = (
                call for n, call in enumerate(replayed, 1) if not reproduces(replayed[:n], order[:n])
            )
            limit = next((call.choice_count for call in differing if call.completed is not None), inf)
            for longer in choices.extend_schedule():
                index, option = longer[-1]
                # Between two calls, the last option is to make the next call without more background work.
                is_delay = option == choices.option_counts[index] - 1
                if index < limit and (is_delay or not only_delays):
                    pending.append(longer)
        return ()

    def trace(self, operations: RecordedCalls) -> list[ExecutedLine]:
        lines: list[ExecutedLine] = []
        run_concurrently(self.subject, self._program, Choices(operations.choices.schedule), lines)
        return lines


def _get_key(order: Order) -> _OrderKey:
    return tuple(call.replay_key for call in order)
