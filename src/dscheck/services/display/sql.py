"""A database in a trace: its committed rows by table, and its open transactions.

    db1.rows('jobs'): Row(id=1, state='new')
    db1.transactions:
      w1 is in a transaction at read committed
      w1 has not committed an update of jobs(id=1): state 'new' => 'taken'
      w1 holds an exclusive lock on jobs(id=1)

The changes of a step are the differences between two states. So if a commit lets a waiting statement commit
too, a row that both have written shows one change.
"""

from collections.abc import Iterator
from typing import Any, ClassVar, Final, Self

from dscheck.checker.notation.presentation import Presentation, find_process
from dscheck.checker.notation.values import format_value
from dscheck.services.display.sql_locks import describe_locks, describe_wait, format_key
from dscheck.services.sql import Sql, _Client
from dscheck.services.sql_engine import Connection, Key, Row, Session, Versions, format_connection, list_rows
from dscheck.services.sql_postgres import PostgresSession

_TRANSACTIONS: Final = "transactions"


class SqlPresentation(Presentation):
    sizes = "concurrent transactions or rows"
    requirements: ClassVar = {
        "disconnect": "a connection whose client has crashed, or has abandoned it",
        "run_abandoned_statement": "a statement whose call was cancelled before it arrived",
        "expire_lock_wait": "lock_waits_expire = True, and a statement that waits",
        "expire_idle_transaction": "idle_transactions_expire = True, and an idle transaction",
    }

    def __init__(self, db: Sql) -> None:
        self._db, engine = db, db._load()
        self._sessions = {session.connection: session for session in engine.sessions}
        self._committed: Versions = {}
        for table in engine.tables:
            self._committed |= engine.read_committed(table)
        self._names = {connection: _name_client(db, connection) for connection in self._sessions}
        waiting = [session for session in self._sessions.values() if session.waits_for]
        self._waits = {session.connection: describe_wait(engine, session, self._names) for session in waiting}
        # The name of a client changes when its process gives the connection up, but its wait does not.
        bare_names = {connection: format_connection(connection) for connection in self._sessions}
        self._causes = {session.connection: describe_wait(engine, session, bare_names) for session in waiting}
        self.listings = {
            _name_table(table): list(map(_format_row, list_rows(self._committed, table)))
            for table in engine.tables
        }
        self.listings[_TRANSACTIONS] = [
            f"{self._names[connection]} {text}"
            for connection, session in self._sessions.items()
            for text in self._describe(session)
        ]

    def _describe(self, session: Session) -> Iterator[str]:
        connection, statement = session.connection, session.statement
        if isinstance(session, PostgresSession) and session.is_aborted:
            yield "is in an aborted transaction"
        elif session.isolation and not (statement and statement.is_autocommit):
            yield f"is in a transaction at {session.isolation}"
        if connection.client and connection.client.has_crashed:
            yield "has crashed, but its connection is still open"
        elif connection in self._db._abandoned:
            yield "has abandoned its connection, which is still open"
        if stale := sorted(key for key in session.snapshot or () if key not in session.writes):
            yield f"has a snapshot from before the last commit to {', '.join(map(format_key, stale))}"
        yield from (f"has not committed {change}" for change in self._list_uncommitted(session))
        yield from describe_locks(session)
        if connection in self._waits:
            yield f"is blocked in {statement}"
            yield self._waits[connection]

    def _list_uncommitted(self, session: Session) -> list[str]:
        writes, committed = session.writes | session.new_writes, self._committed
        changed = sorted(key for key, row in writes.items() if row != committed.get(key))
        return [_describe_write(key, committed.get(key), writes[key]) for key in changed]

    def describe_changes(self, earlier: Self) -> Iterator[tuple[str, str]]:
        old, new = earlier._committed, self._committed
        for key in old | new:
            if old.get(key) != new.get(key):
                change = _describe_write(key, old.get(key), new.get(key))
                yield _name_table(key.table), f"{self._db} commits {change}"
        for session in earlier._sessions.values():
            changes = earlier._list_uncommitted(session)
            if changes and self._has_rolled_back(earlier, session):
                name = earlier._names[session.connection]
                yield _TRANSACTIONS, f"{self._db} rolls back the changes of {name}: {'; '.join(changes)}"
        for connection, wait in self._waits.items():
            if self._causes[connection] != earlier._causes.get(connection):
                yield _TRANSACTIONS, f"{self._names[connection]} {wait}"

    def explain_wait(self) -> dict[str, list[str]]:
        return {_TRANSACTIONS: [f"{self._names[one]} {wait}" for one, wait in self._waits.items()]}

    def _has_rolled_back(self, earlier: Self, session: Session) -> bool:
        """Return False if in doubt: a waiter may have overwritten what the session has committed."""
        later = self._sessions.get(session.connection)
        if later is not None and (later.writes or later.statement):
            return False
        for other in earlier._sessions.values():
            may_commit = other.statement and (
                other.statement.is_autocommit or other.statement.verb == "COMMIT"
            )
            if may_commit and other is not session and other.connection not in self._sessions:
                return False
        old, new = earlier._committed, self._committed
        return all(old.get(key) == new.get(key) for key in session.writes | session.new_writes)


def _name_table(table: str) -> str:
    return f"rows({table!r})"


def _name_client(db: Sql, connection: Connection) -> str:
    def has_handle(values: list[Any]) -> bool:
        connections = (value for value in values if isinstance(value, Connection))
        if any(value is db for value in values) and connection in connections:  # a statement is running
            return True
        clients = (value for value in values if isinstance(value, _Client) and value._db is db)
        return any(one._connection == connection and one._state in ("idle", "busy") for one in clients)

    node = connection.client.node if connection.client else None
    return find_process(db, node, has_handle) or format_connection(connection)


def _format_row(row: Row) -> str:
    return f"Row({', '.join(f'{name}={format_value(value)}' for name, value in row)})"


def _describe_write(key: Key, old: Row | None, new: Row | None) -> str:
    if old is None or new is None:
        change = "a delete from" if new is None else "an insert into"
        row = old if new is None else new
        assert row is not None
        return f"{change} {key.table}: {_format_row(row)}"
    before, after = ({name: format_value(value) for name, value in row} for row in (old, new))
    columns = (
        f"{name} {before.get(name, 'absent')} => {after.get(name, 'absent')}"
        for name in before | after
        if before.get(name) != after.get(name)
    )
    return f"an update of {format_key(key)}: {', '.join(columns)}"
