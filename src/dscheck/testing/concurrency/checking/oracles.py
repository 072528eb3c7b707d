"""Check a concurrent run's results against the object's own sequential behaviour.

If two overlapping calls of a counter's `next()` both returned 1, but the replays give 1 and 2 in either
order, that is a violation.

Correct code can also give results that no plain replay does. So the oracle tries these too:

1. It relaxes results that depend on overlap by design: a count of waits may be higher, and a call may raise
   CancelledError if an overlapping call cancels it on purpose.
2. It delays the replayed calls until the times at which the originals read the clock, so that a duration
   includes the wait for a lock.
3. If the object has background work, it varies how far that gets between the calls. For example, a `get` may
   miss a `put` that a worker has yet to apply.
4. If calls wait for each other, as at a barrier, it lets them overlap while they wait.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from dscheck.testing.concurrency.checking.background_errors import find_errors_of_race
from dscheck.testing.concurrency.checking.cancelling_calls import (
    find_cancellers,
    has_raised_cancellation,
    mark_if_cancelled,
)
from dscheck.testing.concurrency.checking.early_timeouts import find_ignored_timeout, find_stuck_call
from dscheck.testing.concurrency.checking.linearization import Criterion, OrderSearch
from dscheck.testing.concurrency.checking.nearest_order import NearestOrder
from dscheck.testing.concurrency.checking.repeatability import (
    require_repeatable_replay,
    require_replayed_inputs,
)
from dscheck.testing.concurrency.checking.replays import MAX_NEW_REPLAYS, Replays
from dscheck.testing.concurrency.checking.stepwise_run import SearchLimitError
from dscheck.testing.concurrency.checking.symptoms import (
    Mismatch,
    Symptom,
    describe_background_error,
    describe_mismatch,
)
from dscheck.testing.concurrency.checking.violations import Violation
from dscheck.testing.concurrency.checking.waiting import WaitingSearch
from dscheck.testing.concurrency.execution.run import RecordedCalls
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.concurrency.objects.result_fields import relax_wait_statistics


class SequentialOracle:
    def __init__(self, subject: Subject, program: Program, criterion: Criterion) -> None:
        self.undecided = 0
        """The number of runs that were let pass only because a search for an explanation hit its limit."""
        self._subject, self._program, self._criterion = subject, program, criterion
        self._replays = Replays(subject, program)
        self._waiting = WaitingSearch(subject, program, criterion)
        subject.may_time_out_early = True  # only this oracle can check such runs

    def __call__(self, operations: Sequence[CallRecord]) -> Violation | None:
        if not isinstance(operations, RecordedCalls):
            return self._check_results(operations)
        if operations.early_timeout is not None:
            return self._check_early_timeout(operations)
        violation = self._check_results(operations)
        for error in find_errors_of_race(self._subject, self._program, self._criterion, operations):
            text = f"A thread or task of the object ended with {error!r}. In sequential runs, none does."
            violation = _join(violation, Violation([describe_background_error(error)], [text]))
        return violation

    def _check_early_timeout(self, operations: RecordedCalls) -> Violation | None:
        stuck = None
        try:
            stuck = find_stuck_call(operations, self._criterion, self._replays)
        except SearchLimitError:
            self.undecided += 1
        return _join(find_ignored_timeout(operations, self._criterion, self._replays), stuck)

    def _check_results(self, operations: Sequence[CallRecord]) -> Violation | None:
        search = self._search(operations)
        if search.order is not None:
            return None
        relaxed, assumptions = relax_wait_statistics(operations)
        if isinstance(operations, RecordedCalls) and any(map(has_raised_cancellation, operations)):
            cancellers = find_cancellers(operations, self._replays.trace(operations))
            relaxed = [mark_if_cancelled(call, cancellers) for call in relaxed]
            assumptions |= {f"{call.member} is meant to cancel other calls" for call in cancellers}
        if assumptions:
            search = self._search(relaxed)
        if search.order is not None or self._has_delayed_or_other_explanation(relaxed):
            self._subject.assumptions |= assumptions
            return None
        symptoms, confirm = self._find_symptoms(relaxed), partial(self._confirm, operations, relaxed, search)
        if search.has_missed_rendezvous:
            text = "If each of the blocked calls begins only when the previous one waits, one of them ends."
            return Violation(symptoms, [text], confirm=confirm)
        return Violation(symptoms, dead_ends=search.dead_ends, confirm=confirm)

    def _find_symptoms(self, operations: Sequence[CallRecord]) -> list[Symptom]:
        delayed = _delay(operations)
        candidates = [operations, delayed] if any(call.delays for call in delayed) else [operations]
        searches = (
            NearestOrder(calls, self._criterion, self._replays.replay, self._waiting.block_together)
            for calls in candidates
        )
        mismatches = min((search.mismatches for search in searches if search.mismatches), key=len, default=[])
        # If replays are not repeatable, no call may differ this time. `confirm` then finds the cause.
        mismatches = mismatches or [Mismatch(call, call) for call in operations]
        return [describe_mismatch(mismatch, self._program) for mismatch in mismatches]

    def _confirm(
        self, operations: Sequence[CallRecord], relaxed: Sequence[CallRecord], search: OrderSearch
    ) -> None:
        for dead_end in search.dead_ends:  # a difference proves a race only if replays are repeatable
            require_repeatable_replay(self._subject, self._program, dead_end)
        if isinstance(operations, RecordedCalls):
            replays = [*search.dead_ends, *self._search(_delay(relaxed)).dead_ends]
            require_replayed_inputs(self._subject, self._program, operations, replays)

    def _search(self, operations: Sequence[CallRecord]) -> OrderSearch:
        return OrderSearch(operations, self._criterion, self._replays.replay, self._waiting.block_together)

    def _has_delayed_or_other_explanation(self, operations: Sequence[CallRecord]) -> bool:
        """Return whether one of the steps 2 to 4 of the module docstring gives the results."""
        delayed = _delay(operations)
        if not any(call.delays for call in delayed):
            return self._has_other_explanation(operations)
        return (
            self._search(delayed).order is not None
            or self._has_other_explanation(operations)
            or self._has_other_explanation(delayed)
        )

    def _has_other_explanation(self, operations: Sequence[CallRecord]) -> bool:
        """Return whether a variant or a run with waiting calls gives the results; True if undecided."""
        subject, criterion = self._subject, self._criterion
        if subject.background_work.total():
            for only_delays in (True, False):  # delays alone explain most results, and are far fewer
                self._replays.remaining_variants = MAX_NEW_REPLAYS
                replay = partial(self._replays.find_variant, only_delays=only_delays)
                if OrderSearch(operations, criterion, replay).order is not None:
                    return True
            if self._replays.remaining_variants < 0:
                self.undecided += 1
                return True
        # Overlapping waits matter only if a call can wait.
        if subject.has_waited or any(call.was_cancelled or call.completed is None for call in operations):
            try:
                return self._waiting.explains(operations)
            except SearchLimitError:
                self.undecided += 1
                return True
        return False


def _join(first: Violation | None, second: Violation | None) -> Violation | None:
    if not first or not second:
        return first or second
    return replace(
        first, symptoms=[*first.symptoms, *second.symptoms], remarks=[*first.remarks, *second.remarks]
    )


def _delay(operations: Sequence[CallRecord]) -> list[CallRecord]:
    return [
        replace(call, delays=tuple(call.readings))
        if any(reading.time > call.start_time for reading in call.readings)
        else call
        for call in operations
    ]
