"""The clients of a recorded run, as a `Load` of the harness.

Each client has a thread, in which it repeats workload steps. The seed and the client's number decide its
random choices. In the recovery phase, one further client for each node, a *final reader*, calls the
workload's `finish`. Its thread makes one attempt for each request of the harness.

A client's node is its number modulo the number of nodes. With 8 clients and 3 nodes, the numbers are:

    1 to 8      the clients
    9 to 11     the final readers of the nodes 0, 1 and 2
    from 12 on  further sessions, for clients that a `Router` moves to another node
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from itertools import count
from queue import SimpleQueue
from random import Random
from threading import Event
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.harness.account import ENOUGH_WRITES, count_writes, doubt_timeouts
from dscheck.harness.environment import Clock, FinalReads, Load, Unanswered
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, to_nanoseconds
from dscheck.harness.recovery import MIN_IGNORED
from dscheck.histories.capture.recorder import Recorder
from dscheck.recording.assertions.final_checks import FinalChecks
from dscheck.recording.assertions.workload import WorkloadAssertions, has_final_phase
from dscheck.recording.attempts import Attempts
from dscheck.recording.clients import ClientProcesses, ClientThreads
from dscheck.recording.health import list_called_nodes
from dscheck.recording.routing import Router
from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.library import list_assumptions
from dscheck.recording.systems.system import NoEffect, NotLeader, Session, System
from dscheck.recording.workloads.workload import (
    WRITING_TRANSACTION,
    Client,
    Progress,
    Workload,
    allocate_shared,
    has_final_read,
    has_own_operations,
    is_built_in,
    summarize_error,
)

CLIENT_TIMEOUT_SECONDS: Final = 10.0
"""The time limit for clients to complete their first operation, and to stop after the run."""
_RECONNECT_SECONDS: Final = 0.05
"""A client's pause after losing its connection."""
_PROBE_INTERVAL: Final = 20 * MILLISECOND


class SessionLoad(Load):
    """What real and simulated clients of a `System` share: the statistics of their calls, and final reads."""

    advice_on_answers = ", and see the node's log"

    def __init__(
        self,
        system: System,
        workload: Workload,
        recorder: Recorder,
        names: Sequence[str],
        timeout: float,
        *,
        is_forked: bool = False,
    ) -> None:
        """`names` are the nodes that get calls. `timeout` is the time to recover, in seconds."""
        self._system, self._workload, self._names = system, workload, names
        self.recorder, self.final_reads = recorder, FinalReads()
        self.progress = allocate_shared(Progress)
        """The successes and failures of all clients, in memory that forked client processes share."""
        self._replies = [allocate_shared(Attempts) for _ in self._names]
        """For each node, which of its own clients' calls have timed out in the recovery phase."""
        self._marks_final_reads = False
        """Whether the reads of `finish` are marked as final, so that a write which they miss is lost."""
        is_own = has_own_operations(workload, system.__class__)
        self.assertions = WorkloadAssertions(
            workload, self.progress, timeout, has_own_operations=is_own, is_forked=is_forked
        )
        self._checks = (
            FinalChecks(self.assertions, names, system) if is_own and has_final_read(workload) else None
        )
        self.has_final_phase = has_final_phase(workload)
        self.assumptions = (*list_assumptions(system.__class__, workload.needs), *workload._assumptions)
        self._final_start: float | None = None
        """When the first final read began, in seconds."""

    def list_errors(self) -> dict[str, str]:
        """Return the last error of each kind of call, or else that of a request that was not recorded."""
        other = {"request": self.progress.last_error} if self.progress.last_error else {}
        return self.progress.attempts.list_errors() or other

    def find_timeouts(self) -> Iterator[Doubt]:
        """Yield the doubts of a run without faults, in which nothing excuses a missing reply."""
        for kind, number in self.progress.attempts.count_frequent_timeouts(MIN_IGNORED).items():
            yield doubt_timeouts(kind, f"the system let {number:,} {kind} requests time out")

    def count_successes(self) -> int:
        return self.progress.count_successes()

    def begin_recovery(self) -> None:
        self.assertions.backoff = self.backoff / SECOND
        for attempts in (*self._replies, self.progress.attempts):
            attempts.begin_recovery()

    def list_unrecovered(self) -> Mapping[str, str]:
        return self.progress.attempts.failing_since_recovery()

    def has_untried_function(self) -> bool:
        return not self.progress.attempts.have_all_recovered()

    def list_unanswered(self) -> Sequence[Unanswered]:
        return [
            Unanswered(name, f"{kind} request", count)
            for name, replies in zip(self._names, self._replies, strict=True)
            for kind, count in replies.count_unanswered().items()
        ]

    def reset_final_reads(self, *, is_settled: bool) -> None:
        # Until the nodes have settled, a missing write may only be late. And a user's own `finish` may read
        # only a part of the data. In neither case may a missing write count as lost.
        self._marks_final_reads = is_settled and is_built_in(self._workload.finish)

    def start_final_read(self, node: str) -> None:
        """A subclass must then start `_attempt_final_read`."""
        if self._checks:
            self._checks.enqueue(node)

    def _attempt_final_read(self, node: str, client: Client) -> None:
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        position = dict(client.memory)  # the workload keeps there how far it has read
        if self._final_start is None:
            self._final_start = monotonic()
        try:
            if self._checks:
                self._checks.attempt(node, client, self._final_start)
            else:
                self.assertions.await_all(replace(client, is_final=False), self._final_start)
                if has_final_read(self._workload):
                    self.assertions.finish(node, client)
        except expected_errors as error:
            client.handle_error(error)
            if isinstance(error, NotLeader):
                self.final_reads.redirecting.add(node)
            self.final_reads.add(node, summarize_error(error), has_advanced=client.memory != position)
        else:
            self.final_reads.add(node)


