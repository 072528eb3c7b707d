"""MariaDB and MySQL, which share a protocol and a driver.

Without a URL, `start` creates a data folder and starts a private server. With one, it creates a database for
the run on the user's server, which `stop` drops. That database is what the base classes call the schema.
"""

import os
import re
from contextlib import closing, suppress
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar, Final, Self, cast
from urllib.parse import parse_qsl

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.recording.network.hosts import Host
from dscheck.recording.processes import (
    Server,
    create_owned_folder,
    find_free_port,
    run_setup_command,
)
from dscheck.recording.systems.databases.sql import MAX_CONNECTIONS, TransactionMonitor
from dscheck.recording.systems.databases.sql_nodes import DatabaseServer
from dscheck.recording.systems.databases.statements import MARIADB_QUOTED
from dscheck.recording.systems.programs import Program, read_output, require_supported
from dscheck.recording.systems.server_settings import SettingRules, normalize_name, parse_value
from dscheck.recording.systems.urls import find_mariadb_login, parse_url

_ABORT_CODES: Final = frozenset({1213, 1205, 1020})
"""The errors after which nothing is committed: deadlock, lock wait timeout, record changed since read."""
_READ_ONLY_CODES: Final = frozenset({1290, 1836})
"""The errors of a server that refuses a write because it is read-only."""
_INVALID: Final = frozenset(
    {1049, 1051, 1052, 1054, 1066, 1072, 1109, 1176, 1193, 1305, 1630}  # unknown or ambiguous names
    | {1110, 1136, 1222, 1241, 1318, 1364, 1582, 4078}  # wrong columns, operands or arguments
    | {1093, 1096, 1111, 1221, 1235, 1248}  # constructs that are not allowed there
    | {1044, 1142, 1143, 1227, 1370}  # missing privileges
)
"""Errors in a statement that PyMySQL does not raise as ProgrammingError."""
_CONNECT_TIMEOUT_SECONDS: Final = 5
_PROGRAM: Final = Program("mariadbd", "mariadb-server", "MariaDB", ("usr/sbin", "usr/libexec"))
_SNAPSHOT: Final = "snapshot-isolation"
"""A level that SQL cannot name: it is repeatable read with `innodb_snapshot_isolation` turned on."""
_NO_TLS: Final = "ssl-mode=DISABLED"
"""A URL parameter. Without it, connections use TLS if the server and the driver offer it."""
_SOCKET_PARAMETERS: Final = ("unix_socket", "socket", "socketpath")
"""The URL parameter for a Unix socket, as SQLAlchemy, Prisma and Node's drivers spell it."""
_INCOMPLETE_ROLLBACK: Final = 1196
"""The warning that a rollback has left a table without transactions changed."""
_OTHER_ENGINE: Final = re.compile(r"engine\b(?![\s='\"`]*innodb)", re.IGNORECASE)
"""Finds a choice of a storage engine that may lack transactions."""
_SESSION_COMMANDS: Final = frozenset({"START TRANSACTION", "COMMIT", "ROLLBACK"})
"""The statements by which a session begins and ends its transactions."""
_PLAIN_COUNTERS: Final = re.compile(
    r"Com_(select|(insert|replace)(_select)?|(update|delete)(_multi)?|do|set_option|show_\w+|call_procedure"
    r"|compound_sql|(re)?signal|get_diagnostics|(release_|rollback_to_)?savepoint|admin_commands|change_db)"
)
"""The status variables that count statements which cannot replace one transaction by another."""


