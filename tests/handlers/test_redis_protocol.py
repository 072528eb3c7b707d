"""The parts of the relay for Redis that need no server."""

import pytest

from dscheck.common.resp import Error
from dscheck.testing.handlers.databases.redis.commands import describe_command, describe_reply, remove_timeout
from dscheck.testing.handlers.databases.redis.protocol import take_message


@pytest.mark.parametrize(
    ("data", "value"),
    [
        (b"*3\r\n$4\r\na\r\nb\r\n$-1\r\n:-1\r\n", [b"a\r\nb", None, -1]),
        (b"%1\r\n+a\r\n~2\r\n,1.5\r\n_\r\n", ["a", ["1.5", None]]),
        (b">2\r\n=5\r\ntxt:a\r\n*0\r\n", [b"txt:a", []]),
        (b"-ERR no\r\n", Error("ERR no")),
    ],
)
def test_message_is_taken_only_when_complete(data, value):
    assert not any(take_message(bytearray(data[:size])) for size in range(len(data)))
    buffer = bytearray(data + b"+next")
    assert take_message(buffer) == (value, data)
    assert buffer == b"+next"


def test_other_protocol_is_an_error():
    with pytest.raises(ConnectionError, match="not in the Redis protocol"):
        take_message(bytearray(b"HTTP/1.1 400 Bad Request\r\n"))


@pytest.mark.parametrize(
    ("command", "seconds", "sent"),
    [
        (b"blpop a b 1.5", 1.5, b"blpop a b 0"),
        (b"BLMPOP 2 1 a LEFT", 2, b"BLMPOP 0 1 a LEFT"),
        (
            b"XREADGROUP GROUP block 7 BLOCK 500 STREAMS a >",
            0.5,
            b"XREADGROUP GROUP block 7 BLOCK 0 STREAMS a >",
        ),
        (b"XREAD STREAMS block 5", None, b"XREAD STREAMS block 5"),
        (b"BLPOP a -1", None, b"BLPOP a -1"),
    ],
)
def test_timeout_is_removed(command, seconds, sent):
    words = command.split()
    assert remove_timeout(words) == seconds
    assert words == sent.split()


def test_descriptions():
    assert describe_command([b"MSET", b"a b", b"", b"c", b"\xff"]) == r"MSET 'a b' '' c b'\xff'"
    assert describe_reply([1, None, b"a", Error("ERR no")]) == "[1, nil, 'a', error: ERR no]"
