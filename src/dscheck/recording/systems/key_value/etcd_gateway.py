"""A connection to etcd's JSON gateway."""

from __future__ import annotations

import json
import socket
from base64 import b64decode, b64encode
from http.client import HTTPConnection
from typing import Any


class GatewayError(OSError):
    """An error reply. The request may still take effect, as after a timeout in the server."""


class GatewayConnection:
    """An HTTP connection that never reconnects or retries."""

    def __init__(self, connection: socket.socket, address: str, port: int) -> None:
        self._http = HTTPConnection(address, port)
        self._http.auto_open = 0
        self._http.sock = connection

    def request(self, path: str, body: object = None, token: str = "") -> dict[str, Any]:
        """POST `body`, or GET if it is None. Raises OSError, HTTPException or ValueError."""
        method, text = ("GET", None) if body is None else ("POST", json.dumps(body))
        self._http.request(method, path, text, {"Authorization": token} if token else {})
        response = self._http.getresponse()
        content = response.read()
        if response.status != 200:
            message = " ".join(content.decode(errors="replace").split())
            raise GatewayError(f"etcd returned {response.status} {message}")
        if not isinstance(reply := json.loads(content), dict):
            raise ValueError("the reply is not a JSON object")
        return reply

    def close(self) -> None:
        self._http.close()


def encode(value: object) -> str:
    """Encode a value as base64, which is how JSON represents protobuf bytes."""
    return b64encode(str(value).encode(errors="surrogateescape")).decode()


def decode(value: str) -> str:
    return b64decode(value).decode(errors="surrogateescape")


def select_prefix(prefix: str) -> dict[str, str]:
    """Return the range of all keys that start with `prefix`, whose last character must be ASCII."""
    return {"key": encode(prefix), "range_end": encode(prefix[:-1] + chr(ord(prefix[-1]) + 1))}
