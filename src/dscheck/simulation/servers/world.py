"""The participants of a run of servers: their nodes, the clients' sockets, and the transport between them.

A segment takes this way:

    a node or a client's socket -> Transport.send -> Network, with its faults
        -> Transport.receive, which restores the order -> the node or socket with the destination's address

Hosts are numbered by the last byte of their address: n0 is host 1, n1 is host 2, and the clients share one. A
`SupervisedHost` is no such host: it creates the machines.
"""

import os
import sys
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing
from functools import cached_property

from dscheck.harness.environment import Fault
from dscheck.recording.network.host_names import HostNames, list_host_names
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.execution.network import Packet
from dscheck.simulation.execution.nodes import Node
from dscheck.simulation.execution.world import World
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import Entries, ServerMachine, User
from dscheck.simulation.machines.supervised import SupervisedHost
from dscheck.simulation.servers.assertions import ServerAssertions
from dscheck.simulation.servers.client_program.node import ClientNode
from dscheck.simulation.servers.files import list_changes
from dscheck.simulation.servers.nodes import ServerNode
from dscheck.simulation.servers.role_node import RoleNode
from dscheck.simulation.servers.segments import (
    CLIENT_HOST,
    Address,
    Kind,
    Segment,
    format_host,
    get_segment,
    pack_host,
)
from dscheck.simulation.servers.sockets import ClientHost
from dscheck.simulation.servers.tasks import Tasks
from dscheck.simulation.servers.transport import Transport
from dscheck.simulation.settings import Settings


