"""The scheduled event loop, with real sockets to the relay.

It makes no choices itself: callbacks run first in, first out, until each task waits for a request or a timer.
"""

import asyncio
import atexit
import socket
from asyncio.selector_events import BaseSelectorEventLoop
from collections.abc import Callable
from contextlib import suppress
from math import inf
from selectors import BaseSelector
from threading import get_ident
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.execution.polling import SPIN_SECONDS
from dscheck.testing.handlers.execution.relayed import RelayScheduler
from dscheck.testing.handlers.execution.requests import always
from dscheck.testing.handlers.execution.segments import DISTANT_SECONDS
from dscheck.testing.handlers.programs.program import find_program_at
from dscheck.testing.scheduling.actors import FACTORY, Role
from dscheck.testing.scheduling.tasks import ScheduledLoop, get_actor, get_task, is_asyncio_sleep
from dscheck.testing.scheduling.threads import Abandoned, ScheduledThread, never

_SPIN_YIELDS: Final = 50
"""After this many calls of `sleep(0)` without a wait, tasks count as polling, and requests get their turn."""
_SELECTOR_LOOP: Final[Any] = BaseSelectorEventLoop
"""Its private methods have no type stubs."""


class SocketLoop(ScheduledLoop, BaseSelectorEventLoop):
    scheduler: RelayScheduler
    _selector: BaseSelector
    _shared: ClassVar[SocketLoop | None] = None
    _yields = 0

    @classmethod
    def attach_shared(cls, scheduler: RelayScheduler) -> SocketLoop:
        """Return the one loop of all runs. A pool may outlive a run, and its connections need their loop."""
        if cls._shared is None:
            cls._shared = cls(scheduler)
            atexit.register(cls._shared._selector.close)
        loop = cls._shared
        loop.scheduler, loop.tasks, loop._timers, loop._yields = scheduler, [], [], 0
        loop._ready.clear()
        loop._yielded.clear()
        loop._starts.clear()
        loop._iteration, loop._early_seconds, loop._tied = {}, {}, []
        return loop

    def has_ready_handles(self) -> bool:
        return bool(self._ready or self._selector.select(0))

    def _run_once(self, is_done: Callable[[], bool] = never) -> None:
        scheduler, thread = self.scheduler, ScheduledThread.running[get_ident()]
        if scheduler.is_over or scheduler.clock.is_exhausted:
            raise Abandoned
        if is_spinning := self._yields >= _SPIN_YIELDS:
            self._yields = 0
            scheduler.wait(thread, never, scheduler.clock.now + SPIN_SECONDS, is_sleep=True)
            if (timer := self._get_next_timer()) and timer.when() <= self.time():
                self._enqueue(timer)
        if is_spinning or not self._ready:
            _SELECTOR_LOOP._process_events(self, self._selector.select(0))
        if not self._ready:
            self._yields = 0
            self._wait(thread, self._get_next_timer(), is_done)
            return
        self._enter_iteration(self._ready[0])
        if not (handle := self._ready.popleft()).cancelled():
            self._run_callback(handle)
            scheduler.collect_requests()
            # Threads that the callback has started or woken run now, while its handler is still active.
            if any(other.is_background and not other.has_ended for other in scheduler.threads):
                scheduler.wait(thread, always, inf, is_sleep=False)

    def _pick_tied(self, count: int) -> int:
        """Fire none: this loop makes no choices."""
        del count
        return 0

    def _wait(
        self, thread: ScheduledThread, timer: asyncio.TimerHandle | None, is_done: Callable[[], bool]
    ) -> None:
        is_bodys_callback = timer and get_actor(timer) == FACTORY and not is_asyncio_sleep(timer)
        if timer and is_bodys_callback and timer.when() - self.time() > DISTANT_SECONDS:
            self.scheduler.at_distant_timer.add(thread)
        try:
            super()._wait(thread, timer, is_done)
        finally:
            self.scheduler.at_distant_timer.discard(thread)

    def _run_callback(self, handle: asyncio.Handle) -> None:
        if id(handle) in self._yielded:
            self._yielded.remove(id(handle))
            self._yields += 1
        # Other callbacks may have the context of whichever handler has opened a pooled connection.
        if isinstance(task := get_task(handle), asyncio.Task):
            self.scheduler.active_task = task
            if get_actor(handle).role is Role.CLIENT:
                self.scheduler.active = get_actor(handle)
        handle._run()

    def _add_reader(self, descriptor: Any, *callback: Any, **options: Any) -> Any:
        self._note_socket(descriptor)
        return _SELECTOR_LOOP._add_reader(self, descriptor, *callback, **options)

    def _add_writer(self, descriptor: Any, *callback: Any, **options: Any) -> Any:
        self._note_socket(descriptor)
        return _SELECTOR_LOOP._add_writer(self, descriptor, *callback, **options)

    def _note_socket(self, descriptor: Any) -> None:
        """Mark a connection to the relay as async, and refuse one to any other server."""
        if not (ports := _find_ports(descriptor if isinstance(descriptor, int) else descriptor.fileno())):
            return
        relay = get_relay()
        with relay.lock():
            if not any(link.ports == ports for link in relay.links):
                relay.pump()
            for link in relay.links:
                link.is_async |= link.ports == ports
        if find_program_at(ports[1]):
            self.scheduler.fail(
                DscheckError(
                    "a task has connected to a server of serve(), which needs a blocking client: "
                    "let a plain function call app.get or app.post"
                )
            )
        elif ports[1] not in relay.ports:
            self.scheduler.fail(
                DscheckError(
                    f"a task has connected to port {ports[1]}, where its requests cannot be scheduled: "
                    "connect to db.url, and use test doubles for other services"
                )
            )

    def _skip_self_pipe(self) -> None:
        """Do nothing: other threads need no pipe to wake this loop."""

    _make_self_pipe = _close_self_pipe = _skip_self_pipe


def _find_ports(descriptor: int) -> tuple[int, int] | None:
    """Return the local and the remote port, if this is a connected Internet socket."""
    with suppress(OSError), socket.fromfd(descriptor, socket.AF_INET6, socket.SOCK_STREAM) as copy:
        if isinstance(local := copy.getsockname(), tuple):
            return local[1], copy.getpeername()[1]
    return None
