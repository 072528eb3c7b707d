"""A client of Redis and Valkey, and the meaning of their error replies.

A history may record an operation as failed only if it certainly had no effect. So only known errors count as
such refusals, and all others leave the outcome unknown. Redis does not roll back, so the same error may prove
nothing if it comes from a script:

>>> _is_refusal(["INCR"], "WRONGTYPE Operation against a key holding the wrong kind of value")
True
>>> _is_refusal(["EVAL"], "WRONGTYPE Operation against a key holding the wrong kind of value")
False

A script can also return an error with any code, after it has written:

>>> _is_refusal(["EVAL"], "DENIED over the limit")
False

Implementing the protocol is shorter than adapting a library's sockets and errors.
"""

import re
import socket
from collections.abc import Sequence
from typing import Any, Final

from dscheck.common.resp import RESP_2, Error, encode, read_value
from dscheck.recording.systems.system import NoEffect

_SERVER_REFUSAL: Final = re.compile(
    r"(READONLY|LOADING|OOM|NOAUTH|MASTERDOWN|EXECABORT|BUSY|MISCONF|NOREPLICAS|DENIED|NOSCRIPT"
    r"|MOVED|ASK|TRYAGAIN|CLUSTERDOWN|CROSSSLOT)\b"
    r"|ERR max number of clients"
)
"""Errors that depend on the server's state."""
_SCRIPT_REFUSAL: Final = re.compile(
    r"READONLY (You can't write against a read only|Can not run script with write flag)"
    r"|LOADING \w+ is loading the dataset"
    r"|OOM (command not allowed when used memory|allow-oom flag is not set)"
    r"|NOAUTH Authentication required"
    r"|MASTERDOWN Link with \w+ is down"
    r"|BUSY \w+ is busy running a"
    r"|MISCONF (\w+ is configured to|Errors writing to the AOF)"
    r"|NOREPLICAS Not enough good"
    r"|DENIED \w+ is running in protected mode"
    r"|NOSCRIPT No matching script"
    r"|(MOVED|ASK) \d+ \S*:\d+$"
    r"|TRYAGAIN Multiple keys request during rehashing"
    r"|CLUSTERDOWN (The cluster is down|Hash slot not served)"
    r"|CROSSSLOT Keys in request don't hash"
    r"|ERR (max number of clients|Error compiling script)"
    r"|ERR Error running script .{0,200}: -(READONLY|OOM|MISCONF|NOREPLICAS) "  # before Redis 7
)
"""The same in the server's own words. A script gets these before its first write, or does not start."""
_COMMAND_REFUSAL: Final = re.compile(
    r"(WRONGTYPE|NOPERM|BUSYKEY|BUSYGROUP|NOGROUP)\b"
    r"|ERR (unknown (sub)?command|wrong number of arg|syntax error|(hash )?value is (not an?|out of range)"
    r"|invalid (stream id|expire time)|no such key|index out of range|increment or decrement would overflow"
    r"|the ID specified in XADD)",
    re.IGNORECASE,
)
"""Errors with which one command is rejected. A script may have written before it gets one."""
_SCRIPT_COMMANDS: Final = frozenset({"EVAL", "EVALSHA", "FCALL"})
_SETUP_COMMANDS: Final = frozenset({"AUTH", "SELECT", "HELLO", "INFO", "COMMAND", "SCAN"})
"""These commands change no data, so any error from them is a refusal."""


class ErrorReply(OSError):  # noqa: N818 - the protocol's term
    """An error reply after which the command may have taken effect, such as a proxy's timeout."""


class RespConnection:
    """A connection that speaks RESP 2. Bytes that are not UTF-8 survive as surrogates."""

    def __init__(self, connection: socket.socket) -> None:
        self._socket = connection
        self._reader = connection.makefile("rb")

    def execute(self, *words: object) -> Any:
        """Return the reply to a command. Raises NoEffect on a known refusal, and OSError if indeterminate."""
        self._socket.sendall(encode(map(str, words)))
        reply = read_value(self._reader, RESP_2)
        if isinstance(reply, Error) and _is_refusal(words, reply.message):
            raise NoEffect(reply.message)
        return _decode(reply)

    def close(self) -> None:
        self._reader.close()
        self._socket.close()


def _is_refusal(words: Sequence[object], message: str) -> bool:
    """Return whether an error reply proves that the command with these words changed nothing."""
    command = str(words[0]).upper()
    if command in _SCRIPT_COMMANDS:
        code = message.partition(" ")[0]
        may_be_own_error = code != "ERR" and any(code in str(word) for word in words)
        return bool(_SCRIPT_REFUSAL.match(message)) and not may_be_own_error
    return command in _SETUP_COMMANDS or bool(
        _SERVER_REFUSAL.match(message) or _COMMAND_REFUSAL.match(message)
    )


def _decode(reply: Any) -> Any:
    """Return a reply with its strings as text. Raises ErrorReply if it is or contains an error.

    An error within the reply to EXEC, which runs a transaction, leaves the outcome unknown too: Redis does
    not roll back, so the other commands of the transaction have run.
    """
    if isinstance(reply, bytes):
        return reply.decode(errors="surrogateescape")
    if isinstance(reply, list):
        return list(map(_decode, reply))
    if isinstance(reply, Error):
        raise ErrorReply(reply.message)
    return reply
