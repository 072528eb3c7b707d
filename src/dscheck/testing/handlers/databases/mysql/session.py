"""Serves one client of MySQL, with a connection of its own to the server.

Others can run between a statement and its automatic commit. So it gets a hidden transaction, and the client
gets its reply after the commit. They can also run after the commit with which a definition begins.
"""

import re
import struct
from collections import deque
from contextlib import closing
from functools import partial
from math import inf
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Trait
from dscheck.testing.handlers.databases.footprints import UNKNOWN, Footprint
from dscheck.testing.handlers.databases.mysql.diagnostics import Diagnostics
from dscheck.testing.handlers.databases.mysql.footprints import SharedSchema, Tracker
from dscheck.testing.handlers.databases.mysql.login import Capability, Login
from dscheck.testing.handlers.databases.mysql.packets import (
    FILE_REQUEST,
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
from dscheck.testing.handlers.databases.routines import MAX_PAUSES, describe_pause, find_sleep
from dscheck.testing.handlers.databases.sessions import Request, Session

_COMMANDS: Final = frozenset(Command)
_TIMEOUT_VARIABLES: Final = {Lock.ROW: "innodb_lock_wait_timeout", Lock.TABLE: "lock_wait_timeout"}
_MARIADB_LIMITS: Final = (
    "@@max_statement_time, @@wait_timeout, "
    "@@idle_transaction_timeout, @@idle_readonly_transaction_timeout, @@idle_write_transaction_timeout"
)
_MYSQL_LIMITS: Final = "@@max_execution_time / 1000, @@wait_timeout"
_TIME_VARIABLE: Final = re.compile(r"(?<![\w@])(?:@@)?((?:\w+_)?timeout\w*|\w+_time) ?:?=")
_KNOWN_TIME_VARIABLES: Final = frozenset(
    {*_TIMEOUT_VARIABLES.values(), *re.findall(r"@@(\w+)", _MARIADB_LIMITS + _MYSQL_LIMITS)}
    | {"interactive_timeout", "long_query_time", "net_read_timeout", "net_write_timeout"}
)
"""The relay follows those of the first line. The others end no wait and no idle session."""
_SAFE_TIMEOUT: Final = 50
_REAL_TIMEOUT: Final = 999_983
"""The server gets this in place of a timeout below `_SAFE_TIMEOUT`, which then expires in virtual time."""
_TIMEOUT_ERROR: Final = build_error(1205, "Lock wait timeout exceeded; try restarting transaction")
_MARIADB_TOO_LONG: Final = build_error(
    1969, "Query execution was interrupted (max_statement_time exceeded)", "70100"
)
_MYSQL_TOO_LONG: Final = build_error(
    3024, "Query execution was interrupted, maximum statement execution time exceeded"
)
_COMMIT: Final = "COMMIT AND NO CHAIN NO RELEASE"
_SYNTAX_ERROR: Final = 1064
_COMMITTING: Final = ("CREATE", "ALTER", "DROP", "RENAME", "TRUNCATE", "UNLOCK")
_KILL: Final = re.compile(r"KILL (?:HARD |SOFT )?(?:QUERY |CONNECTION )?(\d+)")


class Limits(NamedTuple):
    """In seconds; 0 for none."""

    statement: float = 0
    idle: float = 0
    idle_transaction: float = 0
    idle_reader: float = 0
    idle_writer: float = 0


class MysqlSession(Session):
    has_locked_tables: bool
    _may_hold_names: bool

    def __init__(
        self, server: Server, waits: Waits, snapshot: Snapshot, schema: SharedSchema, password: str
    ) -> None:
        """The client must log in with `password`, unless that is empty."""
        self.server, self.waits, self._snapshot = server, waits, snapshot
        self._socket, self.id = server.open_socket()
        self._tracker = Tracker(schema, partial(server.has_read_view, self.id))
        self.is_paused = self._may_pause = False
        self.sleep: float | None = None
        self.next_request: Request | None = None
        """The next step of the client's present command."""
        self.diagnostics = Diagnostics(self.call)
        self.timeouts: dict[Lock, int] = {}
        self.limits = Limits()
        self.reply = Reply(Command.CLOSE_STATEMENT)
        """To the last command."""
        self._statement = Statement("")
        self._client = Stream()
        self._login = Login(server.version, password)
        self._output = bytearray(self._client.frame(self._login.greet(self.id)))
        self._login_replies: list[bytes] = []
        """The replies to a change of the user, which the client gets once its session is reset."""
        self._unsent: deque[str] = deque()
        """The remaining statements of a query."""
        self._file: list[bytes] | None = None
        """The packets for `LOAD DATA LOCAL`. They are fetched first, so that the statement is one step."""
        self._allows_several = self._is_lost = False
        self._reset_state()

    @property
    def may_hold_tables(self) -> bool:
        return self._is_in_transaction or self.has_locked_tables

    def receive(self, data: bytes) -> None:
        self._client.input += data

    def count_unread(self) -> int:
        return len(self._client.input)

    def take_request(self) -> Request | None:
        if request := self.next_request:
            self.next_request = None
            return request
        try:
            while not self._unsent:
                if (payload := self._client.take()) is None:
                    return None
                if not self._login.is_accepted or payload[0] == Command.CHANGE_USER:
                    if reset := self._log_in(payload):
                        return reset
                elif payload[0] == Command.KILL:
                    self._unsent.append(f"KILL {Reader(payload[1:]).read_int(4)}")
                elif payload[0] == Command.QUERY:
                    self._unsent.extend(self._split(payload[1:].decode(errors="surrogateescape")))
                else:
                    return self._interpret(payload)
            if not self._fetch_file(self._unsent[0]):
                return None
            text = self._unsent.popleft()
            sent_text = self.server.routines.rewrite(self.diagnostics.rewrite(text))
            return self._create_request(build_query(sent_text), text)
        except DscheckError as error:
            self._output += self._client.frame(build_error(1105, str(error)))
            raise

    def _fetch_file(self, text: str) -> bool:
        """Return whether the client has sent the file that a statement loads, or that needs none."""
        if not self._login.capabilities & Capability.LOCAL_FILES:
            return True
        if self._file is None:
            if (name := Statement(text).find_local_file()) is None:
                return True
            self._file = []
            self._output += self._client.frame(FILE_REQUEST + name.encode(errors="surrogateescape"))
        while not self._file or self._file[-1]:  # an empty packet ends it
            if (payload := self._client.take()) is None:
                return False
            self._file.append(payload)
        return True

    def take_output(self) -> bytes:
        output, self._output = self._output, bytearray()
        return bytes(output)

    def list_unknown_timeouts(self) -> list[str]:
        return sorted(self._time_variables - _KNOWN_TIME_VARIABLES)

    def check_idle_time(self, seconds: float) -> bool:
        limits = self.limits
        if not self._status & Status.IN_TRANSACTION:
            return 0 < limits.idle <= seconds
        own_limit = limits.idle_writer if self._has_writes else limits.idle_reader
        if (own_limit or limits.idle_transaction or limits.idle) <= seconds:
            raise EOFError
        return False

    def abort(self) -> None:
        if self.next_request:
            raise EOFError  # the rest of its command would run without the beginning
        if self._is_in_transaction or self._status & Status.IN_TRANSACTION:
            self.roll_back()
        if self.has_locked_tables:
            self.run_hidden("UNLOCK TABLES")
        if self._may_hold_names:
            self.run_hidden("DO RELEASE_ALL_LOCKS()")
        while self._temporary_tables:
            self.run_hidden(f"DROP TEMPORARY TABLE IF EXISTS `{self._temporary_tables.pop()}`")
        self.has_locked_tables = self._may_hold_names = False
        self._tracker.release_all()

    def close(self) -> None:
        if self.id not in self.waits.clients:
            self._socket.close()
            return
        self.disable_pauses()
        if self.is_paused:  # the server would not notice a crash, so a routine goes on until it ends or waits
            self.is_paused = self.waits.is_current = False
            self.waits.settle()
        del self.waits.clients[self.id]
        self.next_request = None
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
        self.run_hidden("ROLLBACK")
        self._status &= ~Status.IN_TRANSACTION
        self._is_in_transaction = self._has_writes = False

    def enable_pauses(self) -> None:
        if self.server.routines.have_pauses:
            self._may_pause = True
            self.server.routines.enable_pauses(self.id)

    def disable_pauses(self) -> None:
        if self._may_pause:
            self._may_pause = False
            self.server.routines.disable_pauses(self.id)

    def call(self, payload: bytes, statement: Statement | None = None) -> Reply:
        """Run a command that cannot be blocked, and whose reply the client does not get."""
        self.begin(payload, statement or Statement(""))
        self.read_reply(None)
        return self.reply

    def read_reply(self, seconds: float | None) -> bool:
        try:
            while not self.reply.is_complete and (payload := self._stream.read(seconds)) is not None:
                if payload.startswith(FILE_REQUEST) and not self.reply.payloads:
                    self._send_file()
                    continue
                self.reply.add(payload)
                if self.reply.is_complete:
                    self._follow_locks()
        except OSError, EOFError:  # the caller may be serving another client
            self._is_lost = self.reply.is_complete = True
        return self.reply.is_complete

    def _send_file(self) -> None:
        if not self._file:
            raise DscheckError(f"dscheck finds no file name in `{self._statement.text}`: give it in quotes")
        self._stream.send_file(self._file)

    def find_footprint(self, statement: Statement) -> Footprint:
        """Call this once for each step, when its reply is complete."""
        has_failed = bool(self.reply.error_code)
        footprint = self._tracker.follow(statement, has_failed=has_failed, is_open=self._is_in_transaction)
        # The end of a transaction may release these too.
        return UNKNOWN if self.has_locked_tables or self._may_hold_names else footprint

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
        self.reply, self.waits.is_current = Reply(payload[0]), False
        self._stream.send(payload)

    def finish(self, payload: bytes, statement: Statement, reply: Reply) -> None:
        """Pass on the complete reply to a client's command."""
        self._file = None
        if self._is_lost:
            raise EOFError
        if reply.error_code:
            self._unsent.clear()
        elif self._unsent:
            reply.announce_more_results()
        payloads, self._login_replies = self._login_replies or reply.payloads, []
        self._output += b"".join(map(self._client.frame, payloads))
        if reply.error_code:
            return
        if payload[0] == Command.PREPARE:
            text = payload[1:].decode(errors="surrogateescape")
            self._prepared[reply.statement_id] = Prepared(text, reply.parameter_count)
        elif payload[0] == Command.RESET_CONNECTION:
            self._reset_state()
            self._set_up()
        elif (kill := _KILL.fullmatch(statement.code)) and (target := self.waits.clients.get(int(kill[1]))):
            target.read_reply(None)  # until it has stopped, the server may still list it as blocked
            target.is_paused &= not target.sleep
        elif (
            statement.verb == "SET"
            and not statement.is_write
            and re.search(r"TIMEOUT|_TIME\b", statement.code)
        ):
            self._time_variables.update(_TIME_VARIABLE.findall(statement.code.lower()))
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
        self._time_variables: set[str] = set()
        """The variables about time, such as timeouts, that the client has set."""

    def _log_in(self, payload: bytes) -> Request | None:
        """Return the request that resets the session, if this completes a change of the user."""
        login = self._login
        replies = login.respond(payload)
        if login.is_accepted:
            self.server.require_own_database(login.database)
            if self.id in self.waits.clients:
                self._login_replies = replies
                return self._interpret(bytes([Command.RESET_CONNECTION]))
            self._driver = self.server.log_in(self._socket, login.capabilities)
            self._stream = ServerStream(self._driver._sock)
            self.waits.clients[self.id] = self
            self._allows_several = bool(login.capabilities & Capability.MULTI_STATEMENTS)
            self._set_up()
        self._output += b"".join(map(self._client.frame, replies))
        if login.is_refused:
            raise EOFError
        return None

    def _set_up(self) -> None:
        collation = self.server.collations.get(self._login.collation, "utf8mb4_general_ci")
        self.run_hidden(f"SET NAMES '{collation.partition('_')[0]}' COLLATE '{collation}'")
        self._take_over_timeouts()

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
        request = _Request(self, payload, statement, is_step=is_step)
        is_automatic = self._status & (Status.AUTOCOMMIT | Status.IN_TRANSACTION) == Status.AUTOCOMMIT
        if is_step and is_automatic and not self.has_locked_tables:
            request.commits_automatically = self._needs_transaction(statement)
            if not request.commits_automatically and self._may_commit_a_write(statement):
                request.traits |= {Trait.OWN_COMMIT}
        if self._is_script(statement) or self.server.routines.skips_pauses(statement):
            request.traits |= {Trait.SEVERAL_STATEMENTS}
        if self.server.routines.may_read_clock(statement):
            request.traits |= {Trait.CLOCK_IN_ROUTINE}
        if self._is_in_transaction and statement.commits_first and self._has_valid_syntax(text):
            self.next_request = request
            return _Commit(self)
        return request

    def _needs_transaction(self, statement: Statement) -> bool:
        """Return whether others can notice the time before a statement's automatic commit."""
        if ";" in statement.code:
            return False
        if statement.verb == "CALL":
            return self.server.routines.is_single_write(statement)
        is_expression = statement.verb in ("SELECT", "WITH", "DO", "SET")
        calls_function = is_expression and self.server.routines.may_write(statement)
        return statement.is_write or statement.locks_rows or calls_function

    def _may_commit_a_write(self, statement: Statement) -> bool:
        if statement.verb in ("CALL", "EXECUTE") or (statement.verb != "CREATE" and ";" in statement.code):
            return self.server.routines.may_commit_a_write(statement)
        return bool(re.match(r"CREATE (OR REPLACE )?TABLE\b.*\bSELECT\b", statement.code))

    def _is_script(self, statement: Statement) -> bool:
        is_one_block = re.fullmatch(r"(CREATE|BEGIN NOT ATOMIC)\b.*\bEND", statement.code)
        return ";" in statement.code and not is_one_block

    def _has_valid_syntax(self, text: str) -> bool:
        """A statement that the server cannot parse commits nothing."""
        reply = self.call(bytes([Command.PREPARE]) + build_query(text)[1:])
        if not reply.error_code:
            self.call(bytes([Command.CLOSE_STATEMENT]) + reply.statement_id.to_bytes(4, "little"))
        return reply.error_code != _SYNTAX_ERROR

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
        self._has_writes |= statement.is_write or statement.verb == "CALL" or reply.changed_rows > 0
        self._has_writes &= self._is_in_transaction
        if statement.verb in ("LOCK", "UNLOCK"):
            self.has_locked_tables = statement.verb == "LOCK"
        self._may_hold_names |= "GET_LOCK" in statement.code or statement.verb in ("CALL", "EXECUTE")

    def _take_over_timeouts(self) -> None:
        limits = _MARIADB_LIMITS if self.server.is_mariadb else _MYSQL_LIMITS
        [row] = self.run_hidden(f"SELECT @@{', @@'.join(_TIMEOUT_VARIABLES.values())}, {limits}")
        values = row[: len(_TIMEOUT_VARIABLES)]
        self.limits = Limits(*map(float, row[len(values) :]))
        for (lock, variable), seconds in zip(_TIMEOUT_VARIABLES.items(), map(int, values), strict=True):
            if seconds != _REAL_TIMEOUT:
                self.timeouts[lock] = seconds
            if 0 < seconds < _SAFE_TIMEOUT:
                self.run_hidden(f"SET {variable} = {_REAL_TIMEOUT}")

    def run_hidden(self, text: str) -> list[list[str]]:
        """Run a statement that the client does not see."""
        self.call(build_query(text))
        if self._is_lost or self.reply.error_code:
            raise EOFError
        return self.reply.rows or []


class _Request(Request):
    """After a pause or a sleep, the same object is the next request."""

    def __init__(self, session: MysqlSession, payload: bytes, statement: Statement, *, is_step: bool) -> None:
        self._session, self._payload, self._statement, self.is_step = session, payload, statement, is_step
        self.text = statement.text.strip().encode(errors="surrogateescape").decode(errors="backslashreplace")
        self.commits_automatically = False
        self._has_hidden_transaction = False
        self._lock: Lock | None = None
        self._pauses = 0
        self._next_text = ""

    def send(self) -> None:
        session = self._session
        session.waits.settle(is_patient=self.is_in_test)
        if session.is_paused:
            self._resume()
            return
        if self.is_step and self._statement.verb != "SHOW":
            session.diagnostics.forget_warnings()
        if self.is_step and self.is_scheduled:
            session.sleep = find_sleep(self.text)
            session.enable_pauses()
            if self.commits_automatically:
                self._has_hidden_transaction = True
                session.run_hidden("START TRANSACTION")
        session.begin(self._payload, self._statement)

    def _resume(self) -> None:
        session = self._session
        session.is_paused = session.waits.is_current = False
        session.sleep = find_sleep(self._next_text)
        if self._next_text and self._pauses < MAX_PAUSES and self.is_scheduled:
            session.server.routines.resume(session.id)
        elif self._next_text:
            self.traits |= {Trait.SEVERAL_STATEMENTS}
            session.disable_pauses()

    def poll(self) -> bool:
        session = self._session
        if session.is_paused:
            return False
        while lock := session.waits.settle(is_patient=self.is_in_test).get(session.id):
            if lock is Lock.PAUSE:
                self._pause(session.waits.next_statements[session.id])
                return True
            if seconds := min(self._find_timeout(lock), self._find_time_limit()):
                if session.server.routines.may_set_timeout(self._statement):
                    self.traits |= {Trait.UNSEEN_TIMEOUT}
                self._lock, self.timeout = lock, None if seconds == inf else seconds
                session.is_paused = lock is Lock.SLEEP
                return False
            session.waits.is_current = False  # with a timeout of 0, the error is on its way
        self._finish()
        return True

    def _pause(self, next_text: str) -> None:
        self._pauses += 1
        self._next_text, self.text = next_text, describe_pause(next_text or "go on", self._pauses)
        session = self._session
        session.is_paused, session.sleep, session.next_request = True, None, self

    def expire(self) -> None:
        session = self._session
        is_too_long = self.timeout == self._find_time_limit()
        if self._lock is Lock.SLEEP and not is_too_long:
            self._pause("")
            return
        session.is_paused = False
        session.server.owner.run(f"KILL QUERY {session.id}")
        session.waits.is_current = False
        session.read_reply(None)
        if is_too_long:
            if session.reply.error_code:
                session.reply.payloads[-1] = (
                    _MARIADB_TOO_LONG if session.server.is_mariadb else _MYSQL_TOO_LONG
                )
            self._finish()
            return
        if self._lock is Lock.NAMED:
            self._retry_without_waiting()
        elif session.reply.error_code:
            session.reply.payloads[-1] = _TIMEOUT_ERROR
        self._finish()
        if self._lock is Lock.ROW and session.server.owner.run("SELECT @@innodb_rollback_on_timeout")[0][0]:
            session.roll_back()

    def _find_timeout(self, lock: Lock) -> float:
        if lock in (Lock.SLEEP, Lock.NONE):
            return self._session.sleep or inf
        if lock is Lock.NAMED:
            return self._session.find_named_lock().seconds
        seconds = self._statement.find_timeout()
        return self._session.timeouts[lock] if seconds is None else seconds

    def _find_time_limit(self) -> float:
        """MySQL limits only queries, and neither server limits procedures."""
        session, statement = self._session, self._statement
        if statement.verb == "CALL" or not (session.server.is_mariadb or statement.verb == "SELECT"):
            return inf
        seconds = statement.find_time_limit()
        return (session.limits.statement if seconds is None else seconds) or inf

    def _retry_without_waiting(self) -> None:
        """Get the result of a timeout from GET_LOCK, which has returned NULL or an error when interrupted."""
        session = self._session
        interrupted, query = session.reply, build_query(session.find_named_lock().attempt)
        if self._payload[0] == Command.QUERY:
            reply = session.call(query)
        else:
            statement_id = session.call(bytes([Command.PREPARE]) + query[1:]).statement_id
            reply = session.call(struct.pack("<BIxI", Command.EXECUTE, statement_id, 1))
            session.call(struct.pack("<BI", Command.CLOSE_STATEMENT, statement_id))
        if reply.rows and len(interrupted.payloads) > (end := 1 + len(reply.rows[0])):
            reply.payloads[:end] = interrupted.payloads[:end]  # the names of columns contain the timeout
        session.reply = reply

    def _finish(self) -> None:
        session, reply = self._session, self._session.reply
        session.sleep = None
        session.disable_pauses()
        self.result = reply.describe(counts_rows=self._statement.is_write)
        if self.is_step:
            footprint = session.find_footprint(self._statement)
            self.footprint = UNKNOWN if self._pauses else footprint
        if reply.changed_rows > 1 or (self._statement.locks_rows and len(reply.rows or ()) > 1):
            self.traits |= {Trait.SEVERAL_LOCKS}
        if self._has_hidden_transaction:
            session.next_request = _AutomaticCommit(session, self._payload, self._statement, reply)
        else:
            session.finish(
                self._payload, self._statement, session.diagnostics.correct(self._statement, reply)
            )


class _Commit(Request):
    """A commit whose reply the client does not get."""

    is_step = True
    text = "COMMIT (implicit)"

    def __init__(self, session: MysqlSession) -> None:
        self._session = session

    def send(self) -> None:
        self._session.waits.settle(is_patient=self.is_in_test)
        self._session.call(build_query(_COMMIT), commit := Statement("COMMIT"))
        self.footprint = self._session.find_footprint(commit)

    def poll(self) -> bool:
        return True


class _AutomaticCommit(_Commit):
    text = "COMMIT (automatic)"

    def __init__(self, session: MysqlSession, payload: bytes, statement: Statement, reply: Reply) -> None:
        super().__init__(session)
        self._payload, self._statement, self._reply = payload, statement, reply
        self.is_step = not reply.error_code

    def send(self) -> None:
        session, reply = self._session, self._reply
        session.diagnostics.save(reply)
        super().send()
        reply.hide_transaction()
        session.finish(self._payload, self._statement, session.reply if session.reply.error_code else reply)
