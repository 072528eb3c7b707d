"""Subclasses of `sqlite3.Connection` and `sqlite3.Cursor`, whose statements are steps in a scheduled thread.

A user's own class gets ours as its last base, so its calls of `super()` arrive here. Private names begin
with two underscores, to differ from those of that class.
"""

import sqlite3
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from typing import Any, Final, Literal, Self

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.sqlite import statements
from dscheck.testing.handlers.databases.sqlite.client import (
    Caller,
    Client,
    SharedFile,
    call_as,
    current_caller,
    takes_steps,
)
from dscheck.testing.handlers.databases.sqlite.statements import Kind
from dscheck.testing.handlers.databases.steps import Step

_CHECK_SAME_THREAD: Final = 4
_FACTORY: Final = 5
"""The positions of these arguments of `connect`."""


def connect(file: SharedFile, /, *args: Any, **keywords: Any) -> sqlite3.Connection:
    """Open a connection to the store's file, with the arguments of `sqlite3.connect`."""
    factory = args[_FACTORY] if len(args) > _FACTORY else keywords.get("factory", sqlite3.Connection)
    if not (isinstance(factory, type) and issubclass(factory, sqlite3.Connection)):
        raise DscheckError(
            f"dscheck cannot schedule a connection from the factory {factory!r}: "
            "give sqlite3.connect a subclass of sqlite3.Connection"
        )
    arguments = list(args)
    if len(args) > _CHECK_SAME_THREAD:
        check_same_thread, arguments[_CHECK_SAME_THREAD] = args[_CHECK_SAME_THREAD], False
    else:
        check_same_thread, keywords["check_same_thread"] = keywords.get("check_same_thread", True), False
    cls = _combine(factory, Connection)  # type: ignore[arg-type]
    connection: Connection = cls.__new__(cls, *arguments, **keywords)
    connection._dscheck_client = Client(file, connection, check_same_thread)  # `__init__` may run statements
    file.clients.add(connection._dscheck_client)
    cls.__init__(connection, *arguments, **keywords)
    sqlite3.Connection.set_trace_callback(connection, connection._dscheck_client.trace)
    return connection


@cache
def _combine(factory: type, ours: type) -> Any:
    if issubclass(ours, factory):
        return ours
    if issubclass(factory, ours):
        return factory
    return type(factory.__name__, (factory, ours), {"__module__": factory.__module__})


def _begins_implicitly(connection: sqlite3.Connection) -> bool:
    return _is_legacy(connection) and connection.isolation_level is not None


def _is_legacy(connection: sqlite3.Connection) -> bool:
    """Return whether `isolation_level` controls transactions, and not `autocommit` of Python 3.12."""
    return not isinstance(getattr(connection, "autocommit", None), bool)


class Connection(sqlite3.Connection):
    """Like the real class, it calls no method that a subclass has overridden."""

    _dscheck_client: Client

    def cursor(self, factory: Any = sqlite3.Cursor) -> Any:
        self._dscheck_client.note_use()
        if isinstance(factory, type) and issubclass(factory, sqlite3.Cursor):
            factory = _combine(factory, Cursor)
        cursor = super().cursor(factory)
        self._dscheck_client.cursors.add(cursor)
        return cursor

    def execute(self, sql: str, parameters: Any = (), /) -> Any:
        return Connection.cursor(self).execute(sql, parameters)

    def executemany(self, sql: str, rows: Any, /) -> Any:
        return Connection.cursor(self).executemany(sql, rows)

    def executescript(self, script: str, /) -> Any:
        return Connection.cursor(self).executescript(script)

    def blobopen(self, table: str, column: str, row: int, /, **options: Any) -> sqlite3.Blob:
        open_blob = partial(super().blobopen, table, column, row, **options)
        if not takes_steps():
            return open_blob()
        opened: list[sqlite3.Blob] = []
        text = f"blobopen({table!r}, {column!r}, {row})"
        self._dscheck_client.run(Kind.ACCESS, text, lambda: opened.append(open_blob()))
        return opened.pop()

    def commit(self) -> None:
        self.__end_transaction("COMMIT", super().commit)

    def rollback(self) -> None:
        self.__end_transaction("ROLLBACK", super().rollback)

    def close(self) -> None:
        client = self._dscheck_client
        client.note_use()
        try:
            if takes_steps() and client.has_lock() and self.in_transaction:
                with suppress(sqlite3.OperationalError):  # closing has no reply to lose
                    client.run(Kind.END, "ROLLBACK (on close)", client.roll_back)
        finally:
            for cursor in list(client.cursors):  # later, `abort` could not release an unfinished query's lock
                with suppress(sqlite3.ProgrammingError):
                    sqlite3.Cursor.close(cursor)
            with call_as(Caller.USER):
                super().close()

    def set_trace_callback(self, trace_callback: Callable[[str], object] | None) -> None:
        self._dscheck_client.trace_callback = trace_callback

    def set_authorizer(self, authorizer_callback: Callable[..., int] | None) -> None:
        def authorize(*args: object) -> int:
            if authorizer_callback is None or current_caller.get() is Caller.DSCHECK:
                return sqlite3.SQLITE_OK
            return authorizer_callback(*args)

        super().set_authorizer(authorize)

    def __exit__(self, error_type: object, *_: object) -> Literal[False]:
        if error_type is not None:
            Connection.rollback(self)
            return False
        try:
            Connection.commit(self)
        except sqlite3.Error:
            Connection.rollback(self)
            raise
        return False

    def __setattr__(self, name: str, value: object) -> None:
        assign = partial(super().__setattr__, name, value)
        enables_autocommit = name == "autocommit" and value is True and hasattr(sqlite3.Connection, name)
        if enables_autocommit or (name == "isolation_level" and value is None):
            self.__end_transaction("COMMIT", assign)
        else:
            assign()

    def __end_transaction(self, text: str, end: Callable[[], None]) -> None:
        self._dscheck_client.note_use()
        if takes_steps() and self.in_transaction:
            self._dscheck_client.run(Kind.END, text, end)
        else:
            end()


