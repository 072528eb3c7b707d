"""Redis and Valkey: a primary with asynchronous replicas, optionally with Sentinel for automatic failover.

The session implements each interface with these commands:

    registers  GET, SET and INCR; `cas` is a Lua script
    set        SADD and SMEMBERS
    queue      a stream with a consumer group; XAUTOCLAIM redelivers a job that was not acknowledged
    log        a stream whose entry ids 0-1, 0-2, ... are the offsets
    leases     SET with NX and an expiry
"""

import json
import re
from collections.abc import Callable
from contextlib import closing, suppress
from functools import cached_property, partial
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, find_free_port
from dscheck.recording.systems.consumer import Consumer
from dscheck.recording.systems.findings import LostDataError
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.key_value.redis_keys import RedisKeys, describe_server
from dscheck.recording.systems.key_value.resp import ErrorReply, RespConnection
from dscheck.recording.systems.programs import Program
from dscheck.recording.systems.server_settings import SettingRules
from dscheck.recording.systems.system import NoEffect, System, open_connection

_PROGRAM: Final = Program("redis-server", "redis-server", "Redis")
_SENTINEL_SETTINGS: Final = {
    "down-after-milliseconds": "1000",
    "failover-timeout": "3000",
    "parallel-syncs": "1",
}
"""The settings that go to the sentinels, with dscheck's values."""
_SET_KEY: Final = "elements"
_CAS_SCRIPT: Final = """
if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[2])
return 1
"""
"""Sets the key to ARGV[2] if its value is ARGV[1], where "" stands for a missing key."""
_RELEASE_SCRIPT: Final = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"
"""Deletes a lease if ARGV[1] still holds it."""
_INVALID: Final = re.compile(
    r"^(WRONGTYPE|NOAUTH|NOPERM)|unknown (redis |sub)?command|wrong number of arg|syntax error"
    r"|error compiling script|value is not an? |invalid (stream id|expire time)"
    r"|acl failure in script|user executing the script",
    re.IGNORECASE,
)
"""Error replies to a malformed command: Redis has no codes for most of them."""
_JOBS: Final = "jobs"
_WORKERS: Final = "workers"
_REDELIVERY_MS: Final = 1000
"""Another worker may claim a job that has been unacknowledged for this long."""
_ACK_SCRIPT: Final = """
if redis.call('XACK', KEYS[1], ARGV[1], ARGV[2]) == 0 then return 0 end
return redis.call('XDEL', KEYS[1], ARGV[2])
"""
"""Acknowledges and deletes a job, unless another worker already has."""
_LOG: Final = "log"
_SEND_SCRIPT: Final = """
return redis.call('XADD', KEYS[1], string.format('0-%d', redis.call('XLEN', KEYS[1]) + 1), 'value', ARGV[1])
"""
"""Appends a record at the next offset; `XADD 0-*` does the same, but only since Redis 7."""


