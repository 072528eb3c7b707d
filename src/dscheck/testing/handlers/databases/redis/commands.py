"""Which commands are steps or can block, and their text in reports."""

import re
from hashlib import sha1
from math import inf
from typing import Final

from dscheck.common.resp import Error

SUBSCRIPTIONS: Final = frozenset(
    {"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"}
)
EVAL: Final = ("EVAL", "EVAL_RO")
EVALSHA: Final = ("EVALSHA", "EVALSHA_RO")
WITH_EXPIRY_OPTION: Final = ("SET", "GETEX", "MSETEX", "INCREX", "HSETEX", "HGETEX")
UNSUPPORTED: Final = frozenset(
    {"MONITOR", "SYNC", "PSYNC", "REPLICAOF", "SLAVEOF", "FAILOVER", "MIGRATE", "SHUTDOWN"}
    | {"CLIENT REPLY", "CLIENT PAUSE", "CLIENT TRACKING", "SCRIPT DEBUG"}
)
_NO_STEPS: Final = frozenset(
    {"AUTH", "HELLO", "SELECT", "PING", "ECHO", "QUIT", "INFO", "COMMAND", "CLIENT", "CONFIG", "SCRIPT"}
    | {"MULTI", "DISCARD", "UNWATCH"}
)
_CONTAINERS: Final = ("CLIENT", "CONFIG", "SCRIPT", "PUBSUB", "MEMORY")
_TIMEOUT_POSITIONS: Final = {
    **dict.fromkeys(("BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BZPOPMIN", "BZPOPMAX"), -1),
    **dict.fromkeys(("BLMPOP", "BZMPOP"), 1),
}
_STREAM_OPTION_SIZES: Final = {b"GROUP": 3, b"NOACK": 1}
"""The number of words of the options of a stream read that do not have two."""


def get_name(words: list[bytes]) -> str:
    """Return a name such as "GET" or "SCRIPT LOAD"."""
    name = words[0].upper().decode(errors="replace")
    return b" ".join(words[:2]).upper().decode(errors="replace") if name in _CONTAINERS else name


def is_step(name: str) -> bool:
    return name.partition(" ")[0] not in _NO_STEPS or name in ("CLIENT UNBLOCK", "CLIENT KILL")


def sets_time_to_live(words: list[bytes]) -> bool:
    name = get_name(words)
    if name in EVAL:
        return bool(re.search(rb"(?i)['\"](h?p?expire(at)?|p?setex|[ep]x(at)?)['\"]", b" ".join(words[1:2])))
    if name in WITH_EXPIRY_OPTION:
        return any(word.upper() in (b"EX", b"PX", b"EXAT", b"PXAT") for word in words[2:])
    return bool(re.fullmatch("H?P?EXPIRE(AT)?|P?SETEX", name))


def hash_script(source: bytes) -> bytes:
    return sha1(source, usedforsecurity=False).hexdigest().encode()


def add_prelude(source: bytes, prelude: bytes) -> bytes:
    """Put Lua code before that of a script. It gets no line of its own, so errors keep their line numbers."""
    start = source.find(b"\n") + 1 if source.startswith(b"#!") else 0
    return source[:start] + b" ".join(prelude.split()) + source[start:]


def remove_timeout(words: list[bytes]) -> float | None:
    """Make a blocking command wait forever, and return its seconds. Return None for any other command."""
    name = get_name(words)
    try:
        if name in ("XREAD", "XREADGROUP"):
            position = _find_block_option(words) + 1
            seconds = int(words[position]) / 1000
        else:
            position = _TIMEOUT_POSITIONS[name]
            seconds = float(words[position])
    except LookupError, ValueError:
        return None
    if not 0 <= seconds < inf:  # the server will reject it
        return None
    words[position] = b"0"
    return seconds


def _find_block_option(words: list[bytes]) -> int:
    position = 1
    while (option := words[position].upper()) != b"STREAMS":
        if option == b"BLOCK":
            return position
        position += _STREAM_OPTION_SIZES.get(option, 2)
    raise LookupError


def describe_command(words: list[bytes]) -> str:
    if get_name(words) in EVAL and len(words) > 1:
        words = [words[0], b" ".join(words[1].split()), *words[2:]]
    return " ".join(word.decode() if re.fullmatch(rb"[!-~]+", word) else _quote(word) for word in words)


def describe_reply(value: object) -> str:
    match value:
        case None:
            return "nil"
        case Error(message):
            return f"error: {message}"
        case bytes():
            return _quote(value)
        case list():
            return f"[{', '.join(map(describe_reply, value))}]"
    return str(value)


def _quote(word: bytes) -> str:
    try:
        return repr(word.decode())
    except UnicodeDecodeError:
        return repr(word)
