"""A database on a private server of MySQL or MariaDB, or on a user's."""

import socket
from contextlib import ExitStack

from dscheck.common.errors import DscheckError
from dscheck.recording.systems.databases.mariadb import MariaDB, MySQL
from dscheck.testing.handlers.databases.base import SqlServerStore, Table
from dscheck.testing.handlers.databases.mysql.footprints import SharedSchema
from dscheck.testing.handlers.databases.mysql.server import Server
from dscheck.testing.handlers.databases.mysql.session import MysqlSession
from dscheck.testing.handlers.databases.mysql.snapshot import Snapshot
from dscheck.testing.handlers.databases.mysql.waits import Waits
from dscheck.testing.handlers.databases.peers import is_own_user
from dscheck.testing.handlers.databases.relay import HOST, get_relay


class MariadbStore(SqlServerStore):
    name = "mariadb"

    def open(self, cleanup: ExitStack) -> str:
        try:
            server = Server(MariaDB if self.server_url else self._choose_launcher(), self.server_url, cleanup)
        except DscheckError as error:
            raise error.with_traceback(None) from None  # pytest would print the URL as an argument
        self._snapshot, self._schema = Snapshot(server), SharedSchema(self.footprints)
        waits = Waits(server)

        def create_session(client: socket.socket) -> MysqlSession:
            password = "" if not self.server_url and is_own_user(client) else server.client_password
            return MysqlSession(server, waits, self._snapshot, self._schema, password)

        port = get_relay().listen(self, create_session, cleanup)
        return f"mysql://{server.name}:{server.client_password}@{HOST}:{port}/{server.name}"

    def save(self) -> None:
        get_relay().pump()  # a client that has disconnected has no transaction
        for session in self._list_sessions():
            session.save()
        get_relay().abort_sessions(self)
        self._snapshot.save()

    def restore(self) -> None:
        get_relay().abort_sessions(self)
        self._snapshot.restore()

    def read(self) -> list[Table]:
        if any(session.has_locked_tables for session in self._list_sessions()):
            raise DscheckError("dscheck cannot read the data after LOCK TABLES: end it with UNLOCK TABLES")
        return self._snapshot.read()

    def enable_footprints(self) -> None:
        super().enable_footprints()
        self._schema.begin_group(self._snapshot.read_schema())

    def skip_ids(self) -> None:
        has_transactions = any(session.may_hold_tables for session in self._list_sessions())
        self._snapshot.skip_ids(has_transactions=has_transactions)

    def _choose_launcher(self) -> type[MariaDB]:
        if not _is_installed(MariaDB):
            raise DscheckError(
                f'database("{self.name}") needs a server: install mariadb-server 10.6 or later, '
                "or give the URL of a running server"
            )
        return MariaDB

    def _list_sessions(self) -> list[MysqlSession]:
        sessions = [link.session for link in get_relay().links if link.store is self]
        return [session for session in sessions if isinstance(session, MysqlSession)]


class MysqlStore(MariadbStore):
    name = "mysql"

    def _choose_launcher(self) -> type[MariaDB]:
        if not _is_installed(MySQL):
            raise DscheckError(
                'database("mysql") needs a server: install mysql-server 8.0 or later, or give the URL of a '
                'running server; for MariaDB, write database("mariadb")'
            )
        return MySQL


def _is_installed(launcher: type[MariaDB]) -> bool:
    try:
        return bool(launcher.server_program and launcher.server_program.find())
    except DscheckError:
        return False
