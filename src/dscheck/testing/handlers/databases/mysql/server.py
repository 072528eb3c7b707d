"""A new database, and a new account that can reach no other. So the server itself confines the clients."""

import socket
from contextlib import ExitStack, closing, suppress
from importlib.util import find_spec
from secrets import token_hex
from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.platforms import require_posix
from dscheck.common.redaction import create_password
from dscheck.recording.systems.databases.mariadb import MariaDB, MySQL
from dscheck.recording.systems.launching import connect_driver, launch
from dscheck.recording.systems.urls import parse_url, split_nodes
from dscheck.testing.handlers.databases.mysql.packets import ERROR, Reader
from dscheck.testing.handlers.databases.mysql.routines import Routines
from dscheck.testing.handlers.databases.mysql.statements import Statement

_GREETING_SIZE: Final = 1024


class Connection:
    """One of dscheck's own connections."""

    def __init__(self, system: MariaDB, driver: Any) -> None:
        self._system, self.driver = system, driver

    def run(self, statement: str, *values: object) -> list[Any]:
        """Return the rows. Raises DscheckError."""
        with self._system.explain_errors(), self.driver.cursor() as cursor:
            cursor.execute(statement, values or None)
            return list(cursor.fetchall())


class Activity(NamedTuple):
    state: str
    statement: str


class Server:
    def __init__(self, launcher: type[MariaDB], url: str, cleanup: ExitStack) -> None:
        if not find_spec("pymysql"):
            raise DscheckError("dscheck needs PyMySQL to set up the database: `pip install 'pymysql[rsa]'`")
        if len(split_nodes(url)) > 1:
            raise DscheckError("the URL names several servers of MySQL: name only the primary")
        require_posix("testing with MySQL")
        settings = {"performance-schema": "ON", "local-infile": "ON"} if launcher is MySQL else {}
        self._system = system = launch(launcher, cleanup, url=url, settings=settings)
        self.admin = Connection(system, cleanup.enter_context(closing(connect_driver(system))))
        self.version: str = self.admin.driver.server_version
        self.is_mariadb = "MariaDB" in self.version
        self.name = system.schema_name or "dscheck"
        """Of the database, and of the account."""
        self.client_password = create_password()
        if not self.is_mariadb and self.admin.run("SELECT @@performance_schema") != [(1,)]:
            raise DscheckError(
                "dscheck cannot see who waits for a lock: start MySQL with performance_schema=ON"
            )
        # The lists of sessions and transactions quote statements, which need not be valid UTF-8.
        self.admin.driver.encoding = "latin-1"
        try:
            self.admin.run("SHOW ENGINE INNODB STATUS")
            if not self.is_mariadb:
                self.admin.run("SELECT 1 FROM performance_schema.data_lock_waits, performance_schema.threads")
            # The password's prefix satisfies the usual policies.
            self._url = self._create_account(f"Aa1-{token_hex(14)}", cleanup)
        except DscheckError as error:
            raise DscheckError(
                f"{error}; log in as root, or as a user with PROCESS, CREATE USER, SELECT on "
                "performance_schema.*, and ALL WITH GRANT OPTION on `dscheck%`.*"
            ) from None
        self.owner = Connection(system, cleanup.enter_context(closing(self._connect_owner())))
        """A connection with the clients' account."""
        self.routines = Routines(self.owner.run)
        self.collations = dict(
            self.admin.run("SELECT id, collation_name FROM information_schema.collations WHERE id < 256")
        )
        visible = {name for (name,) in self.owner.run("SHOW DATABASES")}
        self._public_databases = visible - {self.name, "information_schema", "performance_schema"}
        """Every account may write to these, as to MariaDB's `test`."""

    def _connect_owner(self) -> Any:
        return connect_driver(self._system, self._url, database=self.name)

    def open_socket(self) -> tuple[socket.socket, int]:
        """Return a new connection and its id. The greeting stays unread, for `log_in`."""
        owner = self.owner.driver
        connection = socket.socket(owner._sock.family)
        with ExitStack() as on_error:
            on_error.enter_context(connection).connect(owner._sock.getpeername())
            if connection.family != socket.AF_UNIX:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            greeting = Reader(connection.recv(_GREETING_SIZE, socket.MSG_PEEK)[4:])  # after the header
            if greeting.read(1) in (ERROR, b""):
                reason = greeting.read()[2:].decode(errors="replace")
                raise DscheckError(f"MySQL refuses a further connection: {reason}; see the server's log")
            on_error.pop_all()
        _version = greeting.read_until_zero()
        return connection, greeting.read_int(4)

    def log_in(self, connection: socket.socket, capabilities: int) -> Any:
        """Return a connection of PyMySQL with the clients' account."""
        owner = self.owner.driver
        driver = type(owner)(
            **{name: getattr(owner, name) for name in ("host", "user", "password")},
            **self._system._tls_options[self._url],
            database=self.name,
            client_flag=capabilities,
            autocommit=True,
            defer_connect=True,
        )
        with self._system.explain_errors():
            driver.connect(connection)
        return driver

    def read_states(self) -> dict[int, Activity]:
        """Return what each session is doing, by its id."""
        rows = self.admin.run("SHOW FULL PROCESSLIST")
        return {
            key: Activity(state or "", statement or "")
            for key, _user, _host, _db, _command, _time, state, statement, *_ in rows
        }

    def has_read_view(self, session_id: int) -> bool | None:
        """Return whether a session's transaction has its snapshot, or None if the server does not say."""
        if not self.is_mariadb:
            return None
        [(_, _, status)] = self.admin.run("SHOW ENGINE INNODB STATUS")
        for transaction in status.split("\n---TRANSACTION ")[1:]:
            if f" thread id {session_id}," in transaction:
                return "\nTrx read view will not see" in transaction
        return None

    def kill(self, session_id: int) -> None:
        """End a session, and wait until it has rolled back."""
        with suppress(DscheckError):  # it may have ended
            self.owner.run(f"KILL {session_id}")
        while session_id in self.read_states():
            pass

    def require_own_database(self, name: str) -> None:
        if name not in ("", self.name):
            raise DscheckError(
                f"a client names the database {name!r}, but dscheck works only in {self.name}: "
                "connect to db.url, or use db.name"
            )

    def require_confined(self, statement: Statement) -> None:
        if statement.find_name("(?:DROP|ALTER|CREATE OR REPLACE) (?:DATABASE|SCHEMA)"):
            raise DscheckError(f"dscheck cannot undo `{statement.text.strip()}`: change tables instead")
        self.require_own_database(statement.find_name("USE|CREATE (?:DATABASE|SCHEMA)"))
        if self._public_databases:
            self.require_own_database(min(self._public_databases & statement.list_qualifiers(), default=""))

    def _create_account(self, password: str, cleanup: ExitStack) -> str:
        """Return its URL."""
        [(host,)] = self.admin.run("SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', -1)")
        self.admin.run("CREATE USER %s@%s IDENTIFIED BY %s", self.name, host, password)
        if self._system.schema_name:
            cleanup.callback(self.admin.run, "DROP USER %s@%s", self.name, host)
            cleanup.callback(self._system.stop)  # first, since MySQL keeps an account that has defined a view
        self.admin.run(f"GRANT ALL ON {self.name}.* TO %s@%s", self.name, host)
        parts = parse_url(self._system.url)
        return parts._replace(netloc=f"{self.name}:{password}@{parts.netloc.rpartition('@')[2]}").geturl()
