"""Futures, tasks and timers that a state can hold, with the methods of asyncio's.

They have no callbacks. A task is ready once the future that it awaits is done. The other attributes of
asyncio's classes are refused.
"""

import asyncio
from asyncio import CancelledError, InvalidStateError
from collections.abc import Callable, Generator, Sequence
from typing import Any, ClassVar

from dscheck.checker.notation.actions import choose
from dscheck.checker.notation.introspection import Storable
from dscheck.checker.notation.processes.coroutines.turn import current_turn, refuse, refuse_attribute
from dscheck.checker.notation.processes.generators import Copyable
from dscheck.checker.notation.processes.positions import UNNAMED


class Future(Storable):
    _asyncio_future_blocking = False
    """`asyncio.isfuture` looks for this."""
    _loop: ClassVar[Any]
    """running_loop.py sets it."""

    def __init__(self, *, loop: object = None) -> None:
        self._status = "pending"
        self._value: Any = None
        """The result, the exception, or the message of `cancel`."""
        self.watchers: tuple[Watcher, ...] = ()

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._status})"

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return asyncio.Task if type(self) is Task else asyncio.Future  # for `isinstance`

    __getattr__ = refuse_attribute

    def __await__(self) -> Generator[Any, None, Any]:
        if self is current_turn.get().task:
            raise RuntimeError(f"Task cannot await on itself: {self!r}")
        if not self.has_outcome:
            yield self
        return self.result()

    def get_loop(self) -> Any:
        return self._loop

    @property
    def has_outcome(self) -> bool:
        """The same as `done`, except that a `Gathering` has its outcome earlier."""
        return self._status != "pending"

    def done(self) -> bool:
        return self.has_outcome

    def cancelled(self) -> bool:
        return self._status == "cancelled"

    def result(self) -> Any:
        if not self.done():
            raise InvalidStateError("Result is not set.")
        if (error := self.take_error()) is not None:
            raise error
        return self._value

    def exception(self) -> BaseException | None:
        if not self.done():
            raise InvalidStateError("Exception is not set.")
        if (error := self.take_error()) is not None and self.cancelled():
            raise error
        return error

    def set_result(self, result: object) -> None:
        self.finish("finished", result)

    def set_exception(self, exception: object) -> None:
        error = exception() if isinstance(exception, type) else exception
        if not isinstance(error, BaseException):
            raise TypeError("invalid exception object")
        if isinstance(error, StopIteration):  # its effect depends on the version of Python
            refuse("Future.set_exception(StopIteration)")
        self.finish("failed", error)

    def cancel(self, msg: object = None) -> bool:
        if self.has_outcome:
            return False
        self.finish("cancelled", msg)
        return True

    def take_error(self) -> BaseException | None:
        """Return what `result` raises."""
        if self.cancelled():
            return _make_cancellation(self._value)
        return self._value if self._status == "failed" else None

    def finish(self, status: str, value: object) -> None:
        if self.has_outcome:
            raise InvalidStateError("invalid state")
        watchers, self.watchers = self.watchers, ()
        self._status, self._value = status, value
        for watcher in watchers:
            watcher.notice(self)

    def deliver(self) -> None:
        """Note that asyncio has run the callbacks that make it done."""


def _make_cancellation(message: object) -> CancelledError:
    return CancelledError() if message is None else CancelledError(message)


class Watcher(Future):
    """A future that is done once one of `children` is. asyncio uses a callback, so this always pauses."""

    def __init__(self, children: Sequence[Future]) -> None:
        super().__init__()
        self.children = tuple(children)
        for child in children:
            if child.has_outcome:
                self.notice(child)
            else:
                child.watchers += (self,)

    def __await__(self) -> Generator[Any, None, Any]:
        if self._must_pause():
            yield self
        self.deliver()
        return self.result()

    def _must_pause(self) -> bool:
        return True

    def notice(self, child: Future) -> None:
        if not self.has_outcome:
            self.set_result(None)

    def deliver(self) -> None:
        for child in self.children:
            has_same_error = self._status == child._status == "failed" and self._value is child._value
            if self._status == "finished" or has_same_error:
                child.deliver()


