"""MongoDB and Hazelcast as systems with registers. dscheck has no built-in support for either."""

from __future__ import annotations

import struct
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.recording import NoEffect, NotLeader, Server, System, find_free_port, open_connection
from dscheck.recording.processes import build_java_command
from dscheck.recording.systems.system import SocketSession

_OP_MSG: Final = 2013
_NOT_PRIMARY: Final = (10107, 13435, 13436)
"""MongoDB's error codes for a command that it has not begun."""
_FIXED_SIZES: Final = {1: 8, 7: 12, 8: 1, 9: 8, 10: 0, 16: 4, 17: 8, 18: 8}
"""By the type of a BSON value."""
_HAZELCAST_SETTINGS: Final = """<hazelcast xmlns="http://www.hazelcast.com/schema/config">
  <properties>
    <property name="hazelcast.local.localAddress">{address}</property>
    <property name="hazelcast.partition.count">7</property>
    <property name="hazelcast.wait.seconds.before.join">0</property>
  </properties>
  <network>
    <port auto-increment="false">{port}</port>
    <join>
      <auto-detection enabled="false"/>
      <multicast enabled="false"/>
      <tcp-ip enabled="true" connection-timeout-seconds="1">{members}</tcp-ip>
    </join>
    <memcache-protocol enabled="true"/>
  </network>
</hazelcast>
"""


class _Session(SocketSession):
    errors = (OSError, ValueError)

    def __init__(self, system: MongoDB | Hazelcast, node: int) -> None:
        self._host, self._port = system.network.hosts[node], system.ports[node]

    def _send(self, request: bytes) -> None:
        if self._socket is None:
            self._socket = open_connection(self._host, self._host.address, self._port)
            self._reader = self._socket.makefile("rb")
        self._socket.sendall(request)


class MongoDB(System):
    """A replica set. The setting `path` names `mongod`."""

    name = "mongodb"
    levels: ClassVar = {"linearizable": ""}
    sizes = range(1, 8)
    offers = ("registers",)
    default_workload = "read-your-writes"

    def start(self) -> None:
        hosts = self.network.hosts
        self.ports = [find_free_port() for _ in hosts]
        for node, (host, port) in enumerate(zip(hosts, self.ports, strict=True)):
            (folder := self.folder / f"node-{node}").mkdir()
            command: list[str | Path] = [self.server_settings["path"], "--dbpath", folder, "--replSet", "set"]
            command += ["--bind_ip", host.address, "--port", str(port), "--nounixsocket"]
            command += ["--wiredTigerCacheSizeGB", "0.25", "--oplogSize", "10"]
            self.servers.append(Server(command, self.folder / f"node-{node}.log", host=host))
        self.restart(range(len(hosts)))
        members = [
            {"_id": node, "host": f"{host.address}:{self.ports[node]}"} for node, host in enumerate(hosts)
        ]
        settings = {"electionTimeoutMillis": 1000, "heartbeatIntervalMillis": 500}
        with closing(self.session()) as session, suppress(TimeoutError):  # the election shows the outcome
            session.run(
                "admin", {"replSetInitiate": {"_id": "set", "members": members, "settings": settings}}
            )
        self.servers[0].wait_until(lambda: self.leader() is not None, "a primary")

    def session(self, client: int = 0) -> MongoSession:
        return MongoSession(self, client % len(self.ports))

    def version(self) -> str:
        return "MongoDB"

    def _greet(self, node: int) -> Mapping[str, Any]:
        with closing(self.session(node)) as session, suppress(NoEffect, OSError, ValueError):
            return session.run("admin", {"hello": 1})
        return {}

    def answers(self, node: int = 0) -> bool:
        return bool(self._greet(node))

    def leader(self) -> int | None:
        replies = [self._greet(node) for node in range(len(self.ports))]
        leaders = [node for node, reply in enumerate(replies) if reply.get("isWritablePrimary")]
        return leaders[0] if all("primary" in reply for reply in replies) and len(leaders) == 1 else None


