"""Primary-backup (leader-follower) replication, with failover and fencing by epoch.

The primary accepts all writes, and sends its log to the replicas. `copies` is the number of replicas that
must have a write before it is acknowledged: 0 is asynchronous replication, 1 semi-synchronous, and all of
them synchronous. When one server is unreachable, the failover manager promotes the most up-to-date of the
others, and they reject older epochs from then on. One copy therefore suffices, if at most one server is
unreachable at a time. The manager never fails here, and queries and fences the servers in one step. Reads are
left out.

In October 2018 a data centre of GitHub was partitioned for 43 seconds. Replicas on the other coast were
promoted without the latest writes, and reconciling the databases took a day.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    each,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)

Write = NewType("Write", int)


class Replicate(Message):
    epoch: int
    log: tuple[Write, ...]


class Stored(Message):
    """A replica's acknowledgement of the log in a Replicate."""

    epoch: int
    log: tuple[Write, ...]


class Server(Node):
    is_primary: bool = var(False)
    epoch: int = var(0)
    """The highest epoch that it has seen."""
    log: tuple[Write, ...] = var(())
    log_epoch: int = var(0)
    """The epoch of the primary that its log came from."""
    copied: dict[Write, set[Server]] = var(each(set()))
    """On a primary, the replicas that have acknowledged each write."""


class PrimaryBackup(Model):
    """Primary-backup replication with failover: every later primary has every acknowledged write."""

    pinned: ClassVar = (Count({"writes": 1}, 1_291, 3_589), Count({}, 76_681))
    servers: int = param(3, "servers, one of them the primary", least=2)
    copies: int = param(1, "replicas that must have a write before it is acknowledged", least=0)
    writes: int = param(2, "writes", least=1)
    failovers: int = param(1, "failovers", least=1)

    epoch: int = var(0)
    """The number of failovers so far."""
    begun: set[Write] = var(set())
    """The writes that a primary has accepted, whether acknowledged or not."""
    acknowledged: set[Write] = var(set())

    def setup(self) -> None:
        self.domain(Write, range(1, self.writes + 1))
        self.make(Server, self.servers, "s")[0].is_primary = True

    # -- replication

    @action
    def write(self, s: Server, w: Write) -> None:
        require(s.is_primary and w not in self.begun)
        self.begun.add(w)
        s.log += (w,)
        s.broadcast(Replicate(epoch=s.epoch, log=s.log))

    @receive
    def on_replicate(self, s: Server, m: Replicate) -> None:
        if not self.accepts_epoch(s, m.epoch):
            return
        if m.epoch > s.epoch:
            s.epoch, s.is_primary = m.epoch, False
        if (m.epoch, len(m.log)) > (s.log_epoch, len(s.log)):
            s.log, s.log_epoch = m.log, m.epoch
            s.reply(m, Stored(epoch=m.epoch, log=m.log))

    def accepts_epoch(self, s: Server, epoch: int) -> bool:
        return epoch >= s.epoch

    @receive
    def on_stored(self, s: Server, m: Stored) -> None:
        if s.is_primary and m.epoch == s.epoch:
            for w in m.log:
                s.copied[w].add(m.src)

    @action
    def acknowledge(self, s: Server, w: Write) -> None:
        """Acknowledge a write to the client."""
        require(s.is_primary and w in s.log and w not in self.acknowledged)
        require(len(s.copied[w]) >= self.copies)
        self.acknowledged.add(w)

    # -- failover

    @action
    def fail_over(self, lost: Server, to: Server) -> None:
        """Promote `to`, and fence all servers except `lost`, which is dead, slow or partitioned."""
        require(lost is not to and self.epoch < self.failovers)
        require(all(self.is_up_to_date(to, s) for s in lost.peers))
        self.epoch += 1
        for s in lost.peers:
            s.epoch, s.is_primary, s.copied = self.epoch, s is to, each(set())
        to.log_epoch = self.epoch
        to.broadcast(Replicate(epoch=to.epoch, log=to.log))

    def is_up_to_date(self, a: Server, b: Server) -> bool:
        """Return whether the log of `a` is at least as up to date: by epoch, then by length."""
        return (a.log_epoch, len(a.log)) >= (b.log_epoch, len(b.log))

    # -- properties

    @always
    def nothing_lost(self, s: Server, w: Write) -> bool:
        """The current primary has every acknowledged write."""
        return w not in self.acknowledged or not (s.is_primary and s.epoch == self.epoch) or w in s.log

    @sometimes
    def write_survives_failover(self, s: Server, w: Write) -> bool:
        """There is an acknowledged write, and a primary that was promoted."""
        return w in self.acknowledged and s.is_primary and s.epoch > 0

    @sometimes
    def acknowledges(self) -> bool:
        """A write is acknowledged without a failover."""
        return bool(self.acknowledged) and self.epoch == 0


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=PrimaryBackup, breaks="nothing_lost", steps=3)
class AsynchronousReplication(PrimaryBackup):
    """Asynchronous replication: the primary waits for no replica.

    MySQL's semi-synchronous replication falls back to this when no replica answers for ten seconds.
    """

    copies: int = param(0, "replicas that must have a write before it is acknowledged", least=0)


@mutant(of=PrimaryBackup, breaks="nothing_lost", steps=5)
class PromotesAnyReplica(PrimaryBackup):
    """The failover manager does not select the most up-to-date replica."""

    def is_up_to_date(self, a: Server, b: Server) -> bool:
        return True


@mutant(of=PrimaryBackup, breaks="nothing_lost", steps=5)
class NoFencing(PrimaryBackup):
    """The old primary is not fenced, so a replica keeps replicating from it."""

    def accepts_epoch(self, s: Server, epoch: int) -> bool:
        return True


@mutant(of=PrimaryBackup, breaks="nothing_lost", steps=7, params={"failovers": 2})
class LongestLogWins(PrimaryBackup):
    """The failover manager compares only the lengths of logs, not their epochs.

    The first primary has a write that no replica got. Its successor replicates another write, and may
    acknowledge it. Both logs are equally long, so a second failover can promote the first primary again.
    """

    def is_up_to_date(self, a: Server, b: Server) -> bool:
        return len(a.log) >= len(b.log)
