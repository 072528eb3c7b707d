"""Kafka's replication of a partition: in-sync replicas (ISR), high watermark and leader epochs.

Followers fetch the leader's log. The ISR are the replicas that keep up, and a record is committed when all of
them have it. The high watermark is the end of the committed prefix, and a follower learns it only with its
next fetch. Each new leader has a new epoch, which is stored with its records.

After a restart or a leader change, a follower must drop the records that the leader lacks. If it truncates to
its own high watermark, it may drop committed records too, which are lost if it then becomes the leader. So
since Kafka 0.11 it requests from the leader the offset at which its own latest epoch ends (KIP-101). Since
2.0 it continues with earlier epochs if the leader lacks that one (KIP-279).

A follower's request and its response are one step. All brokers see changes of the leader and the ISR at once,
so there are no zombie leaders, and no fencing of fetches by epoch (KIP-320). Disks lose nothing, and the ISR
may shrink to the leader alone (`min.insync.replicas=1`).
"""

from typing import ClassVar

from dscheck import Count, Model, Node, action, always, mutant, param, require, sometimes, var


class Broker(Node):
    """A broker with a replica of the partition."""

    log: list[int] = var([])
    """The leader epoch of each record, which identifies it among the records at its offset."""
    high_watermark: int = var(0)
    """The length of the committed prefix, as last seen by this broker."""
    leads: bool = var(False)
    fetches: bool = var(True)
    """False from a restart or a leader change until it has truncated its log."""

    def end_of(self, epoch: int) -> int:
        """Return the end offset of a leader epoch: the number of records of that epoch or earlier ones."""
        return sum(each <= epoch for each in self.log)


class KafkaReplication(Model):
    """Kafka's ISR replication: every acknowledged record is in the log of every later leader."""

    pinned: ClassVar = (
        Count({"brokers": 2}, 796, 2_770),
        Count({"brokers": 2, "records": 3, "epochs": 4}, 7_377, 26_597),
        Count({}, 41_136, 239_236),
    )
    brokers: int = param(3, "brokers", least=2)
    records: int = param(2, "longest log", least=1)
    epochs: int = param(3, "leader epochs", least=2)

    epoch: int = var(1)
    """The current leader epoch."""
    in_sync: set[Broker] = var(set())
    """The ISR: commits wait for these replicas, and the next leader is one of them."""
    committed: list[int] = var([])
    """History variable: the longest log that was acknowledged to producers."""

    def setup(self) -> None:
        first, *_ = self.make(Broker, self.brokers, "b")
        first.leads = True
        self.in_sync = set(self.all(Broker))

    # -- the leader

    @action
    def produce(self, leader: Broker) -> None:
        require(leader.leads and len(leader.log) < self.records)
        leader.log.append(self.epoch)

    @action
    def commit(self, leader: Broker) -> None:
        """Advance the high watermark over a record that the whole ISR has fetched."""
        require(leader.leads and leader.high_watermark < len(leader.log))
        require(self.is_replicated(leader.high_watermark + 1))
        leader.high_watermark += 1
        if leader.high_watermark > len(self.committed):
            self.committed = leader.log[: leader.high_watermark]

    def is_replicated(self, records: int) -> bool:
        return all(b.fetches and len(b.log) >= records for b in self.in_sync)

    @action
    def shrink_isr(self, f: Broker) -> None:
        """Remove a lagging follower from the ISR."""
        require(not f.leads and f in self.in_sync)
        self.in_sync.remove(f)

    @action
    def expand_isr(self, f: Broker, leader: Broker) -> None:
        """Add a follower that has caught up to the ISR."""
        require(leader.leads and f not in self.in_sync and f.fetches and self.has_caught_up(f, leader))
        self.in_sync.add(f)

    def has_caught_up(self, f: Broker, leader: Broker) -> bool:
        """Require the start of the leader's epoch too, because a new leader's high watermark may lag."""
        return len(f.log) >= max(leader.high_watermark, leader.end_of(self.epoch - 1))

    # -- followers

    @action
    def fetch(self, f: Broker, leader: Broker) -> None:
        require(leader.leads and not f.leads and f.fetches)
        f.log += leader.log[len(f.log) : len(f.log) + 1]
        f.high_watermark = min(leader.high_watermark, len(f.log))

    @action
    def restart(self, f: Broker) -> None:
        require(not f.leads)
        f.fetches = False

    @action
    def truncate(self, f: Broker, leader: Broker) -> None:
        require(leader.leads and not f.fetches)
        f.log = f.log[: self.truncation_offset(f, leader)]
        f.high_watermark = min(f.high_watermark, len(f.log))
        f.fetches = True

    def truncation_offset(self, f: Broker, leader: Broker) -> int:
        """Return the length of the common prefix: the end of the latest epoch that both logs have."""
        latest = max(set(f.log) & set(leader.log), default=0)
        return min(f.end_of(latest), leader.end_of(latest))

    # -- the controller

    @action
    def elect(self, old: Broker, new: Broker) -> None:
        """Elect a new leader, because the old one has failed or is suspected."""
        require(old.leads and not new.leads and self.epoch < self.epochs and self.may_lead(new))
        self.epoch += 1
        for b in self.all(Broker):
            b.leads = b.fetches = b is new

    def may_lead(self, b: Broker) -> bool:
        return b in self.in_sync

    # -- properties

    @always
    def nothing_lost(self, leader: Broker) -> bool:
        return not leader.leads or leader.log[: len(self.committed)] == self.committed

    @always
    def replicas_agree(self, a: Broker, b: Broker) -> bool:
        """Logs are equal below their high watermarks."""
        known = min(a.high_watermark, b.high_watermark)
        return a.log[:known] == b.log[:known]

    @sometimes
    def commits_after_an_election(self, f: Broker) -> bool:
        return self.epoch == 2 and not f.leads and 2 in f.log[: f.high_watermark]


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=KafkaReplication, breaks="nothing_lost", steps=6, params={"brokers": 2})
class TruncatesToTheHighWatermark(KafkaReplication):
    """A follower truncates to its own high watermark, as before KIP-101."""

    def truncation_offset(self, f: Broker, leader: Broker) -> int:
        return f.high_watermark


