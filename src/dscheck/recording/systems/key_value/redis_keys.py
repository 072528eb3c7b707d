"""The keys of a run on a user's Redis or Valkey server.

`require_own_keys` refuses a command that names a key without the run's prefix.

The server is identified by `HELLO`, which ACLs cannot deny, unlike `INFO`. A run's Lua scripts stay in the
script cache, because `SCRIPT FLUSH` would drop the user's too.
"""

import os
import re
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import wait_until
from dscheck.recording.systems.connecting import REPLICATION_TIMEOUT_SECONDS, connect_to_any
from dscheck.recording.systems.key_value.endpoint import parse_endpoints
from dscheck.recording.systems.key_value.key_space import KeySpace
from dscheck.recording.systems.key_value.resp import RespConnection
from dscheck.recording.systems.key_value.room import Room, Usage
from dscheck.recording.systems.programs import require_supported
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import invalid_url_error

_KEYLESS_COMMANDS: Final = frozenset({"PING", "ECHO", "TIME", "MULTI", "EXEC", "DISCARD", "UNWATCH", "WAIT"})
"""The commands without keys that a workload may send."""
_ESCAPING_COMMANDS: Final = frozenset({"MOVE", "COPY", "MIGRATE"})
"""The commands that can write to another database, where the keys would stay."""
_MEASURING_SECONDS: Final = 0.1


class RedisKeys(KeySpace):
    def __init__(self, url: str, name: str) -> None:
        variables = ["REDISCLI_AUTH", "VALKEYCLI_AUTH"]
        if url.lower().startswith("valkey"):
            variables.reverse()
        password = next(filter(None, map(os.environ.get, variables)), "")
        super().__init__(url, parse_endpoints(url, 6379, {"password": password}), name)
        self._password_variable = variables[0]
        if not re.fullmatch("[0-9]{0,9}", self.endpoints[0].database):
            raise invalid_url_error(url, "its path must be the number of a database")
        self.is_sharded = False
        """Whether it is a Redis Cluster. The prefix then ends with `{run}`. Redis hashes only the part of a
        key in braces, so all keys of the run are on one shard.
        """

    def connect(self, node: int) -> RespConnection:
        """Connect to a node, log in and select the database. Raises NoEffect on failure."""
        endpoint = self.endpoints[node]
        connection = RespConnection(endpoint.connect())
        try:
            if endpoint.user or endpoint.password:
                connection.execute("AUTH", *filter(None, [endpoint.user]), endpoint.password)
            if database := int(endpoint.database or 0):
                connection.execute("SELECT", database)
        except BaseException as error:
            connection.close()
            if isinstance(error, OSError):
                raise NoEffect(f"{error}; {endpoint.transport_advice}") from error
            raise
        return connection

    def connect_to_primary(self, first: int = 0) -> RespConnection:
        """Connect to the first primary from node `first` on. Raises NoEffect if there is none."""
        if len(self.endpoints) == 1:
            return self.connect(0)
        return connect_to_any(self._url, self.connect_if_primary, first)

    def connect_if_primary(self, node: int) -> RespConnection:
        """Connect to a node. Raises NoEffect unless it is the primary for the run's keys."""
        connection = self.connect(node)
        try:
            if self.is_sharded:
                connection.execute("EXISTS", self.prefix)  # every other node replies MOVED
            elif describe_server(connection).role == "replica":
                raise NoEffect("it is a replica")
        except BaseException as error:
            connection.close()
            if isinstance(error, OSError):
                raise NoEffect(str(error)) from error
            raise
        return connection

    def _inspect(self, node: int) -> None:
        with closing(self.connect(node)) as connection:
            # This comes first, since Redis needs memory even for the statistics of each new command.
            if not self.endpoints[node].may_fill:
                with suppress(NoEffect):  # `_watch_room` reports that, if the node is otherwise usable
                    self.room.require(_read_usage(connection.execute("INFO")))
            self.version, mode, role = describe_server(connection)
        require_supported(self.version, self.label)
        if mode == "sentinel":
            raise DscheckError(f"{self.label} names a sentinel: name the primary and its replicas instead")
        if role == "replica" and len(self.endpoints) == 1:
            raise DscheckError(f"{self.label} is a replica: name its primary")
        if mode == "cluster" and not self.is_sharded:
            self.is_sharded = True
            self.prefix += "{run}"

    def _shares_data(self, node: int) -> bool:
        with closing(self.connect_to_primary()) as primary, closing(self.connect(node)) as connection:
            if self.is_sharded:
                return bool(connection.execute("CLUSTER", "MYID") in primary.execute("CLUSTER", "NODES"))
            # A node shares the primary's data if it receives a key that is written there.
            primary.execute("SET", self.prefix, "")
            return wait_until(lambda: connection.execute("EXISTS", self.prefix), REPLICATION_TIMEOUT_SECONDS)

    def _scan(self, connection: RespConnection) -> Iterator[list[str]]:
        """Yield the run's keys in batches. Raises OSError if the scan would never end.

        SCAN is used because KEYS would block the user's server.
        """
        pattern = (
            re.sub(r"[\\*?\[\]]", r"\\\g<0>", self.prefix) + "*"
        )  # the prefix's own wildcards are escaped
        cursor = None
        cursors: set[str | None] = set()
        while cursor != "0":
            if cursor in cursors:
                raise OSError(f"SCAN returned the cursor {cursor} twice")
            cursors.add(cursor)
            cursor, keys = connection.execute("SCAN", cursor or 0, "MATCH", pattern, "COUNT", 1000)
            if keys:
                yield keys

    def _is_empty(self) -> bool:
        with closing(self.connect_to_primary()) as connection:
            return not any(self._scan(connection))

    def _watch_room(self) -> None:
        def request_info() -> str:
            with closing(self.connect_to_primary()) as connection:
                return str(connection.execute("INFO"))

        watch_memory(self.room, request_info)

    def _probe_removal(self) -> None:
        with closing(self.connect_to_primary()) as connection:
            connection.execute("UNLINK", self.prefix)

    def _remove(self) -> None:
        with closing(self.connect_to_primary()) as connection:
            # repeated, because a write that timed out may arrive during the scan
            while sum(connection.execute("UNLINK", *keys) for keys in self._scan(connection)):
                pass

    def _advise(self, message: str) -> str:
        if message.startswith(("NOAUTH", "WRONGPASS")):
            return f"give the user in the URL, and the password there or in {self._password_variable}"
        if message.startswith("NOPERM"):
            return (
                f"a run needs INFO, SCAN, UNLINK and the keys {self.prefix}*; ?prefix=TEXT sets their start"
            )
        if "MOVED " in message:
            return "name every node of the Redis Cluster, as in redis://a:6379,b:6379,c:6379"
        if "CLUSTERDOWN " in message:
            return "wait until the Redis Cluster serves all slots"
        return ""

    def require_own_keys(self, connection: RespConnection, command: str, *values: object) -> None:
        """Raise DscheckError unless a workload's command names only keys of the run."""
        if command.upper() in _KEYLESS_COMMANDS:
            return
        try:
            keys = connection.execute("COMMAND", "GETKEYS", command, *values)
        except NoEffect as error:
            # With these two errors, the server cannot or may not list the command's keys, so the command is
            # refused. Any other error is temporary, and only makes this call fail.
            if not str(error).startswith(("ERR", "NOPERM")):
                raise
            raise DscheckError(f"{self.refuse(command)} ({error})") from None
        # A command without keys, such as FLUSHALL, could affect all data.
        is_own = keys and all(key.startswith(self.prefix) for key in keys)
        if not is_own or command.upper() in _ESCAPING_COMMANDS:
            raise self.refuse(" ".join([command, *keys]))


