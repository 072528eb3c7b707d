"""A batch of messages to a backend, as a request of the relay.

The server ends deadlocks and waits by timers, which would be slow, and would not repeat. So the relay cancels
the statement, and replaces the error. The victim of a deadlock is the statement that completes the cycle, as
it is when the others have waited for longer than `deadlock_timeout`.
"""

import re
from collections.abc import Callable, Sequence
from math import inf
from time import monotonic
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Trait
from dscheck.testing.handlers.databases.footprints import Footprint
from dscheck.testing.handlers.databases.postgres import blocking
from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.messages import (
    FIRST_USER_OID,
    Message,
    build_error,
    read_error,
)
from dscheck.testing.handlers.databases.postgres.routines import find_pause
from dscheck.testing.handlers.databases.postgres.server import Server
from dscheck.testing.handlers.databases.postgres.values import Columns, count_rows, describe_result
from dscheck.testing.handlers.databases.routines import MAX_PAUSES, describe_pause, find_sleep
from dscheck.testing.handlers.databases.sessions import Request

_CANCELED: Final = "57014"
_DEADLOCK: Final = build_error("40P01", "deadlock detected")
TRANSACTION_TIMEOUT: Final = build_error(
    "25P04", "terminating connection due to transaction timeout", "FATAL"
)
_TIMEOUT_ERRORS: Final = {
    "statement_timeout": build_error(_CANCELED, "canceling statement due to statement timeout"),
    "lock_timeout": build_error("55P03", "canceling statement due to lock timeout"),
}
_UNIT_SECONDS: Final = {"ms": 0.001, "s": 1, "min": 60, "h": 3600, "d": 86400}
_CATCHES_LOCK_ERRORS: Final = r"(?i)(when|or)\s+(others|deadlock_detected|lock_not_available|sqlstate)\s"
_MAX_POLL_MILLISECONDS: Final = 20
_OUTSIDER_SECONDS: Final = 30
"""How long a process that is not behind the relay, such as autovacuum, may block a client."""


def parse_duration(setting: str) -> float:
    match = re.fullmatch(r"(\d+)([a-z]+)", setting)
    return int(match[1]) * _UNIT_SECONDS[match[2]] if match else 0


def read_timeout(server: Server, backend: Backend, name: str) -> float:
    """Return a session's timeout in seconds. It is infinite if it is off, or the server is too old for it."""
    seconds = parse_duration(*backend.run_hidden(f"SHOW {name}")) if name in server.timeouts else 0
    return seconds or inf


