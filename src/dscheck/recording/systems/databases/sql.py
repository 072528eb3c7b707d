"""The base classes for SQL databases and their sessions.

A subclass of `Database` starts a server, connects to it, and classifies its driver's errors. `SqlSession` is
common to all. Its main job is to report each transaction's outcome correctly:

    an error before COMMIT                    NoEffect: a definite failure
    an error of COMMIT that `is_refused`      NoEffect
    any other error of COMMIT                 the driver's error: the outcome is unknown

Such a NoEffect is *partial*, and so the outcome is unknown, if the `TransactionMonitor` finds that a write
may have outlasted the rollback.

`schema_name` is set only on a user's server, where all tables are in a schema that belongs to the run.

A workload inserts one row for each key before it uses the key; these are the initial rows. If one is missing,
that is `LostDataError`, as the database's `Inventory` decides. But where nodes may lag, a new one may be
invisible for `GRACE_SECONDS`. A transaction that began within that time only fails with `NoEffect`.
"""

import re
from abc import abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext, suppress
from copy import copy
from functools import cached_property
from typing import Any, ClassVar, Final, Self

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.connecting import find_advice, strip_noise
from dscheck.recording.systems.databases.inventory import Inventory
from dscheck.recording.systems.databases.schema import Schema
from dscheck.recording.systems.databases.statements import (
    NOT_PLAIN,
    POSTGRES_QUOTED,
    may_contain,
    refuse_schema_change,
    to_format_style,
)
from dscheck.recording.systems.findings import GRACE_SECONDS, LostDataError, ProtocolError, require_present
from dscheck.recording.systems.invalid import mark_invalid
from dscheck.recording.systems.system import NoEffect, Session, System

MAX_CONNECTIONS: Final = 1_010
"""The connection limit of private servers: the maximum number of clients, plus a few for health checks."""


_UNKNOWN_DATABASE: Final = 1049
"""The error code of MariaDB and MySQL."""


class _NoSchemaError(DscheckError):
    """A new connection does not find the schema of the run."""


class Database(System):
    """An SQL database. `levels` has the BEGIN statement of each level, and `driver` is a PEP 249 module."""

    offers = ("SQL", "registers", "set", "queue", "log")
    default_workload = "append"
    mark: ClassVar[str] = "%s"
    """The driver's placeholder for a value in a statement."""
    quoted: ClassVar[re.Pattern[str]] = POSTGRES_QUOTED
    """Matches the strings, quoted names and comments of its dialect."""
    _committing: ClassVar[re.Pattern[str]] = NOT_PLAIN
    """Matches the statements that may commit an open transaction."""
    skip_locked = "FOR UPDATE SKIP LOCKED"
    """The clause that skips locked rows. It is cleared if the database turns out not to support it."""
    shares_tables: ClassVar[bool] = False
    """Whether one instance can run different levels on different tables without interference."""
    schema: Schema | None = None
    """The schema of this run, on a user's server."""

    @cached_property
    def _inventory(self) -> Inventory:
        # Even a user's URL of one node may lead to a load balancer, and so to nodes that lag.
        may_lag = self.schema_name or len(self.network.hosts) > 1
        return Inventory(GRACE_SECONDS if may_lag else 0.0)

    def list_levels(self) -> list[str]:
        """Return the levels that the running server supports."""
        return list(self.levels)

    def qualified(self, table: str) -> str:
        return f"{self.schema.name}.{table}" if self.schema else table

    def at_level(self, level: str) -> AbstractContextManager[Self]:
        """Return a context manager for this database at another level, on the same server if possible."""
        if not self.shares_tables:
            # A user's override of `started` may lack this parameter, so it is passed only if it is needed.
            options: dict[str, Any] = {"settings": self.server_settings} if self.server_settings else {}
            return self.started(level, self.url, program=self._chosen_program, **options)
        other = copy(self)
        other.level = type(self)(self.folder, level).level  # the constructor validates the level
        return nullcontext(other)

    def session(self, client: int = 0) -> SqlSession:
        return SqlSession(self)

    @abstractmethod
    def connect(self) -> Any:
        """Return a new connection in autocommit mode."""

    def convert_placeholders(self, statement: str) -> str:
        if self.mark == "%s":
            return to_format_style(statement, self.quoted)
        return statement.replace("?", self.mark)

    def is_refused(self, error: BaseException) -> bool:
        """Return whether an error from COMMIT is a definite failure. If in doubt, return False."""
        return False

    def is_invalid(self, error: BaseException) -> bool:
        """Return whether an error is about the statement itself: its syntax, names, types or permissions."""
        return isinstance(error, getattr(self.module, "ProgrammingError", ()))

    def is_conflict(self, error: BaseException) -> bool:
        """Return whether an error means that the database aborted a transaction because of a conflict."""
        return self.is_refused(error)

    def count_blocked(self, session: SqlSession) -> int:
        """Return how many clients of this run are certainly waiting for a lock; 0 if that is not known."""
        return 0

    def is_rolled_back(self, cursor: Any) -> bool:
        """Return whether a COMMIT that raised no error was in fact a rollback."""
        return False

    def _reports_no_transaction(self, connection: Any) -> bool:
        """Return whether the server's last reply showed that no transaction is open. It sends no request."""
        return False

    def _create_monitor(self) -> TransactionMonitor:
        return TransactionMonitor(self)

    @property
    def label(self) -> str:
        """The name and address for messages, without the password."""
        return f"{self.name} at {redact(self.url, [self.url])}" if self.url else self.name

    @contextmanager
    def explain_errors(self) -> Iterator[None]:
        """Turn an error of the driver into a DscheckError that names the server."""
        try:
            yield
        except (self.module.Error, NoEffect) as error:
            has_code = len(error.args) == 2 and isinstance(error.args[0], int)  # as PyMySQL raises them
            text = redact(str(error.args[1] if has_code else error), [self.url]).strip()
            message = strip_noise(text.partition("\n")[0]) or type(error).__name__
            advice = find_advice(message) if self.schema_name else ""
            # the original error may quote the password, so it is not chained
            raise DscheckError(
                f"{self.label}: {message}; {advice}" if advice else f"{self.label}: {message}"
            ) from None

    def run_once(self, statement: str) -> list[tuple[Any, ...]]:
        """Run a statement on a connection of its own, and return its rows. Raises DscheckError."""
        with self.explain_errors(), closing(self.connect()) as connection:
            cursor = connection.cursor()
            cursor.execute(statement)
            return list(cursor.fetchall()) if cursor.description else []

    def require_schema(self, connection: Any, query: str) -> None:
        """Close a connection and raise DscheckError unless `query` returns the schema of this run."""
        cursor = connection.cursor()
        cursor.execute(query)
        if (schema := cursor.fetchone()[0]) != self.schema_name:
            connection.close()
            # If the schema does not exist, PostgreSQL uses the rest of the search path, which has at most the
            # temporary schema. Any other schema means that the URL led to a wrong place.
            is_missing = schema is None or schema.startswith("pg_temp")
            error_type = _NoSchemaError if is_missing else DscheckError
            raise error_type(
                f"{self.label}: a new connection is in the schema {schema}, not in {self.schema_name}; "
                "use a URL that always leads to the same server and database"
            )

    def answers(self, node: int = 0) -> bool:
        with suppress(self.module.Error):
            self.connect().close()
            return True
        return False


