"""Asks Redis which keys a command uses, and whether it only reads them."""

from __future__ import annotations

from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.footprints import UNKNOWN, Footprint
from dscheck.testing.handlers.databases.redis.protocol import Connection

_USE_OTHER_KEYS: Final = frozenset(
    {b"eval", b"eval_ro", b"evalsha", b"evalsha_ro", b"fcall", b"fcall_ro", b"sort", b"sort_ro"}
)
"""Scripts and patterns can reach keys that the command does not name. So can the commands of modules."""
_READING_CONNECTION_COMMANDS: Final = frozenset({b"watch"})


class Commands:
    def __init__(self, admin: Connection) -> None:
        self._admin = admin
        self._flags: dict[bytes, list[str]] = {}

    def find_footprint(self, words: list[bytes]) -> Footprint:
        name = words[0].lower()
        if name in _USE_OTHER_KEYS:
            return UNKNOWN
        try:
            keys = frozenset(self._admin.call("COMMAND", "GETKEYS", *words))
            flags = self._read_flags(name)
        except DscheckError:  # it has no keys, as `SCAN` and `FLUSHDB`, or the account may not use `COMMAND`
            return UNKNOWN
        if not keys or "module" in flags:
            return UNKNOWN
        is_read = "readonly" in flags or name in _READING_CONNECTION_COMMANDS
        return Footprint(reads=keys) if is_read else Footprint(writes=keys)

    def _read_flags(self, name: bytes) -> list[str]:
        if name not in self._flags:
            [(_name, _arity, self._flags[name], *_)] = self._admin.call("COMMAND", "INFO", name)
        return self._flags[name]