class MariaDB(DatabaseServer):
    """Its repeatable read is weaker than PostgreSQL's, unless `innodb_snapshot_isolation` is on."""

    name = "mariadb"
    driver = "pymysql"
    extra = "mariadb"
    levels: ClassVar = dict.fromkeys(
        ("repeatable-read", "read-committed", "read-uncommitted", "serializable", _SNAPSHOT),
        "START TRANSACTION",
    )
    consistency_names: ClassVar = {"repeatable-read": "mysql:repeatable-read", _SNAPSHOT: _SNAPSHOT}
    shares_tables = True
    quoted = MARIADB_QUOTED
    server_program = _PROGRAM
    _setting_rules = SettingRules(
        reserved="^(wsrep|mysqlx|admin_|feedback|(early_)?plugin_load|init_|log_error$|user$|chroot$)|defaults"
        "|^(help|version|bootstrap|daemonize|initialize.*|skip_networking|require_secure_transport)$",
        set_by_level="^(transaction|tx)_isolation$",
        has_flags=True,
    )

    _database: str | None = None
    """The database that holds the run's tables, once it exists."""
    _has_chosen_engine = False
    """Whether a statement has named a storage engine other than InnoDB."""

    @property
    def _has_only_innodb(self) -> bool:
        """Whether all tables are known to be InnoDB's, which needs a server that only the sessions use."""
        is_shared = bool(self.schema_name) or self._is_role
        has_setting = any("engine" in name.lower() for name in self.server_settings)
        return not (is_shared or has_setting or self._has_chosen_engine)

    @cached_property
    def _tls_options(self) -> dict[str, dict[str, Any]]:
        """For each URL, the driver's options that repeat the choice of TLS that its first connection made.

        Without them, the driver loads all of the machine's certificates for every connection.
        """
        return {}

    @classmethod
    def identify(cls, url: str) -> type[Self]:
        """Return MariaDB or MySQL, whichever the server is: either scheme is in use for both."""
        if not url:
            return cls
        probe = cls(Path(), url=url)
        # with a read timeout, because another program on that port may never send the greeting
        with (
            probe.explain_errors(),
            closing(probe._open(read_timeout=_CONNECT_TIMEOUT_SECONDS)) as connection,
        ):
            version = _query_version(connection)
        require_supported(version, probe.label)
        if cls not in (MariaDB, MySQL):  # a user's subclass
            return cls
        return cast("type[Self]", MariaDB if version.startswith("MariaDB") else MySQL)

    def start(self) -> None:
        if self.schema_name:
            self._reserve_schema()
            self._database = self.schema_name
        else:
            self._start_server()
        if self.level == _SNAPSHOT and _SNAPSHOT not in self.list_levels():
            raise DscheckError(
                f"this MariaDB has no innodb_snapshot_isolation, which {_SNAPSHOT} needs: "
                "use another level, or a newer release"
            )

    def list_levels(self) -> list[str]:
        with self.explain_errors(), closing(self._open()) as connection:
            # `execute` returns the number of rows, which is 0 if the server has no such variable.
            has_snapshots = connection.cursor().execute("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'")
        return [level for level in self.levels if has_snapshots or level != _SNAPSHOT]

    def _list_folder_options(self, data: Path) -> list[str]:
        """Return the options that confine the server to `data`. Its user may be unable to write to TMPDIR."""
        return ["--no-defaults", f"--datadir={data}", f"--tmpdir={data}"]

    def _init_data_folder(self, server: Path, data: Path) -> list[str]:
        """Create the system tables, and return the first options of the server."""
        options = [*self._list_folder_options(data), "--innodb-log-file-size=16M"]
        if not self.syncs:
            options.append("--debug-no-sync")  # ready after one second instead of five
        install = _PROGRAM.find_companion("mariadb-install-db", server)
        # The install script would split the full path of `--tmpdir` at spaces. "." is the data folder too.
        arguments = ["--tmpdir=." if option.startswith("--tmpdir=") else option for option in options]
        run_setup_command(
            [install, *arguments, "--auth-root-authentication-method=normal", "--skip-test-db"], user="mysql"
        )
        return options

    def _start_server(self) -> None:
        server, data, port = self.find_server(), self.folder / "data", find_free_port()
        create_owned_folder(data, "mysql")
        address = self.network.hosts[0].address
        host = None if address == Host.address else self.network.hosts[0]
        options = [
            *self._init_data_folder(server, data),
            f"--bind-address={address}",
            f"--port={port}",
            "--socket=socket",  # relative, because the full path may be too long for a socket
            "--pid-file=pid",
            f"--max-connections={MAX_CONNECTIONS}",
            "--skip-log-bin",
            # without syncs, commits still survive a crash of the server process
            f"--innodb-flush-log-at-trx-commit={1 if self.syncs else 2}",
            *self._set_up_root(data, admits_other_hosts=host is not None),
            *self._list_user_options(server, data),
        ]
        login = f"root:{self._private_password}"  # even an empty password overrides ~/.my.cnf
        self.url = f"mysql://{login}@{address}:{self.network.hosts[0].reached_at(port)}/?{_NO_TLS}"
        self.servers = [Server([server, *options], self.folder / f"{self.name}.log", "mysql", host)]
        self.restart()
        with self.explain_errors(), closing(self._open()) as connection:
            connection.cursor().execute("CREATE DATABASE dscheck")
        self._database = "dscheck"

    def _set_up_root(self, data: Path, *, admits_other_hosts: bool) -> list[str]:
        """Return the options for a script that the server runs before it accepts any connection."""
        file = self.folder / "grant.sql"
        statements, options = [], [f"--init-file={file}"]
        if admits_other_hosts:
            statements += ["CREATE USER IF NOT EXISTS root", "GRANT ALL ON *.* TO root"]
            options += ["--skip-name-resolve", "--innodb-use-native-aio=0"]  # the latter avoids `io_submit`
        if self._private_password:
            statements += self._list_password_statements()
            file.touch(0o600)
            os.chown(file, data.stat().st_uid, -1)
        if not statements:
            return []
        file.write_text("".join(f"{statement};\n" for statement in statements), "utf-8")
        return options

    def _list_password_statements(self) -> list[str]:
        """The installation has made an account root for each name of this machine."""
        hashed = f"PASSWORD('{self._private_password}')"
        login = f"JSON_SET(priv, '$.plugin', 'mysql_native_password', '$.authentication_string', {hashed})"
        return [f"UPDATE mysql.global_priv SET priv = {login} WHERE user = 'root'", "FLUSH PRIVILEGES"]

    def _list_user_options(self, server: Path, data: Path) -> list[str]:
        """Return the user's settings as options, which must have their full names.

        The server would also take `--loose-typo`, which it ignores, and `--bind` for `--bind-address`.
        """
        if not self.server_settings:
            return []
        usage = read_output(server, *self._list_folder_options(data), "--verbose", "--help", user="mysql")
        known = {normalize_name(name) for name in re.findall(r"(?m)^  (?:-\w, )?--([\w-]+)", usage)}
        for name in self.server_settings:
            if normalize_name(name) not in known:
                self.server_settings.require_known(name, known)
        return [f"--{name}={value}" for name, value in self.server_settings.items()]

    def _confirm_server_settings(self) -> None:
        """Confirm the settings by the server's variables.

        The server refuses an unknown keyword, but silently replaces a number or a Boolean that is out of
        range. So only numbers and Booleans are compared. An option without a variable stays unconfirmed.
        """
        variables = dict(self.run_once("SHOW SESSION VARIABLES"))
        for name in self.server_settings:
            if (actual := variables.get(normalize_name(name))) is None:
                continue
            if isinstance(parse_value(actual), str):
                self.server_settings.confirm(name)
            else:
                self.server_settings.confirm_value(name, actual)

    def answers(self, node: int = 0) -> bool:
        with suppress(self.module.Error):
            url = self._node_urls[node]
            # with a read timeout, because another program may have taken the port, and may never reply
            self._open_node(url, database=self._database, read_timeout=_CONNECT_TIMEOUT_SECONDS).close()
            return True
        return False

    def _is_replica(self, cursor: Any) -> bool:
        """Return whether the node is read-only, or replicates another. A replica need not set `read_only`."""
        cursor.execute("SELECT @@GLOBAL.read_only")
        if cursor.fetchone()[0] not in (0, "OFF"):
            return True
        with suppress(self.module.Error):  # the user may lack the privilege
            cursor.execute("SHOW REPLICA STATUS")
            columns = [column[0] for column in cursor.description or ()]
            return any(
                column.endswith("_SQL_Running") and value == "Yes"
                for row in cursor.fetchall()
                for column, value in zip(columns, row, strict=True)
            )
        return False

    def _is_read_only_error(self, error: BaseException) -> bool:
        return bool(error.args) and error.args[0] in _READ_ONLY_CODES

    def _open_node(self, url: str, **options: Any) -> Any:
        user, password = find_mariadb_login(url)
        try:
            connection = self.module.connect(
                **_find_address(url),
                user=user,
                password=password,
                autocommit=True,
                connect_timeout=_CONNECT_TIMEOUT_SECONDS,
                **self._tls_options.get(url, {"ssl_disabled": _NO_TLS in parse_url(url).query}),
                **options,
            )
        except RuntimeError as error:  # without TLS, MySQL's logins need the package cryptography
            raise DscheckError(f"{self.label}: {error}: `pip install '.[mysql]'`") from None
        # TLS is in use if the driver asked for it and the server supports it. `ctx` is the SSL context, with
        # its certificates already loaded.
        uses_tls = connection.ssl and connection.server_capabilities & self.module.constants.CLIENT.SSL
        self._tls_options[url] = {"ssl": connection.ctx} if uses_tls else {"ssl_disabled": True}
        return connection

    def connect(self, **options: Any) -> Any:
        """Connect; unqualified names resolve in the database of the run, never in that of the URL."""
        level = "repeatable-read" if self.level == _SNAPSHOT else self.level
        connection = self._open(database=self._database, **options)
        try:
            if self.schema:
                self.require_schema(connection, "SELECT DATABASE()")
            cursor = connection.cursor()
            # workloads use the standard `||` to concatenate
            cursor.execute("SET SESSION sql_mode = CONCAT(@@SESSION.sql_mode, ',PIPES_AS_CONCAT')")
            cursor.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {level.replace('-', ' ').upper()}")
            if self.level == _SNAPSHOT:
                cursor.execute("SET SESSION innodb_snapshot_isolation = 1")
        except BaseException:
            with suppress(self.module.Error):
                connection.close()
            raise
        return connection

    def _run_setup_script(self, script: str) -> None:
        options = {"database": self._database, "client_flag": self.module.constants.CLIENT.MULTI_STATEMENTS}
        with (
            self.explain_errors(),
            closing(self._open(**options)) as connection,
            connection.cursor() as cursor,
        ):
            cursor.execute(script)  # closing the cursor raises the error of any later statement

    def _drop(self, cursor: Any) -> None:
        """Drop the database, after disconnecting any of the run's clients that remain."""
        cursor.execute(
            "SELECT id FROM information_schema.processlist "
            f"WHERE db = '{self.schema_name}' AND user = SUBSTRING_INDEX(USER(), '@', 1)"
        )
        for (client,) in cursor.fetchall():
            with suppress(self.module.Error):  # already disconnected
                cursor.execute(f"KILL {client:d}")
        cursor.execute("SET SESSION lock_wait_timeout = 10")
        cursor.execute(f"DROP DATABASE IF EXISTS {self.schema_name}")

    def stop(self) -> None:
        if self.schema:
            self.schema.drop(self._drop, self.label)
        super().stop()

    def version(self) -> str:
        with self.explain_errors(), closing(self._open()) as connection:
            return _query_version(connection)

    def is_invalid(self, error: BaseException) -> bool:
        return super().is_invalid(error) or (bool(error.args) and error.args[0] in _INVALID)

    def is_refused(self, error: BaseException) -> bool:
        return bool(error.args) and error.args[0] in _ABORT_CODES

    def _reports_no_transaction(self, connection: Any) -> bool:
        return not connection.server_status & self.module.constants.SERVER_STATUS.SERVER_STATUS_IN_TRANS

    def _create_monitor(self) -> TransactionMonitor:
        return _Monitor(self)


