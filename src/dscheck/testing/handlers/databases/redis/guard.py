"""Confines clients to one numbered database of a user's server.

All databases of a server share its channels, so those get a prefix that the clients do not see.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from secrets import token_hex
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.resp import Error, encode
from dscheck.recording.systems.key_value.room import Room
from dscheck.testing.handlers.databases.redis.commands import (
    EVAL,
    SUBSCRIPTIONS,
    add_prelude,
    describe_reply,
    get_name,
)
from dscheck.testing.handlers.databases.redis.protocol import Connection

_SAFE_WITHOUT_KEYS: Final = SUBSCRIPTIONS.union(
    {"AUTH", "HELLO", "PING", "ECHO", "QUIT", "TIME", "INFO", "ROLE", "COMMAND", "CONFIG GET", "WAIT"},
    {"MULTI", "EXEC", "DISCARD", "UNWATCH", "KEYS", "SCAN", "DBSIZE", "RANDOMKEY", "FLUSHDB", "SELECT"},
    {"PUBLISH", "PUBSUB NUMSUB", "PUBSUB CHANNELS", "SCRIPT LOAD", "SCRIPT EXISTS"},
    {"XGROUP", "XINFO", "OBJECT", "MEMORY USAGE", "CLIENT MAINT_NOTIFICATIONS", "CLIENT CAPA"},
    {"CLIENT ID", "CLIENT INFO", "CLIENT LIST", "CLIENT SETINFO", "CLIENT SETNAME", "CLIENT GETNAME"},
)
_UNSAFE_WITH_KEYS: Final = frozenset({"MOVE", "MIGRATE", "FCALL", "FCALL_RO"})
_SCRIPT_PRELUDE: Final = b"""
    local redis = (function(prefix)
        local unsafe = {SELECT = true, FLUSHALL = true, SWAPDB = true, MOVE = true, MIGRATE = true}
        local function guard(call) return function(command, ...)
            local name = string.upper(command)
            if unsafe[name] or name == 'COPY' and select('#', ...) > 3 then
                error(prefix .. 'refused ' .. name)
            elseif name == 'PUBLISH' or name == 'SPUBLISH' then
                return call(command, prefix .. (...), select(2, ...))
            end
            return call(command, ...)
        end end
        return setmetatable({call = guard(redis.call), pcall = guard(redis.pcall)}, {__index = redis})
    end)('%s');
    local server = redis;
"""
"""The guard for the commands of a script."""


class Guard:
    """Claims an empty database other than 0 and `avoided`, for as long as `admin` is connected."""

    def __init__(self, admin: Connection, avoided: int, room: Room) -> None:
        self.number = _claim_database(admin, avoided)
        self._admin, self._room = admin, room
        self._prefix = f"dscheck_{token_hex(4)}:".encode()
        self._word_hashes: set[int] = set()
        """Of everything that may be a key of our clients."""
        commands_with_keys = {
            name.decode().upper()
            for name, _arity, flags, first_key, *_ in admin.call("COMMAND")
            if first_key or "movablekeys" in flags
        }
        self._safe_commands = _SAFE_WITHOUT_KEYS | (commands_with_keys - _UNSAFE_WITH_KEYS)

    def confine(self, words: list[bytes]) -> list[bytes]:
        """Return the command to send. Raises DscheckError if it could affect other users of the server."""
        name = get_name(words)
        if name not in self._safe_commands or (name == "COPY" and b"DB" in map(bytes.upper, words[3:])):
            raise self._refuse(name)
        if name == "SELECT" and words[1:] != [b"%d" % self.number]:
            raise self._refuse("SELECT of another database")
        self._room.spend(words)
        self._word_hashes.update(map(hash, words))
        if name in EVAL and len(words) > 1:
            return [words[0], add_prelude(words[1], _SCRIPT_PRELUDE % self._prefix), *words[2:]]
        if name in ("PUBLISH", "SPUBLISH"):
            return [words[0], *(self._prefix + channel for channel in words[1:2]), *words[2:]]
        if name == "PUBSUB CHANNELS" and len(words) == 2:
            return [*words, self._prefix + b"*"]
        if name in SUBSCRIPTIONS or name.startswith("PUBSUB"):
            start = len(name.split())
            return [*words[:start], *map(self._rename_channel, words[start:])]
        if name == "FLUSHDB":
            self.require_own_keys()
        return words

    def translate_reply(self, data: bytes) -> bytes:
        """Remove the prefix of channels. Raises DscheckError if a script was stopped."""
        if self._prefix not in data:
            return data
        data = re.sub(
            rb"\$(\d+)\r\n" + self._prefix, lambda size: b"$%d\r\n" % (int(size[1]) - len(self._prefix)), data
        )
        if refusal := re.search(self._prefix + rb"refused (\w+)", data):
            raise self._refuse(f"{refusal[1].decode()} in a script")
        return data

    @contextmanager
    def adopt_new_keys(self) -> Iterator[None]:
        """Take the keys that appear meanwhile for ours. A script can create keys that no argument names."""
        before = set(self._list_keys())
        try:
            yield
        finally:
            self._word_hashes.update(hash(key) for key in self._list_keys() if key not in before)

    def require_own_keys(self) -> None:
        if foreign := [key for key in self._list_keys() if hash(key) not in self._word_hashes]:
            raise DscheckError(
                f"the key {describe_reply(foreign[0])} in database {self.number} of your server was not "
                "written through db.url, so dscheck will not remove it: connect all of the test's clients to "
                'db.url, or use database("redis")'
            )

    def remove_own_keys(self) -> None:
        if keys := [key for key in self._list_keys() if hash(key) in self._word_hashes]:
            self._admin.call("DEL", *keys)

    def _list_keys(self) -> list[bytes]:
        return list(self._admin.call("KEYS", "*"))

    def _rename_channel(self, channel: bytes) -> bytes:
        return channel if channel.startswith((b"__keyspace@", b"__keyevent@")) else self._prefix + channel

    def _refuse(self, command: str) -> DscheckError:
        return DscheckError(
            f"{command} is refused, since dscheck must stay in database {self.number} of your Redis server: "
            'remove the command, or use database("redis") for a private server'
        )


def _claim_database(admin: Connection, avoided: int) -> int:
    """Select a database without keys or clients. Having selected it keeps other test processes away."""
    for number in range(15, 0, -1):
        if number == avoided:
            continue
        commands = ("MULTI", "CLIENT LIST", f"SELECT {number}", "DBSIZE", "EXEC")
        clients, status, size = admin.call_all([encode(command.split()) for command in commands])[-1]
        if not isinstance(status, Error) and size == 0 and b" db=%d " % number not in clients:
            return number
    raise DscheckError(
        "dscheck needs a database from 1 to 15 without keys or clients, other than that of the URL, "
        'but there is none: empty one, or use database("redis") for a private server'
    )