class TransactionMonitor:
    """Follows a session's statements, to decide whether a rollback undoes all those since `reset`.

    The server's transaction status shows a commit. The text is needed too, because the status is the same
    before and after `COMMIT AND CHAIN` or `COMMIT; BEGIN`, and some drivers have none. In MariaDB and MySQL,
    the warnings of a rollback and the session's statement counters show a commit too, also in a procedure.
    Any additional request comes only after an error.
    """

    def __init__(self, database: Database) -> None:
        self._database = database
        self.is_partial = False
        """Whether a write may outlast a rollback."""
        self._has_ended = False
        """Whether the session has rolled back or reconnected, and not begun a transaction since."""

    def reset(self) -> None:
        """Forget the earlier statements, because a transaction has just begun."""
        self.is_partial = self._has_ended = False

    def note_new_connection(self) -> None:
        self._has_ended = True

    def note_sent(self, connection: Any, statement: str) -> None:
        """Note a statement that is about to run."""
        if self._has_ended and statement == self._database.levels[self._database.level]:
            return
        is_autocommit = self._has_ended or self._database._reports_no_transaction(connection)
        if is_autocommit or self._may_commit(statement):
            self.is_partial = True

    def note_success(self, connection: Any, statement: str) -> None:
        self._has_ended = False
        if self._database._reports_no_transaction(connection):
            self.is_partial = True

    def note_error(self, error: BaseException) -> None:
        """Note the driver's error for a statement."""

    def roll_back(self, cursor: Any) -> None:
        """Send ROLLBACK. Raises the driver's error."""
        self._has_ended = True
        cursor.execute("ROLLBACK")

    def _may_commit(self, statement: str) -> bool:
        return may_contain(statement, self._database._committing, self._database.quoted)