class _Monitor(TransactionMonitor):
    """Also detects implicit commits, those of procedures, and writes to tables without transactions.

    It sends requests of its own only before a rollback, and none for plain statements on a server that has
    only InnoDB.
    """

    _database: MariaDB

    def __init__(self, database: MariaDB) -> None:
        super().__init__(database)
        self._explained_commands = 0
        """How many of the connection's `_count_commands` are the session's own, or were seen before."""
        self._forget_transaction()

    def _forget_transaction(self) -> None:
        self._has_sent = False
        self._needs_inspection = False
        """Whether only the server can show if a statement has committed, as with CALL."""
        self._is_aborted = False
        """Whether the server may have rolled back. Its error has no transaction status."""

    def reset(self) -> None:
        super().reset()
        self._forget_transaction()

    def note_new_connection(self) -> None:
        super().note_new_connection()
        self._explained_commands = 0
        self._note_lost_connection()

    def note_sent(self, connection: Any, statement: str) -> None:
        super().note_sent(connection, statement)
        self._has_sent = True
        if self._is_aborted:
            self.is_partial = True
        if _OTHER_ENGINE.search(statement):
            self._database._has_chosen_engine = True

    def _may_commit(self, statement: str) -> bool:
        """Decide only for the session's own commands. For any other, `roll_back` inspects the server."""
        if statement in _SESSION_COMMANDS:
            return True
        if super()._may_commit(statement):
            self._needs_inspection = True
        return False

    def note_success(self, connection: Any, statement: str) -> None:
        super().note_success(connection, statement)
        if statement in _SESSION_COMMANDS:
            self._explained_commands += 1

    def note_error(self, error: BaseException) -> None:
        if self._database.is_refused(error):
            self._is_aborted = True

    def roll_back(self, cursor: Any) -> None:
        try:
            self.is_partial |= self._has_incomplete_abort(cursor) or self._has_hidden_commit(cursor)
            super().roll_back(cursor)
        except Exception:
            self._note_lost_connection()
            raise
        self._explained_commands += 1
        if cursor.warning_count:  # ROLLBACK warns only of what it could not undo
            self.is_partial = True
        self._forget_transaction()

    def _note_lost_connection(self) -> None:
        if self._needs_inspection or (self._has_sent and not self._database._has_only_innodb):
            self.is_partial = True

    def _has_incomplete_abort(self, cursor: Any) -> bool:
        """Return whether the server's own rollback has left a change. A later ROLLBACK would not warn."""
        if not self._is_aborted or self._database._has_only_innodb:
            return False
        cursor.execute("SHOW WARNINGS")
        return any(code == _INCOMPLETE_ROLLBACK for _level, code, _message in cursor.fetchall())

    def _has_hidden_commit(self, cursor: Any) -> bool:
        """Return whether a statement may have ended the transaction, and perhaps begun another."""
        if not self._needs_inspection:
            return False
        cursor.execute("DO 0")  # its reply has the transaction status
        has_ended = self._database._reports_no_transaction(cursor.connection) and not self._is_aborted
        explained, self._explained_commands = self._explained_commands, _count_commands(cursor)
        return has_ended or self._explained_commands != explained


