"""Workloads of mutual exclusion: a lock with fencing tokens, and a lease."""

from contextlib import suppress
from typing import ClassVar, Final

from dscheck.recording.runtime import monotonic, sleep
from dscheck.recording.systems.databases.sql import read_row
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload, summarize_error

_FREE, _HELD = 0, 1


class Lock(Workload):
    """Clients take a lock if it is free. Under weak isolation, two can take it at once.

    A lock is a row with a flag and a fencing token, which each acquisition increments. `client.memory` maps
    the lock that a client holds, if any, to its token.
    """

    tables = ("CREATE TABLE @.locks (id INTEGER PRIMARY KEY, held INTEGER NOT NULL, token INTEGER NOT NULL)",)
    key_table = ("locks", "0, 0")
    header: ClassVar = {"datatype": "lock"}

    def act(self, client: Client) -> None:
        """Release the lock that the client holds, or else try to acquire one."""
        if client.memory:
            [(key, token)] = client.memory.items()
            with client.call("release", token, key=key) as call:
                call.result = self._compare_and_set(client, key, (_HELD, token), (_FREE, token))
            client.memory.clear()
            return
        key = self.key(client, uses=20)
        if token := self._try_acquire(client, key):
            client.memory[key] = token

    def finish(self, client: Client) -> None:
        """Try to acquire every lock, which shows whether it is held, and its last token."""
        for [key] in self._resume_keys(client):
            self._try_acquire(client, key)

    def _try_acquire(self, client: Client, key: int) -> int:
        """Return the fencing token, or False if the lock is held."""
        with client.call("acquire", key=key) as call:
            [last_token] = read_row(client.session, "locks", "token", key)
            is_acquired = self._compare_and_set(client, key, (_FREE, last_token), (_HELD, last_token + 1))
            call.result = last_token + 1 if is_acquired else False
        result: int = call.result
        return result

    def _compare_and_set(self, client: Client, key: int, old: tuple[int, int], new: tuple[int, int]) -> bool:
        """Replace a lock's (held, token) pair if it equals `old`, and return whether it did.

        The read and the write are separate statements, so only the database's isolation makes them atomic.
        """
        current = read_row(client.session, "locks", "held, token", key)
        if current == old:
            client.session.run_qualified("UPDATE @.locks SET held = ?, token = ? WHERE id = ?", *new, key)
        return current == old


_LEASE_SECONDS: Final = 10.0
_MAX_HOLD_SECONDS: Final = 0.02
_SERVER_RELEASE: Final = "release on the server"
"""The label under which the server's replies to releases are counted.

The history shows every release as ok, so without this count a run could pass although none ever worked.
"""


class _LeaseRefused(NoEffect):
    """The system replied, but the client does not hold the lease."""


class Lease(Workload):
    """Clients acquire a lease, and release it long before it expires according to their own clock.

    The history records which client believes that it holds the lease. A release therefore always succeeds,
    whatever the server replies, and a failed acquire implies nothing about other clients.
    """

    needs = "leases"
    _assumptions = (f"a lease of {_LEASE_SECONDS:g} s lasts for over half that time on its client's clock",)
    header: ClassVar = {"datatype": "mutex"}

    def act(self, client: Client) -> None:
        self._hold_lease(client, self.key(client, uses=50))

    def finish(self, client: Client) -> None:
        """Request one more lease. Every holder has released its own, so there is nothing else to read."""
        with suppress(_LeaseRefused):
            self._hold_lease(client, self.key(client, uses=50))

    def _hold_lease(self, client: Client, key: int) -> None:
        """Acquire a lease, hold it briefly, and release it. Raises _LeaseRefused if it is not granted."""
        holder, start_time = client.next(), monotonic()
        with client.call("acquire", key=key):
            is_granted = client.session.lend(key, holder, _LEASE_SECONDS)
            # After a slow reply, the lease could expire while the client believes that it holds it.
            if not is_granted or monotonic() > start_time + _LEASE_SECONDS / 2:
                raise _LeaseRefused("the lease is held by another client, or was granted too late")
        sleep(client.random.uniform(0, _MAX_HOLD_SECONDS))
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        with client.call("release", key=key):
            try:
                client.session.give_back(key, holder)
                client.progress.attempts.record_success([_SERVER_RELEASE])
            except expected_errors as error:
                raise_if_invalid(error)
                client.progress.attempts.record_failure([_SERVER_RELEASE], summarize_error(error))
                # After any other error the state of the connection is unknown, so the next call gets a new
                # one.
                if not isinstance(error, NoEffect):
                    client.session.close()
