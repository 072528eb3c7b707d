"""Take messages from a connection to Redis together with their bytes, which the relay passes on."""

import socket
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.resp import Error, IncompleteError, encode, read_value

Words = Sequence[bytes | str | int]
_READ_SIZE: Final = 1 << 16


class Message(NamedTuple):
    value: Any
    data: bytes


class _BufferReader:
    """Reads a buffer like `BytesIO`, which would copy all of it for each message."""

    def __init__(self, buffer: bytearray) -> None:
        self._buffer = buffer
        self.position = 0

    def read(self, size: int) -> bytes:
        start, self.position = self.position, self.position + size
        if self.position > len(self._buffer):
            raise IncompleteError
        return bytes(self._buffer[start : self.position])

    def readline(self) -> bytes:
        if (end := self._buffer.find(b"\n", self.position)) < 0:
            raise IncompleteError
        return self.read(end + 1 - self.position)


def take_message(buffer: bytearray) -> Message | None:
    """Remove the first message from the buffer, if it is complete."""
    reader = _BufferReader(buffer)
    try:
        value = read_value(reader)
    except IncompleteError:
        return None
    data = bytes(buffer[: reader.position])
    del buffer[: reader.position]
    return Message(value, data)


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
