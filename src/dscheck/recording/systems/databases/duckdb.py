"""DuckDB, embedded in this process, with one cursor for each client."""

from __future__ import annotations

from typing import Any, ClassVar

from dscheck.recording.systems.databases.sql import Database


class DuckDB(Database):
    """DuckDB provides snapshot isolation, and aborts the second writer in a conflict."""

    name = "duckdb"
    driver = "duckdb"
    extra = "duckdb"
    requires_single_process = True
    levels: ClassVar = {"snapshot": "BEGIN TRANSACTION"}
    mark = "?"

    def start(self) -> None:
        self._database = self.module.connect(str(self.folder / "data.duckdb"))

    def connect(self) -> Any:
        return self._database.cursor()

    def version(self) -> str:
        return f"DuckDB {self.module.__version__}"

    def is_refused(self, error: BaseException) -> bool:
        return isinstance(error, self.module.TransactionException)

    def is_conflict(self, error: BaseException) -> bool:
        """DuckDB has no error codes, and a failure to write its log is a TransactionException too."""
        return self.is_refused(error) and "conflict" in str(error).lower()

    def stop(self) -> None:
        self._database.close()