class MongoSession(_Session):
    def run(self, statement: str, *values: Any) -> Mapping[str, Any]:
        """Execute a command in the database `statement`."""
        body = bytes(5) + _encode_document({**values[0], "$db": statement})  # no flags, and one section
        self._send(struct.pack("<4i", 16 + len(body), 1, 0, _OP_MSG) + body)
        size = int.from_bytes(self._reader.read(4), "little")
        if not size or len(message := self._reader.read(size - 4)) < size - 4:
            raise ValueError("the connection ended")
        reply = _decode_document(message[17:])
        if reply.get("code") in _NOT_PRIMARY:
            raise NotLeader(reply["errmsg"])
        if not reply["ok"] or "writeErrors" in reply or "writeConcernError" in reply:
            raise ValueError(str(reply))
        return reply

    def read(self, key: int) -> int | None:
        command = {"find": "registers", "filter": {"_id": key}, "readConcern": {"level": "linearizable"}}
        value: int | None = self.run("test", command)["cursor"]["firstBatch"].get("0", {}).get("value")
        return value

    def write(self, key: int, value: int) -> None:
        update = {"q": {"_id": key}, "u": {"value": value}, "upsert": True}
        self.run("test", {"update": "registers", "updates": [update], "writeConcern": {"w": "majority"}})


def _encode_document(document: Mapping[str, Any] | Sequence[Any]) -> bytes:
    fields = b""
    for name, value in document.items() if isinstance(document, Mapping) else enumerate(document):
        match value:
            case bool():
                kind, data = 8, bytes([value])
            case int():
                kind, data = 18, struct.pack("<q", value)
            case str():
                kind, data = 2, struct.pack("<i", len(value.encode()) + 1) + value.encode() + b"\0"
            case _:
                kind, data = 3 if isinstance(value, Mapping) else 4, _encode_document(value)
        fields += bytes([kind]) + f"{name}\0".encode() + data
    return struct.pack("<i", len(fields) + 5) + fields + b"\0"


def _decode_document(data: bytes) -> dict[str, Any]:
    """An array becomes a document too, whose names are the indices."""
    document: dict[str, Any] = {}
    rest = data[4:]
    while kind := rest[0]:
        name, _, rest = rest[1:].partition(b"\0")
        size = _FIXED_SIZES.get(kind, int.from_bytes(rest[:4], "little") + {2: 4, 5: 5}.get(kind, 0))
        value, rest = rest[:size], rest[size:]
        match kind:
            case 1:
                document[name.decode()] = struct.unpack("<d", value)[0]
            case 2:
                document[name.decode()] = value[4:-1].decode()
            case 3 | 4:
                document[name.decode()] = _decode_document(value)
            case _:
                document[name.decode()] = int.from_bytes(value, "little", signed=True)
    return document


class Hazelcast(System):
    """Members that know each other's addresses, and report to no one. The setting `path` names the jar.

    A map is only in memory, so a kill may lose writes.
    """

    name = "hazelcast"
    levels: ClassVar = {"own": ""}
    sizes = range(1, 8)
    offers = ("registers",)
    default_workload = "read-your-writes"
    has_leader = False

    def start(self) -> None:
        hosts = self.network.hosts
        self.ports = [find_free_port() for _ in hosts]
        pairs = list(zip(hosts, self.ports, strict=True))
        members = "".join(f"<member>{host.address}:{port}</member>" for host, port in pairs)
        for node, (host, port) in enumerate(pairs):
            settings = self.folder / f"node-{node}.xml"
            settings.write_text(_HAZELCAST_SETTINGS.format(address=host.address, port=port, members=members))
            command = build_java_command(Path(self.server_settings["path"]))
            command += [
                "-Dhazelcast.phone.home.enabled=false",
                "-Dhazelcast.config.schema.validation.enabled=false",
            ]
            command += [f"-Dhazelcast.config={settings}"]
            command.append("com.hazelcast.core.server.HazelcastMemberStarter")
            self.servers.append(Server(command, self.folder / f"node-{node}.log", host=host))
        self.launch()

    def session(self, client: int = 0) -> HazelcastSession:
        return HazelcastSession(self, client % len(self.ports))

    def version(self) -> str:
        return "Hazelcast"

    def answers(self, node: int = 0) -> bool:
        with closing(self.session(node)) as session, suppress(NoEffect, OSError, ValueError):
            session.read(0)
            return True
        return False


class HazelcastSession(_Session):
    """It uses the text protocol of memcached."""

    def run(self, statement: str, *values: Any) -> str:
        self._send(f"{statement}\r\n".encode())
        return self._read_line()

    def _read_line(self) -> str:
        line: bytes = self._reader.readline()
        if not line.endswith(b"\n") or b"ERROR" in line:
            raise ValueError(f"the reply is {line!r}")
        return line.decode().strip()

    def read(self, key: int) -> int | None:
        if self.run(f"get {key}") == "END":
            return None
        value = int(self._read_line())
        self._read_line()
        return value

    def write(self, key: int, value: int) -> None:
        if (reply := self.run(f"set {key} 0 0 {len(str(value))}\r\n{value}")) != "STORED":
            raise ValueError(f"the reply is {reply!r}")
