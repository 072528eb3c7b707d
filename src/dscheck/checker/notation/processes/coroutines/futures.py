"""Futures, tasks and timers that a state can hold, with the methods of asyncio's.

They have no callbacks. A task is ready once the future that it awaits is done.
"""

from __future__ import annotations

import asyncio
import sys
from asyncio import CancelledError, InvalidStateError
from collections.abc import Callable, Generator, Sequence
from typing import Any, NoReturn

from dscheck.checker.notation.actions import choose
from dscheck.checker.notation.introspection import Storable
from dscheck.checker.notation.processes.generators import Copyable
from dscheck.checker.notation.processes.positions import UNNAMED
from dscheck.common.errors import ModelError


class Future(Storable):
    _asyncio_future_blocking = False
    """`asyncio.isfuture` looks for this."""

    def __init__(self, *, loop: object = None) -> None:
        self._status = "pending"
        self._value: Any = None
        """The result or the exception."""
        self.watchers: tuple[Watcher, ...] = ()

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._status})"

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return asyncio.Task if type(self) is Task else asyncio.Future  # for `isinstance`

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_") or not hasattr(self.__class__, name):
            raise AttributeError(name)
        raise ModelError(
            f"{self.__class__.__name__}.{name} is not modelled in a process; await the future directly, or "
            "in another @process"
        )

    def __await__(self) -> Generator[Any, None, Any]:
        if not self.done():
            yield self
        return self.result()

    def done(self) -> bool:
        return self._status != "pending"

    def cancelled(self) -> bool:
        return self._status == "cancelled"

    def result(self) -> Any:
        if (error := self.exception()) is not None:
            raise error
        return self._value

    def exception(self) -> BaseException | None:
        if self.cancelled():
            raise CancelledError
        if not self.done():
            raise InvalidStateError("the future is not done")
        return self._value if self._status == "failed" else None

    def set_result(self, result: object) -> None:
        self.finish("finished", result)

    def set_exception(self, exception: BaseException | type[BaseException]) -> None:
        self.finish("failed", exception() if isinstance(exception, type) else exception)

    def cancel(self, msg: object = None) -> bool:
        if self.done():
            return False
        self.finish("cancelled", None)
        return True

    def finish(self, status: str, value: object) -> None:
        if self.done():
            raise InvalidStateError("the future is done already")
        watchers, self.watchers = self.watchers, ()
        self._status, self._value = status, value
        for watcher in watchers:
            watcher.notice(self)


class Watcher(Future):
    """It is done once one of some futures is. asyncio takes a callback for that, so it always pauses."""

    def __init__(self, children: Sequence[Future]) -> None:
        super().__init__()
        self.children = tuple(children)
        for child in children:
            if child.done():
                self.notice(child)
            else:
                child.watchers += (self,)

    def __await__(self) -> Generator[Any, None, Any]:
        yield self
        return self.result()

    def notice(self, child: Future) -> None:
        if not self.done():
            self.set_result(None)


class Gathering(Watcher):
    """The result of `gather`. After the first exception, the other children go on."""

    def __init__(self, children: Sequence[Future], return_exceptions: bool) -> None:
        self._returns_exceptions = return_exceptions
        self._is_cancelling = self._is_delivered = False
        super().__init__(children)

    def notice(self, child: Future) -> None:
        if self.done():
            return
        if child._status != "finished" and not self._returns_exceptions:
            self.set_exception(_get_outcome(child))
        elif all(one.done() for one in self.children):
            if self._is_cancelling:
                self.set_exception(CancelledError)
            else:
                self.set_result(list(map(_get_outcome, self.children)))

    def result(self) -> Any:
        self._is_delivered = self.done()
        return super().result()

    def cancel(self, msg: object = None) -> bool:
        pending = [child for child in dict.fromkeys(self.children) if not child.done()]
        if self._is_delivered or not pending:
            return False
        # asyncio's gather notices an exception one iteration later, and until then still cancels the others.
        if self.done() and choose(("gather has ended", "gather is ending")) == "gather has ended":
            return False
        for child in pending:
            self._is_cancelling = True
            child.cancel()
        return True


def _get_outcome(future: Future) -> Any:
    return CancelledError() if future.cancelled() else future._value


class Task(Future):
    def __init__(self, name: str, copyable: Copyable) -> None:
        super().__init__()
        self.name = name
        self.copyable: Copyable | None = copyable
        """None once it is done."""
        self.position = UNNAMED
        self.awaited: Future | None = None
        self.has_started = False
        self.must_cancel = False
        """Whether its next turn begins with a CancelledError."""
        self._cancellations = 0

    def __repr__(self) -> str:
        return f"Task({self.name!r})"

    @property
    def is_ready(self) -> bool:
        return self.awaited.done() if self.awaited else self.must_cancel or self.position.may_step

    def cancel(self, msg: object = None) -> bool:
        if self.done():
            return False
        self._cancellations += 1
        if self.awaited is None or not self.awaited.cancel():
            self.must_cancel = True
        return True

    def cancelling(self) -> int:
        return self._cancellations

    def uncancel(self) -> int:
        if self._cancellations == 1 and sys.version_info >= (3, 13):
            self.must_cancel = False
        self._cancellations = max(self._cancellations - 1, 0)
        return self._cancellations

    def finish(self, status: str, value: object) -> None:
        self.copyable = None
        super().finish(status, value)


class Timer(Storable):
    """A timeout. Time is not modelled, so it may expire at any moment."""

    def __init__(self, name: str, callback: Callable[[], object]) -> None:
        self.name = name
        self.callback: Callable[[], object] | None = callback
        """None once it has expired or is cancelled."""

    def __repr__(self) -> str:
        return f"Timer({self.name!r})"

    def cancel(self) -> None:
        self.callback = None
