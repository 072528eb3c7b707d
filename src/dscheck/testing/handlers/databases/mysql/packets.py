"""The framing and the integers of MySQL's protocol."""

import socket
from collections.abc import Sequence
from enum import IntEnum
from io import BytesIO
from typing import Final

OK: Final = b"\x00"
EOF: Final = b"\xfe"
ERROR: Final = b"\xff"
FILE_REQUEST: Final = b"\xfb"
_MAX_SIZE: Final = 0xFFFFFF
"""A packet of this size is continued by the next."""
_HEADER_SIZE: Final = 4
_READ_SIZE: Final = 1 << 16


class Command(IntEnum):
    QUIT = 1
    INIT_DB = 2
    QUERY = 3
    STATISTICS = 9
    KILL = 12
    PING = 14
    CHANGE_USER = 17
    PREPARE = 22
    EXECUTE = 23
    SEND_LONG_DATA = 24
    CLOSE_STATEMENT = 25
    RESET_STATEMENT = 26
    SET_OPTION = 27
    FETCH = 28
    RESET_CONNECTION = 31


class Status(IntEnum):
    IN_TRANSACTION = 1
    AUTOCOMMIT = 2
    MORE_RESULTS = 8
    CURSOR_EXISTS = 64
    NO_BACKSLASH_ESCAPES = 512
    IN_READ_ONLY_TRANSACTION = 8192


class Reader(BytesIO):
    def read_int(self, size: int, *, signed: bool = False) -> int:
        return int.from_bytes(self.read(size), "little", signed=signed)

    def read_length(self) -> int:
        first = self.read_int(1)
        size = {0xFC: 2, 0xFD: 3, 0xFE: 8}.get(first)
        return self.read_int(size) if size else first

    def read_string(self) -> bytes:
        return self.read(self.read_length())

    def read_until_zero(self) -> bytes:
        text = self.getvalue()[self.tell() :].partition(b"\0")[0]
        self.read(len(text) + 1)
        return text


class Stream:
    """The unread input from one peer, and the sequence number of the next packet to it."""

    def __init__(self) -> None:
        self.input = bytearray()
        self.sequence = 0

    def take(self) -> bytes | None:
        """Return the next payload, if it is complete."""
        parts, end, size = [], 0, _MAX_SIZE
        while size == _MAX_SIZE:
            size, start = int.from_bytes(self.input[end : end + 3], "little"), end + _HEADER_SIZE
            if len(self.input) < (end := start + size):
                return None
            parts.append(slice(start, end))
        payload = b"".join(self.input[part] for part in parts)
        self.sequence = self.input[start - 1] + 1
        del self.input[:end]
        return payload

    def frame(self, payload: bytes) -> bytes:
        data = b""
        for start in range(0, len(payload) + 1, _MAX_SIZE):
            part = payload[start : start + _MAX_SIZE]
            data += len(part).to_bytes(3, "little") + bytes([self.sequence % 256]) + part
            self.sequence += 1
        return data


class ServerStream(Stream):
    def __init__(self, server: socket.socket) -> None:
        super().__init__()
        self._socket = server

    def send(self, payload: bytes) -> None:
        self.sequence = 0
        self._socket.settimeout(None)
        self._socket.sendall(self.frame(payload))

    def send_file(self, parts: Sequence[bytes]) -> None:
        self._socket.settimeout(None)
        self._socket.sendall(b"".join(map(self.frame, parts)))

    def read(self, seconds: float | None) -> bytes | None:
        """Return the next payload, unless the server is silent for this long."""
        while (payload := self.take()) is None:
            self._socket.settimeout(seconds)
            try:
                data = self._socket.recv(_READ_SIZE)
            except TimeoutError:
                return None
            if not data:
                raise EOFError
            self.input += data
        return payload


def build_error(code: int, message: str, state: str = "HY000") -> bytes:
    return ERROR + code.to_bytes(2, "little") + f"#{state}{message}".encode()


def build_query(text: str) -> bytes:
    return bytes([Command.QUERY]) + text.encode(errors="surrogateescape")
