"""memcached: a single-node, in-memory key-value store that loses all data on restart.

The session implements the protocol itself, which is shorter than adapting a library's sockets and errors.
"""

from contextlib import closing, suppress
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, find_free_port
from dscheck.recording.systems.databases.sql import MAX_CONNECTIONS
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.programs import Program
from dscheck.recording.systems.server_settings import SettingRules, parse_value
from dscheck.recording.systems.system import NoEffect, SocketSession, System, open_connection

_OPTIONS: Final = {
    "memory-limit": "maxbytes",
    "conn-limit": "maxconns",
    "threads": "num_threads",
    "max-reqs-per-event": "reqs_per_event",
    "listen-backlog": "tcp_backlog",
    "max-item-size": "item_size_max",
    "slab-growth-factor": "growth_factor",
    "slab-min-size": "chunk_size",
}
"""The options that a user may set, with their names in `stats settings`."""
_FLAGS: Final = ("disable-evictions", "disable-cas")
"""The options without a value that a user may set."""
_EXTENDED: Final = "extended"
"""The option whose value is a list of further options."""


class Memcached(System):
    """Linearizable, as long as it neither restarts nor evicts."""

    name = "memcached"
    # The server has only one mode of consistency, which needs no request to select it.
    levels: ClassVar = {"memory": ""}
    offers = ("registers",)
    server_program = Program("memcached", "memcached", "memcached")
    _setting_rules = SettingRules(has_flags=True)

    def start(self) -> None:
        [host] = self.network.hosts
        self.ports = [find_free_port()]
        options = {
            "listen": host.address,
            "port": self.ports[0],
            "conn-limit": MAX_CONNECTIONS,
            "user": "root",
        }
        server = self.find_server()
        command: list[str | Path] = [server, *(f"--{name}={value}" for name, value in options.items())]
        command += map(self._format_setting, self.server_settings)
        self.servers.append(Server(command, self.folder / "memcached.log", host=host))
        self.restart()  # this also performs the first start

    def _format_setting(self, name: str) -> str:
        """Return the command-line option for a user's setting. Raises DscheckError if it is refused."""
        value, supported = self.server_settings[name], (*_OPTIONS, *_FLAGS, _EXTENDED)
        if name not in supported:  # memcached would take `--lis` for `--listen`
            raise self.server_settings.refuse(name, f"dscheck can set only {', '.join(supported)}")
        if name in _FLAGS and parse_value(value) != 1:
            raise self.server_settings.refuse(name, "it is a flag; give it without a value, or remove it")
        return f"--{name}" if name in _FLAGS else f"--{name}={value}"

    def _confirm_server_settings(self) -> None:
        """Compare the settings with those that the server reports: it reads a malformed number as 0."""
        with closing(self.session()) as session:
            actual, words = {}, session.run("stats settings")
            while words != ["END"]:
                actual[words[1]] = words[-1]  # each line is STAT, a name and a value
                words = session._read_line().split()
        actual["maxbytes"] = str(int(actual["maxbytes"]) >> 20)  # the option is in megabytes
        for name in self.server_settings:
            if name in _OPTIONS:
                self.server_settings.confirm_value(name, actual[_OPTIONS[name]])
        self.server_settings.confirm(*_FLAGS)

    def session(self, client: int = 0) -> MemcachedSession:
        return MemcachedSession(self.network.hosts[0], self.ports[0])

    def version(self) -> str:
        with closing(self.session()) as session:
            return f"memcached {session.run('version')[1]}"

    def answers(self, node: int = 0) -> bool:
        with closing(self.session()) as session, suppress(NoEffect, *session.errors):
            return bool(session.run("version"))
        return False


class MemcachedSession(SocketSession):
    """A connection that uses the text protocol.

    `run` sends a command, and a further line for each value. It returns the words of the reply, followed by
    the value if there is one:

        run("set 3 0 0 2", 17)    ["STORED"]
        run("get 3")              ["VALUE", "3", "0", "2", "17"]
    """

    errors = (OSError, ValueError)

    def __init__(self, host: Host, port: int) -> None:
        self._host, self._port = host, port

    def run(self, statement: str, *values: Any) -> list[str]:
        if self._socket is None:
            self._socket = open_connection(self._host, self._host.address, self._port)
            self._reader = self._socket.makefile("rb")
        self._socket.sendall("".join(f"{line}\r\n" for line in (statement, *values)).encode())
        words = self._read_line().split()
        if words[0] == "VALUE":
            words.append(self._read_line())
            self._read_line()  # END
        elif "ERROR" in words[0]:
            error = ValueError(f"memcached returned {' '.join(words)}")
            raise error if words[0] == "SERVER_ERROR" else mark_invalid(error, statement)
        return words

    def _read_line(self) -> str:
        line: bytes = self._reader.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        return line[:-2].decode()

    def _store(self, command: str, key: int, value: int, *extra_words: str) -> bool:
        """Send a storage command (set, add or cas), and return whether the value was stored."""
        # "0 0" means no flags and no expiry
        words = (command, str(key), "0 0", str(len(str(value))), *extra_words)
        return self.run(" ".join(words), value) == ["STORED"]

    def read(self, key: int) -> int | None:
        reply = self.run(f"get {key}")
        return int(reply[-1]) if reply[1:] else None  # for a missing key, the reply is just END

    def write(self, key: int, value: int) -> None:
        self._store("set", key, value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        """Compare and set with memcached's CAS token, which changes with every write.

        The value is read with its token and compared here. The command `cas` then stores only if the token
        is unchanged. If `old` is None, `add` is used, which stores only if the key is missing.
        """
        if old is None:
            return self._store("add", key, new)
        # The reply is VALUE, the key, the flags, the size, the CAS token and the value.
        reply = self.run(f"gets {key}")
        return reply[-1] == str(old) and self._store("cas", key, new, reply[4])

    def increment(self, key: int) -> int:
        if (reply := self.run(f"incr {key} 1")) != ["NOT_FOUND"]:
            return int(reply[0])
        # `incr` does not create a key. The base class does, by a read and a compare-and-set.
        return super().increment(key)
