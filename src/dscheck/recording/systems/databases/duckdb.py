"""DuckDB, embedded in this process, with one cursor for each client."""

from contextlib import closing
from typing import Any, ClassVar

from dscheck.recording.systems.databases.sql import Database
from dscheck.recording.systems.databases.statements import TRANSACTION_END
from dscheck.recording.systems.server_settings import SettingRules


class DuckDB(Database):
    """DuckDB provides snapshot isolation, and aborts the second writer in a conflict."""

    name = "duckdb"
    driver = "duckdb"
    extra = "duckdb"
    requires_single_process = True
    levels: ClassVar = {"snapshot": "BEGIN TRANSACTION"}
    mark = "?"
    _committing = TRANSACTION_END
    _setting_rules = SettingRules(reserved="extension|http|^access_mode$")
    _database: Any = None

    def start(self) -> None:
        if self.server_settings:
            known = self._list_settings()  # for an unknown name, DuckDB may download an extension
            for name in self.server_settings:
                self.server_settings.require_known(name, known)
        with self.explain_errors():
            self._database = self.module.connect(
                str(self.folder / "data.duckdb"), config=dict(self.server_settings)
            )
        self.server_settings.confirm(*self.server_settings)

    def _list_settings(self) -> list[str]:
        """Return the names of all settings that DuckDB knows, with their aliases."""
        with closing(self.module.connect()) as connection:
            cursor = connection.execute("SELECT * FROM duckdb_settings()")
            columns = [column[0] for column in cursor.description]
            rows = [dict(zip(columns, row, strict=True)) for row in cursor.fetchall()]
        return [name for row in rows for name in (row["name"], *row.get("aliases", ()))]

    def connect(self) -> Any:
        return self._database.cursor()

    def version(self) -> str:
        return f"DuckDB {self.module.__version__}"

    def is_refused(self, error: BaseException) -> bool:
        return isinstance(error, self.module.TransactionException)

    def is_conflict(self, error: BaseException) -> bool:
        """Decide by the message, because a failure to write the log is a TransactionException too."""
        return self.is_refused(error) and "conflict" in str(error).lower()

    def stop(self) -> None:
        if self._database is not None:
            self._database.close()