class Gathering(Watcher):
    """The result of `gather`. After the first exception, the other children go on.

    asyncio notices the end of a child in a callback. Until that has run, the gather *is ending*: it is not
    done, and can still be cancelled. The callback is no step here. Instead, code that depends on it chooses
    whether it has run.
    """

    def __init__(self, children: Sequence[Future], return_exceptions: bool) -> None:
        self._returns_exceptions = return_exceptions
        self._is_cancelling = self._is_delivered = False
        self._early_readers: tuple[Task, ...] = ()
        """The task of each turn in which it was ending, if that task may look at it again."""
        super().__init__(children)
        if self.has_outcome and self._count_callbacks() == 1:
            self.deliver()

    def notice(self, child: Future) -> None:
        if self.has_outcome:
            return
        if child._status != "finished" and not self._returns_exceptions:
            self.finish("failed", child.take_error())
        elif not all(one.has_outcome for one in self.children):
            return
        elif self._is_cancelling:
            self.finish("failed", self._take_cancellation())
        else:
            self.finish("finished", list(map(_get_outcome, self.children)))
        if turn := current_turn.get(None):
            turn.ending[self] = False

    def _must_pause(self) -> bool:
        """If it is done, a pause only adds orders, unless it would deliver a cancellation too early."""
        return not (current_turn.get().task.must_cancel and self.done())

    def _take_cancellation(self) -> BaseException | None:
        last = self.children[-1]
        return last.take_error() if last.cancelled() else CancelledError()

    def deliver(self) -> None:
        if self.has_outcome:
            self._is_delivered, self._early_readers = True, ()
            super().deliver()

    def done(self) -> bool:
        turn = current_turn.get(None)
        if turn is None or not self.has_outcome:
            return self.has_outcome
        if not self._choose_whether_ending():
            self.deliver()
            return True
        turn.ending[self] = True
        return False

    def note_reader(self, task: Task) -> None:
        self._early_readers += (task,)

    def _choose_whether_ending(self) -> bool:
        if self._is_delivered:
            return False
        if turn := current_turn.get(None):
            if self in turn.ending:
                return True
            # A callback that is ready runs before a task gets its second turn.
            if self._early_readers.count(turn.task) >= self._count_callbacks():
                return False
        return choose(("gather has ended", "gather is ending")) == "gather is ending"

    def _count_callbacks(self) -> int:
        """Return how many may have to run, one after another, until it is done."""
        inner = (one for one in self.children if type(one) is Gathering and not one._is_delivered)
        return 1 + max((one._count_callbacks() for one in inner), default=0)

    @property
    def is_cancelling_children(self) -> bool:
        """Whether `cancel` has scheduled a child that has yet to run. asyncio runs its waiter later."""
        tasks = (one for one in self.children if type(one) is Task and not one.has_outcome)
        return self._is_cancelling and any(one.is_cancelled and one.cancelling() == 1 for one in tasks)

    def _may_cancel(self) -> bool:
        return not self._is_delivered and any(
            one._may_cancel() if type(one) is Gathering else not one.has_outcome for one in self.children
        )

    def cancel(self, msg: object = None) -> bool:
        if not self._may_cancel() or (self.has_outcome and not self._choose_whether_ending()):
            return False
        was_cancelling, self._is_cancelling = self._is_cancelling, True  # a child may end at once
        accepted = [child.cancel(msg) for child in self.children]
        self._is_cancelling = was_cancelling or any(accepted)
        if self._is_cancelling and self._status == "finished":
            self._status, self._value = "failed", self._take_cancellation()
        return any(accepted)


def _get_outcome(future: Future) -> Any:
    if future.cancelled():
        return CancelledError("" if future._value is None else future._value)
    return future._value


