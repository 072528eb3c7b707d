"""Serves one client of MySQL, with a connection of its own to the server."""

from __future__ import annotations

import struct
from collections import deque
from contextlib import closing
from math import inf
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.mysql.login import Capability, Login
from dscheck.testing.handlers.databases.mysql.packets import (
    Command,
    Reader,
    ServerStream,
    Status,
    Stream,
    build_error,
    build_query,
)
from dscheck.testing.handlers.databases.mysql.replies import Reply
from dscheck.testing.handlers.databases.mysql.server import Server
from dscheck.testing.handlers.databases.mysql.snapshot import Snapshot
from dscheck.testing.handlers.databases.mysql.statements import NamedLock, Statement, bind, split
from dscheck.testing.handlers.databases.mysql.values import Prepared
from dscheck.testing.handlers.databases.mysql.waits import Lock, Waits
from dscheck.testing.handlers.databases.sessions import Request, Session

_COMMANDS: Final = frozenset(Command)
_TIMEOUT_VARIABLES: Final = {Lock.ROW: "innodb_lock_wait_timeout", Lock.TABLE: "lock_wait_timeout"}
_SAFE_TIMEOUT: Final = 50
_REAL_TIMEOUT: Final = 999_983
"""The server gets this in place of a timeout below `_SAFE_TIMEOUT`, which then expires in virtual time."""
_TIMEOUT_ERROR: Final = build_error(1205, "Lock wait timeout exceeded; try restarting transaction")
_COMMITTING: Final = ("CREATE", "ALTER", "DROP", "RENAME", "TRUNCATE", "UNLOCK")
_WRITING: Final = ("INSERT", "UPDATE", "DELETE", "REPLACE")


