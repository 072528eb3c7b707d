"""MariaDB's InnoDB: a plain select reads a snapshot, and other statements lock and read the latest rows.

Which locks a statement takes depends on its plan, on the neighbours of a key in its index, and on when
deleted entries are purged. So the model has two kinds. Every plan takes the locks in `Session.locks`, and
they always block. Some plans take the *possible* locks, and for these the search tries both to wait and to go
on.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import combinations
from numbers import Real
from typing import Any, NamedTuple

from dscheck import ModelError
from dscheck.services.sql_advisory import AdvisoryEngine, find_request
from dscheck.services.sql_engine import (
    Blocked,
    Condition,
    Deadlock,
    ForeignKey,
    ForeignKeyViolation,
    Key,
    Lock,
    LockNotAvailable,
    Reply,
    Row,
    SerializationFailure,
    Session,
    SqlError,
    Statement,
    Storage,
    Topic,
    UniqueViolation,
    Versions,
    add_once,
    change_row,
    conflicts,
    format_connection,
    format_duplicate,
    get_entry,
    get_key,
    list_rows,
)


class Gap(NamedTuple):
    """Gap locks in an index. They block the new rows that match the condition, and possibly all others."""

    table: str
    is_primary: bool
    condition: Condition | None = None
    below: Any = None
    """The id at which a scan has stopped, if it has not reached the end."""
    may_be_secondary: bool = False
    """Whether the plan of a scan may have read a secondary index, and so has locked the gaps there."""

    def may_block(self, row: Row, *, is_primary: bool) -> bool:
        return self.may_be_secondary or (self.is_primary == is_primary and self._reaches(row))

    def blocks(self, row: Row, old: Row | None = None) -> bool:
        """Return whether a write moves a row into the range that every plan has locked."""
        if self.condition is None or not self._reaches(row):
            return False
        return self.condition.matches(row) and not self.condition.matches(old)

    def _reaches(self, row: Row) -> bool:
        return self.below is None or row.id < self.below


@dataclass
class InnoDbSession(Session):
    possible_locks: frozenset[Lock] = frozenset()
    request: Lock | None = None
    """The lock for which its statement waits."""
    gaps: tuple[Gap, ...] = ()
    cursor: Key | None = None
    """The row that the statement's scan has reached."""
    passed_writes: Versions = field(default_factory=dict)
    """The `new_writes` of a waiting scan before the row at its cursor."""
    may_use_index: bool = False
    """Whether the statement's scan may read a secondary index."""
    marked: tuple[Key, ...] = ()
    """The entries of unique keys that it has marked as deleted. No purge removes them before it ends."""

    @property
    def locks_gaps(self) -> bool:
        return self.isolation in ("repeatable read", "serializable")

    def add_gap(self, gap: Gap) -> None:
        self.gaps = add_once(self.gaps, gap)

    def list_gaps(self) -> tuple[Gap, ...]:
        """Include those that a waiting scan has passed."""
        if self.cursor and self.statement and self.locks_gaps:
            table, _, (below,) = self.cursor
            return (*self.gaps, Gap(table, True, self.statement.condition, below, self.may_use_index))
        return self.gaps


def _covers(held: frozenset[Lock], lock: Lock) -> bool:
    return lock in held or Lock(lock.key, "UPDATE") in held


def _collate(entry: Key) -> list[tuple[Any, ...]]:
    """Return the sort key of an index entry. Strings ignore case, and values such as nodes sort by name."""
    return [
        (0, value) if isinstance(value, Real) else (1, str(value).lower(), str(value))
        for value in entry.values
    ]


def _get_table_topic(table: str) -> Topic:
    return "table", table


