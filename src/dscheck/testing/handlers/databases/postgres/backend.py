"""A connection to the server, with at most one batch of messages in progress."""

import select
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.postgres.messages import (
    FLUSH,
    SYNC,
    Message,
    Reader,
    Reply,
    Sent,
    build_execute,
    build_parse,
    build_query,
    encode,
    read_error,
    take_message,
)

HIDDEN_NAME: Final = "dscheck"
"""The name of hidden statements and portals. The unnamed ones belong to the client."""
_ANSWERED_BY_READY: Final = {Sent.SYNC, Sent.QUERY, Sent.FUNCTION_CALL}
_UNANSWERED: Final = {Sent.FLUSH, Sent.COPY_DATA}
_LAST_REPLIES: Final = {
    *(Reply.PARSED, Reply.BOUND, Reply.CLOSED),
    *(Reply.COLUMNS, Reply.NO_COLUMNS),
    *(Reply.COMPLETE, Reply.EMPTY, Reply.SUSPENDED),
}
"""In the extended protocol, one of these ends the reply to each message."""
_DROPS_PREPARED: Final = (b"DISCARD ALL\0", b"DEALLOCATE ALL\0")
"""The tags of the commands that remove all prepared statements."""
_READ_SIZE: Final = 1 << 16


class ServerError(DscheckError):
    """One of dscheck's own statements has failed."""


class Backend:
    def __init__(self, connection: socket.socket, pid: int, settings: Mapping[str, str]) -> None:
        self.pid = pid
        self.settings = settings
        """The settings that the server has reported at the login."""
        self.is_reusable = True
        self.has_timeouts = False
        """Whether `lock_timeout`, `statement_timeout` or `transaction_timeout` may be set."""
        self.is_busy = False
        self.is_paused = False
        """Whether it is busy, but waits for its turn: at a pause, or in a sleep."""
        self.may_pause = False
        self.is_closed = False
        self.is_copying = False
        """Whether the server waits for the data of a `COPY`."""
        self.status = b"I"
        """The status of the last ReadyForQuery: Idle, in a Transaction, or after an Error in one."""
        self.replies: list[Message] = []
        """The replies to the last batch, without ReadyForQuery."""
        self.error: Message | None = None
        self.announcements: list[Message] = []
        """Notifications and changed settings, which the client must get even after a hidden statement."""
        self._socket, self._poller = connection, select.poll()
        self._input, self._output = bytearray(), bytearray()
        self._awaits_ready = False
        self._unanswered = 0
        self._prepared: dict[str, Sequence[Message]] = {}
        """The messages that execute each of dscheck's own prepared statements."""
        connection.setblocking(False)

    @property
    def is_idle(self) -> bool:
        """Whether the last batch has left no transaction, not even an implicit one."""
        return self._awaits_ready and self.status == b"I"

    def send(self, messages: Sequence[Message]) -> None:
        """Begin a batch. Only its last message may be a Sync or a Query."""
        if not self.is_copying:
            self._awaits_ready = messages[-1].kind in _ANSWERED_BY_READY
        self._unanswered = sum(message.kind not in _UNANSWERED for message in messages)
        self.replies, self.error = [], None
        self.is_busy, self.is_copying = not self.is_closed, False
        self._output += encode(messages if self._awaits_ready else [*messages, FLUSH])

    def wait(self, milliseconds: int | None = None) -> bool:
        """Return True when the batch or the connection has ended, or False after so long a silence."""
        poller = self._poller
        try:
            while self.is_busy:
                if self._output:
                    # After a failed write, the server's last error can still be read.
                    with suppress(BlockingIOError, ConnectionError):
                        del self._output[: self._socket.send(self._output)]
                poller.register(self._socket, select.POLLIN | (select.POLLOUT if self._output else 0))
                if not (events := poller.poll(milliseconds)):
                    return False
                if events[0][1] != select.POLLOUT:
                    self._receive()
        except ConnectionError:
            self.close()
        return True

    def _receive(self) -> None:
        if not (data := self._socket.recv(_READ_SIZE)):
            raise ConnectionResetError
        self._input += data
        while message := take_message(self._input):
            if message.kind == Reply.READY:
                self.status, self.is_busy = message.body, False
            elif message.kind in (Reply.NOTIFICATION, Reply.SETTING):
                self.announcements.append(message)
            else:
                self._add_reply(message)

    def _add_reply(self, message: Message) -> None:
        self.replies.append(message)
        if message.kind == Reply.COMPLETE and message.body in _DROPS_PREPARED:
            self._prepared.clear()
        if message.kind == Reply.COPY_IN:
            self.is_busy, self.is_copying = False, True
        elif message.kind == Reply.ERROR:
            self.error = message
            self.is_busy, self.is_copying = True, False
            if not self._awaits_ready:  # the server sends the error first, and then releases its locks
                self._awaits_ready = True
                self._output += encode([SYNC])
        elif message.kind in _LAST_REPLIES and not self._awaits_ready:
            self._unanswered -= 1
            self.is_busy = self._unanswered > 0

    def run(self, messages: Sequence[Message]) -> list[str]:
        """Run a batch that no client can block, and return the first value of each row."""
        self.wait()  # Ctrl-C may have interrupted the previous one
        self.send(messages)
        self.wait()
        if self.is_closed:
            raise ConnectionResetError("PostgreSQL has closed the connection")
        if self.error:
            raise ServerError(read_error(self.error)["M"])
        values = (Reader(body).read_values()[0] for kind, body in self.replies if kind == Reply.ROW)
        return [(value or b"").decode(errors="replace") for value in values]

    def query(self, *statements: str) -> list[str]:
        """Run statements in one transaction."""
        return self.run([build_query(";".join(statements))])

    def query_prepared(self, *statements: str) -> list[str]:
        """Like `query`, but the server keeps the plans."""
        messages: list[Message] = []
        for sql in statements:
            if sql not in self._prepared:
                name = f"{HIDDEN_NAME}{len(self._prepared)}"
                self.run([*build_parse(name, sql), SYNC])
                self._prepared[sql] = build_execute(name)
            messages += self._prepared[sql]
        return self.run([*messages, SYNC])

    def run_hidden(self, *statements: str) -> list[str]:
        """Run statements in the client's transaction, which stays open even if it is implicit."""
        return self.run([message for sql in statements for message in _build_hidden(sql)])

    def run_hidden_prepared(self, sql: str) -> list[str]:
        """Like `run_hidden`, but the server keeps the plan."""
        definition: list[Message] = []
        if sql not in self._prepared:
            name = f"{HIDDEN_NAME}{len(self._prepared)}"
            definition, self._prepared[sql] = build_parse(name, sql), build_execute(name)
        return self.run([*definition, *self._prepared[sql]])

    def close(self) -> None:
        self.is_closed, self.is_busy = True, False
        with self._socket, suppress(OSError):
            self._socket.send(encode([Message(Sent.TERMINATE)]))


@lru_cache
def _build_hidden(sql: str) -> Sequence[Message]:
    close, parse = build_parse(HIDDEN_NAME, sql)
    return close, parse, *build_execute(HIDDEN_NAME), close
