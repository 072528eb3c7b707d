"""Connections that replay given replies without any socket, and the outcome that a client records."""

from __future__ import annotations

import io
from collections.abc import Callable
from enum import Enum

import pytest

from dscheck import DscheckError
from dscheck.recording.network.hosts import Host
from dscheck.recording.systems.findings import LostDataError
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.key_value.endpoint import Endpoint
from dscheck.recording.systems.system import NoEffect, Session


class Outcome(Enum):
    FAILED = "certainly had no effect"
    UNKNOWN = "may have taken effect"
    INVALID = "can never succeed, and ends the run"
    LOST = "shows that acknowledged data is gone"


def find_outcome(session: Session, call: Callable[[], object]) -> object:
    """Return the result of a call, or the `Outcome` of its error."""
    try:
        return call()
    except LostDataError:
        return Outcome.LOST
    except (NoEffect, *session.errors) as error:
        try:
            raise_if_invalid(error)
        except DscheckError:
            return Outcome.INVALID
        return Outcome.FAILED if isinstance(error, NoEffect) else Outcome.UNKNOWN


class _Stream(io.BytesIO):
    def close(self) -> None:
        """Keep the remaining replies for the next connection."""


class Script:
    """Stands for every socket that the clients open. With `replies` None, connections are refused."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, replies: bytes | None) -> None:
        self._stream = _Stream(replies or b"")
        self._is_listening = replies is not None
        self.sent: list[bytes] = []
        self.ports: list[int] = []
        monkeypatch.setattr(Host, "connect", lambda host, address, port, timeout: self._connect(port))
        monkeypatch.setattr(Endpoint, "connect", lambda endpoint: self._connect(endpoint.port))
        monkeypatch.setattr("dscheck.recording.systems.findings.GRACE_SECONDS", 0)

    def _connect(self, port: int) -> Script:
        if not self._is_listening:
            raise ConnectionRefusedError("Connection refused")
        self.ports.append(port)
        return self

    @property
    def is_finished(self) -> bool:
        return self._stream.tell() == len(self._stream.getvalue())

    def sendall(self, data: bytes) -> None:
        self.sent.append(bytes(data))

    def makefile(self, mode: str = "r") -> io.IOBase:
        return self._stream if "b" in mode else io.TextIOWrapper(self._stream, "utf-8")

    def setsockopt(self, *options: int) -> None: ...

    def close(self) -> None: ...

    def __enter__(self) -> Script:
        return self

    def __exit__(self, *error: object) -> None: ...
