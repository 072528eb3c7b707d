"""The clients of a simulated run, as a `Load` of the harness.

This class supplies the evidence for the recovery phase. For example, if `cas` succeeded before the last fault
ended but has not since, `list_unrecovered` names it, and the harness goes on probing.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from dscheck.common.option_names import format_option
from dscheck.harness.account import count_calls_since_success, count_outcomes
from dscheck.harness.environment import Load, Unanswered
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep
from dscheck.harness.recovery import MIN_IGNORED
from dscheck.simulation.execution.faults import SimulatedNodes
from dscheck.simulation.execution.nodes import Node
from dscheck.simulation.execution.world import MaelstromWorld
from dscheck.simulation.trace import RunEnded

_PROBE_INTERVAL: Final = 100 * MILLISECOND
_MIN_FAILURES: Final = 5
"""In a run without faults, a function counts as not recovered if so many of its last calls have failed."""
_MAX_REQUESTS: Final = 10
"""A step or final read may consist of many requests, so it gets the time limit this many times."""


class SimulatedLoad(Load):
    """`numbers` yields the step numbers for the probes."""

    def __init__(self, world: MaelstromWorld, nodes: SimulatedNodes, numbers: Iterator[int]) -> None:
        self._world, self._events, self._clients = world, world.events, world.clients
        self._nodes, self._numbers = nodes, numbers
        self.recorder, self.final_reads = world.clients.recorder, world.clients.final_reads
        self.advice_on_answers = (
            "; a node that cannot serve a request should reply with error 11, "
            f"and a slow one needs a higher {format_option('reply_timeout')} "
            f"or a lower {format_option('concurrency')}"
        )
        self._recovery_start = 0
        self._earlier_successes: dict[str, int] = {}
        """For each function, its successful calls up to the end of the last fault."""
        self._earlier_stale_replies: int | None = None
        """The number of the services' stale replies when the final reads began."""
        self.has_stale_reads = False
        """Whether a service gave a stale reply during the final reads, which the result then mentions."""

    def start_step(self, step: CallStep) -> None:
        self._clients.start_step(step.node, step.number)

    def count_successes(self) -> int:
        return sum(self._count_by_function().values())

    def _count_by_function(self, last_line: int | None = None) -> dict[str, int]:
        """Count the successful calls of each function, in the history up to a line or in all of it."""
        outcomes = count_outcomes(self._clients.recorder.lines[:last_line])
        return {name: counts["ok"] for name, counts in outcomes.items() if counts["ok"]}

    def begin_recovery(self) -> None:
        """Note the state at the start of recovery, and let delayed messages and the last replies arrive."""
        self._earlier_successes = self._count_by_function(self._nodes.last_heal_line or 0)
        self._recovery_start = self._events.now
        self._events.advance(max(0, self._world.network.last_late_arrival - self._recovery_start))
        self._events.advance(SECOND, lambda: self._clients.is_idle)

    def list_unrecovered(self) -> Mapping[str, str]:
        """Return the functions that have stopped working, each with "" in place of its last error.

        After a fault, these are the functions that succeeded before it ended, but not since. If no call at
        all has succeeded since, the general name "operation" stands for them. In a run without faults, they
        are the functions whose last calls have all failed.
        """
        if self._nodes.last_heal_line is None:
            counts = count_calls_since_success(self._clients.recorder.lines)
            return {name: "" for name, count in counts.items() if count >= _MIN_FAILURES}
        earlier, successes = self._earlier_successes, self._count_by_function()
        if successes == earlier:  # no call of any function has succeeded since
            return {"operation": ""}
        return {name: "" for name, count in earlier.items() if successes[name] == count}

    def list_unanswered(self) -> list[Unanswered]:
        counts = self._clients.requests.count_unanswered(self._recovery_start)
        return [Unanswered(node, f"{kind} request", sent) for (node, kind), sent in counts.items()]

    def list_owing_nodes(self) -> list[str]:
        return [*super().list_owing_nodes(), *(node.name for node in self._list_silent_nodes())]

    def _list_silent_nodes(self) -> list[Node]:
        """Return the nodes that have read requests, but have sent nothing during recovery."""
        nodes = self._world.nodes.values()
        return [node for node in nodes if node.ignored_requests and node.last_output <= self._recovery_start]

    def is_unavailable(self) -> bool:
        """Whether no call has succeeded since the last fault, although no node is silent."""
        return not self._list_silent_nodes() and self._count_by_function() == self._earlier_successes

    def probe(self, node: str) -> None:
        self._clients.start_step(node, next(self._numbers))
        self._events.advance(_PROBE_INTERVAL)
        self._events.advance(SECOND // 2, lambda: self._clients.is_idle)

    def wait_until_idle(self, timeout: int) -> bool:
        timeout = _MAX_REQUESTS * max(timeout, self._world.settings.reply_timeout)
        return self._events.advance(timeout, lambda: self._clients.is_idle)

    def reset_final_reads(self, *, is_settled: bool) -> None:
        self._clients.reset_final_reads()
        self.final_reads = self._clients.final_reads
        self._earlier_stale_replies = self._world.services.stale_replies

    def start_final_read(self, node: str) -> None:
        self._clients.start_final_read(node)

    def end_final_reads(self, timeout: int) -> None:
        """Raises RunEnded, for a hang, if a node has read requests, but has sent nothing for `timeout`."""
        # The earlier count is None if there were no final reads.
        self.has_stale_reads |= self._earlier_stale_replies not in (None, self._world.services.stale_replies)
        for node in self._world.nodes.values():
            silence = self._events.now - max(self._recovery_start, node.last_output)
            # A node that has sent something during recovery may ignore a few requests without a hang.
            needed_requests = 1 if node.last_output <= self._recovery_start else MIN_IGNORED
            if silence >= timeout and node.ignored_requests >= needed_requests:
                raise RunEnded(node.describe_hang(silence))
