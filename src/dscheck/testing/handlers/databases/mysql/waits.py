"""Asks the server which sessions are blocked.

Its answer can be out of date in two ways. A session is listed as waiting for a row before the search for a
deadlock has run. And it is listed as waiting for a table or a named lock until its thread has woken up. The
tables `innodb_trx` and `innodb_lock_waits` are of no use, since they are cached for 0.1 s.
"""

import re
from enum import Enum, auto
from time import monotonic
from typing import Final, Protocol

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.mysql.routines import is_leaving_pause, read_pause
from dscheck.testing.handlers.databases.mysql.server import Server
from dscheck.testing.handlers.databases.mysql.statements import NamedLock

_POLL_SECONDS: Final = 0.001
_WAKE_UP_SECONDS: Final = 0.05
"""The server does not say who holds a table. So even if a client may hold one, a wait for a table counts only
once it has outlasted its start, and the end of any transaction, by this long."""
_PATIENCE_SECONDS: Final = 0.02
_HANG_SECONDS: Final = 30.0
_SELECT_WAITERS: Final = (
    "SELECT processlist_id FROM performance_schema.data_lock_waits "
    "JOIN performance_schema.threads ON thread_id = requesting_thread_id"
)
"""For MySQL, whose InnoDB status omits the transactions that have only read."""


class Lock(Enum):
    ROW = auto()
    TABLE = auto()
    NAMED = auto()
    PAUSE = auto()
    SLEEP = auto()
    NONE = auto()
    """The statement is still running."""


class Client(Protocol):
    id: int
    is_paused: bool
    """Whether it waits for its turn, at a pause or in a sleep."""
    sleep: float | None
    """The seconds for which its statement may sleep while others run."""

    @property
    def may_hold_tables(self) -> bool: ...

    def read_reply(self, seconds: float | None) -> bool:
        """Read until the server is silent for this long. Return whether no request is unanswered."""

    def find_named_lock(self) -> NamedLock: ...


class Waits:
    def __init__(self, server: Server) -> None:
        self.clients: dict[int, Client] = {}
        self.is_current = True
        """Whether nothing was sent to the server since `settle`."""
        self.next_statements: dict[int, str] = {}
        """For each session that has reached a pause, the statement after it."""
        self._server = server
        self._blocked: dict[int, Lock] = {}
        self._holders: set[int] = set()
        self._search_count = 0
        """How often MySQL had searched for deadlocks when it last confirmed a wait."""

    def settle(self, *, is_patient: bool = True) -> dict[int, Lock]:
        """Wait until each request is answered or blocked, and return the blocked sessions.

        Unless `is_patient`, return soon even if some are running.
        """
        previous = None
        started = since = monotonic()
        while not self.is_current:
            active = [client for client in self.clients.values() if not client.is_paused]
            pending = {client.id for client in active if not client.read_reply(_POLL_SECONDS)}
            if not pending:
                self._blocked, self.is_current = {}, True
                break
            blocked = self._list_blocked(pending)
            if not is_patient and len(blocked) < len(pending) and monotonic() - started > _PATIENCE_SECONDS:
                return dict.fromkeys(pending, Lock.NONE)
            # Several queries see no single instant, so their answers must repeat.
            is_stable = blocked == previous or [*blocked.values()] == [Lock.ROW]
            if not is_stable or len(blocked) < len(pending):
                previous, since = blocked, monotonic()
            elif self._confirm(blocked, monotonic() - since):
                self._blocked, self._holders, self.is_current = blocked, self._list_holders(blocked), True
            elif monotonic() - since > _HANG_SECONDS:
                raise DscheckError(
                    "a statement waits for a lock of MySQL that no client of the test holds: connect all "
                    "clients to db.url, and give named locks a name that no other program uses"
                )
        return self._blocked

    def _list_blocked(self, pending: set[int]) -> dict[int, Lock]:
        blocked = dict.fromkeys(pending & self._list_row_waiters().keys(), Lock.ROW)
        if len(blocked) < len(pending):
            for key, (state, statement) in self._server.read_states().items():
                if key not in pending:
                    continue
                if state == "User lock" and (next_statement := read_pause(statement)):
                    blocked[key], self.next_statements[key] = Lock.PAUSE, next_statement
                elif state == "User lock" and not is_leaving_pause(statement):
                    blocked[key] = Lock.NAMED
                elif state == "User sleep" and self.clients[key].sleep:
                    blocked[key] = Lock.SLEEP
                elif re.fullmatch("Waiting for .*((metadata|level) lock|flush)", state):
                    blocked[key] = Lock.TABLE
        return blocked

    def _list_row_waiters(self) -> dict[int, bool]:
        """Return all sessions that wait in InnoDB, and whether the server counts each as a waiter."""
        if not self._server.is_mariadb:
            return {key: True for (key,) in self._server.admin.run(_SELECT_WAITERS)}
        [(_, _, status)] = self._server.admin.run("SHOW ENGINE INNODB STATUS")
        return {
            int(match[1]): "GRANTED:\nTABLE LOCK" not in transaction
            for transaction in status.split("\n---TRANSACTION ")[1:]
            if (match := re.search(r"(?m)^LOCK WAIT .*\n\w+ thread id (\d+)", transaction))
        }

    def _confirm(self, blocked: dict[int, Lock], seconds: float) -> bool:
        """Return whether these waits, which have been listed for this long, will last."""
        if Lock.TABLE in blocked.values():
            holders = self._list_holders(blocked)
            is_new = self._holders - holders or blocked.items() - self._blocked.items()
            if not holders or (is_new and seconds < _WAKE_UP_SECONDS):
                return False
        rows = {key for key, lock in blocked.items() if lock is Lock.ROW}
        names = {key for key, lock in blocked.items() if lock is Lock.NAMED}
        return self._confirm_names(names) and (len(rows) < 2 or self._confirm_rows(rows))

    def _list_holders(self, blocked: dict[int, Lock]) -> set[int]:
        """Return the sessions that may hold a table, and do not wait for one."""
        return {
            key
            for key, client in self.clients.items()
            if (key in blocked or client.is_paused or client.may_hold_tables)
            and blocked.get(key) is not Lock.TABLE
        }

    def _confirm_names(self, waiters: set[int]) -> bool:
        """Return whether each waiter's chain of owners ends at a client that is not among them."""
        owners = {}
        for key in waiters:
            name = self.clients[key].find_named_lock().name
            [(owners[key],)] = self._server.owner.run(f"SELECT IS_USED_LOCK({name})")
        ends = waiters
        for _ in waiters:
            ends = {owners.get(key, key) for key in ends}
        return ends <= self.clients.keys() - waiters

    def _confirm_rows(self, waiters: set[int]) -> bool:
        """Return whether all have survived the search for a deadlock, which counts them at its end."""
        run = self._server.admin.run
        if self._server.is_mariadb:
            [(_, count)] = run("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'")
            listed = self._list_row_waiters()
            return waiters <= listed.keys() and int(count) >= sum(listed.values())
        [(search_count,), (count,)] = run(
            "SELECT count FROM information_schema.innodb_metrics "
            "WHERE name IN ('lock_deadlock_rounds', 'lock_threads_waiting') ORDER BY name"
        )
        listed = self._list_row_waiters()
        if not waiters <= listed.keys() or count < len(listed):
            return False
        if search_count == self._search_count and not waiters <= self._blocked.keys():
            return False  # the count is that of earlier waiters
        self._search_count = search_count
        return True
