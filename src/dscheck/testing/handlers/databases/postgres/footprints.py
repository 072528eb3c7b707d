"""Asks PostgreSQL what a statement has touched, with its triggers, functions and foreign keys.

A backend's locks show in which mode its transaction uses each table. Its counters of scans and fetched pages
show which of those tables the last statement has used.

Others see a write only at its commit, but can wait for its row locks before. So a table is two members of a
footprint, its data and its locks:

    SELECT                          reads the data
    UPDATE, SELECT ... FOR UPDATE   reads the data, writes the locks
    COMMIT                          writes those locks, and the data of the changed tables
"""

import json
from collections.abc import Mapping, Set
from typing import Final, NamedTuple

from dscheck.testing.handlers.databases.footprints import NOTHING, SNAPSHOT, UNKNOWN, Footprint
from dscheck.testing.handlers.databases.postgres.backend import HIDDEN_NAME, Backend
from dscheck.testing.handlers.databases.postgres.messages import FIRST_USER_OID

_FIRST_SYSTEM_VIEW_OID: Final = 12_000
"""Lower ids are those of catalogs. Views such as `pg_locks` show what other sessions do."""
_READ, _LOCK_ROWS, _WRITE = "AccessShareLock", "RowShareLock", "RowExclusiveLock"
_SEQUENCE, _FOREIGN_TABLE, _TOAST = "S", "f", "t"
_SELECT_ACTIVITY: Final = f"""
    SELECT json_build_array(
        current_setting('track_counts')::bool AND current_setting('max_parallel_workers_per_gather') = '0',
        EXISTS (SELECT FROM pg_cursor() WHERE name <> '' AND name NOT LIKE '{HIDDEN_NAME}%'),
        array(
            SELECT json_build_array(locktype, mode, relation::bigint, (classid, objid, objsubid)::text)
            FROM pg_lock_status()
            WHERE pid = pg_backend_pid() AND locktype NOT IN ('virtualxid', 'transactionid')
        ),
        array(
            SELECT json_build_array(oid::bigint, uses) FROM (
                SELECT oid, pg_stat_get_xact_numscans(oid) + pg_stat_get_xact_blocks_fetched(oid)
                    + pg_stat_get_xact_tuples_inserted(oid) AS uses
                FROM pg_class WHERE oid >= {FIRST_USER_OID}
            ) counters WHERE uses > 0
        )
    )"""
_SELECT_TABLE: Final = """
    SELECT json_build_array(
        c.oid::bigint, coalesce(pg_partition_root(c.oid), c.oid)::regclass::text, relkind, array(
            SELECT CASE WHEN tgfoid < {first} THEN coalesce(nullif(tgconstrrelid, 0), tgrelid)::bigint END
            FROM pg_trigger WHERE tgrelid = c.oid AND tgdeferrable
        )
    ) FROM pg_class c
    WHERE c.oid = coalesce((SELECT indrelid FROM pg_index WHERE indexrelid = {oid}), {oid})"""


class _Table(NamedTuple):
    """A table, a view or a sequence."""

    oid: int
    name: str
    """A partition has the name of its root."""
    kind: str
    deferred: list[int | None]
    """The table that each deferrable constraint checks, or None for a user's constraint trigger."""

    def lock_rows(self) -> Footprint:
        return Footprint(reads=frozenset({self.name}), writes=frozenset({("locks", self.name)}))


class Catalog:
    def __init__(self, admin: Backend) -> None:
        self._admin = admin
        self._tables: dict[int, _Table | None] = {}

    def find_table(self, oid: int) -> _Table | None:
        """Return a table, or the table of an index. Return None if it is not committed."""
        if oid not in self._tables:
            rows = self._admin.query(_SELECT_TABLE.format(first=FIRST_USER_OID, oid=oid))
            self._tables[oid] = _Table(*json.loads(rows[0])) if rows else None
        return self._tables[oid]

    def clear_cache(self) -> None:
        self._tables.clear()


class _Lock(NamedTuple):
    kind: str
    mode: str
    relation: int | None
    key: str


class _Activity(NamedTuple):
    is_counted: bool
    """Whether `uses` is complete. It lacks the work of parallel workers."""
    has_cursor: bool
    locks: Set[_Lock]
    uses: Mapping[int, int]
    """For each table and index, a number that grows with each use."""


