"""ZooKeeper: nodes agree on every write, and each tells what it has heard of them."""

from __future__ import annotations

import re
import struct
from contextlib import suppress
from typing import Any, ClassVar, Final

from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, free_port, java, program
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.system import NoEffect, Session, System, connected

_JARS: Final = "usr/share/java"
_MAIN: Final = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
_SESSION: Final = 60_000
"""Milliseconds for which a client may say nothing."""
_SETTINGS: Final = {
    "tickTime": 200,  # milliseconds
    "initLimit": 50,
    "syncLimit": 5,
    "maxSessionTimeout": _SESSION,
    "maxClientCnxns": 0,
    "admin.enableServer": "false",
}
_SET: Final = "/elements"


class ZooKeeper(System):
    """A read may be old; a `sync` before it waits for all that the leader knows."""

    name = "zookeeper"
    levels: ClassVar = dict.fromkeys(("local", "synced"), "")
    sizes = range(1, 10)

    def start(self) -> None:
        hosts = self.network.hosts
        jars = [program(f"{name}.jar", _JARS, package="zookeeper") for name in ("zookeeper", "slf4j-simple")]
        self.ports = [free_port() for _ in hosts]
        peers = [f"{host.address}:{free_port()}:{free_port()}" for host in hosts]
        members = {f"server.{number}": peer for number, peer in enumerate(peers, 1)} if peers[1:] else {}
        for number, (host, port) in enumerate(zip(hosts, self.ports, strict=True), 1):
            folder = self.folder / f"node-{number}"
            folder.mkdir()
            own = {"dataDir": folder, "clientPort": port, "clientPortAddress": host.address}
            lines = [f"{name}={value}\n" for name, value in (_SETTINGS | own | members).items()]
            (folder / "settings").write_text("".join(lines), "utf-8")
            (folder / "myid").write_text(str(number), "utf-8")
            syncs = f"-Dzookeeper.forceSync={'yes' if self.syncs else 'no'}"
            command = [*java(*jars), syncs, _MAIN, folder / "settings"]
            self.servers.append(Server(command, self.folder / f"node-{number}.log", host=host))
        self.launch()

    def session(self, client: int = 0) -> ZooKeeperSession:
        node = client % len(self.ports)
        return ZooKeeperSession(self.network.hosts[node], self.ports[node], self.level == "synced")

    def _about(self, node: int, what: str) -> str:
        """What a node says of itself; nothing if it has no part in the whole."""
        host = self.network.hosts[node]
        with suppress(NoEffect, OSError), connected(host, host.address, self.ports[node]) as line:
            line.sendall(b"srvr")
            found = re.search(f"{what}: ([^-,\n]+)", line.makefile().read())
            return found[1] if found else ""
        return ""

    def version(self) -> str:
        return f"ZooKeeper {self._about(0, 'version')}"

    def answers(self, node: int = 0) -> bool:
        return bool(self._about(node, "Mode"))

    def leader(self) -> int | None:
        modes = [self._about(node, "Mode") for node in range(len(self.ports))]
        if len(modes) == 1:
            return 0 if modes[0] else None
        is_well = sorted(modes) == ["follower"] * (len(modes) - 1) + ["leader"]
        return modes.index("leader") if is_well else None


_KINDS: Final = {"create": 1, "getData": 4, "setData": 5, "getChildren": 8, "sync": 9}
_ANYBODY: Final = (1, 31, "world", "anyone")
"""Who may do what with something new: there is one rule, all may do all."""
_VERSION: Final = 32
"""Where the version of a value stands behind it."""
_MISSING, _CHANGED, _THERE = -101, -103, -110
_INVALID: Final = (-5, -6, -8)
"""Marshalling error, unimplemented, bad arguments."""


class Refused(NoEffect):
    """The server says why it has done nothing."""

    def __init__(self, code: int) -> None:
        super().__init__(f"ZooKeeper answers {code}")
        self.code = code


