"""An SQLite database in a temporary file. With a URL, it begins as a copy of the user's file."""

import os
import sqlite3
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.simplifications import simplification
from dscheck.testing.handlers.databases.base import Store, Table, Trait
from dscheck.testing.handlers.databases.footprints import NOTHING, Footprint
from dscheck.testing.handlers.databases.sqlite.client import SharedFile
from dscheck.testing.handlers.databases.sqlite.connections import connect
from dscheck.testing.handlers.databases.sqlite.footprints import FILE_LOCK
from dscheck.testing.handlers.databases.sqlite.interception import connect_directly, install, intercept
from dscheck.testing.handlers.databases.sqlite.tables import TableReader

_MEMORY_FOLDER: Final = "/dev/shm"
"""There, a commit waits for no disk. It may be too small for a copy of the user's file."""


class SqliteStore(Store):
    name = "sqlite"

    def __init__(self, server_url: str = "") -> None:
        super().__init__(server_url)
        self._file = SharedFile(self)
        self._reader = TableReader()
        self._was_wal = False
        self._holders: dict[int, Footprint] = {}
        """By their ids, the clients that had a lock at the last `take_footprint`, with their writes."""
        install()  # not in `open`: `sqlite3.connect(db.path)` looks up the function before it opens the store

    def open(self, cleanup: ExitStack) -> str:
        parent = _MEMORY_FOLDER if os.access(_MEMORY_FOLDER, os.W_OK) and not self.server_url else None
        folder = cleanup.enter_context(TemporaryDirectory(prefix="dscheck-sqlite-", dir=parent))
        self.path = str(Path(folder, "test.db").resolve())
        self._saved = cleanup.enter_context(closing(connect_directly(":memory:")))
        with self._connect("create") as connection:
            if self.server_url:
                _copy_original(self.server_url, connection)
        cleanup.enter_context(intercept(self.path, partial(connect, self._file)))
        cleanup.callback(self._file.clients.clear)
        return f"sqlite:///{self.path}"

    def save(self) -> None:
        with self._connect("save") as connection:
            connection.executescript("BEGIN IMMEDIATE; ROLLBACK")  # fails if a client has uncommitted writes
            self._was_wal = connection.execute("PRAGMA journal_mode").fetchall() == [("wal",)]
            _copy(connection, self._saved)
        self._abort_clients()  # so that the first schedule starts as the others do
        self._file.bypass_error = ""

    def restore(self) -> None:
        self._abort_clients()
        with self._connect("restore") as connection:
            if not self._was_wal:
                # This fails if a pool has kept a connection, whose set-up would not choose WAL mode again.
                with suppress(sqlite3.OperationalError):
                    connection.execute("PRAGMA journal_mode = DELETE").fetchall()
            _copy(self._saved, connection)
        for client in list(self._file.clients):
            client.reload_schema()
        if self._file.bypass_error:
            raise DscheckError(self._file.bypass_error)

    def read(self) -> list[Table]:
        with self._connect("read") as connection:
            return self._reader.read(connection)

    def take_footprint(self) -> Footprint:
        """Add the locks that were taken or released. A query keeps its lock until its last row is fetched."""
        holders = {}
        for client in list(self._file.clients):
            if client.has_lock():
                holders[id(client)] = client.uncommitted
            else:
                client.uncommitted = NOTHING
        for key in holders.keys() ^ self._holders.keys():
            self.footprints.add(FILE_LOCK | self._holders.get(key, NOTHING))
        self._holders = holders
        return super().take_footprint()

    @simplification("no statement finds the file locked by one that is running", remedy="set a busy timeout")
    def _locks_only_between_statements(self) -> bool:
        """Without a busy timeout, a statement fails while another one writes or commits."""
        return Trait.NO_BUSY_TIMEOUT in self.traits

    def _abort_clients(self) -> None:
        for client in list(self._file.clients):
            client.abort()

    @contextmanager
    def _connect(self, purpose: str) -> Iterator[sqlite3.Connection]:
        """Connect only for the block, because an open connection keeps the clients from leaving WAL mode."""
        try:
            with closing(connect_directly(self.path)) as connection:
                connection.execute("PRAGMA synchronous = OFF")
                yield connection
        except sqlite3.Error as error:
            message = f"dscheck cannot {purpose} the SQLite database: {error}"
            if "is locked" in str(error):
                message += (
                    ". A connection has uncommitted writes or an exclusive lock: commit or close it. "
                    "With pytest-django, use django_db(transaction=True)"
                )
            raise DscheckError(message) from None


def _copy_original(url: str, target: sqlite3.Connection) -> None:
    path = Path(url.partition(":///")[2].partition("?")[0])
    try:
        with closing(connect_directly(f"{path.resolve().as_uri()}?mode=ro")) as original:
            _copy(original, target)
    except sqlite3.Error as error:
        raise DscheckError(
            f"dscheck cannot copy the SQLite database '{path}': {error}. Give sqlite:///PATH of an existing "
            'file, or use database("sqlite") for an empty one'
        ) from None


def _copy(source: sqlite3.Connection, target: sqlite3.Connection) -> None:
    def refuse_to_wait(status: int, *_: int) -> None:
        if status in (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED):
            raise sqlite3.OperationalError("database is locked")

    source.backup(target, progress=refuse_to_wait)
