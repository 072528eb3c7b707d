"""A database of dscheck's own, on a private PostgreSQL server or on the user's."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Final
from urllib.parse import quote

from dscheck.common.errors import DscheckError
from dscheck.common.platforms import require_posix
from dscheck.common.simplifications import simplification
from dscheck.recording.systems.databases.postgres import Postgres
from dscheck.recording.systems.launching import launch
from dscheck.testing.handlers.databases.base import SqlServerStore, Table, Trait
from dscheck.testing.handlers.databases.postgres.backend import Backend, ServerError
from dscheck.testing.handlers.databases.postgres.schema import Schema, read_version
from dscheck.testing.handlers.databases.postgres.server import Server
from dscheck.testing.handlers.databases.postgres.session import PostgresSession
from dscheck.testing.handlers.databases.postgres.tables import Data, skip_ids
from dscheck.testing.handlers.databases.relay import HOST, get_relay

_PRIVATE_SETTINGS: Final = {
    "autovacuum": "off",  # new statistics would change plans, and so the order of rows
    "deadlock_timeout": "1s",  # the relay ends deadlocks before that
    "full_page_writes": "off",
    "log_min_messages": "fatal",
    "max_connections": "200",
    "shared_buffers": "16MB",  # each TRUNCATE and DROP scans them all
}
_VACUUM_INTERVAL: Final = 50
"""After so many restores, the dead rows of the catalogs are removed."""
_VACUUM: Final = "VACUUM pg_class, pg_attribute, pg_type, pg_depend, pg_constraint, pg_trigger, pg_index"
_SELECT_WRITERS: Final = """
    SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND backend_xid IS NOT NULL
    AND backend_type = 'client backend'"""
_SELECT_UNRESTORABLE: Final = """
    SELECT 'temporary table ' || relname FROM pg_class WHERE relpersistence = 't' AND relkind = 'r'
    UNION ALL SELECT 'large object ' || oid FROM pg_largeobject_metadata"""
_SELECT_LOCKED: Final = """
    SELECT relname FROM pg_locks JOIN pg_class c ON c.oid = relation
    WHERE mode = 'AccessExclusiveLock' AND locktype = 'relation' AND relpersistence <> 't' AND pid IN ({})"""
_least_skips: Final = count(1000)
"""Each store skips other amounts of ids."""


class PostgresStore(SqlServerStore):
    name = "postgres"
    _schema: Schema
    _schema_version: str
    _data: Data

    def open(self, cleanup: ExitStack) -> str:
        require_posix("testing with PostgreSQL")
        try:
            self._server = server = Server(self._start(cleanup), self.footprints, cleanup)
        except DscheckError as error:
            error.__context__ = None  # the frames of both may have the password
            raise error.with_traceback(None) from None
        self._sessions: dict[bytes, PostgresSession] = {}
        self._restores = 0
        self._least_skip = next(_least_skips)
        port = get_relay().listen(self, lambda _: PostgresSession(server, self._sessions), cleanup)
        return f"postgresql://{quote(server.user, safe='')}:{server.password}@{HOST}:{port}/{server.database}"

    def _start(self, cleanup: ExitStack) -> Postgres:
        if self.server_url:
            system = Postgres(Path(), url=self.server_url)
            system.require_valid_url()
            return system
        return launch(Postgres, cleanup, settings=_PRIVATE_SETTINGS)

    @contextmanager
    def _administer(self, action: str) -> Iterator[Backend]:
        admin = self._server.admin
        try:
            yield admin
        except ServerError as error:
            admin.query("ROLLBACK")
            raise DscheckError(
                f"dscheck cannot {action} the data of PostgreSQL: {error}; create that object in the test "
                'and not in a fixture, or if a privilege is missing, use database("postgres")'
            ) from None
        except ConnectionError as error:
            raise DscheckError(f"dscheck cannot {action} the data: {error}; see the server's log") from None

    def save(self) -> None:
        get_relay().pump()
        with self._administer("save") as admin:
            if admin.query(_SELECT_WRITERS):
                raise DscheckError(
                    "a connection to PostgreSQL has uncommitted writes before the test: commit them in the "
                    "fixture; with pytest-django, use django_db(transaction=True)"
                )
            if names := admin.query(_SELECT_UNRESTORABLE):
                raise DscheckError(f"dscheck cannot restore the {names[0]}: create it in the test itself")
            get_relay().abort_sessions(self)
            self._server.has_new_defaults = False
            self._data = Data(admin)
            self._schema, self._schema_version = Schema(admin), read_version(admin)

    def restore(self) -> None:
        get_relay().abort_sessions(self)
        with self._administer("restore") as admin:
            if read_version(admin) != self._schema_version:
                for session in self._sessions.values():
                    assert session.conversation
                    with suppress(ConnectionError):  # its client gets the error with its next request
                        session.conversation.forget_dropped_objects()
                self._schema.restore()
                self._server.catalog.clear_cache()
                if self._server.has_new_defaults:
                    self._server.retire_backends()
            self._data.restore()
            self._restores += 1
            if self._restores % _VACUUM_INTERVAL == 0:
                admin.query(_VACUUM)
            self._schema_version = read_version(admin)

    @property
    def has_moved_rows(self) -> bool:
        return self._data.has_moved_rows

    def restore_row_order(self) -> None:
        if self.has_moved_rows:
            with self._administer("restore") as admin:
                self._data.restore_row_order()
                self._schema_version = read_version(admin)

    def read(self) -> list[Table]:
        with self._administer("read") as admin:
            pids = ", ".join(str(backend.pid) for backend in self._server.active if not backend.is_idle)
            if pids and (names := admin.query(_SELECT_LOCKED.format(pids))):
                raise DscheckError(
                    f"dscheck cannot read {names[0]}, which an open transaction has locked: "
                    "commit it or roll it back"
                )
            return self._data.read()

    def enable_footprints(self) -> None:
        super().enable_footprints()
        with self._administer("read"):
            self._server.functions.read_definitions()

    @simplification("the victim of a deadlock is the statement that waits last")
    def _chooses_last_waiter(self) -> bool:
        """The victim of a deadlock can be any of its transactions."""
        return Trait.DEADLOCK in self.traits

    def skip_ids(self) -> None:
        with self._administer("change") as admin:
            skip_ids(admin, self._least_skip)