class ZooKeeperSession(Session):
    """To one node: `run("getData", "/3", False)` gives what is told behind the header of an answer."""

    errors = (OSError, struct.error)

    def __init__(self, host: Host, port: int, is_synced: bool) -> None:
        self._host, self._port, self._is_synced = host, port, is_synced
        self._socket: Any = None
        self._seen = 0
        """The newest transaction that this client has heard of: nodes that have not refuse it."""

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    def _connect(self) -> None:
        self._socket = connected(self._host, self._host.address, self._port)
        self._reader = self._socket.makefile("rb")
        try:
            self._ask(struct.pack(">iqiqi16s", 0, self._seen, _SESSION, 0, 16, b""))
        except self.errors as error:
            self.close()
            raise NoEffect("the node takes no clients") from error

    def close(self) -> None:
        if self._socket is not None:
            self._reader.close()
            self._socket.close()
        self._socket = None

    def run(self, statement: str, *values: Any) -> bytes:
        if self._socket is None:
            self._connect()
        told = self._ask(b"".join(map(_packed, (0, _KINDS[statement], *values))))
        _, seen, code = struct.unpack(">iqi", told[:16])
        self._seen = max(self._seen, seen)
        if code in (_MISSING, _CHANGED, _THERE):
            raise Refused(code)
        if code:  # such as a connection to the leader that was lost
            error = OSError(f"ZooKeeper answers {code}")
            raise mark_invalid(error, statement, *values) if code in _INVALID else error
        return told[16:]

    def _ask(self, asked: bytes) -> bytes:
        self._socket.sendall(_packed(len(asked)) + asked)
        [size] = struct.unpack(">i", self._reader.read(4))
        told: bytes = self._reader.read(size)
        if len(told) < size:
            raise ConnectionError("the node hung up")
        return told

    def prepare(self) -> None:
        """Make room for the set."""
        self._create(_SET, "")

    def _create(self, path: str, value: object) -> None:
        self.run("create", path, str(value), *_ANYBODY, 0)

    def _look(self, what: str, path: str) -> bytes:
        """What this node has heard of, or of what the leader knows."""
        if self._is_synced:
            self.run("sync", path)
        return self.run(what, path, False)

    def _value(self, key: int) -> tuple[int | None, int]:
        """A value, and its version."""
        try:
            told = self._look("getData", f"/{key}")
        except Refused as error:
            if error.code == _MISSING:
                return None, 0
            raise
        [size] = struct.unpack(">i", told[:4])
        [version] = struct.unpack_from(">i", told, 4 + size + _VERSION)
        return int(told[4 : 4 + size]), version

    def read(self, key: int) -> int | None:
        return self._value(key)[0]

    def write(self, key: int, value: int) -> None:
        try:
            self.run("setData", f"/{key}", str(value), -1)
        except Refused as error:
            if error.code != _MISSING:
                raise
            self._create(f"/{key}", value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        found, version = self._value(key)
        if found != old:
            raise NoEffect("another value is there, or was")  # the node may lag behind
        try:
            if old is None:
                self._create(f"/{key}", new)
            else:
                self.run("setData", f"/{key}", str(new), version)
        except Refused as error:
            if error.code in (_CHANGED, _THERE):
                return False
            raise
        return True

    def add(self, element: int) -> None:
        self._create(f"{_SET}/{element}", "")

    def elements(self) -> list[int]:
        told, found, at = self._look("getChildren", _SET), list[int](), 4
        while at < len(told):
            [size] = struct.unpack_from(">i", told, at)
            found.append(int(told[at + 4 : at + 4 + size]))
            at += 4 + size
        return found


def _packed(value: object) -> bytes:
    """As ZooKeeper has it."""
    match value:
        case bool():
            return bytes([value])
        case int():
            return struct.pack(">i", value)
    text = str(value).encode()
    return struct.pack(">i", len(text)) + text
