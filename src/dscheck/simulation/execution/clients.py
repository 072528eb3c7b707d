"""The clients of a simulated run. They perform workload steps, and record the history.

A step is one call of the workload's `act` or `finish`. That is blocking code, so it runs as a coroutine that
is suspended while it waits for a reply:

    start_step("n0", 7)    runs `act` up to its request, which client c1 sends to n0
    deliver(reply)         resumes `act`, which records the result and returns; c1 is idle again

If no reply arrives in time, `act` is resumed with an error instead. The call is then indeterminate, so a new
client takes the place of c1. As in Maelstrom, a client uses one node and has at most one pending request. A
step that finds all clients busy waits for one, and is skipped if that takes too long.

Three types are called a client here. `_ClientState` is the client itself, such as c1. `capture.Client` has
its process in the history, and `Client` is the interface that the workload's code gets for one step.
"""

from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import count
from math import ceil, inf
from random import Random
from typing import Any, Final, NamedTuple, NoReturn

from dscheck.common.errors import DscheckError
from dscheck.harness.environment import FinalReads
from dscheck.harness.plan import SECOND
from dscheck.histories.capture import recorder as capture
from dscheck.recording.assertions.workload import WorkloadAssertions
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Progress, summarize_error
from dscheck.simulation.execution.coroutines import Coroutine
from dscheck.simulation.execution.recorder import SimulatedRecorder
from dscheck.simulation.execution.requests import Request, RequestLog
from dscheck.simulation.execution.rpc import TIMEOUT, Body, NodeSession, Reply, RpcError, quote
from dscheck.simulation.execution.workloads import WorkloadFactory, locate_errors

_DEFAULT_TIMEOUT: Final = 5 * 10**9
_MAX_QUEUE_TIME: Final = 10**9
"""A step that has waited longer than this for a client is skipped."""
_RESET_TIME: Final = 10**8
"""After a node is killed, its clients wait this long for replies that are already on their way."""
_VALUES_PER_STEP: Final = 10
"""The size of a block of `generate_unique_values`."""
FIRST_FINAL_STEP: Final = 10**7
"""Final reads are numbered from here, above the steps of any plan."""


@dataclass(slots=True)
class _ClientState:
    name: str
    node: str
    processes: capture.Client
    """Its process in the history. It is in `processes.idle` unless a call is pending or indeterminate."""
    memory: dict[Any, Any]
    """What the workload stores for it, such as a consumer's offsets."""
    last_msg_id: int = 0


@dataclass(frozen=True, slots=True)
class _Step:
    """One `act` or `finish` in progress."""

    client: _ClientState
    coroutine: Coroutine
    number: int
    is_final: bool


class QueuedStep(NamedTuple):
    """A step that has waited for a client since `time`."""

    time: int
    number: int
    node: str


class StepQueue:
    """Limits the steps in progress, in all and on each node. The others wait in the order of their times."""

    def __init__(self, nodes: Sequence[str], concurrency: int | None) -> None:
        self._limit = concurrency or inf
        self._node_limit = ceil(concurrency / len(nodes)) if concurrency else inf
        self._running = dict.fromkeys(nodes, 0)
        self._queues = {node: deque[QueuedStep]() for node in nodes}

    def add(self, step: QueuedStep) -> None:
        self._queues[step.node].append(step)

    def take(self, now: int) -> QueuedStep | None:
        """Return the next step that may start. It counts as in progress until `release`."""
        while sum(self._running.values()) < self._limit:
            first_steps = [
                queue[0]
                for node, queue in self._queues.items()
                if queue and self._running[node] < self._node_limit
            ]
            if not first_steps:
                break
            step = self._queues[min(first_steps).node].popleft()
            if now - step.time <= _MAX_QUEUE_TIME:
                self._running[step.node] += 1
                return step
        return None

    def release(self, node: str) -> None:
        self._running[node] -= 1