def watch_memory(room: Room, request_info: Callable[[], str]) -> None:
    """Keep the room below `maxmemory`, unless the server has no limit or no keys before the run."""
    room.watch(lambda: _read_usage(request_info()), _MEASURING_SECONDS)


def _read_usage(text: str) -> Usage | None:
    info = _parse_info(text)
    if "sentinel_masters" in info:  # it has no data, and is refused later
        return None
    if not all(info.get(name, "").isdecimal() for name in ("maxmemory", "used_memory")):
        raise NoEffect("INFO does not report maxmemory")
    if not (int(info["maxmemory"]) and any(re.fullmatch(r"db\d+", name) for name in info)):
        return None
    effect = "refuses your writes" if info.get("maxmemory_policy") == "noeviction" else "evicts your keys"
    free, evicted = int(info["maxmemory"]) - int(info["used_memory"]), int(info.get("evicted_keys", 0))
    return Usage(free, f"at its maxmemory the server {effect}", info.get("run_id", ""), evicted)


def _parse_info(text: str) -> dict[str, str]:
    return dict(re.findall(r"\b(\w++):(\S+)", text))


class ServerDescription(NamedTuple):
    version: str
    """With the product, as in "Redis 7.0.15"."""
    mode: str
    """Such as "standalone", "cluster" or "sentinel"."""
    role: str
    """The server's role, which is "replica" for a replica."""


def describe_server(connection: RespConnection) -> ServerDescription:
    """Query a server with HELLO, which unlike INFO needs no permission. Raises NoEffect or OSError."""
    try:
        reply = connection.execute("HELLO", 2)
    except NoEffect as error:
        if "unknown command" not in str(error).lower():
            raise
        info = _parse_info(connection.execute("INFO"))  # before Redis 6, or a proxy
        product = info.get("server_name", "redis")
        role = "replica" if info.get("role") == "slave" else ""
        mode = info.get("redis_mode") or info.get("server_mode") or ""
        return ServerDescription(f"{product.capitalize()} {info.get(f'{product}_version', '')}", mode, role)
    fields = dict(zip(reply[::2], reply[1::2], strict=True))
    version = f"{fields.get('server', 'redis').capitalize()} {fields.get('version', '')}"
    return ServerDescription(version, fields.get("mode", ""), fields.get("role", ""))