class ServerWorld(World):
    """This world begins without nodes. A node exists once the system has started a server on its host."""

    def __init__(
        self, host: SupervisedHost, tasks: Tasks, settings: Settings, seed: int, events: EventQueue
    ) -> None:
        super().__init__(settings, seed, events)
        self.machine_host, self._machines = host, ExitStack()
        self.servers: dict[str, ServerNode] = {}
        """The same as `nodes`, with the more precise type."""
        self._copied_files: dict[str, Entries] = {}
        """The system's files as each node got them."""
        self.first_programs: dict[str, Program] = {}
        """The program for which each node's machine was created."""
        self.running_step: Fault | None = None
        """The own step of the user's system that is in progress. Only such a step may stop servers."""
        self.transport = Transport(self.network, events, self._deliver_in_order, self._notify)
        self.tasks, self.assertions = tasks, ServerAssertions(events)
        self.sessions = ExitStack()
        """Closes the clients' sessions. Only a task may use a socket, so the system's task exits it."""
        self.client_host = ClientHost(events, self.tasks, self._send)
        self.client_node: ClientNode | None = None
        """The machine of the client program, if there is one. It then gets all segments for the clients."""

    @cached_property
    def _names(self) -> dict[int, str]:
        """The node of each host."""
        return dict(enumerate(self.settings.node_names, 1))

    @cached_property
    def _host_names(self) -> HostNames:
        return list_host_names(list(map(format_host, self._names)), self.settings.roles)

    def start_server(
        self, host: int, program: Program, user: User | None, files: Entries, *, has_project: bool = False
    ) -> None:
        """Give a node the files that it does not have yet, and start a program on it.

        `files` is the current content of the system's folder. `user` owns the files and runs the program.
        With `has_project`, a new node gets its own version of the current folder.
        """
        name = self._names[host]
        node = self.servers.get(name) or self._create_node(host, program, has_project=has_project)
        self.copy_files(name, files, user)
        if node.is_absent:
            node.machine.replace_programs(program, user)
            node.bring_up()
        else:
            node.machine.add_program(program, user)
            node.request_turn()

    def copy_files(self, name: str, files: Entries, user: User | None) -> None:
        """Give a node what is new in the system's folder. If a step does so, no power loss takes it."""
        machine, changes = self.servers[name].machine, list_changes(self._copied_files[name], files)
        machine.write_files(changes, user)
        self._copied_files[name] = files
        if changes and self.running_step:
            machine.sync_disk()

    def create_absent_nodes(self) -> None:
        """Give each host without a server a machine, like that of the first node, for a step to start."""
        for host, name in self._names.items():
            if name not in self.servers:
                self._create_node(host, next(iter(self.first_programs.values())))

    def list_hidden_files(self, name: str, program: Program) -> list[str]:
        """Return the paths that a program names, but that an existing node cannot see."""
        return self.machine_host.list_hidden_files(program, self.first_programs[name])

    def _create_node(self, host: int, program: Program, *, has_project: bool = False) -> ServerNode:
        # These are the files that later commands are likely to need.
        program = Program((*program.command, os.getcwd(), sys.executable), program.environment)
        name, machine = self._names[host], self.machine_host.create_machine_for(program, ServerMachine)
        self._machines.enter_context(closing(machine)).join_network(pack_host(host))
        machine.host_names = self._host_names
        if has_project:
            machine.create_project(os.getcwd())
        parts = self.transport, name, machine, self.surroundings, self._send, self._find_name
        node_class = RoleNode if self.surroundings.notes_events else ServerNode
        self.servers[name] = node_class(*parts)
        self.servers[name].assertions = self.assertions
        self.first_programs[name], self._copied_files[name] = program, {}
        self.nodes.clear()  # keep them in the order of their names, whichever started first
        for other in self.settings.node_names:
            if other in self.servers:
                self.nodes[other] = self.servers[other]
        return self.servers[name]

    def start_client_program(self, program: Program, root: object) -> ClientNode:
        """Start the program on the clients' host. `root` is the object that it can call."""
        machine = self._machines.enter_context(
            closing(self.machine_host.create_machine_for(program, ServerMachine))
        )
        machine.join_network(pack_host(CLIENT_HOST))
        machine.host_names = self._host_names
        machine.add_program(program, None)
        parts = self.transport, SETUP_CLIENT, machine, self.surroundings, self._send, self._find_name
        self.client_node = ClientNode(root, self.tasks, self.client_host.note_owner, *parts)
        self.client_node.start()
        return self.client_node

    @property
    def programs(self) -> dict[str, Node]:
        return {**self.nodes, SETUP_CLIENT: self.client_node} if self.client_node else self.nodes

    def wait_for_setup(self, timeout: int) -> None:
        nodes = self.servers.values()
        self.events.advance(timeout, lambda: all(node.is_running or node.is_absent for node in nodes))

    def find_shared_file(self, files: Mapping[str, Mapping[str, bytes]]) -> str | None:
        """Return a file of the system's folder that several nodes have written, or None.

        `files` has each node's files at the end of the run, by path. Real servers would share such a file,
        but here each has its own copy, so the caller refuses the run.
        """
        writers = Counter(name for node in files for name in self._list_written_files(node, files[node]))
        return next((name for name, count in writers.items() if count > 1), None)

    def _list_written_files(self, node: str, files: Mapping[str, bytes]) -> Iterator[str]:
        """Yield the files in a node's copy of the system's folder that are new or changed."""
        # The folder's file NAME is "data/NAME" in `files`, and "./NAME" in `_copied_files`. Of a large file,
        # only the end was read, as "data/NAME.tail", so it cannot be compared.
        for path, content in files.items():
            if path.startswith("data/") and not path.endswith(".tail"):
                name = path.removeprefix("data/")
                original = self._copied_files[node].get(f"./{name}")
                if original is None or original.content != content:
                    yield name

    def close(self) -> None:
        with self._machines:
            self.tasks.close()

    def _find_name(self, address: Address) -> str:
        """Return the name of the node or client that has an address."""
        return self._names.get(address.host) or self.client_host.get_owner(address)

    def _find_node(self, address: Address) -> ServerNode | None:
        host = address.host
        return self.client_node if host == CLIENT_HOST else self.servers.get(self._names.get(host, ""))

    def _send(self, segment: Segment) -> None:
        self.transport.send(self._find_name(segment.source), self._find_name(segment.destination), segment)

    def _deliver(self, packet: Packet) -> None:
        """Take a packet from the network. The transport calls `_deliver_in_order` when it is its turn."""
        self.transport.receive(packet)

    def _notify(self, segment: Segment, *, is_urgent: bool) -> None:
        if node := self._find_node(segment.destination):
            node.add_input(segment, is_urgent=is_urgent)
        elif segment.kind is Kind.ABORT:
            self.client_host.receive(Segment(Kind.RESET, segment.source, segment.destination))

    def _deliver_in_order(self, packet: Packet) -> None:
        if node := self._find_node(get_segment(packet).destination):
            node.receive(packet)
        else:
            # The packet is for a client, or for a node that has not started. In the second case, the clients'
            # host treats it like any segment for an address without a socket.
            packet.mark_received(self.events.now)
            self.client_host.receive(get_segment(packet))
