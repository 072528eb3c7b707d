"""A TCP proxy that loses one reply, which shows whether a client library repeats its requests.

    client                  proxy                   server
    SET k 1987654321   ->   sees the number    ->
                       <-   closes             <-   OK
    SET k 1987654321   ->   `is_repeated`

A repeated write can take effect twice, and would then look like an anomaly of the server. The proxy knows no
protocol. It looks for the number in common encodings, so it finds nothing in encrypted traffic.
"""

import socket
from base64 import b64encode
from contextlib import suppress
from select import select
from threading import Event, Thread
from typing import Final

from dscheck.recording.systems.system import REQUEST_TIMEOUT_SECONDS

MARKED_VALUE: Final = 1_987_654_321
_DIGITS: Final = str(MARKED_VALUE).encode()
_ENCODINGS: Final = (
    _DIGITS,
    b64encode(_DIGITS),
    MARKED_VALUE.to_bytes(4),
    MARKED_VALUE.to_bytes(4, "little"),
)
_CHUNK_BYTES: Final = 65_536


class LostReplyProxy:
    """Forwards connections to `target`, but drops the reply to the first request with `MARKED_VALUE`."""

    host = "127.0.0.1"

    def __init__(self, target: tuple[str, int]) -> None:
        self._target, self._listener = target, socket.create_server((self.host, 0))
        self.port: int = self._listener.getsockname()[1]
        self.has_request = Event()
        """Set when the marked request has arrived. Its reply never does."""
        self.is_repeated = False
        """Whether the value was sent again on another connection."""
        self._marked: socket.socket | None = None
        """The client's connection on which the marked request came."""
        self._peers: dict[socket.socket, socket.socket] = {}
        self._clients: set[socket.socket] = set()
        self._stop_reader, self._stop_writer = socket.socketpair()
        self._thread = Thread(target=self._serve, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._stop_writer.close()
        self._thread.join()
        for connection in (self._listener, self._stop_reader, *self._peers):
            connection.close()

    def _serve(self) -> None:
        while True:
            source = select([self._stop_reader, self._listener, *self._peers], [], [])[0][0]
            if source is self._stop_reader:
                return
            if source is self._listener:
                self._accept()
            elif not self._forward(source):
                other = self._peers.pop(source)
                del self._peers[other]
                source.close()
                other.close()

    def _accept(self) -> None:
        client = self._listener.accept()[0]
        client.settimeout(REQUEST_TIMEOUT_SECONDS)
        try:
            server = socket.create_connection(self._target, REQUEST_TIMEOUT_SECONDS)
        except OSError:
            client.close()
        else:
            self._clients.add(client)
            self._peers |= {client: server, server: client}

    def _forward(self, source: socket.socket) -> bool:
        """Forward what has arrived, and return whether the connection goes on."""
        with suppress(OSError):
            data, destination = source.recv(_CHUNK_BYTES), self._peers[source]
            if source in self._clients and any(encoding in data for encoding in _ENCODINGS):
                self._marked = self._marked or source
                self.is_repeated |= source is not self._marked
                self.has_request.set()
            if data and destination is not self._marked:
                destination.sendall(data)
                return True
        return False
