"""PostgreSQL, as a private server that dscheck starts, or as a user's server that is given by a URL.

On a user's server, a run must not touch the user's tables. So it creates a schema, and makes that the whole
`search_path` of its connections. A direct connection gets this setting as a start-up option. A connection
pooler such as PgBouncer does not keep settings, so behind one, each statement carries the setting itself:

    SET LOCAL search_path = dscheck_1a2b3c4d, pg_temp; SET LOCAL application_name = ...; SELECT ...

That takes no snapshot, and so does not affect isolation. A pooler is recognised because the backend process
id that it reports is made up.
"""

import hmac
import os
import re
import signal
from base64 import b64encode
from collections.abc import Mapping
from contextlib import closing, nullcontext, suppress
from hashlib import pbkdf2_hmac, sha256
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import (
    Server,
    create_owned_folder,
    find_free_port,
    run_setup_command,
)
from dscheck.recording.runtime import get_runtime
from dscheck.recording.systems.databases.sql import MAX_CONNECTIONS, SqlSession
from dscheck.recording.systems.databases.sql_nodes import DatabaseServer
from dscheck.recording.systems.databases.statements import POSTGRES_QUOTED, TRANSACTION_END
from dscheck.recording.systems.programs import Program
from dscheck.recording.systems.server_settings import SettingRules, normalize_name
from dscheck.recording.systems.urls import format_login, invalid_url_error, parse_url

_PROGRAM: Final = Program(
    "postgres", "postgresql", "PostgreSQL", ("usr/lib/postgresql/*/bin", "usr/pgsql-*/bin")
)
_ABORT_CODES: Final = frozenset({"40001", "40P01", "23505", "25P02"})
"""The SQLSTATEs that prove that a COMMIT had no effect.

They are serialization failure, deadlock, unique violation, and transaction already failed.
"""
_CONFLICTS: Final = frozenset({"40001", "40P01", "55P03"})
"""The SQLSTATEs of a conflict between transactions: serialization failure, deadlock, lock timeout."""
_INVALID: Final = ("42", "3F", "0A")
"""The SQLSTATE classes of syntax errors and access rule violations, unknown schemas, unsupported features."""
_DUPLICATES: Final = frozenset({"42P06", "42P07", "42701", "42710"})
"""The class 42 codes for duplicate objects, which a concurrent client may have created."""
_SELECT_BLOCKED: Final = (
    "SELECT pid FROM pg_catalog.pg_stat_activity "
    "WHERE application_name = ? AND wait_event_type = 'Lock' AND pg_catalog.pg_blocking_pids(pid) <> '{}'"
)
_SELECT_CURRENT_SCHEMA: Final = "SELECT pg_catalog.current_schema()"
_GIVEN_OPTIONS: Final = frozenset({"host", "port", "user", "password", "dbname", "connect_timeout"})
"""The options of libpq that every connection to a private server has."""
_NEUTRAL_OPTIONS: Final = {
    "sslcertmode": "allow",
    "require_auth": "!sspi",  # any other method
    "client_encoding": "UTF8",
    "min_protocol_version": "3.0",
    "max_protocol_version": "3.0",
}
"""Values for the options that have no default, and must not be empty."""
_FIXED_VARIABLES: Final = {
    "PGSERVICE": "service",
    "PGTZ": '"TimeZone"',
    "PGDATESTYLE": '"DateStyle"',
    "PGGEQO": '"geqo"',
}
"""The variables of libpq that no option overrides, each with a word of the error that it can cause."""