class MysqlSession(Session):
    has_locked_tables: bool
    _may_hold_names: bool

    def __init__(self, server: Server, waits: Waits, snapshot: Snapshot) -> None:
        self.server, self.waits, self._snapshot = server, waits, snapshot
        self.id = 0
        self.timeouts: dict[Lock, int] = {}
        self.reply = Reply(Command.CLOSE_STATEMENT)
        """To the last command."""
        self._statement = Statement("")
        self._client = Stream()
        self._login = Login(server.version, server.client_password)
        self._output = bytearray(self._client.frame(self._login.greet()))
        self._unsent: deque[str] = deque()
        """The remaining statements of a query."""
        self._allows_several = self._is_lost = False
        self._reset_state()

    @property
    def may_hold_tables(self) -> bool:
        return self._is_in_transaction or self.has_locked_tables

    def receive(self, data: bytes) -> None:
        self._client.input += data

    def take_request(self) -> Request | None:
        try:
            while not self._unsent:
                if (payload := self._client.take()) is None:
                    return None
                if not self.id:
                    self._log_in(payload)
                elif payload[0] == Command.QUERY:
                    self._unsent.extend(self._split(payload[1:].decode(errors="surrogateescape")))
                else:
                    return self._interpret(payload)
            text = self._unsent.popleft()
            return self._create_request(build_query(text), text)
        except DscheckError as error:
            self._output += self._client.frame(build_error(1105, str(error)))
            raise

    def take_output(self) -> bytes:
        output, self._output = self._output, bytearray()
        return bytes(output)

    def abort(self) -> None:
        if self._is_in_transaction or self._status & Status.IN_TRANSACTION:
            self.roll_back()
        if self.has_locked_tables:
            self._run("UNLOCK TABLES")
        if self._may_hold_names:
            self._run("DO RELEASE_ALL_LOCKS()")
        while self._temporary_tables:
            self._run(f"DROP TEMPORARY TABLE IF EXISTS `{self._temporary_tables.pop()}`")
        self.has_locked_tables = self._may_hold_names = False

    def close(self) -> None:
        if not self.id:
            return
        del self.waits.clients[self.id]
        with closing(self._driver):
            if self.reply.is_complete:
                self.abort()
            else:
                self.waits.is_current = False
                self.server.kill(self.id)

    def save(self) -> None:
        if self._has_writes:
            raise DscheckError(
                "a client of MySQL has uncommitted writes when the test begins: commit them in the fixture"
            )
        self._temporary_tables.clear()

    def roll_back(self) -> None:
        self._run("ROLLBACK")
        self._status &= ~Status.IN_TRANSACTION
        self._is_in_transaction = self._has_writes = False

    def send(self, payload: bytes) -> None:
        self.reply, self.waits.is_current = Reply(payload[0]), False
        self._stream.send(payload)

    def read_reply(self, seconds: float | None) -> bool:
        try:
            while not self.reply.is_complete and (payload := self._stream.read(seconds)) is not None:
                self.reply.add(payload)
                if self.reply.is_complete:
                    self._follow_locks()
        except (OSError, EOFError):  # the caller may be serving another client
            self._is_lost = self.reply.is_complete = True
        return self.reply.is_complete

    def find_named_lock(self) -> NamedLock:
        if not (lock := self._statement.find_named_lock()):
            raise DscheckError(
                f"dscheck cannot see which lock `{self._statement.text}` waits for: "
                "use `SELECT GET_LOCK(name, seconds)`, with literals or parameters"
            )
        return lock

    def begin(self, payload: bytes, statement: Statement) -> None:
        self._statement = statement
        if not (statement.is_local or statement.may_end_transaction):
            self._snapshot.note(statement)
        self.send(payload)

    def finish(self, payload: bytes) -> None:
        """Pass on the complete reply to a client's command."""
        reply, statement = self.reply, self._statement
        if self._is_lost:
            raise EOFError
        if reply.error_code:
            self._unsent.clear()
        elif self._unsent:
            reply.announce_more_results()
        self._output += b"".join(map(self._client.frame, reply.payloads))
        if reply.error_code:
            return
        if payload[0] == Command.PREPARE:
            text = payload[1:].decode(errors="surrogateescape")
            self._prepared[reply.statement_id] = Prepared(text, reply.parameter_count)
        elif payload[0] == Command.RESET_CONNECTION:
            self._reset_state()
            self._take_over_timeouts()
        elif statement.verb == "SET" and "LOCK_WAIT_TIMEOUT" in statement.code:
            self._take_over_timeouts()
        elif name := statement.find_name("CREATE TEMPORARY TABLE"):
            self._temporary_tables.add(name)

    def _reset_state(self) -> None:
        self._status: int = Status.AUTOCOMMIT
        self._is_in_transaction = False
        """Whether an open transaction has had a step. Otherwise, its end is none."""
        self._has_writes = False
        self.has_locked_tables = False
        self._may_hold_names = False
        self._prepared: dict[int, Prepared] = {}
        self._temporary_tables: set[str] = set()

    def _log_in(self, payload: bytes) -> None:
        login = self._login
        replies = login.respond(payload)
        if login.is_accepted:
            self.server.require_own_database(login.database)
            collation = self.server.collations.get(login.collation, "utf8mb4_general_ci")
            self._driver = self.server.connect(client_flag=login.capabilities)
            self.id, self._stream = self._driver.thread_id(), ServerStream(self._driver._sock)
            self.waits.clients[self.id] = self
            self._allows_several = bool(login.capabilities & Capability.MULTI_STATEMENTS)
            self._run(f"SET NAMES '{collation.partition('_')[0]}' COLLATE '{collation}'")
            self._take_over_timeouts()
        self._output += b"".join(map(self._client.frame, replies))
        if login.is_refused:
            raise EOFError

    def _split(self, text: str) -> list[str]:
        has_unclear_quotes = self._status & Status.NO_BACKSLASH_ESCAPES and "\\" in text
        return split(text) if self._allows_several and not has_unclear_quotes else [text]

    def _interpret(self, payload: bytes) -> Request:
        """Return the request for a command other than a query."""
        command, reader = payload[0], Reader(payload[1:])
        if command not in _COMMANDS:
            raise DscheckError(f"dscheck does not support command {command} of MySQL's protocol: send SQL")
        number = reader.read_int(4)
        prepared = self._prepared.get(number)
        match command:
            case Command.EXECUTE if prepared:
                return self._create_request(payload, bind(prepared.text, prepared.read_parameters(payload)))
            case Command.SEND_LONG_DATA if prepared:
                index = reader.read_int(2)
                prepared.long_data[index] = prepared.long_data.get(index, b"") + reader.read()
            case Command.RESET_STATEMENT if prepared:
                prepared.long_data.clear()
            case Command.CLOSE_STATEMENT if prepared:
                del self._prepared[number]
            case Command.INIT_DB:
                self.server.require_own_database(payload[1:].decode(errors="replace"))
            case Command.SET_OPTION:
                self._allows_several = number == 0
            case Command.RESET_CONNECTION:
                is_step = self.may_hold_tables or self._may_hold_names
                return _Request(self, payload, Statement("ROLLBACK -- reset"), is_step=is_step)
            case Command.QUIT:
                raise EOFError
        return _Request(self, payload, Statement(""), is_step=False)

    def _create_request(self, payload: bytes, text: str) -> Request:
        statement = Statement(text)
        self.server.require_confined(statement)
        if statement.verb == "XA":
            raise DscheckError("dscheck cannot roll back XA transactions: use plain transactions in the test")
        is_step = self.may_hold_tables if statement.may_end_transaction else not statement.is_local
        return _Request(self, payload, statement, is_step=is_step)

    def _follow_locks(self) -> None:
        """Update what the session may hold, after a reply."""
        reply, statement = self.reply, self._statement
        if reply.status is not None:
            self._status = reply.status
        is_open = bool(self._status & Status.IN_TRANSACTION)
        if statement.may_end_transaction or statement.verb in _COMMITTING:
            self._is_in_transaction &= is_open and statement.verb not in ("BEGIN", "START")
        elif not statement.is_local:
            self._is_in_transaction = is_open or not self._status & Status.AUTOCOMMIT
        self._has_writes |= statement.verb in (*_WRITING, "CALL") or reply.changed_rows > 0
        self._has_writes &= self._is_in_transaction
        if statement.verb in ("LOCK", "UNLOCK"):
            self.has_locked_tables = statement.verb == "LOCK"
        self._may_hold_names |= "GET_LOCK" in statement.code or statement.verb in ("CALL", "EXECUTE")

    def _take_over_timeouts(self) -> None:
        [values] = self._run("SELECT @@" + ", @@".join(_TIMEOUT_VARIABLES.values()))
        for (lock, variable), seconds in zip(_TIMEOUT_VARIABLES.items(), map(int, values), strict=True):
            if seconds != _REAL_TIMEOUT:
                self.timeouts[lock] = seconds
            if 0 < seconds < _SAFE_TIMEOUT:
                self._run(f"SET {variable} = {_REAL_TIMEOUT}")

    def _run(self, text: str) -> list[list[str]]:
        """Run a statement that the client does not see."""
        self.begin(build_query(text), Statement(""))
        self.read_reply(None)
        if self._is_lost or self.reply.error_code:
            raise EOFError
        return self.reply.rows or []


