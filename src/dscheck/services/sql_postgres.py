"""PostgreSQL: statements find rows in a snapshot, and then lock their latest versions.

Serializable snapshot isolation (SSI) aborts one of three transactions A -> B -> C, where each has read what
the next has overwritten, and C has committed first. A may be C, and B is called the pivot. See Ports and
Grittner, "Serializable Snapshot Isolation in PostgreSQL", VLDB 2012. The model must abort the last of them to
commit. It may abort earlier, and for conflicts on whole tables, as a sequential scan makes PostgreSQL do.

A foreign key is a pair of triggers, which run when the statement has written all its rows, or at the commit
if the key is deferred. One locks the parent of a new row FOR KEY SHARE, and the other looks for the children
of a deleted row.
"""

from dataclasses import dataclass
from itertools import permutations
from typing import Any, Final, NamedTuple

from dscheck import Node
from dscheck.services.sql_advisory import AdvisoryEngine, find_request
from dscheck.services.sql_engine import (
    HAS_SNAPSHOT,
    WAITING,
    Blocked,
    Condition,
    ForeignKey,
    Key,
    Lock,
    LockNotAvailable,
    Reply,
    Row,
    SerializationFailure,
    Session,
    SqlError,
    Statement,
    Topic,
    TransactionAborted,
    UniqueViolation,
    add_once,
    change_row,
    compute_changes,
    format_duplicate,
    get_key,
)

Writes = frozenset[tuple[str, Row]]
"""Tables, each with the old or the new version of a row."""
WRITTEN: Final = "WRITTEN"
"""The mode of a lock on an index entry of a row that is written. An insert waits for this lock alone."""
_CONCURRENT_UPDATE: Final = "another transaction has changed the row since the snapshot"
_DEPENDENCIES: Final = "its reads and writes conflict with those of concurrent transactions"

_SMALL_NUMBERS: Final = range(64)


class _Read(NamedTuple):
    """What every plan of a statement reads."""

    table: str
    condition: Condition
    last_id: Any
    """The id of the statement's last row, if it has stopped at its limit."""

    def includes(self, table: str, row: Row) -> bool:
        if table != self.table or (self.last_id is not None and row.id > self.last_id):
            return False
        return self.condition.matches(row)


class _Reader(NamedTuple):
    """A committed transaction that may be the A of a pivot."""

    reads: tuple[_Read, ...]
    earlier: Writes
    """The writes of the transactions that have committed early enough to be its C."""


class _Trigger(NamedTuple):
    """The check of a foreign key, for a new child or for a deleted parent."""

    key: ForeignKey
    parent_id: Any
    is_for_child: bool

    @property
    def is_deferred(self) -> bool:
        """Only a check can be deferred, and not an action such as a cascade."""
        return self.key.is_deferred and (self.is_for_child or self.key.on_delete == "restrict")


@dataclass
class PostgresSession(Session):
    is_aborted: bool = False
    deleted: frozenset[Key] = frozenset()
    targets: tuple[Key, ...] = ()
    """The rows that the statement has found in its snapshot, and has yet to lock."""
    arbiter: tuple[str, ...] = ()
    """The conflict target of the statement."""

    # For foreign keys:
    triggers: tuple[_Trigger, ...] = ()
    deferred: tuple[_Trigger, ...] = ()
    is_in_trigger: bool = False
    """Whether the first trigger has begun. The `targets` are then the trigger's."""
    rekeyed: frozenset[Key] = frozenset()
    """The rows that were written under FOR UPDATE since the snapshot. FOR KEY SHARE ignores other writes."""

    # For SSI, about serializable transactions alone:
    reads: tuple[_Read, ...] = ()
    read_tables: frozenset[str] = frozenset()
    written: Writes = frozenset()
    missed: Writes = frozenset()
    """What was committed since the snapshot."""
    missed_of_pivots: Writes = frozenset()
    may_have_missed_pivot: bool = False
    may_follow_pivot: bool = False
    """Whether it may be the C of a pivot that is just committing, and so can no longer be aborted."""
    readers: tuple[_Reader, ...] = ()

    @property
    def may_have_missed_write(self) -> bool:
        return any(table in self.read_tables for table, _ in self.missed)

    @property
    def awaited_key(self) -> Key | None:
        if request := find_request(self):
            return request.lock.key
        return self.targets[0] if self.targets else None

    def queue(self, trigger: _Trigger) -> None:
        if trigger.is_deferred:
            self.deferred = add_once(self.deferred, trigger)
        else:
            self.triggers += (trigger,)


