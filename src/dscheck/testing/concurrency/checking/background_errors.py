"""Decide whether a race caused the exception that ended one of the object's own threads or tasks."""

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.execution.run import RecordedCalls
from dscheck.testing.concurrency.execution.sequential import Order, collect_errors
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import CallRecord, Program

_MAX_ORDERS: Final = 50
"""The number of sequential orders in which the exception of a background thread or task is looked for."""


def find_errors_of_race(
    subject: Subject, program: Program, criterion: Criterion, operations: RecordedCalls
) -> Iterator[BaseException]:
    """Yield each exception that ended a thread or task of the object, if no replay raises its class."""
    for error in operations.background_errors:
        for order in islice(_iter_orders(operations, criterion), _MAX_ORDERS):
            if type(error).__qualname__ in subject.sequential_errors:
                break
            collect_errors(subject, program, order)
        if type(error).__qualname__ not in subject.sequential_errors:
            yield error


def _iter_orders(calls: Sequence[CallRecord], criterion: Criterion) -> Iterator[Order]:
    if not calls:
        yield ()
    for call in calls:
        others = [other for other in calls if other is not call]
        if not any(criterion.must_precede(other, call) for other in others):
            yield from ((call, *rest) for rest in _iter_orders(others, criterion))