class Postgres(DatabaseServer):
    """PostgreSQL has three distinct levels: read uncommitted behaves like read committed."""

    name = "postgres"
    driver = "psycopg"
    extra = "postgres"
    _simulated_driver = driver
    stop_signal = signal.SIGINT  # after SIGTERM it would wait for its clients to leave
    levels: ClassVar = {
        "read-committed": "BEGIN ISOLATION LEVEL READ COMMITTED",
        "read-uncommitted": "BEGIN ISOLATION LEVEL READ UNCOMMITTED",
        "repeatable-read": "BEGIN ISOLATION LEVEL REPEATABLE READ",
        "serializable": "BEGIN ISOLATION LEVEL SERIALIZABLE",
    }
    shares_tables = True
    _committing = TRANSACTION_END  # within a transaction, a procedure or DO block cannot commit
    server_program = _PROGRAM
    _setting_rules = SettingRules(
        reserved="^(unix_socket|bonjour|primary_conninfo|logging_collector|log_destination)",
        set_by_level="transaction_isolation$",
    )

    _options: str | None = None
    """The start-up options that choose the schema; None behind a pooler, which may reject them."""

    def start(self) -> None:
        if self.schema_name:
            self._create_schema()
            return
        [host], port = self.network.hosts, find_free_port()
        self.url = self._format_url(host, host.reached_at(port))
        self.servers = [self.create_server(self.init_data_folder("postgres"), host, port, {})]
        self.restart()

    def _format_url(self, host: Host, port: int) -> str:
        return (
            f"postgresql://{format_login('postgres', self._private_password)}{host.address}:{port}/postgres"
        )

    @property
    def _login_method(self) -> str:
        """Every client knows `password`, while some refuse SCRAM with a verifier as cheap as ours."""
        return "password" if self._private_password else "trust"

    def init_data_folder(self, name: str) -> Path:
        """Create a data folder with an empty database cluster, and return it."""
        create_owned_folder(data := self.folder / name, "postgres")
        options: list[str | Path] = ["-D", data, "-A", self._login_method, "-U", "postgres"]
        options += ["--locale=C", "--encoding=UTF8", "--no-sync"]
        if self._private_password:
            (file := self.folder / "verifier").write_text(_build_verifier(self._private_password), "utf-8")
            file.chmod(0o644)  # initdb may run as another user
            options.append(f"--pwfile={file}")
        is_simulated = get_runtime().is_simulated
        small_log = ["--wal-segsize=1"] if is_simulated else []  # each run copies the folder
        initdb = _PROGRAM.find_companion("initdb", self.find_server())
        run_setup_command([initdb, *options, *small_log], user="postgres")
        if self.network.hosts[0].address != Host.address:  # its clients have an address of their own
            (data / "pg_hba.conf").write_text(f"host all all samenet {self._login_method}\n", "utf-8")
        return data

    def create_server(self, data: Path, host: Host, port: int, extra_settings: Mapping[str, str]) -> Server:
        """Return a server for a data folder, without starting it."""
        settings = {
            "listen_addresses": host.address,
            "port": str(port),
            "unix_socket_directories": "",
            "deadlock_timeout": "10ms",  # the default of one second would stall contended keys
            "fsync": "on" if self.syncs else "off",
            "max_connections": str(MAX_CONNECTIONS),
            **extra_settings,
            **self.server_settings,  # the last of two spellings wins
        }
        options = [part for name, value in settings.items() for part in ("-c", f"{name}={value}")]
        # A replica needs the password, which `ps` would show in `primary_conninfo`.
        variables = {"PGPASSWORD": self._private_password} if self._private_password else {}
        command: list[str | Path] = [self.find_server(), "-D", data, *options]
        return Server(command, data.with_suffix(".log"), "postgres", host, variables)

    def _confirm_server_settings(self) -> None:
        """Confirm those of the user's settings that the server has taken from its command line.

        The server refuses to start with an unknown name. But it accepts any name with a dot, because an
        extension might define it, so such names are checked here.
        """
        sources = dict(self.run_once("SELECT lower(name), source FROM pg_settings"))
        for name in self.server_settings:
            key = name if "." in name else normalize_name(name)
            if "." in name:
                self.server_settings.require_known(name, sources)
            if sources.get(key) == "command line":
                self.server_settings.confirm(name)

    def _create_schema(self) -> None:
        """Create the run's schema, and prepare the start-up options unless there is a pooler."""
        self.require_valid_url()
        self._reserve_schema()
        # With one node, the connection that created the schema stays open, to drop it later. With several, it
        # has been closed, so a temporary one is opened here.
        kept = self.schema.connection if self.schema else None
        with self.explain_errors(), nullcontext(kept) if kept else closing(self._open()) as connection:
            if _is_direct(connection):
                run_options = f"-c search_path={self.schema_name} -c application_name={self.schema_name}"
                self._options = f"{connection.info.options} {run_options}".strip()

    def require_valid_url(self) -> None:
        """Refuse a URL that libpq cannot parse, or would split within the password.

        In both cases libpq's own error would quote the password.
        """
        parsed = None
        with suppress(self.module.Error, UnicodeError):
            parsed = self.module.conninfo.conninfo_to_dict(self.url)
        if parsed is None:
            raise invalid_url_error(self.url, "PostgreSQL does not accept one of its parts or parameters")
        # The other form is a list of keywords, such as `host=a user=b`, which has no @ to split at.
        if "://" in self.url:
            parts = parse_url(self.url)
            # libpq takes everything up to the first @ for the login, unless a slash comes before that. So it
            # would split both `postgresql://ann:p@ss@host` and `postgresql://host?password=p@ss` within the
            # password.
            has_login_in_query = "@" not in parts.netloc and not parts.path and "@" in parts.query
            if parts.netloc.count("@") > 1 or has_login_in_query:
                raise invalid_url_error(self.url, "it has more than one @")

    def _open_node(self, url: str, **options: Any) -> Any:
        """Connect to the one node that `url` names. `self.url` may name several, which the base class tries.

        The base class finds the primary itself, and also connects to standbys. So for one of several nodes, a
        `target_session_attrs` in the user's URL must not reject a standby.
        """
        if get_runtime().is_simulated:
            return self._connect_in_simulation(0, parse_url(url).port or 0)
        if not self.schema_name:
            return self._connect_privately(url, **options)
        if url != self.url:
            options["target_session_attrs"] = "any"
        return self.module.connect(url, autocommit=True, connect_timeout=5, **options)

    def _connect_privately(self, url: str, **options: Any) -> Any:
        """Connect to a server that dscheck has started, regardless of the shell's settings for others."""
        options = {**self._list_default_options(), **options}
        try:
            return self.module.connect(url, autocommit=True, connect_timeout=5, **options)
        except self.module.Error as error:
            for variable, word in _FIXED_VARIABLES.items():
                if variable in os.environ and word in str(error):
                    reason = str(error).strip().partition("\n")[0]
                    raise DscheckError(f"{self.name}: {reason}; unset {variable}") from None
            raise

    def _list_default_options(self) -> dict[str, str]:
        return _list_defaults(self.module)

    def _connect_in_simulation(self, node: int, port: int) -> Any:
        from dscheck.recording.systems.databases import simulated_psycopg  # it needs the driver

        return simulated_psycopg.connect(self.network.hosts[node], port, self._list_default_options())

    def _is_replica(self, cursor: Any) -> bool:
        return bool(cursor.execute("SHOW transaction_read_only").fetchone()[0] == "on")

    def _is_read_only_error(self, error: BaseException) -> bool:
        return getattr(error, "sqlstate", None) == "25006"  # read_only_sql_transaction

    def connect(self) -> Any:
        """Connect; on a user's server, unqualified names resolve in the schema of the run alone."""
        if not self.schema_name:
            return self._open()
        connection = self._open(options=self._options)
        try:
            is_in_schema = (
                self._options and connection.execute(_SELECT_CURRENT_SCHEMA).fetchone()[0] == self.schema_name
            )
            # The start-up options suffice only if they took effect, and the connection is direct. Otherwise,
            # each statement must carry the settings. `require_schema` raises unless that works.
            if not (is_in_schema and _is_direct(connection)):
                connection.prepare_threshold = None  # prepared statements would stay in the pool
                connection.cursor_factory = create_pinned_cursor_class(self.module, self.schema_name)
                self.require_schema(connection, _SELECT_CURRENT_SCHEMA)
        except BaseException:
            connection.close()
            raise
        return connection

    def _drop(self, cursor: Any) -> None:
        """Drop the schema, after terminating any of the run's clients that are stuck in a transaction."""
        with suppress(self.module.Error):  # the role may lack the permission
            cursor.execute(
                "SELECT pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE xact_start "
                f"IS NOT NULL AND application_name = '{self.schema_name}' AND pid <> pg_backend_pid()"
            )
        cursor.execute(f"SET LOCAL lock_timeout = '10s'; DROP SCHEMA IF EXISTS {self.schema_name} CASCADE")

    def stop(self) -> None:
        if self.schema:
            self.schema.drop(self._drop, self.label)
        for server in self.servers:
            server.stop(signal.SIGQUIT)  # SIGKILL would leak its shared memory

    def version(self) -> str:
        [[version]] = self.run_once("SHOW server_version")
        return f"PostgreSQL {version.partition(' ')[0]}"

    def is_refused(self, error: BaseException) -> bool:
        return getattr(error, "sqlstate", None) in _ABORT_CODES

    def is_invalid(self, error: BaseException) -> bool:
        if (state := getattr(error, "sqlstate", None)) is None:  # raised by the driver
            return super().is_invalid(error)
        return state.startswith(_INVALID) and state not in _DUPLICATES

    def is_conflict(self, error: BaseException) -> bool:
        return getattr(error, "sqlstate", None) in _CONFLICTS

    def count_blocked(self, session: SqlSession) -> int:
        if self.schema_name:  # only then do the run's connections have an application name
            with suppress(self.module.Error):  # the role may lack the permission
                return len(session.run(_SELECT_BLOCKED, self.schema_name))
        return 0

    def is_rolled_back(self, cursor: Any) -> bool:
        """PostgreSQL replies to the COMMIT of a failed transaction with ROLLBACK, not with an error."""
        return bool(cursor.statusmessage == "ROLLBACK")

    def _reports_no_transaction(self, connection: Any) -> bool:
        return bool(connection.info.transaction_status == self.module.pq.TransactionStatus.IDLE)


