"""The backends of dscheck's database on one server.

libpq logs in, so that its URLs, variables, password files and methods all work. The relay then takes over the
socket, which is why it cannot be encrypted. A new backend costs several milliseconds, so they are reused.
"""

import os
import re
import socket
from collections.abc import Mapping
from contextlib import ExitStack, closing, suppress
from ipaddress import ip_address
from secrets import token_hex
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import create_password
from dscheck.recording.systems.databases.postgres import Postgres
from dscheck.testing.handlers.databases.footprints import FootprintLog
from dscheck.testing.handlers.databases.postgres.backend import Backend, ServerError
from dscheck.testing.handlers.databases.postgres.footprints import Catalog
from dscheck.testing.handlers.databases.postgres.functions import Functions
from dscheck.testing.handlers.databases.postgres.messages import SYNC, Message, Sent, build_parse, read_error
from dscheck.testing.handlers.databases.postgres.routines import Routines

_REPORTED_SETTINGS: Final = (
    *("application_name", "client_encoding", "DateStyle", "default_transaction_read_only", "in_hot_standby"),
    *("integer_datetimes", "IntervalStyle", "is_superuser", "scram_iterations", "search_path", "TimeZone"),
    *("server_encoding", "server_version", "session_authorization", "standard_conforming_strings"),
)
_ADMIN_SETTINGS: Final = {
    "application_name": "dscheck",
    "client_encoding": "UTF8",
    "client_min_messages": "error",
    "DateStyle": "ISO",
    "default_transaction_isolation": "read committed",
    "enable_seqscan": "off",  # the user's rows are a small part of each catalog
    "extra_float_digits": "3",
    "jit": "off",
    "lock_timeout": "30s",
    "max_parallel_workers_per_gather": "0",
    "row_security": "off",  # a policy then causes an error, and hides no rows
    "standard_conforming_strings": "on",
    "statement_timeout": "0",
    "synchronize_seqscans": "off",
    "synchronous_commit": "off",
}
_CLIENT_DEFAULTS: Final = "-c max_parallel_workers_per_gather=0"
"""Parallel workers return rows in a varying order, and their scans are missing from footprints."""
_SELECT_BUILT_IN_NAMES: Final = """
    SELECT proname FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace
    UNION SELECT word FROM pg_get_keywords() WHERE catcode <> 'U' OR word IN ('by', 'filter', 'over')"""
_SELECT_TIMEOUTS: Final = """
    SELECT name FROM pg_settings WHERE name LIKE '%timeout%'
    AND context IN ('user', 'superuser', 'backend')"""
_STATEMENT_TIMEOUTS: Final = ("statement_timeout", "lock_timeout", "transaction_timeout")
"""The timeouts that can end a statement."""
_KNOWN_TIMEOUTS: Final = frozenset(
    {*_STATEMENT_TIMEOUTS, "idle_in_transaction_session_timeout", "idle_session_timeout", "deadlock_timeout"}
    | {"tcp_user_timeout", "wal_receiver_timeout", "wal_sender_timeout"}
)
"""The relay follows those of the first line. The others are for broken networks and for replication."""
_MAX_IDLE_BACKENDS: Final = 8
_OLDEST_VERSION: Final = 14


