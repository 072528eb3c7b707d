"""The schema that holds a run's tables on a user's server, from its creation to its removal.

Dropping the wrong schema would destroy a user's data. So if CREATE SCHEMA is refused, perhaps because the
name is taken, nothing is dropped. If its reply is lost, the schema may exist, and is dropped.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import wait_until

_DROP_TIMEOUT_SECONDS: Final = 15.0
"""A failed DROP is retried for this long."""


class SchemaLeftError(DscheckError):
    """A run's data could not be removed from a user's server: its schema, or its keys or objects."""


class Schema:
    """A schema (in MariaDB, a database) that is dropped only if this object created it.

    The server may have no free connection at the end, so the one that created the schema is kept to drop it.
    """

    def __init__(self, name: str, connect: Callable[[], Any], error: type[Exception]) -> None:
        """`connect` opens a plain connection, and `error` is the base of the driver's exceptions."""
        self.name, self._connect, self._error = name, connect, error
        self._is_owned = False
        """Whether this object may have created the schema, and has not dropped it yet."""
        self.connection: Any = None

    def create(self) -> None:
        """Create the schema. Raises the driver's error, for example if the name is taken."""
        self.connection = self._connect()
        cursor = self.connection.cursor()
        # This is set first, because an interrupt or a broken connection may lose the reply to a CREATE that
        # succeeded.
        self._is_owned = True
        try:
            cursor.execute(f"CREATE SCHEMA {self.name}")
        except self._error as error:
            with suppress(self._error):
                cursor.execute("SELECT 1")
                self._is_owned = False  # the connection works, so the error was the server's refusal
            if self._is_owned:
                raise
            requirement = "a run needs permission to create a schema (in MariaDB, a database) of its own"
            raise self._error(f"{requirement}: {error}") from None

    def drop(self, drop: Callable[[Any], None], server_label: str) -> None:
        """Call `drop` with a cursor if this object created the schema. Raises SchemaLeftError on failure."""
        errors: list[Exception] = []

        def try_drop() -> bool:
            try:
                if self._is_owned:
                    self.connection = self.connection or self._connect()
                    drop(self.connection.cursor())
                    self._is_owned = False
            except self._error as error:
                errors.append(error)
            with suppress(self._error):
                if self.connection is not None:
                    self.connection.close()
            self.connection = None
            return not self._is_owned

        if not try_drop() and not wait_until(try_drop, _DROP_TIMEOUT_SECONDS, pause=0.5):
            reason = str(errors[-1]).strip().partition("\n")[0]
            raise SchemaLeftError(
                f"{server_label}: the schema {self.name} is left behind; drop it by hand ({reason})"
            )
