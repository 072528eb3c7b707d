"""Runs the statements of one connection as steps."""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import partial
from threading import get_ident
from typing import Any, Final
from weakref import WeakSet

from dscheck.testing.handlers.databases.base import Store, Trait
from dscheck.testing.handlers.databases.footprints import NOTHING, UNKNOWN, Footprint
from dscheck.testing.handlers.databases.sqlite.footprints import FILE_LOCK, find_footprint
from dscheck.testing.handlers.databases.sqlite.locks import (
    Wait,
    is_busy,
    is_readable,
    wait_for_checkpoint,
    wait_for_lock,
)
from dscheck.testing.handlers.databases.sqlite.statements import Kind, classify
from dscheck.testing.handlers.databases.steps import ReplyLost, Step, StepScheduler, begin_step, note_request
from dscheck.testing.scheduling.threads import ScheduledThread

_CURSOR_REMEDY: Final = (
    "get cursors from connection.cursor() or connection.cursor(YourClass), and in a subclass, call "
    "super().execute(...) instead of sqlite3.Cursor.execute(self, ...)"
)
_THREAD_REMEDY: Final = (
    "its thread is older than the test. Start it, or connect with aiosqlite, inside the test"
)


class Caller(Enum):
    """On whose behalf dscheck is calling SQLite."""

    USER = auto()
    DSCHECK = auto()


current_caller: Final[ContextVar[Caller | None]] = ContextVar("current_caller", default=None)


@contextmanager
def call_as(caller: Caller) -> Iterator[None]:
    token = current_caller.set(caller)
    try:
        yield
    finally:
        current_caller.reset(token)


def takes_steps() -> bool:
    """Return whether a test schedules this thread. What an SQL function runs is part of its caller's step."""
    thread = ScheduledThread.running.get(get_ident())
    return thread is not None and isinstance(thread.scheduler, StepScheduler) and not current_caller.get()


def _is_test_running() -> bool:
    return any(
        isinstance(thread.scheduler, StepScheduler) for thread in list(ScheduledThread.running.values())
    )


@dataclass
class SharedFile:
    """What the clients of one store have in common."""

    store: Store
    clients: WeakSet[Client] = field(default_factory=WeakSet)
    bypass_error: str = ""
    """Set if a test has run a statement outside of a step since the last `save`."""


