"""Shows clients a server whose clock has followed the sleeps.

The server's own clock is behind by the time that was skipped, and `keys` ages the data accordingly. So a time
that a client sends is moved back, and one that it receives is moved forward. Scripts need that too, so it is
written in Lua, and a single command that has a time runs as a script.
"""

import re
from typing import Final

from dscheck.testing.handlers.databases.redis.commands import EVAL, WITH_EXPIRY_OPTION, add_prelude, get_name
from dscheck.testing.handlers.databases.redis.known import list_unknown_timers

_PRELUDE: Final = b"""
local redis = (function(offset)
    local in_milliseconds = {EXAT = 'PXAT', EXPIREAT = 'PEXPIREAT', HEXPIREAT = 'HPEXPIREAT'}
    local function move_back(words, name_index, time_index)
        local name = in_milliseconds[string.upper(words[name_index])]
        local time = (tonumber(words[time_index]) or 0) * (name and 1000 or 1)
        if time > offset and time < 2 ^ 53 and time % 1 == 0 then
            words[name_index] = name or words[name_index]
            words[time_index] = string.format('%d', time - offset)
        end
    end
    local function find(words, first, options)
        for index = first, #words do
            local word = string.upper(words[index])
            if options[word] then return index end
            if word == 'FIELDS' then return nil end
        end
    end
    local function move_forward(time, unit)
        if type(time) ~= 'number' or time < 0 then return time end
        return math.floor((time + offset) / unit + 0.5)
    end
    local function read_microseconds()
        local time = redis.call('TIME')
        return time[1] * 1000000 + time[2] + offset * 1000
    end
    local function generate_id(words)
        local index = 3
        while words[index] and words[index] ~= '*' do
            local word = string.upper(words[index])
            if word == 'MAXLEN' or word == 'MINID' or word == 'LIMIT' then
                index = index + ((words[index + 1] == '~' or words[index + 1] == '=') and 3 or 2)
            elseif string.find(word, '^%d') then return
            else index = index + 1 end
        end
        local info, now = redis.pcall('XINFO', 'STREAM', words[2]), math.floor(read_microseconds() / 1000)
        local last = info.map and info.map['last-generated-id'] or '0'
        for position = 1, #info, 2 do
            if info[position] == 'last-generated-id' then last = info[position + 1] end
        end
        if words[index] and tonumber(string.match(last, '%d+')) < now then
            words[index] = string.format('%d-0', now)
        end
    end
    local first_option = {SET = 4, GETEX = 3, MSETEX = 3, INCREX = 3, HSETEX = 3, HGETEX = 3}
    local function translate(call) return function(...)
        local words = {...}
        local name = string.upper(words[1])
        if name == 'TIME' and #words == 1 then
            local now = read_microseconds()
            return {string.format('%d', math.floor(now / 1000000)), string.format('%d', now % 1000000)}
        elseif string.find(name, '^H?P?EXPIRETIME$') then
            words[1] = string.gsub(name, 'P?EXPIRE', 'PEXPIRE')
            local reply, unit = call(unpack(words)), words[1] == name and 1 or 1000
            if type(reply) ~= 'table' then return move_forward(reply, unit) end
            for index, time in ipairs(reply) do reply[index] = move_forward(time, unit) end
            return reply
        elseif string.find(name, '^H?P?EXPIREAT$') or name == 'RESTORE' and find(words, 5, {ABSTTL = 1}) then
            move_back(words, 1, 3)
        elseif first_option[name] or name == 'XCLAIM' then
            local values = name == 'MSETEX' and 2 * (tonumber(words[2]) or 0) or 0
            local index = find(words, (first_option[name] or 7) + values, {EXAT = 1, PXAT = 1, TIME = 1})
            if index then move_back(words, index, index + 1) end
        elseif name == 'XADD' and #words > 2 then
            generate_id(words)
        end
        return call(unpack(words))
    end end
    return setmetatable({call = translate(redis.call), pcall = translate(redis.pcall)}, {__index = redis})
end)(tonumber(table.remove(ARGV)));
local server = redis;
"""
"""The offset is the script's last argument. In its source, each offset would fill the server's cache."""
_RUN_COMMAND: Final = b"return redis.pcall(unpack(ARGV))"
_HAS_TIME: Final = re.compile(r"TIME|H?P?EXPIRE(AT|TIME)|RESTORE|XADD|XCLAIM")
_LEAVES_IDLE: Final = ("OBJECT", "XINFO", "XPENDING", "XACK", "EXISTS", "TYPE", "TTL", "PTTL", "WATCH")
_CONSUMER_TIMES: Final = re.compile(
    rb"(name\r\n\$\d+\r\n(.*?)\r\n\$7\r\npending\r\n:\d+\r\n\$4\r\nidle\r\n:)(\d+)", re.DOTALL
)
_NESTED_IDLE_TIME: Final = re.compile(rb"(?is)\bidletime\b|\bxinfo\b.*\b(consumers|full)\b")
_TIME_IN_FUNCTION: Final = re.compile(
    rb"(?i)['\"](time|[ep]xat|h?p?expire(at|time)|absttl|xadd|idletime|xinfo)['\"]"
)


