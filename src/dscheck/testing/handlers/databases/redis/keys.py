"""Saves, reads and ages the keys of some numbered databases. Each is one script, to save round trips."""

import json
from collections.abc import Sequence
from typing import Any, Final

from dscheck.common.resp import encode
from dscheck.testing.handlers.databases.base import Table, TimeToLive
from dscheck.testing.handlers.databases.redis.protocol import Connection

_FOR_EACH_KEY: Final = """
local rows, argument = {}, tonumber(ARGV[1])
-- Returns the fields of a hash that have a time to live, each with that and its value.
local function list_expiring(key)
    local fields = {}
    if redis.call('TYPE', key).ok ~= 'hash' or redis.pcall('HPTTL', key, 'FIELDS', 1, '').err then
        return fields  -- before Redis 7.4, no field has one
    end
    for _, name in ipairs(redis.call('HKEYS', key)) do
        local ttl = redis.call('HPTTL', key, 'FIELDS', 1, name)[1]
        if ttl >= 0 then table.insert(fields, {name, ttl, redis.call('HGET', key, name)}) end
    end
    return fields
end
for index = 2, #ARGV do
    local number = tonumber(ARGV[index])
    redis.call('SELECT', number)
    for _, key in ipairs(redis.call('KEYS', '*')) do
        local ttl = redis.call('PTTL', key)
        %s
    end
end
return cjson.encode(rows)
"""
_FOR_EACH_FIELD: Final = """
for _, field in ipairs(list_expiring(key)) do
    local name, ttl = unpack(field)
    %s
end
"""
_DUMP: Final = """
local fields = list_expiring(key)
local value = #fields == 0 and redis.call('DUMP', key) or redis.call('HGETALL', key)
if ttl ~= 0 then table.insert(rows, {number, key, ttl, value, fields}) end
"""
_READ: Final = """
local kind, value = redis.call('TYPE', key).ok
if kind == 'string' then value = redis.call('GET', key)
elseif kind == 'list' then value = redis.call('LRANGE', key, 0, -1)
elseif kind == 'set' then value = redis.call('SMEMBERS', key)
elseif kind == 'hash' then value = redis.call('HGETALL', key)
elseif kind == 'zset' then value = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
elseif kind == 'stream' then value = redis.call('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0)
elseif kind == 'ReJSON-RL' then value = redis.call('JSON.GET', key)
else value = redis.call('DUMP', key) end
table.insert(rows, {number, key, ttl, kind, value, list_expiring(key)})
"""
_EXPIRE: Final = "if ttl >= 0 and ttl <= argument then redis.call('DEL', key) end"
_EXPIRE_SOON: Final = """
if ttl >= 0 and ttl <= argument then redis.call('PEXPIRE', key, 1) table.insert(rows, key) end
"""
_COUNT_DUE: Final = "if ttl == 0 or ttl == 1 then table.insert(rows, key) end"
_SHORTEN: Final = "if ttl >= 0 then redis.call('PEXPIRE', key, string.format('%d', ttl - argument)) end"
_EXPIRE_FIELD: Final = "if ttl <= argument then redis.call('HDEL', key, name) end"
_EXPIRE_FIELD_SOON: Final = """
if ttl <= argument then
    redis.call('HPEXPIRE', key, 1, 'FIELDS', 1, name)
    table.insert(rows, {number, key, name})
end
"""
_SHORTEN_FIELD: Final = """
redis.call('HPEXPIRE', key, string.format('%d', math.max(ttl - argument, 0)), 'FIELDS', 1, name)
"""
_AGE_PENDING: Final = """
if redis.call('TYPE', key).ok == 'stream' then
    for _, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
        for _, entry in ipairs(redis.call('XPENDING', key, group[2], '-', '+', 1000000000)) do
            local id, consumer, idle = unpack(entry)
            if #redis.call('XRANGE', key, id, id) > 0 then  -- XCLAIM would drop a deleted entry
                idle = string.format('%d', idle + argument)
                redis.call('XCLAIM', key, group[2], consumer, 0, id, 'IDLE', idle, 'JUSTID')
            end
        end
    end
end
"""
_TIMESTAMPS: Final = range(10**12, 10**13)
"""A stream's ids in this range are taken for the times that the server generates."""


