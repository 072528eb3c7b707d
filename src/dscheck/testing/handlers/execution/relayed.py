"""Schedules the requests that come through the relay.

One thread runs at a time, so a request belongs to the running one. With a blocking driver, that thread now
waits on its socket, and cannot call the scheduler. A *proxy* does so in its place: a real thread that waits
at the blocked thread's gate, and then serves the request. Should the thread reach the scheduler without
having read its reply, it first waits for its proxy.

The request of an async driver blocks no thread. It gets a scheduled thread of its own, once the event loop
has finished the callback that sent it.
"""

import threading
from _thread import LockType, allocate_lock, get_ident
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from time import sleep
from typing import Final

from dscheck.testing.handlers.databases.footprints import NOTHING, UNKNOWN, Footprint
from dscheck.testing.handlers.databases.relay import Link, get_relay
from dscheck.testing.handlers.databases.steps import Crashed, ReplyLost
from dscheck.testing.handlers.execution.proxy_threads import run_in_thread
from dscheck.testing.handlers.execution.requests import RequestScheduler, can_run
from dscheck.testing.scheduling.gated_threads import GatedThread
from dscheck.testing.scheduling.patched_locks import PatchedLock
from dscheck.testing.scheduling.threads import Abandoned, Action, ScheduledThread

_OUTSIDE_POLLS: Final = 500
_OUTSIDE_POLL_SECONDS: Final = 0.002


def list_outside_threads() -> list[str]:
    """Between runs, return the names of the user's other threads, which are not scheduled."""
    own = threading.current_thread(), threading.main_thread()
    return [
        thread.name
        for thread in threading.enumerate()
        if thread not in own and not isinstance(thread, GatedThread | threading._DummyThread)
    ]


