"""Leaderless quorum replication (R + W > N) with synchronous read repair.

A write completes when W = `write_quorum` replicas have it. A read queries R = `read_quorum` replicas, and
returns the newest version. If R + W > N, it sees every completed write. It may or may not see a write in
progress, so it repairs the queried replicas before it returns. If also 2R > N, the next read sees that
version too.

Dynamo and its successors replace an unreachable replica by another server, which delivers the write later
(hinted handoff; DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", 2007, section 4.6).
Such a sloppy quorum keeps writes available, but need not intersect a read quorum.

There is one writer, and a read with its repair is one step. Left out: concurrent writers (see
`last_write_wins`), anti-entropy, and asynchronous repair after the reply, as in Dynamo.
"""

from itertools import combinations
from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    choose,
    invoke,
    leads_to,
    linearizable,
    mutant,
    param,
    require,
    respond,
    sometimes,
    var,
)
from dscheck.specifications import Register


class Replica(Node):
    version: int = var(0)


class Writer(Node):
    waits: bool = var(False)
    """Whether a write is in progress."""


class Reader(Node): ...


class ReadRepair(Model):
    """Quorum reads and writes with read repair: a single-writer register is linearizable."""

    pinned: ClassVar = (Count({"writes": 1}, 17, 78), Count({}, 51))
    replicas: int = param(3, "replicas", least=1)
    write_quorum: int = param(2, "replicas that must have a write", least=1)
    read_quorum: int = param(2, "replicas that a read queries", least=1)
    writes: int = param(2, "writes", least=1)

    version: int = var(0)
    """The version of the latest write that has started."""

    def setup(self) -> None:
        self.make(Replica, self.replicas, "r")
        self.make(Writer, 1, "writer")
        self.make(Reader, 1, "reader")

    @action
    def write(self, w: Writer) -> None:
        require(not w.waits and self.version < self.writes)
        self.version += 1
        w.waits = True
        invoke(w, "write", self.version)

    @action
    def store(self, r: Replica) -> None:
        """Deliver the latest write to one replica."""
        require(r.version < self.version)
        r.version = self.version

    @action
    def finish(self, w: Writer) -> None:
        require(w.waits and self.copies() >= self.write_quorum)
        w.waits = False
        respond(w)

    def copies(self) -> int:
        """Return the number of replicas that have the latest write."""
        return sum(r.version == self.version for r in self.all(Replica))

    @action
    def read(self, reader: Reader) -> None:
        asked = choose(combinations(self.all(Replica), self.read_quorum))
        newest = max(r.version for r in asked)
        self.repair(asked, newest)
        invoke(reader, "read")
        respond(reader, newest)

    def repair(self, asked: tuple[Replica, ...], newest: int) -> None:
        for r in asked:
            r.version = newest

    # -- properties

    @linearizable(Register(0))
    def linearizability(self) -> None:
        """Each operation takes effect at one point between invocation and response."""

    @sometimes
    def all_written(self, w: Writer) -> bool:
        return self.version == self.writes and not w.waits


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ReadRepair, breaks="linearizability", steps=4)
class NoReadRepair(ReadRepair):
    """There is no read repair, so a later read of other replicas can return the older version."""

    def repair(self, asked: tuple[Replica, ...], newest: int) -> None:
        pass


@mutant(of=ReadRepair, breaks="linearizability", steps=4)
class ReadQuorumOfOne(ReadRepair):
    """Reads query one replica, so R + W = N, and the quorums need not intersect."""

    read_quorum: int = param(1, "replicas that a read queries", least=1)


@mutant(of=ReadRepair, breaks="linearizability", steps=5)
class SloppyQuorum(ReadRepair):
    """Sloppy quorum: a stand-in that holds a write for hinted handoff counts as a replica.

    Reads do not query the stand-in.
    """

    kept: int = var(0)
    """The version that the stand-in holds."""

    @action
    def store_hint(self) -> None:
        require(self.kept < self.version)
        self.kept = self.version

    def copies(self) -> int:
        return super().copies() + (self.kept == self.version)


class Partitioned(ReadRepair):
    """The CAP theorem: a permanent partition separates the reader and one replica from the rest."""

    is_cut: bool = var(False)
    """Whether the network is partitioned."""
    is_reading: bool = var(False)

    @action(fair=False)
    def partition(self) -> None:
        self.is_cut = True

    def store(self, r: Replica) -> None:
        require(not self.is_cut or r not in self.reachable())
        super().store(r)

    def reachable(self) -> tuple[Replica, ...]:
        """Return the replicas on the reader's side."""
        return tuple(self.all(Replica)[-1:] if self.is_cut else self.all(Replica))

    @action(fair=False)
    def start_read(self, reader: Reader) -> None:
        require(not self.is_reading)
        self.is_reading = True
        invoke(reader, "read")

    def read(self, reader: Reader) -> None:
        require(self.is_reading)
        asked = choose(combinations(self.reachable(), self.quorum()))
        newest = max(r.version for r in asked)
        self.repair(asked, newest)
        self.is_reading = False
        respond(reader, newest)

    def quorum(self) -> int:
        return self.read_quorum

    @leads_to
    def available(self) -> tuple[bool, bool]:
        """Every read is answered."""
        return self.is_reading, not self.is_reading


@mutant(of=ReadRepair, breaks="available", steps=10)
class WaitsForAQuorum(Partitioned):
    """CAP, choosing consistency: on the minority side of a partition, a read waits forever."""


@mutant(of=ReadRepair, breaks="linearizability", steps=7)
class AnswersWithoutAQuorum(Partitioned):
    """CAP, choosing availability: the minority side of a partition answers with a stale value."""

    def quorum(self) -> int:
        return min(self.read_quorum, len(self.reachable()))
