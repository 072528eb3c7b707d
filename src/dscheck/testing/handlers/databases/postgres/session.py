"""A client's connection to the relay: it either logs in, or cancels the request of another."""

from secrets import compare_digest, token_bytes
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.postgres.conversation import Conversation, Requests, read_message
from dscheck.testing.handlers.databases.postgres.exchange import Exchange
from dscheck.testing.handlers.databases.postgres.messages import (
    Message,
    Reply,
    build_error,
    build_greeting,
    encode,
    encode_texts,
)
from dscheck.testing.handlers.databases.postgres.server import Server
from dscheck.testing.handlers.databases.sessions import Request, Session

_VERSION: Final = 3 << 16
_CANCEL: Final = 80877102
_ENCRYPTION_REQUESTS: Final = (80877103, 80877104)
_PASSWORD_REQUEST: Final = Message(Reply.AUTHENTICATION, (3).to_bytes(4))
_STARTUP_SIZES: Final = range(8, 10_000)


class PostgresSession(Session):
    """`sessions` has all that have logged in, by the key with which their requests are canceled."""

    def __init__(self, server: Server, sessions: dict[bytes, PostgresSession]) -> None:
        self.conversation: Conversation | None = None
        self._server, self._sessions = server, sessions
        self._input, self._output = bytearray(), bytearray()
        self._cancel_key = b""
        self._requests = self._serve()
        self._request: Exchange | None = None

    def receive(self, data: bytes) -> None:
        self._input += data

    def count_unread(self) -> int:
        return len(self._input)

    def take_request(self) -> Request | None:
        try:
            self._request = next(self._requests)
        except DscheckError as error:
            self._output += self.take_output() + encode([build_error("0A000", str(error), "FATAL")])
            raise
        self.is_subscribed = bool(self.conversation and self.conversation.is_subscribed)
        return self._request

    def take_output(self) -> bytes:
        output = bytes(self._output)
        self._output.clear()
        return output + encode(self.conversation.take_output()) if self.conversation else output

    def pass_time(self, seconds: float) -> None:
        if self.conversation:
            self.conversation.pass_time(seconds)

    def list_unknown_timeouts(self) -> list[str]:
        return self.conversation.list_unknown_timeouts() if self.conversation else []

    def check_idle_time(self, seconds: float) -> bool:
        return bool(self.conversation and self.conversation.check_idle_time(seconds))

    def abort(self) -> None:
        if self.conversation:
            self.conversation.abort()

    def close(self) -> None:
        if self.conversation:
            del self._sessions[self._cancel_key]
            self.conversation.note_close()
            self._server.release(self.conversation.backend)

    def _serve(self) -> Requests[None]:
        code, body = yield from self._read_startup()
        while code in _ENCRYPTION_REQUESTS:
            self._output += b"N"
            code, body = yield from self._read_startup()
        if code == _CANCEL and (target := self._sessions.get(body)) and target._request:
            target._request.is_canceled = True
        if code >> 16 != _VERSION >> 16:
            raise EOFError
        backend = self._server.acquire((yield from self._log_in(code, body)))
        self.conversation = Conversation(self._server, backend, self._input)
        self._cancel_key = backend.pid.to_bytes(4) + token_bytes(4)
        self._sessions[self._cancel_key] = self
        self._output += encode(build_greeting(backend.settings, self._cancel_key))
        yield from self.conversation.serve()

    def _read_startup(self) -> Requests[tuple[int, bytes]]:
        while len(self._input) < 4:
            yield None
        if (size := int.from_bytes(self._input[:4])) not in _STARTUP_SIZES:
            raise EOFError
        while len(self._input) < size:
            yield None
        packet = bytes(self._input[:size])
        del self._input[:size]
        return int.from_bytes(packet[4:8]), packet[8:]

    def _log_in(self, version: int, body: bytes) -> Requests[dict[str, str]]:
        """Check the password, the user and the database, and return the other start-up parameters."""
        server = self._server
        texts = body[:-1].decode(errors="replace").split("\0")
        parameters = dict(zip(texts[::2], texts[1::2], strict=False))
        extensions = [name for name in parameters if name.startswith("_pq_.")]
        if version != _VERSION or extensions:
            supported = _VERSION.to_bytes(4) + len(extensions).to_bytes(4) + encode_texts(*extensions)
            self._output += encode([Message(Reply.VERSION, supported)])
        self._output += encode([_PASSWORD_REQUEST])
        password = yield from read_message(self._input)
        if not compare_digest(password.body, encode_texts(server.password)):
            text = "password authentication failed: connect with the database's `url`"
            self._output += encode([build_error("28P01", text, "FATAL")])
            raise EOFError
        for name, expected in (("user", server.user), ("database", server.database)):
            if (given := parameters.pop(name, "")) != expected:
                raise DscheckError(
                    f"a client of PostgreSQL names the {name} {given!r}, but dscheck's is {expected!r}: "
                    "connect with the database's `url`"
                )
        if "replication" in parameters:
            raise DscheckError("the relay does not support PostgreSQL's replication: read the tables instead")
        return {name: value for name, value in parameters.items() if name not in extensions}
