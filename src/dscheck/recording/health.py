"""The state of a system's nodes: which respond, and which have exited or failed to restart."""

from collections.abc import Callable, Collection, Sequence
from typing import Final

from dscheck.harness.roles import select_replicas
from dscheck.histories.history import NodeFailure
from dscheck.recording.log_errors import find_fatal_line
from dscheck.recording.processes import Server
from dscheck.recording.systems.steps import list_absent_nodes, list_steps
from dscheck.recording.systems.system import System
from dscheck.recording.systems.urls import split_nodes

_LOG_LINES: Final = 10
_MAX_LINE_CHARS: Final = 300


def is_users_server(system: System) -> bool:
    """Return whether the user gave the system as a URL. `system.url` may be set for other servers too."""
    return bool(system.schema_name)


def count_nodes(system: System) -> int:
    return len(split_nodes(system.url)) if is_users_server(system) else len(system.network.hosts)


def name_nodes(system: System) -> list[str]:
    return [system._name_node(node) for node in range(count_nodes(system))]


def list_called_nodes(system: System) -> Sequence[str]:
    """Return the names of the nodes that serve clients."""
    return select_replicas(system._called_roles, system._node_roles) or name_nodes(system)


def list_silent_nodes(system: System, absent: Collection[int] | None = None) -> list[int]:
    """Return the nodes that do not respond, except `absent` ones. By default, their servers show those."""
    absent = list_absent_nodes(system) if absent is None else absent
    return [node for node in range(count_nodes(system)) if node not in absent and not system.answers(node)]


def is_healthy(system: System, absent: Collection[int] | None = None) -> bool:
    needs_leader = system.has_leader and not is_users_server(system)  # a URL may not reveal its leader
    return not list_silent_nodes(system, absent) and (not needs_leader or system.leader() is not None)


class NodeMonitor:
    """Watches the servers that have been started when it is created, and those that own steps start later."""

    def __init__(self, system: System) -> None:
        self._system, self._has_steps = system, bool(list_steps(type(system)))
        self._watched = {node: server for node, server in enumerate(system.servers) if server.is_started()}

    @property
    def _servers(self) -> dict[int, Server]:
        if self._has_steps:  # a step may have replaced a server, which is kept if it has failed
            failed = {node: server for node, server in self._watched.items() if server.describe_failure()}
            self._watched = dict(enumerate(self._system.servers)) | failed
        return self._watched

    def list_failed_nodes(self) -> list[int]:
        return [node for node, server in self._servers.items() if server.describe_failure()]

    def list_failures(self, redact: Callable[[str], str]) -> list[NodeFailure]:
        """Describe each failed node, with the end of its log. `redact` masks the passwords in a line."""
        return [
            NodeFailure(
                f"{self._system._name_node(node)} {self._servers[node].describe_failure()}",
                self.quote_log(node, redact),
            )
            for node in self.list_failed_nodes()
        ]

    def quote_log(self, node: int, redact: Callable[[str], str]) -> str:
        """Return the end of a node's log, with its fatal error; empty if dscheck did not start its server."""
        lines = self._servers[node].read_log().strip().splitlines() if node in self._servers else []
        shown, fatal = lines[-_LOG_LINES:], find_fatal_line(lines)
        if fatal is not None and fatal < len(lines) - _LOG_LINES:
            shown = [lines[fatal], "...", *shown]
        return "\n".join(redact(line)[:_MAX_LINE_CHARS] for line in shown)
