"""Finds the errors that are wrong even if a sequential run has them too.

    def spend(self) -> None:
        self.balance -= 1
        assert self.balance >= 0

Any other exception of a call is a result. But a failed assertion says that the object is broken, and no
caller ever sees the exception that ends one of its threads.
"""

from collections.abc import Sequence
from textwrap import shorten
from typing import Final

from dscheck.common.user_frames import is_dscheck
from dscheck.testing.concurrency.checking.symptoms import describe_background_error, describe_failed_assertion
from dscheck.testing.concurrency.checking.violations import Violation
from dscheck.testing.concurrency.execution.run import RecordedCalls
from dscheck.testing.concurrency.objects.operations import CallRecord

_PRECONDITION: Final = (
    "The test fails for that even without a race. If the assertion is a precondition that these calls break, "
    "give arguments= that meet it, name the method in exclude=, or accept the outcome."
)
_NO_CALLER: Final = "The test fails for that even without a race, since no caller gets the exception."


def find_own_errors(operations: Sequence[CallRecord]) -> Violation | None:
    if isinstance(operations, RecordedCalls) and operations.early_timeout is not None:
        return None  # dscheck has made `assert lock.acquire(timeout=60)` fail
    failed = [(call, call.error) for call in operations if isinstance(call.error, AssertionError)]
    errors = operations.background_errors if isinstance(operations, RecordedCalls) else []
    errors = [error for error in errors if not is_injected(error)]
    symptoms = [
        *(describe_failed_assertion(call, error) for call, error in failed),
        *(describe_background_error(error, needs_race=False) for error in errors),
    ]
    if failed:
        call, error = failed[0]
        return Violation(symptoms, [_PRECONDITION], headline=f"{call.member} raises {_abridge(error)}")
    if errors:
        headline = f"a thread or task of the object ends with {_abridge(errors[0])}"
        return Violation(symptoms, [_NO_CALLER], headline=headline)
    return None


def is_injected(error: BaseException) -> bool:
    """Return whether an error comes from a function that dscheck has passed as an argument, to raise it."""
    traceback = error.__traceback__
    while traceback and traceback.tb_next:
        traceback = traceback.tb_next
    is_own = traceback is not None and is_dscheck(traceback.tb_frame.f_code.co_filename)
    return is_own and type(error) is ConnectionError


def _abridge(error: BaseException) -> str:
    return shorten(repr(error), 160)
