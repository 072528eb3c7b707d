"""Gives the timers that end half-open connections their effect before the final reads.

After a power loss, a replica may wait on a connection that its primary has forgotten. If it does nothing
about that, it never converges. But a correct replica may rely on a timer that is much longer than the run:

* Keep-alive probes after 2 hours by default. These probes are sent at the start of the recovery phase.
* The program's own timeouts are unknown, and waiting for them would slow down most runs with `power`. So a
  run is repeated with such a wait only if it has not recovered, or if a late replica may explain its failure.

The report lists the early probes as an assumption. A server that relies on its next write needs nothing,
since the rebooted node answers with a reset.

The wait lasts for `--recovery-timeout`, and then for up to 5,000 further events or 3 hours. A node that keeps
its connection for the 3 hours is taken to have no timeout, and the report says so. Busy nodes reach the limit
on events first. A replica that then lags makes the run undecided, unless its node has only leaked the
connection, and uses as many others to that port as before. So does a write that no final read has, since it
may be on a node that serves no reads. The violation of a level that does not depend on final reads still
counts.
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import count
from typing import Final

from dscheck.common.account import Account, Doubt
from dscheck.common.formatting import format_duration
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.doubts.clock_resolution import needs_real_time
from dscheck.consistency.interpretation.final_reads import LEVELS as FINAL_READ_LEVELS
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.levels import DURABLE
from dscheck.consistency.verification import Verification
from dscheck.harness.plan import SECOND
from dscheck.simulation.servers.transport import Route, Transport
from dscheck.simulation.servers.world import ServerWorld
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.checking import RunCheck

_LONGEST_WAIT: Final = 3 * 3600 * SECOND
_FURTHER_EVENTS: Final = 5_000
"""After the recovery timeout, the wait goes on for this many events. For idle nodes, that is a long time."""
_HASTENED: Final = "keep-alive may take any time to end a half-open connection (its probes were sent early)"
LAG_LEVELS: Final = (*FINAL_READ_LEVELS, DURABLE)
"""A lag can violate these. Even a write that no final read has may be on a node that serves no reads."""
_SURPLUS_ANOMALIES: Final = ("unexpected", "duplicate")
"""In these, a read has too much, which no lag explains."""


class HalfOpenConnections:
    """Their treatment in one run. With `waits`, the programs get time to give them up."""

    def __init__(self, *, waits: bool) -> None:
        self._waits = waits
        self.have_remained = False
        """Whether the recovery phase went on with some that no timer of TCP will end."""
        self.doubt: Doubt | None = None
        """Set if the wait was cut short while a node may still have needed one."""
        self.account = Account()

    def resolve(self, world: ServerWorld) -> None:
        """Call this once all faults have ended."""
        transport, events, nodes = world.transport, world.events, world.settings.node_names
        if not isinstance(transport, Transport):
            return
        if transport.hasten_keep_alive():
            self.account += Account(assumptions=(_HASTENED,))
        start, numbers = events.now, count()

        def have_ended() -> bool:
            return not any(transport.find_half_open(nodes))

        if self._waits:
            events.advance(world.settings.recovery_timeout, have_ended)
            events.advance(_LONGEST_WAIT, lambda: have_ended() or next(numbers) > _FURTHER_EVENTS)
        remaining, waited = list(transport.find_half_open(nodes)), events.now - start
        self.have_remained = bool(remaining)
        if not (remaining and self._waits):
            return
        needed = [route for route in remaining if not transport.is_replaced(route)]
        if needed and waited < _LONGEST_WAIT:
            self.doubt = _build_doubt(needed[0], waited)
        else:
            self.account += Account(assumptions=(_describe((needed or remaining)[0], waited),))


def execute_with_timers(
    execute: Callable[[HalfOpenConnections], Run], check: Callable[[Run], RunCheck]
) -> Run:
    """Execute a plan, and repeat it with the wait if a half-open connection may explain its result."""
    connections = HalfOpenConnections(waits=False)
    run = execute(connections)
    if not connections.have_remained or run.failure or run.limit or run.has_failed_assertion:
        return run
    if not (run.recovery_doubts or _may_change_by_waiting(check(run))):
        return run
    connections = HalfOpenConnections(waits=True)
    run = execute(connections)
    if connections.doubt is None or run.failure or run.limit:
        return run
    result = check(run)
    if not (_is_only_lag(result) if result.verdict is Verdict.VIOLATED else run.recovery_doubts):
        return run
    return replace(
        run,
        account=Account(untested=(connections.doubt,)) + run.account,
        recovery_doubts=(connections.doubt, *run.recovery_doubts),
        may_catch_up=True,
    )


def _describe(route: Route, waited: int) -> str:
    return (
        f"no timeout of {route.node} ends its half-open connection to {route.peer}, as none did in "
        f"{format_duration(waited / SECOND)} (if one takes longer, raise {format_option('recovery_timeout')})"
    )


def _build_doubt(route: Route, waited: int) -> Doubt:
    return Doubt(
        f"{route.node} may still catch up: {format_duration(waited / SECOND)} after the last fault, it "
        f"had not given up its half-open connection to {route.peer}",
        f"raise {format_option('recovery_timeout')} above its timeout for a silent peer; if it has none, it "
        "needs one, or keep-alive",
        name="half-open-connection",
    )


def _list_violated(verification: Verification) -> list[LevelResult]:
    violated = verification.filter_by_verdict(Verdict.VIOLATED)
    return [result for result in violated if result.level in verification.requested_levels]


def _may_change_by_waiting(check: RunCheck) -> bool:
    """Return whether a run violates only levels that allow stale reads."""
    if check.verification is None or check.verdict is not Verdict.VIOLATED:
        return False
    return not any(needs_real_time(result.level) for result in _list_violated(check.verification))


def _is_only_lag(check: RunCheck) -> bool:
    """Return whether a violation would go away if the nodes that serve reads caught up."""
    verification = check.verification
    if verification is None:
        return False
    for result in _list_violated(verification):
        has_surplus = any(anomaly.name in _SURPLUS_ANOMALIES for anomaly in result.anomalies)
        if has_surplus or result.level not in LAG_LEVELS:
            return False
    return True