class _Request(Request):
    def __init__(self, session: MysqlSession, payload: bytes, statement: Statement, *, is_step: bool) -> None:
        self._session, self._payload, self._statement, self.is_step = session, payload, statement, is_step
        self.text = statement.text.strip().encode(errors="surrogateescape").decode(errors="backslashreplace")
        self._lock: Lock | None = None

    def send(self) -> None:
        self._session.waits.settle()
        self._session.begin(self._payload, self._statement)

    def poll(self) -> bool:
        session = self._session
        while lock := session.waits.settle().get(session.id):
            if seconds := self._find_timeout(lock):
                self._lock, self.timeout = lock, None if seconds == inf else seconds
                return False
            session.waits.is_current = False  # with a timeout of 0, the error is on its way
        self._finish()
        return True

    def expire(self) -> None:
        session = self._session
        session.server.owner.run(f"KILL QUERY {session.id}")
        session.waits.is_current = False
        session.read_reply(None)
        if self._lock is Lock.NAMED:
            self._retry_without_waiting()
        elif session.reply.error_code:
            session.reply.payloads[-1] = _TIMEOUT_ERROR
        self._finish()
        if self._lock is Lock.ROW and session.server.owner.run("SELECT @@innodb_rollback_on_timeout")[0][0]:
            session.roll_back()

    def _find_timeout(self, lock: Lock) -> float:
        if lock is Lock.NAMED:
            return self._session.find_named_lock().seconds
        seconds = self._statement.find_timeout()
        return self._session.timeouts[lock] if seconds is None else seconds

    def _retry_without_waiting(self) -> None:
        """Get the result of a timeout from GET_LOCK, which has returned NULL or an error when interrupted."""
        session = self._session
        interrupted, query = session.reply, build_query(session.find_named_lock().attempt)
        if self._payload[0] == Command.QUERY:
            reply = self._call(query)
        else:
            statement_id = self._call(bytes([Command.PREPARE]) + query[1:]).statement_id
            reply = self._call(struct.pack("<BIxI", Command.EXECUTE, statement_id, 1))
            self._call(struct.pack("<BI", Command.CLOSE_STATEMENT, statement_id))
        if reply.rows and len(interrupted.payloads) > (end := 1 + len(reply.rows[0])):
            reply.payloads[:end] = interrupted.payloads[:end]  # the names of columns contain the timeout
        session.reply = reply

    def _call(self, payload: bytes) -> Reply:
        self._session.send(payload)
        self._session.read_reply(None)
        return self._session.reply

    def _finish(self) -> None:
        self.result = self._session.reply.describe(counts_rows=self._statement.verb in _WRITING)
        self._session.finish(self._payload)
