r"""Names the kind of a message by what it requests, without the ids and values that vary between calls.

>>> redis = Conversation()
>>> redis.name_request(0, b"*3\r\n$5\r\nBLPOP\r\n$7\r\njobs:17\r\n$1\r\n5\r\n")
'`BLPOP jobs:*`'
>>> redis.name_reply(5, b"*-1\r\n")
'an empty reply to `BLPOP jobs:*`'

A poor name only merges two points, or splits one. But saved plans name their points, so after a change to
these names, their replays miss those points.
"""

import re
from hashlib import sha1
from typing import Final

from dscheck.harness.plan import MILLISECOND

_MAX_GAP: Final = 15 * MILLISECOND
"""The longest time between two writes of one message. It allows for a stall of the thread."""
_EXAMINED_BYTES: Final = 4096
_MAX_NAME: Final = 60
_DIGEST_LENGTH: Final = 7
_REDIS: Final = re.compile(
    r"(?:\*1\r\n\$5\r\n(?i:MULTI)\r\n)?\*\d+\r\n\$\d+\r\n([\w.]+)\r\n(?:\$(\d{1,9})\r\n)?", re.ASCII
)
"""The first command other than MULTI, and the length of its first argument."""
_HTTP: Final = re.compile(r"([A-Z]+ /[^\s?]*)\S* HTTP/")
_SQL_PACKET: Final = re.compile(r"[PQ]\0.{3}|.{2}\0\0[\x03\x16]", re.DOTALL)
"""The head of a statement, in the protocols of PostgreSQL and MySQL."""
_PREPARED: Final = re.compile(r"(P\0.{3}|B\0.{3}\w*\0)([^\0]*)\0", re.DOTALL)
"""The name of the statement in PostgreSQL's messages Parse and Bind."""
_SQL_VERB: Final = re.compile(r"(?i)\b(SELECT|INSERT|UPDATE|DELETE|CALL)\b")
_SQL_TABLE: Final = re.compile(r"(?i)\b(?:FROM|INTO|UPDATE)\s+([\w.\"`]+)")
_WORD: Final = re.compile(r"[\w:./-]{2,}", re.ASCII)
_TOKEN: Final = re.compile(r"[0-9a-f-]{36}|[^\W_]+")
_EMPTY_REPLY: Final = re.compile(rb"\A(?:[$*]-1|\*0|_)\r\n\Z|(?:SELECT|UPDATE|DELETE) 0\0")
_FILE_VERBS: Final = {
    **dict.fromkeys(("open", "creat"), "creating or emptying"),
    **dict.fromkeys(("truncate", "fallocate"), "resizing"),
    **dict.fromkeys(("unlink", "rmdir"), "deleting"),
    "rename": "renaming",
    "link": "linking",
    "mkdir": "creating",
}
"""By a part of the name of a system call."""


class Conversation:
    """The messages of one connection. Requests come from the side that has opened it.

    A segment that only continues a message gets an empty name.
    """

    def __init__(self) -> None:
        self._statements: dict[str, str] = {}
        """The kind of each prepared statement."""
        self._request = "a new connection"
        """The first request since the last reply."""
        self._was_reply, self._last_time = True, -_MAX_GAP

    def name_request(self, time: int, data: bytes) -> str:
        words = "".join(filter(str.isprintable, self._summarise(data)[:_MAX_NAME])).strip()
        name = f"`{words}`" if words else f"under {1 << len(data).bit_length()} bytes"
        if self._was_reply:
            self._request = name
        is_rest = self._add_segment(time, is_reply=False) and (not words or name == self._request)
        return "" if is_rest else name

    def name_reply(self, time: int, data: bytes) -> str:
        if self._add_segment(time, is_reply=True):
            return ""
        is_empty = _EMPTY_REPLY.search(data[:_EXAMINED_BYTES])
        return f"{'an empty' if is_empty else 'the'} reply to {self._request}"

    def _add_segment(self, time: int, *, is_reply: bool) -> bool:
        """Return whether it directly follows another in the same direction."""
        follows = is_reply == self._was_reply and time - self._last_time < _MAX_GAP
        self._was_reply, self._last_time = is_reply, time
        return follows

    def _summarise(self, data: bytes) -> str:
        text = data[:_EXAMINED_BYTES].decode("latin-1")
        if command := _REDIS.match(text):
            argument = data[command.end() : command.end() + int(command[2] or 0)]
            return _summarise_redis(command[1].upper(), argument)
        if request := _HTTP.match(text):
            return mask_ids(request[1])
        if prepared := _PREPARED.match(text):
            if text.startswith("P"):
                self._statements[prepared[2]] = _summarise_sql(text[prepared.end() :])
            return self._statements.get(prepared[2], "")
        if head := _SQL_PACKET.match(text):
            return _summarise_sql(text[head.end() :])
        # Of an unknown protocol, only text has words. Binary or encrypted data would give random ones.
        start = text[:_MAX_NAME]
        return _list_first_words(start) if start.isascii() else ""


def _summarise_redis(command: str, argument: bytes) -> str:
    """A script has the same name, whether the client sends its text or its digest."""
    if command == "EVAL":
        command, argument = "EVALSHA", sha1(argument, usedforsecurity=False).hexdigest().encode()
    text = argument[:_MAX_NAME].decode(errors="replace")
    if command in ("AUTH", "HELLO"):
        return command  # the argument may be a password
    return f"{command} {text[:_DIGEST_LENGTH] if command == 'EVALSHA' else mask_ids(text)}"


def _summarise_sql(text: str) -> str:
    statement = text.lstrip("\0\1").partition("\0")[0]
    verb, table = _SQL_VERB.search(statement), _SQL_TABLE.search(statement)
    if verb and table:
        return f"{verb[1].upper()} {mask_ids(''.join(_WORD.findall(table[1])))}"
    return _list_first_words(statement)


def _list_first_words(text: str) -> str:
    words = (mask_ids(word) for word in _WORD.findall(text))
    return " ".join([word for word in words if word[0].isalpha()][:2])


def name_file_change(notice: bytes) -> str:
    r"""Name the event of a notice `CHANGE`.

    >>> name_file_change(b"renameat2\0data/log.17.new\0data/log")
    'renaming `log.*.new`'
    """
    call, path, *_ = notice.decode(errors="replace").split("\0")
    verb = next((verb for part, verb in _FILE_VERBS.items() if part in call), "writing")
    return f"{verb} `{mask_ids(path.rpartition('/')[2])}`"


def mask_ids(text: str) -> str:
    """Replace each UUID, and each word that has a digit, by a star."""
    return _TOKEN.sub(lambda token: token[0] if token[0].isalpha() else "*", text)