class Task(Future):
    def __init__(self, number: int, copyable: Copyable) -> None:
        super().__init__()
        self.number = number
        self.copyable: Copyable | None = copyable
        """None once it is done."""
        self.position = UNNAMED
        self.awaited: Future | None = None
        self.ahead: tuple[Task, ...] = ()
        """The tasks that must take a turn before it does."""
        self.has_started = False
        self.must_cancel = False
        """Whether its next turn begins with a CancelledError."""
        self._message: object = None
        """The message of the CancelledError that `must_cancel` announces."""
        self._last_error: CancelledError | None = None
        """The one that has ended it, unless that was like a new one. Only the first reader gets it."""
        self._cancellations = 0

    def __repr__(self) -> str:
        return f"Task({self.label!r})"

    def __hash__(self) -> int:
        return self.number  # so that the result of `all_tasks` has the same order in every run

    @property
    def label(self) -> str:
        return f"task {self.number}"

    @property
    def is_cancelled(self) -> bool:
        """Whether its next turn gets a CancelledError."""
        return self.must_cancel or (self.awaited is not None and self.awaited.cancelled())

    @property
    def is_ready(self) -> bool:
        if self.ahead:
            return False
        return self.awaited.has_outcome if self.awaited else self.must_cancel or self.position.may_step

    def get_name(self) -> str:
        if turn := current_turn.get(None):
            turn.note_difference(
                "Task.get_name",
                "Task.get_name gives other names than in asyncio, and reuses them; use it only in logs",
            )
        return self.label

    def set_result(self, result: object) -> None:
        raise RuntimeError("Task does not support set_result operation")

    def set_exception(self, exception: object) -> None:
        raise RuntimeError("Task does not support set_exception operation")

    def cancel(self, msg: object = None) -> bool:
        if self.done():
            return False
        self._cancellations += 1
        if self.awaited is None or not self.awaited.cancel(msg):
            if msg != self._message and not self._choose_whether_sleep_is_cancelled():
                self._message = msg
            self.must_cancel = True
        return True

    def cancelling(self) -> int:
        return self._cancellations

    def uncancel(self) -> int:
        is_withdrawn = self._cancellations == 1
        if is_withdrawn and not self._choose_whether_sleep_is_cancelled():
            self.must_cancel, self._message = False, None
        self._cancellations = max(self._cancellations - 1, 0)
        return self._cancellations

    def _choose_whether_sleep_is_cancelled(self) -> bool:
        """asyncio's `sleep` awaits a future. If `cancel` has found that pending, the error is final."""
        turn = current_turn.get(None)
        is_paused = self.has_started and not self.done() and (turn is None or turn.task is not self)
        if not (self.must_cancel and is_paused and self.awaited is None):
            return False
        return choose(("sleep had ended", "sleep was cancelled")) == "sleep was cancelled"

    def take_error(self) -> BaseException | None:
        error, self._last_error = self._last_error, None
        return super().take_error() if error is None else error

    def wait(self, future: Future) -> None:
        self.awaited = future
        if self.must_cancel and future.cancel(self._message):
            self.must_cancel, self._message = False, None

    def wake(self) -> BaseException | None:
        """Begin a turn, and return the error to throw into the coroutine."""
        thrown = None
        if self.must_cancel:
            thrown = self.awaited.take_error() if self.awaited else None
            if not isinstance(thrown, CancelledError):
                thrown = _make_cancellation(self._message)
            if type(self.awaited) is Gathering:
                self.awaited.deliver()
        self.must_cancel, self._message, self.awaited, self.position = False, None, None, UNNAMED
        return thrown

    def end(self, result: object) -> None:
        if self.must_cancel:
            self.finish("cancelled", self._message)
        else:
            self.finish("finished", result)

    def end_cancelled(self, error: CancelledError) -> None:
        if type(error) is not CancelledError or error.args or error.__cause__ or vars(error):
            self._last_error = error
        self.finish("cancelled", None)

    def finish(self, status: str, value: object) -> None:
        self.copyable = None
        super().finish(status, value)


class Timer(Storable):
    """A timeout. Time is not modelled, so it may expire at any moment."""

    def __init__(self, label: str, callback: Callable[[], object]) -> None:
        self.label = label
        self.callback: Callable[[], object] | None = callback
        """None once it has expired or is cancelled."""

    def __repr__(self) -> str:
        return f"Timer({self.label!r})"

    def cancel(self) -> None:
        self.callback = None
