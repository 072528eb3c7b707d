"""What `LibrarySystem` and `JsonLinesSystem` share: each node is one command, and may claim to lead."""

from abc import abstractmethod
from collections.abc import Mapping, Sequence

from dscheck.recording.processes import Server, find_free_port, split_command
from dscheck.recording.systems.steps import list_absent_nodes
from dscheck.recording.systems.system import System


class CommandSystem(System):
    """A system with one `Server` on each host, whose command a user's subclass provides."""

    def version(self) -> str:
        return self.name

    def leader(self) -> int | None:
        """Return the leader; None unless all started nodes respond, and exactly one claims to lead."""
        replies = self._poll_leadership()
        return replies.index(True) if None not in replies and replies.count(True) == 1 else None

    def _poll_leadership(self) -> list[bool | None]:
        absent, nodes = list_absent_nodes(self), range(len(self.network.hosts))
        return [node not in absent and self._query_leadership(node) for node in nodes]

    @abstractmethod
    def _query_leadership(self, node: int) -> bool | None:
        """Return whether a node is the leader, or None if it does not respond."""

    def _allocate_ports(self) -> list[int]:
        """Return a port for each node. A free port is not reserved, so those of earlier calls are skipped."""
        taken: set[int] = vars(self).setdefault("_allocated_ports", set())
        ports: list[int] = []
        while len(ports) < len(self.network.hosts):
            if (port := find_free_port()) not in taken:
                taken.add(port)
                ports.append(port)
        return ports

    def _add_server(
        self, command: str | Sequence[object], environment: Mapping[str, object] | None = None
    ) -> None:
        """Create the server of the next node, without starting it."""
        node = len(self.servers)
        log, host = self.folder / f"node-{node + 1}.log", self.network.hosts[node]
        self.servers.append(Server(split_command(command), log, host=host, settings=environment))