class SqlSession(Session):
    """A session on an SQL database. Registers, the set, the queue and the log are each a table."""

    _transaction_start: float | None = None
    """When the current `transaction` began; None outside of one."""
    _has_connected = False
    _rolls_back = True

    def __init__(self, database: Database) -> None:
        self.database = database
        self._connection: Any = None
        self._cursor: Any = None
        self._monitor = database._create_monitor()
        self._registers, self._elements, self._jobs, self._records = map(
            database.qualified, ("registers", "elements", "jobs", "records")
        )

    @property
    def errors(self) -> tuple[type[BaseException], ...]:
        return (self.database.module.Error,)

    @property
    def is_open(self) -> bool:
        return self._connection is not None

    @property
    def table_prefix(self) -> str:
        return self.database.qualified("")

    def _connect(self) -> Any:
        return self.database.connect()

    def _connect_to_schema(self) -> Any:
        """Connect. Raises LostDataError if the schema, which this session has used, stays missing."""
        try:
            connection = self._connect()
        except (_NoSchemaError, self.database.module.Error) as error:
            if self._has_connected and _reports_no_schema(error):
                require_present(self._lacks_schema, f"the schema {self.database.schema_name}".strip())
            raise
        self._has_connected = True
        return connection

    def _lacks_schema(self) -> bool:
        try:
            self._connect().close()
        except (_NoSchemaError, self.database.module.Error) as error:
            return _reports_no_schema(error)
        return False

    def run(self, statement: str, *values: Any) -> list[tuple[Any, ...]]:
        """Run an SQL statement and return its rows. `?` is the placeholder for a value."""
        # After a change of the schema, unqualified names would refer to the user's own tables.
        if self.database.schema:
            refuse_schema_change(statement, self.database.quoted)
        inventory, start_time = self.database._inventory, self._transaction_start or monotonic()
        inventory.note_sent(statement)
        if self._connection is None:
            self._connection = self._connect_to_schema()
            # reused, because each DuckDB cursor is a separate connection
            self._cursor = self._connection.cursor()
            self._monitor.note_new_connection()
        arguments = (self.database.convert_placeholders(statement), values) if values else (statement,)
        try:
            self._monitor.note_sent(self._connection, statement)
            self._cursor.execute(*arguments)
        except self.database.module.Error as error:
            self._monitor.note_error(error)
            if missing := inventory.explain_missing_table(str(error), start_time):
                if isinstance(missing, NoEffect) and self._transaction_start is None:
                    # A procedure, for example, may have committed before it needed the table.
                    missing._is_partial = may_contain(statement, NOT_PLAIN, self.database.quoted)
                raise missing from None
            if self.database.is_invalid(error):
                mark_invalid(error, statement)
            raise
        self._monitor.note_success(self._connection, statement)
        # Outside a transaction, the statement has been committed. The inventory reads the keys from its text,
        # so it can use only one without placeholders.
        if not values and self._transaction_start is None:
            inventory.note_committed(statement)
        return list(self._cursor.fetchall()) if self._cursor.description else []

    def begin(self) -> None:
        self.run(self.database.levels[self.database.level])

    def commit(self) -> None:
        """Commit. Raises NoEffect on a definite failure, and the driver's error if indeterminate."""
        if self._transaction_start is not None:  # within the block of a transaction
            self._monitor.is_partial = True
        try:
            self._cursor.execute("COMMIT")
        except self.database.module.Error as error:
            self._monitor.note_error(error)
            self.roll_back()
            if self.database.is_refused(error):
                raise NoEffect(str(error)) from error
            raise
        if self.database.is_rolled_back(self._cursor):
            raise NoEffect("COMMIT returned ROLLBACK")
        self._monitor.note_success(self._connection, "COMMIT")

    @contextmanager
    def transaction(self) -> Iterator[None]:
        """Run the block in a transaction. Raises the same errors as `commit`."""
        outer_start, self._transaction_start = self._transaction_start, monotonic()
        try:
            try:
                self._begin_block(is_nested=outer_start is not None)
                yield
            except BaseException as error:
                self.roll_back()
                if isinstance(error, self.database.module.Error):
                    raise NoEffect(str(error)) from error
                raise
            finally:
                self._transaction_start = outer_start
            self.commit()
        except NoEffect as error:
            error._is_partial |= self._monitor.is_partial
            raise

    def _begin_block(self, *, is_nested: bool) -> None:
        try:
            self.begin()
        finally:
            if not is_nested:
                self._monitor.reset()

    def roll_back(self) -> None:
        try:
            self._monitor.roll_back(self._cursor)
        except Exception:  # no transaction is open, or the connection is lost
            self.close()

    def close(self) -> None:
        if self._connection is not None:
            with suppress(Exception):  # it may be gone already
                self._connection.close()
            self._connection = None

    def prepare(self) -> None:
        self.run(f"CREATE TABLE {self._registers} (id INTEGER PRIMARY KEY, value INTEGER)")
        self.run(f"CREATE TABLE {self._elements} (element INTEGER PRIMARY KEY)")
        self.run(f"CREATE TABLE {self._jobs} (id INTEGER PRIMARY KEY)")
        self.run(f"CREATE TABLE {self._records} (place INTEGER, value INTEGER)")
        self.run(f"CREATE INDEX places ON {self._records} (place)")
        try:  # find out whether the database supports the clause
            self.run(f"SELECT id FROM {self._jobs} {self.database.skip_locked}")
        except self.errors:
            self.database.skip_locked = ""

    def fill(self, table: str, values: str, keys: range) -> None:
        """Insert the initial rows of these keys. `values` is the SQL text of their other columns."""
        name = table if "." in table else self.database.qualified(table)
        inventory = self.database._inventory
        # An earlier call may have inserted these rows, and then failed while it waited for the replicas.
        if not inventory.has_created(name, keys[-1]):
            self.run(f"INSERT INTO {name} VALUES " + ", ".join(f"({key}, {values})" for key in keys))
        self._wait_for_replication(name)
        inventory.mark_ready(name)

    def _wait_for_replication(self, table: str) -> None:
        """Wait until every node shows the rows of a table."""

    def read(self, key: int) -> int | None:
        [value] = read_row(self, "registers", "value", key)
        result: int | None = value
        return result

    def write(self, key: int, value: int) -> None:
        self.run(f"UPDATE {self._registers} SET value = ? WHERE id = ?", value, key)
        # No changed row may mean that the row is missing, and `read` then raises the error for that. If
        # `read` finds the written value, the row had it already. If it finds another, the row has arrived at
        # this node only after the UPDATE.
        if not has_updated_row(self, "registers", key) and self.read(key) != value:
            raise NoEffect(f"the row {key} was not visible yet")

    def cas(self, key: int, old: int | None, new: int) -> bool:
        matches = self.read(key) == old
        if matches:
            self.write(key, new)
        return matches

    def add(self, element: int) -> None:
        self.run(f"INSERT INTO {self._elements} VALUES (?)", element)

    def elements(self) -> list[int]:
        return [element for (element,) in self.run(f"SELECT element FROM {self._elements}")]

    def enqueue(self, job: int) -> None:
        self.run(f"INSERT INTO {self._jobs} VALUES (?)", job)

    def dequeue(self) -> int | None:
        rows = self.run(f"SELECT id FROM {self._jobs} ORDER BY id LIMIT 1 {self.database.skip_locked}")
        # The first query skips locked jobs. If such jobs exist, the result "empty" could be wrong.
        if not rows and self.run(f"SELECT id FROM {self._jobs} LIMIT 1"):
            raise NoEffect("all remaining jobs are held by other clients")
        if not rows:
            return None
        [[job]] = rows
        self.run(f"DELETE FROM {self._jobs} WHERE id = ?", job)
        return int(job)

    def send(self, value: int) -> int:
        """Append a record. Under weak isolation, two clients can be given the same offset."""
        # Register 0 holds the last offset.
        offset = self.increment(0)
        self.run(f"INSERT INTO {self._records} VALUES (?, ?)", offset, value)
        return offset

    def poll(self, after: int) -> list[tuple[int, int]]:
        return self.run(
            f"SELECT place, value FROM {self._records} WHERE place > ? ORDER BY place LIMIT 20", after
        )


