"""A psycopg connection whose bytes pass through a simulated socket, for `record --simulate`.

psycopg uses the C library libpq, which opens its own socket, and psycopg waits for that socket in real time.
A simulation can control neither. So `connect` points libpq at a Unix socket in this process:

    libpq <-> Unix socket <-> _Relay <-> simulated socket <-> PostgreSQL

Whenever psycopg would wait, `_Connection.wait` lets the relay move the bytes instead, in simulated time.
"""

import socket
from collections.abc import Generator, Mapping
from contextlib import ExitStack, suppress
from secrets import token_hex
from typing import Any, Final

import psycopg
from psycopg import pq
from psycopg.waiting import Ready, Wait

from dscheck.recording.network.hosts import Host

_CONNECT_TIMEOUT_SECONDS: Final = 5.0
_OPTIONS: Final = "user=postgres dbname=postgres hostaddr='' sslmode=disable gssencmode=disable"
"""They override the environment, which could send libpq elsewhere."""
_CHUNK_BYTES: Final = 1 << 15
"""Small enough to fit into an empty Unix socket, so that a write to libpq never blocks."""


class _Relay:
    """Moves bytes between `local`, the other end of libpq's socket, and the simulated socket `server`."""

    def __init__(self, local: socket.socket, server: socket.socket) -> None:
        self._local, self._server = local, server

    def forward(self) -> None:
        """Pass on what libpq has written."""
        with suppress(OSError):  # nothing is left, or the server has gone, which the next `wait` shows
            while data := self._local.recv(_CHUNK_BYTES, socket.MSG_DONTWAIT):
                self._server.sendall(data)

    def wait(self) -> None:
        """Wait for the server, in simulated time, and pass one chunk on to libpq.

        If the server has closed the connection or an error occurs, libpq gets the end of its input instead.
        """
        self.forward()
        with suppress(OSError):
            if data := self._server.recv(_CHUNK_BYTES):
                self._local.sendall(data)
                return
        self._local.shutdown(socket.SHUT_WR)

    def close(self) -> None:
        self.forward()
        self._local.close()
        self._server.close()


class _Connection(psycopg.Connection[Any]):
    relay: _Relay

    def wait[Result](self, gen: Generator[Wait, Ready | int, Result], *_: Any, **__: Any) -> Result:
        """Run one of psycopg's operations, in place of psycopg's own loop, which waits in real time.

        The operation is a generator. It yields what it waits for: to write (`Wait.W`), to read, or either. It
        is resumed with what has become possible. Writing is possible as soon as the relay has emptied the
        Unix socket, and reading once the relay has passed on something from the server.
        """
        try:
            wanted = next(gen)
            while True:
                if wanted & Wait.W:
                    self.relay.forward()
                    wanted = gen.send(Ready.W)
                else:
                    self.relay.wait()
                    wanted = gen.send(Ready.R)
        except StopIteration as end:
            result: Result = end.value
            return result

    def close(self) -> None:
        super().close()
        self.relay.close()


def connect(host: Host, port: int, defaults: Mapping[str, str]) -> psycopg.Connection[Any]:
    """Connect in autocommit mode to the server that dscheck has started on a simulated host.

    `defaults` has further options of libpq. Raises psycopg.OperationalError.
    """
    try:
        server = host.connect(host.address, port, _CONNECT_TIMEOUT_SECONDS)
    except OSError as error:
        raise psycopg.OperationalError(f"connection failed: {error}") from error
    with ExitStack() as on_error, socket.socket(socket.AF_UNIX) as listener:
        on_error.callback(server.close)
        name = f"dscheck-{token_hex(8)}"
        # an abstract socket, which has no file; for libpq, an @ stands for the leading zero byte
        listener.bind(f"\0{name}/.s.PGSQL.{port}")
        listener.listen()
        # libpq's asynchronous interface: this call only opens the socket, so `accept` below returns at once.
        # Each `connect_poll` then does one step of the handshake, and the relay runs in between.
        options = "".join(f"{option}='{value}' " for option, value in defaults.items())
        connection = pq.PGconn.connect_start(f"{options}host=@{name} port={port} {_OPTIONS}".encode())
        on_error.callback(connection.finish)
        if connection.status == pq.ConnStatus.BAD:
            raise psycopg.OperationalError(f"connection failed: {connection.get_error_message()}")
        relay = _Relay(listener.accept()[0], server)
        on_error.callback(relay.close)
        while (status := connection.connect_poll()) != pq.PollingStatus.OK:
            if status == pq.PollingStatus.FAILED:
                raise psycopg.OperationalError(f"connection failed: {connection.get_error_message()}")
            if status == pq.PollingStatus.READING:
                relay.wait()
        on_error.pop_all()  # it has succeeded, so nothing is closed
    server.settimeout(None)
    connection.nonblocking = 1
    result = _Connection(connection)
    result.relay = relay
    result.autocommit = True
    return result