@mutant(of=KafkaReplication, breaks="replicas_agree", steps=7, params={"brokers": 2})
class ChecksOnlyLatestEpoch(KafkaReplication):
    """A follower requests only its latest epoch, which the leader may lack, as before KIP-279.

    b1 has a record of epoch 1, and b2 one of epoch 2 at the same offset. b1 leads epoch 3, and reports that
    epoch 2 ends after one record. So b2 keeps its own, and the logs differ.
    """

    def truncation_offset(self, f: Broker, leader: Broker) -> int:
        return min(len(f.log), leader.end_of(max(f.log, default=0)))


@mutant(of=KafkaReplication, breaks="nothing_lost", steps=8)
class EarlyIsrExpansion(KafkaReplication):
    """A follower rejoins the ISR at a new leader's lagging high watermark, as before KAFKA-7128.

    A record is committed without b2. The new leader b3 has it, but its high watermark is still 0. So b2
    rejoins with an empty log, and is elected next.
    """

    def has_caught_up(self, f: Broker, leader: Broker) -> bool:
        return len(f.log) >= leader.high_watermark


@mutant(of=KafkaReplication, breaks="nothing_lost", steps=4, params={"brokers": 2})
class UncleanLeaderElection(KafkaReplication):
    """A replica outside the ISR may become the leader: `unclean.leader.election.enable`."""

    def may_lead(self, b: Broker) -> bool:
        return True


@mutant(of=KafkaReplication, breaks="nothing_lost", steps=3, params={"brokers": 2})
class LeaderOnlyAcks(KafkaReplication):
    """A record is acknowledged as soon as the leader has it: `acks=1`."""

    def is_replicated(self, records: int) -> bool:
        return True
