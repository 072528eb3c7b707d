"""Asks Redis which keys a command uses, and whether it only reads them."""

from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.footprints import UNKNOWN, Footprint
from dscheck.testing.handlers.databases.redis.known import ON_NAMED_KEYS
from dscheck.testing.handlers.databases.redis.protocol import Connection

_READING_CONNECTION_COMMANDS: Final = frozenset({b"watch"})


class Commands:
    def __init__(self, admin: Connection) -> None:
        self._admin = admin
        self._flags: dict[bytes, list[str]] = {}

    def find_footprint(self, words: list[bytes]) -> Footprint:
        name = words[0].lower()
        if name.upper().decode(errors="replace") not in ON_NAMED_KEYS:
            return UNKNOWN
        try:
            keys = frozenset(self._admin.call("COMMAND", "GETKEYS", *words))
            flags = self._read_flags(name)
        except DscheckError:  # it is malformed, or the account may not use `COMMAND`
            return UNKNOWN
        if not keys:
            return UNKNOWN
        is_read = "readonly" in flags or name in _READING_CONNECTION_COMMANDS
        return Footprint(reads=keys) if is_read else Footprint(writes=keys)

    def _read_flags(self, name: bytes) -> list[str]:
        if name not in self._flags:
            [(_name, _arity, self._flags[name], *_)] = self._admin.call("COMMAND", "INFO", name)
        return self._flags[name]
