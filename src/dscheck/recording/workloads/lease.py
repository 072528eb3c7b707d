"""A lock that is lent for a time, so that nobody waits for a client who never comes back."""

from __future__ import annotations

from time import monotonic, sleep
from typing import ClassVar, Final

from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload, error_text

_LASTS: Final = 10.0
"""Seconds for which it is lent."""
_WORK: Final = 0.02
"""Seconds for which a client needs it, at most."""
_GIVE_BACK: Final = "release on the server"
"""Counted apart, because the history shows every release as ok."""


class Lease(Workload):
    """Who has the lock gives it back long before its time is over, by the clock of the client.

    What counts is who believes to have it: it is free as soon as a client lets go, whatever comes of that.
    Who does not get it says nothing about others.
    """

    needs = "leases"
    header: ClassVar = {"datatype": "mutex"}

    def act(self, client: Client) -> None:
        key, name, begun = self.key(client, uses=50), client.next(), monotonic()
        with client.call("acquire", key=key):
            if not client.session.lend(key, name, _LASTS) or monotonic() > begun + _LASTS / 2:
                raise NoEffect("somebody else has it, or will soon")
        sleep(client.dice.uniform(0, _WORK))
        refusals: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        with client.call("release", key=key):
            try:
                client.session.give_back(key, name)
                client.progress.attempts.succeeded([_GIVE_BACK])
            except refusals as error:
                raise_if_invalid(error)
                client.progress.attempts.failed([_GIVE_BACK], error_text(error))
                if not isinstance(error, NoEffect):
                    client.session.close()
