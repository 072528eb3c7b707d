"""SQLite: within each client, and between them a file with locks."""

from __future__ import annotations

import sqlite3
from typing import Any, ClassVar, Final

from dscheck.recording.systems.sql import Database

_PATIENCE: Final = 1.0
"""Seconds for which a client waits for a lock."""


class Sqlite(Database):
    """Serializable, whatever the level: those are about who waits, and when."""

    name = "sqlite"
    driver = "sqlite3"
    has_one_process = True
    levels: ClassVar = {
        "deferred": "BEGIN DEFERRED",
        "immediate": "BEGIN IMMEDIATE",
        "journal-deferred": "BEGIN DEFERRED",
        "journal-immediate": "BEGIN IMMEDIATE",
    }
    mark = "?"

    def start(self) -> None:
        """Choose the journal, which takes a lock that later nobody gets."""
        journal = "DELETE" if self.level.startswith("journal") else "WAL"
        connection = self.connect()
        connection.execute(f"PRAGMA journal_mode = {journal}")
        connection.close()

    def connect(self) -> Any:
        connection = sqlite3.connect(
            self.folder / "data.db",
            timeout=_PATIENCE,
            isolation_level=None,
            check_same_thread=False,
        )
        connection.execute("PRAGMA synchronous = OFF")  # nobody pulls the plug
        return connection

    def version(self) -> str:
        return f"SQLite {sqlite3.sqlite_version}"

    def is_invalid(self, error: BaseException) -> bool:
        """SQLite has one generic code for all errors in a statement."""
        return super().is_invalid(error) or getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_ERROR

    def is_refused(self, error: BaseException) -> bool:
        """One that finds the file locked is still under way, and then rolled back."""
        return isinstance(error, sqlite3.OperationalError) and "locked" in str(error)