class Exchange(Request):
    """After a pause or a sleep, the same exchange is the next request."""

    def __init__(self, server: Server, backend: Backend, messages: Sequence[Message], text: str) -> None:
        self.text = text.encode(errors="replace").decode()
        self._first_text = self.text
        self.columns = Columns()
        self.before: Callable[[], None] | None = None
        """Runs hidden statements when the request's turn has come."""
        self.find_footprint: Callable[[Exchange], Footprint] | None = None
        """This function is called if the request has succeeded in a single step."""
        self.get_transaction_age: Callable[[], float] = lambda: 0.0
        self.suspends_timeouts = self.may_write = False
        self.is_canceled = False
        self.replies: list[Message] = []
        self.has_failed = False
        self._server, self._backend, self._messages = server, backend, messages
        self._timeouts: dict[str, float] = {}
        self._lock_timeout = inf
        self._transaction_timeout = inf
        self._time_left = inf
        """Of `_transaction_timeout`, at the start of this step."""
        self._is_blocked = False
        self._pauses = 0
        self._next_text = ""
        self._sleep: float | None = None
        """The seconds of a sleep that has not yet ended in virtual time."""
        self._sent_at = inf

    def send(self) -> None:
        backend, routines = self._backend, self._server.routines
        self._sent_at = monotonic()
        if backend.is_paused:
            self._time_left = self._transaction_timeout - self.get_transaction_age()
            self._resume()
            return
        if self.before:
            self.before()
        if self.suspends_timeouts:
            self._suspend_timeouts()
        messages = list(map(routines.rewrite, self._messages))
        if self.is_step and self.is_scheduled:
            self._sleep = find_sleep(self.text)
            if routines.have_pauses:
                routines.enable_pauses(backend.pid)
                backend.may_pause = True
        backend.send(messages)

    def prepare_next_step(self) -> None:
        self._pauses += 1
        self.is_step, self.text = True, describe_pause(self._next_text or "go on", self._pauses)

    def _resume(self) -> None:
        backend, routines = self._backend, self._server.routines
        backend.is_paused, self._sleep = False, find_sleep(self._next_text)
        if self.is_canceled:
            self._interrupt(None)
        elif self._next_text and self._pauses < MAX_PAUSES and self.is_scheduled:
            routines.resume(backend.pid)
        elif self._next_text:
            self.traits |= {Trait.SEVERAL_STATEMENTS}
            self._disable_pauses()

    def _disable_pauses(self) -> None:
        if self._backend.may_pause:
            self._backend.may_pause = False
            self._server.routines.disable_pauses(self._backend.pid)

    def _suspend_timeouts(self) -> None:
        values = self._backend.run_hidden(*(f"SHOW {name}" for name in _TIMEOUT_ERRORS))
        for name, value in zip(_TIMEOUT_ERRORS, values, strict=True):
            if seconds := parse_duration(value):
                self._timeouts[name] = seconds
        # This one stays on: the server would start its timer again when it is restored.
        self._transaction_timeout = read_timeout(self._server, self._backend, "transaction_timeout")
        self._time_left = self._transaction_timeout - self.get_transaction_age()
        self._lock_timeout = min([inf, *self._timeouts.values()])
        if "lock_timeout" in self._timeouts and self._may_catch_errors():
            self._timeouts.clear()
        for name in self._timeouts:
            self._backend.run_hidden(f"SET LOCAL {name} = 0")

    def poll(self) -> bool:
        backend, started, interval = self._backend, monotonic(), 1
        self._is_blocked = False
        while not self._is_asleep() and not backend.wait(interval):
            interval = min(interval + 1, _MAX_POLL_MILLISECONDS)
            if self._reaches_pause():
                return True
            blockers = blocking.find_blockers(self._server)
            is_running = blockers is None or backend.pid not in blockers
            if self.is_canceled and not (is_running and self.is_scheduled):
                self._interrupt(None)
            elif blockers and not is_running:
                if self._stays_blocked(blockers, monotonic() - started):
                    timeout = min(self._lock_timeout, self._time_left)
                    self._is_blocked, self.timeout = True, None if timeout == inf else timeout
                    if self.is_scheduled and self._may_have_unseen_timeout():
                        self.traits |= {Trait.UNSEEN_TIMEOUT}
                    return False
            elif monotonic() - started > self._timeouts.get("statement_timeout", inf):
                self._interrupt(_TIMEOUT_ERRORS["statement_timeout"])
            elif not self.is_in_test and interval == _MAX_POLL_MILLISECONDS:
                self.timeout = self._timeouts.get("statement_timeout")
                return False
        if self._is_asleep():
            if not self.is_canceled:
                return False
            self._interrupt(None)
        self._complete()
        return True

    def _may_have_unseen_timeout(self) -> bool:
        if self._backend.has_timeouts and not self.suspends_timeouts:
            return True
        return self._server.routines.may_set_timeout(self._first_text)

    def _is_asleep(self) -> bool:
        """Return whether the statement has begun a sleep, during which others run in virtual time."""
        backend = self._backend
        if self._sleep and not backend.is_paused and not backend.error:
            has_slept = not backend.is_busy and monotonic() - self._sent_at > self._sleep
            backend.is_paused = has_slept or blocking.is_sleeping(self._server, backend.pid)
            self.timeout = min(self._sleep, self._timeouts.get("statement_timeout", inf), self._time_left)
        return backend.is_paused

    def _reaches_pause(self) -> bool:
        backend = self._backend
        if not backend.may_pause or not (notice := find_pause(backend.replies)):
            return False
        backend.replies.remove(notice)
        self._server.routines.wait_until_paused(backend)
        backend.is_paused, self._next_text = True, read_error(notice)["M"]
        return True

    def _stays_blocked(self, blockers: blocking.Blockers, seconds: float) -> bool:
        """Return whether only another client can end the wait. End it now if it is a deadlock."""
        server, pid = self._server, self._backend.pid
        if blocking.is_in_cycle(pid, blockers):
            if not blocking.is_in_cycle(pid, blocking.find_holders(server, blockers)):
                return blocking.waits_for_snapshot(server, blockers)
            self.traits |= {Trait.DEADLOCK}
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
        is_catching_block = re.search(_CATCHES_LOCK_ERRORS, self._first_text)
        return bool(is_catching_block or self._server.admin.query_prepared(query))

    def expire(self) -> None:
        if self._backend.is_paused and self.timeout == self._sleep:
            self._next_text = ""
            return
        if self.timeout == self._time_left:
            self._server.terminate(self._backend)
            self._backend.replies = [TRANSACTION_TIMEOUT]
        elif not self._is_blocked:
            self._interrupt(_TIMEOUT_ERRORS["statement_timeout"])
        elif self._timeouts:
            self._interrupt(_TIMEOUT_ERRORS[min(self._timeouts, key=self._timeouts.__getitem__)])
        else:  # the server's own timer ends the wait, and a routine may catch that error
            self._disable_pauses()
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
        self._backend.is_paused = False
        self._disable_pauses()
        self.replies = [reply for reply in self._backend.replies if not find_pause([reply])]
        self.has_failed = bool(self._backend.error) or self._backend.is_closed
        self.result = describe_result(self.replies, self.columns)
        if self.may_write and count_rows(self.replies) > 1:
            self.traits |= {Trait.SEVERAL_LOCKS}
        if not self.has_failed:
            is_single_step = not self._pauses and Trait.SEVERAL_STATEMENTS not in self.traits
            if self.find_footprint and is_single_step:
                self.footprint = self.find_footprint(self)
            for name, seconds in self._timeouts.items():
                self._backend.run_hidden(f"SET LOCAL {name} = {round(seconds * 1000)}")
