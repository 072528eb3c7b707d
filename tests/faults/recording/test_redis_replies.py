"""Which of Redis's replies are definite failures."""

from __future__ import annotations

import socket
from contextlib import closing
from typing import Any

import pytest

from dscheck.recording.systems.key_value.resp import RespConnection
from dscheck.recording.systems.system import NoEffect


def execute(command: str, reply: str) -> Any:
    """Return the result of a command that gets this reply, and check that all of it was read."""
    client, server = socket.socketpair()
    with server, closing(RespConnection(client)) as connection:
        server.sendall(f"{reply}\r\n+PONG\r\n".encode())
        try:
            return connection.execute(*command.split())
        finally:
            assert connection.execute("PING") == "PONG"


@pytest.mark.parametrize(
    ("command", "reply", "error"),
    [
        ("SET", "-READONLY You can't write against a read only replica.", NoEffect),
        ("SET", "-MOVED 1 127.0.0.1:1", NoEffect),
        ("INCR", "-ERR value is not an integer or out of range", NoEffect),
        ("EXEC", "-EXECABORT Transaction discarded", NoEffect),
        ("EVAL", "-LOADING Redis is loading the dataset in memory", NoEffect),
        ("EVAL", "-READONLY You can't write against a read only replica. script: 1f", NoEffect),
        ("EVAL", "-ERR Error running script (call to f_1): @user_script:1: -READONLY You can't", NoEffect),
        ("FCALL", "-MOVED 1 127.0.0.1:1", NoEffect),
        ("EVAL", "-DENIED over the limit", OSError),
        ("EVALSHA", "-READONLY account", OSError),
        ("FCALL", "-MOVED to the archive", OSError),
        ("EVAL return{err=ARGV[1]} 0 LOADING", "-LOADING Redis is loading the dataset in memory", OSError),
        ("SET", "-upstream failure", OSError),
        ("SET", "-TIMEOUT no reply from leader", OSError),
        ("SET", "-ERR connection reset", OSError),
        ("eval", "-WRONGTYPE Operation against a key", OSError),
        ("EXEC", "*3\r\n+OK\r\n-WRONGTYPE Operation against a key\r\n:1", OSError),
        ("GET", "$many", OSError),
        ("GET", "$-2", OSError),
        ("GET", "# not RESP 2", OSError),
    ],
)
def test_only_known_refusals_are_definite(command: str, reply: str, error: type[Exception]) -> None:
    with pytest.raises(error):
        execute(command, reply)


def test_nil_array_differs_from_an_empty_one() -> None:
    assert (execute("EXEC", "*-1"), execute("EXEC", "*0")) == (None, [])
