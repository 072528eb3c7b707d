"""Stands between the clients and the servers, on loopback, so that no driver needs a patch.

One thread serves all connections. It passes each request on at once, unless the running test takes it as a
step. The test's threads call `pump` too, so that all that a handler has sent is seen before another runs.
"""

import gc
import selectors
import socket
from _thread import RLock, get_ident, start_new_thread
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack, suppress
from functools import cache, partial
from math import inf
from time import monotonic
from traceback import print_exception
from typing import Final, Protocol

from dscheck.testing.handlers.databases.base import Store, Trait
from dscheck.testing.handlers.databases.footprints import UNKNOWN
from dscheck.testing.handlers.databases.sessions import Request, Session
from dscheck.testing.handlers.databases.steps import note_request
from dscheck.testing.scheduling.threads import ScheduledThread

HOST: Final = "127.0.0.1"
_READ_SIZE: Final = 1 << 16
_QUICKACK: Final[int | None] = getattr(socket, "TCP_QUICKACK", None)
"""Linux's option to acknowledge the received bytes at once."""
_LONG_TIMEOUT_SECONDS: Final = 50
"""MySQL's default for a lock. No handler is expected to stall for so long."""
_POLL_SECONDS: Final = 0.01
"""Outside of a test, blocked requests are polled at this interval."""

type SessionFactory = Callable[[socket.socket], Session]
"""A factory gets the client's socket, only to identify the client."""


class Controller(Protocol):
    """The running test."""

    def claim(self, link: Link) -> bool:
        """Return whether the test serves the link's request, which is a step or is blocked."""

    def fail(self, error: BaseException) -> None: ...