class InnoDbEngine(AdvisoryEngine):
    session_class = InnoDbSession
    snapshot_isolation = False

    def __init__(self, storage: Storage) -> None:
        super().__init__(storage)
        self._new_deleted: dict[str, frozenset[Key]] = {}

    def store(self) -> None:
        super().store()
        self.storage._deleted_entries.update(self._new_deleted)

    def _get_deleted(self, table: str) -> frozenset[Key]:
        return (
            self._new_deleted[table] if table in self._new_deleted else self.storage._deleted_entries[table]
        )

    def get_topic(self, key: Key) -> Topic:
        return _get_table_topic(key.table)

    def list_topics(self, session: InnoDbSession) -> set[Topic]:
        """Gap locks reach other rows, so the topics are whole tables."""
        locks = [*session.possible_locks, *([session.request] if session.request else [])]
        keys = [*(lock.key for lock in locks), *session.writes, *session.new_writes, *session.marked]
        gaps = {_get_table_topic(gap.table) for gap in session.list_gaps()}
        return super().list_topics(session) | gaps | set(map(self.get_topic, keys))

    def _list_users(self, table: str, but: Session | None = None) -> list[InnoDbSession]:
        """Return the sessions that have locks or writes in a table, and perhaps others."""
        topic = _get_table_topic(table)
        return self.list_others(but, topic) if but else self.list_sessions(topic)

    def start(self, session: InnoDbSession, statement: Statement) -> None:
        if request := statement.request:
            if not request.is_of_connection or request.lock.mode == "SHARE":
                raise ModelError(
                    f"{statement}: only PostgreSQL has this lock; for GET_LOCK, call advisory_lock(key) on "
                    "the result of connect()"
                )
            return
        if statement.lock == "NO KEY UPDATE":
            raise ModelError(f"{statement}: only PostgreSQL has this lock; give for_update=True")
        if statement.values[:1] == (("id", 0),) and self.get_counter(statement.table).generates_ids:
            session.statement = statement = replace(statement, values=statement.values[1:])
        self.assign_id(session, statement)
        if statement.is_plain_select and session.isolation == "serializable" and not statement.is_autocommit:
            session.statement = replace(statement, lock="SHARE")
        if session.isolation == "serializable":
            takes_snapshot = self.snapshot_isolation
        else:
            takes_snapshot = statement.is_plain_select and session.isolation == "repeatable read"
        if takes_snapshot and session.snapshot is None:
            session.snapshot = {}

    def scan(self, session: InnoDbSession, statement: Statement) -> None:
        if statement.limit == 0:
            return
        if not statement.lock:
            if session.isolation == "read uncommitted":
                rows = list_rows(self._read_uncommitted(statement.table), statement.table)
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

    def _read_uncommitted(self, table: str) -> Versions:
        """The result may also have rows of other tables."""
        versions = dict(self.read_committed(table))
        for session in self._list_users(table):
            versions |= session.writes | session.new_writes
        return versions

    def _find_index_entry(self, statement: Statement) -> Key | None:
        equal = dict(statement.condition.equal)
        for names in (("id",), *self.tables[statement.table].unique):
            if all(equal.get(name) is not None for name in names):
                return Key(statement.table, names, tuple(equal[name] for name in names))
        return None

    def _look_up(self, session: InnoDbSession, statement: Statement, entry: Key) -> None:
        lock = Lock(entry, statement.lock or "")
        session.new_writes = {}
        self._wait(session, lock)
        row = self.find_row(session, entry)
        if row is None:
            if session.locks_gaps:
                session.add_gap(Gap(entry.table, entry.is_primary, statement.condition))
            if session.locks_gaps and entry in self._get_deleted(entry.table):
                session.possible_locks |= {lock}
            return
        locks = {lock, lock._replace(key=get_key(entry.table, row))}
        if not entry.is_primary:
            if session.locks_gaps:
                session.add_gap(Gap(entry.table, is_primary=False))
            session.possible_locks |= {lock}
            self._wait(session, lock._replace(key=get_key(entry.table, row)))
        if session.locks_gaps or statement.condition.matches(row):
            session.locks |= locks
            session.possible_locks -= locks
        else:
            session.possible_locks |= locks
        if statement.condition.matches(row):
            self._apply(session, statement, row)

    def _scan_table(self, session: InnoDbSession, statement: Statement) -> None:
        table, has_skipped, below = statement.table, False, None
        uncommitted = self._read_uncommitted(table)
        session.new_writes, session.passed_writes = session.passed_writes, {}
        session.may_use_index = bool(self._list_usable_indexes(statement))
        keys = uncommitted.keys() | self._get_deleted(table)
        for key in sorted(key for key in keys if key.table == table and key.is_primary):
            if session.cursor and key < session.cursor:
                continue
            session.cursor, passed_writes = key, dict(session.new_writes)
            try:
                self._visit(session, statement, key, uncommitted.get(key))
            except Blocked:
                if statement.if_locked != "SKIP LOCKED":
                    session.passed_writes = passed_writes
                    raise
                has_skipped = True
            if len(session.found) == statement.limit:
                below = key.values[0]
                break
        if session.locks_gaps:
            condition = None if has_skipped else statement.condition
            session.add_gap(Gap(table, True, condition, below, session.may_use_index))

    def _list_usable_indexes(self, statement: Statement) -> list[tuple[str, ...]]:
        """Return the secondary indexes that the plan of a scan may read."""
        table, equal = self.tables[statement.table], dict(statement.condition.equal)
        unique = [names for names in table.unique if names[0] in equal]
        return unique + [names for names in table.indexes if names[0] in equal or statement.condition.where]

    def _visit(self, session: InnoDbSession, statement: Statement, key: Key, uncommitted: Row | None) -> None:
        lock, row = Lock(key, statement.lock or ""), self._read_own(session, key)
        if row and session.may_use_index:
            self._visit_entries(session, statement, row)
        # Such an update skips a locked row whose committed version does not match.
        is_semi_consistent = statement.verb == "UPDATE" and not (
            session.locks_gaps or self.snapshot_isolation
        )
        if row and statement.condition.matches(row):
            self._lock(session, lock)
            self._apply(session, statement, row)
        elif not is_semi_consistent:
            # The row of a statement that waits may not yet be in the index that this one reads.
            users = self._list_users(key.table)
            may_miss = session.may_use_index and any(key in one.new_writes for one in users)
            self._wait(session, lock, is_certain=statement.condition.matches(uncommitted) and not may_miss)
            if session.locks_gaps and not self.list_holders(session, lock):
                session.possible_locks |= {lock}
        elif session.may_use_index and statement.condition.matches(uncommitted):
            self._wait(session, lock, is_certain=False)

    def _visit_entries(self, session: InnoDbSession, statement: Statement, row: Row) -> None:
        """A scan of an index locks an entry before its row, and a write locks them in the other order."""
        equal = dict(statement.condition.equal)
        for index in self._list_usable_indexes(statement):
            if row[index[0]] != equal.get(index[0], row[index[0]]):
                continue
            lock = Lock(get_entry(statement.table, index, row), statement.lock or "")
            self._wait(session, lock, is_certain=False, has_gap=session.locks_gaps)
            others = self._list_users(statement.table, but=session)
            if not any(conflicts(lock, other.locks | other.possible_locks) for other in others):
                session.possible_locks |= {lock}

    def _read_own(self, session: InnoDbSession, key: Key) -> Row | None:
        """Return the latest version of a row, which a cascade of this statement may have written."""
        return session.new_writes.get(key, self.read_latest(session, key))

    def _require_unchanged(self, session: InnoDbSession, key: Key, *, is_certain: bool) -> None:
        """With snapshot isolation, a statement cannot lock a version that its snapshot lacks."""
        if self.snapshot_isolation and key in (session.snapshot or {}) and key not in session.writes:
            options = ("the plan does not visit a changed row", "the plan visits a changed row")
            if is_certain or self.choose(options) == options[1]:
                raise SerializationFailure("another transaction has changed the row since the snapshot")

    def _apply(self, session: InnoDbSession, statement: Statement, row: Row) -> None:
        if statement.verb != "SELECT":
            self._update(session, statement.table, row, change_row(statement, row))
        session.found += (row,)

    def _update(self, session: InnoDbSession, table: str, old: Row, new: Row | None) -> None:
        if new == old:  # the row does not become its own, so its snapshot still shows the older version
            return
        session.new_writes[get_key(table, old)] = new
        if new is None:
            for key in self.list_references(table):
                self._detach_children(session, key, old)
        old_entries, new_entries = self.list_entries(table, old), self.list_entries(table, new)
        for entry in old_entries:
            if entry not in new_entries:
                self._lock(session, Lock(entry, "UPDATE"))
                session.marked = add_once(session.marked, entry)
        if new:
            self._wait_for_gaps(session, table, new, is_primary=True, old=old)
            for entry in new_entries:
                if entry not in old_entries and self._add_entry(session, entry, new):
                    raise UniqueViolation(format_duplicate(entry))
            if new_entries != old_entries:
                self._add_null_entries(session, table, new)
        self._update_indexes(session, table, old, new)

    def _update_indexes(self, session: InnoDbSession, table: str, old: Row | None, new: Row | None) -> None:
        """Move a row in the indexes that are not unique."""
        for index in self.tables[table].indexes:
            old_entry, new_entry = (row and get_entry(table, index, row) for row in (old, new))
            if old_entry == new_entry:
                continue
            if old_entry:
                self._lock(session, Lock(old_entry, "UPDATE"), has_gap=False)
            if new and new_entry:
                self._lock_parents(session, table, index, new)
                if Lock(new_entry, "UPDATE") not in session.locks:
                    self._wait_for_gaps(session, table, new, is_primary=False)
                    self._lock(session, Lock(new_entry, "UPDATE"))

    def insert(self, session: InnoDbSession, statement: Statement) -> Row | None:
        try:
            return self._insert_row(session, statement)
        except ForeignKeyViolation:
            if not statement.ignores_duplicates:  # INSERT IGNORE makes this error a warning too
                raise
            self._undo_statement(session)
            return None

    def _insert_row(self, session: InnoDbSession, statement: Statement) -> Row | None:
        row = Row(statement.values)
        key = get_key(statement.table, row)
        session.new_writes = {}
        for entry in (key, *self.list_entries(statement.table, row)):
            if duplicate := self._add_entry(session, entry, row):
                self._undo_statement(session)
                return self._resolve_conflict(session, statement, entry, duplicate)
            session.new_writes[key] = row
        self._add_null_entries(session, statement.table, row)
        self._update_indexes(session, statement.table, None, row)
        self._wait_for_scans(session, statement.table, row)
        counter = self.get_counter(statement.table)
        if isinstance(row.id, int) and row.id > counter.last_id:
            self.set_counter(statement.table, counter._replace(last_id=row.id))
        return row

    def _add_entry(self, session: InnoDbSession, entry: Key, row: Row) -> Row | None:
        """Add a row to a unique index, or lock and return its duplicate."""
        assert session.statement
        is_upsert = session.statement.verb == "INSERT" and session.statement.changes is not None
        check = Lock(entry, "UPDATE" if is_upsert else "SHARE")
        self._lock_parents(session, entry.table, entry.names, row)
        self._wait(session, check)
        duplicate = self.find_row(session, entry, but=None if entry.is_primary else row)
        was_deleted = entry in self._get_deleted(entry.table) or Lock(entry, "UPDATE") in session.locks
        if not entry.is_primary and (duplicate or was_deleted):
            session.add_gap(Gap(entry.table, is_primary=False))
        if duplicate:
            session.locks |= {check}
            return duplicate
        if entry in session.marked:
            following = self._lock_next_entry(session, check, is_certain=True)
            self._wait_for_gap_before(session, entry.table, following)
        elif was_deleted and not entry.is_primary and Lock(entry, "UPDATE") not in session.locks:
            session.possible_locks |= {check}
            self._lock_next_entry(session, check, is_certain=False)
        if Lock(entry, "UPDATE") not in session.locks:
            if was_deleted:
                session.possible_locks |= {check}
            self._wait(session, Lock(entry, "UPDATE"))
            self._wait_for_gaps(session, entry.table, row, is_primary=entry.is_primary)
            session.locks |= {Lock(entry, "UPDATE")}
        return None

    def _lock_next_entry(self, session: InnoDbSession, check: Lock, *, is_certain: bool) -> Key | None:
        """The check for a duplicate passes a deleted entry, and locks the next one, which this returns."""
        table, index, _ = check.key
        present = self._list_present_entries(table)
        entries = dict.fromkeys([check.key, *present, *self._get_deleted(table)])
        ordered = sorted((key for key in entries if key[:2] == (table, index)), key=_collate)
        for entry in ordered[ordered.index(check.key) + 1 :]:
            lock = check._replace(key=entry)
            if is_certain and entry in present:
                self._lock(session, lock)
            else:
                self._wait(session, lock, is_certain=False)
                if not self.list_holders(session, lock):
                    session.possible_locks |= {lock}
            if entry in present:
                return entry
            is_certain = False  # the check ends at this deleted entry, unless that has been purged
        return None

    def _wait_for_gap_before(self, session: InnoDbSession, table: str, following: Key | None) -> None:
        """The new entry of a key goes after its deleted one, into the gap before the following entry."""
        possible = []
        for other in self._list_users(table, but=session):
            gaps = [gap for gap in other.list_gaps() if gap.table == table]
            gaps = [gap for gap in gaps if gap.may_be_secondary or not gap.is_primary]
            locks = other.locks | other.possible_locks | ({other.request} if other.request else set())
            is_at_entry = following and conflicts(Lock(following, "UPDATE"), locks)
            if any(is_at_entry or gap.condition for gap in gaps):
                possible.append(other)
        if holders := self.choose_holders(possible):
            raise Blocked(holders)

    def _list_present_entries(self, table: str) -> list[Key]:
        """Return the entries of unique keys that no purge can have removed."""
        committed = list_rows(self.read_committed(table), table)
        present = [entry for row in committed for entry in self.list_entries(table, row)]
        for session in self._list_users(table):
            rows = list_rows(session.writes | session.new_writes, table)
            written = [entry for row in rows for entry in self.list_entries(table, row)]
            present += [entry for entry in written if Lock(entry, "UPDATE") in session.locks]
            present += session.marked
        return present

    def _add_null_entries(self, session: InnoDbSession, table: str, row: Row) -> None:
        """These have no duplicates, but go into a gap too."""
        for index in self.tables[table].unique:
            if None in get_entry(table, index, row).values:
                self._lock_parents(session, table, index, row)
        if len(self.list_entries(table, row)) < len(self.tables[table].unique):
            self._wait_for_gaps(session, table, row, is_primary=False)

    def _resolve_conflict(
        self, session: InnoDbSession, statement: Statement, entry: Key, row: Row
    ) -> Row | None:
        if statement.ignores_duplicates:
            return None
        if statement.changes is None:
            raise UniqueViolation(format_duplicate(entry))
        self._lock(session, Lock(get_key(statement.table, row), "UPDATE"))
        new = change_row(statement, row)
        self._update(session, statement.table, row, new)
        return new

    # -- foreign keys

    def _get_index(self, key: ForeignKey) -> tuple[str, ...]:
        table = self.tables[key.child]
        return next(names for names in (("id",), *table.unique, *table.indexes) if names[0] == key.column)

    def _lock_parents(self, session: InnoDbSession, table: str, index: tuple[str, ...], row: Row) -> None:
        """A foreign key is checked just before the row enters the index of that key."""
        for key in self.tables[table].foreign_keys:
            parent_id = row[key.column]
            if parent_id is None or self._get_index(key) != index:
                continue
            lock = Lock(key.get_parent_key(parent_id), "SHARE")
            self._wait(session, lock)
            if self._read_own(session, lock.key) is None:
                if session.locks_gaps:
                    session.add_gap(Gap(key.parent, True, Condition((("id", parent_id),))))
                if lock.key in self._get_deleted(key.parent):
                    session.possible_locks |= {lock}
                raise key.report_orphan(parent_id)
            session.locks |= {lock}

    def _detach_children(self, session: InnoDbSession, key: ForeignKey, parent: Row) -> None:
        index, parent_id = self._get_index(key), parent.id
        if key.on_delete == "restrict" and key.child == key.parent and parent[key.column] == parent_id:
            raise key.report_child(parent_id)  # its entry in the index is not yet marked as deleted
        if session.locks_gaps:
            session.add_gap(Gap(key.child, is_primary=index == ("id",)))
        while children := self.list_children(session, key, parent_id):
            child = children[0]
            entry = get_entry(key.child, index, child)
            self._lock(session, Lock(entry, "SHARE"), has_gap=session.locks_gaps)
            if key.on_delete == "restrict":
                raise key.report_child(parent_id)
            self._lock(session, Lock(get_key(key.child, child), "UPDATE"))
            self._update(session, key.child, child, key.detach(child))

    # -- waits

    def is_same_detector(self, waiter: Session, other: Session) -> bool:
        """InnoDB knows nothing of the locks of GET_LOCK, which are metadata locks of the server."""
        return (find_request(waiter) is None) == (find_request(other) is None)

    def _lock(self, session: InnoDbSession, lock: Lock, *, has_gap: bool = True) -> None:
        self._wait(session, lock, has_gap=has_gap)
        session.locks |= {lock}

    def _wait(
        self, session: InnoDbSession, lock: Lock, *, is_certain: bool = True, has_gap: bool = True
    ) -> None:
        """Raise `Blocked` unless the lock is free.

        `is_certain` is whether every plan requests it, and `has_gap` whether a request for an entry of a
        secondary index may include the gap before it.
        """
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
                if has_gap and not lock.key.is_primary:
                    session.add_gap(Gap(lock.key.table, is_primary=False))
            raise Blocked(holders)
        if session.request == lock:
            self._end_request(session)
        if is_certain:  # so the others have not taken it
            modes = ("UPDATE", "SHARE") if lock.mode == "UPDATE" else ("UPDATE",)
            for other in self._list_users(lock.key.table, but=session):
                other.possible_locks -= {Lock(lock.key, mode) for mode in modes}
        self._require_unchanged(
            session, lock.key, is_certain=is_certain and bool(self.find_committed(lock.key))
        )

    def _list_possible_holders(self, session: InnoDbSession, lock: Lock) -> list[InnoDbSession]:
        """A new request may also have to queue behind those that wait."""
        is_new = session.request != lock and not _covers(session.possible_locks, lock)
        holders = []
        for other in self._list_users(lock.key.table, but=session):
            requests = {other.request} if is_new and other.request else set()
            if conflicts(lock, other.locks | other.possible_locks | requests):
                holders.append(other)
        return holders

    def _end_request(self, session: InnoDbSession, unless: Lock | None = None) -> None:
        """A lock for which a statement has waited is kept, even if its row does not match."""
        if session.request and session.request != unless:
            session.possible_locks |= {session.request}
            for gap in self._list_inherited_gaps(session):
                session.add_gap(gap)
            session.request = None

    def _list_inherited_gaps(self, session: InnoDbSession) -> list[Gap]:
        """If a row is removed, the requests for it become gap locks, except some at the lower levels."""
        request, statement = session.request, session.statement
        if not (request and statement and request.key.is_primary):
            return []
        if self._read_uncommitted(request.key.table).get(request.key):
            return []
        is_inherited = session.locks_gaps or request.mode == "SHARE" or statement.verb == "INSERT"
        return [Gap(request.key.table, is_primary=True)] if is_inherited else []

    def _wait_for_gaps(
        self, session: InnoDbSession, table: str, row: Row, *, is_primary: bool, old: Row | None = None
    ) -> None:
        """An update waits only if it moves the row into a locked range."""
        certain, possible = [], []
        for other in self._list_users(table, but=session):
            gaps = [*other.list_gaps(), *self._list_inherited_gaps(other)]
            gaps = [gap for gap in gaps if gap.table == table and gap.may_block(row, is_primary=is_primary)]
            if any(gap.blocks(row, old) and (old or not gap.may_be_secondary) for gap in gaps):
                certain.append(other)
            elif gaps and old is None:
                possible.append(other)
        if holders := certain or self.choose_holders(possible):
            raise Blocked(holders)

    def _wait_for_scans(self, session: InnoDbSession, table: str, row: Row) -> None:
        """Whichever index a scan has read, an insert of a matching row waits in one of them."""
        holders = [
            other
            for other in self._list_users(table, but=session)
            if any(
                gap.table == table and gap.may_be_secondary and gap.blocks(row) for gap in other.list_gaps()
            )
        ]
        if holders:
            raise Blocked(holders)

    def choose_holders(self, sessions: Sequence[Session]) -> list[Session]:
        """Return any of the sessions whose locks may be in the way, or none."""
        options: dict[str, list[Session]] = {"no lock is in the way": []}
        for size in range(1, len(sessions) + 1):
            for holders in combinations(sessions, size):
                names = " and ".join(format_connection(holder.connection) for holder in holders)
                options[f"the locks of {names} are in the way"] = list(holders)
        return options[self.choose(list(options))]

    # -- endings

    def finish(self, session: InnoDbSession, reply: Reply) -> None:
        self._end_request(session)
        super().finish(session, reply)
        session.cursor, session.passed_writes, session.may_use_index = None, {}, False

    def fail(self, session: InnoDbSession, error: SqlError) -> None:
        if find_request(session):  # even a deadlock in GET_LOCK leaves the transaction as it is
            return
        if isinstance(error, Deadlock | SerializationFailure):
            self.end(session)
        else:
            session.gaps = session.list_gaps()
            if session.waits_for:  # its request has expired, so those behind it move up
                session.request = None
                self.wake_waiters(session)
            self._undo_statement(session)

    def _undo_statement(self, session: InnoDbSession) -> None:
        """Its locks remain, except those on the index entries that it has added."""
        for key, row in session.new_writes.items():
            old = self.read_latest(session, key)
            old_entries = self._list_secondary_entries(key.table, old)
            entries = [one for one in self._list_secondary_entries(key.table, row) if one not in old_entries]
            if key not in session.writes and old is None:
                entries.append(key)
            added = {
                Lock(one, "UPDATE") for one in entries if not self._has_written(session, one)
            } & session.locks
            session.locks -= added
            session.possible_locks |= added
            if added:
                session.add_gap(Gap(key.table, is_primary=True))
                self.wake_waiters(session)
        session.new_writes = {}

    def _has_written(self, session: InnoDbSession, entry: Key) -> bool:
        """Return whether the entry was there before the statement, even if the transaction has deleted it."""
        table = entry.table
        rows = [*list_rows(self.read_committed(table), table), *list_rows(session.writes, table)]
        return any(entry in self._list_secondary_entries(table, row) for row in rows)

    def _list_secondary_entries(self, table: str, row: Row | None) -> list[Key]:
        if row is None:
            return []
        others = [get_entry(table, index, row) for index in self.tables[table].indexes]
        return self.list_entries(table, row) + others

    def commit(self, session: InnoDbSession) -> None:
        super().commit(session)
        for name, table in self.tables.items():
            locked = {lock.key for lock in session.locks if lock.key.table == name}
            locked = {key for key in locked if key.names not in table.indexes}
            if locked:
                deleted = {key for key in locked if not self.find_row(session, key)}
                self._new_deleted[name] = (self._get_deleted(name) - locked) | deleted