def _build_verifier(password: str) -> str:
    """Return what PostgreSQL stores in place of a password (RFC 5802).

    The usual 4,096 iterations would delay each login by milliseconds. A random password needs only one.
    """
    salt = os.urandom(16)
    salted = pbkdf2_hmac("sha256", password.encode(), salt, 1)
    stored_key = sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    parts = salt, stored_key, hmac.digest(salted, b"Server Key", "sha256")
    return "SCRAM-SHA-256$1:{}${}:{}".format(*(b64encode(part).decode() for part in parts))


def _list_defaults(psycopg: Any) -> dict[str, str]:
    """Return libpq's defaults for the options that variables such as PGSSLMODE have changed."""
    defaults = {}
    for option in psycopg.pq.Conninfo.get_defaults():
        name = option.keyword.decode()
        if not option.envvar or name in _GIVEN_OPTIONS or name == "service":
            continue
        variable = option.envvar.decode()
        # A service may set any option. PGREQUIRESSL is the former way to set `sslmode`.
        if any(source in os.environ for source in (variable, "PGSERVICE", "PGREQUIRESSL")):
            value = option.compiled.decode() if option.compiled else _NEUTRAL_OPTIONS.get(name, "")
            defaults[name] = value
    return defaults


def _is_direct(connection: Any) -> bool:
    """Return whether a connection goes straight to the server, and not through a pooler.

    A pooler announces a made-up process id, which differs from that of the backend that runs the query.
    """
    [backend] = connection.execute("SELECT pg_catalog.pg_backend_pid()").fetchone()
    return bool(backend == connection.info.backend_pid)