class Server:
    """Creates the database. Closing `cleanup` drops it."""

    def __init__(self, system: Postgres, footprints: FootprintLog, cleanup: ExitStack) -> None:
        self._system, self.footprints = system, footprints
        self.is_private = not system.schema_name
        self.database = f"dscheck_{token_hex(6)}"
        self.password = create_password()
        """The password of the relay."""
        self.has_new_defaults = False
        """Whether a client may have changed the settings of new sessions since the data was saved."""
        self.active: dict[Backend, Mapping[str, str]] = {}
        """The backends that serve a client, with its start-up parameters."""
        self._idle: dict[Backend, Mapping[str, str]] = {}
        with system.explain_errors(), closing(self._connect()) as connection:
            _require_supported(connection)
            info = connection.info
            self.user: str = info.user
            self._options: str = info.options
            self._node = {"host": info.host, "hostaddr": info.hostaddr, "port": info.port}
            self.timeouts = frozenset(name for (name,) in connection.execute(_SELECT_TIMEOUTS))
            """The names of those that a session can have."""
            connection.execute(f"CREATE DATABASE {self.database}")
        cleanup.callback(self._drop_database)
        self.admin = cleanup.enter_context(closing(self._open_backend(_ADMIN_SETTINGS)))
        """The backend for dscheck's own statements."""
        cleanup.callback(self.retire_backends)
        self.routines, self.catalog = Routines(self.admin), Catalog(self.admin)
        self.functions = Functions(self.admin)
        self.built_in_names = frozenset(self.admin.query(_SELECT_BUILT_IN_NAMES))

    @property
    def unknown_timeouts(self) -> list[str]:
        return sorted(self.timeouts - _KNOWN_TIMEOUTS)

    def _connect(self, **options: Any) -> Any:
        if self.is_private:  # the environment may describe another server
            options |= {"sslmode": "disable", "gssencmode": "disable", "channel_binding": "disable"}
        return self._system.module.connect(self._system.url, autocommit=True, connect_timeout=10, **options)

    def _drop_database(self) -> None:
        if not self.is_private:
            with self._system.explain_errors(), closing(self._connect(**self._node)) as connection:
                connection.execute("SET statement_timeout = 0")
                try:
                    connection.execute(f"DROP DATABASE IF EXISTS {self.database} WITH (FORCE)")
                except self._system.module.errors.InsufficientPrivilege:  # to terminate autovacuum
                    connection.execute(f"DROP DATABASE {self.database}")

    def _open_backend(self, parameters: Mapping[str, str]) -> Backend:
        settings = dict(parameters)
        keywords = {name: settings.pop(name, None) for name in ("application_name", "client_encoding")}
        options = [_CLIENT_DEFAULTS, self._options, settings.pop("options", "")]
        options += ["-c " + re.sub(r"[\\\s]", r"\\\g<0>", "=".join(pair)) for pair in settings.items()]
        keywords |= {"options": " ".join(options), "sslmode": "disable", "gssencmode": "disable"}
        with self._system.explain_errors():
            connection = self._connect(dbname=self.database, **self._node, **keywords)
        with closing(connection), open(os.devnull, "wb") as null:
            reported = {name: connection.info.parameter_status(name) for name in _REPORTED_SETTINGS}
            backend = Backend(
                socket.socket(fileno=os.dup(connection.fileno())),
                connection.info.backend_pid,
                {name: value for name, value in reported.items() if value is not None},
            )
            os.dup2(null.fileno(), connection.fileno())  # libpq would send Terminate when it is closed
        timeouts = backend.query(*(f"SHOW {name}" for name in _STATEMENT_TIMEOUTS if name in self.timeouts))
        backend.has_timeouts = set(timeouts) != {"0"}
        return backend

    def acquire(self, parameters: Mapping[str, str]) -> Backend:
        """Return a backend in the state after a login with these parameters."""
        for backend in [backend for backend in reversed(self._idle) if self._idle[backend] == parameters]:
            del self._idle[backend]
            with suppress(ConnectionError):  # the server may have ended it
                backend.run([SYNC])
                break
        else:
            backend = self._open_backend(parameters)
        backend.announcements.clear()
        self.active[backend] = parameters
        return backend

    def release(self, backend: Backend) -> None:
        """Take a backend back, and release its locks."""
        parameters = self.active.pop(backend)
        if backend.may_pause:
            self._finish_routine(backend)
        if backend.is_copying:
            backend.send([Message(Sent.COPY_FAIL, b"\0")])
        backend.is_paused = False
        if backend.is_busy:
            self.terminate(backend)
            return
        try:
            if not backend.is_idle:
                backend.query("ROLLBACK")
            backend.query("DISCARD ALL")
        except ServerError:  # such as the client's statement_timeout
            self.terminate(backend)
            return
        if not backend.is_reusable:
            backend.close()
            return
        self._idle[backend] = parameters
        if len(self._idle) > _MAX_IDLE_BACKENDS:
            oldest = next(iter(self._idle))
            del self._idle[oldest]
            oldest.close()

    def _finish_routine(self, backend: Backend) -> None:
        """Let a paused routine go on until it ends or waits, since the server would not notice a crash."""
        self.routines.disable_pauses(backend.pid)
        is_running, backend.may_pause = backend.is_paused, False
        query = f"SELECT pg_blocking_pids({backend.pid}) = '{{}}' AND wait_event IS DISTINCT FROM 'PgSleep' "
        while is_running and not backend.wait(1):
            is_running = self.admin.query(f"{query} FROM pg_stat_get_activity({backend.pid})") == ["t"]

    def terminate(self, backend: Backend) -> None:
        self.admin.query(f"SELECT pg_terminate_backend({backend.pid})")
        while backend.wait() and not backend.is_closed:  # its socket stays open until the process exits
            backend.send([SYNC])

    def retire_backends(self) -> None:
        """Give later clients none of the existing backends."""
        for backend in self.active:
            backend.is_reusable = False
        for backend in self._idle:
            backend.close()
        self._idle.clear()

    def is_valid_script(self, sql: str) -> bool:
        """Return whether the server finds several statements in a text, and no syntax error."""
        with suppress(ServerError):
            self.admin.run([*build_parse("", sql), SYNC])
        return bool(self.admin.error and read_error(self.admin.error).get("R") == "exec_parse_message")


def _require_supported(connection: Any) -> None:
    info = connection.info
    if info.server_version < _OLDEST_VERSION * 10_000:
        raise DscheckError(f"database() needs PostgreSQL {_OLDEST_VERSION} or later: use a newer server")
    pid, may_create, is_encrypted = connection.execute(
        "SELECT pid, rolcreatedb OR rolsuper, ssl OR encrypted "
        "FROM pg_roles, pg_stat_ssl JOIN pg_stat_gssapi USING (pid) "
        "WHERE rolname = current_user AND pid = pg_backend_pid()"
    ).fetchone()
    if pid != info.backend_pid:
        raise DscheckError("database() cannot work through a connection pooler: give the server's own URL")
    if not may_create:
        raise DscheckError(
            f"database() works in a database of its own, which {info.user} may not create: "
            f'run `ALTER ROLE {info.user} CREATEDB`, or use database("postgres")'
        )
    if is_encrypted or connection.pgconn.ssl_in_use:
        modes = {one.val for one in connection.pgconn.info if one.keyword in (b"sslmode", b"gssencmode")}
        if modes - {b"prefer", b"disable"} or not ip_address(info.hostaddr).is_loopback:
            raise DscheckError(
                "database() cannot encrypt its connections to PostgreSQL: if the network is trusted, "
                'put sslmode=disable&gssencmode=disable in the URL; otherwise use database("postgres")'
            )