class Keys:
    def __init__(self, admin: Connection, numbers: Sequence[int]) -> None:
        self._admin, self._numbers = admin, numbers

    def dump(self) -> list[bytes]:
        """Return the commands that create all keys, with their present times to live."""
        commands, selected = [], None
        for number, key, ttl, value, fields in self._run(_DUMP):
            if number != selected:
                commands.append(encode(["SELECT", selected := number]))
            if not fields:
                commands.append(encode(["RESTORE", key, max(int(ttl), 0), value]))
                continue
            # A dump has the deadlines of the fields, which would come closer with each run.
            commands.append(encode(["HSET", key, *value]))
            commands += (encode(["HPEXPIRE", key, int(left), "FIELDS", 1, name]) for name, left, _ in fields)
            if ttl > 0:
                commands.append(encode(["PEXPIRE", key, int(ttl)]))
        return commands

    def read(self) -> Table:
        """A field that has a time to live of its own is a row of its own."""
        rows = []
        for number, key, ttl, kind, value, fields in self._run(_READ):
            name = key if number == self._numbers[0] else f"{key} (database {number})"
            for field, field_ttl, content in fields:
                row = _build_row(f"{name} (field {field})", _decode(content), field_ttl)
                rows.append({**row, "hash": _decode(name)})
            if fields:
                expiring = {field for field, *_ in fields}
                value = [part for pair in _pair(value).items() if pair[0] not in expiring for part in pair]
            if value or not fields:
                rows.append(_build_row(name, _convert(kind, value), ttl))
        return Table("keys", rows, name_column="key", owner_column="hash")

    def expire(self, milliseconds: int) -> None:
        """Delete the keys and the fields of hashes that expire within this time."""
        self._run(_EXPIRE + _FOR_EACH_FIELD % _EXPIRE_FIELD, milliseconds)

    def expire_with_events(self, milliseconds: int) -> None:
        """Like `expire`, but slower: the server removes the keys itself, and announces their expiry."""
        for number, key, field in self._run(_FOR_EACH_FIELD % _EXPIRE_FIELD_SOON, milliseconds):
            self._admin.call("SELECT", number)
            while self._admin.call("HEXISTS", key, field):
                pass
        is_waiting = self._run(_EXPIRE_SOON, milliseconds)
        while is_waiting:
            is_waiting = self._run(_COUNT_DUE)
        for number in self._numbers:  # KEYS hides an expired key, but only SCAN removes it
            self._admin.call("SELECT", number)
            self._admin.call("SCAN", 0, "COUNT", 10**9)

    def age(self, milliseconds: int) -> None:
        """Shorten the times to live, and lengthen the idle times of the pending entries of streams."""
        self._run(_SHORTEN + _FOR_EACH_FIELD % _SHORTEN_FIELD + _AGE_PENDING, milliseconds)

    def _run(self, body: str, argument: int = 0) -> Any:
        rows = self._admin.call("EVAL", _FOR_EACH_KEY % body, 0, argument, *self._numbers)
        return json.loads(rows.decode(errors="surrogateescape"))


def _build_row(name: str, value: object, ttl: float) -> dict[str, object]:
    return {"key": _decode(name), "value": value, "expires": TimeToLive(ttl / 1000) if ttl >= 0 else False}


def _convert(kind: str, value: Any) -> object:
    match kind:
        case "list":
            return [*map(_decode, value)]
        case "set":
            return {*map(_decode, value)}
        case "hash":
            return _pair([*map(_decode, value)])
        case "zset":
            return {_decode(member): float(score) for member, score in _pair(value).items()}
        case "stream":
            return _convert_stream(_pair(value))
    return _decode(value)


def _convert_stream(stream: dict[str, Any]) -> object:
    """Return the entries and the state of each group, with positions in place of generated ids."""
    names = {
        entry_id: f"entry {position}" if _parse_id(entry_id)[0] in _TIMESTAMPS else entry_id
        for position, (entry_id, _) in enumerate(stream["entries"], 1)
    }
    result = {names[entry_id]: _convert("hash", fields) for entry_id, fields in stream["entries"]}
    for group in map(_pair, stream["groups"]):
        last_id = _parse_id(group["last-delivered-id"])
        result[f"group {_decode(group['name'])!r}"] = {
            "unread": sum(_parse_id(entry_id) > last_id for entry_id in names),
            "pending": [[names.get(entry_id), _decode(owner)] for entry_id, owner, *_ in group["pending"]],
        }
    return result


def _parse_id(entry_id: str) -> list[int]:
    return [*map(int, entry_id.split("-"))]


def _pair(items: list[Any]) -> dict[Any, Any]:
    return dict(zip(items[::2], items[1::2], strict=True))


def _decode(text: str) -> str | bytes:
    """Return the original bytes of a value that is not UTF-8."""
    try:
        text.encode()
    except UnicodeEncodeError:
        return text.encode(errors="surrogateescape")
    return text