def _count_commands(cursor: Any) -> int:
    """Return how many statements of a connection may have ended a transaction, even within procedures."""
    cursor.execute("SHOW SESSION STATUS WHERE LEFT(Variable_name, 4) = 'Com_'")
    return sum(int(count) for name, count in cursor.fetchall() if not _PLAIN_COUNTERS.fullmatch(name))


def _find_address(url: str) -> dict[str, Any]:
    """Return the driver's options for the server that a URL names. Raises DscheckError if it is ambiguous."""
    parts = parse_url(url)
    address = {"host": parts.hostname or "localhost", "port": parts.port or 3306}
    # `parse_qsl` would turn a plus sign in a path into a space.
    for parameter, value in parse_qsl(parts.query.replace("+", "%2B")):
        name = parameter.lower()
        if name in _SOCKET_PARAMETERS:
            if not os.path.exists(value):
                raise DscheckError(
                    f"{redact(url, [url])}: the socket does not exist, or you cannot access it; "
                    "check the path, and that the server is running"
                )
            address["unix_socket"] = value
        elif name in ("host", "port") and value.lower() != str(address[name]):
            raise DscheckError(
                f"{redact(url, [url])}: the parameter {parameter} differs from the URL's {name}, "
                f"{address[name]}; write mysql://USER@HOST:PORT, or ?unix_socket=PATH for a socket"
            )
    return address