class Tracker:
    """Finds the footprints of one client's steps."""

    def __init__(self, catalog: Catalog, backend: Backend) -> None:
        self._catalog, self._backend = catalog, backend
        self._commit = NOTHING
        """What the end of the present transaction will touch."""
        self._may_hold_advisory_locks = False
        self._isolation = ""
        self._activity: _Activity | None = None
        """After the transaction's last step, if that was observed."""
        self._is_first = True

    def begin_transaction(self) -> None:
        self._commit, self._isolation, self._activity, self._is_first = NOTHING, "", None, True

    def lose_track(self) -> None:
        """Note a step with an unknown footprint, which may have taken any lock, or changed the schema."""
        self._commit, self._activity, self._may_hold_advisory_locks = UNKNOWN, None, True
        self._catalog.clear_cache()

    def prepare(self) -> None:
        """Call this just before a statement that takes a snapshot, since it takes one too."""
        if not self._isolation:
            [self._isolation] = self._backend.run_hidden("SHOW transaction_isolation")
        # Whether a serializable transaction fails depends on the reads of others, too.
        if self._activity is None and self._isolation != "serializable":
            self._activity = self._read_activity()

    def observe(self, *, is_suspended: bool) -> Footprint:
        """Return the footprint of the statement since `prepare`, which has succeeded."""
        if not (before := self._activity) or self._backend.is_idle:
            return UNKNOWN
        after = self._activity = self._read_activity()
        self._may_hold_advisory_locks = any(lock.kind == "advisory" for lock in after.locks)
        # A cursor reads later, with the present snapshot. Preparing a statement may have taken its locks.
        uses_all_locks = is_suspended or after.has_cursor or self._is_first
        footprint = self._compare(before, after, uses_all_locks=uses_all_locks)
        if self._is_first and self._isolation == "repeatable read":
            footprint |= SNAPSHOT
        self._is_first = False
        return footprint

    def predict_commit(self) -> Footprint:
        """Return the footprint of the transaction's commit, which covers that of a rollback."""
        return UNKNOWN if self._may_hold_advisory_locks else self._commit

    def predict_close(self, *, is_in_transaction: bool) -> Footprint:
        return self.predict_commit() if is_in_transaction or self._may_hold_advisory_locks else NOTHING

    def _read_activity(self) -> _Activity:
        is_counted, has_cursor, locks, uses = json.loads(*self._backend.run_hidden_prepared(_SELECT_ACTIVITY))
        return _Activity(is_counted, has_cursor, {_Lock(*lock) for lock in locks}, dict(uses))

    def _compare(self, before: _Activity, after: _Activity, *, uses_all_locks: bool) -> Footprint:
        # A failed attempt to take an advisory lock leaves no trace. So each change of one conflicts with all.
        if not after.is_counted or any(lock.relation is None for lock in before.locks ^ after.locks):
            return UNKNOWN
        used = {oid for oid, count in after.uses.items() if count != before.uses.get(oid)}
        for lock in after.locks if uses_all_locks else after.locks - before.locks:
            if lock.relation and (lock.relation >= FIRST_USER_OID or not _reads_catalog(lock)):
                used.add(lock.relation)
        # Nothing counts the uses of these.
        used.update(lock.relation for lock in after.locks if lock.relation and _is_system_view(lock.relation))
        footprint = NOTHING
        for oid in used:
            footprint |= self._describe_use(oid, after.locks)
        return footprint

    def _describe_use(self, oid: int, locks: Set[_Lock]) -> Footprint:
        """Return the footprint of a use of a relation, and add its consequences to that of the commit."""
        table = self._catalog.find_table(oid) if oid >= FIRST_USER_OID else None
        if table is None or table.kind == _FOREIGN_TABLE:
            return UNKNOWN
        if table.kind == _TOAST:  # it holds the long values of another table, which was used too
            return NOTHING
        modes = {lock.mode for lock in locks if lock.relation in (oid, table.oid)}
        # A caught exception releases the locks of its block.
        if not modes or not modes <= {_READ, _LOCK_ROWS, _WRITE}:
            return UNKNOWN
        if modes == {_READ}:
            return Footprint(reads=frozenset({table.name}))
        if table.kind == _SEQUENCE:
            return Footprint(writes=frozenset({table.name}))
        self._commit |= table.lock_rows()
        if _WRITE in modes:
            self._commit |= Footprint(writes=frozenset({table.name}), commits_writes=True)
            for other in table.deferred:
                checked = self._catalog.find_table(other) if other else None
                self._commit |= checked.lock_rows() if checked else UNKNOWN
        return table.lock_rows()


def _is_system_view(oid: int) -> bool:
    return _FIRST_SYSTEM_VIEW_OID <= oid < FIRST_USER_OID


def _reads_catalog(lock: _Lock) -> bool:
    """Such a read needs no footprint, since a change of a catalog conflicts with all."""
    return lock.mode == _READ and not _is_system_view(lock.relation or 0)
