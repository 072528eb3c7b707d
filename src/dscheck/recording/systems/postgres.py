"""PostgreSQL."""

from __future__ import annotations

import signal
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import Server, free_port, give, prepare, program
from dscheck.recording.systems.schema import Schema
from dscheck.recording.systems.search_path import pinned_cursor
from dscheck.recording.systems.sql import CONNECTIONS, Database, SqlSession
from dscheck.recording.systems.urls import invalid, split

_PROGRAMS: Final = ("usr/lib/postgresql/*/bin", "usr/pgsql-*/bin")
_REFUSED: Final = frozenset({"40001", "40P01", "23505", "25P02"})
"""Serialization failure, deadlock, a key that is there, a transaction that had failed."""
_CONFLICTS: Final = frozenset({"40001", "40P01", "55P03"})
"""Serialization failure, deadlock, lock timeout."""
_INVALID: Final = ("42", "3F", "0A")
"""The SQLSTATE classes of syntax errors and access rule violations, unknown schemas, unsupported features."""
_DUPLICATES: Final = frozenset({"42P06", "42P07", "42701", "42710"})
"""Of class 42, those for an object that exists: another client may have been faster."""
_BLOCKED: Final = (
    "SELECT pid FROM pg_catalog.pg_stat_activity "
    "WHERE application_name = ? AND wait_event_type = 'Lock' AND pg_catalog.pg_blocking_pids(pid) <> '{}'"
)
_CURRENT: Final = "SELECT pg_catalog.current_schema()"


class Postgres(Database):
    """Four names for three levels."""

    name = "postgres"
    driver = "psycopg"
    extra = "postgres"
    ends_by = signal.SIGINT  # after SIGTERM it would wait for its clients to leave
    levels: ClassVar = {
        "read-committed": "BEGIN ISOLATION LEVEL READ COMMITTED",
        "read-uncommitted": "BEGIN ISOLATION LEVEL READ UNCOMMITTED",
        "repeatable-read": "BEGIN ISOLATION LEVEL REPEATABLE READ",
        "serializable": "BEGIN ISOLATION LEVEL SERIALIZABLE",
    }
    shares_tables = True

    _options: str | None = None
    """The start-up options that choose the schema; None behind a pooler, which may reject them."""

    def start(self) -> None:
        """Make a database of its own, which ends with us; or a schema, where there is a URL."""
        if self.room:
            self._create_schema()
            return
        [host], port = self.network.hosts, free_port()
        self.url = f"postgresql://postgres@{host.address}:{host.reached_at(port)}/postgres"
        self.servers = [self.serve(self.new_data("postgres"), host, port, {})]
        self.restart()

    def new_data(self, name: str) -> Path:
        """A folder with an empty database."""
        give(data := self.folder / name, "postgres")
        made = ("-D", data, "-A", "trust", "-U", "postgres", "--locale=C", "--encoding=UTF8", "--no-sync")
        prepare([program("initdb", *_PROGRAMS, package="postgresql"), *made], user="postgres")
        return data

    def serve(self, data: Path, host: Host, port: int, more: Mapping[str, str]) -> Server:
        """A server for such a folder, with `more` settings."""
        settings = {
            "listen_addresses": host.address,
            "port": str(port),
            "unix_socket_directories": "",
            "deadlock_timeout": "10ms",  # by default a second, in which a busy key would see nobody
            "fsync": "on" if self.syncs else "off",
            "max_connections": str(CONNECTIONS),
            **more,
        }
        options = [part for name, value in settings.items() for part in ("-c", f"{name}={value}")]
        server = program("postgres", *_PROGRAMS, package="postgresql")
        return Server([server, "-D", data, *options], data.with_suffix(".log"), "postgres", host)

    def _create_schema(self) -> None:
        self._require_valid_url()
        self.schema = Schema(self.room, self._open, self.module.Error)
        with self.errors_explained():
            self.schema.create()
            if _is_direct(first := self.schema.connection):
                ours = f"-c search_path={self.room} -c application_name={self.room}"
                self._options = f"{first.info.options} {ours}".strip()

    def _require_valid_url(self) -> None:
        """Refuse a URL that libpq cannot parse, or splits within the password: its errors would quote it."""
        parsed = None
        with suppress(self.module.Error, UnicodeError):
            parsed = self.module.conninfo.conninfo_to_dict(self.url)
        if parsed is None:
            raise invalid(self.url, "PostgreSQL does not accept one of its parts or parameters")
        if "://" in self.url:
            at = split(self.url)
            if at.netloc.count("@") > 1 or ("@" not in at.netloc and not at.path and "@" in at.query):
                raise invalid(self.url, "it has an @ too many")

    def _open(self, **options: Any) -> Any:
        return self.module.connect(self.url, autocommit=True, connect_timeout=5, **options)

    def connect(self) -> Any:
        """Connect; on a user's server, unqualified names resolve in the schema of the run alone."""
        if not self.room:
            return self._open()
        connection = self._open(options=self._options)
        try:
            is_set = self._options and connection.execute(_CURRENT).fetchone()[0] == self.room
            if not (is_set and _is_direct(connection)):
                connection.prepare_threshold = None  # prepared statements would stay in the pool
                connection.cursor_factory = pinned_cursor(self.module, self.room)
                self.require_schema(connection, _CURRENT)
        except BaseException:
            connection.close()
            raise
        return connection

    def _drop(self, cursor: Any) -> None:
        """Drop the schema, after ending those of our clients that are stuck in a transaction."""
        with suppress(self.module.Error):  # not every role may
            cursor.execute(
                "SELECT pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE xact_start "
                f"IS NOT NULL AND application_name = '{self.room}' AND pid <> pg_backend_pid()"
            )
        cursor.execute(f"SET LOCAL lock_timeout = '10s'; DROP SCHEMA IF EXISTS {self.room} CASCADE")

    def stop(self) -> None:
        if self.schema:
            self.schema.drop(self._drop, self.where)
        for server in self.servers:
            server.stop(signal.SIGQUIT)  # if it were killed, it would leave its shared memory behind

    def version(self) -> str:
        [[version]] = self.once("SHOW server_version")
        return f"PostgreSQL {version.partition(' ')[0]}"

    def is_refused(self, error: BaseException) -> bool:
        return getattr(error, "sqlstate", None) in _REFUSED

    def is_invalid(self, error: BaseException) -> bool:
        if (state := getattr(error, "sqlstate", None)) is None:  # raised by the driver
            return super().is_invalid(error)
        return state.startswith(_INVALID) and state not in _DUPLICATES

    def is_conflict(self, error: BaseException) -> bool:
        return getattr(error, "sqlstate", None) in _CONFLICTS

    def count_blocked(self, session: SqlSession) -> int:
        if self.room:  # only then do our connections have a name
            with suppress(self.module.Error):  # not every role may look
                return len(session.run(_BLOCKED, self.room))
        return 0

    def is_rolled_back(self, cursor: Any) -> bool:
        """COMMIT of a transaction that had failed is no error to PostgreSQL."""
        return bool(cursor.statusmessage == "ROLLBACK")


def _is_direct(connection: Any) -> bool:
    """Return whether a connection has a backend to itself: a pooler announces a made-up process id."""
    [backend] = connection.execute("SELECT pg_catalog.pg_backend_pid()").fetchone()
    return bool(backend == connection.info.backend_pid)
