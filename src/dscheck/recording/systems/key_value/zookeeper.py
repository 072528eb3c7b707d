"""ZooKeeper: writes go through consensus, and each node serves reads from its local state.

The register 3 is the znode `/3`, and `cas` writes it on condition that its version is unchanged. The elements
of the set are the children of `/elements`.

The session implements the binary protocol itself, because the client library kazoo reconnects and holds
requests back. Integers are big-endian, and each string and each message starts with its length in four bytes.
"""

import re
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, ClassVar, Final
from zipfile import ZipFile

from dscheck.common.errors import DscheckError
from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, build_java_command, find_free_port, find_program
from dscheck.recording.systems.findings import require_present
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.programs import Program
from dscheck.recording.systems.server_settings import SettingRules, format_properties
from dscheck.recording.systems.system import NoEffect, SocketSession, System, open_connection

_DEBIAN_HOME: Final = "usr/share/zookeeper"
_DEBIAN_JARS: Final = "usr/share/java"
_LOGBACK: Final = """\
<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%level %logger - %message%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="out"/></root>
</configuration>
"""
"""Without a configuration, the logger of Apache's releases would print each request."""
_MAIN_CLASS: Final = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
_SESSION_TIMEOUT_MS: Final = 60_000
_SETTINGS: Final = {
    "tickTime": 200,  # milliseconds
    "initLimit": 50,
    "syncLimit": 5,
    "maxSessionTimeout": _SESSION_TIMEOUT_MS,
    "maxClientCnxns": 0,
    "admin.enableServer": "false",
}
_NUMBERS: Final = (
    "tickTime",
    "initLimit",
    "syncLimit",
    "connectToLearnerMasterLimit",
    "maxClientCnxns",
    "minSessionTimeout",
    "maxSessionTimeout",
    "autopurge.snapRetainCount",
    "autopurge.purgeInterval",
)
"""The numeric keys of the configuration file, whose values ZooKeeper checks."""
_SWITCHES: Final = ("localSessionsEnabled", "localSessionsUpgradingEnabled", "syncEnabled")
"""The other keys of the file. ZooKeeper turns any further key into a Java property `zookeeper.KEY`."""
_SET_PATH: Final = "/elements"


class ZooKeeper(System):
    """A `local` read may be stale. A `synced` read first waits for the node to catch up with the leader."""

    name = "zookeeper"
    server_program = Program("zkServer.sh", "zookeeper", folders=(f"{_DEBIAN_HOME}/bin",))
    """The script only shows where the jars are, and is never run."""
    levels: ClassVar = dict.fromkeys(("local", "synced"), "")
    sizes = range(1, 10)
    _setting_rules = SettingRules(reserved="^(server_|admin_|4lw|jmx|metricsprovider)|listenonall|factory$")

    def start(self) -> None:
        hosts = self.network.hosts
        jars = _list_jars(self.find_server())
        self._require_known_settings(jars[0])
        logging = []
        if any(jar.name.startswith("logback") for jar in jars):
            (self.folder / "logback.xml").write_text(_LOGBACK, "utf-8")
            logging.append(f"-Dlogback.configurationFile={self.folder / 'logback.xml'}")
        self.ports = [find_free_port() for _ in hosts]
        # one port for replication, and one for elections
        peers = [f"{host.address}:{find_free_port()}:{find_free_port()}" for host in hosts]
        members = {f"server.{number}": peer for number, peer in enumerate(peers, 1)} if len(peers) > 1 else {}
        for number, (host, port) in enumerate(zip(hosts, self.ports, strict=True), 1):
            folder = self.folder / f"node-{number}"
            folder.mkdir()
            node_settings = {"dataDir": folder, "clientPort": port, "clientPortAddress": host.address}
            settings = {**_SETTINGS, **node_settings, **members, **self.server_settings}
            (folder / "settings").write_text(format_properties(settings), "utf-8")
            (folder / "myid").write_text(str(number), "utf-8")
            properties = {"forceSync": "yes" if self.syncs else "no", **self.server_settings}
            options = [f"-Dzookeeper.{name}={value}" for name, value in properties.items()]
            command = [*build_java_command(*jars), *logging, *options, _MAIN_CLASS, folder / "settings"]
            self.servers.append(Server(command, self.folder / f"node-{number}.log", host=host))
        self.launch()
        self.server_settings.confirm("forceSync", *_NUMBERS)

    def _require_known_settings(self, jar: Path) -> None:
        """Raise DscheckError for a setting that ZooKeeper would silently ignore.

        It cannot list its properties, so their names are taken from the code in its jar.
        """
        known = {*_NUMBERS, *_SWITCHES, *_list_properties(jar)} if self.server_settings else set()
        for name, value in self.server_settings.items():
            self.server_settings.require_known(name, known)
            if name in ("forceSync", "leaderServes", "skipACL") and value not in ("yes", "no"):
                raise self.server_settings.refuse(name, "ZooKeeper understands only yes and no")

    def session(self, client: int = 0) -> ZooKeeperSession:
        node = client % len(self.ports)
        return ZooKeeperSession(self.network.hosts[node], self.ports[node], self.level == "synced")

    def _get_status(self, node: int, field: str) -> str:
        """Return a field of a node's `srvr` output, or an empty string if the node is not serving."""
        host = self.network.hosts[node]
        with suppress(NoEffect, OSError), open_connection(host, host.address, self.ports[node]) as connection:
            connection.sendall(b"srvr")
            match = re.search(f"{field}: ([^-,\n]+)", connection.makefile().read())
            return match[1] if match else ""
        return ""

    def version(self) -> str:
        return f"ZooKeeper {self._get_status(0, 'version')}"

    def answers(self, node: int = 0) -> bool:
        return bool(self._get_status(node, "Mode"))

    def leader(self) -> int | None:
        """Return the leader, or None unless all other nodes follow it. A single node counts as the leader."""
        modes = [self._get_status(node, "Mode") for node in range(len(self.ports))]
        if len(modes) == 1:
            return 0 if modes[0] else None
        is_healthy = sorted(modes) == ["follower"] * (len(modes) - 1) + ["leader"]
        return modes.index("leader") if is_healthy else None


