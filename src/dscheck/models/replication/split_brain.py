"""Split-brain prevention by quorum and fencing, in a partitioned cluster with shared storage.

Each side of a network partition suspects the other, and both still reach the storage. An election needs a
majority of all members, so each epoch has at most one leader. The storage fences by epoch: once a later
leader has written, it rejects the deposed one.

In February 2010 a file server of GitHub was too busy to answer its partner, which took over before the first
was stopped. The site was down until the pair was repaired.

An election is one step, there is one partition, and servers do not crash.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    before,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)


class Server(Node):
    leads: bool = var(False)
    epoch: int = var(0)
    """The highest epoch that it has seen."""


class SplitBrain(Model):
    """Split brain prevented by quorum and fencing: a leader cannot write after its successor has."""

    pinned: ClassVar = (Count({}, 429, 1_501), Count({"servers": 4}, 1_233))
    servers: int = param(3, "members of the cluster", least=3)

    link: Literal["whole", "cut", "healed"] = var("whole")
    """The network between the servers. The storage has a separate one."""
    cut_off: set[Server] = var(set())
    """The servers on the other side of the partition."""

    writer: Server | None = var(None)
    """The last server that wrote to the storage."""
    epoch: int = var(0)
    """The epoch of that write."""

    def setup(self) -> None:
        self.make(Server, self.servers, "s")

    # -- the network

    @action
    def cut(self, s: Server) -> None:
        """Move one more server to the other side of the partition."""
        require(self.link != "healed" and s not in self.cut_off)
        self.link = "cut"
        self.cut_off.add(s)

    @action
    def heal(self) -> None:
        require(self.link == "cut")
        self.link, self.cut_off = "healed", set()

    def can_reach(self, s: Server, other: Server) -> bool:
        return (s in self.cut_off) == (other in self.cut_off)

    # -- the cluster

    @action
    def elect(self, s: Server) -> None:
        """Elect a leader on a side that has a quorum and no leader."""
        voters = [other for other in self.all(Server) if self.can_reach(s, other)]
        require(not any(other.leads for other in voters) and self.is_quorum(voters))
        epoch = 1 + max(other.epoch for other in voters)
        for other in voters:
            other.epoch = epoch
        s.leads = True

    def is_quorum(self, voters: list[Server]) -> bool:
        return self.is_majority(voters, Server)

    @action
    def step_down(self, s: Server, newer: Server) -> None:
        require(s.leads and self.can_reach(s, newer) and s.epoch < newer.epoch)
        s.leads, s.epoch = False, newer.epoch

    @action
    def write(self, s: Server) -> None:
        require(s.leads and self.passes_fence(s))
        self.writer, self.epoch = s, s.epoch

    def passes_fence(self, s: Server) -> bool:
        """Return whether the leader's epoch is at least the highest that the storage has seen."""
        return s.epoch >= self.epoch

    # -- properties

    @every_step
    def writers_in_epoch_order(self) -> bool:
        """The writer changes only to a leader of a later epoch."""
        return self.writer is before(lambda: self.writer) or self.epoch > before(lambda: self.epoch)

    @recoverable
    def one_leader(self) -> bool:
        return sum(s.leads for s in self.all(Server)) == 1

    @sometimes
    def two_leaders(self, a: Server, b: Server) -> bool:
        """A deposed leader has not stepped down yet."""
        return a is not b and a.leads and b.leads

    @sometimes
    def successor_writes(self) -> bool:
        return self.writer is not None and self.epoch > 1


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=SplitBrain, breaks="writers_in_epoch_order", steps=5)
class NoQuorumCheck(SplitBrain):
    """Each side counts only the members that it can reach, and so always has a quorum."""

    def is_quorum(self, voters: list[Server]) -> bool:
        return True


@mutant(of=SplitBrain, breaks="writers_in_epoch_order", steps=6, params={"servers": 4})
class StaleQuorumSize(SplitBrain):
    """A fourth server was added, but the quorum is still configured as two.

    Elasticsearch had such a setting until version 7.
    """

    def is_quorum(self, voters: list[Server]) -> bool:
        return len(voters) >= 2


@mutant(of=SplitBrain, breaks="writers_in_epoch_order", steps=5)
class NoFencing(SplitBrain):
    """The storage does not fence, so a deposed leader overwrites its successor's data."""

    def passes_fence(self, s: Server) -> bool:
        return True


@mutant(of=SplitBrain, breaks="one_leader", steps=3)
class NeverStepsDown(SplitBrain):
    """A deposed leader does not step down after the partition heals."""

    def step_down(self, s: Server, newer: Server) -> None:
        require(False)
