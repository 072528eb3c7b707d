"""RESP 2 and 3. Unlike the client in `recording`, this keeps the bytes of each reply, to pass them on."""

from __future__ import annotations

import socket
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError

Words = Sequence[bytes | str | int]
_READ_SIZE: Final = 1 << 16


@dataclass(frozen=True)
class Error:
    message: str


class Message(NamedTuple):
    value: Any
    """Strings are bytes, a status such as OK is text, and a map is a flat list, as in RESP 2."""
    data: bytes


class _IncompleteError(Exception):
    pass


def encode(words: Words) -> bytes:
    parts = [
        word if isinstance(word, bytes) else str(word).encode(errors="surrogateescape") for word in words
    ]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


def take_message(buffer: bytearray) -> Message | None:
    """Remove the first message from the buffer, if it is complete."""
    try:
        value, end = _parse(buffer, 0)
    except _IncompleteError:
        return None
    except ValueError:
        raise ConnectionError("the data is not in the Redis protocol") from None
    data = bytes(buffer[:end])
    del buffer[:end]
    return Message(value, data)


def _parse(buffer: bytearray, start: int) -> tuple[Any, int]:
    """Return the value at `start`, and its end."""
    if (line_end := buffer.find(b"\r\n", start)) < 0:
        raise _IncompleteError
    kind, line, end = chr(buffer[start]), buffer[start + 1 : line_end].decode(errors="replace"), line_end + 2
    if kind in "+,#":  # a status, a double, a Boolean
        return line, end
    if kind == "-":
        return Error(line), end
    if kind in ":(":
        return int(line), end
    if kind == "_" or (size := int(line)) < 0:
        return None, end
    if kind in "$=!":  # a string, a verbatim string, a long error
        if len(buffer) < end + size + 2:
            raise _IncompleteError
        return bytes(buffer[end : end + size]), end + size + 2
    if kind not in "*~>%":  # an array, a set, a push, a map
        raise ValueError(kind)
    items = []
    for _ in range(2 * size if kind == "%" else size):
        item, end = _parse(buffer, end)
        items.append(item)
    return items, end


class Connection:
    def __init__(self, server: socket.socket) -> None:
        self.socket = server
        self._buffer = bytearray()

    def send(self, words: Words) -> None:
        self.socket.sendall(encode(words))

    def read(self) -> Message:
        while not (message := take_message(self._buffer)):
            self._receive()
        return message

    def try_read(self) -> Message | None:
        """Return the next message if it has begun to arrive."""
        if not self._buffer:
            self.socket.settimeout(0.001)
            try:
                self._receive()
            except TimeoutError:
                return None
            finally:
                self.socket.settimeout(None)
        return self.read()

    def call(self, *words: bytes | str | int) -> Any:
        """Run a command of dscheck's own, and return its value. Raises DscheckError."""
        return self.call_all([encode(words)])[0]

    def call_all(self, commands: Sequence[bytes]) -> list[Any]:
        try:
            self.socket.sendall(b"".join(commands))
            values = [self.read().value for _ in commands]
        except OSError as error:
            raise DscheckError(f"the connection to Redis has failed: {error}") from None
        for value in values:
            if isinstance(value, Error):
                raise DscheckError(f"Redis refused a command that dscheck needs: {value.message}")
        return values

    def close(self) -> None:
        self.socket.close()

    def _receive(self) -> None:
        if not (data := self.socket.recv(_READ_SIZE)):
            raise ConnectionError("the server closed the connection")
        self._buffer += data
