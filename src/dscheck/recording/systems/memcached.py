"""memcached: values in the memory of one server, all of which are gone when it is started again."""

from __future__ import annotations

from contextlib import closing, suppress
from pathlib import Path
from typing import Any, ClassVar

from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, free_port, program
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.sql import CONNECTIONS
from dscheck.recording.systems.system import NoEffect, Session, System, connected


class Memcached(System):
    """Linearizable as long as it lives, and as there is room."""

    name = "memcached"
    levels: ClassVar = {"memory": ""}
    offers = ("registers",)

    def start(self) -> None:
        [host] = self.network.hosts
        self.ports = [free_port()]
        options = {"listen": host.address, "port": self.ports[0], "conn-limit": CONNECTIONS, "user": "root"}
        server = program("memcached", package="memcached")
        command: list[str | Path] = [server, *(f"--{name}={value}" for name, value in options.items())]
        self.servers.append(Server(command, self.folder / "memcached.log", host=host))
        self.restart()

    def session(self, client: int = 0) -> MemcachedSession:
        return MemcachedSession(self.network.hosts[0], self.ports[0])

    def version(self) -> str:
        with closing(self.session()) as session:
            return f"memcached {session.run('version')[1]}"

    def answers(self, node: int = 0) -> bool:
        with closing(self.session()) as session, suppress(NoEffect, *session.errors):
            return bool(session.run("version"))
        return False


class MemcachedSession(Session):
    """`run("set 3 0 0 2", 17)` gives the words of the answer, and the value, if there is one."""

    errors = (OSError, ValueError)

    def __init__(self, host: Host, port: int) -> None:
        self._host, self._port = host, port
        self._socket: Any = None

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    def close(self) -> None:
        if self._socket is not None:
            self._reader.close()
            self._socket.close()
        self._socket = None

    def run(self, statement: str, *values: Any) -> list[str]:
        if self._socket is None:
            self._socket = connected(self._host, self._host.address, self._port)
            self._reader = self._socket.makefile("rb")
        self._socket.sendall("".join(f"{line}\r\n" for line in (statement, *values)).encode())
        words = self._line().split()
        if words[0] == "VALUE":
            words.append(self._line())
            self._line()
        elif "ERROR" in words[0]:
            error = ValueError(f"memcached answers {' '.join(words)}")
            raise error if words[0] == "SERVER_ERROR" else mark_invalid(error, statement)
        return words

    def _line(self) -> str:
        told: bytes = self._reader.readline()
        if not told.endswith(b"\r\n"):
            raise ConnectionError("the server hung up")
        return told[:-2].decode()

    def _put(self, how: str, key: int, value: int, *more: str) -> bool:
        """Put a value there; whether it was, which may depend on what is there."""
        words = (how, str(key), "0 0", str(len(str(value))), *more)
        return self.run(" ".join(words), value) == ["STORED"]

    def read(self, key: int) -> int | None:
        found = self.run(f"get {key}")
        return int(found[-1]) if found[1:] else None

    def write(self, key: int, value: int) -> None:
        self._put("set", key, value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        """By the number that every change of a value gives it."""
        if old is None:
            return self._put("add", key, new)
        found = self.run(f"gets {key}")
        return found[-1] == str(old) and self._put("cas", key, new, found[4])

    def increment(self, key: int) -> int:
        if (found := self.run(f"incr {key} 1")) != ["NOT_FOUND"]:
            return int(found[0])
        return super().increment(key)
