"""MariaDB."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, ClassVar, Final

from dscheck.recording.processes import Server, free_port, give, prepare, program
from dscheck.recording.systems.placeholders import MARIADB_QUOTED
from dscheck.recording.systems.schema import Schema
from dscheck.recording.systems.sql import CONNECTIONS, Database
from dscheck.recording.systems.urls import mariadb_login, split

_REFUSED: Final = frozenset({1213, 1205, 1020})
"""Deadlock, a lock that did not come, a record that has changed: nothing is committed."""
_INVALID: Final = frozenset(
    {
        *(1049, 1051, 1052, 1054, 1066, 1072, 1109, 1176, 1193, 1305, 1630),  # unknown or ambiguous names
        *(1110, 1136, 1222, 1241, 1318, 1364, 1582, 4078),  # wrong columns, operands or arguments
        *(1093, 1096, 1111, 1221, 1235, 1248),  # constructs that are not allowed there
        *(1044, 1142, 1143, 1227, 1370),  # missing privileges
    }
)
"""Errors in a statement that PyMySQL does not raise as ProgrammingError."""
_PATIENCE: Final = 5
"""Seconds for which we wait for a server that may not be there."""
_SNAPSHOT: Final = "snapshot-isolation"
_PLAIN: Final = "ssl-mode=DISABLED"
"""In a URL: no TLS, for which every connection would load all certificates of this machine."""


class MariaDB(Database):
    """Its repeatable read is weaker than that of others, unless snapshot isolation is switched on."""

    name = "mariadb"
    driver = "pymysql"
    extra = "mariadb"
    levels: ClassVar = dict.fromkeys(
        ("repeatable-read", "read-committed", "read-uncommitted", "serializable", _SNAPSHOT),
        "START TRANSACTION",
    )
    known_as: ClassVar = {"repeatable-read": "mysql:repeatable-read", _SNAPSHOT: _SNAPSHOT}
    shares_tables = True
    quoted = MARIADB_QUOTED

    _database: str | None = None
    """Where the tables are, once there is such a place."""

    def start(self) -> None:
        """Make a server of its own, which ends with us; or a database, where there is a URL."""
        if self.room:
            self.schema = Schema(self.room, self._open, self.module.Error)
            with self.errors_explained():
                self.schema.create()
            self._database = self.room
            return
        data, port = self.folder / "data", free_port()
        give(data, "mysql")
        own = ["--no-defaults", f"--datadir={data}", "--innodb-log-file-size=16M"]
        own += [] if self.syncs else ["--debug-no-sync"]  # ready after one second instead of five
        install = program("mariadb-install-db", package="mariadb-server")
        prepare([install, *own, "--auth-root-authentication-method=normal", "--skip-test-db"], user="mysql")
        options = [
            "--bind-address=127.0.0.1",
            f"--port={port}",
            "--socket=socket",  # in its folder, whose whole path may be too long for one
            "--pid-file=pid",
            f"--max-connections={CONNECTIONS}",
            "--skip-log-bin",
            # without syncs, what was committed still outlives a crash of the server
            f"--innodb-flush-log-at-trx-commit={1 if self.syncs else 2}",
        ]
        self.url = f"mysql://root:@127.0.0.1:{self.network.hosts[0].reached_at(port)}/?{_PLAIN}"
        server = program("mariadbd", "usr/sbin", package="mariadb-server")
        self.servers = [Server([server, *own, *options], self.folder / "mariadb.log", user="mysql")]
        self.restart()
        self.once("CREATE DATABASE dscheck")
        self._database = "dscheck"

    def answers(self, node: int = 0) -> bool:
        with suppress(self.module.Error):
            self.connect(read_timeout=_PATIENCE).close()  # another program may have taken the port
            return True
        return False

    def _open(self, **options: Any) -> Any:
        at = split(self.url)
        user, password = mariadb_login(self.url)
        return self.module.connect(
            host=at.hostname,
            port=at.port or 3306,
            user=user,
            password=password,
            autocommit=True,
            connect_timeout=_PATIENCE,
            ssl_disabled=_PLAIN in at.query,
            **options,
        )

    def connect(self, **options: Any) -> Any:
        """Connect; unqualified names resolve in the database of the run, never in that of the URL."""
        level = "repeatable-read" if self.level == _SNAPSHOT else self.level
        connection = self._open(database=self._database, **options)
        try:
            if self.schema:
                self.require_schema(connection, "SELECT DATABASE()")
            cursor = connection.cursor()
            cursor.execute("SET SESSION sql_mode = 'PIPES_AS_CONCAT'")
            cursor.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {level.replace('-', ' ').upper()}")
            if self.level == _SNAPSHOT:
                cursor.execute("SET SESSION innodb_snapshot_isolation = 1")
        except BaseException:
            with suppress(self.module.Error):
                connection.close()
            raise
        return connection

    def _drop(self, cursor: Any) -> None:
        """Drop the database, after ending those of our clients that are still connected."""
        cursor.execute(
            "SELECT id FROM information_schema.processlist "
            f"WHERE db = '{self.room}' AND user = SUBSTRING_INDEX(USER(), '@', 1)"
        )
        for (client,) in cursor.fetchall():
            with suppress(self.module.Error):  # it has left by now
                cursor.execute(f"KILL {client:d}")
        cursor.execute("SET SESSION lock_wait_timeout = 10")
        cursor.execute(f"DROP DATABASE IF EXISTS {self.room}")

    def stop(self) -> None:
        if self.schema:
            self.schema.drop(self._drop, self.where)
        super().stop()

    def version(self) -> str:
        [[version]] = self.once("SELECT version()")
        return f"MariaDB {version.partition('-')[0]}"

    def is_invalid(self, error: BaseException) -> bool:
        return super().is_invalid(error) or (bool(error.args) and error.args[0] in _INVALID)

    def is_refused(self, error: BaseException) -> bool:
        return bool(error.args) and error.args[0] in _REFUSED
