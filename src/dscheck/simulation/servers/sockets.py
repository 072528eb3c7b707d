"""The clients' ends of connections to simulated servers. They look like blocking sockets.

Clients are Python code in dscheck's process, and no real socket is involved. Each call exchanges segments
with the simulated network, and suspends the client's task where a real socket would block:

    connect    sends CONNECT, and waits for ACCEPT or RESET
    send       sends DATA, and never waits
    recv       waits for DATA, CLOSE or RESET, or for its timeout in simulated time
    close      sends CLOSE
"""

import errno
import io
import os
import socket
from collections.abc import Callable
from itertools import cycle
from typing import Any, Self, cast

from dscheck.harness.plan import to_nanoseconds
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.servers.segments import CLIENT_HOST, EPHEMERAL_PORTS, Address, Kind, Segment
from dscheck.simulation.servers.tasks import Task, Tasks


class ClientHost:
    """The one host of all clients. It assigns their ports, and passes segments to their sockets."""

    def __init__(self, events: EventQueue, tasks: Tasks, send: Callable[[Segment], None]) -> None:
        """`send` passes a segment to the network, which calls `receive` with those for this host."""
        self.events, self.tasks, self._send = events, tasks, send
        self._ports = cycle(EPHEMERAL_PORTS)
        self._sockets: dict[Address, ClientSocket] = {}
        self._owners: dict[Address, str] = {}

    def get_owner(self, address: Address) -> str:
        """Return the name of the client that last had an address; the default client's if none has had it."""
        return self._owners.get(address, SETUP_CLIENT)

    def note_owner(self, address: Address, client: str) -> None:
        self._owners[address] = client

    def connect(self, peer: Address, timeout: float) -> ClientSocket:
        """Connect from the next free port. Raises OSError."""
        addresses = (Address(CLIENT_HOST, next(self._ports)) for _ in EPHEMERAL_PORTS)
        own = next((address for address in addresses if address not in self._sockets), None)
        if own is None:
            raise _build_error(errno.EADDRNOTAVAIL)
        self.note_owner(own, self.tasks.current.client)
        connection = self._sockets[own] = ClientSocket(self, own, peer, timeout)
        connection.open()
        return connection

    def send(self, segment: Segment) -> None:
        """Send a segment in an event of its own, which runs once the task is suspended.

        At the run's limit on messages, sending raises an exception that ends the run. Inside the task, the
        client's code could catch that exception.
        """
        if segment.kind is Kind.CLOSE:
            del self._sockets[segment.source]
        self.events.schedule(self.events.now, self._send, segment)

    def receive(self, segment: Segment) -> None:
        if connection := self._sockets.get(segment.destination):
            connection.receive(segment)
        elif reply := segment.refuse():
            self._send(reply)


class ClientSocket:
    """A simulated socket, with the methods of `socket.socket` that a blocking client needs."""

    def __init__(self, host: ClientHost, own: Address, peer: Address, timeout: float | None) -> None:
        self._host, self._own, self._peer, self._timeout = host, own, peer, timeout
        self._received = bytearray()
        self._last_kind = Kind.CONNECT
        """The kind of the last segment that arrived, which is the connection's state; CONNECT before any."""
        self._is_closed = False
        self._waiting: Task | None = None
        """The task that is blocked on it."""

    def open(self) -> None:
        self._host.send(Segment(Kind.CONNECT, self._own, self._peer))
        try:
            self._wait_until(lambda: self._last_kind is not Kind.CONNECT)
            if self._last_kind is Kind.RESET:
                raise _build_error(errno.ECONNREFUSED)
        except OSError:
            self.close()
            raise

    def receive(self, segment: Segment) -> None:
        self._received += segment.data
        self._last_kind = segment.kind
        if self._waiting:
            self._host.tasks.wake(self._waiting)

    def _wait_until(self, condition: Callable[[], bool]) -> None:
        events, tasks = self._host.events, self._host.tasks
        end = None if self._timeout is None else events.now + to_nanoseconds(self._timeout)
        while not condition():
            if end is not None and events.now >= end:
                raise TimeoutError("timed out")
            self._waiting = tasks.current
            tasks.wait(None if end is None else end - events.now)
            self._waiting = None

    def _require_open(self) -> None:
        _ = self._host.tasks.current  # raises in a thread that the client has started itself
        if self._is_closed:
            raise _build_error(errno.EBADF)

    def recv(self, size: int) -> bytes:
        self._require_open()
        self._wait_until(lambda: bool(self._received) or self._last_kind in (Kind.CLOSE, Kind.RESET))
        if not self._received and self._last_kind is Kind.RESET:
            raise _build_error(errno.ECONNRESET)
        data = bytes(self._received[:size])
        del self._received[:size]
        return data

    def recv_into(self, buffer: bytearray | memoryview, size: int = 0) -> int:
        data = self.recv(size or len(buffer))
        buffer[: len(data)] = data
        return len(data)

    def send(self, data: bytes) -> int:
        self._require_open()
        if self._last_kind is Kind.RESET:
            raise _build_error(errno.EPIPE)
        if data:
            self._host.send(Segment(Kind.DATA, self._own, self._peer, bytes(data)))
        return len(data)

    def sendall(self, data: bytes) -> None:
        self.send(data)

    def settimeout(self, seconds: float | None) -> None:
        self._timeout = seconds

    def setsockopt(self, *_: object) -> None:
        """Do nothing: every write is sent at once."""

    def makefile(self, mode: str = "r", buffering: int | None = None, **text_options: Any) -> Any:
        """Return a file that reads and writes this socket.

        Unlike with a real socket, an open file does not delay `close`. The garbage collector may close the
        file at any time, so the time of the CLOSE would not repeat.
        """
        raw = _SocketFile(self)
        if buffering == 0:
            return raw
        buffered = io.BufferedRWPair(raw, raw) if "w" in mode else io.BufferedReader(raw)
        return buffered if "b" in mode else io.TextIOWrapper(cast("Any", buffered), **text_options)

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self._host.send(Segment(Kind.CLOSE, self._own, self._peer))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_") or not hasattr(socket.socket, name):
            raise AttributeError(name)
        self._host.tasks.refusals.refuse(
            f"uses `{name}` of a simulated connection, which has only send, sendall, recv, recv_into, "
            "makefile, settimeout and close",
            is_bypass=True,
        )


class _SocketFile(io.RawIOBase):
    def __init__(self, connection: ClientSocket) -> None:
        self._connection = connection

    def readable(self) -> bool:
        return True

    def writable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        return self._connection.recv_into(buffer)

    def write(self, data: Any) -> int:
        return self._connection.send(data)


def _build_error(number: int) -> OSError:
    return OSError(number, os.strerror(number))