class Link:
    """A client's connection. Its methods need the relay's lock, except for `abort`."""

    def __init__(
        self, relay: Relay, store: Store, client: socket.socket, port: int, session: Session
    ) -> None:
        self.store, self.session = store, session
        self.ports = port, client.getsockname()[1]
        """The client's port and the relay's."""
        self.is_async = False
        """Whether the client waits for replies in a scheduled event loop, or in a scheduled program."""
        self.program: object | None = None
        """The scheduled program that is its client."""
        self.has_known_client = False
        """Whether a test has looked for that program."""
        self.received_bytes = 0
        self.request: Request | None = None
        self.is_sent = False
        self.is_claimed = False
        """Whether a thread of the test is serving `request`."""
        self.is_closed = False
        self._relay, self._client = relay, client
        self._output = bytearray()
        self._has_input_ended = False
        self._sent_at = inf
        self._idle_seconds = 0.0
        """The time that was skipped since the last request."""
        client.setblocking(False)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        relay.selector.register(client, selectors.EVENT_READ, self._transfer)

    def advance(self) -> None:
        """Serve requests until one is blocked or belongs to the test. If none is left, send the replies."""
        controller = self._relay.controller
        with _CloseOnError(self):
            while not self.is_claimed and (request := self.take_request()):
                if request.is_step and controller and controller.claim(self):
                    return
                if self.poll():
                    continue
                if controller and controller.claim(self):
                    return
                if request.timeout is None or monotonic() < self._sent_at + request.timeout:
                    return
                self.expire()
            if not self.is_claimed and not self.is_closed:
                self.send_replies()
                if self._has_input_ended:
                    self.close()

    def send_replies(self) -> None:
        """Send those of the requests that have ended."""
        with _CloseOnError(self):
            self._output += self.session.take_output()
            self._flush()

    def take_request(self) -> Request | None:
        if not self.request and not self.is_closed:
            with _CloseOnError(self):
                self.request, self.is_sent = self.session.take_request(), False
            if self.request:
                self._idle_seconds = 0.0
                note_request(self)
        return self.request

    def poll(self) -> bool:
        """Send the request unless that was done, and return whether it has ended, and is not blocked."""
        with _CloseOnError(self):
            if request := self.request:
                self._poll(request)
        return self.request is None

    def _poll(self, request: Request) -> None:
        request.is_in_test = self._relay.controller is not None
        if not self.is_sent:
            self.is_sent, self._sent_at = True, monotonic()
            self._relay.changes += 1
            request.is_scheduled = self.is_claimed
            request.send()
        if request.poll():
            self.request = None
            self._relay.changes += 1
        elif self._has_input_ended:
            self.close()
        else:
            self._send_earlier_replies(request)
            if request.timeout is not None and request.timeout < _LONG_TIMEOUT_SECONDS:
                request.traits |= {Trait.DEADLINE}
        if request.is_scheduled:
            for trait in request.traits:
                self.store.note(trait, request.text)

    def _send_earlier_replies(self, blocked: Request) -> None:
        """A test's blocking driver must not get them: its thread would go on beside the running one."""
        self._output += self.session.take_output()
        if self.is_async or not blocked.is_in_test:
            self._flush()
        elif self._output and blocked.is_scheduled:
            self.store.note(Trait.HELD_REPLY)

    def expire(self) -> None:
        with _CloseOnError(self):
            if self.request:
                self.request.expire()
        self.request = None
        self._relay.changes += 1

    def pass_time(self, seconds: float) -> None:
        if self.is_sent or not self.request:
            self.session.pass_time(seconds)
        if self.request or self.is_claimed:
            return
        self._idle_seconds += seconds
        with _CloseOnError(self):
            for name in self.session.list_unknown_timeouts():
                self.store.note(Trait.UNKNOWN_TIMER, name)
            if self.session.check_idle_time(self._idle_seconds):
                self.store.note(Trait.IDLE_CONNECTION)

    def abort(self) -> None:
        with self._relay.lock(), _CloseOnError(self):
            self._idle_seconds = 0.0
            if self.request:
                self.close()
            elif not self.is_closed:
                self._relay.changes += 1
                self.session.abort()

    def close(self) -> None:
        if self.is_closed:
            return
        if self.request:
            self.store.footprints.add(UNKNOWN)
        self.is_closed, self.request = True, None
        self._relay.links.remove(self)
        self._relay.changes += 1
        if not self._has_input_ended:
            self._relay.selector.unregister(self._client)
        with self._client, suppress(OSError, EOFError):  # the server may have closed its end
            self.session.close()

    def _transfer(self) -> None:
        """Read and write what the client's socket allows."""
        try:
            self._flush()
            while data := self._client.recv(_READ_SIZE):
                self.received_bytes += len(data)
                self.session.receive(data)
                if _QUICKACK:  # until then, the client may hold back its next bytes (Nagle's algorithm)
                    self._client.setsockopt(socket.IPPROTO_TCP, _QUICKACK, 1)
                if len(data) < _READ_SIZE:
                    break
        except BlockingIOError:
            data = None
        except OSError:
            data = b""
        if data == b"":
            self._has_input_ended = True
            self._relay.selector.unregister(self._client)
        self.advance()

    def _flush(self) -> None:
        if not self._output or self._has_input_ended:
            return
        with suppress(BlockingIOError):
            del self._output[: self._client.send(self._output)]
        events = selectors.EVENT_READ | (selectors.EVENT_WRITE if self._output else 0)
        self._relay.selector.modify(self._client, events, self._transfer)

    def close_after(self, error: Exception) -> None:
        if not isinstance(error, OSError | EOFError):
            self._relay.report(error)
        if not self.is_closed:
            with suppress(OSError, EOFError):  # either end may be gone
                self._client.send(self._output + self.session.take_output())
        self.close()


# These two are classes, because each request enters them many times, and generators are slower.


class _CloseOnError:
    def __init__(self, link: Link) -> None:
        self._link = link

    def __enter__(self) -> None:
        pass

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> bool:
        if not isinstance(error, Exception):
            return False
        self._link.close_after(error)
        return True


