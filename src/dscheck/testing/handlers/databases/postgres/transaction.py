"""Follows a client's transaction, to decide which of its statements are steps.

`BEGIN` and the preparation of a statement are no steps, but the first fixes `now()`, and the second takes the
snapshot. So the transaction is restarted just before its first step, as if the client had only then begun it.
"""

from typing import Final

from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.statements import Kind, Statement

_REPEATED: Final = (Kind.SETTING, Kind.SAVEPOINT, Kind.ROLLBACK_TO)
_NEVER_STEPS: Final = (Kind.BEGIN, Kind.SAVEPOINT, Kind.SETTING, Kind.LOCAL, Kind.CONSTANT)


class Transaction:
    """An explicit or implicit transaction. The server reports its status only at the end of a pipeline."""

    def __init__(self, is_block: bool = False) -> None:
        self.is_block = is_block
        self.has_failed = False
        self.has_savepoint = False
        self.has_statements = False
        self.has_steps = False
        self.may_have_written = False
        self.seconds = 0.0
        """The virtual time since its beginning."""
        self._has_snapshot = False
        self._settings: list[str] = []

    def is_step(self, statement: Statement) -> bool:
        if statement.kind in (Kind.END, Kind.ROLLBACK_TO):
            return self.has_steps
        # After an error, a statement that is not cached fails when it is prepared, which is no step either.
        return statement.kind not in _NEVER_STEPS and not self.has_failed

    def begin_step(self, backend: Backend) -> None:
        if self.is_block and not (self.has_steps or self.has_failed or self._has_snapshot):
            backend.run_hidden("ROLLBACK AND CHAIN", *self._settings)
        self.has_steps = True

    def follow(self, statement: Statement) -> Transaction:
        """Return the transaction after a statement that has succeeded."""
        if statement.kind is Kind.END:
            return Transaction(is_block=statement.has(r"\band chain$"))
        self.has_statements = True
        self.is_block |= statement.kind is Kind.BEGIN
        self.has_savepoint |= statement.kind is Kind.SAVEPOINT
        self._has_snapshot |= statement.kind is Kind.CONSTANT
        if statement.kind is Kind.ROLLBACK_TO:
            self.has_failed = False
        if statement.kind in _REPEATED and not self.has_steps:
            self._settings.append(statement.sql)
        return self

    def follow_status(self, status: bytes) -> Transaction:
        """Return the transaction after a ReadyForQuery."""
        if status == b"I":
            return Transaction()
        self.is_block, self.has_failed = True, status == b"E"
        return self
