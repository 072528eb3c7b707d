"""The recovery phase: waits until a healed system works again, and then reads everything from every node."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from random import Random
from threading import Event
from time import monotonic, sleep
from typing import Final

from dscheck.recording.accounting import Evidence
from dscheck.recording.clients import ClientProcesses, ClientThreads
from dscheck.recording.health import NodeMonitor, count_nodes, is_healthy, list_silent_nodes
from dscheck.recording.systems.system import NoEffect, NotLeader, Session, System
from dscheck.recording.workloads.workload import Client, Workload, summarize_error

_OVERTIME_SECONDS: Final = 2.0
"""The short time limit for two waits that need not succeed.

One is for each kind of operation to succeed again, unless a kind keeps failing after a fault. The other is
for the final read of a node, once another node has been read.
"""
_RETRY_SECONDS: Final = 0.02
_MAX_EXTENSIONS: Final = 10
"""A final read that makes progress between its errors gets the time limit this many times."""


class Recovery:
    """Checks that a system recovers, and enters the results in `evidence`.

    Args:
        timeout: The time limit for each wait, in seconds.
    """

    def __init__(self, system: System, evidence: Evidence, timeout: float) -> None:
        self._system, self._evidence, self.timeout = system, evidence, timeout
        self._progress = evidence.progress
        self.monitor = NodeMonitor(system)

    def _wait(self, condition: Callable[[], bool]) -> bool:
        """Wait for a condition. Once a node has failed, wait only as long as an election takes."""
        deadline = monotonic() + self.timeout
        while not condition():
            if self.monitor.list_failed_nodes():
                deadline = min(deadline, monotonic() + self._system.election_seconds)
            if monotonic() > deadline:
                return False
            sleep(_RETRY_SECONDS)
        return True

    def wait_for_leader(self, rng: Random) -> int | None:
        """Wait until the system is ready for a fault, and return its leader; None if it is not in time."""
        system = self._system
        leader: int | None = None

        def is_ready() -> bool:
            nonlocal leader
            leader = system.leader()
            if leader is None and not system.has_leader and not list_silent_nodes(system):
                leader = rng.randrange(len(system.servers))
            return leader is not None

        self._wait(is_ready)
        return leader

    def wait_for_success(self, clients: ClientThreads | ClientProcesses) -> float | None:
        """Return the seconds until the next operation succeeds; None if none does in time."""
        start, before = monotonic(), self._progress.count_successes()
        self._wait(lambda: self._progress.count_successes() != before or bool(clients.failure))
        return monotonic() - start if self._progress.count_successes() != before else None

    def wait_for_each_function(self, clients: ClientThreads | ClientProcesses) -> None:
        """Let the clients run until each kind of operation has succeeded again."""
        attempts, overtime_ends = self._progress.attempts, monotonic() + _OVERTIME_SECONDS
        attempts.begin_recovery()

        def is_finished() -> bool:
            if clients.failure or attempts.have_all_recovered():
                return True
            is_stopped_by_fault = bool(self._evidence.faults and attempts.failing_since_recovery())
            return monotonic() > overtime_ends and not is_stopped_by_fault

        self._wait(is_finished)

    def wait_for_nodes(self) -> bool:
        """Wait until the system is healthy, and return whether it is."""
        system = self._system
        if self._wait(lambda: bool(self.monitor.list_failed_nodes()) or is_healthy(system)):
            return not self.monitor.list_failed_nodes()
        self._evidence.silent_nodes = list_silent_nodes(system)
        self._evidence.lacks_leader = not self._evidence.silent_nodes
        return False

    def read_every_node(
        self,
        workload: Workload,
        create_client: Callable[[int, Session], Client],
        first_number: int,
        reply_timeout: float,
    ) -> BaseException | None:
        """Run the final read on all nodes at once, and return the exception that ended a reader, if any.

        Args:
            workload: Its `finish` is the read.
            create_client: Returns the client with a given number and session.
            first_number: The number of the reader of the first node; a multiple of the number of nodes.
            reply_timeout: The time that a reader has to end its last attempt.
        """
        evidence, failed = self._evidence, self.monitor.list_failed_nodes()
        nodes = [node for node in range(count_nodes(self._system)) if node not in failed]

        def read(number: int, _: Event) -> None:
            with closing(self._system.session(number)) as session:
                self._read_node(workload, create_client(number, session), number - first_number)

        evidence.unread_nodes = dict.fromkeys(nodes, "no reply")
        readers = ClientThreads(read)
        readers.start([first_number + node for node in nodes])
        while True:  # a long run has much to read, so wait for as long as reads succeed
            successes = self._progress.count_successes()
            have_ended = readers.stop(self.timeout + reply_timeout)
            if have_ended or self._progress.count_successes() == successes:
                return readers.failure

    def _read_node(self, workload: Workload, client: Client, node: int) -> None:
        """Retry the final read of one node. Once another node has been read, give up soon."""
        evidence, give_up_time = self._evidence, None
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)

        def try_read() -> bool:
            nonlocal give_up_time
            try:
                workload.finish(client)
            except expected_errors as error:
                client.handle_error(error)
                evidence.unread_nodes[node] = summarize_error(error)
                if evidence.read_nodes and isinstance(error, NotLeader):
                    del evidence.unread_nodes[node]  # it does not serve clients
                    return True
                if evidence.read_nodes and give_up_time is None:
                    give_up_time = monotonic() + _OVERTIME_SECONDS
                return give_up_time is not None and monotonic() > give_up_time
            del evidence.unread_nodes[node]
            evidence.read_nodes.append(node)
            return True

        for _ in range(_MAX_EXTENSIONS):
            # The workload keeps the position of its final read in `memory`, so a change means progress.
            position = dict(client.memory)
            if self._wait(try_read) or client.memory == position:
                return
