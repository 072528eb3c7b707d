"""The lease workload: a lock that expires, so that a crashed holder cannot block other clients forever."""

from __future__ import annotations

from contextlib import suppress
from time import monotonic, sleep
from typing import ClassVar, Final

from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload, summarize_error

_LEASE_SECONDS: Final = 10.0
_MAX_HOLD_SECONDS: Final = 0.02
_SERVER_RELEASE: Final = "release on the server"
"""Counted separately, because the history shows every release as ok."""


class _LeaseRefused(NoEffect):
    """The system replied, but the client does not hold the lease."""


class Lease(Workload):
    """Clients acquire a lease, and release it long before it expires according to their own clock.

    The history records which client believes that it holds the lease. A release therefore always succeeds,
    whatever the server replies, and a failed acquire implies nothing about other clients.
    """

    needs = "leases"
    header: ClassVar = {"datatype": "mutex"}

    def act(self, client: Client) -> None:
        self._hold_lease(client, self.key(client, uses=50))

    def finish(self, client: Client) -> None:
        """Request one more lease. Every holder has released its own, so there is nothing else to read."""
        with suppress(_LeaseRefused):
            self._hold_lease(client, self.key(client, uses=50))

    def _hold_lease(self, client: Client, key: int) -> None:
        name, start_time = client.next(), monotonic()
        with client.call("acquire", key=key):
            if (
                not client.session.lend(key, name, _LEASE_SECONDS)
                or monotonic() > start_time + _LEASE_SECONDS / 2
            ):
                raise _LeaseRefused("the lease is held by another client, or was granted too late")
        sleep(client.random.uniform(0, _MAX_HOLD_SECONDS))
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        with client.call("release", key=key):
            try:
                client.session.give_back(key, name)
                client.progress.attempts.record_success([_SERVER_RELEASE])
            except expected_errors as error:
                raise_if_invalid(error)
                client.progress.attempts.record_failure([_SERVER_RELEASE], summarize_error(error))
                if not isinstance(error, NoEffect):
                    client.session.close()