def _list_jars(script: Path) -> list[Path]:
    """Return the class path of the installation that has this script, with the server's own jar first."""
    home = script.resolve().parent.parent
    if home == Path("/", _DEBIAN_HOME):
        names = ("zookeeper.jar", "slf4j-simple.jar")
        return [find_program(name, _DEBIAN_JARS, package="zookeeper") for name in names]
    servers = sorted(home.glob("lib/zookeeper-[0-9]*.jar"))
    if not servers:
        raise DscheckError(
            f"{home / 'lib'} has no jar of ZooKeeper: give `--program` the folder of Apache's binary release"
        )
    return [servers[-1], *sorted(set(home.glob("lib/*.jar")) - set(servers))]


def _list_properties(jar: Path) -> list[str]:
    """Return each NAME for which a class has the string constant `zookeeper.NAME`."""
    with ZipFile(jar) as archive:
        code = b"".join(archive.read(name) for name in archive.namelist() if name.endswith(".class"))
    # a constant is the tag 1, a length of two bytes, and the text
    return [name.decode() for name in re.findall(rb"(?s)\x01\x00.zookeeper\.([\w.]+)", code)]


_OPCODES: Final = {"create": 1, "getData": 4, "setData": 5, "getChildren": 8, "sync": 9}
_OPEN_ACL: Final = (1, 31, "world", "anyone")
"""An ACL with one entry, which grants all permissions to everyone."""
_VERSION_OFFSET: Final = 32
"""The offset of the version in the Stat structure that follows a value."""
_ANY_VERSION: Final = -1
_NO_NODE, _BAD_VERSION, _NODE_EXISTS = -101, -103, -110
"""The error codes of requests that had no effect."""
_INVALID: Final = (-5, -6, -8)
"""The error codes of malformed requests: marshalling error, unimplemented, bad arguments."""


class Rejected(NoEffect):
    """A definite failure, with ZooKeeper's error code."""

    def __init__(self, code: int) -> None:
        super().__init__(f"ZooKeeper returned error {code}")
        self.code = code