class Redis(System):
    """Clients write to the primary. They read from the `primary`, or from a `replica`, which may lag."""

    name = "redis"
    levels: ClassVar = dict.fromkeys(("primary", "replica"), "")
    offers = ("registers", "set", "queue", "log", "leases")
    sizes = range(1, 10)
    advertises = True
    supports_clock_skew = True
    supports_failover = True
    _primary = 0
    """The node that dscheck last made the primary."""
    server_program = _PROGRAM
    _setting_rules = SettingRules(
        reserved="^(bind|unixsocket|cluster_|rdma)|announce|^(include|loadmodule|daemonize|supervised|sentinel"
        "|replicaof|slaveof|protected_mode|user|requirepass|(master|primary)(auth|user)|appenddirname)$"
    )
    key_space: RedisKeys | None = None
    """The keys of this run, on a user's server."""

    def start(self) -> None:
        if self.url:
            self._reserve_keys()
            return
        hosts = self.network.hosts
        self.ports = [find_free_port() for _ in hosts]
        for node, host in enumerate(hosts):
            syncs = "everysec" if self.syncs else "no"
            settings = ["appendonly yes", f"appendfsync {syncs}", "repl-diskless-sync-delay 0"]
            settings += [_format_setting(name, self.server_settings[name]) for name in self._list_settings()]
            if node:
                settings.append("replicaof {} {}".format(*self._primary_address))
            server = self.create_server(
                "redis-server", f"redis-{node + 1}", host, self.ports[node], *settings
            )
            self.servers.append(server)
        self.launch()

    def _list_settings(self) -> list[str]:
        """Return the names of the user's settings for the Redis servers."""
        return list(self.server_settings)

    def _confirm_server_settings(self) -> None:
        """Refuse a setting that Redis accepts but does not report, as it does with obsolete names."""
        for name in self._list_settings():
            if _try_command(self.connect_locally, 0, "CONFIG", "GET", name) == []:
                raise self.server_settings.refuse(name, "this release ignores it; remove it")
        self.server_settings.confirm(*self.server_settings)

    def _reserve_keys(self) -> None:
        """Reserve the run's key prefix on a user's server, and check that the read mode is possible there."""
        self.key_space = RedisKeys(self.url, self.schema_name)
        self.ports = [endpoint.port for endpoint in self.key_space.endpoints]
        if self.level == "replica" and len(self.ports) == 1:
            raise DscheckError(
                "the URL names only the primary, so there is no replica to read: add the replicas, as in "
                "redis://a:6379,b:6379, or use `primary`"
            )
        self.key_space.reserve()
        if self.level == "replica" and self.key_space.is_sharded:
            raise DscheckError("dscheck cannot read from the replicas of a Redis Cluster: use `primary`")

    def create_server(self, executable: str, name: str, host: Host, port: int, *settings: str) -> Server:
        """Return a Redis or Sentinel server with its own configuration file, which it rewrites as it runs."""
        folder = self.folder / name
        folder.mkdir(0o700 if self._private_password else 0o777)
        if password := self._private_password:
            is_sentinel = executable == "redis-sentinel"
            to_primary = "sentinel auth-pass primary" if is_sentinel else "masterauth"
            settings += (f"requirepass {password}", f"{to_primary} {password}")
        basics = (f"bind {host.address}", f"port {port}", f'dir "{folder}"', "protected-mode no")
        announce = "sentinel announce" if executable == "redis-sentinel" else "replica-announce"
        announcements = (f"{announce}-ip {host.address}", f"{announce}-port {host.reached_at(port)}")
        (folder / "settings").write_text("\n".join((*basics, *announcements, *settings, "")), "utf-8")
        command: list[str | Path] = [self._server_path, folder / "settings"]
        if executable == "redis-sentinel":
            command.append("--sentinel")
        return Server(command, self.folder / f"{name}.log", host=host)

    @cached_property
    def _server_path(self) -> Path:
        return self.find_server()

    def stop(self) -> None:
        if self.key_space:
            self.key_space.release()
        super().stop()

    def session(self, client: int = 0) -> RedisSession:
        return RedisSession(self, client % len(self.ports))

    @property
    def _primary_address(self) -> tuple[str, int]:
        """The address and port at which other nodes reach the primary that dscheck chose."""
        host = self.network.hosts[self._primary]
        return host.address, host.reached_at(self.ports[self._primary])

    def promote(self, node: int) -> None:
        """Make a node the primary, and all others its replicas."""
        self._primary = node
        for index, server in enumerate(self.servers):
            server.wait_until(partial(self._try_reconfigure, index))

    def _try_reconfigure(self, node: int) -> bool:
        """Point a node at the current primary and persist that setting. Return whether both succeeded."""
        target = ("NO", "ONE") if node == self._primary else map(str, self._primary_address)
        return all(
            _try_command(self.connect_locally, node, *command)
            for command in (("REPLICAOF", *target), ("CONFIG", "REWRITE"))
        )

    def _connect(self, node: int, address: str, port: int) -> RespConnection:
        """Connect from a node's host to a private server, and log in. Raises NoEffect on failure."""
        connection = RespConnection(open_connection(self.network.hosts[node], address, port))
        if self._private_password:
            try:
                connection.execute("AUTH", self._private_password)
            except (NoEffect, OSError) as error:
                connection.close()
                raise NoEffect(str(error)) from error
        return connection

    def _describe_refused_logins(self) -> str:
        return (self.servers and _try_command(self.connect_locally, 0, "INFO", "errorstats")) or ""

    def connect_locally(self, node: int) -> RespConnection:
        """Connect from a node's host to the server on that host."""
        if self.key_space:
            return self.key_space.connect(node)
        return self._connect(node, self.network.hosts[node].address, self.ports[node])

    def connect_to_primary(self, node: int) -> RespConnection:
        """Connect from a node's host to the primary."""
        if self.key_space:
            return self.key_space.connect_to_primary(node)
        return self._connect(node, *self._primary_address)

    def version(self) -> str:
        if self.key_space:
            return self.key_space.version
        with closing(self.connect_locally(0)) as connection:
            return describe_server(connection).version

    def answers(self, node: int = 0) -> bool:
        if self.key_space:  # the user may lack the permission for PING
            return bool(_try_command(self.connect_locally, node, "SCAN", "0", "COUNT", "1"))
        return bool(_try_command(self.connect_locally, node, "PING") == "PONG")

    def leader(self) -> int | None:
        """Return the only primary, provided that all other nodes are up."""
        if self.key_space and len(self.ports) == 1:
            return super().leader()
        if self.key_space:
            # On a user's servers, `connect_if_primary` fails for a replica. SCAN is only a test of the
            # connection, as in `answers`.
            nodes, connect = range(len(self.ports)), self.key_space.connect_if_primary
            primaries = [node for node in nodes if _try_command(connect, node, "SCAN", "0", "COUNT", "1")]
            return primaries[0] if len(primaries) == 1 and all(map(self.answers, nodes)) else None
        roles = [_try_command(self.connect_locally, node, "ROLE") or [""] for node in range(len(self.ports))]
        # The primary's reply starts with "master". A replica's is "slave", the host and the port of its
        # primary, and the state of its link to that.
        states = [role[3] if role[0] == "slave" else role[0] for role in roles]
        is_healthy = states.count("master") == 1 and states.count("connected") == len(states) - 1
        return states.index("master") if is_healthy else None


