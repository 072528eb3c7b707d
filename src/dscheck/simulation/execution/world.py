"""The participants of a run, connected by its network: nodes, services and clients.

A world creates them, and routes each message that arrives by its `dest`:

    n0, n1, ...    to that node
    lin-kv, ...    to that service, whose reply is sent at once
    c0             to the setup of the sending node, since c0 sends `init` and `topology`
    c1, c2, ...    to the workload's clients

That is `MaelstromWorld`. Real servers have another subclass of `World`, in `servers/world.py`.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence, Set
from typing import Any, Final, Protocol

from dscheck.harness.plan import MILLISECOND, SECOND
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.clients import Clients
from dscheck.simulation.execution.envelopes import SETUP_CLIENT, is_client
from dscheck.simulation.execution.limits import OutputMeter
from dscheck.simulation.execution.network import Network, Packet
from dscheck.simulation.execution.nodes import Node, Surroundings
from dscheck.simulation.execution.recorder import SimulatedRecorder
from dscheck.simulation.execution.services import SERVICE_NAMES, Services
from dscheck.simulation.execution.topologies import build_topology
from dscheck.simulation.execution.workloads import WorkloadFactory
from dscheck.simulation.machines.machine import Machine
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import RunEnded

_TEMPORARILY_UNAVAILABLE: Final = 11
"""Maelstrom's code for an error that promises that the request had no effect."""


class StepLog(Protocol):
    """What the clients have done in the plan's steps."""

    @property
    def recorder(self) -> SimulatedRecorder: ...

    @property
    def descriptions(self) -> Mapping[int, str]:
        """The calls of each step, by its number."""

    @property
    def unstarted(self) -> Set[int]:
        """The numbers of the steps that are waiting for a client, or were skipped."""


class World(ABC):
    """The network, the nodes and the clients of a run. `surroundings` bundles what all nodes share."""

    clients: StepLog

    def __init__(self, settings: Settings, seed: int, events: EventQueue) -> None:
        self.settings, self.events = settings, events
        self.network = Network(settings, seed, events, self._deliver)
        self.surroundings = Surroundings(settings, seed, events, self.network, OutputMeter(settings))
        self.nodes: dict[str, Node] = {}

    @property
    def programs(self) -> dict[str, Node]:
        """All that run a supervised program: the nodes, and perhaps the clients."""
        return self.nodes

    def handle_kill(self, node: str) -> None:  # noqa: B027
        """Notify the clients of a node that it has been killed."""

    @abstractmethod
    def wait_for_setup(self, timeout: int) -> None:
        """Wait for the nodes that are starting. Raises RunEnded for a hang."""

    @abstractmethod
    def _deliver(self, packet: Packet) -> None:
        """Hand a message that has arrived to its receiver."""


class MaelstromWorld(World):
    """Node programs that use Maelstrom's protocol, with its services and a workload's clients.

    Each node's program runs on one of the `machines`.
    """

    clients: Clients

    def __init__(
        self,
        machines: Sequence[Machine],
        workload: WorkloadFactory,
        settings: Settings,
        seed: int,
        events: EventQueue,
    ) -> None:
        super().__init__(settings, seed, events)
        self.workload = workload
        names = settings.node_names
        topology = {"type": "topology", "topology": build_topology(settings.topology, names)}
        for name, machine in zip(names, machines, strict=True):
            setup: list[dict[str, Any]] = [{"type": "init", "node_id": name, "node_ids": names}]
            if workload.needs_topology:
                setup.append(topology)
            self.nodes[name] = Node(name, machine, setup, self.surroundings)
        self.services = Services(seed)
        self.clients = Clients(
            workload.configure(settings),
            names,
            seed,
            now=lambda: events.now,
            send=self.network.post,
            schedule=events.schedule,
            timeout=settings.reply_timeout,
            concurrency=settings.concurrency,
        )

    def wait_for_setup(self, timeout: int) -> None:
        """Wait until all nodes have answered `init` and `topology`. Raises RunEnded for a hang.

        As in Maelstrom, no node gets `topology` before all have answered `init`.
        """
        nodes = self.nodes.values()
        self.events.advance(SECOND, lambda: all(node.is_running for node in nodes))
        self._wait_for_nodes(timeout, lambda node: node.setup.is_initialised)
        for node in nodes:
            node.setup.send_topology()
        self._wait_for_nodes(timeout, lambda node: node.is_ready)

    def _wait_for_nodes(self, timeout: int, has_answered: Callable[[Node], bool]) -> None:
        nodes = self.nodes.values()
        if not self.events.advance(timeout, lambda: all(map(has_answered, nodes))):
            raise RunEnded(next(node for node in nodes if not has_answered(node)).describe_hang(timeout))

    def _deliver(self, packet: Packet) -> None:
        # `sender` has sent the packet. The field `src` may name another, if the message was forwarded.
        sender, now = packet.message.sender, self.events.now
        src, dest, body, *_ = packet.envelope
        if node := self.nodes.get(dest):
            node.receive(packet)
            if not node.is_running and is_client(sender):
                self._refuse(sender, dest, body)
            return
        packet.mark_received(now)
        if dest in SERVICE_NAMES:
            if reply := self.services.handle(dest, src, body, now):
                self.network.expect_reply(packet)
                self.network.post(dest, src, reply)
        elif dest != SETUP_CLIENT:
            self.clients.deliver({"src": sender, "dest": dest, "body": body})
        elif sender in self.nodes:
            self.nodes[sender].setup.handle_reply(packet)

    def handle_kill(self, node: str) -> None:
        self.clients.reset_connections(node)

    def _refuse(self, client: str, node: str, request: dict[str, Any]) -> None:
        """Fail a call to a node that is down, like a refused connection.

        Without this reply, the call would time out. It would then be indeterminate, and so could be used to
        explain a result that is in fact an anomaly.
        """
        body = {
            "type": "error",
            "code": _TEMPORARILY_UNAVAILABLE,
            "text": f"{node} is down",
            "in_reply_to": request.get("msg_id"),
        }
        reply = {"src": node, "dest": client, "body": body}
        self.events.schedule(self.events.now + 10 * MILLISECOND, self.clients.deliver, reply)
