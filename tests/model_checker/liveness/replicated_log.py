"""Ever-growing replicated logs with bounded lag, which may never be in sync.

Follows DistributedReplicatedLog.tla (Helwer, Merz and Kuppe, TLA+ Examples) step by step.
"""

from __future__ import annotations

from dscheck import (
    Formula,
    Model,
    Node,
    action,
    always,
    always_eventually,
    choose,
    require,
    taken,
    temporal,
    var,
    view,
)

LAG = 3


class Server(Node):
    ahead: int = var(0)
    """How much longer its log is than the shortest one."""


class ReplicatedLog(Model):
    """Entries are indistinguishable, so a log is its length, minus the prefix that all logs share."""

    def setup(self) -> None:
        self.servers = self.make(Server, 3, "n")

    def grow(self, s: Server, entries: int) -> None:
        s.ahead += entries
        shortest = min(server.ahead for server in self.servers)
        for server in self.servers:
            server.ahead -= shortest

    @action
    def copy(self, s: Server) -> None:
        """Copy all missing entries from a longer log, or all but one."""
        missing = choose([other.ahead - s.ahead for other in self.servers if other.ahead > s.ahead])
        self.grow(s, choose((missing - 1, missing)))

    @action
    def extend(self, s: Server) -> None:
        require(all(other.ahead <= s.ahead for other in self.servers))
        self.grow(s, choose(range(LAG - s.ahead + 1)))

    @always_eventually
    def in_sync(self, s: Server, other: Server) -> bool:
        return s.ahead == other.ahead


class Replica(Node):
    log: tuple[str, ...] = var(())


class GrowingLogs(Model):
    """The same with the logs themselves, and the view of MCDistributedReplicatedLog.tla."""

    def setup(self) -> None:
        self.replicas = self.make(Replica, 3, "n")

    def shortest(self) -> int:
        return min(len(r.log) for r in self.replicas)

    @action
    def copy(self, r: Replica) -> None:
        source = choose([other for other in self.replicas if len(other.log) > len(r.log)])
        r.log = source.log[: len(source.log) - choose((1, 0))]

    @action
    def extend(self, r: Replica) -> None:
        require(all(len(other.log) <= len(r.log) for other in self.replicas))
        r.log += ("v",) * choose(range(LAG - (len(r.log) - self.shortest()) + 1))

    @view
    def without_common_prefix(self, r: Replica) -> tuple[str, ...]:
        return r.log[self.shortest() :]

    @always
    def lag_is_bounded(self, r: Replica) -> bool:
        return len(r.log) - self.shortest() <= LAG

    @temporal
    def all_extend(self, r: Replica) -> Formula:
        """These are the only steps that change a log, and they make it longer."""
        return always_eventually(taken(self.copy, r) | taken(self.extend, r))

    @temporal
    def in_sync(self, r: Replica, other: Replica) -> Formula:
        return always_eventually(lambda: r.log == other.log)
