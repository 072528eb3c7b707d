r"""Read and write RESP 2 and 3, the protocol of Redis and Valkey.

>>> from io import BytesIO
>>> encode(["GET", "x"])
b'*2\r\n$3\r\nGET\r\n$1\r\nx\r\n'
>>> read_value(BytesIO(b"*3\r\n+OK\r\n$1\r\nx\r\n-ERR no\r\n"))
['OK', b'x', Error(message='ERR no')]
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final, Protocol

RESP_2: Final = "+-:$*"
RESP_3: Final = RESP_2 + ",#(_=!~>%"
"""The types of values in each version of the protocol, as the characters with which they begin."""
_OTHER_PROTOCOL: Final = "the data is not in the Redis protocol"


@dataclass(frozen=True)
class Error:
    message: str


class IncompleteError(ConnectionError):
    """The stream ends within a value."""


class Stream(Protocol):
    def read(self, size: int, /) -> bytes: ...

    def readline(self) -> bytes: ...


def encode(words: Iterable[object]) -> bytes:
    parts = [
        word if isinstance(word, bytes) else str(word).encode(errors="surrogateescape") for word in words
    ]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


def read_value(stream: Stream, kinds: str = RESP_3) -> Any:
    """Read one whole value. Raises ConnectionError if it is incomplete, or its type is not among `kinds`.

    Strings are bytes, a status such as OK is text, and a map is a flat list, as in RESP 2.
    """
    line = stream.readline()
    if not line.endswith(b"\n"):
        raise IncompleteError("the server closed the connection")
    kind, text = chr(line[0]), line[1:-2].decode(errors="surrogateescape")
    if kind not in kinds or not line.endswith(b"\r\n"):
        raise ConnectionError(_OTHER_PROTOCOL)
    if kind in "+,#":  # a status, a double, a Boolean
        return text
    if kind == "-":
        return Error(line[1:-2].decode(errors="replace"))
    if kind == "_":
        return None
    if not text.removeprefix("-").isdecimal():
        raise ConnectionError(_OTHER_PROTOCOL)
    number = int(text)
    if kind in ":(":  # an integer, a big one
        return number
    # The number is a length, which is -1 for null.
    if number == -1:
        return None
    if number < 0:
        raise ConnectionError(_OTHER_PROTOCOL)
    if kind in "*~>%":  # an array, a set, a push, a map
        return [read_value(stream, kinds) for _ in range(2 * number if kind == "%" else number)]
    data = stream.read(number + 2)  # a string, a verbatim string, a long error
    if len(data) < number + 2:
        raise IncompleteError("the server closed the connection")
    if not data.endswith(b"\r\n"):
        raise ConnectionError(_OTHER_PROTOCOL)
    return data[:-2]