class _Exclusive:
    def __init__(self, lock: RLock) -> None:
        self._lock = lock

    def __enter__(self) -> None:
        self._lock.acquire()
        self._thread = ScheduledThread.running.pop(get_ident(), None)  # as `leave_scheduler` does
        self._was_collecting = gc.isenabled()
        gc.disable()

    def __exit__(self, *_: object) -> None:
        if self._was_collecting:
            gc.enable()
        if self._thread:
            ScheduledThread.running[self._thread.ident] = self._thread
        self._lock.release()


class Relay:
    def __init__(self) -> None:
        self.selector = selectors.DefaultSelector()
        self.links: list[Link] = []
        self.ports: set[int] = set()
        self.controller: Controller | None = None
        self.changes = 0
        """Counts the events after which a blocked request may go on, or a subscriber may have a message."""
        self._published_changes = 0
        self._lock = RLock()
        self._is_serving = False

    def lock(self) -> AbstractContextManager[None]:
        """Get exclusive use of the links, the sessions and the stores, with real clocks and locks.

        The garbage collector is off meanwhile: a finalizer that sent a request would never get its reply.
        """
        return _Exclusive(self._lock)

    def disable_collector(self) -> bool:
        """Turn the garbage collector off, and return whether it was on."""
        with self._lock:
            was_enabled = gc.isenabled()
            gc.disable()
        return was_enabled

    def listen(self, store: Store, create_session: SessionFactory, cleanup: ExitStack) -> int:
        """Accept the clients of a store until `cleanup` is closed, and return the port."""
        listener = cleanup.enter_context(socket.create_server((HOST, 0)))
        port: int = listener.getsockname()[1]
        with self.lock():
            accept = partial(self._accept, listener, store, create_session)
            self.selector.register(listener, selectors.EVENT_READ, accept)
            self.ports.add(port)
            if not self._is_serving:
                self._is_serving = True
                start_new_thread(self._serve, ())
        cleanup.callback(self._stop_listening, listener, store)
        return port

    def abort_sessions(self, store: Store) -> None:
        """Roll back the transactions of a store's clients, and release their locks."""
        with self.lock():
            self.pump()
            for link in [link for link in self.links if link.store is store]:
                link.abort()

    def pass_time(self, store: Store, seconds: float) -> None:
        """End the transactions that have timed out, and pass on events. It needs the lock."""
        for link in [link for link in self.links if link.store is store]:
            link.pass_time(seconds)
        for link in [link for link in self.links if link.session.is_subscribed and not link.request]:
            link.advance()

    def pump(self) -> None:
        """Handle all that the clients have sent so far. It needs the lock."""
        for link in [link for link in self.links if link.request and not link.is_claimed]:
            link.advance()
        while self.ports and (events := self.selector.select(0)):
            events[0][0].data()  # it may close other sockets, so the other events are requested again
        if self._published_changes != self.changes:
            self._published_changes = self.changes
            for link in [link for link in self.links if link.session.is_subscribed]:
                link.advance()

    def has_input(self) -> bool:
        """Return whether `pump` would find something to do at a socket."""
        return bool(self.ports and self.selector.select(0))

    def report(self, error: Exception) -> None:
        if self.controller:
            self.controller.fail(error)
        else:
            print_exception(error)

    def _serve(self) -> None:
        is_polling = False
        while True:
            self.selector.select(_POLL_SECONDS if is_polling else None)
            with self.lock():
                try:
                    self.pump()
                except Exception as error:  # without this thread, every client would hang
                    self.report(error)
                is_polling = any(link.request and not link.is_claimed for link in self.links)

    def _accept(self, listener: socket.socket, store: Store, create_session: SessionFactory) -> None:
        client, (_, port) = listener.accept()
        try:
            link = Link(self, store, client, port, create_session(client))
        except Exception as error:
            self.report(error)
            client.close()
        else:
            self.links.append(link)
            link.advance()

    def _stop_listening(self, listener: socket.socket, store: Store) -> None:
        with self.lock():
            self.selector.unregister(listener)
            self.ports.remove(listener.getsockname()[1])
            for link in [link for link in self.links if link.store is store]:
                link.close()


@cache
def get_relay() -> Relay:
    return Relay()
