"""A connection to etcd's JSON gateway, which offers its gRPC API over plain HTTP.

A request is a POST of a JSON object to a path such as `/v3/kv/range`. Keys and values are in base64:

>>> encode("a"), decode("YQ==")
('YQ==', 'a')

Most requests have one reply. A watch has a stream of them, one on each line, which `GatewayStream` reads.

The gateway needs only `http.client`, whereas the library `etcd3` needs an old protobuf.
"""

import json
import re
import socket
from base64 import b64decode, b64encode
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse
from queue import Empty, SimpleQueue
from threading import Thread
from typing import Any

from dscheck.recording.systems.findings import ProtocolError, require_ascending


class GatewayError(OSError):
    """An error reply. The request may still take effect, as after a timeout in the server."""


class GatewayConnection:
    """An HTTP connection, over a socket that is connected already. It never reconnects or retries.

    The `token` of a request is from etcd's authentication, and is empty if that is not used.
    """

    def __init__(self, connection: socket.socket, address: str, port: int) -> None:
        self._http = HTTPConnection(address, port)
        self._http.auto_open = 0
        self._http.sock = connection

    def request(self, path: str, body: object = None, token: str = "") -> dict[str, Any]:
        """POST `body`, or GET if it is None. Raises OSError, HTTPException or ValueError."""
        if not isinstance(reply := json.loads(self._send(path, body, token).read()), dict):
            raise ValueError("the reply is not a JSON object")
        return reply

    def read_metrics(self) -> dict[str, str]:
        """Return the metrics that have no labels. They need no login."""
        text = self._send("/metrics", None, "").read().decode(errors="replace")
        return dict(re.findall(r"(?m)^(\w+) (\S+)$", text))

    def open_stream(self, path: str, body: object, token: str = "") -> GatewayStream:
        """Send a request that has many replies. The stream takes over the connection."""
        return GatewayStream(self._http.sock, self._send(path, body, token))

    def _send(self, path: str, body: object, token: str) -> HTTPResponse:
        method, text = ("GET", None) if body is None else ("POST", json.dumps(body))
        self._http.request(method, path, text, {"Authorization": token} if token else {})
        response = self._http.getresponse()
        if response.status != 200:
            message = " ".join(response.read().decode(errors="replace").split())
            raise GatewayError(f"etcd returned {response.status} {message}")
        return response

    def close(self) -> None:
        self._http.close()


class GatewayStream:
    """The replies to one request. A thread reads them, because `http.client` cannot poll."""

    def __init__(self, connection: socket.socket, response: HTTPResponse) -> None:
        self._socket = connection
        self._lines = SimpleQueue[bytes]()
        connection.settimeout(None)
        self._reader = Thread(target=self._read, args=[response], daemon=True)
        self._reader.start()

    def _read(self, response: HTTPResponse) -> None:
        with closing(response), suppress(OSError, HTTPException, ValueError):
            for line in response:
                self._lines.put(line)
        self._lines.put(b"")  # marks the end of the stream

    def count_replies(self) -> int:
        """Return how often `receive` can be called without waiting."""
        return self._lines.qsize()

    def receive(self, seconds: float) -> dict[str, Any] | None:
        """Return the next reply, or None if there is none in time. Raises OSError or ValueError."""
        try:
            line = self._lines.get(timeout=seconds)
        except Empty:
            return None
        if not line:
            raise ConnectionError("the stream has ended")
        return unwrap(json.loads(line))

    def close(self) -> None:
        with suppress(OSError):  # already disconnected
            # The socket may be an SSLSocket, whose own `shutdown` discards the TLS state that the reader
            # thread is using. The method of the plain socket only wakes that thread.
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)
        self._reader.join()
        self._socket.close()


def unwrap(message: dict[str, Any]) -> dict[str, Any]:
    """Return the reply in a message of a stream. Raises GatewayError if it is an error."""
    if "result" not in message:
        raise GatewayError(f"etcd returned {json.dumps(message)}")
    return dict(message["result"])


def check_page(request: dict[str, Any], reply: dict[str, Any]) -> None:
    """Raise ProtocolError unless a page of a range is in order and can be continued.

    A reply has its pairs in `kvs`, and `more` if keys remain. The next request starts after the last key of
    the page, so a page with `more` needs a key.
    """
    keys, start = [decode(pair["key"]) for pair in reply.get("kvs", ())], decode(request["key"])
    listing = f"the range from {start!r}"
    require_ascending(keys, listing)
    if keys and keys[0] < start:
        raise ProtocolError(f"{listing} returns the lesser key {keys[0]!r}")
    if reply.get("more") and not keys:
        raise ProtocolError(f"{listing} returns no key, but says that there are more")


def encode(value: object) -> str:
    """Encode a value as base64, which is how JSON represents protobuf bytes."""
    return b64encode(str(value).encode(errors="surrogateescape")).decode()


def decode(value: str) -> str:
    return b64decode(value).decode(errors="surrogateescape")


def select_prefix(prefix: str) -> dict[str, str]:
    """Return the range of all keys that start with `prefix`, whose last character must be ASCII.

    For "ab", that is the range from "ab" up to but excluding "ac".
    """
    return {"key": encode(prefix), "range_end": encode(prefix[:-1] + chr(ord(prefix[-1]) + 1))}