class Valkey(Redis):
    name = "valkey"
    server_program = Program(
        "valkey-server", "valkey-server", "Valkey", advice="install Debian's or conda-forge's valkey-server"
    )


class Sentinel(Redis):
    """Redis with a sentinel on each host. The sentinels promote a replica if the primary is unreachable."""

    name = "redis-sentinel"
    sizes = range(3, 10)
    election_seconds = 5.0
    supports_failover = False  # the sentinels choose the primary, so dscheck does not call `promote`

    def start(self) -> None:
        self._sentinels: list[Server] = []
        if self.disk:
            raise DscheckError("redis-sentinel does not support the power fault: use redis")
        super().start()
        hosts = self.network.hosts
        self._sentinel_ports = [find_free_port() for _ in hosts]
        # The quorum is the number of sentinels that must find the primary unreachable. In the settings and
        # commands of a sentinel, `primary` is the name under which it monitors the servers.
        quorum = self._read_number("quorum", str(len(hosts) // 2 + 1))
        settings = ["sentinel monitor primary {} {} {}".format(*self._primary_address, quorum)]
        for name, default in _SENTINEL_SETTINGS.items():
            settings.append(f"sentinel {name} primary {self._read_number(name, default)}")
        for node, host in enumerate(hosts):
            name = f"sentinel-{node + 1}"
            self._sentinels.append(
                self.create_server("redis-sentinel", name, host, self._sentinel_ports[node], *settings)
            )
            self._sentinels[-1].start()
            self._sentinels[-1].wait_until(partial(self._try_speed_up, node))
        self._sentinels[0].wait_until(lambda: self.leader() is not None)

    def _list_settings(self) -> list[str]:
        return [name for name in self.server_settings if name not in ("quorum", *_SENTINEL_SETTINGS)]

    def _read_number(self, name: str, default: str) -> str:
        """Return a setting of the sentinels. A unit is refused, since they would read "5s" as 5 ms."""
        value = self.server_settings.get(name, default)
        if not re.fullmatch("[0-9]{1,9}", value):
            raise self.server_settings.refuse(name, "write a whole number, without a unit")
        return value

    def _try_speed_up(self, node: int) -> bool:
        """Make a sentinel poll and publish twice a second if it can, and return whether it responds."""
        periods = ("info-period", "500", "publish-period", "500")
        _try_command(self._connect_to_sentinel, node, "SENTINEL", "DEBUG", *periods)
        return bool(_try_command(self._connect_to_sentinel, node, "PING") == "PONG")

    def _connect_to_sentinel(self, node: int) -> RespConnection:
        return self._connect(node, self.network.hosts[node].address, self._sentinel_ports[node])

    def connect_to_primary(self, node: int) -> RespConnection:
        with closing(self._connect_to_sentinel(node)) as sentinel:
            address, port = sentinel.execute("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "primary")
        return self._connect(node, address, int(port))

    def leader(self) -> int | None:
        """Return the leader, provided that all sentinels agree on it and have discovered each other."""
        expected_count = str(len(self._sentinels) - 1)
        primaries = set()
        for node, _ in enumerate(self._sentinels):
            reply = _try_command(self._connect_to_sentinel, node, "SENTINEL", "MASTER", "primary") or []
            info = dict(zip(reply[::2], reply[1::2], strict=True))
            if not info.get("num-slaves") == info.get("num-other-sentinels") == expected_count:
                return None
            primaries.add((info["ip"], info["port"]))
        return super().leader() if len(primaries) < 2 else None

    def stop(self) -> None:
        for sentinel in self._sentinels:
            sentinel.kill()
        super().stop()


def _format_setting(name: str, value: str) -> str:
    """Return a line of a configuration file. Each word is an argument, as in `save=60 100`."""
    return " ".join([name, *(json.dumps(word, ensure_ascii=False) for word in value.split() or [""])])


def _try_command(connect: Callable[[int], RespConnection], node: int, *words: str) -> Any:
    """Run a command on a new connection, and return the reply, or None on failure."""
    with suppress(NoEffect, OSError), closing(connect(node)) as connection:
        return connection.execute(*words)
    return None


class RedisSession(Consumer):
    """Connections to the primary and, for replica reads, to the local node: `run("SET", 1, 2)`."""

    errors = (OSError,)

    def __init__(self, system: Redis, node: int) -> None:
        self._system, self._node = system, node
        self._connections: dict[str, RespConnection] = {}
        """By role: "primary", "replica", or "check", which `run` uses to look up the keys of a command."""
        self.key_prefix = system.key_space.prefix if system.key_space else ""

    @property
    def is_open(self) -> bool:
        return bool(self._connections)

    def run(self, statement: str, *values: Any) -> Any:
        """Send a command of a user's workload to the primary.

        On a user's server, it is first checked to touch only this run's keys. If that check cannot be made,
        the command is not sent, and so has no effect.
        """
        if key_space := self._system.key_space:
            try:  # on a separate connection, because MULTI would queue the check
                key_space.require_own_keys(self._connect("check"), statement, *values)
            except (NoEffect, OSError) as error:
                self.close()
                raise NoEffect(str(error)) from error
        return self._write(statement, *values)

    def _key(self, name: object) -> str:
        return f"{self.key_prefix}{name}"

    def _write(self, *words: Any) -> Any:
        return self._execute("primary", *words)

    def _connect(self, role: str) -> RespConnection:
        if role not in self._connections:
            connect = self._system.connect_locally if role == "replica" else self._system.connect_to_primary
            self._connections[role] = connect(self._node)
        return self._connections[role]

    def _execute(self, role: str, *words: Any) -> Any:
        if key_space := self._system.key_space:
            key_space.room.spend(words)
        connection = self._connect(role)
        try:
            return connection.execute(*words)
        except (NoEffect, ErrorReply) as error:
            # The primary may have changed, so the next command reconnects.
            self.close()
            if _INVALID.search(str(error)):
                mark_invalid(error, *words)
            raise

    def close(self) -> None:
        for connection in self._connections.values():
            connection.close()
        self._connections.clear()

    def read(self, key: int) -> int | None:
        value = self._execute(self._system.level, "GET", self._key(key))
        return None if value is None else int(value)

    def write(self, key: int, value: int) -> None:
        self._write("SET", self._key(key), value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        return bool(self._write("EVAL", _CAS_SCRIPT, 1, self._key(key), "" if old is None else old, new))

    def increment(self, key: int) -> int:
        return int(self._write("INCR", self._key(key)))

    def lend(self, key: int, name: int, seconds: float) -> bool:
        return self._write("SET", self._key(f"lock {key}"), name, "NX", "PX", int(1000 * seconds)) is not None

    def give_back(self, key: int, name: int) -> None:
        self._write("EVAL", _RELEASE_SCRIPT, 1, self._key(f"lock {key}"), name)

    def add(self, element: int) -> None:
        self._write("SADD", self._key(_SET_KEY), element)

    def elements(self) -> list[int]:
        return sorted(map(int, self._execute(self._system.level, "SMEMBERS", self._key(_SET_KEY))))

    def prepare(self) -> None:
        """Create the consumer group that the queue's workers share."""
        self._write("XGROUP", "CREATE", self._key(_JOBS), _WORKERS, 0, "MKSTREAM")

    def enqueue(self, job: int) -> None:
        self._write("XADD", self._key(_JOBS), "*", "job", job)

    def receive(self) -> tuple[int, str] | None:
        """Return a new job, or else claim one whose acknowledgement is overdue.

        The result is the job and its entry id, which `acknowledge` takes. Acknowledged jobs are deleted, so
        the queue is empty, and the result is None, only if the stream has no entry.
        """
        try:
            new = self._write(
                "XREADGROUP", "GROUP", _WORKERS, "worker", "COUNT", 1, "STREAMS", self._key(_JOBS), ">"
            )
        except NoEffect as error:
            if str(error).startswith("NOGROUP"):
                raise LostDataError(
                    f"the stream {_JOBS} or its consumer group is gone, although the primary had "
                    "acknowledged its creation"
                ) from None
            raise
        if new:
            _stream, entries = new[0]
        else:  # take over a job that another client has held for too long
            claim = ("XAUTOCLAIM", self._key(_JOBS), _WORKERS, "worker", _REDELIVERY_MS, 0, "COUNT", 1)
            _cursor, entries, *_ = self._write(*claim)
        if entries:
            entry_id, (_field, job) = entries[0]
            return int(job), entry_id
        if self._write("XLEN", self._key(_JOBS)):
            raise NoEffect("all remaining jobs are held by other clients")
        return None

    def acknowledge(self, delivery: str) -> None:
        if not self._write("EVAL", _ACK_SCRIPT, 1, self._key(_JOBS), _WORKERS, delivery):
            raise NoEffect("another client acknowledged the job first")

    def send(self, value: int) -> int:
        return int(self._write("EVAL", _SEND_SCRIPT, 1, self._key(_LOG), value).removeprefix("0-"))

    def poll(self, after: int) -> list[tuple[int, int]]:
        """Return up to 20 records after an offset, as (offset, value). The `(` excludes that offset."""
        entries = self._execute(
            self._system.level, "XRANGE", self._key(_LOG), f"(0-{after}", "+", "COUNT", 20
        )
        return [(int(entry_id.removeprefix("0-")), int(value)) for entry_id, (_, value) in entries]
