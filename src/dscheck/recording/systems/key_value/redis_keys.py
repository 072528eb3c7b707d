"""The keys of a run on a user's Redis or Valkey server."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import closing
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import wait_until
from dscheck.recording.systems.connecting import REPLICATION_TIMEOUT_SECONDS, connect_to_any
from dscheck.recording.systems.key_value.endpoint import parse_endpoints
from dscheck.recording.systems.key_value.key_space import KeySpace
from dscheck.recording.systems.key_value.resp import RespConnection
from dscheck.recording.systems.programs import require_supported
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import invalid_url_error

_KEYLESS_COMMANDS: Final = frozenset({"PING", "ECHO", "TIME", "MULTI", "EXEC", "DISCARD", "UNWATCH", "WAIT"})
"""The commands without keys that a workload may send."""
_ESCAPING_COMMANDS: Final = frozenset({"MOVE", "COPY", "MIGRATE"})
"""The commands that can write to another database, where the keys would stay."""


class RedisKeys(KeySpace):
    """The run's keys are found with SCAN, which does not block the server as KEYS does."""

    def __init__(self, url: str, name: str) -> None:
        variables = ["REDISCLI_AUTH", "VALKEYCLI_AUTH"]
        if url.lower().startswith("valkey"):
            variables.reverse()
        password = next(filter(None, map(os.environ.get, variables)), "")
        super().__init__(url, parse_endpoints(url, 6379, {"password": password}), name)
        self._variable = variables[0]
        if not re.fullmatch("[0-9]{0,9}", self.endpoints[0].database):
            raise invalid_url_error(url, "its path must be the number of a database")
        self.is_sharded = False
        """Whether it is a Redis Cluster. A hash tag then keeps all keys of the run in one slot."""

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
            elif "replica" in describe_server(connection)[1]:
                raise NoEffect("it is a replica")
        except BaseException as error:
            connection.close()
            if isinstance(error, OSError):
                raise NoEffect(str(error)) from error
            raise
        return connection

    def _inspect(self, node: int) -> None:
        with closing(self.connect(node)) as connection:
            self.version, traits = describe_server(connection)
        require_supported(self.version, self.label)
        if "sentinel" in traits:
            raise DscheckError(f"{self.label} names a sentinel: name the primary and its replicas instead")
        if "replica" in traits and len(self.endpoints) == 1:
            raise DscheckError(f"{self.label} is a replica: name its primary")
        if "cluster" in traits and not self.is_sharded:
            self.is_sharded = True
            self.prefix += "{run}"

    def _shares_data(self, node: int) -> bool:
        with closing(self.connect_to_primary()) as primary, closing(self.connect(node)) as connection:
            if self.is_sharded:
                return bool(connection.execute("CLUSTER", "MYID") in primary.execute("CLUSTER", "NODES"))
            primary.execute("SET", self.prefix, "")
            return wait_until(lambda: connection.execute("EXISTS", self.prefix), REPLICATION_TIMEOUT_SECONDS)

    def _scan(self, connection: RespConnection) -> Iterator[list[str]]:
        """Yield the run's keys in batches. Raises OSError if the scan would never end."""
        pattern, cursor = re.sub(r"[\\*?\[\]]", r"\\\g<0>", self.prefix) + "*", None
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
            return f"give the user in the URL, and the password there or in {self._variable}"
        if message.startswith("NOPERM"):
            return f"a run needs SCAN, UNLINK and the keys {self.prefix}*; ?prefix=TEXT sets their start"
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
            if not str(error).startswith(("ERR", "NOPERM")):  # the server is busy or loading
                raise
            raise DscheckError(f"{self.refuse(command)} ({error})") from None
        is_own = keys and all(key.startswith(self.prefix) for key in keys)
        if not is_own or command.upper() in _ESCAPING_COMMANDS:
            raise self.refuse(" ".join([command, *keys]))


def describe_server(connection: RespConnection) -> tuple[str, tuple[str, ...]]:
    """Return the product with its version, and the server's mode and role.

    HELLO needs no permission, unlike INFO. Raises NoEffect or OSError.
    """
    try:
        reply = connection.execute("HELLO", 2)
    except NoEffect as error:
        if "unknown command" not in str(error).lower():
            raise
        info = dict(re.findall(r"\b(\w++):(\S+)", connection.execute("INFO")))  # before Redis 6, or a proxy
        product = info.get("server_name", "redis")
        role = "replica" if info.get("role") == "slave" else ""
        mode = info.get("redis_mode") or info.get("server_mode") or ""
        return f"{product.capitalize()} {info.get(f'{product}_version', '')}", (mode, role)
    fields = dict(zip(reply[::2], reply[1::2], strict=True))
    traits = (fields.get("mode", ""), fields.get("role", ""))
    return f"{fields.get('server', 'redis').capitalize()} {fields.get('version', '')}", traits
