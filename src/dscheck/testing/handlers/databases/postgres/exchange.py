"""A batch of messages to a backend, as a request of the relay.

The server ends deadlocks and waits by timers, which would be slow, and would not repeat. So the relay cancels
the statement, and replaces the error. The victim of a deadlock is the statement that completes the cycle, as
it is when the others have waited for longer than `deadlock_timeout`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from math import inf
from time import monotonic
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.postgres import blocking
from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.messages import (
    FIRST_USER_OID,
    Message,
    build_error,
    read_error,
)
from dscheck.testing.handlers.databases.postgres.server import Server
from dscheck.testing.handlers.databases.postgres.values import Columns, describe_result
from dscheck.testing.handlers.databases.sessions import Request

_CANCELED: Final = "57014"
_DEADLOCK: Final = build_error("40P01", "deadlock detected")
_TIMEOUT_ERRORS: Final = {
    "statement_timeout": build_error(_CANCELED, "canceling statement due to statement timeout"),
    "lock_timeout": build_error("55P03", "canceling statement due to lock timeout"),
}
_UNIT_SECONDS: Final = {"ms": 0.001, "s": 1, "min": 60, "h": 3600, "d": 86400}
_CATCHES_LOCK_ERRORS: Final = r"(?i)(when|or)\s+(others|deadlock_detected|lock_not_available|sqlstate)\s"
_MAX_PAUSE_MILLISECONDS: Final = 20
_OUTSIDER_SECONDS: Final = 30
"""How long a process that is not behind the relay, such as autovacuum, may block a client."""


class Exchange(Request):
    def __init__(self, server: Server, backend: Backend, messages: Sequence[Message], text: str) -> None:
        self.text = text.encode(errors="replace").decode()
        self.columns = Columns()
        self.before: Callable[[], None] | None = None
        """Runs hidden statements when the request's turn has come."""
        self.suspends_timeouts = False
        self.is_canceled = False
        self.replies: list[Message] = []
        self.has_failed = False
        self._server, self._backend, self._messages = server, backend, messages
        self._timeouts: dict[str, float] = {}

    def send(self) -> None:
        if self.before:
            self.before()
        if self.suspends_timeouts:
            self._suspend_timeouts()
        self._backend.send(self._messages)

    def _suspend_timeouts(self) -> None:
        values = self._backend.run_hidden(*(f"SHOW {name}" for name in _TIMEOUT_ERRORS))
        for name, value in zip(_TIMEOUT_ERRORS, values, strict=True):
            if match := re.fullmatch(r"(\d+)([a-z]+)", value):
                self._timeouts[name] = int(match[1]) * _UNIT_SECONDS[match[2]]
        self.timeout = min(self._timeouts.values(), default=None)
        if "lock_timeout" in self._timeouts and self._may_catch_errors():
            self._timeouts.clear()
        for name in self._timeouts:
            self._backend.run_hidden(f"SET LOCAL {name} = 0")

    def poll(self) -> bool:
        started, pause = monotonic(), 1
        while not self._backend.wait(pause):
            pause = min(pause + 1, _MAX_PAUSE_MILLISECONDS)
            blockers = blocking.find_blockers(self._server)
            if blockers is None or self._backend.pid not in blockers:
                if monotonic() - started > self._timeouts.get("statement_timeout", inf):
                    self._interrupt(_TIMEOUT_ERRORS["statement_timeout"])
            elif self.is_canceled:
                self._interrupt(None)
            elif self._stays_blocked(blockers, monotonic() - started):
                return False
        self._complete()
        return True

    def _stays_blocked(self, blockers: blocking.Blockers, seconds: float) -> bool:
        """Return whether only another client can end the wait. End it now if it is a deadlock."""
        server, pid = self._server, self._backend.pid
        if blocking.is_in_cycle(pid, blockers):
            if not blocking.is_in_cycle(pid, blocking.find_holders(server, blockers)):
                return blocking.waits_for_snapshot(server, blockers)
            if not self._may_catch_errors():
                self._interrupt(_DEADLOCK)
            return False
        if any(backend.pid in blockers[pid] for backend in server.active):
            return True
        if seconds > _OUTSIDER_SECONDS:
            raise DscheckError(
                f"`{self.text}` waits for the process {blockers[pid][0]} of PostgreSQL, which is not behind "
                "the relay: make all connections with the database's `url`"
            )
        return False

    def _may_catch_errors(self) -> bool:
        """Return whether PL/pgSQL may catch the error of a wait. A cancellation cannot stand in for that."""
        query = f"SELECT 1 FROM pg_proc WHERE oid >= {FIRST_USER_OID} AND prosrc ~ '{_CATCHES_LOCK_ERRORS}'"
        return bool(re.search(_CATCHES_LOCK_ERRORS, self.text) or self._server.admin.query_prepared(query))

    def expire(self) -> None:
        if self._timeouts:
            self._interrupt(_TIMEOUT_ERRORS[min(self._timeouts, key=self._timeouts.__getitem__)])
        self._backend.wait()
        self._complete()

    def _interrupt(self, error: Message | None) -> None:
        backend = self._backend
        while backend.is_busy and not backend.error:  # the server ignores the signal between two messages
            self._server.admin.query(f"SELECT pg_cancel_backend({backend.pid})")
            backend.wait(1000)
        backend.wait()
        if error and backend.error and read_error(backend.error)["C"] == _CANCELED:
            backend.replies[backend.replies.index(backend.error)] = error

    def _complete(self) -> None:
        self.replies = self._backend.replies
        self.has_failed = bool(self._backend.error) or self._backend.is_closed
        self.result = describe_result(self.replies, self.columns)
        if not self.has_failed:
            for name, seconds in self._timeouts.items():
                self._backend.run_hidden(f"SET LOCAL {name} = {round(seconds * 1000)}")