def _query_version(connection: Any) -> str:
    cursor = connection.cursor()
    cursor.execute("SELECT version()")
    [version] = cursor.fetchone()
    return f"{'MariaDB' if 'mariadb' in version.lower() else 'MySQL'} {version.partition('-')[0]}"


class MySQL(MariaDB):
    """Its repeatable read is weaker than snapshot isolation: writes see what was committed since."""

    name = extra = "mysql"
    levels: ClassVar = dict.fromkeys(
        ("repeatable-read", "read-committed", "read-uncommitted", "serializable"), "START TRANSACTION"
    )
    consistency_names: ClassVar = {}
    server_program = Program(
        "mysqld", "mysql-server", "MySQL", ("usr/sbin",), "install conda-forge's or Oracle's mysql-server"
    )

    def _init_data_folder(self, server: Path, data: Path) -> list[str]:
        options = [*self._list_folder_options(data), "--innodb-buffer-pool-size=64M"]
        # With the prefix `--loose-`, a release that lacks the option ignores it.
        options += ["--loose-innodb-redo-log-capacity=16M", "--performance-schema=OFF", "--skip-log-bin"]
        options += ["--auto-generate-certs=OFF", "--loose-sha256-password-auto-generate-rsa-keys=OFF"]
        if not self.syncs:
            options.append("--innodb-flush-method=nosync")
        run_setup_command([server, *options, "--initialize-insecure"], user="mysql")
        return [*options, "--loose-mysqlx=OFF"]  # the X plugin would listen on all interfaces

    def _list_password_statements(self) -> list[str]:
        accounts = ("root@localhost", "root@'%'")
        return [f"ALTER USER IF EXISTS {one} IDENTIFIED BY '{self._private_password}'" for one in accounts]
