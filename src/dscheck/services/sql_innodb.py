"""MariaDB's InnoDB: a plain select reads a snapshot, and other statements lock and read the latest rows.

Which locks a statement takes depends on its plan, on the neighbours of a key in its index, and on when
deleted entries are purged. So the model has two kinds. Every plan takes the locks in `Session.locks`, and
they always block. Some plans take the *possible* locks, and for these the search tries both to wait and to go
on.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import combinations
from typing import Any, NamedTuple

from dscheck.services.sql_engine import (
    Blocked,
    Condition,
    Deadlock,
    Engine,
    Key,
    Lock,
    LockNotAvailable,
    Reply,
    Row,
    SerializationFailure,
    Session,
    SqlError,
    Statement,
    UniqueViolation,
    Versions,
    add_once,
    change_row,
    conflicts,
    format_connection,
    format_duplicate,
    get_key,
    list_rows,
)


class _Gap(NamedTuple):
    """Gap locks in an index. They block the new rows that match the condition, and possibly all others."""

    table: str
    is_primary: bool
    condition: Condition | None = None
    below: Any = None
    """The id at which a scan has stopped, if it has not reached the end."""


@dataclass
class _Session(Session):
    possible_locks: frozenset[Lock] = frozenset()
    request: Lock | None = None
    """The lock for which its statement waits."""
    gaps: tuple[_Gap, ...] = ()
    cursor: Key | None = None
    """The row that the statement's scan has reached."""

    @property
    def locks_gaps(self) -> bool:
        return self.isolation in ("repeatable read", "serializable")

    def add_gap(self, gap: _Gap) -> None:
        self.gaps = add_once(self.gaps, gap)

    def list_gaps(self) -> tuple[_Gap, ...]:
        """Include those that a waiting scan has passed."""
        if self.cursor and self.statement and self.locks_gaps:
            return (
                *self.gaps,
                _Gap(self.cursor.table, True, self.statement.condition, self.cursor.values[0]),
            )
        return self.gaps


def _covers(held: frozenset[Lock], lock: Lock) -> bool:
    return lock in held or Lock(lock.key, "UPDATE") in held