class RealLoad(SessionLoad):
    """Clients that run in real time. Call `close` at the end, also after an error.

    The `clients` are spread over `processes` processes. `rate` is the intended number of steps per second of
    all clients together; with None, they do not pause.
    """

    def __init__(
        self,
        system: System,
        workload: Workload,
        recorder: Recorder,
        clock: Clock,
        *,
        clients: int,
        processes: int,
        rate: float | None,
        seed: int,
        timeout: float,
    ) -> None:
        super().__init__(
            system, workload, recorder, list_called_nodes(system), timeout, is_forked=processes > 1
        )
        self._clock = clock
        self._client_count, self._processes, self._rate, self._seed = clients, processes, rate, seed
        nodes = len(self._names)
        self._first_reader = (clients // nodes + 1) * nodes
        """The number of node 0's final reader: the least multiple of `nodes` above all clients."""
        self._unused_number = self._first_reader + nodes
        self._shared_numbers = count(1)
        """The unique values that workloads get from `Client.next`, if all clients are in one process."""
        self.clients = (
            ClientThreads(self._run_client)
            if processes == 1
            else ClientProcesses(self._run_client, processes)
        )
        self._have_stopped: bool | None = None
        """Whether the clients ended in time; None before `stop`."""
        self._readers = ClientThreads(self._run_reader)
        self._read_requests: dict[str, SimpleQueue[bool]] = {}
        """The queue of each node's final reader. True requests an attempt, and False ends the reader."""
        self._reading: set[str] = set()
        """The nodes whose final read is in progress."""

    def start(self) -> None:
        self.clients.start(range(1, self._client_count + 1))

    def lacks_writes(self) -> bool:
        """Whether the run would get the doubt about few writes, or nearly so, if it ended now."""
        outcomes = self.progress.attempts.count_outcomes()
        if transactions := outcomes.get(WRITING_TRANSACTION):
            outcomes["txn"] = transactions
        acknowledged, total = count_writes(outcomes)
        return 0 < acknowledged < min(ENOUGH_WRITES, 2 * (total - acknowledged))

    def raise_failure(self) -> None:
        if failure := self.clients.failure or self._readers.failure:
            raise failure

    def start_step(self, step: CallStep) -> None:
        raise DscheckError(
            "the clients of a recorded run choose their own calls: remove the calls from the plan"
        )

    def probe(self, node: str) -> None:
        """Only wait, since the clients are still making calls on their own."""
        self._clock.advance(_PROBE_INTERVAL)

    def stop(self) -> bool:
        """A timeout counts against a node until a later call to it is answered. While the clients stop, no
        later call would come. So `is_recovering`, which enables the counting, is off during that time."""
        if self._have_stopped is None:
            for replies in self._replies:
                replies.is_recovering = False
            self._have_stopped = self.clients.stop(CLIENT_TIMEOUT_SECONDS)
            for replies in self._replies:
                replies.begin_recovery()
        return self._have_stopped

    def wait_until_idle(self, timeout: int) -> bool:
        """A long run has much to read, so the time limit starts again for as long as reads succeed."""
        timeout += to_nanoseconds(self.assertions.longest_wait)
        while True:
            progress = self.count_successes(), self.assertions.late_attempts
            if self._clock.advance(timeout + int(CLIENT_TIMEOUT_SECONDS * SECOND), lambda: not self._reading):
                return True
            if (self.count_successes(), self.assertions.late_attempts) == progress:
                return False

    def start_final_read(self, node: str) -> None:
        super().start_final_read(node)
        if node not in self._read_requests:
            self._read_requests[node] = SimpleQueue()
            self._readers.start([self._first_reader + self._names.index(node)])
        self._reading.add(node)
        self._read_requests[node].put(True)

    def close(self) -> None:
        """Stop all clients. That must come before the servers stop, even after Ctrl-C."""
        self.assertions.is_closed = True
        self.stop()
        for requests in self._read_requests.values():
            requests.put(False)
        self._readers.stop(0 if self._reading else CLIENT_TIMEOUT_SECONDS)

    def _create_client(self, number: int, session: Session) -> Client:
        # `Client.next` must be unique, but processes cannot share a counter. So with 11 clients and final
        # readers in several processes, client 1 takes 1, 12, 23, ... and client 2 takes 2, 13, 24, ...
        numbers = self._shared_numbers if self._processes == 1 else count(number, self._unused_number - 1)
        rng = Random(f"{self._seed} {number}")
        replies = self._replies[number % len(self._names)]
        return Client(
            session, self.recorder, rng, self.progress, numbers, {}, self._marks_final_reads, replies
        )

    def _run_client(self, number: int, stop_event: Event) -> None:
        """Run workload steps until stopped. Failed operations are recorded and do not end the client."""
        pause, nodes, open_session = 0.0, len(self._names), self._system.session
        own_client = self._create_client(number, open_session(number))
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *own_client.session.errors)
        with closing(Router(own_client, number, open_session, nodes, self._unused_number)) as router:
            while not stop_event.wait(pause):
                client = router.choose_client()
                pause = client.random.expovariate(self._rate / self._client_count) if self._rate else 0.0
                try:
                    self.assertions.act(client)
                    client.progress.done += 1
                except expected_errors as error:
                    client.handle_error(error)
                    router.handle(error)
                    if not client.session.is_open:
                        pause = max(pause, _RECONNECT_SECONDS)

    def _run_reader(self, number: int, _: Event) -> None:
        """Make the attempts at the final read of one node, all as one client of the history."""
        node = self._names[number - self._first_reader]
        with closing(self._system.session(number)) as session:
            client = self._create_client(number, session)
            while self._read_requests[node].get():
                self._attempt_final_read(node, client)
                self._reading.discard(node)