class Cursor(sqlite3.Cursor):
    """A query holds its lock until the last row is fetched. So the report gets rows only as the user does."""

    connection: Connection
    __step: Step | None = None
    """The query whose result lacks further rows."""
    __fetched: tuple[object, ...] = ()
    __returned: deque[object] | None = None
    """The rows of a write, if they were fetched in advance."""
    __earlier_count = 0
    """The rows that `executemany` has changed before its last step."""

    @property
    def rowcount(self) -> int:
        return self.__earlier_count + super().rowcount

    def execute(self, sql: str, parameters: Any = (), /) -> Self:
        client = self.__reset()
        if not takes_steps() or not isinstance(sql, str):
            return super().execute(sql, parameters)
        kind, text = statements.classify(sql), statements.format_statement(sql, parameters)
        try:
            step = client.run(kind, text, partial(self.__attempt, kind, sql, parameters))
        except sqlite3.OperationalError:
            super().execute("")  # a query whose reply was lost must not keep its lock
            raise
        if self.description and self.__returned is None:
            self.__step = step
        return self

    def executemany(self, sql: str, rows: Any, /) -> Self:
        client = self.__reset()
        if not takes_steps() or not isinstance(sql, str):
            return super().executemany(sql, rows)
        rows = list(rows)
        is_atomic = self.connection.in_transaction or _begins_implicitly(self.connection)
        count = 0
        for batch in [rows] if is_atomic or not rows else [[row] for row in rows]:
            text = statements.format_statement(sql, batch[0] if batch else ())
            if len(batch) > 1:
                text += f" (and {len(batch) - 1} more)"
            client.run(Kind.ACCESS, text, partial(self.__attempt_many, sql, batch))
            self.__earlier_count = count
            count += max(super().rowcount, 0)
        return self

    def executescript(self, script: str, /) -> sqlite3.Cursor:
        connection = self.connection
        connection._dscheck_client.note_use()
        if not takes_steps() or not isinstance(script, str):
            return super().executescript(script)
        if _is_legacy(connection):
            Connection.commit(connection)
        level = connection.isolation_level if _begins_implicitly(connection) else None
        if level is not None:
            connection.isolation_level = None
        try:
            cursor = Cursor(connection)
            connection._dscheck_client.cursors.add(cursor)
            for sql in statements.split_script(script):
                cursor.execute(sql).fetchall()
        finally:
            if level is not None:
                connection.isolation_level = level
        return self

    def fetchone(self) -> Any:
        rows = self.__fetch(1)
        return rows[0] if rows else None

    def fetchmany(self, size: int | None = None) -> list[Any]:
        return self.__fetch(self.arraysize if size is None else size)

    def fetchall(self) -> list[Any]:
        return self.__fetch(None)

    def __next__(self) -> Any:
        if rows := self.__fetch(1):
            return rows[0]
        raise StopIteration

    def __reset(self) -> Client:
        self.connection._dscheck_client.note_use()
        self.__step, self.__fetched, self.__returned, self.__earlier_count = None, (), None, 0
        return self.connection._dscheck_client

    def __attempt(self, kind: Kind, sql: str, parameters: Any) -> str:
        super().execute(sql, parameters)
        if kind is Kind.RETURNING and not self.connection.in_transaction:
            rows = super().fetchall()  # this commits, so it may have to wait
            self.__returned = deque(rows)
            return statements.format_rows(rows)
        return "not fetched" if self.description else statements.format_count(super().rowcount)

    def __attempt_many(self, sql: str, rows: list[Any]) -> str:
        super().executemany(sql, rows)
        return statements.format_count(super().rowcount)

    def __fetch(self, size: int | None) -> list[Any]:
        self.connection._dscheck_client.note_use()
        if returned := self.__returned:
            count = len(returned) if size is None else min(size, len(returned))
            return [returned.popleft() for _ in range(count)]
        rows = super().fetchall() if size is None else super().fetchmany(size)
        if self.__step and len(self.__fetched) <= statements.MAX_SHOWN_ROWS:
            self.__fetched += tuple(rows[: statements.MAX_SHOWN_ROWS + 1])
            self.__step.amend(statements.format_rows(self.__fetched))
        return rows
