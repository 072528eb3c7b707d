"""The check that a thread or task of the object does not die in a race."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from dscheck.testing.concurrency.execution import Order, RecordedCalls, Subject
from dscheck.testing.concurrency.linearization import Criterion
from dscheck.testing.concurrency.operations import CallRecord, Program

_MAX_ORDERS: Final = 50


def find_error_of_race(
    subject: Subject, program: Program, level: Criterion, operations: RecordedCalls
) -> BaseException | None:
    """Return an exception that ended a thread or task of the object, if no sequential run has its like."""
    for error in operations.own_errors:
        for order in islice(_iter_orders(operations, level), _MAX_ORDERS):
            if type(error) in subject.sequential_errors:
                break
            subject.collect_errors(program, order)
        if type(error) not in subject.sequential_errors:
            return error
    return None


def _iter_orders(calls: Sequence[CallRecord], level: Criterion) -> Iterator[Order]:
    if not calls:
        yield ()
    for call in calls:
        others = [other for other in calls if other is not call]
        if not any(level.must_precede(other, call) for other in others):
            yield from ((call, *rest) for rest in _iter_orders(others, level))
