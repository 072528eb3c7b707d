"""The base class for user-defined systems whose nodes speak a JSON Lines protocol over TCP."""

import json
import re
from abc import abstractmethod
from collections.abc import Sequence
from contextlib import closing
from functools import partial
from typing import Any, ClassVar, Final

from dscheck.recording.processes import wait_until
from dscheck.recording.systems.command_system import CommandSystem
from dscheck.recording.systems.consumer import Consumer
from dscheck.recording.systems.interfaces import describe_workloads, find_interface
from dscheck.recording.systems.invalid import mark_invalid, raise_if_invalid
from dscheck.recording.systems.system import NoEffect, NotLeader, SocketSession, open_connection

_NOT_LEADER: Final = re.compile("leader|primary|master|follower|redirect", re.IGNORECASE)
"""A word in a `no` reply that makes the client try another node."""
_UNKNOWN_FUNCTION: Final = re.compile(
    r"(unknown|unsupported|no such) (function|method|command|request|operation|op)\b|not implemented",
    re.IGNORECASE,
)
"""The start of a `no` reply that says that the node lacks the request, which ends the run."""
_ELECTIONS_AT_START: Final = 3
"""A system that has no single leader after this many times `election_seconds` is taken to have none."""


class JsonLinesSystem(CommandSystem):
    """A system whose nodes answer requests in lines of JSON. A subclass defines only `name` and `command`.

    A client sends one line over TCP, and the node replies with one:

        ["write", 3, 17]    {"ok": null}                  success, with the result
        ["read", 3]         {"no": "not the leader"}      a definite failure
        ["leads"]           {"ok": true}                  whether this node is the leader

    Any other reply, or none, leaves the outcome unknown. `dscheck guide system-classes` lists all requests.
    """

    levels: ClassVar = {"own": "read"}
    """Maps each read mode to the name of the request that performs such a read. `level` is the chosen mode.
    """
    offers = ("registers", "set", "queue", "log")
    """The groups of session methods that workloads can use."""
    sizes = range(1, 10)
    """The supported numbers of nodes."""

    @abstractmethod
    def command(self, node: int) -> Sequence[object]:
        """Return the command that starts a node.

        The node must serve clients at `self.clients[node]`, and other nodes reach it at `self.peers[node]`.
        If it can listen for them on a different address, `self.listens[node]`, set `advertises = True`.
        Network faults then work even where namespaces are not permitted.
        """

    def start(self) -> None:
        hosts = self.network.hosts
        self.ports = self._allocate_ports()
        self.clients = [f"{host.address}:{port}" for host, port in zip(hosts, self.ports, strict=True)]
        peer_ports = self._allocate_ports()
        self.listens = [f"{host.address}:{port}" for host, port in zip(hosts, peer_ports, strict=True)]
        self.peers = self.network.reached_at(peer_ports)
        for node in range(len(hosts)):
            self._add_server(self.command(node))
        self.launch()

    def launch(self) -> None:
        """Start all nodes, and find out whether they elect a single leader."""
        self.restart(range(len(self.servers)))
        if self.has_leader:
            wait_until(self._has_settled_leadership, _ELECTIONS_AT_START * self.election_seconds)
            self.has_leader = self.leader() is not None
        for node, server in enumerate(self.servers):
            server.wait_until(partial(self.answers, node), f"node {node + 1} to respond")

    def _has_settled_leadership(self) -> bool:
        """Return whether one node leads, or all claim to, as in a system without a single leader."""
        return self.leader() is not None or all(self._poll_leadership())

    def session(self, client: int = 0) -> JsonLinesSession:
        return JsonLinesSession(self, client % len(self.clients))

    def _query_leadership(self, node: int) -> bool | None:
        with closing(self.session(node)) as session:
            expected_errors: tuple[type[BaseException], ...] = (NoEffect, *session.errors)
            try:
                return bool(session.run("leads"))
            except expected_errors as error:
                raise_if_invalid(error)
        return None

    def answers(self, node: int = 0) -> bool:
        return self._query_leadership(node) is not None


class JsonLinesSession(SocketSession, Consumer):
    """A connection to one node: `run("write", 3, 17)`."""

    errors = (OSError, ValueError)

    def __init__(self, system: JsonLinesSystem, node: int) -> None:
        self._system, self._node = system, node

    def run(self, statement: str, *values: Any) -> Any:
        if self._socket is None:
            host = self._system.network.hosts[self._node]
            self._socket = open_connection(host, host.address, self._system.ports[self._node])
            self._reader = self._socket.makefile()
        self._socket.sendall(json.dumps([statement, *values]).encode() + b"\n")
        if not (line := self._reader.readline()):
            raise ValueError(f"the node closed the connection without a reply to `{statement}`")
        match json.loads(line):
            case {"ok": result}:
                return result
            case {"no": reason, "leader": leader}:
                raise NotLeader(str(reason), self._find_node(leader))
            case {"no": reason} if _NOT_LEADER.search(str(reason)):
                raise NotLeader(str(reason))
            case {"no": reason} if _UNKNOWN_FUNCTION.match(str(reason)):
                raise mark_invalid(NoEffect(f"{reason}; {self._describe_need(statement)}"), statement)
            case {"no": reason}:
                raise NoEffect(str(reason))
            case other:
                raise ValueError(f"unexpected reply from a node: {other!r}")

    def _describe_need(self, function: str) -> str:
        """Return the advice for a node that does not know a function."""
        # the requests whose names differ from those of the session's methods
        methods = {**dict.fromkeys(self._system.levels.values(), "read"), "done": "dequeue"}
        interface = find_interface(methods.get(function, function))
        purpose = f" for {describe_workloads(interface, function)}" if interface else ""
        advice = "; or use `--workload read-write`" if function == "cas" else ""
        return f"the nodes of {type(self._system).__name__} must implement it{purpose}{advice}"

    def _find_node(self, name: object) -> int | None:
        """Return the node that a redirect names, by its index or by one of its addresses."""
        system = self._system
        for node, addresses in enumerate(zip(system.clients, system.peers, system.listens, strict=True)):
            if name in (node, *addresses):
                return node
        return None

    def read(self, key: int) -> int | None:
        value: int | None = self.run(self._system.levels[self._system.level], key)
        return value

    def write(self, key: int, value: int) -> None:
        self.run("write", key, value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        return bool(self.run("cas", key, old, new))

    def add(self, element: int) -> None:
        self.run("add", element)

    def elements(self) -> list[int]:
        return list(self.run("elements"))

    def enqueue(self, job: int) -> None:
        self.run("enqueue", job)

    def receive(self) -> tuple[int, int] | None:
        """Return (job, delivery), or None if there is no job. The job serves as the id for `acknowledge`."""
        job = self.run("dequeue")
        return None if job is None else (job, job)

    def acknowledge(self, delivery: int) -> None:
        self.run("done", delivery)

    def send(self, value: int) -> int:
        return int(self.run("send", value))

    def poll(self, after: int) -> list[tuple[int, int]]:
        return [(offset, value) for offset, value in self.run("poll", after)]
