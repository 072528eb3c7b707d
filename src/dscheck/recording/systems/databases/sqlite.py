"""SQLite, embedded in this process. Clients share one database file and its locks."""

from __future__ import annotations

import sqlite3
from typing import Any, ClassVar, Final

from dscheck.recording.systems.databases.sql import Database

_LOCK_TIMEOUT_SECONDS: Final = 1.0


class Sqlite(Database):
    """SQLite is always serializable. The levels only select the journal mode and when locks are taken."""

    name = "sqlite"
    driver = "sqlite3"
    requires_single_process = True
    levels: ClassVar = {
        "deferred": "BEGIN DEFERRED",
        "immediate": "BEGIN IMMEDIATE",
        "journal-deferred": "BEGIN DEFERRED",
        "journal-immediate": "BEGIN IMMEDIATE",
    }
    mark = "?"

    def start(self) -> None:
        """Set the journal mode now, because that needs a lock that is unavailable once clients run."""
        journal = "DELETE" if self.level.startswith("journal") else "WAL"
        connection = self.connect()
        connection.execute(f"PRAGMA journal_mode = {journal}")
        connection.close()

    def connect(self) -> Any:
        connection = sqlite3.connect(
            self.folder / "data.db",
            timeout=_LOCK_TIMEOUT_SECONDS,
            isolation_level=None,
            check_same_thread=False,
        )
        connection.execute("PRAGMA synchronous = OFF")  # there are no power faults for SQLite
        return connection

    def version(self) -> str:
        return f"SQLite {sqlite3.sqlite_version}"

    def is_invalid(self, error: BaseException) -> bool:
        """SQLite has one generic code for all errors in a statement."""
        return super().is_invalid(error) or getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_ERROR

    def is_refused(self, error: BaseException) -> bool:
        """A COMMIT that finds the file locked leaves the transaction open, and it is then rolled back."""
        return isinstance(error, sqlite3.OperationalError) and "locked" in str(error)