def _reports_no_schema(error: Exception) -> bool:
    return isinstance(error, _NoSchemaError) or error.args[:1] == (_UNKNOWN_DATABASE,)


def read_row(session: Session, table: str, columns: str, key: int) -> tuple[Any, ...]:
    """Return these columns of an initial row. If it is missing, raise what `explain_missing_row` returns."""
    rows = session.run_qualified(f"SELECT {columns} FROM @.{table} WHERE id = ?", key)
    if not rows:
        raise explain_missing_row(session, table, key)
    if len(rows) > 1:
        raise ProtocolError(f"the table {table} has {len(rows)} rows with the primary key {key}")
    return tuple(rows[0])


def explain_missing_row(session: Session, table: str, key: int) -> Exception:
    """Return the error for an initial row that a statement did not find; `inventory` explains the cases."""
    if not isinstance(session, SqlSession):
        return LostDataError(f"the row {key} of the table {table} is gone")
    start_time = session._transaction_start or monotonic()
    return session.database._inventory.explain_missing_row(table, key, start_time)


def has_updated_row(session: Session, table: str, key: int) -> bool:
    """Return False if the last statement, an UPDATE of an initial row, is known to have changed nothing.

    It returns True if the driver has no count, or if the row need not exist because the workload may have
    deleted it or never created it.
    """
    if not isinstance(session, SqlSession) or count_changed_rows(session):
        return True
    return not session.database._inventory.expects(table, key)


def count_changed_rows(session: SqlSession) -> int:
    """Return how many rows the last statement of a session changed, or -1 if the driver does not know."""
    return int(getattr(session._cursor, "rowcount", -1))