_RESETS: Final = re.compile(r"(COMMIT|END|ABORT|ROLLBACK|PREPARE\s+TRANSACTION|RESET)\b", re.IGNORECASE)
"""Statements that undo SET LOCAL."""


def require_one_transaction(text: str) -> None:
    """Raise DscheckError if a statement in `text` would run after SET LOCAL has been undone."""
    # Quoted text is removed first, because a semicolon in it ends no statement.
    statements = [part.strip() for part in POSTGRES_QUOTED.sub(" ", text).split(";") if part.strip()]
    for statement in statements[:-1]:
        if match := _RESETS.match(statement):
            raise DscheckError(
                f"behind a connection pooler, statements after {match[0]} in {text!r} would run outside "
                "the schema of the run: pass them to `run` one by one"
            )


def create_pinned_cursor_class(psycopg: Any, schema: str) -> type:
    """Return a cursor class whose statements all resolve unqualified names in `schema` alone.

    A connection pooler ignores or rejects start-up options, may run each transaction on another server
    connection, and hands session settings on to other clients. So the `search_path` is set with SET LOCAL, in
    the same message as each statement.

    `pg_temp` is the schema of temporary tables. It is named last, because PostgreSQL would otherwise search
    it first. The base class is `ClientCursor`, which inserts the parameters into the text: with parameters
    that the server binds, a message can have only one statement.
    """
    settings = (f"SET LOCAL search_path = {schema}, pg_temp;", f"SET LOCAL application_name = {schema};")

    def execute(cursor: Any, query: str, params: Any = None) -> Any:
        require_one_transaction(query)
        has_failed = cursor.connection.info.transaction_status == psycopg.pq.TransactionStatus.INERROR
        prefix = () if has_failed else settings  # a failed transaction accepts only its own end
        psycopg.ClientCursor.execute(cursor, " ".join([*prefix, query]), params)
        for _ in prefix:  # skip the results of the settings
            cursor.nextset()
        return cursor

    return type("PinnedCursor", (psycopg.ClientCursor,), {"execute": execute})
