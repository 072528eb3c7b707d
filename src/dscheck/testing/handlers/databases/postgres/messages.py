"""The messages of version 3.0 of the protocol: https://www.postgresql.org/docs/current/protocol.html."""

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple


class Sent:
    """The kinds of messages from a client."""

    BIND, CLOSE, DESCRIBE, EXECUTE, FLUSH, PARSE, SYNC = b"BCDEHPS"
    QUERY, FUNCTION_CALL, PASSWORD, TERMINATE = b"QFpX"
    COPY_DATA, COPY_DONE, COPY_FAIL = b"dcf"


class Reply:
    """The kinds of messages from the server."""

    PARSED, BOUND, CLOSED = b"123"
    PARAMETER_TYPES, COLUMNS, NO_COLUMNS = b"tTn"
    ROW, COMPLETE, EMPTY, SUSPENDED, COPY_IN = b"DCIsG"
    ERROR, NOTICE, NOTIFICATION, SETTING, READY = b"ENASZ"
    AUTHENTICATION, CANCEL_KEY, VERSION = b"RKv"


class Message(NamedTuple):
    kind: int
    body: bytes = b""


SYNC: Final = Message(Sent.SYNC)
FLUSH: Final = Message(Sent.FLUSH)
FIRST_USER_OID: Final = 16384


def encode(messages: Iterable[Message]) -> bytes:
    return b"".join(b"%c%b%b" % (kind, (len(body) + 4).to_bytes(4), body) for kind, body in messages)


def take_message(buffer: bytearray) -> Message | None:
    """Remove the first message from a buffer, if it is whole."""
    end = 1 + max(4, int.from_bytes(buffer[1:5]))
    if len(buffer) < end:
        return None
    message = Message(buffer[0], bytes(buffer[5:end]))
    del buffer[:end]
    return message


def encode_texts(*texts: str) -> bytes:
    return b"".join(text.encode(errors="surrogateescape") + b"\0" for text in texts)


class Reader:
    """Reads the fields of a message in turn. Text in any encoding survives `encode_texts`."""

    def __init__(self, body: bytes) -> None:
        self._body, self._offset = body, 0

    def read(self, size: int) -> bytes:
        self._offset += size
        return self._body[self._offset - size : self._offset]

    def read_number(self, size: int) -> int:
        return int.from_bytes(self.read(size))

    def read_numbers(self, size: int) -> list[int]:
        return [self.read_number(size) for _ in range(self.read_number(2))]

    def read_text(self) -> str:
        size = self._body.index(0, self._offset) + 1 - self._offset
        return self.read(size)[:-1].decode(errors="surrogateescape")

    def read_value(self) -> bytes | None:
        size = int.from_bytes(self.read(4), signed=True)
        return None if size < 0 else self.read(size)

    def read_values(self) -> list[bytes | None]:
        return [self.read_value() for _ in range(self.read_number(2))]


def read_column_types(description: Message) -> list[int]:
    reader, types = Reader(description.body), []
    for _ in range(reader.read_number(2)):
        reader.read_text()
        reader.read(6)  # the table and the column's number
        types.append(reader.read_number(4))
        reader.read(8)  # the size, the modifier and the format
    return types


def read_error(error: Message) -> dict[str, str]:
    """Return the fields of an error: C is its code, M its text, W its context, and R the server's routine."""
    return {field[0]: field[1:] for field in error.body.decode(errors="replace").split("\0") if field}


def build_error(code: str, text: str, severity: str = "ERROR") -> Message:
    return Message(Reply.ERROR, encode_texts(f"S{severity}", f"V{severity}", f"C{code}", f"M{text}", ""))


def build_greeting(settings: Mapping[str, str], cancel_key: bytes) -> list[Message]:
    return [
        Message(Reply.AUTHENTICATION, bytes(4)),
        *(Message(Reply.SETTING, encode_texts(*setting)) for setting in settings.items()),
        Message(Reply.CANCEL_KEY, cancel_key),
        Message(Reply.READY, b"I"),
    ]


def build_query(sql: str) -> Message:
    return Message(Sent.QUERY, encode_texts(sql))


def build_parse(name: str, sql: str, types: Iterable[int] = ()) -> list[Message]:
    """Return the messages that prepare a statement, in place of any other with this name."""
    oids = [oid.to_bytes(4) for oid in types]
    return [
        Message(Sent.CLOSE, b"S" + encode_texts(name)),
        Message(Sent.PARSE, encode_texts(name, sql) + len(oids).to_bytes(2) + b"".join(oids)),
    ]


def build_execute(name: str) -> list[Message]:
    """Return the messages that run a prepared statement without parameters, in a portal of the same name."""
    return [
        Message(Sent.BIND, encode_texts(name, name) + bytes(6)),
        Message(Sent.EXECUTE, encode_texts(name) + bytes(4)),
        Message(Sent.CLOSE, b"P" + encode_texts(name)),
    ]
