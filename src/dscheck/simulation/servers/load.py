"""The clients of a run of servers, behind the interface `Load` that the harness drives.

Each call in the plan is a workload step. For step 7 on n1, `ServerLoad`

    1. waits until the limit on concurrency allows another step on n1;
    2. takes an idle client of n1, or creates one, which opens a session;
    3. runs `act` as a task, which waits for the server's replies in simulated time;
    4. repeats the step on another node, if n1 has replied that it is not the leader.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from itertools import count
from random import Random
from typing import Any, Final

from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, to_nanoseconds
from dscheck.histories.capture import recorder as capture
from dscheck.histories.capture.log_file import RawEvent, format_value
from dscheck.recording.load import SessionLoad
from dscheck.recording.role_process import MAX_RESTART_PAUSE
from dscheck.recording.systems.application import Application
from dscheck.recording.systems.system import NoEffect, NotLeader, System
from dscheck.recording.workloads.workload import Client, Workload
from dscheck.simulation.execution.clients import (
    FIRST_FINAL_STEP,
    QueuedStep,
    StepQueue,
    generate_unique_values,
)
from dscheck.simulation.execution.recorder import SimulatedRecorder
from dscheck.simulation.execution.workloads import locate_errors
from dscheck.simulation.servers.half_open import HalfOpenConnections
from dscheck.simulation.servers.world import ServerWorld

_PROBE_INTERVAL: Final = 50 * MILLISECOND
_MAX_REQUESTS: Final = 10
"""A step or final read may consist of many requests, so it gets the time limit this many times."""


@dataclass(slots=True)
class _Caller:
    """A client of one node, with its session and its process in the history."""

    name: str
    node: int
    processes: capture.Client
    """The recorder's list of this client's processes. `idle` has those without a call in progress."""
    client: Client | None = None
    """The object that the workload gets. None until the first step has opened the session."""


class _DescribingRecorder(SimulatedRecorder):
    """A recorder that also keeps a text for each step, such as `write 70 key=1, then read key=1`."""

    def __init__(self, header: Mapping[str, Any], now: Callable[[], int]) -> None:
        super().__init__(header, now)
        self.step = 0
        """The number of the step that is running."""
        self.descriptions: dict[int, str] = {}

    def begin(self, event: RawEvent) -> None:
        super().begin(event)
        kind, _, _, name, value, key = event
        if kind == "invoke" and name != "txn":
            words = [name, *([] if value is None else [format_value(value)])]
            self._describe(" ".join(words if key is None else [*words, f"key={format_value(key)}"]))
        elif name == "txn" and kind != "invoke":  # its reads and writes are known only at its end
            text = format_value(value)
            self._describe("txn that ended before its first access" if text == "[]" else f"txn {text}")

    def _describe(self, call: str) -> None:
        earlier = self.descriptions.get(self.step)
        self.descriptions[self.step] = f"{earlier}, then {call}" if earlier else call


class ServerLoad(SessionLoad):
    """`header` is the first line of the history. `numbers` yields the step numbers for the probes after the
    faults."""

    recorder: _DescribingRecorder

    def __init__(
        self,
        world: ServerWorld,
        system: System,
        workload: Workload,
        header: Mapping[str, Any],
        numbers: Iterator[int],
        half_open: HalfOpenConnections,
    ) -> None:
        names, events = world.settings.called_names, world.events
        recorder = _DescribingRecorder(header, lambda: events.now)
        super().__init__(system, workload, recorder, names, world.settings.recovery_timeout / SECOND)
        self._world, self._events, self._numbers = world, events, numbers
        self._half_open = half_open
        # `unstarted` has the numbers of the steps that are still queued, or were dropped for waiting too
        # long.
        self.descriptions, self.unstarted = self.recorder.descriptions, set[int]()
        self._queue = StepQueue(names, world.settings.concurrency)
        self._idle: list[list[_Caller]] = [[] for _ in names]
        """The idle clients of each node."""
        self._readers: dict[str, _Caller] = {}
        """The client that makes the final read of each node."""
        self._caller_numbers, self._final_numbers = count(1), count(FIRST_FINAL_STEP)
        # The number of tasks in progress, and the number of the step that left the queue last.
        self._running = self._last_number = 0
        self._has_passed_check = False
        self.assertions.restart_pause = _find_restart_pause(system)
        self.check_limit = to_nanoseconds(self.assertions.longest_wait)

    def start_step(self, step: CallStep) -> None:
        if step.is_check:
            self._start_check(step)
            return
        self.unstarted.add(step.number)
        self._queue.add(QueuedStep(self._events.now, step.number, step.node))
        self._start_queued_steps()

    def _start_check(self, step: CallStep) -> None:
        caller = self._take_caller(self._names.index(step.node))

        def check(client: Client) -> None:
            expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
            try:
                self._has_passed_check = self.assertions.try_all(client)
            except expected_errors as error:
                client.handle_error(error)
            self._release_caller(caller, client)

        self._has_passed_check = False
        self._start(caller, step.number, _generate_values(step.number), check)

    def has_passed_check(self) -> bool:
        return self._has_passed_check

    def begin_recovery(self) -> None:
        """Begin the recovery phase, once all TCP segments that a fault has delayed have arrived."""
        self._events.advance(max(0, self._world.network.last_late_arrival - self._events.now))
        self._half_open.resolve(self._world)
        super().begin_recovery()

    def probe(self, node: str) -> None:
        self.start_step(CallStep(0, node, next(self._numbers)))
        self._events.advance(_PROBE_INTERVAL)

    def wait_until_idle(self, timeout: int) -> bool:
        limit = _MAX_REQUESTS * timeout + to_nanoseconds(self.assertions.longest_wait)
        while True:
            attempts = self.assertions.late_attempts
            is_idle = self._events.advance(limit, lambda: not self._running)
            if is_idle or self.assertions.late_attempts == attempts:
                return is_idle

    def start_final_read(self, node: str) -> None:
        super().start_final_read(node)
        if node not in self._readers:
            self._readers[node] = self._create_caller(self._names.index(node))
        number = next(self._final_numbers)
        self._start(
            self._readers[node], number, _generate_values(number), partial(self._attempt_final_read, node)
        )

    def _start_queued_steps(self) -> None:
        while step := self._queue.take(self._events.now):
            self.unstarted.discard(step.number)
            self._last_number = step.number
            node, redirects = self._names.index(step.node), len(self._names) - 1
            self._start_act(step, node, redirects, _generate_values(step.number))

    def _start_act(self, step: QueuedStep, node: int, redirects: int, values: Iterator[int]) -> None:
        """Run a step on a node. If that is not the leader, try another, at most `redirects` times.

        Each attempt takes further unique values, since the last may have written some before its error.
        """
        caller = self._take_caller(node)

        def act(client: Client) -> None:
            expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
            leader = None
            try:
                self.assertions.act(client)
            except expected_errors as error:
                client.handle_error(error)
                if isinstance(error, NotLeader) and redirects:
                    is_known = error.leader != node and error.leader in range(len(self._names))
                    leader = error.leader if is_known else (node + 1) % len(self._names)
            self._release_caller(caller, client)
            if leader is None:
                self._queue.release(step.node)
                self._start_queued_steps()
            else:
                self._start_act(step, leader, redirects - 1, values)

        self._start(caller, step.number, values, act)

    def _take_caller(self, node: int) -> _Caller:
        return self._idle[node].pop(0) if self._idle[node] else self._create_caller(node)

    def _release_caller(self, caller: _Caller, client: Client) -> None:
        # A call with an unknown outcome may still take effect, so its process never becomes idle again.
        # Such a client is not used for further steps.
        if caller.processes.idle:
            self._idle[caller.node].append(caller)
        else:
            client.session.close()

    def _create_caller(self, node: int) -> _Caller:
        name = f"c{next(self._caller_numbers)}"
        processes = capture.Client(name)
        processes.idle.append(processes.acquire_process())
        return _Caller(name, node, processes)

    def _start(
        self, caller: _Caller, number: int, values: Iterator[int], perform: Callable[[Client], None]
    ) -> None:
        """Run `perform` as a task of a client. Its random choices depend only on the seed and the number."""
        is_final = number >= FIRST_FINAL_STEP

        def switch() -> None:
            """Prepare the objects that all tasks share, each time before this task continues."""
            self.recorder.current_client, self.recorder.step = caller.processes, number
            # The workload derives its active keys from this count. A final read uses that of the last step.
            self.progress.done = self._last_number if is_final else number

        def run() -> None:
            rng = Random(f"{self._world.surroundings.seed} step {number}")
            with locate_errors():
                if caller.client is None:
                    # A system connects client k to node k modulo the number of nodes.
                    client_number = int(caller.name.removeprefix("c")) * len(self._names) + caller.node
                    session = self._system.session(client_number)
                    self._world.sessions.callback(session.close)
                    # Whether the history marks its reads as final, and where its node's timeouts are counted.
                    marks, replies = is_final and self._marks_final_reads, self._replies[caller.node]
                    caller.client = Client(
                        session, self.recorder, rng, self.progress, values, {}, marks, replies
                    )
                perform(replace(caller.client, random=rng, numbers=values))
            self._running -= 1

        self._running += 1
        self._world.tasks.start(caller.name, run, switch)


def _find_restart_pause(system: System) -> int:
    """Return the seconds for which a role may still be down after the cause of its exits has gone."""
    system_class = system.__class__  # `system` may be a proxy
    if not issubclass(system_class, Application):
        return 0
    return MAX_RESTART_PAUSE if any(role.restarts for role in system_class.roles.values()) else 0


def _generate_values(step: int) -> Iterator[int]:
    """Yield the values that only this step writes. As in a real run, none is 0."""
    return generate_unique_values(step + 1)