class RelayScheduler(RequestScheduler):
    observe_thread: Callable[[], AbstractContextManager[None]] = nullcontext
    """Each thread runs the code under test in this context."""

    @contextmanager
    def activate(self) -> Iterator[None]:
        self._relay = get_relay()
        self._sender: ScheduledThread | None = self.main
        """The thread that runs code under test, and has no proxy. It changes under the relay's lock."""
        self._proxies: dict[ScheduledThread, LockType] = {}
        """For each thread that has a proxy, a lock that is held until the proxy ends."""
        self._is_collecting = False
        self._polled_changes = self._relay.changes
        self._has_outside_threads = bool(list_outside_threads())
        with self._relay.lock():
            self._relay.controller = self
        try:
            with super().activate():
                yield
        finally:
            with self._relay.lock():
                self._relay.controller = None
                for link in [link for link in self._relay.links if link.request]:
                    link.close()

    def claim(self, link: Link) -> bool:
        if not self.is_in_group and not link.is_sent:
            return False
        if link.is_async:
            if self.is_over:
                link.close()
            elif self._is_collecting:
                link.is_claimed = True
                self.spawn(partial(self._serve_async, link), is_background=True)
        elif thread := self._sender:
            link.is_claimed, self._sender = True, None
            self._proxies[thread] = allocate_lock()
            self._proxies[thread].acquire()
            run_in_thread(partial(self._serve_as_proxy, thread, link))
        elif self.is_over:
            link.close()
        return True

    def collect_requests(self) -> None:
        """Give each new request of an async driver its thread."""
        with self._relay.lock():
            self._is_collecting = True
            try:
                self._relay.pump()
            finally:
                self._is_collecting = False

    def finish_requests(self) -> None:
        """Wait until all that the calling thread has sent is served, even if it reads no reply."""
        if self._suspend(thread := ScheduledThread.running[get_ident()]):
            self._resume(thread)

    def run_code(self, thread: ScheduledThread, function: Action) -> object:
        self._resume(thread)
        with self.observe_thread():
            return function()

    def wait(
        self, thread: ScheduledThread, is_ready: Callable[[], bool], wake_time: float, *, is_sleep: bool
    ) -> None:
        was_sender = self._suspend(thread)
        try:
            super().wait(thread, is_ready, wake_time, is_sleep=is_sleep)
        finally:
            if was_sender:
                self._resume(thread)

    def finish(self, thread: ScheduledThread) -> None:
        self._suspend(thread)
        super().finish(thread)

    def _suspend(self, thread: ScheduledThread) -> bool:
        """If the caller has run code under test, wait until all its requests are served, and return True."""
        if thread.ident != get_ident():
            return False
        while True:
            with self._relay.lock():
                if self._sender is thread:
                    self._relay.pump()
                if self._sender is thread:
                    self._sender = None
                    return True
                if not (proxy := self._proxies.get(thread)):
                    return False
            proxy.acquire()

    def _resume(self, thread: ScheduledThread) -> None:
        with self._relay.lock():
            self._sender = thread
            self._relay.pump()

    def _serve_as_proxy(self, thread: ScheduledThread, link: Link) -> None:
        is_served = self._serve(thread, link)
        with self._relay.lock():
            self._sender = thread
            self._proxies.pop(thread).release()
            self._release(link, is_served=is_served)

    def _serve_async(self, link: Link) -> None:
        is_served = self._serve(ScheduledThread.running[get_ident()], link)
        with self._relay.lock():
            self._release(link, is_served=is_served)
        self.collect_requests()  # the next of a pipeline

    def _serve(self, thread: ScheduledThread, link: Link) -> bool:
        """Run the link's request in its turn. Return False if the client must not get the reply."""
        if not (request := link.request):
            return False
        try:
            step = self.begin_step(thread, link, request.text, link.ports[0])
            with self._relay.lock():
                has_ended = link.poll()
            if not has_ended and not step.wait(lambda: link.request is None, request.timeout):
                with self._relay.lock():
                    link.expire()
            if link.is_closed:
                step.end("the connection is closed")
            else:
                step.end(request.result, request.footprint)
        except Crashed, ReplyLost, Abandoned:
            return False
        except Exception as error:
            self.fail(error)
            return False
        return True

    def _release(self, link: Link, *, is_served: bool) -> None:
        link.is_claimed = False
        if is_served:
            self._relay.pump()  # subscribers get their messages before the publisher goes on
            link.advance()
        else:
            link.close()

    def _take_footprint(self) -> Footprint:
        # Any request may publish a message.
        has_subscriber = any(link.session.is_subscribed for link in self._relay.links)
        with self._relay.lock():
            return super()._take_footprint() | (UNKNOWN if has_subscriber else NOTHING)

    def _list_runnable(self, current: ScheduledThread) -> list[ScheduledThread]:
        self._poll_blocked_requests()
        runnable = super()._list_runnable(current)
        is_stuck = not runnable or not (runnable[0].is_asleep or can_run(runnable[0]))
        if is_stuck and self._has_outside_threads and self._wait_for_outside_threads():
            return super()._list_runnable(current)
        return runnable

    def _poll_blocked_requests(self) -> None:
        """Ask the servers until nothing changes, since a request that ends may unblock another."""
        while self._polled_changes != self._relay.changes:
            with self._relay.lock():
                self._polled_changes = self._relay.changes
                for link in [
                    one for one in self._relay.links if one.is_claimed and one.is_sent and one.request
                ]:
                    link.poll()

    def _wait_for_outside_threads(self) -> bool:
        """Before a timeout or a hang, give real time to threads such as those that fill a pool."""
        waiting = [
            thread
            for thread in self.threads
            if not thread.is_background
            and isinstance(getattr(thread.is_ready, "__self__", None), PatchedLock)
        ]
        if not waiting:
            return False
        for _ in range(_OUTSIDE_POLLS):
            if any(map(can_run, waiting)):
                return True
            sleep(_OUTSIDE_POLL_SECONDS)
        self._has_outside_threads = False
        return False