class ZooKeeperSession(SocketSession):
    """A connection to one node. `run("getData", "/3", False)` returns the reply without its header."""

    errors = (OSError, struct.error)

    def __init__(self, host: Host, port: int, is_synced: bool) -> None:
        self._host, self._port, self._is_synced = host, port, is_synced
        self._last_zxid = 0
        """The newest transaction that this client has seen.

        Nodes that are further behind reject the client.
        """

    def _connect(self) -> None:
        self._socket = open_connection(self._host, self._host.address, self._port)
        self._reader = self._socket.makefile("rb")
        try:
            # protocol version, last zxid, timeout, session id (0 for a new one), password length, password
            self._exchange(struct.pack(">iqiqi16s", 0, self._last_zxid, _SESSION_TIMEOUT_MS, 0, 16, b""))
        except self.errors as error:
            self.close()
            raise NoEffect("the node is not accepting clients") from error

    def run(self, statement: str, *values: Any) -> bytes:
        if self._socket is None:
            self._connect()
        # A request starts with an id, here always 0, and the opcode. A reply starts with that id, the node's
        # newest transaction and an error code.
        reply = self._exchange(b"".join(map(_pack, (0, _OPCODES[statement], *values))))
        _, zxid, code = struct.unpack(">iqi", reply[:16])
        self._last_zxid = max(self._last_zxid, zxid)
        if code in (_NO_NODE, _BAD_VERSION, _NODE_EXISTS):
            raise Rejected(code)
        if code:  # for example, the node lost its connection to the leader
            error = OSError(f"ZooKeeper returned error {code}")
            raise mark_invalid(error, statement, *values) if code in _INVALID else error
        return reply[16:]

    def _exchange(self, request: bytes) -> bytes:
        self._socket.sendall(_pack(len(request)) + request)
        [size] = struct.unpack(">i", self._reader.read(4))
        reply: bytes = self._reader.read(size)
        if len(reply) < size:
            raise ConnectionError("the node closed the connection")
        return reply

    def prepare(self) -> None:
        """Create the parent znode of the set."""
        self._create(_SET_PATH, "")

    def _create(self, path: str, value: object) -> None:
        self.run("create", path, str(value), *_OPEN_ACL, 0)  # 0: a persistent znode

    def _query(self, operation: str, path: str) -> bytes:
        """Run a read operation, preceded by `sync` if the run uses synced reads."""
        if self._is_synced:
            self.run("sync", path)
        return self.run(operation, path, False)  # False: set no watch

    def _read_versioned(self, key: int) -> tuple[int | None, int]:
        """Return the value of a register and its version."""
        try:
            reply = self._query("getData", f"/{key}")
        except Rejected as error:
            if error.code == _NO_NODE:
                return None, 0
            raise
        [size] = struct.unpack(">i", reply[:4])
        [version] = struct.unpack_from(">i", reply, 4 + size + _VERSION_OFFSET)
        return int(reply[4 : 4 + size]), version

    def read(self, key: int) -> int | None:
        value, _ = self._read_versioned(key)
        return value

    def write(self, key: int, value: int) -> None:
        try:
            self.run("setData", f"/{key}", str(value), _ANY_VERSION)
        except Rejected as error:
            if error.code != _NO_NODE:
                raise
            self._create(f"/{key}", value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        """Write `new` if the register holds `old`, and return whether it did. None means that it is absent.

        ZooKeeper can compare only versions. So this reads the value with its version, and then writes on
        condition of that version. If another client writes or creates the znode in between, ZooKeeper rejects
        the write, and the result is False.
        """
        current, version = self._read_versioned(key)
        if current != old:  # the node may lag, so returning False could be wrong
            raise NoEffect("the value read differs from the expected one, but may be stale")
        try:
            if old is None:
                self._create(f"/{key}", new)
            else:
                self.run("setData", f"/{key}", str(new), version)
        except Rejected as error:
            if error.code in (_BAD_VERSION, _NODE_EXISTS):
                return False
            raise
        return True

    def add(self, element: int) -> None:
        with self._require_set():
            self._create(f"{_SET_PATH}/{element}", "")

    @contextmanager
    def _require_set(self) -> Iterator[None]:
        """Raise LostDataError if the block fails because the parent znode of the set is gone."""
        try:
            yield
        except Rejected as error:
            if error.code == _NO_NODE:
                require_present(self._lacks_set, f"the znode {_SET_PATH}")
            raise

    def _lacks_set(self) -> bool:
        try:
            self.run("sync", _SET_PATH)
            self.run("getData", _SET_PATH, False)
        except Rejected as error:
            return error.code == _NO_NODE
        return False

    def elements(self) -> list[int]:
        with self._require_set():
            reply = self._query("getChildren", _SET_PATH)
        elements: list[int] = []
        offset = 4  # the names follow their count
        while offset < len(reply):
            [size] = struct.unpack_from(">i", reply, offset)
            elements.append(int(reply[offset + 4 : offset + 4 + size]))
            offset += 4 + size
        return elements


def _pack(value: object) -> bytes:
    match value:
        case bool():
            return bytes([value])
        case int():
            return struct.pack(">i", value)
    text = str(value).encode()
    return struct.pack(">i", len(text)) + text
