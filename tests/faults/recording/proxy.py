"""A TCP proxy that drops one reply of the server and breaks the connection instead."""

from __future__ import annotations

import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from select import select
from typing import Self


class Proxy:
    """Listens on `port`. After `replies_left` more replies it drops one, and sets `has_dropped`."""

    def __init__(self, server: int) -> None:
        self._server = server
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self.replies_left: int | None = None
        self.has_dropped = False
        self._threads = ThreadPoolExecutor(8)

    def __enter__(self) -> Self:
        self._threads.submit(self._accept)
        return self

    def __exit__(self, *_: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._threads.shutdown()

    def drop_reply(self, after: int) -> None:
        """Forward `after` more replies, and drop the next one."""
        self.replies_left, self.has_dropped = after, False

    def _accept(self) -> None:
        with self._listener, suppress(OSError):  # it was shut down
            while True:
                client, _ = self._listener.accept()
                self._threads.submit(
                    self._forward, client, socket.create_connection(("127.0.0.1", self._server))
                )

    def _forward(self, client: socket.socket, server: socket.socket) -> None:
        with client, server, suppress(OSError):  # one side closed the connection
            while True:
                for source in select([client, server], [], [])[0]:
                    data = source.recv(65536)
                    if not data or (source is server and self._should_drop()):
                        return
                    (client if source is server else server).sendall(data)

    def _should_drop(self) -> bool:
        if self.replies_left == 0:
            self.replies_left, self.has_dropped = None, True
            return True
        if self.replies_left is not None:
            self.replies_left -= 1
        return False
