"""How a request to a database gets its turn in the schedule.

step = begin_step(connection, "UPDATE stock SET items = 4")    # other handlers may run first
...                                                            # send it
step.wait(has_reply, timeout)                                  # only if it is blocked
step.end("1 row", footprint)
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import get_ident
from typing import Protocol

from dscheck.common.errors import ControlFlow
from dscheck.testing.handlers.databases.base import Store
from dscheck.testing.handlers.databases.footprints import UNKNOWN, Footprint
from dscheck.testing.scheduling.threads import ScheduledThread


class Crashed(ControlFlow):
    """The handler has crashed, so none of its further requests may reach a database."""


class ReplyLost(ControlFlow):
    """The request has taken effect, but the client must get an error."""


class Connection(Protocol):
    store: Store

    def abort(self) -> None:
        """Roll back, and release all locks, but stay usable. Any thread may call it, even after closing."""


class Step(ABC):
    """A request whose turn has come. Its methods raise `Abandoned` if the run is over."""

    @abstractmethod
    def wait(self, is_ready: Callable[[], bool], timeout: float | None) -> bool:
        """Let others run until `is_ready()`, which any thread may call. Return False after the timeout.

        The timeout is in virtual seconds, and expires only if nothing else can run.
        """

    @abstractmethod
    def end(self, result: str, footprint: Footprint = UNKNOWN) -> None:
        """Record the result for the report. Raises Crashed or ReplyLost if the schedule says so."""

    @abstractmethod
    def amend(self, result: str) -> None:
        """Replace the recorded result, as more of its rows become known."""


class StepScheduler(ABC):
    @abstractmethod
    def begin_step(self, thread: ScheduledThread, connection: Connection, text: str) -> Step:
        """Return when it is the request's turn, or raise Crashed. `text` is the request for the report."""


_observers: list[Callable[[Connection], None]] = []


@contextmanager
def observe_requests(observe: Callable[[Connection], None]) -> Iterator[None]:
    """During the block, call a function with the connection of each request, even if that is no step."""
    _observers.append(observe)
    try:
        yield
    finally:
        _observers.remove(observe)


def note_request(connection: Connection) -> None:
    for observe in list(_observers):
        observe(connection)


def begin_step(connection: Connection, text: str) -> Step | None:
    """Wait for the turn of the calling thread's request. Return None if no test schedules that thread."""
    note_request(connection)
    thread = ScheduledThread.running.get(get_ident())
    if thread and isinstance(thread.scheduler, StepScheduler):
        return thread.scheduler.begin_step(thread, connection, text)
    return None