class Clients:
    """All clients of one run, named c1, c2, and so on. Call `close` before taking the history.

    Starting a step and delivering a reply run the workload's code. They raise MalformedReplyError for a
    failure of a node, and DscheckError for an exception in a user's workload.

    `send` sends a body from a client to a node. `concurrency` is the most steps in progress, not counting
    final reads; None means no limit.
    """

    def __init__(
        self,
        workload_factory: WorkloadFactory,
        node_names: Sequence[str],
        seed: int,
        now: Callable[[], int],
        send: Callable[[str, str, Body], object],
        schedule: Callable[[int, Callable[[], None]], object],
        timeout: int = _DEFAULT_TIMEOUT,
        concurrency: int | None = None,
    ) -> None:
        self._nodes, self._seed, self._timeout = node_names, seed, timeout
        self._now, self._send, self._schedule = now, send, schedule
        self._marks_final_reads = workload_factory.needs_settling
        """Whether the history marks the reads of `finish` as final, because replicas converge first."""
        with locate_errors():
            self._workload = workload_factory()
            # The nodes have not started, so any request in this session is an error.
            self._workload.prepare(NodeSession(node_names[0], _refuse_request))
        self.progress = Progress()
        self.assertions = WorkloadAssertions(self._workload, self.progress, timeout / SECOND)
        if self.assertions.longest_wait:
            raise DscheckError("@eventually is for `dscheck record`: move its assertions to `finish`")
        self.recorder = SimulatedRecorder(self._workload.header, now)
        self.final_reads, self.requests = FinalReads(), RequestLog()
        self.descriptions: dict[int, str] = {}
        """The requests of each step, by its number."""
        self.unstarted: set[int] = set()
        """The numbers of the steps that are waiting for a client, or were skipped."""
        self._client_numbers, self._final_numbers = count(1), count(FIRST_FINAL_STEP)
        self._last_number = 0
        """The number of the last `act` that has started."""
        self._queue = StepQueue(node_names, concurrency)
        self._idle_clients: dict[str, list[_ClientState]] = {node: [] for node in node_names}
        self._final_memories: dict[str, dict[Any, Any]] = {node: {} for node in node_names}
        """By node, the memory that its attempts at a final read share. Each continues the previous one."""
        self._coroutines: list[Coroutine] = []
        self._idle_coroutines: list[Coroutine] = []
        self._waiting: dict[tuple[str, int], tuple[_Step, Request]] = {}
        """The suspended steps and their requests, by client and `msg_id`."""
        self._unmatched: dict[str, Body] = {}
        """The last message to each client that is not a reply. It may explain a timeout."""

    @property
    def is_idle(self) -> bool:
        return not self._waiting

    def reset_final_reads(self) -> None:
        """Let the next final read of each node start from the beginning."""
        self.final_reads = FinalReads()
        self._final_memories = {node: {} for node in self._nodes}

    def start_step(self, node: str, number: int) -> None:
        """Start one `act` once a client is idle. Its random choices depend only on the seed and number."""
        self.unstarted.add(number)
        self._queue.add(QueuedStep(self._now(), number, node))
        self._start_queued_steps()

    def start_final_read(self, node: str) -> None:
        """Start one attempt at `finish`, with a new client that has the memory of the previous attempt."""
        client = self._create_client(node, self._final_memories[node])
        self._start(_Step(client, self._acquire_coroutine(), next(self._final_numbers), is_final=True))

    def deliver(self, message: Mapping[str, Any]) -> None:
        """Handle a message to a client. Any node may reply; late and repeated replies are ignored."""
        client, sender, body = message["dest"], message.get("src"), message["body"]
        if type(body.get("in_reply_to")) is not int:
            self._unmatched[client] = body
        elif (client, body["in_reply_to"]) in self._waiting:
            step, request = self._waiting.pop((client, body["in_reply_to"]))
            self.requests.add_reply(request, self._now())
            self._resume(step, Reply(str(sender) if sender in self._nodes else step.client.node, body))

    def reset_connections(self, node: str) -> None:
        """End the wait for a node that was killed, once the replies that are on their way have arrived."""
        for key, (step, _) in self._waiting.items():
            if step.client.node == node:
                self._schedule(self._now() + _RESET_TIME, partial(self._reset, *key))

    def close(self) -> None:
        """End the threads. Pending calls are recorded as indeterminate."""
        self._waiting.clear()
        while self._coroutines:
            self._coroutines.pop().close()

    def _start_queued_steps(self) -> None:
        while step := self._queue.take(self._now()):
            idle = self._idle_clients[step.node]
            client = idle.pop(0) if idle else self._create_client(step.node, {})
            self._last_number = step.number
            self.unstarted.discard(step.number)
            self._start(_Step(client, self._acquire_coroutine(), step.number, is_final=False))

    def _create_client(self, node: str, memory: dict[Any, Any]) -> _ClientState:
        name = f"c{next(self._client_numbers)}"
        processes = capture.Client(name)
        # Create the process at once. `_perform` takes an empty `idle` to mean an indeterminate call, which
        # would be wrong for a step that has made no call.
        processes.idle.append(processes.acquire_process())
        return _ClientState(name, node, processes, memory)

    def _acquire_coroutine(self) -> Coroutine:
        if self._idle_coroutines:
            return self._idle_coroutines.pop()
        self._coroutines.append(Coroutine())
        return self._coroutines[-1]

    def _start(self, step: _Step) -> None:
        self._switch_to(step)
        self._handle_request(step, step.coroutine.start(partial(self._perform, step)))

    def _resume(self, step: _Step, outcome: Reply | RpcError) -> None:
        self._switch_to(step)
        self._handle_request(step, step.coroutine.resume(outcome))
        self._start_queued_steps()

    def _time_out(self, client: str, msg_id: int) -> None:
        if (client, msg_id) in self._waiting:
            step, request = self._waiting.pop((client, msg_id))
            self.requests.add_timeout(request)
            message = f"{step.client.node} did not reply in time"
            if client in self._unmatched:
                message += f'; {quote(self._unmatched[client])} has no integer "in_reply_to"'
            self._resume(step, RpcError(message, TIMEOUT))

    def _reset(self, client: str, msg_id: int) -> None:
        """End the wait for a request to a node that was killed. The call is indeterminate."""
        if (client, msg_id) in self._waiting:
            step, request = self._waiting.pop((client, msg_id))
            request.has_timed_out = True
            self._resume(step, RpcError(f"{step.client.node} was killed before it replied", TIMEOUT))

    def _switch_to(self, step: _Step) -> None:
        """Point the state that all coroutines share at the step that is about to run."""
        self.recorder.current_client = step.client.processes
        # The workload chooses its active keys by `progress.done`. With the step's own number there, its keys
        # do not depend on which other steps have run. A final read uses the number of the last `act`.
        self.progress.done = self._last_number if step.is_final else step.number

    def _handle_request(self, step: _Step, request: Body | None) -> None:
        """Send the request at which a step was suspended. None means that the step has ended."""
        if request is None:
            self._idle_coroutines.append(step.coroutine)
            if not step.is_final:
                self._queue.release(step.client.node)
            return
        if not step.is_final:
            earlier = self.descriptions.get(step.number)
            self.descriptions[step.number] = (f"{earlier}, then " if earlier else "") + _describe(request)
        client = step.client
        client.last_msg_id += 1
        sent = self.requests.add_request((client.node, request["type"]), self._now())
        self._waiting[client.name, client.last_msg_id] = step, sent
        self._schedule(self._now() + self._timeout, partial(self._time_out, client.name, client.last_msg_id))
        self._send(client.name, client.node, {**request, "msg_id": client.last_msg_id})

    def _perform(self, step: _Step) -> None:
        node = step.client.node
        session = NodeSession(node, step.coroutine.suspend)
        client = Client(
            session,
            self.recorder,
            Random(f"{self._seed} step {step.number}"),
            self.progress,
            generate_unique_values(step.number),
            step.client.memory,
            is_final=step.is_final and self._marks_final_reads,
        )
        error = ""
        earlier_memory = dict(client.memory) if step.is_final else {}  # a final read keeps its position there
        with locate_errors():
            try:
                if step.is_final:
                    self.assertions.finish(node, client)
                else:
                    self.assertions.act(client)
            except (NoEffect, RpcError) as failure:
                error = self.progress.last_error = summarize_error(failure)
        # A malformed reply is a failure of the node, even if the workload has caught the exception.
        if session.failure:
            raise session.failure
        if step.is_final:
            self.final_reads.add(node, error, has_advanced=client.memory != earlier_memory)
        elif step.client.processes.idle:  # an indeterminate call does not release its process
            self._idle_clients[node].append(step.client)


def generate_unique_values(step: int) -> Iterator[int]:
    """Yield numbers that no other step yields, so that a step's values do not depend on other steps.

    >>> values = generate_unique_values(7)
    >>> [next(values) for _ in range(12)]
    [70, 71, 72, 73, 74, 75, 76, 77, 78, 79, 1000000070, 1000000071]
    """
    # A step's first block has the step's own number. Its further blocks are apart by more than any step's
    # number, so they belong to no other step.
    for block in count(step, 10 * FIRST_FINAL_STEP):
        yield from range(block * _VALUES_PER_STEP, (block + 1) * _VALUES_PER_STEP)


def _describe(request: Body) -> str:
    """Return a text such as `write key=0 value=3`."""
    fields = (f"{name}={quote(value)}" for name, value in request.items() if name != "type")
    return " ".join([request["type"], *fields])


def _refuse_request(request: Body) -> NoReturn:
    raise RuntimeError(f"`prepare` runs before the nodes start: send {request['type']} in `act`")
