"""Creates an instance of the object under test outside any program, to learn how to call the test's factory.

the factory                                            the object is
return Cache()                                         its result
return connect(), which is awaitable                   what awaiting that gives
return Barrier(), whose `await` blocks or gives None   its result, and the subject `is_awaited`
"""

import warnings
from collections.abc import Callable
from functools import partial
from traceback import clear_frames
from types import CoroutineType, NoneType
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.execution.run import ProgramRun
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import (
    AWAIT,
)


def create_first_instance(subject: Subject) -> Any:
    """Create an instance, and set `is_awaited`."""
    instance, failure = None, None
    try:
        instance = create_instance(subject)
    except DscheckError as error:
        failure = error
    except RuntimeError as error:
        if subject.runs_own_loop or "event loop" not in str(error):
            raise
        # The factory seems to start an event loop inside the test's. So try again, and hide that loop.
        subject.runs_own_loop = True
        with warnings.catch_warnings(action="ignore"):  # the refused coroutine was never awaited
            clear_frames(error.__traceback__)
        return create_first_instance(subject)
    is_awaitable = hasattr(subject.created_class, AWAIT) and subject.created_class is not CoroutineType
    subject.is_awaited = is_awaitable and isinstance(instance, NoneType | int | float | str | bytes | tuple)
    if failure and not subject.is_awaited:
        raise failure
    return create_instance(subject) if subject.is_awaited else instance


def create_instance(subject: Subject, examine: Callable[[Any], Any] = lambda instance: instance) -> Any:
    """Create an instance, and return the result of `examine` for it, which runs under the scheduler."""
    create = partial(_create_instance, subject, examine)
    return subject.scope.module_state.run_checked(create, are_alike=lambda *_: True)


def _create_instance(subject: Subject, examine: Callable[[Any], Any]) -> Any:
    run = ProgramRun(subject, [], is_discovering=True)
    with run.activate():
        return examine(run.instance)
    # `activate` ends the block without an exception if it blocks forever.
    raise DscheckError("reading the object's attributes blocks forever: list the methods= to call")