class Clock:
    def __init__(self) -> None:
        self.offset = 0
        """The milliseconds by which the server's clock is behind."""
        self.has_shown_real_time = False
        """Whether a client may have got a time that was not translated."""
        self.unknown_timers: set[str] = set()
        """The commands since the last `reset` that may have a timer which does not follow."""
        self.has_run_script = False
        self._used_at: dict[bytes, int] = {}
        """For each word that may be a key or a consumer, the offset at its last use."""
        self._has_timed_function = False

    def reset(self) -> None:
        self.offset = 0
        self.unknown_timers.clear()
        self.has_run_script = False
        self._used_at.clear()

    def translate(self, words: list[bytes], *, is_queued: bool) -> list[bytes]:
        """Return the command to send in place of a client's."""
        name = get_name(words)
        self.unknown_timers |= list_unknown_timers(words)
        self.has_run_script |= name in (*EVAL, "FCALL")
        if name == "FUNCTION":
            self._has_timed_function |= bool(_TIME_IN_FUNCTION.search(words[-1]))
        if not self.offset:
            return words
        if name not in _LEAVES_IDLE:
            self._used_at.update(dict.fromkeys(words, self.offset))
        self.has_shown_real_time |= self._shows_real_time(name, words, is_queued=is_queued)
        has_deadline = name in WITH_EXPIRY_OPTION and any(
            word.upper() in (b"EXAT", b"PXAT") for word in words
        )
        if has_deadline or _HAS_TIME.fullmatch(name):
            words = [b"EVAL", _RUN_COMMAND, b"0", *words]
        elif name not in EVAL or len(words) < 3:
            return words
        return [words[0], add_prelude(words[1], _PRELUDE), *words[2:], b"%d" % self.offset]

    def translate_reply(self, words: list[bytes], data: bytes) -> bytes:
        """Add the skipped time to the idle times of keys and consumers, which no command can set."""
        match [word.upper() for word in words[:2]]:
            case [b"OBJECT", b"IDLETIME"] if data.startswith(b":"):
                return b":%d\r\n" % (int(data[1:]) + self._count_skipped(words[2]) // 1000)
            case [b"XINFO", b"CONSUMERS"]:
                return _CONSUMER_TIMES.sub(
                    lambda one: b"%b%d" % (one[1], int(one[3]) + self._count_skipped(one[2])), data
                )
        return data

    def _count_skipped(self, word: bytes) -> int:
        return self.offset - self._used_at.get(word, 0)

    def _shows_real_time(self, name: str, words: list[bytes], *, is_queued: bool) -> bool:
        if name in ("FCALL", "FCALL_RO"):
            return self._has_timed_function
        if name in EVAL or (is_queued and name in ("OBJECT", "XINFO")):
            return bool(_NESTED_IDLE_TIME.search(b" ".join(words)))
        return name == "XINFO" and b"FULL" in map(bytes.upper, words[3:])