class InnoDbEngine(Engine):
    session_class = _Session
    snapshot_isolation = False

    def start(self, session: _Session, statement: Statement) -> None:
        self.assign_id(session, statement)
        is_plain_select = statement.verb == "SELECT" and not statement.lock
        if is_plain_select and session.isolation == "serializable" and not statement.is_autocommit:
            session.statement = replace(statement, lock="SHARE")
        if session.isolation == "serializable":
            takes_snapshot = self.snapshot_isolation
        else:
            takes_snapshot = is_plain_select and session.isolation == "repeatable read"
        if takes_snapshot and session.snapshot is None:
            session.snapshot = {}

    def scan(self, session: _Session, statement: Statement) -> None:
        if statement.limit == 0:
            return
        if not statement.lock:
            if session.isolation == "read uncommitted":
                rows = list_rows(self._read_uncommitted(), statement.table)
            else:
                rows = self.read_snapshot(session, statement.table)
            session.found = tuple(filter(statement.condition.matches, rows))[: statement.limit]
            return
        try:
            if entry := self._find_index_entry(statement):
                self._look_up(session, statement, entry)
            else:
                self._scan_table(session, statement)
        except Blocked:
            if statement.if_locked == "NOWAIT":
                raise LockNotAvailable("another transaction has locked the row") from None
            if statement.if_locked is None:
                raise

    def _read_uncommitted(self) -> Versions:
        versions = dict(self.committed)
        for session in self.sessions:
            versions |= session.writes | session.new_writes
        return versions

    def _find_index_entry(self, statement: Statement) -> Key | None:
        equal = dict(statement.condition.equal)
        for names in (("id",), *self.tables[statement.table].unique):
            if all(equal.get(name) is not None for name in names):
                return Key(statement.table, names, tuple(equal[name] for name in names))
        return None

    def _look_up(self, session: _Session, statement: Statement, entry: Key) -> None:
        lock = Lock(entry, statement.lock or "")
        session.new_writes = {}
        self._wait(session, lock)
        row = self.find_row(session, entry)
        if row is None:
            if session.locks_gaps:
                session.add_gap(_Gap(entry.table, entry.is_primary, statement.condition))
            if entry in self.tables[entry.table].deleted and session.locks_gaps:
                session.possible_locks |= {lock}
            return
        locks = {lock, lock._replace(key=get_key(entry.table, row))}
        if not entry.is_primary:
            if session.locks_gaps:
                session.add_gap(_Gap(entry.table, is_primary=False))
            session.possible_locks |= {lock}
            self._wait(session, lock._replace(key=get_key(entry.table, row)))
        if session.locks_gaps or statement.condition.matches(row):
            session.locks |= locks
            session.possible_locks -= locks
        else:
            session.possible_locks |= locks
        if statement.condition.matches(row):
            self._apply(session, statement, row)

    def _scan_table(self, session: _Session, statement: Statement) -> None:
        table, has_skipped, below = self.tables[statement.table], False, None
        uncommitted = self._read_uncommitted()
        keys = {
            key for key in uncommitted.keys() | table.deleted if key.table == table.name and key.is_primary
        }
        for key in sorted(keys):
            if session.cursor and key < session.cursor:
                continue
            session.cursor = key
            try:
                self._visit(session, statement, key, uncommitted.get(key))
            except Blocked:
                if statement.if_locked != "SKIP LOCKED":
                    raise
                has_skipped = True
            if len(session.found) == statement.limit:
                below = key.values[0]
                break
        if session.locks_gaps:
            session.add_gap(_Gap(table.name, True, None if has_skipped else statement.condition, below))

    def _visit(self, session: _Session, statement: Statement, key: Key, uncommitted: Row | None) -> None:
        lock, row = Lock(key, statement.lock or ""), self.read_latest(session, key)
        # Such an update skips a locked row whose committed version does not match.
        is_semi_consistent = statement.verb == "UPDATE" and not (
            session.locks_gaps or self.snapshot_isolation
        )
        if row and statement.condition.matches(row):
            self._wait(session, lock)
            session.locks |= {lock}
            self._apply(session, statement, row)
        elif not is_semi_consistent:
            self._wait(session, lock, is_certain=statement.condition.matches(uncommitted))
            if session.locks_gaps and not self.list_holders(session, lock):
                session.possible_locks |= {lock}

    def _require_unchanged(self, session: _Session, key: Key, *, is_certain: bool) -> None:
        """With snapshot isolation, a statement cannot lock a version that its snapshot lacks."""
        if self.snapshot_isolation and key in (session.snapshot or {}) and key not in session.writes:
            options = ("the plan does not visit a changed row", "the plan visits a changed row")
            if is_certain or self.choose(options) == options[1]:
                raise SerializationFailure("another transaction has changed the row since the snapshot")

    def _apply(self, session: _Session, statement: Statement, row: Row) -> None:
        if statement.verb != "SELECT":
            self._update(session, statement.table, row, change_row(statement, row))
        session.found += (row,)

    def _update(self, session: _Session, table: str, old: Row, new: Row | None) -> None:
        if new == old:  # the row does not become its own, so its snapshot still shows the older version
            return
        session.new_writes[get_key(table, old)] = new
        old_entries, new_entries = self.list_entries(table, old), self.list_entries(table, new)
        for entry in old_entries:
            if entry not in new_entries:
                self._wait(session, Lock(entry, "UPDATE"))
                session.locks |= {Lock(entry, "UPDATE")}
        if new:
            self._wait_for_gaps(session, table, new, is_primary=True, old=old)
            for entry in new_entries:
                if entry not in old_entries and self._add_entry(session, entry, new):
                    raise UniqueViolation(format_duplicate(entry))
            if new_entries != old_entries:
                self._add_null_entries(session, table, new)

    def insert(self, session: _Session, statement: Statement) -> Row | None:
        row = Row(statement.values)
        key = get_key(statement.table, row)
        session.new_writes = {}
        for entry in (key, *self.list_entries(statement.table, row)):
            if duplicate := self._add_entry(session, entry, row):
                self._undo_statement(session)
                return self._resolve_conflict(session, statement, entry, duplicate)
            session.new_writes[key] = row
        self._add_null_entries(session, statement.table, row)
        table = self.tables[statement.table]
        if isinstance(row.id, int) and row.id > table.last_id:
            self.tables[table.name] = table._replace(last_id=row.id)
        return row

    def _add_entry(self, session: _Session, entry: Key, row: Row) -> Row | None:
        """Add a row to a unique index, or lock and return its duplicate."""
        assert session.statement
        is_upsert = session.statement.verb == "INSERT" and session.statement.changes is not None
        check = Lock(entry, "UPDATE" if is_upsert else "SHARE")
        self._wait(session, check)
        duplicate = self.find_row(session, entry, but=None if entry.is_primary else row)
        was_deleted = entry in self.tables[entry.table].deleted or Lock(entry, "UPDATE") in session.locks
        if not entry.is_primary and (duplicate or was_deleted):
            session.add_gap(_Gap(entry.table, is_primary=False))
        if duplicate:
            session.locks |= {check}
            return duplicate
        if Lock(entry, "UPDATE") not in session.locks:
            if was_deleted:
                session.possible_locks |= {check}
            self._wait(session, Lock(entry, "UPDATE"))
            self._wait_for_gaps(session, entry.table, row, is_primary=entry.is_primary)
            session.locks |= {Lock(entry, "UPDATE")}
        return None

    def _add_null_entries(self, session: _Session, table: str, row: Row) -> None:
        """These have no duplicates, but go into a gap too."""
        if len(self.list_entries(table, row)) < len(self.tables[table].unique):
            self._wait_for_gaps(session, table, row, is_primary=False)

    def _resolve_conflict(self, session: _Session, statement: Statement, entry: Key, row: Row) -> Row | None:
        if statement.ignores_duplicates:
            return None
        if statement.changes is None:
            raise UniqueViolation(format_duplicate(entry))
        lock = Lock(get_key(statement.table, row), "UPDATE")
        self._wait(session, lock)
        session.locks |= {lock}
        new = change_row(statement, row)
        self._update(session, statement.table, row, new)
        return new

    # -- waits

    def _wait(self, session: _Session, lock: Lock, *, is_certain: bool = True) -> None:
        """Raise `Blocked` unless the lock is free. `is_certain` is whether every plan requests it."""
        if _covers(session.locks, lock):
            return
        holders = self.list_holders(session, lock)
        if not (holders and is_certain):
            holders = self.choose_holders(self._list_possible_holders(session, lock))
        if holders:
            assert session.statement
            if not session.statement.if_locked:
                self._end_request(session, unless=lock)
                session.request = lock
                if not lock.key.is_primary:  # the request includes the gap before the entry
                    session.add_gap(_Gap(lock.key.table, is_primary=False))
            raise Blocked(holders)
        if session.request == lock:
            self._end_request(session)
        if is_certain:  # so the others have not taken it
            modes = ("UPDATE", "SHARE") if lock.mode == "UPDATE" else ("UPDATE",)
            for other in self.list_others(session):
                other.possible_locks -= {Lock(lock.key, mode) for mode in modes}
        self._require_unchanged(
            session, lock.key, is_certain=is_certain and bool(self.committed.get(lock.key))
        )

    def _list_possible_holders(self, session: _Session, lock: Lock) -> list[Session]:
        """A new request may also have to queue behind those that wait."""
        is_new = session.request != lock and not _covers(session.possible_locks, lock)
        holders = []
        for other in self.list_others(session):
            requests = {other.request} if is_new and other.request else set()
            if conflicts(lock, other.locks | other.possible_locks | requests):
                holders.append(other)
        return holders

    def _end_request(self, session: _Session, unless: Lock | None = None) -> None:
        """A lock for which a statement has waited is kept, even if its row does not match."""
        if session.request and session.request != unless:
            session.possible_locks |= {session.request}
            for gap in self._list_inherited_gaps(session):
                session.add_gap(gap)
            session.request = None

    def _list_inherited_gaps(self, session: _Session) -> list[_Gap]:
        """If a row is removed, the requests for it become gap locks, except some at the lower levels."""
        request, statement = session.request, session.statement
        if not (request and statement and request.key.is_primary) or self._read_uncommitted().get(
            request.key
        ):
            return []
        is_inherited = session.locks_gaps or request.mode == "SHARE" or statement.verb == "INSERT"
        return [_Gap(request.key.table, is_primary=True)] if is_inherited else []

    def _wait_for_gaps(
        self, session: _Session, table: str, row: Row, *, is_primary: bool, old: Row | None = None
    ) -> None:
        """An update waits only if it moves the row into a locked range."""
        certain, possible = [], []
        for other in self.list_others(session):
            gaps = [*other.list_gaps(), *self._list_inherited_gaps(other)]
            gaps = [gap for gap in gaps if gap.table == table and gap.is_primary == is_primary]
            gaps = [gap for gap in gaps if gap.below is None or row.id < gap.below]
            if any(
                gap.condition and gap.condition.matches(row) and not gap.condition.matches(old)
                for gap in gaps
            ):
                certain.append(other)
            elif gaps and old is None:
                possible.append(other)
        if holders := certain or self.choose_holders(possible):
            raise Blocked(holders)

    def choose_holders(self, sessions: list[Session]) -> list[Session]:
        """Return any of the sessions whose locks may be in the way, or none."""
        options: dict[str, list[Session]] = {"no lock is in the way": []}
        for size in range(1, len(sessions) + 1):
            for holders in combinations(sessions, size):
                names = " and ".join(format_connection(holder.connection) for holder in holders)
                options[f"the locks of {names} are in the way"] = list(holders)
        return options[self.choose(list(options))]

    # -- endings

    def finish(self, session: _Session, reply: Reply) -> None:
        self._end_request(session)
        super().finish(session, reply)
        session.cursor = None

    def fail(self, session: _Session, error: SqlError) -> None:
        if isinstance(error, Deadlock | SerializationFailure):
            self.end(session)
        else:
            session.gaps = session.list_gaps()
            self._undo_statement(session)

    def _undo_statement(self, session: _Session) -> None:
        """Its locks remain, except those on the index entries that it has added."""
        for key, row in session.new_writes.items():
            old = self.read_latest(session, key)
            entries = [
                one
                for one in self.list_entries(key.table, row)
                if one not in self.list_entries(key.table, old)
            ]
            if key not in session.writes and old is None:
                entries.append(key)
            added = {
                Lock(one, "UPDATE") for one in entries if not self._has_written(session, one)
            } & session.locks
            session.locks -= added
            session.possible_locks |= added
            if added:
                session.add_gap(_Gap(key.table, is_primary=True))
                self.wake_waiters(session)
        session.new_writes = {}

    def _has_written(self, session: _Session, entry: Key) -> bool:
        """Return whether the entry was there before the statement, even if the transaction has deleted it."""
        rows = [*list_rows(self.committed, entry.table), *list_rows(session.writes, entry.table)]
        return any(entry in self.list_entries(entry.table, row) for row in rows)

    def commit(self, session: _Session) -> None:
        super().commit(session)
        for name, table in self.tables.items():
            locked = {lock.key for lock in session.locks if lock.key.table == name}
            deleted = {key for key in locked if not self.find_row(session, key)}
            self.tables[name] = table._replace(deleted=(table.deleted - locked) | deleted)
