"""DuckDB: one process, a cursor for each client."""

from __future__ import annotations

from typing import Any, ClassVar

from dscheck.recording.systems.sql import Database


class DuckDB(Database):
    """Snapshot isolation; who comes second is refused."""

    name = "duckdb"
    driver = "duckdb"
    extra = "duckdb"
    has_one_process = True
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
