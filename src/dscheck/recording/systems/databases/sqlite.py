"""SQLite, embedded in this process. Clients share one database file and its locks.

A level that starts with `journal` uses a rollback journal, and the others use a write-ahead log. The user's
settings are pragmas.
"""

import sqlite3
from contextlib import closing
from typing import Any, ClassVar, Final

from dscheck.recording.systems.databases.sql import Database
from dscheck.recording.systems.databases.statements import TRANSACTION_END
from dscheck.recording.systems.server_settings import SettingRules

_LOCK_TIMEOUT_SECONDS: Final = 1.0
_KEYWORDS: Final = {
    "synchronous": {"normal": 1, "full": 2, "extra": 3},
    "temp_store": {"default": 0, "file": 1, "memory": 2},
    "auto_vacuum": {"none": 0, "full": 1, "incremental": 2},
    "secure_delete": {"fast": 2},
}
"""The pragmas that take a keyword, but report a number."""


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
    _committing = TRANSACTION_END
    _setting_rules = SettingRules(reserved="heap_limit$|^query_only$", set_by_level="^read_uncommitted$")

    def start(self) -> None:
        """Set the journal mode now, because that needs a lock that is unavailable once clients run."""
        journal = "DELETE" if self.level.startswith("journal") else "WAL"
        with closing(sqlite3.connect(":memory:")) as connection:
            pragmas = [name for (name,) in connection.execute("PRAGMA pragma_list")]
        for name in self.server_settings:
            self.server_settings.require_known(name, pragmas)
        with self.explain_errors(), closing(self.connect()) as connection:
            if "journal_mode" not in self.server_settings:
                connection.execute(f"PRAGMA journal_mode = {journal}")

    def _confirm_server_settings(self) -> None:
        """Read each pragma back, because SQLite ignores a value that it does not understand."""
        for name, value in self.server_settings.items():
            if rows := self.run_once(f"PRAGMA {name}"):
                number = _KEYWORDS.get(name, {}).get(value.lower(), value)
                self.server_settings.confirm_value(name, rows[0][0], number)

    def connect(self) -> Any:
        connection = sqlite3.connect(
            self.folder / "data.db",
            timeout=_LOCK_TIMEOUT_SECONDS,
            isolation_level=None,
            check_same_thread=False,
        )
        connection.execute("PRAGMA synchronous = OFF")  # there are no power faults for SQLite
        for name, value in self.server_settings.items():
            literal = value.replace("'", "''")  # a pragma takes no parameters
            connection.execute(f"PRAGMA {name} = '{literal}'")
        return connection

    def version(self) -> str:
        return f"SQLite {sqlite3.sqlite_version}"

    def _reports_no_transaction(self, connection: Any) -> bool:
        return not getattr(connection, "in_transaction", True)  # a subclass may wrap the connection

    def is_invalid(self, error: BaseException) -> bool:
        """SQLite has one generic code for all errors in a statement."""
        return super().is_invalid(error) or getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_ERROR

    def is_refused(self, error: BaseException) -> bool:
        """A COMMIT that finds the file locked leaves the transaction open, and it is then rolled back."""
        return isinstance(error, sqlite3.OperationalError) and "locked" in str(error)