class Client:
    """What dscheck knows of a connection. Any thread can use that, so `check_same_thread` is checked here."""

    def __init__(self, file: SharedFile, connection: sqlite3.Connection, check_same_thread: bool) -> None:
        self.store = file.store
        self.cursors: WeakSet[sqlite3.Cursor] = WeakSet()
        self.trace_callback: Callable[[str], object] | None = None
        self.uncommitted = NOTHING
        """The footprint of its writes since it has taken its lock."""
        self._may_have_new_log = True
        """After a change to WAL mode, the first `has_lock` reads. A transaction would keep that lock."""
        self._has_waited = False
        """Whether its last step was blocked."""
        self._file, self._connection = file, connection
        self._owner = get_ident() if check_same_thread else None

    def note_use(self) -> None:
        """Check that this thread may use the connection, and let a running test know that it does."""
        if self._owner not in (None, get_ident()):
            raise sqlite3.ProgrammingError(
                "SQLite objects created in a thread can only be used in that same thread. The object was "
                f"created in thread id {self._owner} and this is thread id {get_ident()}."
            )
        if current_caller.get() is Caller.USER:  # an SQL function runs a statement
            self.uncommitted = UNKNOWN
            self.store.footprints.add(UNKNOWN)
        note_request(self)

    def run(self, kind: Kind, text: str, attempt: Callable[[], str | None]) -> Step | None:
        """Run a statement in its turn, and return its step if it is one.

        Args:
            attempt: Executes it, and returns the result for the report. It is repeated after a lock wait.
        """
        if self._may_have_new_log and not self._connection.in_transaction:
            self._may_have_new_log = False
            self.has_lock()
        if kind is Kind.BUSY_TIMEOUT:
            attempt()
            return None
        if not self._is_step(kind):
            try:
                self._try(attempt)
                return None
            except sqlite3.OperationalError as error:
                if not is_busy(error):  # it can be, if it loads the schema; only a step can wait
                    raise
        if (step := begin_step(self, text)) is None:
            with call_as(Caller.USER):
                attempt()
            return None
        if self._query("PRAGMA busy_timeout") == [(0,)]:
            self.store.note(Trait.NO_BUSY_TIMEOUT)
        wait, self._has_waited = partial(self._wait, step), False
        if kind is Kind.WAL_CHECKPOINT and not self.has_lock():
            wait_for_checkpoint(self.store.path, text, wait)
        try:
            result = self._repeat_while_busy(wait, kind, attempt)
        except Exception as error:
            self.uncommitted = UNKNOWN
            _end(step, f"error: {error}", UNKNOWN)
            raise
        _end(step, result or "", self._find_footprint(kind, text))
        return step

    def _find_footprint(self, kind: Kind, text: str) -> Footprint:
        """Return the footprint of a statement that has succeeded."""
        # A wait may hold a lock that stops all readers. So does an exclusive transaction.
        is_ordinary = not self._has_waited and self._connection.isolation_level != "EXCLUSIVE"
        if not (self.store.footprints.is_enabled and is_ordinary):
            footprint = UNKNOWN
        elif kind is Kind.END:
            footprint = FILE_LOCK | self.uncommitted
        elif kind in (Kind.ACCESS, Kind.RETURNING):
            footprint = find_footprint(self._query, text)
        else:
            footprint = UNKNOWN
        self.uncommitted |= footprint._replace(reads=frozenset())
        return footprint

    def has_lock(self) -> bool:
        """Return whether a transaction or an unfinished query has begun to read or write the file."""
        try:
            # Python lacks `sqlite3_txn_state`. A checkpoint tests the same state, in any journal mode.
            with self._without_waiting():
                self._query("PRAGMA main.wal_checkpoint(PASSIVE)")
        except sqlite3.Error as error:
            return getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_LOCKED
        return False

    def abort(self) -> None:
        self.roll_back()
        queries = [cursor for cursor in self.cursors if cursor.description]
        if queries and self.has_lock():
            for cursor in queries:
                with suppress(sqlite3.ProgrammingError):  # it is closed
                    sqlite3.Cursor.execute(cursor, "")

    def roll_back(self) -> None:
        """Unlike `rollback`, this also works with `autocommit=True`, and after closing."""
        with suppress(sqlite3.ProgrammingError):
            if self._connection.in_transaction:
                self._query("ROLLBACK")
                if getattr(self._connection, "autocommit", None) is False:
                    self._query("BEGIN")

    def reload_schema(self) -> None:
        """Make SQLite notice a restored schema. `CREATE INDEX`, for one, trusts the cached schema."""
        with suppress(sqlite3.ProgrammingError):  # the connection is closed
            self._query("SELECT 1 FROM sqlite_master LIMIT 1")
        self.roll_back()

    def trace(self, sql: str) -> None:
        """Note a statement that SQLite runs outside of a step, and call the user's trace callback."""
        caller = current_caller.get()
        if caller is not Caller.DSCHECK and "journal_mode" in sql.lower():
            self._may_have_new_log = True
        if caller is None and _is_test_running() and classify(sql) in (Kind.ACCESS, Kind.RETURNING, Kind.END):
            remedy = _CURSOR_REMEDY if takes_steps() else _THREAD_REMEDY
            self._file.bypass_error = f"dscheck could not schedule `{sql}`: {remedy}"
        if self.trace_callback and caller is not Caller.DSCHECK:
            self.trace_callback(sql)

    def _is_step(self, kind: Kind) -> bool:
        if kind is Kind.END:
            return self.has_lock() or not self._connection.in_transaction
        return kind not in (Kind.LOCAL, Kind.JOURNAL_MODE)

    def _repeat_while_busy(self, wait: Wait, kind: Kind, attempt: Callable[[], str | None]) -> str | None:
        path = self.store.path
        is_exclusive = kind is Kind.BEGIN_EXCLUSIVE or self._connection.isolation_level == "EXCLUSIVE"
        while True:
            may_keep_lock = is_exclusive and is_readable(path)
            try:
                return self._try(attempt)
            except sqlite3.OperationalError as error:
                if not is_busy(error):
                    raise
                # A commit that fails keeps its PENDING lock. So does BEGIN EXCLUSIVE during a query.
                if kind is Kind.END or (may_keep_lock and not is_readable(path)):
                    is_free = not self._is_alone() and wait(self._is_alone)
                else:
                    is_free = wait_for_lock(
                        path, kind, wait, has_lock=self.has_lock(), is_alone=self._is_alone
                    )
                if not is_free:
                    raise

    def _try(self, attempt: Callable[[], str | None]) -> str | None:
        with self._without_waiting(), call_as(Caller.USER):
            return attempt()

    def _wait(self, step: Step, is_ready: Callable[[], bool]) -> bool:
        [(milliseconds,)] = self._query("PRAGMA busy_timeout")
        self._has_waited = True
        return bool(milliseconds) and step.wait(is_ready, milliseconds / 1_000)

    def _is_alone(self) -> bool:
        return not any(client.has_lock() for client in list(self._file.clients) if client is not self)

    @contextmanager
    def _without_waiting(self) -> Iterator[None]:
        [(milliseconds,)] = self._query("PRAGMA busy_timeout")
        self._query("PRAGMA busy_timeout = 0")
        try:
            yield
        finally:
            self._query(f"PRAGMA busy_timeout = {milliseconds}")

    def _query(self, sql: str) -> list[Any]:
        # `sqlite3.Cursor(connection)` would crash Python if the connection has failed to open.
        cursor = sqlite3.Connection.cursor(self._connection)
        cursor.row_factory = None
        with call_as(Caller.DSCHECK):
            return cursor.execute(sql).fetchall()


def _end(step: Step, result: str, footprint: Footprint) -> None:
    try:
        step.end(result, footprint)
    except ReplyLost:
        error = sqlite3.OperationalError("disk I/O error (dscheck has dropped the reply)")
        error.sqlite_errorcode, error.sqlite_errorname = sqlite3.SQLITE_IOERR, "SQLITE_IOERR"
        raise error from None