def _overlaps(reads: tuple[_Read, ...], writes: Writes) -> bool:
    return any(read.includes(table, row) for read in reads for table, row in writes)


def _abstract(value: Any) -> Any:
    """Return a value that is the very same for equal ones, such as 1 and True. Most kinds give None."""
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, Node):
        return value
    return _SMALL_NUMBERS.index(value) if value in _SMALL_NUMBERS else None


class PostgresEngine(AdvisoryEngine):
    session_class = PostgresSession
    _inserted: frozenset[Key] = frozenset()
    """The new rows that were committed in this step."""

    def get_topic(self, key: Key) -> Topic:
        return key.table, key.names, tuple(map(_abstract, key.values))

    def start(self, session: PostgresSession, statement: Statement) -> None:
        if session.is_aborted:
            raise TransactionAborted("an earlier statement of the transaction has failed")
        if session.snapshot is None and session.isolation in ("repeatable read", "serializable"):
            session.snapshot = {}
        if statement.request:
            return
        if statement.verb == "INSERT":
            unique = self.tables[statement.table].unique
            session.arbiter = ("id",) if "id" in dict(statement.values) or not unique else unique[0]
            self.assign_id(session, statement)
            return
        if session.isolation == "serializable":
            session.read_tables |= {statement.table}
        rows = [
            row for row in self.read_snapshot(session, statement.table) if statement.condition.matches(row)
        ]
        keys = tuple(dict.fromkeys(get_key(statement.table, row) for row in rows))
        if statement.verb != "SELECT":
            session.targets = self.choose_order(session, keys, matters=self._moves_keys(statement, rows))
        elif statement.lock:
            session.targets = keys
        else:
            session.found = tuple(rows[: statement.limit])

    def read_snapshot(self, session: Session, table: str) -> list[Row]:
        """If another transaction deletes a row, and this one inserts its id again, it sees both rows."""
        snapshot = session.snapshot or {}
        deleted = [snapshot.get(key) for key in session.writes if key.table == table]
        rows = [row for row in deleted if row] + super().read_snapshot(session, table)
        return sorted(rows, key=lambda row: row.id)

    def scan(self, session: PostgresSession, statement: Statement) -> None:
        if not session.is_in_trigger:
            self._scan_targets(session, statement)
        self._fire_triggers(session)

    def _scan_targets(self, session: PostgresSession, statement: Statement) -> None:
        self._allow_false_positive(session, statement)
        while session.targets and len(session.found) != statement.limit:
            key = session.targets[0]
            lock = Lock(key, self._get_mode(session, statement, key))
            if self._is_stale(session, key, statement.condition):
                raise SerializationFailure(_CONCURRENT_UPDATE)
            holders = self.list_holders(session, lock)
            if not holders:
                session.locks |= {lock}
                row = self.read_latest(session, key)
                if row and statement.condition.matches(row):  # read committed checks the clause again
                    if statement.verb != "SELECT":
                        self._write(session, statement.table, row, change_row(statement, row))
                    session.found += (row,)
            elif statement.if_locked == "NOWAIT":
                raise LockNotAvailable("another transaction has locked the row")
            elif statement.if_locked is None:
                raise Blocked(holders)
            session.targets = session.targets[1:]
        if session.isolation == "serializable" and statement.limit != 0:
            last_id = session.found[-1].id if len(session.found) == statement.limit else None
            session.reads = add_once(session.reads, _Read(statement.table, statement.condition, last_id))

    def _get_mode(self, session: PostgresSession, statement: Statement, key: Key) -> str:
        """An update that changes no unique key takes a weaker lock, which matters only to foreign keys."""
        if statement.verb in ("SELECT", "DELETE") or not self._has_triggers(key.table):
            return statement.lock or "UPDATE"
        row = self.read_latest(session, key)
        if row is None or not statement.condition.matches(row):
            return "NO KEY UPDATE"
        changes = compute_changes(statement, row)
        if statement.verb == "UPDATE":  # an upsert locks by the columns that it names
            changes = {name: value for name, value in changes.items() if row[name] != value}
        changes_key = any(name in changes for names in self.tables[key.table].unique for name in names)
        return "UPDATE" if changes_key else "NO KEY UPDATE"

    def _moves_keys(self, statement: Statement, rows: list[Row]) -> bool:
        """Return whether an update gives one row the unique key of another, which must then go first."""
        table = statement.table
        if statement.verb != "UPDATE" or len(rows) < 2 or not self.tables[table].unique:
            return False
        owners = {entry: row for row in rows for entry in self.list_entries(table, row)}
        return any(
            owners.get(entry, row) != row
            for row in rows
            for entry in self.list_entries(table, change_row(statement, row))
        )

    def choose_order(
        self, session: PostgresSession, keys: tuple[Key, ...], *, matters: bool = False
    ) -> tuple[Key, ...]:
        """An UPDATE or DELETE writes rows in the order of its plan. That matters if it has to wait."""
        if not matters and not any(self.list_holders(session, Lock(key, "UPDATE")) for key in keys):
            return keys
        by_id = {key.values[0]: key for key in keys}
        return tuple(by_id[one] for one in self.choose(list(permutations(by_id))))

    def _is_stale(self, session: PostgresSession, key: Key, condition: Condition) -> bool:
        """Return whether the statement has found a version that a committed transaction has replaced."""
        if session.snapshot is None or key not in session.snapshot:
            return False
        return key not in session.writes or condition.matches(session.snapshot[key])

    def insert(self, session: PostgresSession, statement: Statement) -> Row | None:
        if not session.is_in_trigger and (row := self._insert_row(session, statement)):
            session.found = (row,)
        self._fire_triggers(session)
        return session.found[0] if session.found else None

    def _insert_row(self, session: PostgresSession, statement: Statement) -> Row | None:
        self._allow_false_positive(session, statement)
        table, row = statement.table, Row(statement.values)
        session.new_writes = {}
        if session.targets and session.targets[0] in (session.snapshot or {}):
            raise SerializationFailure(_CONCURRENT_UPDATE)
        session.targets = ()
        for entry in self._list_all_entries(table, row):
            if statement.ignores_duplicates or (
                statement.changes is not None and entry.names == session.arbiter
            ):
                self._wait_for_writers(session, entry)
                if duplicate := self.find_row(session, entry):
                    self._allow_race(session, statement, duplicate)
                    return self._resolve_conflict(session, statement, duplicate)
        self._write(session, table, None, row)
        return row

    def _allow_race(self, session: PostgresSession, statement: Statement, duplicate: Row) -> None:
        """If two upserts check their conflict target at once, one fails on another key that they share."""
        if statement.ignores_duplicates or get_key(statement.table, duplicate) not in self._inserted:
            return
        for entry in self._list_all_entries(statement.table, Row(statement.values)):
            if entry.names != session.arbiter and self.find_row(session, entry):
                options = ("the insert finds its duplicate", "the insert has raced with its duplicate")
                if self.choose(options) == options[1]:
                    raise UniqueViolation(format_duplicate(entry))

    def _resolve_conflict(self, session: PostgresSession, statement: Statement, duplicate: Row) -> Row | None:
        key = get_key(statement.table, duplicate)
        if not statement.ignores_duplicates:
            lock = Lock(key, self._get_mode(session, statement, key))
            if holders := self.list_holders(session, lock):
                if key not in (session.snapshot or {}):
                    session.targets = (key,)
                raise Blocked(holders)
            session.locks |= {lock}
        if key in (session.snapshot or {}) and key not in session.writes:
            raise SerializationFailure(_CONCURRENT_UPDATE)
        row = change_row(statement, duplicate)
        if row:
            self._write(session, statement.table, duplicate, row)
        return row

    def _write(self, session: PostgresSession, table: str, old: Row | None, new: Row | None) -> None:
        versions = [row for row in (old, new) if row]
        key = get_key(table, versions[0])
        if session.isolation == "serializable":
            session.written |= {(table, row) for row in versions}
        old_entries = self._list_all_entries(table, old)
        session.locks |= {Lock(entry, WRITTEN) for entry in old_entries}
        for entry in self._list_all_entries(table, new):
            if entry not in old_entries:
                self._wait_for_writers(session, entry)
                if self.find_row(session, entry):
                    self._require_serializable(session)
                    raise UniqueViolation(format_duplicate(entry))
                session.locks |= {Lock(entry, WRITTEN)}
        session.new_writes[key] = new
        if new is None:
            session.deleted |= {key}
        self._queue_triggers(session, key, old, new)

    def _list_all_entries(self, table: str, row: Row | None) -> list[Key]:
        return [get_key(table, row), *self.list_entries(table, row)] if row else []

    def _wait_for_writers(self, session: PostgresSession, entry: Key) -> None:
        others = self.list_others(session, self.get_topic(entry))
        if writers := [other for other in others if Lock(entry, WRITTEN) in other.locks]:
            raise Blocked(writers)

    def list_deadlocked(self) -> list[PostgresSession]:
        """The waiters for a lock queue behind each other, so a cycle may pass through any of them."""
        cycle = super().list_deadlocked()
        keys = [session.awaited_key for session in cycle if session.awaited_key]
        return [one for one in self.list_sessions(WAITING) if one in cycle or one.awaited_key in keys]

    def finish(self, session: PostgresSession, reply: Reply) -> None:
        super().finish(session, reply)
        session.targets, session.arbiter, session.triggers, session.is_in_trigger = (), (), (), False

    def fail(self, session: PostgresSession, error: SqlError) -> None:
        self.put_session(
            PostgresSession(session.connection, session.isolation, session.connection_locks, is_aborted=True)
        )
        self.wake_waiters(session)

    def commit(self, session: PostgresSession) -> None:
        """Commit the transaction. An aborted one has nothing to write, and reports no error."""
        self._fire_deferred_triggers(session)
        if session.isolation == "serializable":
            self._allow_false_positive(session, Statement("COMMIT"))
            self._require_serializable(session)
            for other in self.list_others(session, HAS_SNAPSHOT):
                if other.isolation == "serializable" and not other.is_aborted:
                    self._record_commit(session, other)
        if session.deleted:
            for other in self.list_others(session, WAITING):
                if other.snapshot is None:  # a new row with the id of a deleted one is not in its snapshot
                    other.targets = tuple(key for key in other.targets if key not in session.deleted)
        locked = (key for key in session.writes if Lock(key, "UPDATE") in session.locks)
        if rekeyed := {key for key in locked if self._has_triggers(key.table)}:
            for other in self.list_others(session, HAS_SNAPSHOT):
                if other.snapshot is not None:
                    other.rekeyed |= rekeyed
        self._inserted |= {key for key in session.writes if self.find_committed(key) is None}
        super().commit(session)

    # -- foreign keys

    def _has_triggers(self, table: str) -> bool:
        return bool(self.tables[table].foreign_keys or self.list_references(table))

    def _queue_triggers(
        self, session: PostgresSession, row_key: Key, old: Row | None, new: Row | None
    ) -> None:
        if new is None:
            for key in self.list_references(row_key.table):
                session.queue(_Trigger(key, row_key.values[0], is_for_child=False))
            return
        for key in self.tables[row_key.table].foreign_keys:
            # A transaction's second write of a row checks its parent, even if that has not changed.
            is_checked = old is None or old[key.column] != new[key.column] or row_key in session.writes
            if is_checked and new[key.column] is not None:
                session.queue(_Trigger(key, new[key.column], is_for_child=True))

    def _fire_deferred_triggers(self, session: PostgresSession) -> None:
        """The transaction may since have removed the new child, or inserted the parent again."""
        for trigger in session.deferred:
            if trigger.is_for_child:
                is_needed = bool(self.list_children(session, trigger.key, trigger.parent_id))
            else:
                is_needed = not self.read_latest(session, trigger.key.get_parent_key(trigger.parent_id))
            if is_needed:
                session.triggers += (trigger,)
        session.deferred = ()
        self._fire_triggers(session)

    def _fire_triggers(self, session: PostgresSession) -> None:
        while session.triggers:
            trigger, has_waited = session.triggers[0], session.is_in_trigger
            if not has_waited:
                self._start_trigger(session, trigger)
            if trigger.is_for_child:
                self._lock_parent(session, trigger)
            elif trigger.key.on_delete == "restrict":
                self._require_no_child(session, trigger, has_waited=has_waited)
            else:
                self._detach_children(session, trigger)
            session.triggers, session.is_in_trigger = session.triggers[1:], False

    def _start_trigger(self, session: PostgresSession, trigger: _Trigger) -> None:
        """The parent must be in the snapshot, but children count even if they are newer."""
        key, parent_id = trigger.key, trigger.parent_id
        session.writes |= session.new_writes
        session.is_in_trigger = True
        if trigger.is_for_child:
            read = _Read(key.parent, Condition((("id", parent_id),)), None)
            is_visible = any(map(read.condition.matches, self.read_snapshot(session, key.parent)))
            session.targets = (key.get_parent_key(parent_id),) if is_visible else ()
        else:
            read = _Read(key.child, Condition(((key.column, parent_id),)), None)
            children = self.list_children(session, key, parent_id)
            session.targets = self.choose_order(session, tuple(get_key(key.child, row) for row in children))
        if session.isolation == "serializable":
            session.read_tables |= {read.table}
            if trigger.is_for_child:
                session.reads = add_once(session.reads, read)
            assert session.statement
            self._allow_false_positive(session, session.statement)

    def _lock_target(self, session: PostgresSession, mode: str) -> Key:
        lock = Lock(session.targets[0], mode)
        if holders := self.list_holders(session, lock):
            raise Blocked(holders)
        session.locks |= {lock}
        session.targets = session.targets[1:]
        return lock.key

    def _lock_parent(self, session: PostgresSession, trigger: _Trigger) -> None:
        if not session.targets:
            raise trigger.key.report_orphan(trigger.parent_id)
        if session.targets[0] in session.rekeyed and session.targets[0] not in session.writes:
            raise SerializationFailure(_CONCURRENT_UPDATE)
        self._lock_target(session, "KEY SHARE")

    def _require_no_child(self, session: PostgresSession, trigger: _Trigger, *, has_waited: bool) -> None:
        while session.targets:
            key = self._lock_target(session, "KEY SHARE")
            if has_waited and key in session.rekeyed:
                raise SerializationFailure(_CONCURRENT_UPDATE)
            child = self.read_latest(session, key)
            if child and child[trigger.key.column] == trigger.parent_id:
                raise trigger.key.report_child(trigger.parent_id)

    def _detach_children(self, session: PostgresSession, trigger: _Trigger) -> None:
        foreign_key = trigger.key
        is_unique = any(foreign_key.column in names for names in self.tables[foreign_key.child].unique)
        mode = "UPDATE" if foreign_key.on_delete == "cascade" or is_unique else "NO KEY UPDATE"
        while session.targets:
            key = self._lock_target(session, mode)
            if key in (session.snapshot or {}) and key not in session.writes:
                raise SerializationFailure(_CONCURRENT_UPDATE)
            child = self.read_latest(session, key)
            if child and child[foreign_key.column] == trigger.parent_id:
                self._write(session, key.table, child, foreign_key.detach(child))

    # -- SSI

    def _record_commit(self, session: PostgresSession, other: PostgresSession) -> None:
        other.missed |= session.written
        if _overlaps(session.reads, session.missed):
            other.missed_of_pivots |= session.written
        if session.written and session.may_have_missed_write:
            other.may_have_missed_pivot = True
        thirds = [
            one for one in self.list_others(session, HAS_SNAPSHOT) if one.connection != other.connection
        ]
        if session.reads and any(table in one.read_tables for one in thirds for table, _ in session.written):
            other.may_follow_pivot = True
        # If A has only read, C must have committed before A's snapshot.
        earlier = other.missed if session.written else other.missed - session.missed
        if session.reads and earlier:
            other.readers = add_once(other.readers, _Reader(session.reads, earlier))

    def _require_serializable(self, session: PostgresSession) -> None:
        is_pivot = any(
            _overlaps(reader.reads, session.written) and _overlaps(session.reads, reader.earlier)
            for reader in session.readers
        )
        if is_pivot or _overlaps(session.reads, session.missed_of_pivots):
            raise SerializationFailure(_DEPENDENCIES)

    def _allow_false_positive(self, session: PostgresSession, statement: Statement) -> None:
        may_be_pivot = session.written or statement.verb in ("INSERT", "UPDATE", "DELETE")
        is_suspect = may_be_pivot or session.may_have_missed_pivot
        is_suspect = is_suspect and session.may_have_missed_write
        if statement.verb == "COMMIT" and session.written and session.may_follow_pivot:
            is_suspect = True
        if is_suspect and self.choose_to_abort():
            raise SerializationFailure(_DEPENDENCIES)

    def choose_to_abort(self) -> bool:
        return self.choose(("SSI does not abort", "SSI aborts")) == "SSI aborts"
