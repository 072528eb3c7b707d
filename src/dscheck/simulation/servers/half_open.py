"""Gives the timers that end half-open connections their effect before the final reads.

After a power loss, a replica may wait on a connection that its primary has forgotten. If it does nothing
about that, it never converges. But a correct replica may rely on a timer that is much longer than the run:

* Keep-alive probes after 2 hours by default. These probes are sent at the start of the recovery phase.
* The program's own timeouts are unknown, and waiting for them would slow down most runs with `power`. So a
  run is repeated with such a wait only if it has not recovered, or if a late replica may explain its failure.
"""

from __future__ import annotations

from itertools import count
from typing import Final

from dscheck.common.account import Account
from dscheck.common.formatting import format_duration
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.doubts.clock_resolution import needs_real_time
from dscheck.harness.plan import SECOND
from dscheck.simulation.checking import RunCheck
from dscheck.simulation.servers.transport import Transport
from dscheck.simulation.servers.world import ServerWorld

_LONGEST_WAIT: Final = 3 * 3600 * SECOND
_FURTHER_EVENTS: Final = 5_000
"""After the recovery timeout, the wait goes on for this many events. For idle nodes, that is a long time."""
_HASTENED: Final = "keep-alive may take any time to end a half-open connection (its probes were sent early)"


class HalfOpenConnections:
    """Their treatment in one run. With `waits`, the programs get time to give them up."""

    def __init__(self, *, waits: bool) -> None:
        self._waits = waits
        self.have_remained = False
        """Whether the recovery phase went on with some that no timer of TCP will end."""
        self.account = Account()

    def resolve(self, world: ServerWorld) -> None:
        """Call this once all faults have ended."""
        transport, events = world.transport, world.events
        if not isinstance(transport, Transport):
            return
        if transport.hasten_keep_alive():
            self.account += Account(assumptions=(_HASTENED,))
        start, numbers = events.now, count()
        if self._waits:
            events.advance(world.settings.recovery_timeout, lambda: not transport.find_half_open())
            events.advance(
                _LONGEST_WAIT, lambda: not transport.find_half_open() or next(numbers) > _FURTHER_EVENTS
            )
        if pair := transport.find_half_open():
            self.have_remained = True
            if self._waits:
                self.account += Account(assumptions=(_describe(*pair, events.now - start),))


def _describe(node: str, peer: str, waited: int) -> str:
    return (
        f"no timeout of {node} ends its half-open connection to {peer}, as none did in "
        f"{format_duration(waited / SECOND)} (if one takes longer, raise {format_option('recovery_timeout')})"
    )


def may_be_late(check: RunCheck) -> bool:
    """Return whether a run has a violation that a replica may avoid by catching up before the final reads."""
    if check.verification is None or check.verdict is not Verdict.VIOLATED:
        return False
    violated = {result.level for result in check.verification.filter_by_verdict(Verdict.VIOLATED)}
    return not any(map(needs_real_time, violated.intersection(check.verification.requested_levels)))
